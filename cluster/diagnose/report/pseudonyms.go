package report

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// pseudonyms replaces all that may not stay, each name always by the same pseudonym. Names that it has learned get a
// pseudonym that shows their kind, such as node-1, and are replaced even if they are ordinary words.
type pseudonyms struct {
	learned   []realName
	known     map[string]bool   // the learned names
	lengths   []int             // of the learned names, the longest first
	byName    map[string]string // the pseudonyms so far
	counts    map[string]int    // of the pseudonyms, by kind
	guests    map[string]string // the pseudonyms of guests' ids
	addresses addressMap
}

// realName is a name in lower case. Its kind begins its pseudonym. A domain begins with a dot.
type realName struct{ kind, text string }

func newPseudonyms() *pseudonyms {
	return &pseudonyms{known: map[string]bool{}, byName: map[string]string{}, counts: map[string]int{}, guests: map[string]string{}}
}

// shortestNumericName is the length below which a name of digits would match times and votes, and identifies nobody.
const shortestNumericName = 4

// learn learns a name. A name of digits gets a number as its pseudonym, since it may be the node's id too.
func (p *pseudonyms) learn(kind, name string) {
	name = lowerASCII(visible(name))
	switch {
	case p.known[name] || slices.Contains(commonWords, strings.TrimPrefix(name, ".")):
		return
	case len(name) >= shortestNumericName && strings.Trim(name, "0123456789") == "":
		kind = "number"
	case strings.Trim(name, "0123456789.: ") == "":
		return
	}
	p.known[name], p.learned = true, append(p.learned, realName{kind, name})
	if !slices.Contains(p.lengths, len(name)) {
		p.lengths = append(p.lengths, len(name))
		slices.SortFunc(p.lengths, func(a, b int) int { return b - a })
	}
}

var (
	loginForm = regexp.MustCompile(`^(?:([^@\s]+)@)?(?:\[(.*)\]|([\w.-]+))(?::\d+)?$`)
	hostForm  = regexp.MustCompile(`^\w[\w.-]*$`)
)

// learnLogin learns [user@]host[:port].
func (p *pseudonyms) learnLogin(kind, login string) {
	if m := loginForm.FindStringSubmatch(login); m != nil {
		p.learn("user", m[1])
		login = m[2] + m[3]
	}
	p.learnHost(kind, login)
}

// learnHost learns the first label of a host name and its domain apart, since a text may have the first alone.
func (p *pseudonyms) learnHost(kind, host string) {
	if _, err := netip.ParseAddr(host); err == nil {
		return
	}
	if !hostForm.MatchString(host) {
		p.learn(kind, host)
		return
	}
	label, domain, _ := strings.Cut(strings.TrimRight(host, "."), ".")
	p.learn(kind, label)
	p.learn("domain", "."+domain)
}

// assign numbers the learned names in the order in which they were learned.
func (p *pseudonyms) assign() {
	for _, n := range p.learned {
		p.of(n.kind, n.text)
	}
}

// of returns the pseudonym of a name. No pseudonym is a learned name too.
func (p *pseudonyms) of(kind, name string) string {
	for p.byName[name] == "" {
		p.counts[kind]++
		next := fmt.Sprintf("%s-%d", kind, p.counts[kind])
		switch kind {
		case "domain":
			next = "." + next + ".example"
		case "number":
			next = strconv.Itoa(100000 + p.counts[kind])
		}
		if !p.known[next] {
			p.byName[name] = next
		}
	}
	return p.byName[name]
}

// ofGuest returns the pseudonym of a guest's id. Real ones begin at 100.
func (p *pseudonyms) ofGuest(id string) string {
	if p.guests[id] == "" {
		p.guests[id] = strconv.Itoa(len(p.guests) + 1)
	}
	return p.guests[id]
}

// replace returns the text with pseudonyms. It reads the text once, so a pseudonym is never replaced again.
func (p *pseudonyms) replace(text string) string {
	var b strings.Builder
	lower, from := lowerASCII(text), 0
	for at := 0; at < len(text); at++ {
		if address, size := p.addresses.replaceAt(lower, at); size > 0 {
			b.WriteString(p.replaceWords(text[from:at]) + address)
			from, at = at+size, at+size-1
		}
	}
	return b.String() + p.replaceWords(text[from:])
}

var (
	dottedWords = regexp.MustCompile(`^[\w-]{1,63}(?:\.[\w-]{1,63})+`)
	guestForm   = regexp.MustCompile(`^((?:vm|ct|vmid|guest|container|job|--id|qemu|lxc|qm[a-z]*|vz[a-z]*)[ :/=_-])(\d{3,9})` + wordEnd)
)

// replaceWords is replace for a text without addresses.
func (p *pseudonyms) replaceWords(text string) string {
	var b strings.Builder
	lower := lowerASCII(text)
	dottedEnd := 0 // of the last words that were joined by dots, and no DNS name
	for at := 0; at < len(text); {
		rest, dotted := lower[at:], ""
		if at >= dottedEnd && isWordByte(rest[0]) {
			dotted = dottedWords.FindString(rest)
			dottedEnd = at + len(dotted)
		}
		found, pseudonym := p.wholeAt(rest, dotted)
		if found == "" {
			found = rest[:max(1, wordLength(rest))]
			pseudonym = p.ofWord(lower[:at], found, rest[len(found):])
		}
		if pseudonym == found {
			pseudonym = text[at : at+len(found)] // in its own case
		}
		b.WriteString(pseudonym)
		at += len(found)
	}
	return b.String()
}

// wholeAt returns the name or the form of several words with which a text begins, and what replaces it. found is "" if there is none.
func (p *pseudonyms) wholeAt(text, dotted string) (found, pseudonym string) {
	name, guest := p.knownAt(text), guestForm.FindStringSubmatch(text)
	if guest != nil && len(guest[1]+guest[2]) > len(name) {
		return guest[1] + guest[2], guest[1] + p.ofGuest(guest[2])
	}
	if name != "" && len(name) >= len(dotted) {
		return name, p.byName[name]
	}
	if !isWordByte(text[0]) {
		return "", ""
	}
	if found = keptForm.FindString(text); found != "" {
		return found, found
	}
	if m := identifyingForm.FindStringSubmatch(text); m != nil {
		return m[1], p.of("name", m[1])
	}
	if dotted == "" || !isDomainName(dotted) {
		return name, p.byName[name]
	}
	if p.known["."+dotted] {
		return dotted, p.byName["."+dotted][1:]
	}
	label, domain, _ := strings.Cut(dotted, ".")
	return dotted, p.of("host", label) + p.of("domain", "."+domain)
}

// knownAt returns the longest learned name with which a text begins, or "". A name is a whole word, but may be joined to
// others by punctuation: n1 is in fence_n1, and not in n10.
func (p *pseudonyms) knownAt(text string) string {
	for _, size := range p.lengths {
		if size <= len(text) && !isInsideWord(text, size) && p.known[text[:size]] {
			return text[:size]
		}
	}
	return ""
}

// ofWord returns a word if it may stay, and else its pseudonym. A user or a host is known by the text around it.
func (p *pseudonyms) ofWord(before, word, after string) string {
	isNumber := strings.Trim(word, "0123456789") == ""
	switch {
	case !isWordByte(word[0]) || slices.Contains(commonWords, word):
		return word
	case len(word) > 4 && p.guests[word] != "": // a shorter number is more likely a time
		return p.guests[word]
	case isNumber && mayStay(word):
		return word
	case isNumber:
		return p.of("number", word)
	case strings.HasSuffix(before, "/home/") || len(after) > 1 && after[0] == '@' && !isDigit(after[1]):
		return p.of("user", word)
	case strings.HasSuffix(before, "@") || strings.HasSuffix(before, "://"):
		return p.of("host", word)
	case mayStay(word):
		return word
	}
	return p.of("name", word)
}

// replaceUnless replaces each word of a text that is not harmless. It looks neither for names nor for addresses.
func (p *pseudonyms) replaceUnless(isHarmless func(word string) bool, text string) string {
	return anyWord.ReplaceAllStringFunc(text, func(word string) string {
		if lower := lowerASCII(word); !isHarmless(lower) {
			return p.of("name", lower)
		}
		return word
	})
}

var anyWord = regexp.MustCompile(`[[:alnum:][:^ascii:]]+`)

// wordLength returns the length of the word with which a text in lower case begins. All that is not ASCII counts as a letter.
func wordLength(text string) int {
	size := 0
	for size < len(text) && isWordByte(text[size]) {
		size++
	}
	return size
}

func isWordByte(c byte) bool { return isAlphanumeric(c) || c >= utf8.RuneSelf }

// isInsideWord reports whether a text in lower case has a letter or a digit both before and at an offset.
func isInsideWord(text string, at int) bool {
	return at > 0 && at < len(text) && isAlphanumeric(text[at-1]) && isAlphanumeric(text[at])
}

func isAlphanumeric(c byte) bool { return isDigit(c) || 'a' <= c && c <= 'z' }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// lowerASCII is strings.ToLower for A to Z only, so that all offsets stay the same.
func lowerASCII(text string) string {
	lower := []byte(text)
	for i, c := range lower {
		if 'A' <= c && c <= 'Z' {
			lower[i] += 'a' - 'A'
		}
	}
	return string(lower)
}

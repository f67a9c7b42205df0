package search

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// Query is what to search for: host names without a domain, IP addresses, and networks in CIDR notation. A network stands
// for all of its addresses.
type Query []string

// Match is a name or an address in a text.
type Match struct {
	Word   string     // as it is written; a name with its domain
	Offset int        // in bytes
	Addr   netip.Addr // the zero Addr for a name
	// IsPart is set for a name that is a part of a path or of an identifier, as pve is in /dev/pve/root.
	IsPart bool
}

func networkOf(word string) (netip.Prefix, bool) {
	if a, err := netip.ParseAddr(word); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), true
	}
	network, err := netip.ParsePrefix(word)
	return network, err == nil
}

// pattern returns an extended regular expression for grep. It matches at least the lines in which Find finds something.
func (q Query) pattern() string {
	var patterns []string
	for _, word := range q {
		switch network, isNetwork := networkOf(word); {
		case !isNetwork:
			patterns = append(patterns, regexp.QuoteMeta(word)+`([^a-z0-9]|$)`)
		case network.Addr().Is4():
			octets := strings.Split(network.Addr().String(), ".")
			for i := network.Bits() / 8; i < len(octets); i++ {
				octets[i] = "[0-9]+"
			}
			patterns = append(patterns, strings.Join(octets, `\.`))
		default: // an IPv6 address has many spellings
			patterns = append(patterns, `[0-9a-f]*:[0-9a-f]*:`)
		}
	}
	return `(^|[^a-z0-9])(` + strings.Join(patterns, "|") + ")"
}

var (
	nameText   = regexp.MustCompile(`[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*`)
	ipv4Text   = regexp.MustCompile(`\d+(\.\d+){3,}`)
	ipv6Text   = regexp.MustCompile(`(?i)\b[0-9a-f]{1,4}(::?[0-9a-f]{1,4})+(::)?|\b[0-9a-f]{1,4}::`)
	base64Text = regexp.MustCompile(`[A-Za-z0-9+/]{60,}`)
	// The beginning of the name of an iSCSI or NVMe initiator or target, which nothing resolves.
	qualifiedName = regexp.MustCompile(`\b[in]qn\.\d{4}-[\w.:-]*$`)
)

const longestQualifiedName = 223

// Find returns the names and addresses of the query that a text has. Case does not matter.
func (q Query) Find(text string) []Match {
	var matches []Match
	for _, word := range q {
		if network, isNetwork := networkOf(word); isNetwork {
			matches = append(matches, findAddresses(text, network)...)
		} else if word != "" {
			matches = append(matches, findName(text, word)...)
		}
	}
	slices.SortFunc(matches, func(a, b Match) int { return a.Offset - b.Offset })
	return slices.Compact(matches)
}

func findAddresses(text string, network netip.Prefix) []Match {
	pattern := ipv6Text
	if network.Addr().Is4() {
		pattern = ipv4Text
	}
	var matches []Match
	for _, at := range pattern.FindAllStringIndex(text, -1) {
		if a, err := netip.ParseAddr(text[at[0]:at[1]]); err == nil && network.Contains(a) {
			matches = append(matches, Match{Word: text[at[0]:at[1]], Offset: at[0], Addr: a})
		}
	}
	return matches
}

func findName(text, name string) []Match {
	// Keys and certificates have every short name by chance.
	text = base64Text.ReplaceAllStringFunc(text, func(key string) string { return strings.Repeat("+", len(key)) })
	words := text
	if strings.Contains(name, "_") { // corosync allows that
		words, name = strings.ReplaceAll(text, "_", "-"), strings.ReplaceAll(name, "_", "-")
	}
	var matches []Match
	for _, at := range nameText.FindAllStringIndex(words, -1) {
		if label, _, _ := strings.Cut(words[at[0]:at[1]], "."); strings.EqualFold(label, name) {
			before, after := text[:at[0]], text[at[1]:]
			isInPath := strings.HasSuffix(before, "/") && !strings.HasSuffix(before, "//")
			isInIdentifier := strings.HasSuffix(before, "_") || strings.HasPrefix(after, "_") ||
				qualifiedName.MatchString(before[max(0, len(before)-longestQualifiedName):])
			matches = append(matches, Match{Word: text[at[0]:at[1]], Offset: at[0], IsPart: isInPath || isInIdentifier})
		}
	}
	return matches
}

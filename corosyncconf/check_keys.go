package corosyncconf

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"clusterctl/internal/text"
)

// Codes of keys that a release does not know, or that have no effect.
const (
	CodeUnknownSection Code = "unknown-section"
	CodeUnknownKey     Code = "unknown-key"
	CodeKeyRelease     Code = "key-release"
	CodeRingNumber     Code = "ringnumber"
	CodeKeyTransport   Code = "key-transport"
	CodeValueRange     Code = "value-range"
	CodeRepeatedKey    Code = "repeated-key"
	CodeRepeatedList   Code = "repeated-nodelist"
	CodeTrailing       Code = "trailing-comment"
	CodeQuotes         Code = "quotes"
)

var keyCodes = []CodeInfo{
	{CodeUnknownSection, Warning, "a section that corosync takes no notice of"},
	{CodeUnknownKey, Warning, "a key that corosync takes no notice of, maybe misspelt"},
	{CodeKeyRelease, Warning, "a key that this release takes no notice of, and another one does"},
	{CodeRingNumber, Bad, "a ringnumber, which corosync 3 takes no notice of: the section is about link 0"},
	{CodeKeyTransport, Warning, "a key that does nothing with the transport"},
	{CodeValueRange, Warning, "a value that the key does not take; corosync accepts it and does something else"},
	{CodeRepeatedKey, Warning, "a key that appears twice; only one of them counts"},
	{CodeRepeatedList, Bad, "a second nodelist, whose nodes overwrite those of the first"},
	{CodeTrailing, Warning, "a comment after a value: to corosync it is part of the value"},
	{CodeQuotes, Warning, "a value in quotes: to corosync they are part of the value"},
}

// checkKeys reports keys that the release does not know, that have no effect, or that are
// set twice.
func (c *checker) checkKeys() {
	if c.understood.hasUnclosedSection() {
		return // without a closing brace it is unclear which section a key is in
	}
	c.checkSectionKeys(c.file.root)
	seen := map[string]*line{} // by path of the section and key
	for _, l := range c.file.lines {
		if s := l.section; s != nil && !s.lost {
			c.checkSectionKeys(s)
			if isSection(s.path) {
				c.checkRepeatedKeys(s, seen)
			}
		}
	}
	if lists := c.file.sectionsAt("nodelist"); len(lists) > 1 {
		for _, s := range lists[1:] {
			c.report(CodeRepeatedList, Accepted, s.open,
				fmt.Sprintf("a second nodelist: its nodes overwrite those of the nodelist on line %d, the first the first and so on", lists[0].Line()),
				"put all nodes into one nodelist")
		}
	}
}

// checkSectionKeys reports on the keys directly in s.
func (c *checker) checkSectionKeys(s *Section) {
	if s.path != "" && !isSection(s.path) {
		// What is within an unknown section is reported with it.
		isParkedList := s.path == "clusterctl_parked" // clusterctl keeps the entries of parked nodes there
		if !isParkedList && (s.parent.path == "" || isSection(s.parent.path)) {
			remedy := remedySpelling(s.Name(), sectionsIn(s.parent.path), "remove the section")
			if s.isMisplacedTopSection() {
				remedy = fmt.Sprintf("close %s above it: %s is no part of another section", hideSecret(s.parent.Name()), s.Name())
			}
			c.report(CodeUnknownSection, Accepted, s.open, fmt.Sprintf("section %s is not one of corosync's: it takes no notice of it", quote(s.path)), remedy)
		}
		return
	}
	for l := range s.directLines() {
		if l.kind != option {
			continue
		}
		if k, ok := LookupKey(s.path, l.keyText()); ok {
			c.checkKey(s, k, l)
		} else {
			c.reportUnknownKey(s, l)
		}
	}
}

// isMisplacedTopSection reports whether s is inside another section, although its name is
// one of a top-level section.
func (s *Section) isMisplacedTopSection() bool {
	return s.parent.open != nil && slices.Contains(topSections(), s.Name()) && !isSection(joinPath(s.parent.path, s.Name()))
}

// reportUnknownKey reports a key that the table does not have.
func (c *checker) reportUnknownKey(s *Section, l *line) {
	key := l.keyText()
	if link, ok := ringKey(key); ok && s.path == "nodelist.node" && link < maxLinks {
		c.reportKey(CodeUnknownKey, l, fmt.Sprintf("corosync takes %s for %s, and other programs do not know it", key, linkKey(int(link))), "write "+linkKey(int(link)))
		return
	}
	here := keysIn(s.path)
	remedy := remedySpelling(key, here, "remove the line")
	longer := slices.IndexFunc(here, func(name string) bool { return strings.HasSuffix(name, "_"+key) })
	elsewhere := slices.IndexFunc(keys, func(k Key) bool { return k.hasName(key) })
	switch {
	case longer >= 0 && s.effectiveLine(here[longer]) != nil:
		remedy = "remove the line: the section has " + here[longer]
	case longer >= 0:
		remedy = "write " + here[longer]
	case elsewhere >= 0:
		remedy = fmt.Sprintf("move it to the section %s, where the key belongs", keys[elsewhere].Section)
	}
	c.reportKey(CodeUnknownKey, l, quote(joinPath(s.path, key))+" is not one of corosync's keys: it takes no notice of it", remedy)
}

// remedySpelling suggests a similar word from words. Without one, it returns otherwise.
func remedySpelling(word string, words []string, otherwise string) string {
	if meant := text.ClosestWord(word, words); meant != "" {
		return fmt.Sprintf("write %s, if that is meant, or %s", meant, otherwise)
	}
	return otherwise
}

// checkKey reports on a line for a known key.
func (c *checker) checkKey(s *Section, k Key, l *line) {
	path, value := joinPath(k.Section, l.keyText()), l.valueText()
	switch {
	case k.Name == "ringnumber" && c.target.Release > V24:
		c.checkRingNumber(s, l)
		return
	case !k.isKnownTo(c.version):
		of := c.target.Release.String()
		if k.From != nil {
			of = c.version.String()
		}
		c.reportKey(CodeKeyRelease, l, fmt.Sprintf("corosync %s takes no notice of %s: %s", of, path, describeReleases(k)), c.remedyRelease(s, k, value))
		return
	}
	if k.Transports != nil && c.transport != "" && !slices.Contains(k.Transports, c.transport) {
		c.reportKey(CodeKeyTransport, l, fmt.Sprintf("%s does nothing with transport %s: it is for %s", path, c.transport, strings.Join(k.Transports, " and ")),
			"remove the line, or change the transport")
	}
	text, commented := beforeComment(value)
	bare, quoted := withoutQuotes(value)
	if isSecretKey(l.keyText()) {
		value, text, bare = Hidden, Hidden, Hidden
	}
	switch {
	case commented:
		c.report(CodeTrailing, Accepted, l, fmt.Sprintf("the value of %s is %s: there are no comments after a value", path, quote(value)),
			fmt.Sprintf("leave %s, and put the comment on a line of its own above it", quote(text)))
		return
	case quoted && k.Name != "exec_*":
		c.report(CodeQuotes, Accepted, l, fmt.Sprintf("corosync takes the quotes for a part of %s", path), "write "+bare+" without quotes")
		return
	}
	if want := k.acceptedInsteadOf(value, c.target.Release); want != "" {
		c.report(CodeValueRange, Accepted, l, fmt.Sprintf("%s is %s, and it takes %s", path, quote(value), want), "give it a value that it takes, or remove the line")
	}
}

// checkRingNumber reports a ringnumber in a file for corosync 3.
func (c *checker) checkRingNumber(s *Section, l *line) {
	const ignored = "corosync 3 takes no notice of ringnumber"
	link, hasLink := s.Get("linknumber")
	ring, ok := parseInteger(l.valueText())
	switch isZero := ok && ring == 0; {
	case hasLink && (isZero || link == l.valueText()):
		c.report(CodeKeyRelease, Accepted, l, ignored, "remove the line")
	case hasLink:
		c.report(CodeRingNumber, Accepted, l, ignored+", and linknumber names another link", "remove the line, and check linknumber")
	case isZero:
		c.report(CodeKeyRelease, Accepted, l, ignored, "write linknumber: 0")
	default:
		c.report(CodeRingNumber, Accepted, l, ignored+": the section is about link 0, and what it says replaces what others say of it",
			"write linknumber instead")
	}
}

// beforeComment returns the part of a value before a comment; false if there is no
// comment.
func beforeComment(value string) (text string, ok bool) {
	for i := 1; i < len(value); i++ {
		if value[i] == '#' && isBlank(value[i-1]) {
			return trimBlanks(value[:i]), true
		}
	}
	return "", false
}

// withoutQuotes returns a value without its quotes; false if it is not in quotes.
func withoutQuotes(value string) (text string, ok bool) {
	last := len(value) - 1
	if last < 1 || value[0] != value[last] || !strings.ContainsRune("\"'`", rune(value[0])) {
		return "", false
	}
	return value[1:last], true
}

// describeReleases says which releases know the key.
func describeReleases(k Key) string {
	if k.Until != 0 {
		return fmt.Sprintf("it went with %s", k.Until+1)
	}
	if k.From != nil {
		return "it came with " + k.firstVersions()
	}
	return fmt.Sprintf("it came with %s", k.Since)
}

func (c *checker) remedyRelease(s *Section, k Key, value string) string {
	switch {
	case k.Name == "linknumber" && s.effectiveLine("ringnumber") == nil:
		return "write ringnumber"
	case k.Name == "rrp_mode" && value != "none" && c.transport == "knet" && s.effectiveLine("link_mode") == nil:
		return "write link_mode, which has the same two modes"
	}
	return "remove the line"
}

// firstVersions names the versions that the key came with: "3.1.6 and 2.4.6".
func (k Key) firstVersions() string {
	var all []string
	for _, v := range k.From {
		all = append(all, version(v).String())
	}
	return strings.Join(all, " and ")
}

// acceptedValues describes the values that the key accepts in the release: "a number from
// 30 to 4294967295 (ms)". It is empty if the key accepts any.
func (k Key) acceptedValues(r Release) string {
	switch k.Type {
	case Number:
		if k.Min == k.Max {
			return fmt.Sprint(k.Min)
		}
		words := fmt.Sprintf("a number from %d to %d", k.Min, k.Max)
		if k.Unit != "" {
			words += " (" + k.Unit + ")"
		}
		return words
	case Choice:
		values := k.ValuesIn(r)
		last := len(values) - 1
		if last == 0 {
			return values[0]
		}
		return strings.Join(values[:last], ", ") + " or " + values[last]
	case Address:
		return "an address or a name"
	}
	return ""
}

// acceptedInsteadOf describes the accepted values if value is not one of them; else it is
// empty. Most numbers may also be 0, which stands for the default.
func (k Key) acceptedInsteadOf(value string, r Release) string {
	switch k.Type {
	case Number:
		if n, ok := parseInteger(value); !ok || n > k.Max || n < k.Min && (n != 0 || k.Min < 0 || k.Name == "nodeid" || k.Name == "version") {
			return k.acceptedValues(r)
		}
	case Choice:
		if parsed := k.ruleIn(r); !slices.Contains(k.ValuesIn(r), value) && (parsed == nil || !parsed.ok(value)) {
			return k.acceptedValues(r)
		}
	case Address:
		if !isAddress(value) {
			return k.acceptedValues(r)
		}
	}
	return ""
}

// checkRepeatedKeys reports lines without effect, because another line sets the same key.
func (c *checker) checkRepeatedKeys(s *Section, seen map[string]*line) {
	if s.rulesPath == "uidgid" || s.path == "totem.interface.member" {
		return // lists
	}
	path := s.path
	switch path {
	case "totem.interface", "nodelist.node", "logging.logger_subsys", "logging.logging_daemon":
		path = fmt.Sprint(path, "#", s.Line()) // one of several
	}
	firstCounts := s.rulesPath == "logging.logger_subsys" || s.rulesPath == "logging.logging_daemon"
	for l := range s.directLines() {
		if l.kind != option {
			continue
		}
		name := joinPath(path, l.keyText())
		idle, counts := seen[name], l
		if idle != nil && firstCounts {
			idle, counts = counts, idle
		} else {
			seen[name] = l
		}
		if idle != nil {
			c.reportKey(CodeRepeatedKey, idle, fmt.Sprintf("%s appears twice, and line %d counts", joinPath(s.path, l.keyText()), counts.num), "remove the line that does not count")
		}
	}
}

// isSection reports whether the path is that of a section that corosync reads.
func isSection(path string) bool {
	return keysBySection()[path] != nil || len(sectionsIn(path)) > 0
}

// sectionsIn returns the names of the sections directly in the one with the path.
func sectionsIn(path string) []string {
	var names []string
	for _, k := range keys {
		rest := k.Section
		if path != "" {
			var ok bool
			if rest, ok = strings.CutPrefix(k.Section, path+"."); !ok {
				continue
			}
		}
		if name, _, _ := strings.Cut(rest, "."); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// topSections returns the names of the top-level sections.
var topSections = sync.OnceValue(func() []string { return sectionsIn("") })

// keysIn returns the names of the keys directly in the section with the path.
func keysIn(path string) []string {
	var names []string
	for _, k := range keys {
		switch {
		case k.Section != path:
		case k.Name == "ring*_addr":
			for link := range maxLinks {
				names = append(names, linkKey(link))
			}
		case !strings.Contains(k.Name, "*"):
			names = append(names, k.Name)
		}
	}
	return names
}

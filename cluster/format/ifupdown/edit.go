package ifupdown

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Edit is a change of one interface. If the file does not have the interface, it is added.
type Edit struct {
	Name   string
	Family string // inet or inet6; empty is inet
	Method string // static or manual; empty leaves it, and is manual for a new interface
	Auto   Boot
	// Set replaces all lines of these options. An option without a value is removed.
	Set []Option
	// Add adds lines, unless they are there. It is for commands.
	Add []Option
}

// Boot says whether an interface comes up when the machine starts.
type Boot int

// The values of Boot.
const (
	KeepBoot Boot = iota
	AutoBoot      // by an auto line
	NoBoot        // only if something that is built on it comes up
)

// validName are the names that Linux and all programs accept.
var validName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]*(\.[0-9]+)?$`)

// CheckName returns an error if an interface cannot have the name.
func CheckName(name string) error {
	if len(name) > 15 || !validName.MatchString(name) {
		return fmt.Errorf("invalid interface name %s: use up to 15 letters, digits, hyphens and underscores, with a .N suffix for a VLAN",
			quote(name))
	}
	return nil
}

// Apply carries out edits. It changes only lines of the interfaces in the edits. If it
// returns an error, the file is as before.
//
// Afterwards, the programs of the target read these interfaces alike. Apply returns an error if lines that
// it leaves alone prevent that, or if ifupdown refuses the file as it is: then it is not
// clear what belongs to which interface.
func (f *File) Apply(t Target, edits ...Edit) error {
	t.Programs = t.candidates()
	before, err := f.readForEdit(t)
	if err != nil {
		return err
	}
	edited := f.Clone()
	for _, e := range edits {
		if err := edited.applyOne(e); err != nil {
			return err
		}
		if err := edited.checkInEffect(t.Programs[0], e); err != nil {
			return err
		}
	}
	after, err := edited.readForEdit(t)
	if err != nil {
		return err
	}
	for _, e := range edits {
		if difference := findDifference(after, e.Name); difference != "" {
			return fmt.Errorf("cannot edit the file safely because %s; fix this first", difference)
		}
	}
	if changed := findSideEffect(before, after, edits); changed != "" {
		return fmt.Errorf("the change would also affect %s, which inherits from another interface or has misplaced lines; fix this first",
			changed)
	}
	f.lines = edited.lines
	return nil
}

// readForEdit returns the setup of each program. It returns an error if it is not clear which
// line belongs to which interface. A line that only ifupdown2 refuses leaves that clear.
func (f *File) readForEdit(t Target) ([]*setup, error) {
	c := &checker{file: f, target: t}
	if c.checkEncoding() {
		fault := c.findings[slices.IndexFunc(c.findings, isBad)]
		return nil, errors.New(fault.Message + ". " + fault.Remedy)
	}
	c.readSetups()
	for _, s := range c.setups {
		for _, fault := range s.refusals {
			if c.outline.refusedByIfupdown[fault.Line] {
				return nil, fmt.Errorf("syntax error on line %d: %s", fault.Line, fault.Message)
			}
		}
	}
	return c.setups, nil
}

// checkInEffect returns an error if the program does not read an option as the edit sets it,
// because another line overrides it.
func (f *File) checkInEffect(p Program, e Edit) error {
	wanted := map[string]string{}
	for _, o := range e.Set {
		wanted[commonName(p, o.Name)] = strings.Trim(o.Value, blanks)
	}
	if len(wanted) == 0 {
		return nil
	}
	i := f.Read(p).Interface(e.Name)
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		isSet := func(o Option) bool { return o.Name == name && o.Value == wanted[name] }
		isInherited := func(o Option) bool { return o.Name == name && o.Line < i.Line }
		if i == nil || wanted[name] != "" && !slices.ContainsFunc(i.Options, isSet) || slices.ContainsFunc(i.Options, isInherited) {
			return fmt.Errorf("%s would ignore the new %s setting for %s because of an inherits clause or a backslash; fix this first",
				p, name, e.Name)
		}
	}
	return nil
}

// findSideEffect returns an interface that is not in the edits, but that some program reads
// differently after them; "" if there is none.
func findSideEffect(before, after []*setup, edits []Edit) string {
	isEdited := map[string]bool{}
	for _, e := range edits {
		isEdited[e.Name] = true
	}
	for k, s := range before {
		for _, was := range s.entries {
			if now := after[k].byName[was.Name]; !isEdited[was.Name] && (now == nil || len(differences(was, now)) > 0) {
				return was.Name
			}
		}
	}
	return ""
}

// findDifference returns how two programs read an interface differently; "" if they do not.
func findDifference(setups []*setup, name string) string {
	if slices.ContainsFunc(setups, func(s *setup) bool { return s.byName[name] == nil }) {
		return fmt.Sprintf("%s is not recognized by all programs that read the file", name)
	}
	for _, other := range setups[1:] {
		if found := differences(setups[0].byName[name], other.byName[name]); len(found) > 0 {
			return found[0].message
		}
	}
	return ""
}

func (f *File) applyOne(e Edit) error {
	e.Family = cmp.Or(e.Family, "inet")
	if err := CheckName(e.Name); err != nil {
		return err
	}
	for _, o := range slices.Concat(e.Set, e.Add) {
		if strings.ContainsAny(o.Value, "\\%\n\r\x00") {
			return fmt.Errorf("invalid %s value %s: backslashes, %% signs and line breaks are not allowed", o.Name, quote(o.Value))
		}
	}
	b := f.findBlock(e.Name, e.Family)
	if b == nil {
		f.addStanza(e)
	} else if e.Method != "" && e.Method != b.words[3] && b.words[2] != "" { // ifupdown2 needs no method
		f.lines[b.from].text = strings.Join([]string{"iface", e.Name, e.Family, e.Method}, " ")
	}
	for _, o := range e.Set {
		f.setOption(e, o)
	}
	for _, o := range e.Add {
		if b := f.findBlock(e.Name, e.Family); !slices.ContainsFunc(b.options, func(l sourceLine) bool { return isSameOption(l, o) }) {
			f.insertLines(b.end(f), b.indent(f)+o.Name+" "+o.Value)
		}
	}
	if e.Auto != KeepBoot {
		f.setAuto(e.Name, e.Auto == AutoBoot)
	}
	return nil
}

// addStanza adds a stanza without options at the end of the file.
func (f *File) addStanza(e Edit) {
	e.Method = cmp.Or(e.Method, "manual")
	if n := len(f.lines); n > 0 && strings.Trim(f.lines[n-1].text, blanks) != "" {
		f.insertLines(n, "")
	}
	f.insertLines(len(f.lines), strings.Join([]string{"iface", e.Name, e.Family, e.Method}, " "))
}

// setOption replaces all lines of an option by one. Addresses and gateways of the other family
// stay, since ifupdown2 takes both in one stanza. An option of the device itself, such as its
// MTU, also goes from its other stanzas.
func (f *File) setOption(e Edit, o Option) {
	own := f.findBlock(e.Name, e.Family)
	at, indent := own.end(f), own.indent(f)
	replaced := own.linesOf(o.Name, e.Family)
	if len(replaced) > 0 {
		at = replaced[0].num - 1
	}
	if slices.Contains(comparedOptions, o.Name) || o.Name == "bridge-ports" || o.Name == "bond-slaves" {
		for _, b := range f.blocks() {
			if b.words[1] == e.Name && b.from != own.from {
				replaced = append(replaced, b.linesOf(o.Name, e.Family)...)
			}
		}
	}
	for _, l := range replaced {
		if l.num <= own.from {
			at -= l.last - l.num + 1
		}
	}
	f.deleteLines(replaced)
	if o.Value != "" {
		f.insertLines(at, indent+o.Name+" "+o.Value)
	}
}

// linesOf returns the lines that set an option for a family. Those of an address include its
// netmask and broadcast address.
func (b *block) linesOf(option, family string) []sourceLine {
	var found []sourceLine
	isOfFamily := true // the last address or gateway
	for _, l := range b.options {
		word, value := cutWord(l.text)
		name := commonName(Ifupdown2, commonName(Ifupdown, word))
		if name == option && (name == "address" || name == "gateway") {
			address, _ := cutWord(value)
			isOfFamily = strings.Contains(address, ":") == (family == "inet6")
		}
		isPart := option == "address" && (name == "netmask" || name == "broadcast")
		if isOfFamily && (name == option || isPart) {
			found = append(found, l)
		}
	}
	return found
}

// setAuto takes an interface out of all auto and allow lines. If it is to come up at boot,
// it gets an auto line above its first stanza.
func (f *File) setAuto(name string, auto bool) {
	first := f.Read(Ifupdown2).Interface(name)
	if auto && first != nil && first.Auto {
		return
	}
	var gone []sourceLine
	for _, l := range ifupdownLines(f) {
		words := strings.Fields(l.text)
		if len(words) == 0 || words[0] != "auto" && !strings.HasPrefix(words[0], "allow-") || !slices.Contains(words[1:], name) {
			continue
		}
		if words = slices.DeleteFunc(words, func(w string) bool { return w == name }); len(words) > 1 {
			f.lines[l.num-1].text = strings.Join(words, " ")
			l.num++ // only its continuations go
		}
		gone = append(gone, l)
	}
	f.deleteLines(gone)
	if !auto {
		return
	}
	for _, b := range f.blocks() {
		if b.words[1] == name {
			f.insertLines(b.from, "auto "+name)
			return
		}
	}
}

// Remove takes an interface out of the file, with the comments right above it. Bridges and
// bonds keep its name among their ports.
func (f *File) Remove(name string) {
	f.setAuto(name, false)
	isBlank := func(l line) bool { return strings.Trim(l.text, blanks) == "" }
	above := f.lines
	var below []line // from the last line upwards
	for _, b := range slices.Backward(f.blocks()) {
		if b.words[1] != name {
			continue
		}
		for ; len(above) > b.to; above = above[:len(above)-1] {
			below = append(below, above[len(above)-1])
		}
		from := b.from
		for from > 0 && strings.HasPrefix(strings.TrimLeft(above[from-1].text, blanks), "#") {
			from--
		}
		if n := len(below); n > 0 && isBlank(below[n-1]) {
			below = below[:n-1]
		} else if n == 0 && from > 0 && isBlank(above[from-1]) {
			from--
		}
		above = above[:from]
	}
	slices.Reverse(below)
	f.lines = append(above, below...)
}

// block is an iface stanza with its place in the file.
type block struct {
	words    []string // of the iface line, and at least four
	from, to int      // indexes in File.lines: the iface line, and the one after the last option
	options  []sourceLine
}

// blocks returns all iface stanzas.
func (f *File) blocks() []*block {
	var all []*block
	var current *block
	for _, l := range ifupdownLines(f) {
		word, _ := cutWord(l.text)
		switch {
		case word == "iface":
			current = &block{words: append(strings.Fields(l.text), "", "", ""), from: l.num - 1, to: l.last}
			all = append(all, current)
		case isKeyword(word):
			current = nil
		case current != nil:
			current.options = append(current.options, l)
			current.to = l.last
		}
	}
	return all
}

// isKeyword reports whether a line that begins with the word ends a stanza.
func isKeyword(word string) bool {
	return slices.Contains([]string{"auto", "mapping", "source", "no-scripts", "no-auto-down", "rename", "vlan", "template"}, word) ||
		strings.HasPrefix(word, "allow-") || strings.HasPrefix(word, "source-dir")
}

// findBlock returns the first stanza of an interface and a family; nil if there is none.
func (f *File) findBlock(name, family string) *block {
	for _, b := range f.blocks() {
		if b.words[1] == name && (b.words[2] == family || b.words[2] == "") {
			return b
		}
	}
	return nil
}

// end returns where a new option goes: after the last one that no blank line precedes.
func (b *block) end(f *File) int {
	for k := b.from; k < b.to; k++ {
		if strings.Trim(f.lines[k].text, blanks) == "" {
			return k
		}
	}
	return b.to
}

// indent returns the blanks before the first option.
func (b *block) indent(f *File) string {
	if len(b.options) == 0 {
		return "\t"
	}
	text := f.lines[b.options[0].num-1].text
	return text[:len(text)-len(strings.TrimLeft(text, blanks))]
}

// isSameOption reports whether a line sets an option to its value.
func isSameOption(l sourceLine, o Option) bool {
	word, rest := cutWord(l.text)
	return commonName(Ifupdown, word) == commonName(Ifupdown, o.Name) && rest == o.Value
}

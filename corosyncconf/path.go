package corosyncconf

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/internal/text"
)

// KeyPath is the path of a key in a corosync.conf, or of a whole section:
//
//	totem.token
//	nodelist.node[n2].ring1_addr              by name or nodeid, without a name also by its first address
//	totem.interface[1].knet_link_priority     by linknumber, in a file of 2.4 by ringnumber
//	logging.logger_subsys[QUORUM].debug       by subsys
//	logging.logging_daemon[qdevice].debug     by name, or by name.subsys
//	totem.interface[1]                        the section
//
// The text in brackets chooses one of several sections with the same name. It can be left
// out if the file has only one. Sections that corosync merges have the same path.
type KeyPath struct {
	section string // with dots, without brackets
	which   string // the text in brackets; empty if there is none
	key     string // empty for a section
}

// selectedBy has the sections that may exist several times without being merged. The value
// says by what a path chooses one of them.
var selectedBy = map[string]string{
	"totem.interface":        "link number",
	"nodelist.node":          "node name or id",
	"logging.logger_subsys":  "subsystem name",
	"logging.logging_daemon": "daemon name",
}

// Several returns the sections that a path chooses in brackets.
func Several() []string { return slices.Sorted(maps.Keys(selectedBy)) }

// selectableSection returns the section of selectedBy that section is, or is in; "" if
// there is none.
func selectableSection(section string) string {
	for s := section; s != ""; s, _ = cutLastName(s) {
		if selectedBy[s] != "" {
			return s
		}
	}
	return ""
}

// selectableSectionNamed returns the path of the section of selectedBy with that name; ""
// if there is none.
func selectableSectionNamed(name string) string {
	for _, section := range Several() {
		if _, last := cutLastName(section); last == name {
			return section
		}
	}
	return ""
}

// cutLastName splits a path at its last dot.
func cutLastName(path string) (before, last string) {
	dot := strings.LastIndexByte(path, '.')
	return path[:max(dot, 0)], path[dot+1:]
}

// ParsePath reads a path. It fails if text is no valid path in any file. A last name that
// is not a section in the table of keys is read as the name of a key.
func ParsePath(text string) (KeyPath, error) {
	p, err := parsePath(text)
	if err != nil {
		return KeyPath{}, fmt.Errorf("invalid key path %q: %w", text, err)
	}
	return p, nil
}

func parsePath(text string) (KeyPath, error) {
	before, after, brackets := strings.Cut(text, "[")
	which, after, closed := strings.Cut(after, "]")
	if brackets && (!closed || which == "" || after != "" && after[0] != '.') {
		return KeyPath{}, errors.New("expected SECTION[NAME].KEY, for example nodelist.node[n2].ring0_addr")
	}
	for name := range strings.SplitSeq(before+after, ".") {
		if name == "" || !isName(name) {
			return KeyPath{},
				errors.New("expected SECTION.KEY, for example totem.token; names may contain only letters, digits and _ / : -")
		}
	}
	p := KeyPath{section: before + after, which: which}
	if after != "" || !brackets && !isSection(p.section) {
		p.section, p.key = cutLastName(p.section)
	}
	if brackets {
		return p, checkBrackets(before, which, text)
	}
	if outer := selectableSection(before); outer != "" && p.section != outer && !isSection(p.section) {
		// This is a path as corosync-cmapctl prints it: nodelist.node.0.name. There 0 is
		// the place in the list, and no id.
		name, rest, _ := strings.Cut(text[len(outer)+1:], ".")
		if outer == "nodelist.node" {
			name = "NAME"
		}
		return KeyPath{},
			fmt.Errorf("specify the %s in brackets, as in %s", selectedBy[outer], KeyPath{section: outer, which: name, key: rest})
	}
	return p, nil
}

// checkBrackets checks the brackets in the path text. section is the text before them.
func checkBrackets(section, which, text string) error {
	meant := selectableSectionNamed(section)
	switch {
	case selectedBy[section] == "" && meant != "":
		return fmt.Errorf("did you mean %s?", meant+strings.TrimPrefix(text, section))
	case selectedBy[section] == "":
		return fmt.Errorf("there is only one %s section, so omit [%s]", section, which)
	case section == "totem.interface":
		if n, err := strconv.ParseUint(which, 10, 8); err != nil || strconv.FormatUint(n, 10) != which {
			return fmt.Errorf("invalid link number %q", which)
		}
	}
	return nil
}

// String returns the path in the form that ParsePath reads.
func (p KeyPath) String() string {
	section := p.section
	if one := selectableSection(section); p.which != "" {
		section = one + "[" + p.which + "]" + section[len(one):]
	}
	if p.key == "" {
		return section
	}
	return joinPath(section, p.key)
}

// Name returns the name of the key; empty for a section.
func (p KeyPath) Name() string { return p.key }

// Section returns the path of the section that the key is in. For the path of a section it
// returns the same path.
func (p KeyPath) Section() KeyPath { return KeyPath{section: p.section, which: p.which} }

// Key returns the row for the key in the table of keys.
func (p KeyPath) Key() (Key, bool) { return LookupKey(p.section, p.key) }

// Check says why a value makes no sense for the key, according to the table of keys. The
// key may be unknown: then the error suggests a similar one. Or the key does not accept
// the value in the release. File.Set itself refuses only what corosync's parser refuses.
func (p KeyPath) Check(value string, r Release) error {
	if p.key == "" {
		return fmt.Errorf("%s is a section; specify one of its keys", p)
	}
	k, ok := p.Key()
	if !ok {
		return p.unknownKeyError()
	}
	if p.section == "totem.interface" && p.which != "" {
		number, _ := LookupKey(p.section, "linknumber")
		if want := number.acceptedInsteadOf(p.which, r); want != "" {
			return fmt.Errorf("invalid link number %s; expected %s", p.which, want)
		}
	}
	if want := k.acceptedInsteadOf(value, r); want != "" {
		return fmt.Errorf("invalid value %q for %s; expected %s", value, p, want)
	}
	return nil
}

// linkLike matches keys that were probably meant as the address of a node on a link.
var linkLike = regexp.MustCompile(`^(?:ring|link)([0-7])(?:_?addr)?$`)

// unknownKeyError returns the error for a key that is not in the table. It suggests a
// similar key.
func (p KeyPath) unknownKeyError() error {
	var paths []string
	elsewhere := ""
	for _, k := range keys {
		path := joinPath(k.Section, k.Name)
		if within := strings.HasPrefix(path, p.section+"."); k.Name == p.key && (elsewhere == "" || within) {
			elsewhere = path
		}
		for _, name := range k.spellings() {
			paths = append(paths, joinPath(k.Section, name))
		}
	}
	meant := text.ClosestWord(joinPath(p.section, p.key), paths)
	if link := linkLike.FindStringSubmatch(p.key); link != nil && p.section == "nodelist.node" {
		meant = p.section + ".ring" + link[1] + "_addr"
	}
	if meant == "" {
		meant = elsewhere
	}
	fault := fmt.Sprintf("unknown corosync key %s", p)
	if meant == "" {
		return errors.New(fault)
	}
	like := KeyPath{}
	like.section, like.key = cutLastName(meant)
	if one := selectableSection(like.section); one != "" {
		like.which = p.which
		if one != selectableSection(p.section) || like.which == "" {
			like.which = "..."
		}
	}
	return &text.MisspellingError{Fault: fault, Hint: fmt.Sprintf("did you mean %s?", like)}
}

package corosyncconf

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Set gives the key at p the value. It changes the line that counts, or adds one where
// Section.Set puts it.
//
// Missing sections are added beside similar ones: an interface with its linknumber (or
// ringnumber, for 2.4 or if the others have that), a logger_subsys with its subsys. A missing
// node is added only if Set gives it the name or nodeid by which p chooses it.
//
// Set fails, and changes nothing, if Section.Set refuses the value, if the nodelist does
// not have the node, or if p could mean several sections. It also fails if every line for
// the key counts and there are several, and if a new number or name would merge two
// sections. KeyPath.Check finds keys and values that make no sense.
func (f *File) Set(p KeyPath, value string) error {
	if err := f.setPath(p, value); err != nil {
		return fmt.Errorf("cannot set %s: %w", p, err)
	}
	return nil
}

func (f *File) setPath(p KeyPath, value string) error {
	if p.key == "" {
		return errors.New("the path refers to a section, not a key")
	}
	at, parts, err := f.findSections(p)
	missing := errors.Is(err, ErrNoNode)
	if missing && p.isNewNode(value) {
		return f.setInNewSection(p, value)
	}
	if _, id := parseInteger(p.which); missing && p.section == "nodelist.node" && p.key != "name" && !id {
		name := p
		name.key = "name"
		return fmt.Errorf("%w; to add the node, first set %s to %s", err, name, p.which)
	}
	if err != nil {
		return err
	}
	if parts == nil {
		return f.setInNewSection(p, value)
	}
	to := parts[0]
	switch lines := f.effectiveSettingsAt(at, p.key); {
	case len(lines) > 1:
		return fmt.Errorf("the key appears %d times, and corosync uses all of the values", len(lines))
	case len(lines) == 1:
		to = lines[0].section
	}
	if !p.isSelector() {
		return to.setKey(p.key, value)
	}
	if len(parts) > 1 {
		return fmt.Errorf("the settings are spread over %d sections (first on line %d, last on line %d); merge them first",
			len(parts), parts[0].Line(), parts[len(parts)-1].Line())
	}
	after := f.Clone()
	if err := after.lines[to.Line()-1].section.setKey(p.key, value); err != nil {
		return err
	}
	if len(after.selectorsOf(p.section)) < len(f.selectorsOf(p.section)) {
		return errors.New("another section already uses this value")
	}
	return to.setKey(p.key, value)
}

// isNewNode reports whether setting p to value adds a missing node.
func (p KeyPath) isNewNode(value string) bool {
	return p.section == "nodelist.node" && (p.key == "name" || p.key == "nodeid") && value == p.which
}

// isSelector reports whether corosync tells sections apart by the key p. A new value then
// makes another section of it.
func (p KeyPath) isSelector() bool {
	switch p.section {
	case "totem.interface":
		return p.key == "linknumber" || p.key == "ringnumber"
	case "logging.logger_subsys":
		return p.key == "subsys"
	case "logging.logging_daemon":
		return p.key == "name" || p.key == "subsys"
	}
	return false
}

// selectorsOf returns the sectionID.which of all sections with that path.
func (f *File) selectorsOf(section string) map[string]bool {
	all := map[string]bool{}
	for _, s := range f.identifySections() {
		if s.path == section {
			all[s.which] = true
		}
	}
	return all
}

// setInNewSection sets a key in a section that is missing.
func (f *File) setInNewSection(p KeyPath, value string) error {
	if selectableSection(p.section) != "" && p.which == "" {
		return fmt.Errorf("no such section exists yet; to create one, specify the %s in brackets", selectedBy[selectableSection(p.section)])
	}
	s, made, err := f.addSections(p)
	if err == nil {
		if had, ok := s.Get(p.key); p.isSelector() && ok && had != value {
			err = fmt.Errorf("%s does not exist", KeyPath{p.section, p.which, ""})
		} else {
			err = s.setKey(p.key, value)
		}
	}
	if err != nil {
		made.removeFromFile()
	}
	return err
}

// addSections adds the section that p belongs to, with the missing sections around it.
// made is the outermost section that it added.
func (f *File) addSections(p KeyPath) (s, made *Section, err error) {
	if p.section == "nodelist.node" {
		return f.addNodeSection()
	}
	outer, name := cutLastName(p.section)
	up := KeyPath{section: outer}
	if selectableSection(outer) != "" {
		up.which = p.which
	}
	_, parents, err := f.findSections(up)
	if err == nil && parents == nil {
		s, made, err = f.addSections(up)
		parents = []*Section{s}
	}
	if err != nil {
		return nil, made, err
	}
	parent := parents[0]
	for _, part := range parents {
		if part.lastSection(name) != nil {
			parent = part
		}
	}
	labels := f.selectingKeys(p)
	if s = parent.AddSection(name); s == nil {
		return nil, made, errNoSection
	}
	if made == nil {
		made = s
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if err := s.setKey(key, labels[key]); err != nil {
			return nil, made, err
		}
	}
	return s, made, nil
}

// selectingKeys returns the keys, with their values, by which p chooses a section.
func (f *File) selectingKeys(p KeyPath) map[string]string {
	switch p.section {
	case "totem.interface":
		all := mergeSettings(f.sectionsAt(p.section))
		if _, links := all.lookup("linknumber"); f.editedFor == V24 || all.text("ringnumber") != "" && !links {
			return map[string]string{"ringnumber": p.which}
		}
		return map[string]string{"linknumber": p.which}
	case "logging.logger_subsys":
		return map[string]string{"subsys": p.which}
	case "logging.logging_daemon":
		name, subsys, both := strings.Cut(p.which, ".")
		if both {
			return map[string]string{"name": name, "subsys": subsys}
		}
		return map[string]string{"name": name}
	}
	return nil
}

// Unset removes the key at p, as Section.Unset does, or the section at p, as
// Section.RemoveSection does. It removes them from all sections that corosync merges, and
// reports whether there were any. A section stays when its last key is removed.
//
// Unset fails, and changes nothing, if the nodelist does not have the node, if p could
// mean several sections, or if there are more than 1000 lines or sections to remove. It
// also fails if the section would become another one without the key: an interface
// without linknumber is that of link 0.
func (f *File) Unset(p KeyPath) (bool, error) {
	found, err := f.unsetPath(f.orSection(p))
	if err != nil {
		return false, fmt.Errorf("cannot remove %s: %w", p, err)
	}
	return found, nil
}

// mostRepeats is the highest number of lines or sections that Unset removes. The time for
// each grows with the length of the file.
const mostRepeats = 1000

// countLines returns how many lines there are for a key.
func countLines(parts []*Section, key string) int {
	n := 0
	for _, s := range parts {
		for l := range s.optionLines() {
			if l.keyText() == key {
				n++
			}
		}
	}
	return n
}

func (f *File) unsetPath(p KeyPath) (bool, error) {
	_, parts, err := f.findSections(p)
	if err != nil {
		return false, err
	}
	if len(parts) > mostRepeats || p.key != "" && countLines(parts, p.key) > mostRepeats {
		return false, fmt.Errorf("too many occurrences (more than %d)", mostRepeats)
	}
	if p.isSelector() {
		after := f.Clone()
		var same []*Section
		for _, s := range parts {
			same = append(same, after.lines[s.Line()-1].section)
		}
		for _, s := range same {
			s.Unset(p.key)
		}
		if !maps.Equal(after.selectorsOf(p.section), f.selectorsOf(p.section)) {
			return false,
				fmt.Errorf("this key identifies the section; remove the entire %s section instead", KeyPath{p.section, p.which, ""})
		}
	}
	found := false
	for _, s := range parts {
		if p.key == "" {
			found = s.parent.RemoveSection(s) || found
		} else {
			found = s.Unset(p.key) || found
		}
	}
	return found, nil
}

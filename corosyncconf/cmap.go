package corosyncconf

import (
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// cmap is corosync's database of settings as the parser leaves it
// (coroparse.c:main_config_parser_cb). All later code of corosync reads this database, not
// the file.
type cmap struct {
	values map[string]setting
	keys   []string // all keys, in the order in which corosync reads them
}

// setting is a value in a cmap. If corosync looks for another type, it finds no value.
type setting struct {
	text   string
	number bool
	n      uint64 // negative numbers wrap
	line   *line  // in the file that was parsed
	vague  bool   // an address that depends on which node the target is
}

// textAt returns the text that is set for a key.
func (m *cmap) textAt(key string) (setting, bool) {
	s, ok := m.values[key]
	return s, ok && !s.number
}

// numberAt returns the number that is set for a key.
func (m *cmap) numberAt(key string) (setting, bool) {
	s, ok := m.values[key]
	return s, ok && s.number
}

// keysUnder yields the keys that begin with the prefix, in order.
func (m *cmap) keysUnder(prefix string) iter.Seq[string] {
	return func(yield func(string) bool) {
		i, _ := slices.BinarySearch(m.keys, prefix)
		for _, key := range m.keys[i:] {
			if !strings.HasPrefix(key, prefix) || !yield(key) {
				return
			}
		}
	}
}

// setValue sets the value of a key.
func (m *cmap) setValue(key string, s setting) {
	if _, ok := m.values[key]; !ok {
		i, _ := slices.BinarySearch(m.keys, key)
		m.keys = slices.Insert(m.keys, i, key)
	}
	m.values[key] = s
}

// loadCmap returns the database that corosync makes from the file.
func (c *checker) loadCmap() *cmap {
	if c.builtCmap == nil {
		c.builtCmap = c.understood.buildCmap(c.target.Release)
	}
	return c.builtCmap
}

// buildCmap returns the database that the release makes from f. Values that the parser
// refuses are left out.
func (f *File) buildCmap(r Release) *cmap {
	b := cmapBuilder{cmap: &cmap{values: make(map[string]setting, len(f.lines))}, release: r}
	b.addSection(f.root)
	b.keys = slices.Sorted(maps.Keys(b.values))
	return b.cmap
}

type cmapBuilder struct {
	*cmap
	release Release
	node    int           // the number of the next node section
	held    []heldSetting // of the interface, logger_subsys or logging_daemon section
	members []setting     // of the interface section
}

// heldSetting is a setting that is stored at the end of its section.
type heldSetting struct {
	key string
	setting
}

func (b *cmapBuilder) addSection(s *Section) {
	switch s.path {
	case "totem.interface", "logging.logger_subsys", "logging.logging_daemon":
		b.held, b.members = nil, nil
	case "nodelist":
		b.node = 0
	}
	for l := range s.directLines() {
		switch {
		case l.section != nil && !l.section.lost:
			b.addSection(l.section)
		case l.kind == option:
			b.addOption(s, l)
		}
	}
	switch s.path {
	case "totem.interface":
		b.endInterface()
	case "logging.logger_subsys":
		b.endLogging("corosync")
	case "logging.logging_daemon":
		name, _ := b.heldText("name")
		b.endLogging(name)
	case "nodelist.node":
		b.node++
	}
}

func (b *cmapBuilder) addOption(s *Section, l *line) {
	key := l.keyText()
	v, ok := b.parseValue(s, l)
	if !ok {
		return
	}
	path := joinPath(s.path, key)
	switch s.rulesPath {
	case "uidgid": // stored by number
	case "totem.interface.member":
		b.members = append(b.members, v)
	case "totem.interface":
		k, known := LookupKey(s.path, key)
		switch {
		case s.path == s.rulesPath && v.number && v.n > math.MaxInt32: // kept in an int, and taken for not set if it is negative
		case s.path == s.rulesPath && known && k.KnownIn(b.release):
			b.held = append(b.held, heldSetting{key, v})
		default:
			b.storeValue(v, path)
		}
	case "logging.logger_subsys", "logging.logging_daemon":
		b.held = append(b.held, heldSetting{path[len(s.rulesPath)+1:], v})
	case "nodelist.node":
		b.storeValue(v, "nodelist.node."+strconv.Itoa(b.node)+path[len(s.rulesPath):])
	default:
		b.storeValue(v, path)
	}
}

// parseValue returns the value that a line sets. ok is false if the parser refuses it.
func (b *cmapBuilder) parseValue(s *Section, l *line) (v setting, ok bool) {
	v = setting{text: l.valueText(), line: l}
	r := s.keyRules[l.keyText()]
	if k, known := LookupKey(s.path, l.keyText()); known && b.release < V31 {
		r = k.ruleIn(b.release)
	}
	switch {
	case r == nil:
		return v, true
	case !r.ok(v.text):
		return v, false
	}
	switch r {
	case &u8, &u16, &u32, &i32, &u64, &dscp:
		v.number = true
		if n, ok := parseUnsigned(v.text); ok {
			v.n = n
		}
	}
	return v, true
}

// storeValue stores a value under a key. A key that is too long is cut.
func (b *cmapBuilder) storeValue(v setting, key string) {
	if key = key[:min(len(key), maxName-1)]; checkName(key) == "" { // 2.4 ignores keys that it cannot store
		b.values[key] = v
	}
}

func (b *cmapBuilder) heldText(key string) (text string, ok bool) {
	for _, h := range b.held {
		if h.key == key {
			text, ok = h.text, true
		}
	}
	return text, ok
}

func (b *cmapBuilder) endInterface() {
	link := uint64(0)
	for _, h := range b.held {
		if h.key == "linknumber" || h.key == "ringnumber" {
			link, _ = parseUnsigned(h.text)
		}
	}
	for _, h := range b.held {
		if h.key != "linknumber" && h.key != "ringnumber" {
			b.storeValue(h.setting, fmt.Sprintf("totem.interface.%d.%s", link, h.key))
		}
	}
	slices.Reverse(b.members)
	for i, v := range b.members {
		b.storeValue(v, fmt.Sprintf("totem.interface.%d.member.%d", link, i))
	}
}

// endLogging stores the settings for a daemon, or for a part of it. Settings for corosync
// itself apply to all logging.
func (b *cmapBuilder) endLogging(daemon string) {
	prefix := "logging."
	subsys, part := b.heldText("subsys")
	switch {
	case daemon == "corosync" && part:
		prefix = "logging.logger_subsys." + subsys + "."
	case daemon != "corosync" && part:
		prefix = "logging.logging_daemon." + daemon + "." + subsys + "."
	case daemon != "corosync":
		prefix = "logging.logging_daemon." + daemon + "."
	}
	slices.Reverse(b.held) // the first of two lines counts
	for _, h := range b.held {
		b.storeValue(h.setting, prefix+h.key)
	}
}

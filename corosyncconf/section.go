package corosyncconf

import (
	"fmt"
	"iter"
	"strconv"
	"strings"
)

// Section is a "name { ... }" of a File, or the whole file (File.Root).
//
// A nil Section can be read and has no contents, but it cannot be changed. So the result
// of Section.Section needs no check. The same holds for a section that was removed.
type Section struct {
	file      *File
	parent    *Section // nil for the root
	path      string   // dotted names from the root, as in cmap; empty for the root and lost sections
	rulesPath string   // the path in rules by which its keys are checked
	// lost marks a section that corosync refuses to begin, and the sections within it. It
	// is unknown what corosync would make of their contents.
	lost         bool
	hasValidPath bool             // path has only characters that cmap allows
	keyRules     map[string]*rule // the rules for the keys directly in it
	open         *line            // nil for the root
	close        *line            // nil for the root, and if the brace is missing
}

// Option is one "key: value" line.
type Option struct {
	Key   string
	Value string // without the blanks around it; may be empty
	Line  int    // starting at 1
	Col   int    // of the key, in bytes, starting at 1
}

func (l *line) toOption() Option {
	return Option{Key: l.keyText(), Value: l.valueText(), Line: l.num, Col: l.key.from + 1}
}

// newSection returns the section that l opens in parent. The string says why corosync
// refuses to begin it; "" if it does not.
func newSection(parent *Section, l *line) (*Section, string) {
	s := &Section{file: parent.file, parent: parent, rulesPath: parent.rulesPath, open: l}
	l.section = s
	if parent.lost || s.Name() == "" {
		s.lost = true
		return s, ""
	}
	s.path = joinPath(parent.path, s.Name())
	s.hasValidPath = isName(s.path)
	if asked, ok := rulesByPath[s.path]; ok {
		s.rulesPath, s.keyRules = s.path, asked
	} else if strings.HasPrefix(s.rulesPath, "resources") {
		s.keyRules = parent.keyRules // the rules of resources hold at any depth
	}
	msg := s.checkSection()
	if msg != "" {
		s.lost, s.path = true, ""
	}
	return s, msg
}

func joinPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// Name returns the name before the brace; the root's is empty.
func (s *Section) Name() string {
	if s == nil || s.open == nil {
		return ""
	}
	return s.open.keyText()
}

// Line returns the number of the line that opens s, starting at 1; 0 for the
// root and for a section that was removed.
func (s *Section) Line() int {
	if s == nil || s.open == nil {
		return 0
	}
	return s.open.num
}

// Options returns the options directly in s, in file order.
func (s *Section) Options() []Option {
	var opts []Option
	for l := range s.optionLines() {
		opts = append(opts, l.toOption())
	}
	return opts
}

// Sections returns the sections directly in s that have the name, in file
// order; all of them if name is empty.
func (s *Section) Sections(name string) []*Section {
	var found []*Section
	for l := range s.directLines() {
		if l.section != nil && (name == "" || l.keyText() == name) {
			found = append(found, l.section)
		}
	}
	return found
}

// Section returns the first section directly in s that has the name, or nil.
func (s *Section) Section(name string) *Section {
	for l := range s.directLines() {
		if l.section != nil && l.keyText() == name {
			return l.section
		}
	}
	return nil
}

// Get returns the value that corosync uses for key directly in s. Usually the last line
// for the key counts. In logging.logger_subsys and logging_daemon the first one does,
// except for subsys and name.
func (s *Section) Get(key string) (value string, ok bool) {
	if l := s.effectiveLine(key); l != nil {
		return l.valueText(), true
	}
	return "", false
}

// effectiveLine returns the line for key directly in s that corosync uses, or nil.
func (s *Section) effectiveLine(key string) *line {
	if !s.isFirstEffective(key) {
		return s.lastLine(key)
	}
	for l := range s.optionLines() {
		if l.keyText() == key {
			return l
		}
	}
	return nil
}

// isFirstEffective reports whether the first line for key counts in s, and not the last.
// corosync adds each key of these sections to the front of a list, and stores that list
// when the section ends (coroparse.c of 2.4 to 3.1).
func (s *Section) isFirstEffective(key string) bool {
	switch {
	case s == nil:
		return false
	case s.rulesPath == "logging.logger_subsys":
		return key != "subsys"
	case s.rulesPath == "logging.logging_daemon":
		return key != "subsys" && key != "name"
	}
	return false
}

// lastLine returns the last line for key directly in s, or nil.
func (s *Section) lastLine(key string) *line {
	var found *line
	for l := range s.optionLines() {
		if l.keyText() == key {
			found = l
		}
	}
	return found
}

// isInFile reports whether s is still part of its file.
func (s *Section) isInFile() bool { return s != nil && (s.open == nil || s.open.num > 0) }

// firstIndex returns the index in File.lines of the first line within s.
func (s *Section) firstIndex() int { return s.Line() }

// endIndex returns the index in File.lines of the closing line of s, or of the place
// where it is missing.
func (s *Section) endIndex() int {
	if s.close == nil {
		return len(s.file.lines)
	}
	return s.close.num - 1
}

// indexAfter returns the index in File.lines of the line after s.
func (s *Section) indexAfter() int { return min(s.endIndex()+1, len(s.file.lines)) }

// directLines yields the lines directly in s. Of a section within s it yields only the
// opening line.
func (s *Section) directLines() iter.Seq[*line] {
	return func(yield func(*line) bool) {
		if !s.isInFile() {
			return
		}
		for i := s.firstIndex(); i < s.endIndex(); i++ {
			l := s.file.lines[i]
			if !yield(l) {
				return
			}
			if l.section != nil {
				i = l.section.endIndex()
			}
		}
	}
}

// optionLines yields the "key: value" lines directly in s.
func (s *Section) optionLines() iter.Seq[*line] {
	return func(yield func(*line) bool) {
		for l := range s.directLines() {
			if l.kind == option && !yield(l) {
				return
			}
		}
	}
}

// namesakes returns all sections directly in the parent of s that have its name, including
// s.
func (s *Section) namesakes() []*Section {
	if s.parent == nil {
		return nil
	}
	return s.parent.Sections(s.Name())
}

// linkOfKey returns the N of ringN_addr.
func linkOfKey(key string) (n int, ok bool) {
	digits, found := strings.CutPrefix(key, "ring")
	digits, addr := strings.CutSuffix(digits, "_addr")
	if !found || !addr {
		return 0, false
	}
	n, err := strconv.Atoi(digits)
	return n, err == nil && digits == strconv.Itoa(n)
}

func linkKey(n int) string { return fmt.Sprintf("ring%d_addr", n) }

// lastSection returns the last section directly in s that has the name, or any
// if name is empty; nil if there is none.
func (s *Section) lastSection(name string) *Section {
	if found := s.Sections(name); len(found) > 0 {
		return found[len(found)-1]
	}
	return nil
}

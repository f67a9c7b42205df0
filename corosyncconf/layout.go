package corosyncconf

import (
	"slices"
	"strings"
)

// The functions in this file decide how an edit looks: where a new line goes, and which
// comments and blank lines are removed together with a line or a section.

// placeFor returns the index in File.lines at which a new line for key goes. It also
// returns the line's indentation, and the separator between key and value.
func (s *Section) placeFor(key string) (at int, indent, sep string) {
	kin, above := s.closestOption(key)
	if off := s.disabledLine(key); off != nil {
		return off.num, off.indent(), s.file.separator()
	}
	switch {
	case kin != nil:
		at, indent, sep = kin.num, kin.indent(), kin.separator()
		if above {
			at = s.commentsAbove(at - 1)
		}
	case s.lastSection("") == nil:
		at, indent, sep = s.indexAfterText(), s.innerIndent(), s.file.separator()
	default:
		at, indent, sep = s.firstIndex(), s.innerIndent(), s.file.separator()
	}
	for _, namesake := range s.namesakes() {
		if l := namesake.lastLine(key); l != nil {
			return at, indent, l.separator() // keep the values of such sections aligned
		}
	}
	return at, indent, sep
}

// closestOption returns the option of s beside which a line for key belongs. above is
// true if the new line goes above it, and not below. kin is nil if s has no options.
func (s *Section) closestOption(key string) (kin *line, above bool) {
	var lower, higher, namesake, last *line
	link, isLink := linkOfKey(key)
	lowest := 0
	for l := range s.optionLines() {
		last = l
		if hasSameFirstWord(l.keyText(), key) {
			namesake = l
		}
		if n, ok := linkOfKey(l.keyText()); ok && isLink {
			switch {
			case n < link:
				lower = l
			case higher == nil || n < lowest:
				higher, lowest = l, n
			}
		}
	}
	switch {
	case lower != nil:
		return lower, false
	case higher != nil:
		return higher, true
	case namesake != nil:
		return namesake, false
	}
	return last, false
}

// hasSameFirstWord reports whether two keys begin with the same word.
func hasSameFirstWord(a, b string) bool {
	a, _, _ = strings.Cut(a, "_")
	b, _, _ = strings.Cut(b, "_")
	return a == b
}

// separator returns the text between key and value.
func (l *line) separator() string {
	if l.value.from == l.value.to {
		return ": "
	}
	return l.raw[l.key.to:l.value.from]
}

// separator returns the separator of the first option that has a value.
func (f *File) separator() string {
	for _, l := range f.lines {
		if l.kind == option && l.value.from < l.value.to {
			return l.separator()
		}
	}
	return ": "
}

// innerIndent returns the indentation of the lines in s.
func (s *Section) innerIndent() string {
	if s.open == nil {
		return ""
	}
	for _, like := range append([]*Section{s}, s.namesakes()...) {
		for l := range like.directLines() {
			if l.kind != blank {
				return l.indent()
			}
		}
	}
	return s.open.indent() + s.file.indentUnit()
}

// indexAfterText returns the index in File.lines after the last line of s that is not blank.
func (s *Section) indexAfterText() int { return s.blanksAbove(s.endIndex()) }

// removalRange returns the range of File.lines to remove together with an option of s.
func (s *Section) removalRange(l *line) (from, to int) {
	f := s.file
	from, to = l.num-1, l.num
	only := true
	for other := range s.directLines() {
		only = only && (other.kind != option || other == l)
	}
	if only || to < s.endIndex() && f.lines[to].kind == option {
		return from, to
	}
	from = s.commentsAbove(from)
	if to < s.endIndex() && f.lines[to].kind != blank {
		return from, to
	}
	gap := s.blanksAbove(from)
	if gap == from && gap == s.firstIndex() {
		to = s.skipBlanks(to)
	}
	return gap, to
}

// commentsAbove returns the index in File.lines of the first comment line that describes
// the line at index at. These are the comments in s directly above it. They end below a
// setting that is commented out.
func (s *Section) commentsAbove(at int) int {
	for at > s.firstIndex() && s.file.lines[at-1].kind == comment && !s.isDisabledSetting(s.file.lines[at-1]) {
		at--
	}
	return at
}

// isAboutMore reports whether the comment lines from index from on, directly
// above child, are about more than child.
func (s *Section) isAboutMore(child *Section, from int) bool {
	f, open, next := s.file, child.open.num-1, child.indexAfter()
	switch {
	case from == open:
		return false
	case s.open == nil && from == 0:
		return true
	case next >= s.endIndex() || f.lines[next].section == nil || f.lines[next].keyText() != child.Name():
		return false
	case from > s.firstIndex() && f.lines[from-1].kind != blank:
		return false
	}
	name, _ := child.Get("name")
	return name == "" || !slices.ContainsFunc(f.lines[from:open], func(l *line) bool {
		return slices.Contains(strings.FieldsFunc(l.raw, isInvalidInHostname), name)
	})
}

// isDisabledSetting reports whether a comment in s is a setting of s that is commented
// out, as in "#timestamp: hires".
func (s *Section) isDisabledSetting(l *line) bool {
	_, ok := LookupKey(s.path, disabledKey(l))
	return ok
}

// disabledLine returns the last line in s on which the key is commented out, or
// nil.
func (s *Section) disabledLine(key string) *line {
	var found *line
	for l := range s.directLines() {
		if l.kind == comment && disabledKey(l) == key && s.isDisabledSetting(l) {
			found = l
		}
	}
	return found
}

// disabledKey returns the key that a comment would set if it were not a comment.
func disabledKey(l *line) string {
	text := l.raw
	for text != "" && (text[0] == '#' || isBlank(text[0])) {
		text = text[1:]
	}
	var setting line
	setting.scan(text)
	if setting.kind != option {
		return ""
	}
	return setting.keyText()
}

// blanksAbove returns the index in File.lines of the first of the blank lines in s
// directly above index at.
func (s *Section) blanksAbove(at int) int {
	for at > s.firstIndex() && s.file.lines[at-1].kind == blank {
		at--
	}
	return at
}

// skipBlanks returns the index in File.lines of the first line in s from index
// at that is not blank; at if there is none.
func (s *Section) skipBlanks(at int) int {
	for next := at; next < s.endIndex(); next++ {
		if s.file.lines[next].kind != blank {
			return next
		}
	}
	return at
}

// indexWithComments returns the index in File.lines of the first comment directly above
// s. Without a comment it is the index of the opening line.
func (s *Section) indexWithComments() int {
	at := s.open.num - 1
	for at > s.parent.firstIndex() && s.file.lines[at-1].kind == comment {
		at--
	}
	return at
}

// lineEndingAt returns the line ending for a line inserted before f.lines[i].
func (f *File) lineEndingAt(i int) string {
	switch {
	case i > 0:
		return f.lines[i-1].eol
	case len(f.lines) > 0:
		return f.lines[0].eol
	}
	return "\n"
}

// indentUnit returns the indentation that a section adds, as in the file's first indented
// section.
func (f *File) indentUnit() string {
	for i, l := range f.lines[:max(len(f.lines)-1, 0)] {
		next := f.lines[i+1]
		if l.kind != opening || next.kind == blank {
			continue
		}
		if unit, ok := strings.CutPrefix(next.indent(), l.indent()); ok && unit != "" {
			return unit
		}
	}
	return "    "
}

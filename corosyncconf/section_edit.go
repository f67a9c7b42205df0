package corosyncconf

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Set gives key the value. It changes the line for key that corosync uses, and keeps the
// line's indentation, separator and ending.
//
// If there is no such line, Set adds one. The address of a link goes beside those of
// other links. Other keys go after the last key that begins with the same word, or after
// the last key.
//
// Set changes nothing if the line would not be read back as given, or if corosync would
// refuse it in this place. Examples are a value with '{' or a line break, a line of more
// than 510 bytes, and a word where corosync expects a number.
func (s *Section) Set(key, value string) error {
	if err := s.setKey(key, value); err != nil {
		return fmt.Errorf("cannot set %s: %w", key, err)
	}
	return nil
}

func (s *Section) setKey(key, value string) error {
	if !s.isInFile() {
		return errors.New("no such section")
	}
	shown := strconv.Quote(value)
	if isSecretKey(key) {
		shown = Hidden
	}
	switch {
	case key == "":
		return errors.New("the key name is empty")
	case strings.ContainsAny(value, "\n\r\x00"):
		return fmt.Errorf("value %s must not contain a line break or a NUL byte", shown)
	case strings.Contains(value, "{"):
		return fmt.Errorf("value %s must not contain '{', which corosync treats as the start of a section", shown)
	}
	if msg := s.parserRefusal(key, value); msg != "" {
		return errors.New(msg)
	}
	if msg := s.checkLabel(key, value); msg != "" {
		return errors.New(msg)
	}

	old := s.effectiveLine(key)
	var raw, eol string
	var at int
	if old != nil {
		raw, eol = old.withValue(value), old.eol
	} else {
		var indent, sep string
		at, indent, sep = s.placeFor(key)
		raw, eol = indent+key+sep+value, s.file.lineEndingAt(at)
		if value == "" {
			raw = trimBlanks(raw)
		}
	}
	l, err := newLine(raw, eol)
	if err != nil {
		return err
	}
	if l.kind != option || l.keyText() != key || l.valueText() != value {
		return fmt.Errorf("corosync would not parse %s as written", quote(key+": "+value))
	}
	if old != nil {
		l.num = old.num
		*old = *l
	} else {
		s.file.insertLines(at, l)
	}
	return nil
}

// parserRefusal says why corosync's parser refuses an option of s; "" if it does not. The
// parser is that of the release for which the file is edited.
func (s *Section) parserRefusal(key, value string) string {
	code, msg := s.checkOption(key, value)
	if s.file.editedFor != V24 || msg != "" && code != CodeBadValue {
		return msg
	}
	if r := s.rule24(key); r != nil && !r.ok(value) {
		return r.refusalText(joinPath(s.path, key), value)
	}
	return ""
}

// newLine returns a line that can be written to a file, or why it cannot.
func newLine(raw, eol string) (*line, error) {
	var l line
	bad := l.scan(raw)
	l.eol = eol
	if long := checkLength(len(raw) + len(eol) - len("\n")); long != nil {
		bad = long
	}
	if bad != nil {
		return nil, errors.New(bad.msg)
	}
	if strings.ContainsAny(raw, "\n\r") {
		return nil, errors.New("line breaks are not allowed")
	}
	return &l, nil
}

// withValue returns the text of an option line with another value.
func (l *line) withValue(value string) string {
	if value == l.valueText() {
		return l.raw
	}
	sep := l.raw[:l.value.from]
	switch {
	case value == "":
		return trimBlanks(sep)
	case l.valueText() == "":
		return sep + " " + value
	}
	return sep + value + l.raw[l.value.to:]
}

// Unset removes all lines for key directly in s, and reports whether there were any.
//
// The comment lines directly above a removed line go with it, and so do the blank lines
// around them. They stay if another option follows directly, because they may describe
// that one as well. They also stay if the section has no other option: then they describe
// the section. Settings that are commented out always stay, with everything above them.
func (s *Section) Unset(key string) bool {
	found := false
	for l := s.lastLine(key); l != nil; l = s.lastLine(key) {
		s.file.removeLines(s.removalRange(l))
		found = true
	}
	return found
}

// AddSection adds an empty section and returns it. It goes after the last section of the
// same name, or else to the end of s. Indentation, blank lines and line ending are those
// of the sections beside it.
//
// It returns nil if corosync would not read the name back, or refuses such a section here:
// any section in uidgid, or a path of more than 253 bytes. It also returns nil if the file
// lacks a closing brace.
func (s *Section) AddSection(name string) *Section {
	if !s.isInFile() || s.file.hasUnclosedSection() {
		return nil
	}
	f := s.file
	at, indent, brace, gap := s.indexAfterText(), s.innerIndent(), " {", 0
	if s.open == nil {
		gap = 1
	}
	sibling := s.lastSection(name)
	if sibling != nil {
		at = sibling.indexAfter()
	} else {
		sibling = s.lastSection("")
	}
	if sibling != nil {
		l := sibling.open
		indent = l.indent()
		if b := l.raw[l.key.to : strings.IndexByte(l.raw, '{')+1]; strings.Trim(b, " \t") == "{" {
			brace = b
		}
		if head := sibling.indexWithComments(); s.blanksAbove(head) > s.firstIndex() {
			gap = head - s.blanksAbove(head)
		}
	}
	switch {
	case at == s.firstIndex():
		gap = 0
	case f.lines[at-1].kind == comment:
		gap = max(gap, 1) // without a blank line, the comment would seem to describe the new section
	}

	eol := f.lineEndingAt(at)
	open, err := newLine(indent+name+brace, eol)
	if err != nil || open.kind != opening || open.keyText() != name {
		return nil
	}
	added, msg := newSection(s, open)
	if msg != "" {
		return nil
	}
	var lines []*line
	for range gap {
		lines = append(lines, &line{eol: eol})
	}
	added.close = &line{raw: indent + "}", eol: eol, kind: closing}
	f.insertLines(at, append(lines, open, added.close)...)
	return added
}

// RemoveSection removes child with its contents, and reports whether child was a section
// directly in s. Comment lines directly above child go with it, and so do the blank lines
// around them.
//
// A comment at the head of the file stays. A comment above the first of several sections
// of one name stays too, because it is about all of them, unless it names child.
//
// Blank lines above child stay if they separate an earlier comment, which belongs to no
// section, from the next section.
func (s *Section) RemoveSection(child *Section) bool {
	if !s.isInFile() || child == nil || child.parent != s || !child.isInFile() {
		return false
	}
	f := s.file
	from, to := s.commentsAbove(child.open.num-1), child.indexAfter()
	if s.isAboutMore(child, from) {
		from = child.open.num - 1
	}
	more := to < s.endIndex()
	switch gap := s.blanksAbove(from); {
	case gap == s.firstIndex() && gap == from:
		to = s.skipBlanks(to) // if child was the first in s, the next section needs no blank line above it
	case gap > s.firstIndex() && f.lines[gap-1].kind == comment && more && f.lines[to].kind != blank:
	default:
		from = gap
	}
	f.removeLines(from, to)
	return true
}

// removeFromFile removes s from its file.
func (s *Section) removeFromFile() {
	if s != nil {
		s.parent.RemoveSection(s)
	}
}

package corosyncconf

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// File is a corosync.conf. It is not safe for concurrent use.
type File struct {
	name      string
	lines     []*line
	root      *Section
	editedFor Release // the release whose parser must accept edits; 0 is 3.1
	// unended is how many bytes the file lacks of the last line's ending. If a file does
	// not end with a line feed, it still does not after an edit.
	unended int
}

// New returns an empty File. Sections that are added are indented by four spaces. There is
// a blank line between top-level sections.
func New(name string) *File {
	f := &File{name: name}
	f.root = &Section{file: f, hasValidPath: true}
	return f
}

// Parse reads a corosync.conf; name is used in errors only.
//
// It always returns a File whose Bytes are data, whatever data is. The error is nil, or an
// ErrorList with everything in the file that the parser of corosync 3.1.10 refuses. Older
// 3.1 versions differ a little: up to 3.1.9 an empty key is accepted, and up to 3.1.7 the
// byte 0xA0 is not white space.
//
// Three things depend on the node, and Parse does not check them: whether the users and
// groups of uidgid sections exist, which crypto and compression models its libknet has,
// and the files in uidgid.d. Parse refuses one thing that corosync accepts: a line that
// begins with a NUL byte.
//
// A File with errors can be read and edited as far as its structure is clear.
func Parse(name string, data []byte) (*File, error) {
	f, errs := parse(name, data)
	if errs == nil {
		return f, nil
	}
	return f, errs
}

// missingBrace is the beginning of the message about a missing closing brace.
const missingBrace = "missing closing brace"

func parse(name string, data []byte) (*File, ErrorList) {
	f := New(name)
	src := string(data)
	var errs ErrorList
	fail := func(code Code, l *line, at int, msg string) {
		errs = append(errs, &Error{Code: code, File: name, Line: l.num, Col: at + 1, Text: l.raw, Msg: msg})
	}
	cur := f.root
	eol := "\n"
	f.lines = make([]*line, 0, bytes.Count(data, []byte("\n"))+1)
	block := make([]line, cap(f.lines)) // one allocation for all
	for src != "" {
		raw, rest, ended := strings.Cut(src, "\n")
		src = rest
		size := len(raw)
		if text, cr := strings.CutSuffix(raw, "\r"); cr {
			raw, eol = text, "\r\n"
		} else if ended {
			eol = "\n"
		}
		if !ended {
			f.unended = len(raw) + len(eol) - size
		}

		l := &block[len(f.lines)]
		bad := l.scan(raw)
		l.eol = eol
		f.lines = append(f.lines, l)
		l.num = len(f.lines)
		if long := checkLength(size); long != nil {
			bad = long
		}
		if bad != nil {
			fail(CodeSyntax, l, bad.at, bad.msg)
		}

		switch l.kind {
		case opening:
			var msg string
			if cur, msg = newSection(cur, l); msg != "" {
				fail(CodeNotAllowed, l, l.key.from, msg)
			}
		case option:
			if code, msg := cur.checkOption(l.keyText(), l.valueText()); msg != "" {
				at := l.key.from
				if code == CodeBadValue {
					at = l.value.from
				}
				fail(code, l, at, msg)
			}
		case closing:
			if cur == f.root {
				l.kind = junk
				if bad == nil {
					fail(CodeSyntax, l, len(l.indent()), "unexpected closing brace")
				}
				break
			}
			cur.close = l
			if culprit, msg := cur.checkEnd(); msg != "" {
				if culprit == nil {
					fail(CodeNotAllowed, l, len(l.indent()), msg)
				} else {
					fail(CodeKeyName, culprit, culprit.value.from, msg)
				}
			}
			cur = cur.parent
		}
	}
	for ; cur != f.root; cur = cur.parent {
		last := f.lines[len(f.lines)-1]
		fail(CodeSyntax, last, len(last.raw),
			fmt.Sprintf("%s for section %s, which starts on line %d", missingBrace, quote(cur.Name()), cur.Line()))
	}
	slices.SortStableFunc(errs, func(a, b *Error) int { return a.Line - b.Line })
	return f, errs
}

// Name returns the name given to Parse or New.
func (f *File) Name() string { return f.name }

// Root returns the section around the whole file. It has no name and no line.
func (f *File) Root() *Section { return f.root }

// Bytes returns the file as it is to be written.
func (f *File) Bytes() []byte {
	size := 0
	for _, l := range f.lines {
		size += len(l.raw) + len(l.eol)
	}
	b := make([]byte, 0, size)
	for _, l := range f.lines {
		b = append(b, l.raw...)
		b = append(b, l.eol...)
	}
	if n := len(f.lines); n > 0 {
		b = b[:len(b)-min(f.unended, len(f.lines[n-1].eol))]
	}
	return b
}

// Clone returns a copy that shares nothing with f. Sections of f are not
// sections of the copy.
func (f *File) Clone() *File {
	c, _ := Parse(f.name, f.Bytes())
	c.editedFor = f.editedFor
	return c
}

// EditFor sets the release whose parser must accept edits. Edits that it refuses fail. The
// default is 3.1.
func (f *File) EditFor(r Release) { f.editedFor = r }

// insertLines puts lines before f.lines[i].
func (f *File) insertLines(i int, lines ...*line) {
	f.lines = slices.Insert(f.lines, i, lines...)
	f.renumber(i)
}

// removeLines removes f.lines[i:j].
func (f *File) removeLines(i, j int) {
	for _, l := range f.lines[i:j] {
		l.num = 0
	}
	f.lines = slices.Delete(f.lines, i, j)
	f.renumber(i)
}

func (f *File) renumber(from int) {
	for i := from; i < len(f.lines); i++ {
		f.lines[i].num = i + 1
	}
}

// hasUnclosedSection reports whether a section lacks its closing brace.
func (f *File) hasUnclosedSection() bool {
	return slices.ContainsFunc(f.lines, func(l *line) bool { return l.section != nil && l.section.close == nil })
}

// sectionsAt returns, in file order, all sections with the path.
func (f *File) sectionsAt(path string) []*Section {
	var found []*Section
	for _, l := range f.lines {
		if l.section != nil && l.section.path == path {
			found = append(found, l.section)
		}
	}
	return found
}

// TotemValue returns the value that corosync uses for a key directly in the totem sections.
func (f *File) TotemValue(key string) (value string, isSet bool) {
	return f.settingsAt("totem").lookup(key)
}

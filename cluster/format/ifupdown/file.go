package ifupdown

import (
	"slices"
	"strings"
)

// File is an interfaces file. It is not safe for concurrent use.
type File struct{ lines []line }

// line is one physical line. Its bytes are text followed by end.
type line struct {
	text string
	end  string // "\n", "\r\n", or "" if the file ends without one
}

// Parse reads an interfaces file. It accepts any data. File.Check returns what is wrong with it.
func Parse(data []byte) *File {
	f := &File{}
	for raw := range strings.Lines(string(data)) {
		text, ended := strings.CutSuffix(raw, "\n")
		l := line{text: text}
		if ended {
			l.end = "\n"
			if t, cr := strings.CutSuffix(text, "\r"); cr {
				l = line{t, "\r\n"}
			}
		}
		f.lines = append(f.lines, l)
	}
	return f
}

// Bytes returns the file as it is to be written.
func (f *File) Bytes() []byte {
	var b []byte
	for _, l := range f.lines {
		b = append(b, l.text...)
		b = append(b, l.end...)
	}
	return b
}

// Clone returns a copy that shares nothing with f.
func (f *File) Clone() *File { return &File{slices.Clone(f.lines)} }

// lineEnd returns the line end that the file uses.
func (f *File) lineEnd() string {
	if len(f.lines) > 0 && f.lines[0].end == "\r\n" {
		return "\r\n"
	}
	return "\n"
}

// insertLines puts lines before f.lines[i].
func (f *File) insertLines(i int, texts ...string) {
	end := f.lineEnd()
	if i == len(f.lines) && i > 0 && f.lines[i-1].end == "" {
		f.lines[i-1].end = end
	}
	added := make([]line, len(texts))
	for k, text := range texts {
		added[k] = line{text, end}
	}
	f.lines = slices.Insert(f.lines, i, added...)
}

// deleteLines removes lines with their continuations, in one pass over the file.
func (f *File) deleteLines(lines []sourceLine) {
	isGone := make([]bool, len(f.lines))
	for _, l := range lines {
		for k := l.num - 1; k < l.last; k++ {
			isGone[k] = true
		}
	}
	kept := f.lines[:0]
	for k, l := range f.lines {
		if !isGone[k] {
			kept = append(kept, l)
		}
	}
	f.lines = kept
}

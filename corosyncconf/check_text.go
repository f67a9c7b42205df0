package corosyncconf

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Codes of how a file was saved.
const (
	CodeInvisible Code = "invisible-character"
	CodeEncoding  Code = "encoding"
	CodeLineEnd   Code = "line-end"
)

var textCodes = []CodeInfo{
	{CodeInvisible, Warning, "corosync treats an invisible character, such as a no-break space, as part of a name or value"},
	{CodeEncoding, Warning, "the file encoding is not plain UTF-8 (without a byte order mark)"},
	{CodeLineEnd, Warning, "a line contains a carriage return, which corosync does not treat as a line break"},
}

// remedyEncoding is the remedy for a file in an encoding that corosync does not read.
const remedyEncoding = "Save the file as UTF-8 without a byte order mark."

// invisible has the names of invisible characters. They come from web pages, word
// processors and Windows. For corosync only a blank, a tab and, since 3.1.8, the byte 0xA0
// are white space. That byte is the second half of a no-break space.
var invisible = map[rune]string{
	'\u00a0': "no-break space", '\u200b': "zero-width space", byteOrderMark: "byte order mark",
	'\x1a': "Ctrl-Z, the DOS end-of-file marker",
}

// checkText reports invisible characters, and the first text that is not UTF-8.
func (c *checker) checkText() {
	legacy := false
	for _, l := range c.file.lines {
		if at := strings.IndexByte(l.raw, '\r'); at >= 0 {
			c.reportAt(CodeLineEnd, Accepted, l, at+1, "the line contains a carriage return, which corosync does not treat as a line break",
				"Convert the file to Unix (LF) line endings.")
		}
		if l.kind == comment {
			continue
		}
		if at := strings.IndexFunc(l.raw, isInvisible); at >= 0 {
			r, _ := utf8.DecodeRuneInString(l.raw[at:])
			name := invisible[r]
			if name == "" {
				name = fmt.Sprintf("U+%04X", r)
			}
			c.reportAt(CodeInvisible, Accepted, l, at+1,
				fmt.Sprintf("the line contains an invisible character (%s) that corosync does not treat as whitespace", name),
				"Retype the line, or replace the character with a space.")
		}
		switch {
		case !utf8.ValidString(l.raw):
			if !legacy {
				c.reportAt(CodeEncoding, Accepted, l, invalidAt(l.raw)+1, "invalid UTF-8; the file was saved in a different encoding",
					remedyEncoding)
			}
			legacy = true
		case !utf8.ValidString(l.valueText()) && strings.TrimSpace(l.raw[l.value.from:]) != "":
			c.reportAt(CodeEncoding, Accepted, l, l.value.to,
				"corosync truncates the last character of this value because it mistakes the final byte for whitespace",
				"End the value with a different character.")
		}
	}
}

// isInvisible reports whether a character is invisible, but not white space for corosync.
func isInvisible(r rune) bool {
	if r <= unicode.MaxASCII {
		return r != '\t' && r != '\r' && r != 0 && unicode.IsControl(r)
	}
	return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r)
}

// invalidAt returns the index of the first byte that is not UTF-8.
func invalidAt(s string) int {
	for i, r := range s {
		if _, size := utf8.DecodeRuneInString(s[i:]); r == utf8.RuneError && size == 1 {
			return i
		}
	}
	return len(s)
}

// asSeen returns the file as it looks to a reader. Invisible characters are replaced by
// blanks, or removed if they have no width.
func (f *File) asSeen() *File {
	var b bytes.Buffer
	for _, l := range f.lines {
		for i := 0; i < len(l.raw); {
			r, size := utf8.DecodeRuneInString(l.raw[i:])
			switch {
			case !isInvisible(r):
				b.WriteString(l.raw[i : i+size])
			case !unicode.Is(unicode.Cf, r):
				b.WriteByte(' ')
			}
			i += size
		}
		b.WriteString(l.eol)
	}
	seen, _ := parse(f.name, b.Bytes())
	return seen
}

package cli

import (
	"io"
	"regexp"
	"strings"

	"github.com/olekukonko/tablewriter/pkg/twwidth"
)

const (
	leastRoom   = 20   // columns that the text beside a head needs; with fewer, its lines begin further left
	shortIndent = "  " // of the later lines of a text that has no head, or no room beside it
)

// lineHead matches what the later lines of a wrapped line are aligned behind.
var lineHead = regexp.MustCompile(`^ *(?:(?:->|\||-|\d+\.|error:|warning:) +)?`)

// Paragraph returns text behind head, and a line feed. On a terminal it is
// broken between words into lines of its width, which begin under the text;
// anywhere else it is one line. Control characters in text show as "?".
func (s *Streams) Paragraph(head, text string) string {
	return breakLine(head, Clean(text), s.Width) + "\n"
}

// proseWord matches a word. Text in backquotes counts as one, even if it has spaces.
var proseWord = regexp.MustCompile("(?:`[^`]*`|\\S)+")

// Prose is Paragraph for help texts, in lines of at most width columns. Without a head, no line is indented. A command
// in backquotes is never broken, even if it is wider than that.
func Prose(head, text string, width int) string {
	text = Clean(text)
	if width == 0 || twwidth.Width(head+text) <= width {
		return head + text + "\n"
	}
	f := filler{width: width, line: head, indent: strings.Repeat(" ", twwidth.Width(head))}
	if head != "" && width-len(f.indent) < leastRoom {
		f.indent = shortIndent
	}
	for _, word := range proseWord.FindAllString(text, -1) {
		f.add(word)
	}
	return f.done + f.line + "\n"
}

// Wrapping returns a writer for messages to w, which is Out or Err. On a terminal it breaks long lines
// between words, so it is not for commands. Each write must consist of whole lines.
func (s *Streams) Wrapping(w io.Writer) io.Writer { return wrappingWriter{s, w} }

type wrappingWriter struct {
	s  *Streams
	to io.Writer
}

func (w wrappingWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.to, w.s.wrapFor(w.to, string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Fits reports whether a line needs no break on w, which is Out or Err.
func (s *Streams) Fits(w io.Writer, line string) bool { return s.wrapFor(w, line) == line }

// widthOf returns the columns of w, which is Out or Err, or 0 if it is not a terminal.
func (s *Streams) widthOf(w io.Writer) int {
	switch {
	case w == s.Err && s.ErrTTY:
		width, _ := terminalSize(w)
		return width
	case w == s.Out:
		return s.Width
	}
	return 0
}

// wrapFor breaks the lines of text that are too long for w.
func (s *Streams) wrapFor(w io.Writer, text string) string {
	width := s.widthOf(w)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		head := lineHead.FindString(line)
		lines[i] = breakLine(head, line[len(head):], width)
	}
	return strings.Join(lines, "\n")
}

// breakLine returns head and text in lines of at most width columns, or in one if width is 0. Only a
// word that is wider than the terminal makes a longer line.
func breakLine(head, text string, width int) string {
	if width == 0 || twwidth.Width(head+text) <= width {
		return head + text
	}
	f := filler{width: width, line: head, indent: strings.Repeat(" ", twwidth.Width(head))}
	if head == "" || width-len(f.indent) < leastRoom {
		f.indent = shortIndent
	}
	for word := range strings.FieldsSeq(text) {
		f.add(word)
	}
	return f.done + f.line
}

// filler fills lines with words. The libraries do that worse: x/ansi breaks flags and node names at their hyphens, and
// tablewriter widens all lines to the longest word.
type filler struct {
	width    int
	indent   string
	done     string // the lines that are full
	line     string
	hasWords bool // line has more than its head
}

func (f *filler) add(word string) {
	gainsRoom := f.hasWords || twwidth.Width(f.line) > len(f.indent)
	if !f.hasRoomFor(word) && gainsRoom {
		f.endLine()
	}

	if f.hasWords {
		f.line += " "
	} else if !f.hasRoomFor(word) && strings.TrimSpace(f.line) == "" { // a long path may fit without the indent
		f.line = shortIndent
	}
	f.line += word
	f.hasWords = true
}

func (f *filler) hasRoomFor(word string) bool {
	if f.hasWords {
		word = " " + word
	}
	return twwidth.Width(f.line+word) <= f.width
}

func (f *filler) endLine() {
	f.done += strings.TrimRight(f.line, " ") + "\n"
	f.line = f.indent
	f.hasWords = false
}

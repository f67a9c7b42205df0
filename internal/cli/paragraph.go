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
// anywhere else it is one line, but see NoteCommand. Control characters in text show as "?".
func (s *Streams) Paragraph(head, text string) string {
	return s.layOut(head, Clean(text), s.Width) + "\n"
}

// Wrapping returns a writer for messages to w, which is Out or Err. On a terminal it breaks long lines
// between words, and commands so that they can still be pasted. Each write must consist of whole lines.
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

// wrapFor breaks the lines of text that are too long for w.
func (s *Streams) wrapFor(w io.Writer, text string) string {
	width := 0
	switch {
	case w == s.Err && s.ErrTTY:
		width, _ = terminalSize(w)
	case w == s.Out:
		width = s.Width
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		head := lineHead.FindString(line)
		lines[i] = s.layOut(head, line[len(head):], width)
	}
	return strings.Join(lines, "\n")
}

// breakLine returns head and text in lines of at most width columns, or in one if width is 0. Only a
// word that is wider than the terminal makes a longer line.
func (s *Streams) breakLine(head, text string, width int) string {
	if width == 0 || twwidth.Width(head+text) <= width {
		return head + text
	}
	f := filler{width: width, line: head, indent: strings.Repeat(" ", twwidth.Width(head))}
	if head == "" || width-len(f.indent) < leastRoom {
		f.indent = shortIndent
	}
	for text = strings.TrimSpace(text); text != ""; text = strings.TrimSpace(text) {
		var words []string
		words, text = cutCommand(text, s.Program)
		f.addCommand(words)
	}
	return f.done + f.line
}

// filler fills lines with words.
type filler struct {
	width    int
	indent   string
	done     string // the lines that are full
	line     string
	hasWords bool // line has more than its head
}

// addCommand adds words that belong on one line. If no line is long enough, the lines end with a
// backslash, so that a shell still takes them as one command.
func (f *filler) addCommand(words []string) {
	whole := strings.Join(words, " ")
	if !f.hasRoomFor(whole) && (f.hasWords || len(words) == 1 && twwidth.Width(f.line) > len(f.indent)) {
		f.endLine("")
	}
	for i, word := range words {
		needed := word
		if i+1 < len(words) && !f.hasRoomFor(strings.Join(words[i:], " ")) {
			needed += ` \`
		}
		if i > 0 && !f.hasRoomFor(needed) {
			f.endLine(` \`)
		}
		f.add(word)
	}
}

func (f *filler) hasRoomFor(text string) bool {
	if f.hasWords {
		text = " " + text
	}
	return twwidth.Width(f.line+text) <= f.width
}

func (f *filler) add(word string) {
	if f.hasWords {
		f.line += " "
	} else if !f.hasRoomFor(word) && strings.TrimSpace(f.line) == "" { // a long path may fit without the indent
		f.line = shortIndent
	}
	f.line, f.hasWords = f.line+word, true
}

func (f *filler) endLine(end string) {
	f.done += strings.TrimRight(f.line, " ") + end + "\n"
	f.line, f.hasWords = f.indent, false
}

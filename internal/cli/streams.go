package cli

import (
	"io"
	"os"
	"sync"

	"golang.org/x/term"
)

// Streams has the streams of a command, and what they can do.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer // those of NewStreams pass on only what a terminal may get: see cleaner

	InTTY, OutTTY, ErrTTY bool // the stream is a terminal
	OutColor, ErrColor    bool // what is written to it may be coloured
	Dumb                  bool // a terminal on which the cursor cannot be moved
	Unfolded              bool // every node has its own line, however many there are
	Width                 int  // columns of Out; 0: as wide as it gets (not a terminal)

	asking   sync.Mutex // held while a question is open
	mu       sync.Mutex // guards progress
	progress *Progress  // the one that runs
}

// The size of a terminal whose size is not known.
const (
	defaultWidth  = 80
	defaultHeight = 24
)

// NewStreams finds out what in, out and err can do. color is auto, always or
// never; auto heeds NO_COLOR and TERM=dumb.
func NewStreams(in *os.File, out, err io.Writer, lookupEnv func(string) (string, bool), color string) *Streams {
	tty := func(s any) bool {
		f, ok := s.(*os.File)
		return ok && f != nil && term.IsTerminal(int(f.Fd()))
	}
	s := &Streams{In: in, InTTY: tty(in), OutTTY: tty(out), ErrTTY: tty(err)}
	if s.OutTTY {
		s.Width, _ = terminalSize(out)
	}
	s.detectTerminal(lookupEnv, color)
	s.Out, s.Err = &cleaner{to: out, color: s.OutColor}, &cleaner{to: err, color: s.ErrColor}
	return s
}

// detectTerminal finds out whether colour and moves of the cursor can be used.
func (s *Streams) detectTerminal(lookupEnv func(string) (string, bool), color string) {
	noColor, _ := lookupEnv("NO_COLOR")
	terminal, _ := lookupEnv("TERM")
	s.Dumb = terminal == "dumb"
	auto := color == "auto" && noColor == "" && !s.Dumb
	s.OutColor = color == "always" || auto && s.OutTTY
	s.ErrColor = color == "always" || auto && s.ErrTTY
}

// terminalSize returns the width and the height of a terminal in characters.
func terminalSize(w io.Writer) (width, height int) {
	if f, ok := underlyingWriter(w).(*os.File); ok {
		if width, height, err := term.GetSize(int(f.Fd())); err == nil && width > 0 && height > 0 {
			return width, height
		}
	}
	return defaultWidth, defaultHeight
}

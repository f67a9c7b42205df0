package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"golang.org/x/term"
)

// Screen is a whole terminal that shows one text until it is closed. What was there before is
// then shown again. Only lines that change are written, so that the text is steady, and fast on
// a slow line. The terminal cuts lines that are too long.
type Screen struct {
	out   io.Writer
	color bool
	quit  chan struct{}
	close func() error

	mu            sync.Mutex
	lines         []string // that are shown
	width, height int
}

const (
	enterScreen = "\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[H\x1b[2J" // another screen, no cursor, no wrapping, empty
	leaveScreen = "\x1b[?7h\x1b[?25h\x1b[?1049l"
)

// NewScreen takes the terminal over. It returns ErrNotTerminal if there is none to read keys
// from and to write to.
func (s *Streams) NewScreen() (*Screen, error) {
	in, ok := s.In.(*os.File)
	if !ok || !s.InTTY || !s.OutTTY || s.Dumb {
		return nil, ErrNotTerminal
	}
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return nil, fmt.Errorf("cannot switch the terminal to full-screen mode: %w", err)
	}
	c := &Screen{out: underlyingWriter(s.Out), color: s.OutColor, quit: make(chan struct{})}
	c.close = func() error {
		_, err := io.WriteString(c.out, leaveScreen)
		if rerr := term.Restore(int(in.Fd()), before); err == nil {
			err = rerr
		}
		return err
	}
	if _, err := io.WriteString(c.out, enterScreen); err != nil {
		_ = c.close() // there is no more to be done for a terminal that is gone
		return nil, fmt.Errorf("cannot switch the terminal to full-screen mode: %w", err)
	}
	go c.waitForKey(in) // it still runs after Close, since a read from a terminal cannot be cancelled
	return c, nil
}

// waitForKey waits for a key that ends the screen: q, Ctrl-C or Ctrl-D. It also returns if
// the terminal is gone.
func (c *Screen) waitForKey(in io.Reader) {
	defer close(c.quit)
	key := make([]byte, 1)
	for {
		if n, err := in.Read(key); err != nil || n == 1 && strings.ContainsRune("qQ\x03\x04", rune(key[0])) {
			return
		}
	}
}

// Quit is closed when someone wants to leave.
func (c *Screen) Quit() <-chan struct{} { return c.quit }

// Rows is how many lines fit on the screen.
func (c *Screen) Rows() int {
	_, height := terminalSize(c.out)
	return height
}

// Show shows a text. What does not fit on the screen is left out, and the last
// line says how much that is.
func (c *Screen) Show(text string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	width, height := terminalSize(c.out)
	text = string((&cleaner{color: c.color}).cleanText([]byte(text)))
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if len(lines) > height {
		more := len(lines) - height + 1
		lines = append(lines[:height-1], fmt.Sprintf("... %d more lines", more))
	}
	var out bytes.Buffer
	if width != c.width || height != c.height {
		out.WriteString("\x1b[H\x1b[2J")
		c.lines, c.width, c.height = nil, width, height
	}
	for i := range max(len(lines), len(c.lines)) {
		line, was := "", ""
		if i < len(lines) {
			line = lines[i]
		}
		if i < len(c.lines) {
			was = c.lines[i]
		}
		if line != was {
			fmt.Fprintf(&out, "\x1b[%d;1H\x1b[2K%s", i+1, line)
		}
	}
	c.lines = lines
	if out.Len() == 0 {
		return nil
	}
	if _, err := c.out.Write(out.Bytes()); err != nil {
		return fmt.Errorf("failed to write to the terminal: %w", err)
	}
	return nil
}

// Close gives the terminal back as it was.
func (c *Screen) Close() error { return c.close() }

// To returns a copy of s that writes results to w.
func (s *Streams) To(w io.Writer) *Streams {
	return &Streams{
		In: s.In, Out: w, Err: s.Err, InTTY: s.InTTY, OutTTY: s.OutTTY, ErrTTY: s.ErrTTY,
		OutColor: s.OutColor, ErrColor: s.ErrColor, Dumb: s.Dumb, Width: s.Width,
	}
}

package cli

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/internal/howto"
)

// Progress shows on Streams.Err which steps run. On a terminal, the steps that run have a
// line each at the bottom, which is updated in place. Elsewhere, each step is printed when
// it ends. All methods may be called from several goroutines.
type Progress struct {
	s     *Streams
	quiet bool
	stop  chan struct{} // ends the spinner

	mu      sync.Mutex
	running []*Task
	above   bytes.Buffer // lines that stay, not written yet
	drawn   int          // lines of the live area that are on the screen
	frame   int
	held    int // questions that are open: nothing is written
	closed  bool
}

// Task is a step that runs.
type Task struct {
	p       *Progress
	text    string
	note    string // what it waits for, while it runs
	started time.Time

	printedNote string // the last note that got a line of its own
}

const (
	frameTime = 100 * time.Millisecond
	longTime  = 2 * time.Second // from here on a step shows how long it has run
)

var spinner = []string{"⠋", "⠙", "⠹", "⠸", "⠼", "⠴", "⠦", "⠧", "⠇", "⠏"}

// NewProgress starts to show progress. If it is quiet, it shows only warnings. Until
// Close, nothing else may be written to the terminal. Questions may be asked through s:
// they interrupt the display.
func (s *Streams) NewProgress(quiet bool) *Progress {
	p := &Progress{s: s, quiet: quiet, stop: make(chan struct{})}
	s.mu.Lock()
	s.progress = p
	s.mu.Unlock()
	if p.isLive() {
		go p.redrawUntilClosed()
	}
	return p
}

// isLive reports whether running steps are shown and updated in place.
func (p *Progress) isLive() bool { return p.s.ErrTTY && !p.s.Dumb && !p.quiet }

// Start shows a step.
func (p *Progress) Start(text string) *Task {
	t := &Task{p: p, text: Clean(text), started: time.Now()}
	p.applyAndDraw(func() { p.running = append(p.running, t) })
	return t
}

// Update changes the text of a step, and forgets what it has waited for.
func (t *Task) Update(text string) {
	t.p.applyAndDraw(func() { t.text, t.note = Clean(text), "" })
}

// Explain says what the most recently started step is waiting for. On a terminal the text appears beside the step
// while it runs. Elsewhere it is printed once, on a line of its own.
func (p *Progress) Explain(note string) {
	p.applyAndDraw(func() {
		switch {
		case len(p.running) == 0 || p.quiet:
		case p.isLive():
			p.running[len(p.running)-1].note = Clean(note)
		case p.running[len(p.running)-1].printedNote != note:
			p.running[len(p.running)-1].printedNote = note
			p.keepLine("  " + Clean(note))
		}
	})
}

// Done shows that the step was carried out.
func (t *Task) Done() { t.endWith("✓", OK) }

// Fail shows that the step failed.
func (t *Task) Fail() { t.endWith("✗", Bad) }

// FailAt is Fail, and names the part of the step that has failed.
func (t *Task) FailAt(part string) {
	t.Fail()
	if !t.p.quiet {
		t.p.Warn("  failed step: " + Clean(part))
	}
}

// Clear removes the step from the screen. The caller prints the result instead.
func (t *Task) Clear() { t.endWith("", Plain) }

func (t *Task) endWith(mark string, style Style) {
	p := t.p
	p.applyAndDraw(func() {
		i := slices.Index(p.running, t)
		if i < 0 { // it has ended before
			return
		}
		p.running = slices.Delete(p.running, i, i+1)
		if mark != "" && !p.quiet {
			p.keepLine(p.s.ErrStyle(style, mark) + " " + t.text + t.elapsedWords())
		}
	})
}

// elapsedWords returns how long the step has run. It is empty if that is not long.
func (t *Task) elapsedWords() string {
	d := time.Since(t.started)
	if d < longTime {
		return ""
	}
	return fmt.Sprintf(" (%d s)", int(d.Seconds()))
}

// Warn writes a text that stays, above the steps that run; also when quiet. See Lines.
func (p *Progress) Warn(text string) {
	p.applyAndDraw(func() {
		p.keepLine(Lines(text))
	})
}

// WarnWithRemedy is Warn, and lays out a remedy below the text.
func (p *Progress) WarnWithRemedy(text string, remedy howto.Remedy) {
	p.applyAndDraw(func() {
		p.keepLine(Lines(text))
		p.above.WriteString(p.s.ErrRemedy(remedy))
	})
}

// Close stops the display and removes the steps that still run from the screen. It may be
// called again. After it, the other methods have no effect.
func (p *Progress) Close() {
	p.s.mu.Lock()
	if p.s.progress == p {
		p.s.progress = nil
	}
	p.s.mu.Unlock()
	p.applyAndDraw(func() {
		close(p.stop)
		p.running, p.held, p.closed = nil, 0, true
	})
}

// applyAndDraw calls f, which changes the state, and updates the display.
func (p *Progress) applyAndDraw(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	f()
	p.draw()
}

// keepLine adds a line that stays on the screen.
func (p *Progress) keepLine(text string) { p.above.WriteString(p.s.wrapFor(p.s.Err, text) + "\n") }

// holdBack removes the running steps from the screen, and writes nothing until release is
// called.
func (p *Progress) holdBack() (release func()) {
	p.applyAndDraw(func() { p.held++ })
	return func() { p.applyAndDraw(func() { p.held = max(0, p.held-1) }) }
}

// draw writes new lines that stay, and below them the running steps, in one piece. Errors
// are ignored: the work continues even if its progress cannot be shown.
func (p *Progress) draw() {
	var out bytes.Buffer
	if p.drawn > 0 {
		fmt.Fprintf(&out, "\x1b[%dA\r\x1b[J", p.drawn) // up, and clear from there
		p.drawn = 0
	}
	if p.held == 0 {
		out.Write(p.above.Bytes())
		p.above.Reset()
		if p.isLive() {
			p.drawn = p.drawTasks(&out)
		}
	}
	if out.Len() > 0 {
		_, _ = underlyingWriter(p.s.Err).Write(out.Bytes())
	}
}

// drawTasks writes the live area and returns how many lines it has. The area
// must fit on the screen, else the cursor cannot go back to its start.
func (p *Progress) drawTasks(out *bytes.Buffer) int {
	width, height := terminalSize(p.s.Err)
	lines := min(len(p.running), height-1)
	if lines < len(p.running) {
		lines = max(0, lines-1) // the last line counts the others
	}
	more := len(p.running) - lines
	for _, t := range p.running[:lines] {
		elapsed := t.elapsedWords()
		room, text, below := max(1, width-len("x ")-len(elapsed)), t.text, ""
		if t.note != "" {
			text += ": " + t.note
		}
		if t.note != "" && cutToWidth(text, room) != text && more == 0 && lines+1 < height {
			text, below = t.text, "  "+cutToWidth(t.note, max(1, width-len("  ")))+"\n"
			lines++
		}
		fmt.Fprintf(out, "%s %s%s\n%s", spinner[p.frame], cutToWidth(text, room), elapsed, below)
	}
	if more > 0 {
		fmt.Fprintf(out, "  and %d more\n", more)
		lines++
	}
	return lines
}

// redrawUntilClosed redraws the live area until Close.
func (p *Progress) redrawUntilClosed() {
	tick := time.NewTicker(frameTime)
	defer tick.Stop()
	for {
		select {
		case <-p.stop:
			return
		case <-tick.C:
			p.applyAndDraw(func() { p.frame = (p.frame + 1) % len(spinner) })
		}
	}
}

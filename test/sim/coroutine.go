package sim

import (
	"iter"
	"time"
)

// coroutine runs one script after the other. A new one for each script would spend much of its
// time on growing its stack.
type coroutine struct {
	script func()
	yield  func(time.Duration) bool     // makes the script wait; false: it is killed
	resume func() (time.Duration, bool) // runs the script until it waits or has ended
	stop   func()
}

// takeCoroutine returns a coroutine that runs script when it is resumed.
func (w *World) takeCoroutine(script func()) *coroutine {
	if last := len(w.idle) - 1; last >= 0 {
		c := w.idle[last]
		w.idle, c.script = w.idle[:last], script
		return c
	}
	c := &coroutine{script: script}
	c.resume, c.stop = iter.Pull(func(yield func(time.Duration) bool) {
		c.yield = yield
		for more := true; more; more = yield(0) {
			c.script()
		}
	})
	return c
}

// releaseCoroutine keeps a coroutine whose script has ended, if Close is yet to come and will stop it.
func (w *World) releaseCoroutine(c *coroutine) {
	if w.bubble.IsZero() || w.closed {
		c.stop()
		return
	}
	w.idle = append(w.idle, c)
}

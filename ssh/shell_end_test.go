package ssh

import (
	"errors"
	"io"
	"testing"
)

func TestAShellThatExitsReportsErrorOutputThatArrivesLate(t *testing.T) {
	p := &process{stderr: &outputTail{}}
	p.wait = func() int {
		_, _ = io.WriteString(p.stderr, "timeout: Input/output error\n")
		return 1
	}
	s := &Shell{p: p, lost: func() error { return nil }}

	err := s.endReason(io.EOF)
	if !errors.Is(err, ErrShellFailed) || err.Error() != "the shell exited: timeout: Input/output error" {
		t.Errorf("got %v", err)
	}
}

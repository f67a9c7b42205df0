package ssh

import (
	"bufio"
	"context"
	"fmt"
	"io"
)

// Program is a script that runs on a host with its standard input and output at this end. It is not ended by this end's
// silence, as a Shell is: it must see to it that it ends with its input.
type Program struct {
	p *process
	r *bufio.Reader

	// open ends with Close. sshd does not close the channel of a program that hangs, so Read and Write cannot rely on that.
	open context.Context
	end  context.CancelCauseFunc
}

func newProgram(ctx context.Context, p *process, script string, args []string, sudo bool) (*Program, error) {
	r, err := startProgram(ctx, p, fmt.Sprintf("set -- %s\nprintf '\\n%%s\\n' \"$_marker\"\n%s", Quote(args...), script), sudo)
	if err != nil {
		return nil, err
	}
	open, end := context.WithCancelCause(context.WithoutCancel(ctx))
	return &Program{p: p, r: r, open: open, end: end}, nil
}

// Read reads what the program prints.
func (p *Program) Read(b []byte) (int, error) {
	buffer := make([]byte, len(b)) // the read may outlast this call
	n, err := p.whileOpen(func() (int, error) { return p.r.Read(buffer) })
	return copy(b, buffer[:n]), err
}

// Write gives the program something to read.
func (p *Program) Write(b []byte) (int, error) {
	return p.whileOpen(func() (int, error) { return p.p.stdin.Write(b) })
}

// whileOpen waits for a read or a write, but only until Close is called.
func (p *Program) whileOpen(transfer func() (int, error)) (int, error) {
	if err := context.Cause(p.open); err != nil {
		return 0, err
	}
	return awaitResult(p.open, transfer, func(int) {})
}

// Stderr is the end of what it has written to standard error so far, a few KiB.
func (p *Program) Stderr() string { return p.p.stderr.String() }

// Close ends the program's input, and any Read or Write. It does not wait for the program's end.
func (p *Program) Close() error {
	p.end(io.ErrClosedPipe)
	p.p.stdin.Close()
	p.p.close()
	return nil
}

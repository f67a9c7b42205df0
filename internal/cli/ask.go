package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"time"

	"golang.org/x/term"
)

// ErrNotTerminal is the error if there is no terminal to ask a question on.
var ErrNotTerminal = errors.New("no terminal is available")

// Confirm asks a question on the terminal and reports whether the answer is yes. Anything else,
// and no answer, is no. Without a terminal it returns ErrNotTerminal.
func (s *Streams) Confirm(ctx context.Context, question string) (bool, error) {
	s.asking.Lock()
	defer s.asking.Unlock()
	line, err := s.promptFor(ctx, question+" [y/N] ", func() ([]byte, error) {
		line, err := bufio.NewReader(s.In).ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			err = nil
		}
		return line, err
	})
	if err != nil {
		return false, fmt.Errorf("cannot prompt for confirmation: %w", err)
	}
	answer := strings.ToLower(strings.TrimSpace(string(line)))
	return answer == "y" || answer == "yes", nil
}

func (s *Streams) readPassword(ctx context.Context, prompt string) ([]byte, error) {
	in, ok := s.In.(*os.File)
	if !ok {
		return nil, ErrNotTerminal
	}
	fd := int(in.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return nil, ErrNotTerminal
	}
	isHidden := func() bool {
		now, err := term.GetState(fd)
		return err != nil || !reflect.DeepEqual(now, before)
	}
	secret, err := s.promptWhen(ctx, isHidden, prompt, func() ([]byte, error) { return term.ReadPassword(fd) })
	if err != nil {
		// If the read still runs, it has left the terminal without echo.
		return nil, errors.Join(err, term.Restore(fd, before))
	}
	_, err = fmt.Fprintln(s.Err) // for the Enter that was not shown
	return secret, err
}

// Answered waits until no question is open any more.
func (s *Streams) Answered() {
	s.asking.Lock()
	defer s.asking.Unlock()
}

// promptFor shows a prompt and reads the answer. The progress display is hidden meanwhile. If
// ctx ends first, read continues in the background, since a read from a terminal cannot be
// cancelled.
func (s *Streams) promptFor(ctx context.Context, prompt string, read func() ([]byte, error)) ([]byte, error) {
	return s.promptWhen(ctx, func() bool { return true }, prompt, read)
}

// promptWhen is promptFor with a prompt that is shown only once isReady returns true. A program
// may answer as soon as it sees the prompt, and its answer must not be shown.
func (s *Streams) promptWhen(ctx context.Context, isReady func() bool, prompt string, read func() ([]byte, error)) ([]byte, error) {
	if !s.InTTY || !s.ErrTTY {
		return nil, ErrNotTerminal
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	defer s.holdProgress()()

	type result struct {
		answer []byte
		err    error
	}
	answered := make(chan result, 1)
	go func() { // before the prompt, since the read also turns the echo off
		answer, err := read()
		answered <- result{answer, err}
	}()
	for began := time.Now(); !isReady() && len(answered) == 0 && time.Since(began) < time.Second; {
		time.Sleep(time.Millisecond)
	}
	question := strings.TrimRight(prompt, " ")
	if _, err := io.WriteString(s.Err, s.wrapFor(s.Err, Clean(question))+prompt[len(question):]); err != nil {
		return nil, err
	}
	select {
	case r := <-answered:
		return r.answer, r.err
	case <-ctx.Done():
		_, err := fmt.Fprintln(s.Err)
		return nil, errors.Join(context.Cause(ctx), err)
	}
}

func (s *Streams) holdProgress() (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.progress == nil {
		return func() {}
	}
	return s.progress.holdBack()
}

// Choose asks which of several things to do, and returns the letter of one of them. It repeats
// the question until it gets one. No answer is an error. Without a terminal that is
// ErrNotTerminal.
func (s *Streams) Choose(ctx context.Context, question, letters string) (byte, error) {
	s.asking.Lock()
	defer s.asking.Unlock()
	in := bufio.NewReader(s.In)
	for {
		line, err := s.promptFor(ctx, question+" ", func() ([]byte, error) { return in.ReadBytes('\n') })
		if err != nil {
			return 0, fmt.Errorf("cannot prompt for a choice: %w", err)
		}
		if answer := strings.ToLower(strings.TrimSpace(string(line))); answer != "" && strings.Contains(letters, answer[:1]) {
			return answer[0], nil
		}
	}
}

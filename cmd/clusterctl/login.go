package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
)

// userAsker returns what asks the user for all that ssh(1) would ask for, such as passwords. It
// asks on the terminal, or with the program that SSH_ASKPASS names. It is nil if nobody can be
// asked.
func (a *app) userAsker(ctx context.Context) func(question string, secret bool) (string, error) {
	hasTerminal := a.streams.HasTerminal()
	if program := a.askProgram(hasTerminal); program != "" {
		return func(question string, _ bool) (string, error) { return a.runAskProgram(ctx, program, question) }
	}
	if !hasTerminal {
		return nil
	}
	return func(question string, secret bool) (string, error) {
		return a.streams.AskTerminal(ctx, question, secret)
	}
}

// askProgram returns the program that asks in place of the terminal, or "". The rules are those
// of ssh(1), ENVIRONMENT: by default it needs a display, and is for a run without a terminal.
func (a *app) askProgram(hasTerminal bool) string {
	variable := func(name string) string {
		value, _ := a.env.LookupEnv(name)
		return value
	}
	hasDisplay := variable("DISPLAY") != "" || variable("WAYLAND_DISPLAY") != ""
	isWanted := false
	switch strings.ToLower(variable("SSH_ASKPASS_REQUIRE")) {
	case "force":
		isWanted = true
	case "prefer":
		isWanted = hasDisplay
	case "never":
	default:
		isWanted = hasDisplay && !hasTerminal
	}
	if !isWanted {
		return ""
	}
	return variable("SSH_ASKPASS")
}

// runAskProgram shows the question with a program and returns the line that it prints. The
// answer passes through a pipe only.
func (a *app) runAskProgram(ctx context.Context, program, question string) (string, error) {
	cmd := exec.CommandContext(ctx, program, question)
	cmd.Stderr = a.env.Err
	out, err := cmd.Output()
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if err != nil { // as when the user closes the window
		return "", fmt.Errorf("SSH_ASKPASS program %s failed: %w", program, err)
	}
	answer, _, _ := strings.Cut(string(out), "\n")
	return strings.TrimSuffix(answer, "\r"), nil
}

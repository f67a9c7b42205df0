package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"clusterctl/cluster"
	"clusterctl/cluster/format/guestid"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// prompter asks the admin for confirmations and passwords.
type prompter struct {
	env *Env
	ui  *console

	yes, dryRun bool // with either, nothing needs confirmation

	accept []string         // the words of --accept
	harms  problem.Problems // those that the next question names
}

// canInteract reports whether questions can be asked.
func (prompt *prompter) canInteract() bool { return prompt.ui.InTTY && prompt.ui.ErrTTY }

// canAsk refuses a command that will ask for confirmation if nobody can answer. It is called
// before any node is asked, so that a script fails in the same way each time.
func (prompt *prompter) canAsk(what string) error {
	if prompt.yes || prompt.dryRun || prompt.canInteract() {
		return nil
	}
	return problem.Refusal(problem.CodeNeedsYes, "", howto.Step("Use --yes to proceed without confirmation"),
		"%s requires confirmation, but no terminal is available", what)
}

// askToContinue asks for confirmation. If the answer is no, it returns errDeclined. See canAsk.
func (prompt *prompter) askToContinue(ctx context.Context, question string) error {
	if prompt.yes || prompt.dryRun {
		return nil
	}
	if err := prompt.canAsk("this change"); err != nil {
		return err
	}

	if len(prompt.harms) > 0 {
		question = "Answering yes accepts the risks listed above (" + cli.Clean(describeHarms(prompt.harms)) + "). " + question
	}
	prompt.harms = nil

	ok, err := prompt.ui.Confirm(ctx, question)
	if err != nil {
		return err
	}
	if !ok {
		return errDeclined
	}
	return nil
}

// asksAboutHarms reports whether the admin can accept harms by answering a question. --yes accepts none.
func (prompt *prompter) asksAboutHarms() bool {
	return prompt.canInteract() && !prompt.yes && !prompt.dryRun
}

// confirm calls ask, which may ask the command's own question. One question also covers the harms of the plans.
// If nobody can be asked about those, it leaves them for the Client to refuse.
func (prompt *prompter) confirm(ctx context.Context, ask func() error, plans ...*node.Plan) error {
	harms := harmsOf(plans...)
	if len(harms) == 0 || prompt.dryRun {
		return ask()
	}
	if !prompt.asksAboutHarms() {
		return nil
	}

	prompt.harms = harms
	err := ask()
	if err == nil && len(prompt.harms) > 0 {
		err = prompt.askToContinue(ctx, "Continue?")
	}
	prompt.harms = nil
	if err != nil {
		return err
	}

	for _, p := range plans {
		p.AcceptAll()
	}
	return nil
}

func harmsOf(plans ...*node.Plan) (harms problem.Problems) {
	for _, p := range plans {
		harms = append(harms, p.Harms()...)
	}
	return harms
}

// notesToShow returns the warnings of some plans. The harms come last, right before the question. A refusal lists them
// itself, and a dry run ends with the words that accept them.
func (prompt *prompter) notesToShow(plans ...*node.Plan) (notes problem.Problems) {
	harms := harmsOf(plans...)
	for _, p := range plans {
		for _, note := range lists.Without(p.Notes, harms) {
			if note.Harm != "" {
				note.Message += " (accepted)"
			}
			notes = append(notes, note)
		}
	}

	switch {
	case len(harms) > 0 && prompt.dryRun:
		notes = slices.Concat(notes, cluster.UnusedConsent(prompt.accept, plans...), harms)
		return append(notes, cluster.MissingConsent(harms))
	case prompt.asksAboutHarms():
		return append(notes, harms...)
	}
	return notes
}

var errDeclined = errors.New("canceled at the confirmation prompt")

// asking returns an askFunc that has the admin confirm a plan, if question returns a text for it.
func (prompt *prompter) asking(question func(*cluster.Task) string) askFunc {
	return func(ctx context.Context, t *cluster.Task) error {
		q := question(t)
		if q != "" && len(t.Plan.Steps) > 0 {
			return prompt.askToContinue(ctx, q)
		}
		return nil
	}
}

// userAsker returns what asks the user for all that ssh(1) would ask for, such as passwords. It
// asks on the terminal, or with the program that SSH_ASKPASS names. It is nil if nobody can be
// asked.
func (prompt *prompter) userAsker(ctx context.Context) func(question string, secret bool) (string, error) {
	hasTerminal := prompt.ui.HasTerminal()
	if program := prompt.askProgram(hasTerminal); program != "" {
		return func(question string, _ bool) (string, error) { return prompt.runAskProgram(ctx, program, question) }
	}
	if !hasTerminal {
		return nil
	}
	return func(question string, secret bool) (string, error) {
		return prompt.ui.AskTerminal(ctx, question, secret)
	}
}

// askProgram returns the program that asks in place of the terminal, or "". The rules are those
// of ssh(1), ENVIRONMENT: by default it needs a display, and is for a run without a terminal.
func (prompt *prompter) askProgram(hasTerminal bool) string {
	variable := func(name string) string {
		value, _ := prompt.env.LookupEnv(name)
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
func (prompt *prompter) runAskProgram(ctx context.Context, program, question string) (string, error) {
	cmd := exec.CommandContext(ctx, program, question)
	cmd.Stderr = prompt.ui.Err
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

// joinQuestion returns what create, add and join ask. On a terminal, it sets --guest-id auto, so that new ids are offered
// instead of a refusal. --yes does not accept that offer.
func (prompt *prompter) joinQuestion(keepsGuests bool, guestIDs *[]string) askFunc {
	isOffer := keepsGuests && len(*guestIDs) == 0 && prompt.canInteract() && !prompt.yes && !prompt.dryRun
	if isOffer {
		*guestIDs = []string{guestid.Auto}
	}

	return func(ctx context.Context, t *cluster.Task) error {
		if question := guestIDQuestion(t.Plan, isOffer); question != "" {
			return prompt.askToContinue(ctx, question)
		}
		return nil
	}
}

// guestIDQuestion returns what is asked before a plan changes the ids of guests, or "".
func guestIDQuestion(p *node.Plan, isOffer bool) string {
	changes := lists.Filter(p.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindChangeGuestID) })
	restarts := lists.Filter(changes, func(s node.Step) bool { return s.Class == node.ClassStop })
	const question = "Some guest IDs are already in use. Change them as listed above"
	switch {
	case len(restarts) > 0:
		return question + ", and restart " + problem.CountOf(len(restarts), "guest") + "?"
	case len(changes) > 0 && isOffer:
		return question + "?"
	}
	return ""
}

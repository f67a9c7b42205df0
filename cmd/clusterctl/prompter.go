package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/guestid"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// prompter asks the admin for confirmations and passwords.
type prompter struct {
	env *Env
	ui  *console

	yes, dryRun bool // with either, nothing needs confirmation
	hasAsked    bool // the admin has confirmed the plan that is being approved
}

// canInteract reports whether questions can be asked.
func (prompt *prompter) canInteract() bool { return prompt.ui.InTTY && prompt.ui.ErrTTY }

// canAsk refuses a command that will ask for confirmation if nobody can answer. It is called
// before any node is asked, so that a script fails in the same way each time.
func (prompt *prompter) canAsk(what string) error {
	if prompt.yes || prompt.dryRun || prompt.canInteract() {
		return nil
	}
	return problem.Problems{{Severity: problem.Error, Code: problem.CodeNeedsYes,
		Message: fmt.Sprintf("%s requires confirmation, but no terminal is available", what),
		Remedy:  "Use --yes to proceed without confirmation."}}
}

// askToContinue asks for confirmation. If the answer is no, it returns errDeclined. See canAsk.
func (prompt *prompter) askToContinue(ctx context.Context, question string) error {
	if prompt.yes || prompt.dryRun {
		return nil
	}
	if err := prompt.canAsk("this change"); err != nil {
		return err
	}

	ok, err := prompt.ui.Confirm(ctx, question)
	if err != nil {
		return err
	}
	if !ok {
		return errDeclined
	}
	prompt.hasAsked = true
	return nil
}

// confirmPlan asks the command's own question; ask may be nil. If a plan warns of a second quorum and nobody has confirmed it,
// it asks about that, but only on a terminal.
func (prompt *prompter) confirmPlan(ctx context.Context, t *cluster.Task, ask askFunc) error {
	prompt.hasAsked = false
	if ask != nil {
		if err := ask(ctx, t); err != nil {
			return err
		}
	}

	if !risksSplitBrain(t.Plan) || prompt.hasAsked || prompt.canAsk("") != nil {
		return nil
	}
	return prompt.askToContinue(ctx, splitBrainQuestion)
}

const splitBrainQuestion = "This could cause a split brain. Continue?"

func risksSplitBrain(p *node.Plan) bool {
	return len(p.Steps) > 0 && p.Notes.HasCode(problem.CodeSecondQuorum, "")
}

var errDeclined = errors.New("canceled at the confirmation prompt")

// asking returns an askFunc that has the admin confirm a plan, if question returns a text for it.
func (prompt *prompter) asking(question func(*cluster.Task) string) askFunc {
	return func(ctx context.Context, t *cluster.Task) error {
		q := question(t)
		if q != "" && len(t.Plan.Steps) > 0 {
			return prompt.askToContinue(ctx, q)
		}
		return prompt.askAboutStranded(ctx, t)
	}
}

// askAboutStranded asks on a terminal if a plan leaves resources without a node. Scripts are not asked.
func (prompt *prompter) askAboutStranded(ctx context.Context, t *cluster.Task) error {
	q := strandedQuestion(t.Plan)
	if q != "" && prompt.canAsk("") == nil {
		return prompt.askToContinue(ctx, q)
	}
	return nil
}

// strandedQuestion returns what is asked if a plan leaves resources without a node, or "".
func strandedQuestion(p *node.Plan) string {
	var ids []string
	for _, m := range p.Resources {
		if m.Stranded && !slices.Contains(ids, m.Resource) {
			ids = append(ids, m.Resource)
		}
	}
	if len(ids) == 0 && p.Outages != nil {
		ids = lists.SortedSet(p.Outages.Failing)
	}

	if len(ids) == 0 {
		return ""
	}
	return "No other node can run " + cli.Clean(firstOf(ids, 4)) + ". Continue?"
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
			if err := prompt.askToContinue(ctx, question); err != nil {
				return err
			}
		}
		return prompt.askAboutOwnSettings(ctx, t)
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

// askAboutOwnSettings asks on a terminal if machines lose settings in /etc/pve. Scripts get only the warning.
func (prompt *prompter) askAboutOwnSettings(ctx context.Context, t *cluster.Task) error {
	if q := ownSettingsQuestion(t.Plan); q != "" && prompt.canAsk("") == nil {
		return prompt.askToContinue(ctx, q)
	}
	return nil
}

// ownSettingsQuestion returns what is asked if a plan warns of such a loss, or "".
func ownSettingsQuestion(p *node.Plan) string {
	var names []string
	for _, note := range p.Notes {
		if note.Code == problem.CodeOwnSettings {
			names = append(names, note.Node)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("Replace /etc/pve on %s and discard the settings listed above?", cli.Clean(problem.NamesOrCount(names)))
}

package main

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

func TestOneQuestionAcceptsTheHarmsOfAPlan(t *testing.T) {
	for _, tt := range []struct {
		name                                string
		isHarm, isTerminal, hasOwnText, yes bool
		answer                              string
		questions                           int
	}{
		{name: "a no ends the command", isHarm: true, isTerminal: true, answer: "n", questions: 1},
		{name: "a yes accepts", isHarm: true, isTerminal: true, answer: "y", questions: 1},
		{name: "the command's own question names the harm", isHarm: true, isTerminal: true, hasOwnText: true, answer: "y", questions: 1},
		{name: "--yes accepts nothing", isHarm: true, isTerminal: true, yes: true},
		{name: "a script accepts nothing", isHarm: true},
		{name: "a warning does not ask", isTerminal: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var screen strings.Builder
			streams := &cli.Streams{In: strings.NewReader(tt.answer + "\n"), Err: &screen, InTTY: tt.isTerminal, ErrTTY: tt.isTerminal}
			prompt := &prompter{ui: &console{Streams: streams}, yes: tt.yes}
			plan := &node.Plan{}
			plan.Notes.AddNote(problem.Harmless("a test"), problem.CodeFence, "", howto.None, "a risk")
			if tt.isHarm {
				plan.Notes[0] = plan.Notes[0].AsHarm(problem.Outage, "n2")
			}

			err := prompt.confirm(t.Context(), func() error {
				if tt.hasOwnText {
					return prompt.askToContinue(t.Context(), "Go on?")
				}
				return nil
			}, plan)

			if got := strings.Count(screen.String(), "[y/N]"); got != tt.questions || errors.Is(err, errDeclined) != (tt.answer == "n") {
				t.Errorf("%d questions, and the error %v", got, err)
			}
			if got := strings.Count(screen.String(), "outage: fence:n2"); got != tt.questions {
				t.Errorf("the harm is named %d times", got)
			}
			if isLeft := len(plan.Harms()) > 0; isLeft != (tt.isHarm && tt.answer != "y") {
				t.Errorf("harms without consent: %v", plan.Harms())
			}
		})
	}
}

func TestADryRunThatLacksConsentPointsOutAMistypedWord(t *testing.T) {
	plan := &node.Plan{}
	plan.Notes.AddHarm(problem.Outage, problem.CodeFence, []string{"n2"}, "", howto.None, "a risk")
	prompt := &prompter{dryRun: true, accept: []string{"fense:n2"}}

	notes := prompt.notesToShow(plan)

	if !notes.HasCode(problem.CodeNotNeeded, "") || !notes.HasCode(problem.CodeNeedsAccept, "") {
		t.Errorf("notes: %v", notes)
	}
}

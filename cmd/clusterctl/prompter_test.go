package main

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

func TestAWarningOfASecondQuorumAsksOnceOnATerminal(t *testing.T) {
	for _, tt := range []struct {
		name                   string
		code                   problem.Code
		isTerminal, hasOwnText bool
		yes                    bool
		answer                 string
		questions              int
	}{
		{name: "a no ends the command", code: problem.CodeSecondQuorum, isTerminal: true, answer: "n", questions: 1},
		{name: "a yes continues", code: problem.CodeSecondQuorum, isTerminal: true, answer: "y", questions: 1},
		{name: "the command's own question is enough", code: problem.CodeSecondQuorum, isTerminal: true, hasOwnText: true, answer: "y", questions: 1},
		{name: "--yes answers it", code: problem.CodeSecondQuorum, isTerminal: true, yes: true},
		{name: "a script is not asked", code: problem.CodeSecondQuorum},
		{name: "other warnings do not ask", code: problem.CodeQuorum, isTerminal: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var screen strings.Builder
			streams := &cli.Streams{In: strings.NewReader(tt.answer + "\n"), Err: &screen, InTTY: tt.isTerminal, ErrTTY: tt.isTerminal}
			prompt := &prompter{ui: &console{Streams: streams}, yes: tt.yes, hasAsked: true} // an earlier question does not count
			task := &cluster.Task{Plan: &node.Plan{Steps: []node.Step{{ID: "start"}}}}
			task.Plan.Notes.Warn(tt.code, "", "", "a risk")

			var ask askFunc
			if tt.hasOwnText {
				ask = prompt.asking(func(*cluster.Task) string { return "Go on?" })
			}
			err := prompt.confirmPlan(t.Context(), task, ask)

			if got := strings.Count(screen.String(), "[y/N]"); got != tt.questions || errors.Is(err, errDeclined) != (tt.answer == "n") {
				t.Errorf("%d questions, and the error %v", got, err)
			}
		})
	}
}

package main

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/internal/cli"
)

func TestAResumedRunNeedsItsHooksAgain(t *testing.T) {
	left := &cluster.Task{Operation: &operation.Operation{}, Plan: &node.Plan{Steps: []node.Step{{Hook: upgrade.AfterEach}}}}
	for flags, want := range map[hookFlags]int{{}: cli.ExitUsage, {after: "true"}: cli.ExitOK} {
		if err := flags.checkAgainst(left, nil); exitCode(t.Context(), err) != want {
			t.Errorf("with %+v: %v", flags, err)
		}
	}
}

func TestResumeNamesTheProgramOfAMissingHook(t *testing.T) {
	for _, hook := range []string{"drain (arguments hidden)", "drain -P hunter2"} { // older journals have the whole command
		task := &cluster.Task{
			Operation: &operation.Operation{Command: "clusterctl reboot --before-each '" + hook + "'"},
			Plan:      &node.Plan{Steps: []node.Step{{Hook: upgrade.BeforeEach}}},
		}
		err := new(hookFlags).checkAgainst(task, nil)
		sh, out := printingParts(false)
		sh.runner.reportError(t.Context(), err)
		if !strings.Contains(out.String(), "--before-each 'drain (arguments hidden)'") || strings.Contains(out.String(), "hunter2") {
			t.Errorf("got %s", out)
		}
	}
}

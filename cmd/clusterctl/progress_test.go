package main

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// printingParts returns parts that print everything to out, as into a pipe.
func printingParts(isVerbose bool) (sh *shared, out *strings.Builder) {
	out = &strings.Builder{}
	sh = testShared(Env{Out: out, Err: out})
	sh.ui.verbose = isVerbose
	return sh, out
}

// phasedSteps end with a step as older journals have it.
var phasedSteps = []node.Step{
	{What: "stop n1", Phase: "restart n1", Turn: "node 1 of 2", Do: node.ActOn([]string{"n1"}), CommitPoint: "n1 is restarted"},
	{What: "start n1", Phase: "restart n1", Turn: "node 1 of 2", Do: node.ActOn([]string{"n1"})},
	{What: "reload", Do: node.ActOn([]string{"n1", "n2"})},
}

func TestPlansShowPhasesAndWithVerboseSteps(t *testing.T) {
	const first, rest = "The following steps would be performed:\n  1. node 1 of 2: restart n1\n",
		"     Commit point during this step (not rolled back if anything fails later): n1 is restarted.\n  2. reload (n1, n2)\n"
	for isVerbose, want := range map[bool]string{false: first + rest, true: first + "     - stop n1\n     - start n1\n" + rest} {
		sh, out := printingParts(isVerbose)
		if sh.ui.printPhases(sh.ui.Out, &node.Plan{Steps: phasedSteps}); out.String() != want {
			t.Errorf("got:\n%swant:\n%s", out, want)
		}
	}
}

func TestProgressShowsPhasesAndTheStepThatFails(t *testing.T) {
	for _, tt := range []struct {
		name      string
		isVerbose bool
		second    error
		want      string
	}{
		{"success", false, nil, "✓ node 1 of 2: restart n1\n"},
		{"verbose", true, nil, "✓ node 1 of 2: stop n1\n✓ node 1 of 2: start n1\n"},
		{"failure", false, errors.New("timed out"), "✗ node 1 of 2: restart n1\n  failed step: start n1\n"},
		{"an error that names the step", false, node.JoinErrors(node.WrapStepError("n1", "start n1", errors.New("no"))),
			"✗ node 1 of 2: restart n1\n"},
	} {
		sh, out := printingParts(tt.isVerbose)
		p := sh.ui.progress()
		r := &reporter{p: p, showsSteps: tt.isVerbose}
		r.StartStep(phasedSteps[0], false)(nil)
		r.StartStep(phasedSteps[1], true)(tt.second)
		if p.Close(); out.String() != tt.want {
			t.Errorf("%s: got:\n%swant:\n%s", tt.name, out, tt.want)
		}
	}
}

func TestEachCauseIsPrintedOnce(t *testing.T) {
	var ps problem.Problems
	ps.Add(problem.CodeStep, "n1", howto.Say("free it"), "disk full")
	ps.Add(problem.CodeStep, "n3", howto.Say("free it"), "no inodes")
	ps.Add(problem.CodeStep, "n2", howto.Say("free it"), "disk full")
	ps.Add(problem.CodeStep, "n1", howto.Say("free it"), "disk full")
	ps.Add(problem.CodeStep, "n4", howto.None, "start failed\nthe log")
	ps.Add(problem.CodeStep, "n4", howto.None, "undo failed\nthe log\nmore")
	ps.Add(problem.CodeUnfinished, "n1", howto.Say("undo it from n1"), "an operation is open")
	ps.Add(problem.CodeUnfinished, "n2", howto.Say("undo it from n2"), "an operation is open")
	sh, out := printingParts(false)
	sh.ui.printProblems(ps)
	const want = `error: n1, n2: disk full
error: n3: no inodes
  -> free it
error: n4: start failed
  | the log
error: n4: undo failed (see above)
  | more
error: n1, n2: an operation is open
  -> undo it from n1
`
	if out.String() != want {
		t.Errorf("got:\n%swant:\n%s", out, want)
	}
}

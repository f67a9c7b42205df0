package main

import (
	"bytes"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

// On a terminal, the message and the sentences of the remedy are broken between words. A command stays on one line, so that it
// can be copied.
func TestProblemsFitTheTerminal(t *testing.T) {
	const command = "clusterctl -H admin@node1.cluster.example.org -J gate.example.org --sudo op undo 20261130-120000-abcdef"
	p := problem.Problem{
		Node: "n1", Message: strings.Repeat("some words that say what is wrong ", 5),
	}.AsUndone().With(howto.Step(strings.Repeat("Some words that say what to do. ", 5)+"Then run", howto.Shell(command)))
	for _, width := range []int{80, 0} {
		var out bytes.Buffer
		sh := testShared(Env{})
		sh.ui.Streams = &cli.Streams{Width: width}
		sh.ui.printProblem(&out, p)
		prose, endsWithCommand := strings.CutSuffix(out.String(), "\n"+findingIndent+"     "+command+"\n")
		if !endsWithCommand {
			t.Errorf("%d columns: the command is not on a line of its own:\n%s", width, &out)
		}
		lines := strings.Split(prose, "\n")
		for _, line := range lines {
			if width > 0 && len(line) > width {
				t.Errorf("%d columns: %q", len(line), line)
			}
		}
		if width == 0 && len(lines) != 2 {
			t.Errorf("%d lines of prose in a pipe", len(lines))
		}
		text := strings.Join(strings.Fields(out.String()), " ")
		for _, want := range []string{p.Message, p.Remedy.String()} {
			if want = strings.Join(strings.Fields(want), " "); !strings.Contains(text, want) {
				t.Errorf("%q is not in %q", want, text)
			}
		}
	}
}

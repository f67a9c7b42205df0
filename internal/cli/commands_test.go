package cli_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

func wrapped(width int, text string) string {
	var out strings.Builder
	s := &cli.Streams{Out: &out, Width: width, Program: "cctl"}
	fmt.Fprint(s.Wrapping(s.Out), text)
	return out.String()
}

func TestWrappingKeepsWordsAndCommandsWhole(t *testing.T) {
	commands := []string{"cctl -H n1 op undo 20260102T030405", "ssh root@n1 'rm  a; mv b c'", "crm_resource --cleanup"}
	text := fmt.Sprintf("  -> it's the node's disk: %s; or else %s, and then on a node: %s\n", commands[0], commands[1], commands[2])
	for width := 20; width < len(text); width++ {
		got := wrapped(width, text)
		for line := range strings.Lines(got) {
			if len(line)-1 > width {
				t.Errorf("width %d: too long: %q", width, line)
			}
		}
		var pasted []string // the lines as a shell joins them
		for part := range strings.SplitSeq(got, "\\\n") {
			pasted = append(pasted, strings.TrimLeft(part, " "))
		}
		joined := strings.Join(pasted, "")
		if !slices.Equal(strings.Fields(joined), strings.Fields(text)) {
			t.Errorf("width %d: other words:\n%s", width, got)
		}
		for _, command := range commands {
			if !strings.Contains(joined, command) {
				t.Errorf("width %d: %q cannot be pasted:\n%s", width, command, got)
			}
		}
	}
}

func TestWrappedLinesAreAlignedBehindTheirHead(t *testing.T) {
	const text = "error: n1: one two three four five\n  | six seven eight nine ten eleven\nshort\n"
	if got, want := wrapped(30, text), "error: n1: one two three four\n       five\n  | six seven eight nine ten\n    eleven\nshort\n"; got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	if got := wrapped(0, text); got != text {
		t.Errorf("in a pipe: %q", got)
	}
}

package cli_test

import (
	"cmp"
	"testing"

	"clusterctl/internal/cli"
)

func TestEachOfSeveralCommandsHasItsOwnLine(t *testing.T) {
	for name, c := range map[string]struct {
		width      int
		text, want string // want is text if it is empty
	}{
		"one command":   {0, "first: cctl stop; then wait", ""},
		"not noted":     {0, "cctl stop; then: cctl destroy", ""},
		"a longer word": {0, "cctl stop; then: cctl stopped", ""},
		"more flags":    {0, "cctl stop; then: cctl stop --force", ""},
		"a chain":       {0, "cctl stop && cctl stop n1, or: cctl stop", ""},
		"steps":         {0, "first: cctl stop n1; then: cctl stop. Wait", "first:\n     cctl stop n1\n   then:\n     cctl stop\n   Wait"},
		"in quotes":     {0, "cctl stop, or ssh n1 'a; cctl stop; b'", "run:\n     cctl stop\n   or\n     ssh n1 'a; cctl stop; b'"},
		"too long":      {25, "cctl stop; ssh n1 'a; cctl stop; b'", "run:\n     cctl stop\n     ssh n1 \\\n       'a; cctl stop; b'"},
	} {
		s := &cli.Streams{Width: c.width}
		for _, command := range []string{"cctl stop", "cctl stop n1", "ssh n1 'a; cctl stop; b'"} {
			s.NoteCommand(command)
		}
		if got, want := s.Paragraph("-> ", c.text), "-> "+cmp.Or(c.want, c.text)+"\n"; got != want {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, want)
		}
	}
}

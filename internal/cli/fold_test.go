package cli_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

func TestRangesKeepEveryWordAndTheOrder(t *testing.T) {
	for words, want := range map[string]string{
		"":                           "",
		"n8 n9 n10 n12":              "n[8-10,12]",
		"n2 n3 n1":                   "n[2-3,1]",
		"n08 n09 n10 n011":           "n[08-10,011]",
		"r1n1.lan r1n2.lan r2n3.lan": "r1n[1-2].lan, r2n3.lan",
		"a a 1a n1 n":                "a, a, 1a, n1, n",
		"1 2 3 7":                    "1-3,7",
		"fd00::9 fd00::a fd00::10":   "fd00::9, fd00::a, fd00::10",
		"n99999999999999999999 n0":   "n[99999999999999999999,0]",
	} {
		if got := cli.Ranges(strings.Fields(words)); got != want {
			t.Errorf("%s: got %q, want %q", words, got, want)
		}
	}
}

func TestFoldedTablesNameTheNodesThatDiffer(t *testing.T) {
	numbered := func(i int) string { return fmt.Sprint("n", i) }
	lettered := func(i int) string { return fmt.Sprintf("storage-node-%c", 'a'+i-1) }
	for name, tt := range map[string]struct {
		nodes    int
		name     func(int) string
		unfolded bool
		want     string // "": as without folding
	}{
		"few nodes":      {12, numbered, false, ""},
		"verbose":        {13, numbered, true, ""},
		"numbered names": {13, numbered, false, "1,4-13 n[1,4-13] up 2-3 n[2-3] down"},
		"other names":    {13, lettered, false, "2 storage-node-b down 3 storage-node-c down 1,4-13 11 others up"},
	} {
		table := cli.NewTable("ID", "NODE", "STATE")
		for i := 1; i <= tt.nodes; i++ {
			table.Row(cli.Text(fmt.Sprint(i)), cli.Text(tt.name(i)), cli.Text(map[bool]string{true: "down", false: "up"}[i/2 == 1]))
		}
		var plain, folded strings.Builder
		table.Render(&cli.Streams{Out: &plain})
		table.RenderFolded(&cli.Streams{Out: &folded, Unfolded: tt.unfolded}, cli.Fold{Name: "NODE", Own: "ID"})
		got, want := strings.Join(strings.Fields(folded.String()), " "), "ID NODE STATE "+tt.want
		if tt.want == "" {
			got, want = folded.String(), plain.String()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

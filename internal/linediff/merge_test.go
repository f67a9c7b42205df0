package linediff_test

import (
	"bytes"
	"strings"
	"testing"

	"clusterctl/internal/linediff"
)

func TestMerge(t *testing.T) {
	lines := func(words string) []byte { return []byte(strings.ReplaceAll(words, " ", "\n")) }
	for name, tt := range map[string]struct{ base, a, b, want string }{
		"changes far apart":           {"1 2 3 ", "x 2 3 ", "1 2 y ", "x 2 y "},
		"a line after one that goes":  {"1 ours ", "1 ours theirs ", "1 ", "1 theirs "},
		"a line before one that goes": {"1 ours ", "1 theirs ours ", "1 ", "1 theirs "},
		"the same change twice":       {"1 2 ", "1 x ", "1 x ", "1 x "},
		"a last line without its end": {"1 ", "1 x", "1 y ", "1 x y "},
		"a section and a line before": {"{ 1 } ", "{ 1 } { 2 } ", "{ 1 x } ", "{ 1 x } { 2 } "},
		"changes in two hunks":        {"1 2 3 4 5 6 7 8 9 ", "x 2 3 4 5 6 7 8 ", "1 2 3 4 y 6 7 8 9 ", "x 2 3 4 y 6 7 8 "},
		"lines like those of a diff":  {"@@ \\ - ", "+++ @@ \\ - ", "@@ \\ + ", "+++ @@ \\ + "},
		"one line in two ways":        {"1 2 ", "1 x ", "1 y ", ""},
		"a line within lines that go": {"1 2 3 ", "1 2 x 3 ", "1 ", ""},
	} {
		got, ok := linediff.Merge(lines(tt.base), lines(tt.a), lines(tt.b))
		if ok != (tt.want != "") || !bytes.Equal(got, lines(tt.want)) {
			t.Errorf("%s: %q, %v", name, got, ok)
		}
	}
}

func TestALineBetweenTwoChangesIsNotAdded(t *testing.T) {
	old, new := []byte("a\nmask\nb\nmask\n"), []byte("A\nmask\nB\nmask\n")
	if added, distance := linediff.Added(old, new), linediff.Distance(old, new); strings.Join(added, "") != "A\nB\n" || distance != 4 {
		t.Errorf("added %q, distance %d", added, distance)
	}
}

func FuzzMergeKeepsTheOnlyChange(f *testing.F) {
	f.Add([]byte("a\nb\nc"), []byte("b\r\nc\nd\n"))
	f.Fuzz(func(t *testing.T, base, changed []byte) {
		for _, pair := range [][2][]byte{{base, changed}, {changed, base}, {changed, changed}} {
			if got, ok := linediff.Merge(base, pair[0], pair[1]); !ok || !bytes.Equal(got, changed) {
				t.Errorf("%q, %v", got, ok)
			}
		}
	})
}

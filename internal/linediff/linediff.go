// Package linediff compares and merges texts line by line.
package linediff

import (
	"fmt"
	"slices"
	"strings"

	// The diff of the Go toolchain. go-udiff stops searching after 100 changed lines, and shows a new link on 384 nodes as
	// 3,780 changes. It also splits a new node's section across two nodes, which a merge could fill with the wrong lines.
	"github.com/rogpeppe/go-internal/diff"

	"clusterctl/internal/lists"
)

// Hunks returns the changes from old to new as diff -u prints them below its header, or "" if there are none.
func Hunks(old, new []byte) string {
	_, hunks, _ := strings.Cut(string(diff.Diff("old", old, "new", new)), "+++ new\n")
	return hunks
}

// change replaces a run of lines, which begins at the index from.
type change struct {
	from     int
	old, new []string
}

func (c change) end() int { return c.from + len(c.old) }

func changesOf(old, new []byte) (changes []change) {
	var c change
	lines := slices.Collect(strings.Lines(Hunks(old, new) + " ")) // the last, unchanged line ends the last change
	for i, line := range lines {
		if i+1 < len(lines) && lines[i+1][0] == '\\' { // "\ No newline at end of file"
			line = strings.TrimSuffix(line, "\n")
		}
		switch line[0] {
		case '@':
			_, _ = fmt.Sscanf(line, "@@ -%d", &c.from)
			c.from = max(c.from-1, 0) // an empty text begins at line 0
		case '-':
			c.old = append(c.old, line[1:])
		case '+':
			c.new = append(c.new, line[1:])
		case ' ':
			if c.old != nil || c.new != nil {
				changes = append(changes, c)
			}
			c = change{from: c.end() + 1}
		}
	}
	return changes
}

// Added returns the lines that new adds to old.
func Added(old, new []byte) (lines []string) {
	for _, c := range changesOf(old, new) {
		lines = append(lines, lists.Without(c.new, c.old)...) // a change may span unchanged lines that are not unique
	}
	return lines
}

// Distance returns the number of lines that only one of two texts has.
func Distance(a, b []byte) int { return len(Added(a, b)) + len(Added(b, a)) }

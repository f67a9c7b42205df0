package linediff

import (
	"cmp"
	"slices"
	"strings"
)

// Merge returns base with the changes of both a and b. It fails if they change the same lines in different ways. Unlike
// with diff3, changes of neighbouring lines go together, such as two lines at the end of /etc/hosts.
func Merge(base, a, b []byte) (merged []byte, ok bool) {
	changes := append(changesOf(base, a), changesOf(base, b)...)
	slices.SortStableFunc(changes, func(x, y change) int { return cmp.Or(x.from-y.from, x.end()-y.end()) })
	isSame := func(x, y change) bool { return x.from == y.from && x.end() == y.end() && slices.Equal(x.new, y.new) }
	add := func(lines []string) {
		if len(lines) > 0 && len(merged) > 0 && merged[len(merged)-1] != '\n' {
			merged = append(merged, '\n')
		}
		merged = append(merged, strings.Join(lines, "")...)
	}
	lines, at := slices.Collect(strings.Lines(string(base))), 0
	for _, c := range slices.CompactFunc(changes, isSame) {
		if c.from < at {
			return nil, false
		}
		add(lines[at:c.from])
		add(c.new)
		at = c.end()
	}
	add(lines[at:])
	return merged, true
}

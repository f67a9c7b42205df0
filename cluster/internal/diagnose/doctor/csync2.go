package doctor

import (
	"slices"

	"clusterctl/cluster/node"
)

// findCsync2Drift finds host lists of csync2 that differ from the nodelist.
func (d *diagnosis) findCsync2Drift() {
	if slices.ContainsFunc(d.v.ReachedFacts(), func(f *node.Facts) bool { return f.UID != 0 }) {
		return // findLoginFaults reports why files cannot be read
	}
	for _, p := range d.v.CompareCsync2() {
		d.add(rankRisk, p.Code, nil, p.HowTo(), "%s", p.Message).asWarning()
	}
}

package doctor

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
)

// findUnusableMembers finds members that are fine for corosync, but that Proxmox VE cannot use.
func (d *diagnosis) findUnusableMembers() {
	if d.hasCode(problem.CodeRunning) || d.hasCode(problem.CodeUnfinished) { // the operation may be a join or a rename
		return
	}
	for _, f := range d.asked.members.FindFaults(d.v) {
		n := d.v.ListedNode(f.Node)
		if n == nil || slices.Contains(d.halfDone, n.Name) && f.Code != problem.CodeGuests {
			continue
		}
		c := d.add(rankNode, f.Code, n, f.Remedy, "%s", f.Message).addEvidence(f.Evidence...)
		if f.IsWarning {
			c.asWarning().rank = rankRisk
		}
		switch {
		case f.Script == "":
		case n.Facts == nil: // clusterctl cannot log in either
			c.explaining(problem.CodeHostKey).remedy = onConsole(n, f.Script)
		default:
			c.command = view.CommandOnNode(n, f.Script)
		}
	}
}

// onConsole is view.CommandOnNode for a node to which no login works.
func onConsole(n *view.Node, command string) string { return "run on " + n.Name + ": " + command }

package doctor

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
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
			c.explaining(problem.CodeHostKey).remedy = onConsole(n, "fix the problem", howto.On(n.Name, f.Script))
		default:
			c.command = view.CommandOnNode(n, f.Script)
		}
	}
}

// onConsole returns the step for a command on a node to which no login works. goal follows "to".
func onConsole(n *view.Node, goal string, command howto.Command) howto.Remedy {
	return howto.Step(fmt.Sprintf("On %s, run this command to %s", n.Name, goal), command)
}

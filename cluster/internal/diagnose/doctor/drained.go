package doctor

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// findDrainedNodes finds the nodes that upgrade, reboot or stop --poweroff has left in Pacemaker's standby. --fix leaves
// them there: the work on them may not be over. findHAPauses reports the maintenance mode of Proxmox VE.
func (d *diagnosis) findDrainedNodes() {
	on := pacemaker.Contact(d.v)
	if on == nil || d.hasCode(problem.CodeRunning) {
		return
	}
	d.eachExamined(func(n *view.Node, _ *node.Signs) {
		if !n.Facts.IsDrained || n.Facts.IsDrainedByHand || !on.Facts.Pacemaker.Member(n.Conf.ID).Standby { // an admin may have ended it by hand
			return
		}
		remedy := "when the work there is done: " + problem.ToolCommand("start", n.Name)
		if d.hasCode(problem.CodeUnfinished) {
			remedy = "first end the open operation: " + problem.ToolCommand("op", "resume") + " or " + problem.ToolCommand("op", "undo")
		}
		d.add(rankRisk, problem.CodeDrained, n, remedy,
			"an upgrade, a reboot or a power-off has left %s in standby, so it takes no resources", n.Name).asWarning()
	})
}

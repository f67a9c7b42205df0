package doctor

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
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
		remedy := howto.If("When maintenance is finished, bring the node back into service", howto.Tool("start", n.Name))
		if d.hasCode(problem.CodeUnfinished) {
			remedy = howto.Join(howto.Step("First resume the unfinished operation", howto.Tool("op", "resume")),
				howto.Or("Alternatively, roll it back", howto.Tool("op", "undo")))
		}
		d.add(rankRisk, problem.CodeDrained, n, remedy,
			"%s is still in standby after an upgrade, reboot or power-off, so it cannot run resources", n.Name).asWarning()
	})
}

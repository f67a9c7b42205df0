package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// deviceIdentityPaths are the settings whose change amounts to another quorum device.
var deviceIdentityPaths = []string{
	"quorum.device",
	"quorum.device.model",
	"quorum.device.votes",
	"quorum.device.net.host",
	"quorum.device.net.algorithm",
}

// checkDeviceChange refuses an edit that adds, removes or replaces a quorum device. That takes new
// certificates, votes that change in steps, or daemons that start or stop.
func checkDeviceChange(ps *problem.Problems, c corosyncconf.Change) {
	if slices.Contains(deviceIdentityPaths, c.Path) {
		remedy := howto.Join(
			howto.If("To remove the current quorum device, run", howto.Tool("qdevice", "remove")),
			howto.If("To add a new quorum device, run", howto.Tool("qdevice", "add", "HOST")),
		)
		ps.Add(problem.CodeDevice, "", remedy,
			"%s: a quorum device cannot be added, removed or replaced by editing corosync.conf", c.Words)
	}
}

// planSettings plans a reload, and then a restart of corosync-qdevice if its settings change: it
// reads them only when it starts. It restarts on one node after the other. But the arbiter refuses
// a node with another tie breaker than the others have. So then all daemons are stopped first.
func (r *rollout) planSettings(what string, conf *corosyncconf.File, changes []corosyncconf.Change) error {
	needsRestart := slices.ContainsFunc(changes, func(c corosyncconf.Change) bool {
		return c.Effect == corosyncconf.DeviceRestart
	})
	if !needsRestart || len(r.members) == 0 {
		return r.planReplacement(what, conf)
	}

	change, err := r.beginChange(what, conf)
	if err != nil {
		return err
	}

	now := view.TallyWith(r.conf.Config(), r.members)
	if r.quorate && !now.Quorate {
		return problem.Refusal(problem.CodeQuorum, "", howToRegainVotes(r.view),
			"cannot restart corosync-qdevice without losing quorum (%d of %d votes without the quorum device, %d required)",
			now.Votes, now.Expected, now.Quorum)
	}

	all := node.MemberNames(r.members)
	change.undoLast = []node.Act{{
		Nodes: all,
		Ops:   []op.Op{op.StopUnit(companion.QdeviceUnit), op.StartUnitIfItRan(companion.QdeviceUnit)},
		Soft:  true,
	}}
	r.planChange(change)
	again := []op.Op{op.StopUnit(companion.QdeviceUnit), op.StartUnit(companion.QdeviceUnit)}
	if slices.ContainsFunc(changes, func(c corosyncconf.Change) bool { return c.Path == "quorum.device.net.tie_breaker" }) {
		r.addSteps(node.Step{
			ID: "unvote", What: "stop corosync-qdevice on all nodes", Class: node.ClassStop,
			Do: node.ActOn(all, op.StopUnit(companion.QdeviceUnit)),
		})
		r.addSteps(node.Step{
			ID: "vote", What: "start corosync-qdevice on all nodes", Class: node.ClassStart,
			Do: node.Act{Nodes: all, Ops: again[1:], Postcondition: companion.DeviceVotesOn(r.members, !r.device)},
		})
		return nil
	}

	for i, m := range r.members {
		r.addSteps(view.InTurn(i+1, len(r.members), node.Step{
			ID: fmt.Sprintf("vote-%d", i+1), What: "restart corosync-qdevice on " + m.Name, Class: node.ClassStart,
			Do: node.Act{Nodes: []string{m.Name}, Ops: again, Postcondition: companion.DeviceVotesOn([]node.Member{m}, !r.device)},
		})...)
	}
	return nil
}

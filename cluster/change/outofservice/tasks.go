package outofservice

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/workload/pve/guest"
)

// The names of the waits before and after HA stops.
const earlyTasks, lateTasks = "tasks", "late-tasks"

// TaskSteps returns Steps.Tasks, for a plan that uses HAAround.
func TaskSteps(v *view.View, stop risk.Stop) []node.Step {
	return builder{v: v, Request: Request{Stop: stop}}.protectTasks(earlyTasks)
}

// protectTasks waits for Proxmox VE's tasks before /etc/pve may become read-only. A live migration would then leave its VM
// paused on both nodes, and other tasks leave their guests locked. A node must not leave with a guest that has just arrived.
func (b builder) protectTasks(name string) []node.Step {
	if !guest.AnyIn(b.v) {
		return nil
	}
	isWritable := func(n *view.Node) bool { return view.IsActive(n) && n.Facts.PVE != nil && n.Facts.PVE.Writable }
	b.Nodes = b.nodesWhere(isWritable)
	wait, isNeeded := b.chooseTaskWait(name)
	if !isNeeded || len(b.Nodes) == 0 {
		return nil
	}
	wait.Do.Nodes = slices.DeleteFunc(wait.Do.Nodes, func(member string) bool { return !isWritable(b.v.Node(member)) })
	if !b.GivesUpVotes() || b.IsWholeCluster {
		return []node.Step{wait}
	}
	check := op.CheckNoOtherGuests(nil)
	if b.Purpose == risk.Leave {
		check = op.CheckNoNewGuests(guest.AtHome(b.v, b.Nodes))
	}
	return view.InPhase(wait.What, wait, b.step(name+"-guests", node.ClassPrepare, "check that no new guests have arrived on %s", check))
}

// migrationActs wait for the migrations that involve nodes, in a rollback that must continue even if the wait fails.
func migrationActs(v *view.View, nodes []string) (acts []node.Act) {
	for _, step := range TaskSteps(v, risk.Stop{Purpose: risk.Disconnect, Nodes: nodes}) {
		step.Do.Soft = true
		acts = append(acts, step.Do)
	}
	return acts
}

// chooseTaskWait lets Force skip the wait where a restart may be the cure for a task that hangs. A backup takes hours, so
// these wait only for migrations:
//   - the second wait of a restart, during which HA is off
//   - a change that leaves corosync running
func (b builder) chooseTaskWait(name string) (wait node.Step, isNeeded bool) {
	switch b.Purpose {
	case risk.Restart:
		if name == lateTasks {
			return b.awaitMigrations(name), !b.Force
		}
		return b.awaitTasks(name), !b.Force
	case risk.StayOff, risk.Leave, risk.Park:
		return b.awaitTasks(name), !b.Force || b.GivesUpVotes()
	}
	return b.awaitMigrations(name), b.Purpose == risk.Disconnect || b.Updates
}

func (b builder) awaitTasks(name string) node.Step {
	return b.stepOnMembers(name, "wait for tasks involving %s to finish", op.AwaitTasks(b.Nodes))
}

func (b builder) awaitMigrations(name string) node.Step {
	return b.stepOnMembers(name, "wait for migrations to or from %s to finish", op.AwaitMigrations(b.Nodes))
}

// stepOnMembers takes all members, because a migration is a task only on its source node.
func (b builder) stepOnMembers(name, format string, wait op.Op) node.Step {
	step := b.step(name, node.ClassPrepare, format, wait)
	step.Do.Nodes = node.MemberNames(b.v.RunningMembers(nil))
	return step
}

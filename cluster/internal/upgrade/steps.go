package upgrade

import (
	"fmt"
	"time"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/internal/pacemaker"
	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
)

// turn makes the steps that take one node out of service and bring it back.
type turn struct {
	v      *view.View
	n      *view.Node
	survey Survey
}

func (t turn) step(id, class, format string, ops ...node.Op) node.Step {
	return node.Step{
		ID: fmt.Sprintf("%s-%d", id, t.n.Conf.ID), What: fmt.Sprintf(format, t.n.Name), Class: class,
		Do: node.ActOn([]string{t.n.Name}, ops...),
	}
}

func (t turn) deadline() time.Duration { return view.FormTime(len(t.v.Nodes)) }

// healthy is the state in which the next node may go down.
func (t turn) healthy() *node.Want {
	return &node.Want{
		Members: t.v.RunningMembers(nil), Quorate: true, Links: view.MonitoredLinks(t.v.EffectiveConfig()),
		Device: t.v.HasDevice(), Deadline: t.deadline(),
	}
}

// guarded makes a step fail if quorum needs the node by then, or another member is down. A paused
// run may be resumed days later.
func (t turn) guarded(s node.Step) node.Step {
	s.Do.Leave = []node.ID{t.n.Conf.ID}
	s.Do.Want = &node.Want{Members: t.v.RunningMembers([]string{t.n.Name}), Quorate: true, Deadline: t.deadline()}
	return s
}

func (t turn) usesHA() bool {
	return t.v.IsPVE() && len(pve.ReadHA(t.v).Guests) > 0 && t.n.Facts.Units[pve.LrmUnit].Running()
}

// revive starts what ran on the node before. On many clusters nothing starts at boot, and a node
// may have been reset while the run was paused.
func (t turn) revive() []node.Op {
	var ops []node.Op
	for _, unit := range []string{"corosync", companion.QdeviceUnit, "pacemaker", pve.CrmUnit, pve.LrmUnit} {
		if t.n.Facts.Units[unit].Running() {
			ops = append(ops, node.ReviveUnit(unit))
		}
	}
	return ops
}

// idle returns the operation that waits until Pacemaker is idle. It fails if an action fails or a node is fenced.
func (t turn) idle() node.Op { return pacemaker.JoinStep(t.v, "", []string{t.n.Name}).Do.Ops[0] }

// drain returns the steps that move the node's work to the other nodes.
func (t turn) drain() []node.Step {
	drain := append(t.revive(), node.Op{Kind: node.OpDrain})
	const moved = "wait until the %s have left %%s"
	switch {
	case t.usesHA():
		return view.InPhase("put "+t.n.Name+" into maintenance mode, and move its HA guests away",
			t.guarded(t.step("drain", node.ClassPrepare, "put %s into maintenance mode", drain...)),
			t.step("moved", node.ClassPrepare, fmt.Sprintf(moved, "HA guests"), node.Op{Kind: node.OpSettle}),
		)
	case runsPacemaker(t.n):
		return view.InPhase("put "+t.n.Name+" into standby, and move its resources away",
			t.guarded(t.step("drain", node.ClassPrepare, "put %s into standby", drain...)),
			t.step("moved", node.ClassPrepare, fmt.Sprintf(moved, "resources"), t.idle(), node.Op{Kind: node.OpEmpty}),
		)
	}
	return nil
}

// undrain returns the steps that let the work return.
func (t turn) undrain() []node.Step {
	undrain := append(t.revive(), node.Op{Kind: node.OpUndrain})
	title := "take %s out of standby"
	if t.usesHA() {
		title = "take %s out of maintenance mode"
	} else if !runsPacemaker(t.n) {
		return nil
	}
	if t.wasDrained() {
		title = "leave %s drained, as it was before"
	}
	return []node.Step{t.step("undrain", node.ClassStart, title, undrain...)}
}

func (t turn) wasDrained() bool {
	if state := t.n.Facts.Pacemaker; state != nil {
		return state.Member(t.n.Conf.ID).Standby
	}
	return pve.ReadHA(t.v).IsInMaintenance(t.n.Name)
}

// settled returns the step that waits until nothing moves any more, if the cluster has work that can.
func (t turn) settled() []node.Step {
	switch {
	case t.v.IsPVE():
		return []node.Step{t.step("settled", node.ClassPrepare, "check that /etc/pve is writable on %s, and that HA is at rest",
			node.Op{Kind: node.OpWritable}, node.Op{Kind: node.OpSettle})}
	case runsPacemaker(t.n):
		return []node.Step{t.step("settled", node.ClassPrepare, "wait until pacemaker is idle with %s", t.idle())}
	}
	return nil
}

// askCeph returns the step that waits until Ceph can do without the node, if it runs Ceph.
func (t turn) askCeph() []node.Step {
	if !t.survey.hasCeph() {
		return nil
	}
	return []node.Step{t.step("ceph", node.ClassPrepare, "ask Ceph whether %s may stop", node.Op{Kind: node.OpCeph})}
}

// stopUnits returns the operations that stop the cluster's units in order. On Proxmox VE there are
// none: its packages write to /etc/pve, and its guests need quorum to shut down.
func (t turn) stopUnits() []node.Op {
	switch {
	case t.v.IsPVE():
		return nil
	case runsPacemaker(t.n):
		return []node.Op{node.StopUnit("pacemaker"), node.StopUnit("corosync")}
	}
	return []node.Op{node.StopUnit("corosync")}
}

func (t turn) stop() []node.Step {
	if t.v.IsPVE() {
		return nil
	}
	var steps []node.Step
	if runsPacemaker(t.n) { // in a step of its own, so that the votes are counted after it
		steps = append(steps, t.guarded(t.step("unpace", node.ClassStop, "stop pacemaker on %s", node.StopUnit("pacemaker"))))
	}
	stop := t.guarded(t.step("stop", node.ClassStop, "stop corosync on %s", t.stopUnits()...))
	stop.Do.Want.Gone = stop.Do.Leave
	return append(steps, stop)
}

// start returns the steps that make the node a member again. Pacemaker starts only when all links work.
func (t turn) start() []node.Step {
	ops := []node.Op{node.StartUnit("corosync")}
	if t.n.Facts.Units[companion.QdeviceUnit].Running() {
		ops = append(ops, node.StartUnit(companion.QdeviceUnit))
	}
	start := t.step("start", node.ClassStart, "start corosync on %s, and wait for all links", ops...)
	start.Do.Want = t.healthy()
	steps := []node.Step{start}
	if runsPacemaker(t.n) {
		join := []node.Op{node.StartUnit("corosync"), node.StartUnit("pacemaker"), {Kind: node.OpOnline}}
		steps = append(steps, t.step("pace", node.ClassStart, "start pacemaker on %s", join...))
	} else if t.v.IsPVE() {
		steps = append(steps, t.step("pmxcfs", node.ClassStart, "wait for /etc/pve on %s", node.Op{Kind: node.OpWritable}))
	}
	return steps
}

// undo returns the acts that bring the node back into service, from any step of its turn. A unit
// that does not start must not keep the operation open: the check after the rollback reports it.
func (t turn) undo() []node.Act {
	one := []string{t.n.Name}
	revive := node.Act{Nodes: one, Ops: t.revive(), Soft: true}
	return []node.Act{node.ActOn(one, node.Op{Kind: node.OpUpdated}), revive, node.ActOn(one, node.Op{Kind: node.OpUndrain})}
}

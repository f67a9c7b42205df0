package outofservice

import (
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/lists"
)

// drain moves the work of one node after the other to the other nodes. HA moves its guests beside the others.
func (b builder) drain() []node.Step {
	if !b.v.IsQuorate() {
		return nil
	}
	return b.eachNode(func(one builder) []node.Step {
		begin, wait := one.drainManager(one.v.Node(one.Nodes[0]))
		if away := one.migrateAway(); len(away) > 0 {
			begin = slices.Concat(view.InPhase("", begin...), away)
			view.InPhase("", wait...)
		}
		return slices.Concat(one.markDrained(), one.noteGuests(), begin, wait)
	})
}

// markDrained keeps start from ending a drain that the admin has asked for.
func (b builder) markDrained() []node.Step {
	if b.Purpose != risk.Drain || b.v.Node(b.Nodes[0]).Facts.IsDrainedByHand {
		return nil
	}
	mark := b.step("mark", node.ClassPrepare, "mark %s as drained", op.MarkDrained(true))
	mark.Undo = []node.Act{node.ActOn(b.Nodes, op.MarkDrained(false))}
	return []node.Step{mark}
}

// drainManager returns the steps that begin standby or maintenance mode, and wait for its effect.
func (b builder) drainManager(n *view.Node) (begin, moved []node.Step) {
	var mode, phase, waiting string
	var wait []op.Op
	switch {
	case b.usesHA(n): // without quorum, as after a boot, HA is at rest although its guests have not left
		mode, wait = "put %s in maintenance mode", []op.Op{op.AwaitWritable(), op.AwaitHASettled()}
		phase, waiting = "put %s in maintenance mode and migrate its HA guests", "wait for HA guests to move off %s"
	case pacemaker.Runs(n.Facts):
		mode, wait = "put %s in standby", []op.Op{pacemaker.IdleOp(b.v, b.Nodes), op.CheckNoResources()}
		phase, waiting = "put %s in standby and move its resources to other nodes", "wait for resources to move off %s"
		if b.Updates {
			wait = append(wait, op.NoteResourceUnits())
		}
	default:
		return nil, nil
	}
	first := b.guarded(b.step("drain", node.ClassPrepare, mode, append(b.reviveOps(), op.Drain())...))
	if first.StopToRecheck == nil && b.usesHA(n) { // a replicated guest may have arrived while the plan waited
		first.StopToRecheck = &b.Stop
	}
	first.Undo = b.ownUndo(b.reviveAct(), b.memberAct(op.Undrain(op.ByThisOperation)))
	last := b.step("drained", node.ClassPrepare, waiting, wait...)
	phase = fmt.Sprintf(phase, problem.AndList(b.Nodes))
	return view.InPhase(phase, first), view.InPhase(phase, last)
}

// memberAct is a part of a drain's undo that needs quorum. A node that has missed the rollback of its votes is no member
// by then, so the undo continues, and start ends the drain.
func (b builder) memberAct(o op.Op) node.Act {
	return node.Act{Nodes: b.Nodes, Ops: []op.Op{o}, Soft: b.GivesUpVotes()}
}

// reviveAct begins the undo of a drain on Proxmox VE, which needs corosync. No other step of the plan would start it.
func (b builder) reviveAct() node.Act {
	if !b.v.IsPVE() {
		return node.Act{}
	}
	return node.Act{Nodes: b.Nodes, Ops: b.reviveOps(), Soft: true}
}

func (b builder) usesHA(n *view.Node) bool {
	return b.v.IsPVE() && len(ha.Read(b.v).Guests) > 0 && n.Facts.Units[ha.LrmUnit].Running()
}

// stopHA releases the watchdogs of Proxmox VE. Where corosync keeps running, only an update needs that: the HA master holds
// the watchdog even in maintenance mode, and packages restart corosync and pmxcfs.
func (b builder) stopHA() []node.Step {
	if !b.keepsCorosync() {
		return ha.Stop(b.v, b.Nodes, b.outdated())
	}
	if ops := b.stopMasterOps(); len(ops) > 0 {
		return []node.Step{b.step("ha-crm", node.ClassPrepare, "stop pve-ha-crm on %s", ops...)}
	}
	return nil
}

// stopHAAgain is a step of its own, because HA needs quorum to stop, and several nodes may stop corosync at once. The check of
// the watchdog is not enough: HA takes it some seconds after a boot. Nodes that have given up their votes do this in stopCorosyncOps.
func (b builder) stopHAAgain() []node.Step {
	if b.keepsCorosync() || b.GivesUpVotes() && !b.IsWholeCluster {
		return nil
	}
	if b.Nodes = ha.NodesThatMayArm(b.v, b.Nodes); len(b.Nodes) == 0 {
		return nil
	}
	step := b.step("ha-off", node.ClassPrepare, "make sure that HA is still stopped on %s", ha.ReleaseWatchdogOps(b.v)...)
	if b.IsTurn && b.Purpose != risk.Disconnect { // the verdict may wait, and HA should be off before the votes are counted
		step.StopToRecheck = b.stopToRecheck()
	}
	return []node.Step{step}
}

func (b builder) stopMasterOps() []op.Op {
	runsMaster := func(n *view.Node) bool { return n.Facts.Units[ha.CrmUnit].Running() }
	if !b.Updates || len(b.nodesWhere(runsMaster)) == 0 {
		return nil
	}
	return []op.Op{op.StopHAService(ha.CrmUnit)}
}

// pacemakerNodes returns the nodes on which Pacemaker stops. In maintenance mode it fences nobody, so it may be disconnected.
func (b builder) pacemakerNodes() []string {
	return b.nodesWhere(func(n *view.Node) bool {
		mayBeCutOff := b.Purpose == risk.Disconnect && n.Facts.Maintenance && !n.Facts.DLM
		return pacemaker.Runs(n.Facts) && !mayBeCutOff
	})
}

func (b builder) stopPacemaker() []node.Step {
	nodes := b.pacemakerNodes()
	if len(nodes) == 0 {
		return nil
	}
	id := b.stepID("unpace")
	if b.ID == "" {
		id = "pacemaker"
	}

	// Nodes whose stop may hang go first. If it does, the work still runs, and no rollback waits for them before it starts the others.
	idle := lists.Filter(nodes, b.isIdleApart)
	doubtful := lists.Filter(lists.Without(nodes, idle), b.mayHang)
	rest := lists.Without(nodes, slices.Concat(idle, doubtful))
	steps := slices.Concat(
		b.stopPacemakerOn(idle, id+"-apart", op.StopIdlePacemaker()),
		b.stopPacemakerOn(doubtful, id+"-unjoined", op.StopUnit(pacemaker.Unit)),
		b.stopPacemakerOn(rest, id, op.StopUnit(pacemaker.Unit)))

	if fenced := pacemaker.FencedAfterStop(b.v, nodes); len(fenced) > 0 && b.endsService() {
		for i := range steps {
			steps[i].Undo = nil
			steps[i].CommitPoint = "Pacemaker is not started again, because it would fence " + problem.NamesOrCount(fenced)
		}
	}

	last := &steps[len(steps)-1]
	last.ID = id
	if b.pauses() {
		return steps // the drain has waited for the resources
	}
	moved := pacemaker.IdleSteps(b.v, b.stepID("moved"), "wait for Pacemaker to become idle on the other nodes", nodes)
	return slices.Concat(steps[:len(steps)-1], view.InPhase(last.What, append([]node.Step{*last}, moved...)...))
}

// endsService reports whether the nodes stay down, and no later step needs a Pacemaker on another node.
func (b builder) endsService() bool { return !b.ComesBack() && (b.IsWholeCluster || !b.GivesUpVotes()) }

func (b builder) stopPacemakerOn(nodes []string, id string, stopOp op.Op) []node.Step {
	if len(nodes) == 0 {
		return nil
	}
	stop := node.Step{
		ID: id, What: "stop Pacemaker on " + problem.AndList(nodes), Class: node.ClassStop, StopToRecheck: b.stopToRecheck(),
		Do:   node.ActOn(nodes, stopOp),
		Undo: b.ownUndo(pacemaker.ReviveActs(b.v, lists.Without(nodes, b.outdated()), b.ID != "")...),
	}
	if b.holdsPacemakerAtBoot() {
		stop.Do.Ops = append(stop.Do.Ops, op.DisableUnit(pacemaker.Unit))
	}
	if b.pauses() {
		stop = b.guarded(stop)
	}
	return []node.Step{stop}
}

// isCutOff reports whether a node runs outside the main partition, and without quorum.
func (b builder) isCutOff(name string) bool {
	n := b.v.Node(name)
	own := b.v.PartitionOf(n)
	return b.v.StateOf(n) == view.Apart && own != nil && !own.IsQuorate()
}

// isIdleApart reports whether Pacemaker may be killed on a node. The other members would fence a node that they can see.
func (b builder) isIdleApart(name string) bool {
	return b.isCutOff(name) && pacemaker.CanBeKilled(b.v, b.v.Node(name))
}

// mayHang includes the nodes that are cut off, because only doctor reads the logs that show an unstable membership.
func (b builder) mayHang(name string) bool {
	return b.isCutOff(name) || pacemaker.StopMayHang(b.v.Node(name))
}

// holdsPacemakerAtBoot reports whether Pacemaker is disabled until the node has joined the others again. If the node booted
// without its cluster network, Pacemaker would fence them.
func (b builder) holdsPacemakerAtBoot() bool {
	isDangerous := func(n *view.Node) bool {
		return pacemaker.Runs(n.Facts) && n.Facts.Units[pacemaker.Unit].Enabled && pacemaker.CouldActAlone(b.v, n)
	}
	return b.Purpose == risk.Maintain && !b.SparesMachine && len(b.nodesWhere(isDangerous)) > 0
}

func (b builder) stopCorosync() []node.Step {
	if b.keepsCorosync() || b.Purpose == risk.Disconnect {
		return nil
	}
	stop := b.step("stop", node.ClassStop, "stop corosync on %s", b.stopCorosyncOps()...)
	stop.Do.Postcondition, stop.StopToRecheck = b.Gone, b.stopToRecheck()
	switch {
	case b.Purpose == risk.Rejoin:
		stop.What += " (cut off from the cluster)"
	case b.IsWholeCluster && b.ComesBack():
		stop.What += " (the whole cluster goes down)"
	case !b.IsWholeCluster && (!b.GivesUpVotes() || b.KeepsVotes):
		stop.Do.Leave = b.ids()
	}
	stop.Undo = b.ownUndo(b.reviveCorosyncActs()...)
	return []node.Step{stop}
}

// stopCorosyncOps check first that nothing would reset the node. Where the plan may be resumed after a reboot, they
// also stop once more what has to stop before corosync.
func (b builder) stopCorosyncOps() []op.Op {
	forGood := []op.Op{op.StopAndDisable("corosync", companion.Units(b.v))}
	switch {
	case b.Purpose == risk.Park:
		return b.parkOps()
	case b.Purpose == risk.Leave && b.IsWholeCluster:
		return append(ha.WatchdogCheckOps(b.v), forGood...)
	case b.Purpose == risk.Leave:
		return slices.Concat(ha.VacancyCheckOps(b.v, b.Nodes), ha.ReleaseWatchdogOps(b.v), companion.OnUnits(b.v, op.StopUnit), forGood)
	case b.pauses() && len(b.pacemakerNodes()) > 0:
		return []op.Op{op.StopUnit(pacemaker.Unit), op.StopUnit("corosync")}
	case b.IsTurn && len(ha.NodesThatMayArm(b.v, b.Nodes)) > 0: // the node may also reboot after stopHAAgain; the others keep quorum
		return append(ha.ReleaseWatchdogOps(b.v), op.StopUnit("corosync"))
	}
	return append(ha.WatchdogCheckOps(b.v), op.StopUnit("corosync"))
}

// reviveCorosyncActs undo stopCorosync. They start the quorum device too, and leave Pacemaker to the undo of its own step.
func (b builder) reviveCorosyncActs() []node.Act {
	// In a turn, a corosync that does not start is only a warning: nothing else has to be undone.
	revive := node.Act{Nodes: lists.Without(b.Nodes, b.outdated()), Ops: []op.Op{op.StartUnitIfItRan("corosync")}, Postcondition: b.Undone, Soft: b.IsTurn}
	if !b.GivesUpVotes() {
		return append([]node.Act{revive}, b.AfterUndo...)
	}
	if b.v.HasDevice() {
		revive.Ops = append(revive.Ops, op.StartUnitIfItRan(companion.QdeviceUnit))
	}
	if b.Purpose == risk.Park {
		return b.unparkActs(revive)
	}
	return []node.Act{node.ActOn(b.Nodes, append(companion.OnUnits(b.v, op.ResetBoot), op.ResetBoot("corosync"))...), revive}
}

// outdated returns the nodes that a rollback must not start: they have another corosync.conf, and are outside the main partition.
// A plan that brings them back, or that removes them from a running cluster, has checked or replaced their files.
func (b builder) outdated() []string {
	parts := view.Partitions(b.v)
	if len(parts) == 0 || b.ComesBack() || b.Purpose == risk.Leave && !b.IsWholeCluster {
		return nil
	}
	return b.nodesWhere(func(n *view.Node) bool { return !b.v.HasClusterFile(n.Facts) && !slices.Contains(parts[0].Seen, n) })
}

// stopToRecheck returns the stop that the executor rechecks before a step, or nil. Outside a rolling run it asks only about
// promoted resources, because the plan may be resumed much later, and does not wait for long.
func (b builder) stopToRecheck() *risk.Stop {
	hasPromoted := func(n *view.Node) bool { return len(pacemaker.PromotedOn(b.v, n)) > 0 }
	switch {
	case b.IsTurn:
		return &b.Stop
	case b.ComesBack() || b.IsWholeCluster || b.Force || len(b.nodesWhere(hasPromoted)) == 0:
		return nil
	}
	stop := b.Stop
	stop.PromoteTimeout = time.Minute
	return &stop
}

// guarded makes a step of a drained node fail if quorum needs the node by then, or if the verdict has changed.
func (b builder) guarded(s node.Step) node.Step {
	if s.StopToRecheck = b.stopToRecheck(); b.Purpose == risk.Drain {
		return s
	}
	if !b.GivesUpVotes() {
		s.Do.Leave = b.ids()
	}
	s.Do.Postcondition = &node.Postcondition{Members: b.v.RunningMembers(b.Nodes), Quorate: true, Deadline: view.FormTime(len(b.v.Nodes))}
	return s
}

// UpdateStep returns the step that installs packages on the node of a request with Maintain. It follows Steps.Down.
func UpdateStep(v *view.View, r Request, format string) node.Step {
	b := builder{v: v, Request: r}
	refused, _ := advice.RefusedByNextCorosync(v, v.EffectiveConfig())
	update := op.InstallUpdates(op.Update{HoldsServices: !b.keepsCorosync(), RefusesNextCorosync: refused != ""})
	if b.keepsCorosync() {
		return b.guarded(b.step("update", node.ClassStop, format, append(b.stopMasterOps(), update)...))
	}
	return b.guarded(b.step("update", node.ClassStop, format, append(b.stopCorosyncOps(), update)...))
}

// StraySteps check that the update and the reboot have started none of Pacemaker's resources. They come before Steps.Up.
func StraySteps(v *view.View, r Request) []node.Step {
	b := builder{v: v, Request: r}
	if !b.Updates || len(b.pacemakerNodes()) == 0 {
		return nil
	}
	return []node.Step{b.step("strays", node.ClassPrepare, "check that no resources are running on %s", op.StopStrayResources())}
}

// GuestSteps wait for the tasks of Proxmox VE's guests, shut down those that stay, and fail for one that has arrived since
// the drain. They come before MachineStep.
func GuestSteps(v *view.View, r Request) []node.Step {
	return builder{v: v, Request: r}.eachNode(builder.clearGuests)
}

// MachineStep returns the step that reboots the machines of a request or switches them off, with the last of ops.
// It follows Steps.Down.
func MachineStep(v *view.View, r Request, format string, ops ...op.Op) node.Step {
	b := builder{v: v, Request: r}
	step := b.step(string(ops[len(ops)-1].Kind), node.ClassStop, format, ops...)
	if b.pauses() || b.keepsCorosync() {
		return b.guarded(step)
	}
	return step
}

// StopAgainActs returns the acts with which a rollback stops a whole cluster that the plan has started, and then carries out ops.
// HA and Pacemaker stop on all nodes before corosync does on any: they cannot stop without quorum. The last act
// stops HA once more, in case a node reboots in between.
func StopAgainActs(v *view.View, nodes []string, ops ...op.Op) []node.Act {
	first := ha.StopAgainOps(v, nodes)
	last := node.ActOn(nodes, slices.Concat(first, ha.WatchdogCheckOps(v), ops)...)
	if len(pacemaker.RunningOn(v, nodes)) > 0 {
		first = append(slices.Clone(first), op.StopUnit(pacemaker.Unit))
	}
	if len(first) == 0 {
		return append(migrationActs(v, nodes), last)
	}
	return append(migrationActs(v, nodes), node.ActOn(nodes, first...), last)
}

// StopUnitsOps stop corosync and its companions at once, without any check. They are for nodes that carry no work yet.
func StopUnitsOps(v *view.View) []op.Op {
	return append(companion.OnUnits(v, op.StopUnit), op.StopUnit("corosync"))
}

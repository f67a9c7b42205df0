package ha

import (
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
)

// The daemons of Proxmox VE's HA. While pve-ha-lrm manages guests, it holds the
// node's watchdog, which resets a node that has been without quorum for a
// minute. The pve-ha-crm that is master holds it too.
//
// If pve-ha-lrm is stopped in order, with quorum, the master freezes its
// guests. pve-ha-lrm leaves them running and releases the watchdog (LRM.pm,
// shutdown_request and work). Other nodes do not take over frozen guests, even
// if the node is offline. They wait until its pve-ha-lrm is back (Manager.pm).
const (
	LrmUnit = "pve-ha-lrm"
	CrmUnit = "pve-ha-crm"
)

// StopAgainOps returns the operations that stop HA if it ran on any of the nodes. It runs again on a node that has rebooted.
func StopAgainOps(v *view.View, nodes []string) []op.Op {
	if len(nodesRunning(v, nodes, LrmUnit, CrmUnit)) == 0 {
		return nil
	}
	return stopHAOps()
}

// NodesThatMayArm returns those of the nodes on which HA runs and may take the watchdog. It never does where HA is not in use.
func NodesThatMayArm(v *view.View, nodes []string) []string {
	isArmed := func(f *node.Facts) bool { return f.PVE != nil && f.PVE.Watchdog }
	nodes = nodesRunning(v, nodes, LrmUnit, CrmUnit)
	if len(nodes) == 0 || !slices.ContainsFunc(v.ReachedFacts(), isArmed) && !Read(v).MayHaveGuests() {
		return nil
	}
	return nodes
}

// WatchdogCheckOps returns the operation that fails on a node whose watchdog would reset it without quorum.
func WatchdogCheckOps(v *view.View) []op.Op {
	if !v.IsPVE() {
		return nil
	}
	return []op.Op{op.CheckWatchdogReleased()}
}

// StartWhereOff starts HA where it is off.
func StartWhereOff(v *view.View, nodes []string) []node.Step {
	nodes = lists.Filter(nodes, func(name string) bool { return IsOff(v, v.Node(name).Facts) })
	if len(nodes) == 0 {
		return nil
	}
	start := node.Step{
		ID: "ha", What: "start HA on " + problem.AndList(nodes), Class: node.ClassStart,
		Do: node.ActOn(nodes, op.StartUnit(CrmUnit), op.StartUnit(LrmUnit)),
	}
	start.Do.Soft = true
	return []node.Step{start}
}

// startsAtBoot reports whether a unit of HA is started at boot on any node.
func startsAtBoot(v *view.View, unit string) bool {
	return slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.Units[unit].Enabled })
}

// nodesWithHA returns the new nodes on which HA is in use. It has to stop while pmxcfs restarts:
// the new pmxcfs does not let it renew its locks, and so the watchdog would reset the node.
func nodesWithHA(j *view.Joining) []string {
	var names []string
	for _, f := range j.Facts {
		p := f.PVE
		wouldTakeOver := j.Detaches(f) && len(pveconf.SectionsOf(p.Files[pveconf.HAResourcesFile])) > 0 // on its own, pmxcfs has quorum
		if wouldTakeOver || p != nil && p.Writable && (p.Watchdog || len(RequestedOn(p, f.Node)) > 0) {
			names = append(names, f.Node)
		}
	}
	return names
}

// NodesToStopOn returns the new nodes on which HA has to stop. If it is in use on one, that is all of them:
// an idle pve-ha-crm may become master as soon as its node has joined, and take the watchdog.
func NodesToStopOn(j *view.Joining) []string {
	if len(nodesWithHA(j)) == 0 {
		return nil
	}
	return node.NamesOf(j.Facts)
}

// StopBeforeJoin stops HA on the new nodes, if it is in use on one of them. DissolveSteps may have done that.
func StopBeforeJoin(j *view.Joining) []node.Step {
	if len(MachinesToDissolve(j)) > 0 {
		return nil
	}
	return Stop(j.All, NodesToStopOn(j), nil)
}

// StartAfterJoin starts HA on the new nodes, as it runs on the members. A rollback stops it only where there is no
// guest: once HA is stopped, a guest cannot move away.
func StartAfterJoin(j *view.Joining) []node.Step {
	nodes := nodesRunning(j.All, NodesToStopOn(j), LrmUnit, CrmUnit)
	return append(Restart(j.All, nodes, stillVacantOps(j, nodes)...), enableHALikeMembers(j)...)
}

// StopFirstOps returns the operations with which each act of a rollback begins on new nodes. The act may be
// repeated after a node has rebooted, and HA runs again then.
func StopFirstOps(j *view.Joining, nodes []string) []op.Op {
	if stop := StopAgainOps(j.All, nodes); len(stop) > 0 {
		return append(stop, WatchdogCheckOps(j.All)...)
	}
	return nil
}

// RestartActs returns the act that ends a rollback on new nodes that were running HA.
func RestartActs(j *view.Joining, nodes []string) []node.Act {
	if nodes = nodesRunning(j.All, nodes, LrmUnit, CrmUnit); len(nodes) == 0 {
		return nil
	}
	return []node.Act{{Nodes: nodes, Ops: startHAOps(), Soft: true}}
}

// LeaveIfVacantAct returns an act of a rollback that takes new nodes out of the cluster. It fails while HA has a guest
// there, which would be frozen, and run outside the cluster. One may also arrive while HA stops.
func LeaveIfVacantAct(j *view.Joining, nodes []string, ops ...op.Op) node.Act {
	vacant := stillVacantOps(j, nodes)
	if stop := StopFirstOps(j, nodes); len(stop) > 0 && j.Members != nil {
		return node.ActOn(nodes, slices.Concat(vacant, stop, vacant, ops)...)
	}
	return node.ActOn(nodes, slices.Concat(vacant, ops)...)
}

// stillVacantOps returns the operation that fails if new nodes have HA guests, except those that a reinstalled node had.
func stillVacantOps(j *view.Joining, nodes []string) []op.Op {
	if j.Members == nil || !j.Members.IsPVE() {
		return nil
	}
	own := GuestIDs(lists.Filter(Read(j.Members).Guests, func(g Guest) bool { return slices.Contains(nodes, g.Node) }))
	return []op.Op{op.CheckNoHAGuests(own)}
}

// StopIfInUseOps returns the operations that stop HA on new nodes if it is in use. A node may have rebooted since StopBeforeJoin.
func StopIfInUseOps(j *view.Joining, nodes []string) []op.Op {
	var ops []op.Op
	for _, name := range NodesToStopOn(j) {
		for _, o := range stopHAOps() {
			if slices.Contains(nodes, name) {
				ops = append(ops, o.On(name))
			}
		}
	}
	return ops
}

func vacantExcept(guests []Guest) op.Op {
	return op.CheckNoHAGuests(GuestIDs(guests))
}

// enableHALikeMembers has HA run on new nodes as it does on the members. It may be off since the node
// left a cluster. If the start fails, the node has joined all the same.
func enableHALikeMembers(j *view.Joining) []node.Step {
	var nodes []string
	for _, f := range j.Facts {
		off := func(unit string) bool {
			u := f.Units[unit]
			return u.Loaded && !u.Enabled && startsAtBoot(j.Members, unit)
		}
		if j.Members != nil && j.Members.IsPVE() && (off(LrmUnit) || off(CrmUnit)) {
			nodes = append(nodes, f.Node)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	start := node.ActOn(nodes, op.EnableUnit(CrmUnit), op.EnableUnit(LrmUnit),
		op.StartUnit(CrmUnit), op.StartUnit(LrmUnit))
	start.Soft = true
	return []node.Step{{
		ID: "ha", What: "enable and start HA on " + problem.AndList(nodes), Class: node.ClassStart, Do: start,
		Undo: []node.Act{node.ActOn(nodes,
			slices.Concat(stillVacantOps(j, nodes), stopHAOps(), []op.Op{op.ResetUnit(CrmUnit), op.ResetUnit(LrmUnit)})...)},
	}}
}

// stopHAOps returns the operations that stop HA on a node, in the order that
// releases its watchdog.
func stopHAOps() []op.Op {
	return []op.Op{op.StopHAService(LrmUnit), op.StopHAService(CrmUnit)}
}

// startHAOps returns the operations that start HA on a node again if it ran when
// the operation began.
func startHAOps() []op.Op {
	return []op.Op{op.StartHAService(CrmUnit), op.StartHAService(LrmUnit)}
}

// nodesRunning returns those of the nodes on which a unit of HA runs, and has to stop before corosync.
func nodesRunning(v *view.View, nodes []string, units ...string) []string {
	return lists.Filter(nodes, func(name string) bool {
		f := v.Node(name).Facts
		return f != nil && f.PVE != nil && slices.ContainsFunc(units, func(unit string) bool {
			return f.Units[unit].Running() && (unit != LrmUnit || !mustKeepLRM(f.PVE, name))
		})
	})
}

// mustKeepLRM reports whether pve-ha-lrm of a node would never exit, because HA ignores its guests.
func mustKeepLRM(p *node.PVE, name string) bool {
	ha := StateOf(p)
	return ha.IgnoresGuestsOf(name) && !ha.IsChanging
}

// Stop stops HA on nodes, which releases their watchdogs. It first waits for guests that move from or to the nodes.
// It leaves pve-ha-lrm alone where HA is disarmed and it cannot stop. A rollback starts HA again, except on the
// nodes in stayOff: its units would start corosync too.
func Stop(v *view.View, nodes, stayOff []string) []node.Step {
	lrms, crms := nodesRunning(v, nodes, LrmUnit), nodesRunning(v, nodes, CrmUnit)
	undo := func(unit string, nodes []string) []node.Act {
		if nodes = lists.Without(nodes, stayOff); len(nodes) == 0 {
			return nil
		}
		return []node.Act{{Nodes: nodes, Ops: []op.Op{op.StartHAService(unit)}, Soft: true}}
	}
	var steps []node.Step
	settle := op.AwaitHASettled()
	phase := fmt.Sprintf("stop HA on %s (guests keep running, and no node is fenced)",
		problem.AndList(nodesRunning(v, nodes, LrmUnit, CrmUnit)))
	if len(lrms) > 0 {
		if what := describeHAWait(StateOf(v.Node(lrms[0]).Facts.PVE), lrms); what != "" {
			steps = append(steps, node.Step{ID: "ha-wait", What: what, Class: node.ClassPrepare, Do: node.ActOn(lrms, settle)})
		}
		what := "stop pve-ha-lrm on " + problem.AndList(lrms)
		if !slices.ContainsFunc(lrms, func(name string) bool { return len(unfrozenGuests(v.Node(name))) > 0 }) {
			what += " (HA guests are frozen but keep running, and no node is fenced)"
		}
		steps = append(steps, node.Step{
			ID:    "ha-lrm",
			What:  what,
			Class: node.ClassPrepare, Phase: phase,
			// A migration may have been asked for since the plan was made, or while pve-ha-lrm stopped.
			Do:   node.ActOn(lrms, settle, op.StopHAService(LrmUnit), settle),
			Undo: undo(LrmUnit, lrms),
		})
	}
	if len(crms) > 0 {
		steps = append(steps, node.Step{
			ID: "ha-crm", What: "stop pve-ha-crm on " + problem.AndList(crms), Class: node.ClassPrepare, Phase: phase,
			Do:   node.Act{Nodes: crms, Ops: stopHAOps()}, // after a reboot pve-ha-lrm runs again, and cannot stop without a master
			Undo: undo(CrmUnit, crms),
		})
	}
	return steps
}

// Restart starts HA again where Stop has stopped it. Its undo begins with the operations in check.
func Restart(v *view.View, nodes []string, check ...op.Op) []node.Step {
	if nodes = nodesRunning(v, nodes, LrmUnit, CrmUnit); len(nodes) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "ha-back", What: "start HA again on " + problem.AndList(nodes), Class: node.ClassPrepare,
		Do:   node.Act{Nodes: nodes, Ops: startHAOps(), Soft: true},
		Undo: []node.Act{{Nodes: nodes, Ops: slices.Concat(check, stopHAOps())}},
	}}
}

// describeHAWait says what op.AwaitHASettled will wait for on nodes, or "" if HA is at rest there.
func describeHAWait(ha State, nodes []string) string {
	var moves []string
	for _, g := range ha.Guests {
		switch {
		case g.Target != "" && slices.ContainsFunc(nodes, g.Involves):
			moves = append(moves, g.ID+" from "+g.Node+" to "+g.Target)
		case slices.Contains(nodes, g.Node) && ha.isLeaving(g):
			moves = append(moves, g.ID+" away from "+g.Node)
		}
	}
	const mostNamed = 5
	if len(moves) > mostNamed {
		moves = append(moves[:mostNamed], problem.CountOf(len(moves)-mostNamed, "more guest"))
	}
	switch {
	case len(moves) > 0:
		return "wait for HA to move " + problem.AndList(moves)
	case ha.IsChanging:
		return "wait for HA to process its queued commands"
	}
	return ""
}

// VacancyCheckOps returns the operation that fails on leaving nodes if HA has given one of them a guest
// since the plan was made, or has not moved one away.
func VacancyCheckOps(v *view.View, nodes []string) []op.Op {
	if !v.IsPVE() {
		return nil
	}
	ha := Read(v)
	staying := lists.Filter(ha.Guests, func(g Guest) bool { return slices.Contains(nodes, g.Node) && !ha.isLeaving(g) })
	for _, name := range nodes {
		if p := v.Node(name).Facts.PVE; p != nil && !p.Writable { // its copy may list guests that have left long ago
			staying = append(staying, lists.Filter(StateOf(p).Guests, func(g Guest) bool { return g.Involves(name) })...)
		}
	}
	return []op.Op{vacantExcept(staying)}
}

// ReleaseWatchdogOps returns the operations that stop HA, and fail if the watchdog is still held afterwards.
func ReleaseWatchdogOps(v *view.View) []op.Op {
	if !v.IsPVE() {
		return nil
	}
	return append(stopHAOps(), op.CheckWatchdogReleased())
}

// MachinesToDissolve returns the joining machines that are a cluster of their own, or that have guests under HA. Proxmox VE
// leaves each start and stop of such a guest to HA, which is stopped during the join.
func MachinesToDissolve(j *view.Joining) []*node.Facts {
	isManaged := func(e pveconf.Entry) bool { return e.Kind != "" && e.Text("state") != "ignored" }
	return lists.Filter(j.Facts, func(f *node.Facts) bool {
		if !j.KeepsGuests || !j.ReplacesDatabaseOf(f) {
			return false
		}
		return j.Dissolves(f) || !f.PVE.Conf.Exists && slices.ContainsFunc(pveconf.ParseEntries(f.PVE.Files[pveconf.HAResourcesFile]), isManaged)
	})
}

package operation

import (
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/quorum"
)

// undoState is what a rollback knows, beside what the nodes report. Its methods decide
// from that and from a sighting. They ask no node.
type undoState struct {
	plan     *node.Plan
	last     int                    // index of the step that the rollback begins with
	logs     map[string][]node.Note // the journals from before this rollback, by node
	late     []string               // the only nodes to roll back; nil: all nodes
	leftOut  map[string]bool        // nodes that take no part: lost, or their journal was not read
	lost     []error                // why nodes were left out during this rollback
	unjoined []string               // nodes on which pacemaker was not started: see pacemaker_guard.go
	noQuorum bool                   // a wait for quorum was in vain, because no node has it

	mayBeInStandby []string // the nodes on which the rollback has failed to undo PCMK_node_start_state

	failedNooutActs []string // the names of the acts that have failed to clear Ceph's noout

	keptInMaintenance map[string]error // by node, why HA must not move its guests back
}

// presentNodes returns the nodes that take part in the rollback.
func (u *undoState) presentNodes() []string {
	return slices.DeleteFunc(u.plan.NodeNames(), func(name string) bool { return u.leftOut[name] })
}

// remainingAct returns what is left to do of an act.
func (u *undoState) remainingAct(name string, act node.Act, seen sighting) node.Act {
	act.Nodes = lists.Filter(act.Nodes, func(node string) bool { return !u.leftOut[node] })
	if u.late != nil {
		act = u.lateAct(act, seen)
	}
	if u.isOvertaken(name, act.Nodes) {
		act = u.catchUpAct(name, act)
	}
	if act.Want != nil && u.isOvertaken(name, node.MemberNames(act.Want.Members)) {
		act.Want = nil // those members have another nodelist by now
	}
	if u.mayLostNodeRun(seen) {
		act.Ops = withoutStart(act.Ops)
	}
	if slices.Equal(act.Ops, []node.Op{op.StartUnit("corosync")}) {
		// If corosync dies from now on, it stays down. This node may have been the one that
		// could tell what became of a lost node.
		act.Nodes = slices.DeleteFunc(act.Nodes, seen.isRunning)
	}
	if act.HasOp(op.KindAwaitTasks) && !seen.hasQuorum(op.AwaitedNodesOf(act.Ops[0])...) {
		act.Ops = nil // their /etc/pve is read-only already
	}
	act.Nodes = u.nodesToRestart(name, act)
	if actHas(act, op.NeedsQuorum) && !seen.hasQuorum(act.Nodes...) {
		act.Soft = true // without quorum /etc/pve cannot be written; conf sync does it later
	}
	if act.One {
		act.Nodes = u.oneOfEach(act, seen)
	}
	if stopsNewVoters(act) {
		want := *act.Want
		want.Quorate = false // with wait_for_all, quorum may return only when the nodes are off the nodelist
		act.Want = &want
	}
	if len(act.Ops) == 0 {
		act.Nodes = nil // the journal gets no note, because the act is still to be done
	}
	return act
}

// stopsNewVoters reports whether an act of a rollback stops voters for good, and does not restart them.
func stopsNewVoters(act node.Act) bool { return act.StopsVoters() && !actHas(act, op.RestartsUnit) }

// lateAct returns the part of an act that is left for late nodes. They get back their
// files. They also reload if corosync runs there, since it may have read a file that is
// gone by now. Nothing is started and no effect is awaited, because the cluster may
// have been changed since.
func (u *undoState) lateAct(act node.Act, seen sighting) node.Act {
	needsCorosync := act.One || actHas(act, op.RestartsUnit)
	act.Nodes = slices.DeleteFunc(act.Nodes, func(node string) bool {
		return !slices.Contains(u.late, node) || needsCorosync && !seen.isRunning(node)
	})
	act.Want = nil
	// /etc/pve of a node that the others have unlisted keeps showing the guests that it once had.
	act.Ops = withoutOps(withoutStart(act.Ops), op.NeedsMembership)
	if act.One {
		act.Ops = slices.DeleteFunc(act.Ops, func(o node.Op) bool { return !opHas(o, op.SpreadsConf) })
	}
	return act
}

// isOvertaken reports whether an earlier rollback has already gone past an act: a node
// has done a later act, which gives these nodes another corosync.conf.
//
// The act that stops the whole cluster for its old file is past when all nodes that answer have done it.
// Until then it is repeated, together with the act before it, which stops Pacemaker and HA everywhere.
func (u *undoState) isOvertaken(name string, nodes []string) bool {
	for _, step := range u.plan.Steps { // from the last act of the rollback to the first
		for i, act := range slices.Backward(step.Undo) {
			later := actName(step, i)
			changes := actHas(act, op.InstallsConf|op.RestoresConf)
			stopsAll := changes && u.plan.StopsAll() && actHas(act, op.StopsCorosync)
			if later == name || stopsAll && actName(step, i-1) == name {
				isDue := func(n string) bool { return !u.leftOut[n] && !hasUndone(u.logs[n], later) }
				return stopsAll && !slices.ContainsFunc(act.Nodes, isDue)
			}
			concerns := slices.ContainsFunc(act.Nodes, func(n string) bool { return slices.Contains(nodes, n) })
			if changes && concerns && u.wasUndone(later) {
				return true
			}
		}
	}
	return false
}

// hasUndone reports whether a node's journal says that it has carried out an act of the undo.
func hasUndone(log []node.Note, act string) bool {
	return slices.Contains(log, node.Note{Phase: node.Undid, Step: act})
}

// wasUndone reports whether a node has already carried out an act.
func (u *undoState) wasUndone(name string) bool {
	return slices.ContainsFunc(u.plan.NodeNames(), func(nodeName string) bool {
		return hasUndone(u.logs[nodeName], name)
	})
}

// catchUpAct returns the part of an overtaken act that is left. Nodes that are behind
// get its files. They are not started before they have caught up.
func (u *undoState) catchUpAct(name string, act node.Act) node.Act {
	act.Want, act.Ops = nil, withoutStart(act.Ops)
	act.Nodes = slices.DeleteFunc(act.Nodes, func(nodeName string) bool {
		return act.One || hasUndone(u.logs[nodeName], name)
	})
	return act
}

// nodesToRestart returns the nodes of an act without those that it must not restart. If
// the act restarts a unit (op.RestartUnit), nodes that the rollback has restarted already are
// left out, because quorum may need them by now. If the act does nothing else, nodes
// that the operation itself has not restarted are left out too.
func (u *undoState) nodesToRestart(name string, act node.Act) []string {
	if !actHas(act, op.RestartsUnit) {
		return act.Nodes
	}
	nodes := lists.Filter(act.Nodes, func(nodeName string) bool {
		return !hasUndone(u.logs[nodeName], name)
	})
	if len(act.Ops) > 1 {
		return nodes
	}
	step := op.RequiredStepOf(act.Ops[0])
	i := slices.IndexFunc(u.plan.Steps, func(s node.Step) bool { return s.ID == step })
	return slices.DeleteFunc(nodes, func(nodeName string) bool {
		return i > u.last || u.logs != nil && !slices.Contains(u.logs[nodeName], node.Note{Phase: node.Doing, Step: step})
	})
}

// restartsNothing reports whether the first of the acts is a restart for a turn that has not begun.
func (u *undoState) restartsNothing(acts []node.Act) bool {
	return len(acts) > 0 && slices.ContainsFunc(acts[0].Ops, func(o node.Op) bool {
		isRequired := func(s node.Step) bool { return s.ID == op.RequiredStepOf(o) }
		return o.Kind == op.KindRestartUnit && slices.IndexFunc(u.plan.Steps, isRequired) > u.last
	})
}

// oneOfEach returns one node of each membership, for an act that one node does for all.
// A reload reaches only one membership, and a node that came back with a file of its
// own may be alone. /etc/pve can be written only where there is quorum.
func (u *undoState) oneOfEach(act node.Act, seen sighting) []string {
	var nodes []string
	writes := slices.ContainsFunc(act.Ops, node.Op.WritesToPVE) && seen.hasQuorum(act.Nodes...)
	for _, group := range seen.groupByMembership(act.Nodes) {
		if !writes || seen.hasQuorum(group...) {
			nodes = append(nodes, group[0])
		}
	}
	return nodes
}

// remainingWant returns what can be awaited of w. A link that went down may be the
// reason for the rollback. Without all members, quorum may be out of reach.
func (u *undoState) remainingWant(w node.Want, seen sighting) node.Want {
	all := len(w.Members)
	w.Members = lists.Filter(w.Members, func(m node.Member) bool { return seen.isRunning(m.Name) })
	w.Quorate = w.Quorate && len(w.Members) == all && !u.noQuorum
	w.Later, w.Links = true, nil
	return w
}

// errNoQuorum is why an act has to wait although there is no quorum to lose.
var errNoQuorum = errors.New("no node has quorum")

// checkAct returns the reason why what is left of an act must not be carried out now, or
// nil.
func (u *undoState) checkAct(whole, left node.Act, seen sighting) error {
	if len(left.Nodes) == 0 {
		if u.late == nil && slices.Contains(whole.Ops, op.SetMaintenance(false)) {
			return pacemakerError(whole.Nodes[0], "run on all nodes: systemctl start corosync; then undo again",
				"corosync runs on no node, so pacemaker is still in maintenance mode")
		}
		if u.late == nil && changesConfOrKey(whole.Ops) && u.areMembersLeftOut(whole.Nodes, seen) {
			return u.checkLostNodes(seen) // the next act may stop a node that these still count on
		}
		return nil
	}
	var err error
	if u.late == nil && (left.Conf != "" || changesConfOrKey(left.Ops) || u.strandsLostMember(left, seen)) {
		err = u.checkLostNodes(seen)
	}
	if err == nil && u.late == nil {
		err = u.checkShifts(left, seen)
	}
	if err == nil && u.late == nil && left.NeedsQuorum() {
		err = u.checkReload(left, seen)
	}
	// New nodes may stop if that costs nothing. Only the rest of the rollback may bring quorum back.
	costsVotes := slices.ContainsFunc(left.Nodes, seen.isRunning) && seen.hasQuorum(u.presentNodes()...)
	isFree := !costsVotes && stopsNewVoters(whole) || u.rejoinsStoppedNodes(left, seen)
	if err == nil && whole.StopsVoters() && !isFree { // also if nobody waits for the effect of what is left
		err = checkVotesWithout(whole, seen)
	}
	if err == nil && len(left.Carry) > 0 && left.Want != nil {
		err = seen.checkLinkLoss(left.Carry, left.Want.Members)
	}
	return err
}

// rejoinsStoppedNodes reports whether an act restarts only nodes that are stopped, while another one runs. That costs no vote,
// and the other node may need them for its quorum.
func (u *undoState) rejoinsStoppedNodes(act node.Act, seen sighting) bool {
	mayRun := func(name string) bool { return !seen.isStopped(name) }
	return actHas(act, op.RestartsUnit) && !slices.ContainsFunc(act.Nodes, mayRun) && slices.ContainsFunc(u.presentNodes(), seen.isRunning)
}

// areMembersLeftOut reports whether all of these nodes are left out, while a node that answers still sees one as a member.
func (u *undoState) areMembersLeftOut(nodes []string, seen sighting) bool {
	takesPart := func(name string) bool { return !u.leftOut[name] }
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, takesPart) && seen.seesMember(u.leftOutIDs())
}

// checkReload returns the reason why an act must not reload now, or nil.
func (u *undoState) checkReload(act node.Act, seen sighting) error {
	conf, err := u.plan.ConfigOf(act.Conf)
	if err != nil {
		return err
	}
	if err := seen.checkReloadQuorum(conf, act.Waits, act.Nodes, u.leftOutIDs()); err != nil {
		return err
	}
	if seen.hasQuorum(act.Nodes...) {
		return nil
	}
	if err := seen.checkAnswered(act.Nodes); err != nil { // such a node may have quorum to lose
		return err
	}
	if !u.noQuorum { // nodes that were started a moment ago may still join
		return errNoQuorum
	}
	return nil
}

// changesConfOrKey reports whether ops give members another configuration or key. A
// member that does not answer would not get it.
func changesConfOrKey(ops []node.Op) bool {
	return op.TraitsOf(ops...).Has(op.InstallsConf | op.ChangesKey)
}

// strandsLostMember reports whether an act stops the whole cluster around a member that does not
// answer, beside Pacemaker or HA. That member would lose quorum while it runs resources, and may be reset.
// It may also have been lost after Pacemaker has stopped on the others, and then runs all resources.
func (u *undoState) strandsLostMember(act node.Act, seen sighting) bool {
	hasCompanion := slices.ContainsFunc(u.plan.Steps, func(s node.Step) bool { return slices.ContainsFunc(s.Undo, stopsCompanion) })
	isPartOfStop := stopsCompanion(act) || hasCompanion && actHas(act, op.StopsCorosync)
	return isPartOfStop && u.plan.StopsAll() && seen.seesMember(u.leftOutIDs())
}

// stopsCompanion reports whether an act stops Pacemaker or HA.
func stopsCompanion(act node.Act) bool { return actHas(act, op.StopsManager) }

// backOrQuorum is the remedy for a lost node that may have quorum while the others have none.
var backOrQuorum = "bring it back, and undo again; if it is dead for good, the other nodes need quorum first: run systemctl start corosync on them, and see " +
	problem.ToolCommand("doctor")

// checkLostNodes refuses to continue if a node that is left out may still run as a member.
func (u *undoState) checkLostNodes(seen sighting) error {
	if !u.mayLostNodeRun(seen) {
		return nil
	}
	names := u.plan.NodeNames()
	lost := names[slices.IndexFunc(names, func(name string) bool { return u.leftOut[name] })]
	remedy := "bring it back, or stop it, and undo again"
	if !seen.seesMember(u.leftOutIDs()) {
		remedy = adviceIfHolder(u.plan, u.last, lost, "undo", backOrQuorum)
	}
	return (&problem.NodeError{Node: lost, Code: problem.CodeUnreachable,
		Err: errors.New("it does not answer, and may run as a member with what is taken back")}).Advise(remedy)
}

// mayLostNodeRun reports whether a node that is left out of the rollback may still run
// as a member of the cluster. That is so if one of the other nodes sees it. It is also
// possible if none of the others has quorum, and the nodes that are left out may have it.
func (u *undoState) mayLostNodeRun(seen sighting) bool {
	if len(u.leftOut) == 0 {
		return false
	}
	return seen.seesMember(u.leftOutIDs()) || u.plan.ChangesRunningCluster() && !seen.hasQuorum(u.presentNodes()...) && u.mayHaveQuorumElsewhere()
}

// mayHaveQuorumElsewhere reports whether the nodes that are left out could have quorum
// on their own, with one of the plan's configurations. A quorum device may vote for them. If the
// plan has no configuration, the answer is yes.
func (u *undoState) mayHaveQuorumElsewhere() bool {
	if slices.ContainsFunc(shiftsUpTo(u.plan, u.last), func(s shift) bool { return u.leftOut[s.holder] }) {
		return true // no configuration shows a spare vote
	}
	known := false
	for _, text := range u.plan.Blobs {
		f, err := corosyncconf.Parse(node.ConfPath, text)
		if err != nil || len(f.Config().Nodes) == 0 {
			continue
		}
		known = true
		conf, votes, nodes := f.Config(), 0, 0
		for _, n := range conf.Nodes {
			if u.leftOut[n.Label()] {
				votes += n.Votes
				nodes++
			}
		}
		if nodes > 0 && !u.plan.StopsAll() { // or one dead node would keep the whole cluster stopped
			votes += conf.DeviceVotes()
		}
		needed := quorum.Needed(conf.ExpectedVotes(), votes, nodes, conf.Quorum.TwoNode)
		if votes > 0 && (votes >= needed || conf.Quorum.AutoTieBreaker && 2*votes >= conf.ExpectedVotes()) {
			return true
		}
	}
	return !known
}

// leftOutIDs returns the node ids of the nodes that are left out, as far as the plan
// names them.
func (u *undoState) leftOutIDs() []node.ID {
	var ids []node.ID
	for _, m := range u.plan.AwaitedMembers() {
		if u.leftOut[m.Name] {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// withoutStart returns ops without those that only start a unit.
func withoutStart(ops []node.Op) []node.Op {
	return lists.Filter(ops, func(o node.Op) bool { return !opHas(o, op.StartsUnit) || opHas(o, op.ResetsUnit) })
}

// withoutNames returns names without those in drop.
func withoutNames(names, drop []string) []string {
	return lists.Filter(names, func(name string) bool { return !slices.Contains(drop, name) })
}

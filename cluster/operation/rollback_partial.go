package operation

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// This file skips the parts of an act that are already done, or were never needed.
//
// An earlier rollback may have been incomplete in two ways. If it finished without some nodes, these
// are late: they only get their files back. If it stopped midway, some nodes are ahead, and the acts
// that they have passed are overtaken: the other nodes catch up.

// isLate reports whether this rollback is only for nodes that have missed an earlier one.
func (rb *rollbackState) isLate() bool { return rb.late != nil }

// afterEarlierRollback adapts an act to what an earlier, incomplete rollback has done.
func (rb *rollbackState) afterEarlierRollback(id string, act node.Act, seen snapshot) node.Act {
	if rb.isLate() {
		act = rb.lateAct(act, seen)
	}
	if rb.isOvertaken(id, act.Nodes) {
		act = rb.catchUpAct(id, act)
	}
	if act.Want != nil && rb.isOvertaken(id, node.MemberNames(act.Want.Members)) {
		act.Want = nil // those members have another nodelist by now
	}
	return act
}

// lateAct returns the part of an act that applies to late nodes. They get their files back. They
// also reload if corosync runs there, because it may have read a file that no longer exists. Nothing
// is started and no effect is awaited, because the cluster may have changed since.
func (rb *rollbackState) lateAct(act node.Act, seen snapshot) node.Act {
	act.Nodes = lists.Filter(act.Nodes, func(name string) bool { return slices.Contains(rb.late, name) })
	if needsCorosync := act.One || actHas(act, op.RestartsUnit); needsCorosync {
		act.Nodes = lists.Filter(act.Nodes, seen.isRunning)
	}

	act.Want = nil
	act.Ops = withoutMemberOnlyOps(withoutStart(act.Ops))
	if act.One {
		act.Ops = lists.Filter(act.Ops, func(o node.Op) bool { return opHas(o, op.SpreadsConf) })
	}
	return act
}

// isOvertaken reports whether an earlier rollback has gone past the act with this id: a node has run
// a later act, which gives these nodes another corosync.conf.
//
// The act that stops the whole cluster to restore its file is an exception. It is overtaken only when
// all nodes that answer have run it. Until then it is repeated, together with the act before it,
// which stops Pacemaker and HA everywhere.
func (rb *rollbackState) isOvertaken(id string, nodes []string) bool {
	for _, step := range rb.plan.Steps { // from the last act of the rollback to the first
		for i, act := range slices.Backward(step.Undo) {
			laterID := actID(step, i)
			changesConf := actHas(act, op.InstallsConf|op.RestoresConf)
			stopsAll := changesConf && rb.plan.StopsAll() && actHas(act, op.StopsCorosync)

			if stopsAll && (laterID == id || actID(step, i-1) == id) {
				isPending := func(name string) bool { return rb.takesPart(name) && !hasUndone(rb.logs[name], laterID) }
				return !slices.ContainsFunc(act.Nodes, isPending)
			}
			if laterID == id {
				return false
			}

			concernsNodes := slices.ContainsFunc(act.Nodes, func(name string) bool { return slices.Contains(nodes, name) })
			if changesConf && concernsNodes && rb.wasUndone(laterID) {
				return true
			}
		}
	}
	return false
}

// catchUpAct returns what remains of an overtaken act. The nodes that are behind get its files, and
// are not started until they have caught up.
func (rb *rollbackState) catchUpAct(id string, act node.Act) node.Act {
	act.Want = nil
	act.Ops = withoutStart(act.Ops)
	act.Nodes = lists.Filter(act.Nodes, func(name string) bool { return !act.One && !hasUndone(rb.logs[name], id) })
	return act
}

// nodesToRestart returns the nodes of an act, without those that it must not restart.
func (rb *rollbackState) nodesToRestart(id string, act node.Act) []string {
	if !actHas(act, op.RestartsUnit) {
		return act.Nodes
	}

	// Quorum may by now depend on a node that the rollback has already restarted.
	nodes := lists.Filter(act.Nodes, func(name string) bool { return !hasUndone(rb.logs[name], id) })
	if len(act.Ops) > 1 {
		return nodes
	}

	// A mere restart is needed only where the operation itself has restarted the node.
	stepID := op.RequiredStepOf(act.Ops[0])
	return lists.Filter(nodes, func(name string) bool {
		if rb.isAfterLastStep(stepID) {
			return false
		}
		return rb.logs == nil || slices.Contains(rb.logs[name], node.Note{Phase: node.Doing, Step: stepID})
	})
}

// isAfterLastStep reports whether the operation has stopped before the step with this id.
func (rb *rollbackState) isAfterLastStep(id string) bool {
	return slices.IndexFunc(rb.plan.Steps, func(s node.Step) bool { return s.ID == id }) > rb.last
}

// wasUndone reports whether any node has run the undo act with this id.
func (rb *rollbackState) wasUndone(id string) bool {
	return slices.ContainsFunc(rb.plan.NodeNames(), func(name string) bool { return hasUndone(rb.logs[name], id) })
}

// hasUndone reports whether a node's journal records an undo act as done.
func hasUndone(log []node.Note, act string) bool {
	return slices.Contains(log, node.Note{Phase: node.Undid, Step: act})
}

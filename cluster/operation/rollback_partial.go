package operation

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/internal/lists"
)

// This file skips the parts of an act that are already done, or were never needed.
//
// An earlier rollback may have been incomplete in two ways. If it finished without some nodes, these
// are late: they only get their files back. If it stopped midway, some nodes are ahead, and the acts
// that they have passed are overtaken: the other nodes catch up.

// earlierRollback is what the journals say about an earlier rollback of the same operation.
type earlierRollback struct {
	hasFinished bool     // on at least one node
	lateNodes   []string // if so, the nodes that still have to be rolled back
}

// findEarlierRollback looks for a rollback that has finished on some nodes. Another node is late if the
// operation has changed it, if its journal was not read, or if it was left behind.
func (o *Operation) findEarlierRollback() earlierRollback {
	var earlier earlierRollback
	for _, name := range o.entry.Plan.NodeNames() {
		log, isRead := o.logs[name]
		isUndone := (node.Entry{Log: log}).Ended() == node.Undone
		earlier.hasFinished = earlier.hasFinished || isUndone

		mayBeChanged := !isUndone && (len(log) > 0 || !isRead)
		if mayBeChanged || o.isLeftBehind(name) {
			earlier.lateNodes = append(earlier.lateNodes, name)
		}
	}

	if !earlier.hasFinished {
		return earlierRollback{}
	}
	return earlier
}

// isLeftBehind reports whether a rollback has installed a corosync.conf on other nodes that this node
// needs too, because it has a higher version. The node may have begun no step at all, or an earlier
// rollback did not know how far the others had come.
func (o *Operation) isLeftBehind(name string) bool {
	for _, step := range o.entry.Plan.Steps {
		for i, act := range step.Undo {
			if !op.Means(op.InstallsConf, act.Ops...) || !slices.Contains(act.Nodes, name) {
				continue
			}

			hasRunAct := func(name string) bool { return hasUndone(o.logs[name], session.ActID(step, i)) }
			if !hasRunAct(name) && slices.ContainsFunc(act.Nodes, hasRunAct) {
				return true
			}
		}
	}
	return false
}

// isLate reports whether this rollback is only for nodes that have missed an earlier one.
func (rb *rollbackState) isLate() bool { return rb.earlier.hasFinished }

// isLateNode reports whether a node has missed an earlier rollback.
func (rb *rollbackState) isLateNode(name string) bool {
	return slices.Contains(rb.earlier.lateNodes, name)
}

// afterEarlierRollback adapts an act to what an earlier, incomplete rollback has done.
func (rb *rollbackState) afterEarlierRollback(id string, act node.Act, seen session.Snapshot) node.Act {
	if rb.isLate() {
		act = rb.lateAct(act, seen)
	}
	if rb.isOvertaken(id, act.Nodes) {
		act = rb.catchUpAct(id, act)
	}
	if act.Postcondition != nil && rb.isOvertaken(id, node.MemberNames(act.Postcondition.Members)) {
		act.Postcondition = nil // those members have another nodelist by now
	}
	return act
}

// lateAct returns the part of an act that applies to late nodes. They get their files back. They
// also reload if corosync runs there, because it may have read a file that no longer exists. Nothing
// is started and no effect is awaited, because the cluster may have changed since.
func (rb *rollbackState) lateAct(act node.Act, seen session.Snapshot) node.Act {
	act.Nodes = lists.Filter(act.Nodes, rb.isLateNode)
	if needsCorosync := act.One || op.Means(op.RestartsUnit, act.Ops...); needsCorosync {
		act.Nodes = lists.Filter(act.Nodes, seen.IsRunning)
	}

	act.Postcondition = nil
	act.Ops = op.Without(op.WithoutStarts(act.Ops), op.NeedsMembership)
	if op.Means(op.AdmitsWork, act.Ops...) && !seen.HasQuorum(act.Nodes...) {
		act.Soft = true // the node can be started only when the operation is closed, and start ends its drain
	}
	if act.One {
		act.Ops = lists.Filter(act.Ops, func(o op.Op) bool { return op.Means(op.SpreadsConf, o) })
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
	for _, step := range rb.plan.Steps { // from the last act of the rollback back to the one with this id
		for i, later := range slices.Backward(step.Undo) {
			laterID := session.ActID(step, i)
			isSameAct := laterID == id
			isNextAct := session.ActID(step, i-1) == id

			switch {
			case (isSameAct || isNextAct) && rb.stopsAllToReplaceConf(later):
				return rb.wasUndoneByAll(laterID, later.Nodes)
			case isSameAct:
				return false
			case replacesConfOnAny(later, nodes) && rb.wasUndone(laterID):
				return true
			}
		}
	}
	return false
}

func replacesConf(act node.Act) bool { return op.Means(op.InstallsConf|op.RestoresConf, act.Ops...) }

func replacesConfOnAny(act node.Act, nodes []string) bool {
	return replacesConf(act) && slices.ContainsFunc(act.Nodes, func(name string) bool { return slices.Contains(nodes, name) })
}

// stopsAllToReplaceConf reports whether an act stops the whole cluster to restore its corosync.conf.
func (rb *rollbackState) stopsAllToReplaceConf(act node.Act) bool {
	return replacesConf(act) && rb.plan.StopsAll() && op.Means(op.StopsCorosync, act.Ops...)
}

// catchUpAct returns what remains of an overtaken act. The nodes that are behind get its files, and
// are not started until they have caught up.
func (rb *rollbackState) catchUpAct(id string, act node.Act) node.Act {
	act.Postcondition = nil
	act.Ops = op.WithoutStarts(act.Ops)
	act.Nodes = lists.Filter(act.Nodes, func(name string) bool { return !act.One && !hasUndone(rb.logs[name], id) })
	return act
}

// nodesToRestart returns the nodes of an act, without those that it must not restart.
func (rb *rollbackState) nodesToRestart(id string, act node.Act) []string {
	if !op.Means(op.RestartsUnit, act.Ops...) {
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

// wasUndoneByAll reports whether each of the nodes has run the undo act with this id, or is left out.
func (rb *rollbackState) wasUndoneByAll(id string, nodes []string) bool {
	for _, name := range nodes {
		if rb.takesPart(name) && !hasUndone(rb.logs[name], id) {
			return false
		}
	}
	return true
}

// hasUndone reports whether a node's journal records an undo act as done.
func hasUndone(log []node.Note, act string) bool {
	return slices.Contains(log, node.Note{Phase: node.Undid, Step: act})
}

package operation

import (
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/risk"
)

// This file has what a rollback does differently because of Pacemaker. It stops Pacemaker around a
// restart of corosync, and starts it only on nodes that have joined the others and were not fenced.
// rollback_verify_pacemaker.go checks the resources afterwards.

// restartsVoters reports whether an act restarts corosync on members. Pacemaker must stop there first.
func restartsVoters(act node.Act) bool { return act.StopsVoters() && actHas(act, op.RestartsUnit) }

// stopPacemaker stops Pacemaker on the nodes of an act that restarts corosync. It ignores lost
// connections, because the act itself deals with them.
func (rb *rollback) stopPacemaker(ctx context.Context, what, id string, act node.Act) error {
	if err := rb.awaitSuccessor(ctx, act); err != nil {
		return err
	}

	return node.Each(act.Nodes, func(name string) error {
		if !rb.run.runsPacemaker(ctx, name) {
			return nil
		}
		rb.restarted.Store(name, true)

		stop := node.ActOn([]string{name}, op.StopUnit("pacemaker"))
		err := rb.run.runAct(ctx, backward{rollback: rb}, node.Step{ID: pacemakerActID(id), What: what, Do: stop})
		if node.MayWorkLater(err) {
			return nil
		}
		return err
	})
}

// awaitSuccessor waits until the promoted resources of the node that an act restarts have a successor.
// It asks as if the node were to stay off, because the verdict then has no other objection.
func (rb *rollback) awaitSuccessor(ctx context.Context, act node.Act) error {
	plan := rb.plan
	if plan.Pacemaker == nil || len(plan.Pacemaker.Promoted) == 0 {
		return nil
	}
	turn := slices.IndexFunc(plan.Steps, func(s node.Step) bool {
		return s.Asks != nil && slices.Equal(s.Asks.Nodes, act.Nodes)
	})
	if turn < 0 || plan.Steps[turn].Asks.KeepsResources {
		return nil
	}

	stop := *plan.Steps[turn].Asks
	stop.Purpose = risk.StayOff
	ps := problem.ProblemsOf(rb.run.recheck(ctx, node.Step{Asks: &stop}))
	for i := range ps {
		ps[i].SetHowTo(howto.Join(
			howto.Step("Repair the other instances of the resource"),
			howto.OrIf("Alternatively, if you accept the loss, stop Pacemaker on "+problem.AndList(act.Nodes),
				howto.OnEach(act.Nodes, "systemctl stop pacemaker")...),
			thenUndo()))
	}
	return ps.Err()
}

// notePacemakerRestart records a node for restartPacemaker if ops restart a unit while Pacemaker runs.
func (rb *rollback) notePacemakerRestart(ctx context.Context, name string, ops []node.Op) {
	if op.TraitsOf(ops...).Has(op.RestartsUnit) && rb.run.runsPacemaker(ctx, name) {
		rb.restarted.Store(name, true)
	}
}

// restartPacemaker starts Pacemaker again wherever the act with this id has stopped it.
func (rb *rollback) restartPacemaker(ctx context.Context, what, id string) error {
	var nodes []string
	for _, name := range rb.plan.NodeNames() {
		_, wasStopped := rb.restarted.LoadAndDelete(name)
		if wasStopped {
			nodes = append(nodes, name)
		}
	}
	if len(nodes) == 0 {
		return nil
	}

	start := node.Act{Nodes: nodes, Ops: []node.Op{op.StartUnit("pacemaker")}, Soft: true}
	return rb.undoAct(ctx, what, pacemakerActID(id), start)
}

// pacemakerActID returns the name in the journal for the stop and the start of Pacemaker around an act.
func pacemakerActID(id string) string { return id + "-pacemaker" }

func (b backward) guardFor(act node.Act) pacemakerGuard {
	b.unjoined = lists.Without(b.unjoined, act.Nodes) // a node that was refused before may have joined since
	next := func(name string) howto.Remedy {
		return howto.Step("Then start the cluster services on the node", howto.Tool("start", name))
	}
	return pacemakerGuard{run: b.run, reachable: b.presentNodes(), next: next}
}

// skipPacemaker rolls the nodes back without Pacemaker.
func (b backward) skipPacemaker(ctx context.Context, rest node.Step, refusals error) error {
	b.run.warnOf("warning: ", refusals)
	b.unjoined = append(b.unjoined, rest.Do.Nodes...)
	if len(withoutPacemaker(rest.Do.Ops)) == 0 {
		return nil
	}
	return b.send(ctx, rest)
}

// withoutForbiddenStarts removes all starts on a fenced node, and the Ops that start or need Pacemaker
// on a node that has not joined the others.
func (rb *rollback) withoutForbiddenStarts(name string, ops []node.Op) []node.Op {
	if rb.run.isFenced(name) {
		ops = withoutStart(ops)
	}
	if slices.Contains(rb.unjoined, name) {
		ops = withoutPacemaker(ops)
	}
	return ops
}

// adviseIfUnjoined replaces the remedy of a Pacemaker error on a node where its start was refused.
func (rb *rollback) adviseIfUnjoined(name string, err error) error {
	failed, ok := errors.AsType[*problem.NodeError](err)
	isPacemakerError := ok && failed.Code == problem.CodePacemaker
	if isPacemakerError && slices.Contains(rb.unjoined, name) {
		return failed.With(howto.If("Once the node has joined the cluster, retry the rollback", howto.Tool("op", "undo")))
	}
	return err
}

// guardUndrain refuses to end a drain while an outdated copy on the node could be promoted.
func (rb *rollback) guardUndrain(ctx context.Context, act node.Act) error {
	c := rb.run.recovery
	before := c.services.before
	hasPromoted := before != nil && len(before.Promoted) > 0
	if !hasPromoted || !act.HasOp(op.KindUndrain) {
		return nil
	}

	var ps problem.Problems
	for _, name := range act.Nodes {
		snap, ok := c.readAndTrack(ctx, serviceSnapshot{})
		if ok && rb.takesPart(name) {
			ps = append(ps, c.awaitCurrentScores(ctx, name, snap)...)
		}
	}
	return ps.Err()
}

// noteStandbyFailure records for findStandby that a failed act may have left a node in standby.
func (rb *rollback) noteStandbyFailure(name string, act node.Act) {
	rb.mu.Lock()
	defer rb.mu.Unlock()

	// A node that cannot be drained again may have been cut off when it ended its standby. The other
	// nodes then still show it in standby.
	if slices.Contains(act.Ops, op.RestoreStandby(false).On(name)) || act.HasOp(op.KindDrain) {
		rb.mayBeInStandby = append(rb.mayBeInStandby, name)
	}
}

// checkSkippedMaintenanceEnd refuses to skip the act that ends Pacemaker's maintenance mode.
func checkSkippedMaintenanceEnd(act node.Act) error {
	if !slices.Contains(act.Ops, op.SetMaintenance(false)) {
		return nil
	}
	remedy := howto.Join(howto.Step("Start corosync on all nodes", howto.OnEvery("systemctl start corosync")), thenUndo())
	return pacemakerError(act.Nodes[0], remedy, "cannot take Pacemaker out of maintenance mode: corosync is not running on any node")
}

// strandsLostMember reports whether an act is part of a stop of the whole cluster that would miss a
// lost member on which Pacemaker or HA runs. That member would lose quorum while it runs resources,
// and may be reset. If it was lost after Pacemaker stopped on the others, it runs all resources.
func (rb *rollbackState) strandsLostMember(act node.Act, seen snapshot) bool {
	hasClusterManager := slices.ContainsFunc(rb.plan.Steps, func(s node.Step) bool {
		return slices.ContainsFunc(s.Undo, stopsClusterManager)
	})
	isPartOfStop := stopsClusterManager(act) || hasClusterManager && actHas(act, op.StopsCorosync)
	return isPartOfStop && rb.plan.StopsAll() && seen.seesMember(rb.leftOutIDs())
}

// stopsClusterManager reports whether an act stops Pacemaker or HA.
func stopsClusterManager(act node.Act) bool { return actHas(act, op.StopsManager) }

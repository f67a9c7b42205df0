package watch

import (
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// This file has what a rollback does differently because of Pacemaker. It stops Pacemaker around a
// restart of corosync, and starts it only on nodes that have joined the others and were not fenced.
// pacemaker_verify.go checks the resources afterwards.

// stopPacemaker stops Pacemaker on the nodes of an act that restarts corosync. It ignores lost
// connections, because the act itself deals with them.
func (p *pacemaker) stopPacemaker(ctx context.Context, restart node.Step, via Sender) error {
	if err := p.awaitSuccessor(ctx, restart.Do); err != nil {
		return err
	}

	return node.Each(restart.Do.Nodes, func(name string) error {
		if !p.runsPacemaker(ctx, name) {
			return nil
		}
		p.restarted.Store(name, true)

		stop := node.ActOn([]string{name}, op.StopUnit("pacemaker"))
		err := p.Send(ctx, node.Step{ID: pacemakerActID(restart.ID), What: restart.What, Do: stop}, via)
		if node.MayWorkLater(err) {
			return nil
		}
		return err
	})
}

// awaitSuccessor waits until the promoted resources of the node that an act restarts have a successor.
// It asks as if the node were to stay off, because the verdict then has no other objection.
func (p *pacemaker) awaitSuccessor(ctx context.Context, act node.Act) error {
	plan := p.Entry.Plan
	if plan.Pacemaker == nil || len(plan.Pacemaker.Promoted) == 0 {
		return nil
	}
	turn := slices.IndexFunc(plan.Steps, func(s node.Step) bool {
		return s.StopToRecheck != nil && slices.Equal(s.StopToRecheck.Nodes, act.Nodes)
	})
	if turn < 0 || plan.Steps[turn].StopToRecheck.KeepsResources {
		return nil
	}

	stop := *plan.Steps[turn].StopToRecheck
	stop.Purpose = risk.StayOff
	ps := problem.ProblemsOf(p.recheck(ctx, node.Step{StopToRecheck: &stop}))
	for i := range ps {
		ps[i].SetRemedy(howto.Join(
			howto.Step("Repair the other instances of the resource"),
			howto.OrIf("Alternatively, if you accept the loss, stop Pacemaker on "+problem.AndList(act.Nodes),
				howto.OnEach(act.Nodes, "systemctl stop pacemaker")...),
			session.ThenUndo()))
	}
	return ps.Err()
}

// notePacemakerRestart records a node for takeRestart if ops restart a unit while Pacemaker runs.
func (p *pacemaker) notePacemakerRestart(ctx context.Context, name string, ops []op.Op) {
	if op.Means(op.RestartsUnit, ops...) && p.runsPacemaker(ctx, name) {
		p.restarted.Store(name, true)
	}
}

// takeRestart returns the act that starts Pacemaker again wherever it was stopped since the last call.
func (p *pacemaker) takeRestart() node.Act {
	var nodes []string
	for _, name := range p.Entry.Plan.NodeNames() {
		_, wasStopped := p.restarted.LoadAndDelete(name)
		if wasStopped {
			nodes = append(nodes, name)
		}
	}
	return node.Act{Nodes: nodes, Ops: []op.Op{op.StartUnit("pacemaker")}, Soft: true}
}

// pacemakerActID returns the name in the journal for the stop and the start of Pacemaker around an act.
func pacemakerActID(id string) string { return id + "-pacemaker" }

// withoutForbiddenStarts removes all starts on a fenced node, and the Ops that start or need Pacemaker
// on a node that has not joined the others.
func (p *pacemaker) withoutForbiddenStarts(name string, ops []op.Op) []op.Op {
	if p.isFenced(name) {
		ops = op.WithoutStarts(ops)
	}
	if slices.Contains(p.unjoined, name) {
		ops = withoutPacemaker(ops)
	}
	return ops
}

// adviseIfUnjoined replaces the remedy of a Pacemaker error on a node where its start was refused.
func (p *pacemaker) adviseIfUnjoined(name string, err error) error {
	failed, ok := errors.AsType[*problem.NodeError](err)
	isPacemakerError := ok && failed.Code == problem.CodePacemaker
	if isPacemakerError && slices.Contains(p.unjoined, name) {
		return failed.With(howto.If("Once the node has joined the cluster, retry the rollback", howto.Tool("op", "undo")))
	}
	return err
}

// noteFailedUndo records for findStandby that a failed act may have left a node in standby.
func (p *pacemaker) noteFailedUndo(name string, step node.Step) {
	// A node that cannot be drained again may have been cut off when it ended its standby. The other
	// nodes then still show it in standby.
	if slices.Contains(step.Do.Ops, op.RestoreStandby(false).On(name)) || step.Do.HasOp(op.KindDrain) {
		p.mayBeInStandby = append(p.mayBeInStandby, name)
	}
}

// CheckSkippedUndo refuses to skip the act that ends Pacemaker's maintenance mode.
func CheckSkippedUndo(act node.Act) error {
	if !slices.Contains(act.Ops, op.SetMaintenance(false)) {
		return nil
	}
	remedy := howto.Join(howto.Step("Start corosync on all nodes", howto.OnEvery("systemctl start corosync")), session.ThenUndo())
	return pacemakerError(act.Nodes[0], remedy, "cannot take Pacemaker out of maintenance mode: corosync is not running on any node")
}

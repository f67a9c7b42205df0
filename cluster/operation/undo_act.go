package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// backward is the direction of a rollback. It leaves out what is refused and continues, because later acts may have
// services to start. The comparison at the end of the rollback reports what is missing.
type backward struct {
	*undoing
	seen sighting // the nodes just before the act; it may be nil unless the act reloads corosync.conf
}

// skipReturn leaves the guests where they run. undrain brings them back.
func (b backward) skipReturn(act node.Act, reason error) error {
	if !act.HasOp(op.KindUndrain) {
		b.run.warnOf("warning: the guests stay where they are, because they could not be checked: ", reason)
		return nil
	}
	for _, name := range act.Nodes {
		b.keptInMaintenance[name] = reason
	}
	return nil
}

func (b backward) guardFor(act node.Act) pacemakerGuard {
	if actHas(act, op.StartsPacemaker) { // a node that was refused before may have joined since
		b.unjoined = withoutNames(b.unjoined, act.Nodes)
	}
	next := func(name string) string { return problem.ToolCommand("start", name) }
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

func (b backward) send(ctx context.Context, step node.Step) error {
	act := step.Do
	return node.Each(act.Nodes, func(name string) error {
		err := b.sendOps(ctx, name, step.ID, act.OpsFor(name))
		if err != nil && !node.MayWorkLater(err) && act.HasOp(op.KindReloadConf) && b.seen.isAlone(name) {
			err = b.restartInstead(ctx, name, step.ID, err)
		}

		failed, hasFailed := errors.AsType[*problem.NodeError](err)
		if hasFailed && failed.Code == problem.CodePacemaker && slices.Contains(b.unjoined, name) {
			err = failed.Advise("when the node has joined the others: " + problem.ToolCommand("op", "undo"))
		}

		if err != nil && act.Soft && !node.MayWorkLater(err) {
			b.noteSoftFailure(name, step)
			err = b.run.warnInstead(ctx, err)
		}
		return node.WrapStepError(name, step.What, err)
	})
}

// sendOps has one node carry out Ops, apart from those that must not run there. id is the name of the act in the journal.
func (b backward) sendOps(ctx context.Context, name, id string, ops []node.Op) error {
	n, err := b.run.connectFor(ctx, name, ops)
	if err != nil {
		return err
	}

	if b.run.isFenced(name) {
		ops = withoutStart(ops)
	}
	if slices.Contains(b.unjoined, name) {
		ops = withoutPacemaker(ops)
	}
	if op.TraitsOf(ops...).Has(op.RestartsUnit) && b.run.runsPacemaker(ctx, name) {
		b.restarted.Store(name, true)
	}
	return b.run.doOps(ctx, n, node.Note{Phase: node.Undoing, Step: id}, ops, op.TimeLimit(ops...)+b.run.moreTime())
}

// restartInstead restarts corosync on a node that is alone, and on which a reload has failed. The others may have made a
// change that no reload can carry out, such as another address for a link.
func (b backward) restartInstead(ctx context.Context, name, id string, reloadErr error) error {
	err := b.sendOps(ctx, name, id, []node.Op{op.CheckWatchdogReleased(), op.RestartUnit("corosync")})
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%w; and it cannot be restarted: %w", reloadErr, err)
	return (&problem.NodeError{Node: name, Code: problem.CodeStep, Err: err}).Advise(restartByHand)
}

// noteSoftFailure remembers what a failed act may have left behind on a node, for the comparison at the end.
func (b backward) noteSoftFailure(name string, step node.Step) {
	b.mu.Lock()
	defer b.mu.Unlock()

	// A node that cannot be drained again may have been cut off when it ended its standby. The others then still have that.
	if slices.Contains(step.Do.Ops, op.RestoreStandby(false).On(name)) || step.Do.HasOp(op.KindDrain) {
		b.mayBeInStandby = append(b.mayBeInStandby, name)
	}
	if step.Do.HasOp(op.KindClearNoout) {
		b.failedNooutActs = append(b.failedNooutActs, step.ID)
	}
}

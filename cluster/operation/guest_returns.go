package operation

import (
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/downtime"
	"clusterctl/internal/op"
)

// A node, or a guest's replication, may change while the guest is away. So each guest is checked just before it returns.

// withSafeReturns takes the guests that must stay where they are out of an act that migrates guests back. HA cannot be
// told that, so an act that ends its maintenance mode is refused.
func (r *run) withSafeReturns(ctx context.Context, act node.Act) (node.Act, error) {
	switch {
	case r.Recheck == nil || len(act.Nodes) == 0:
		return act, nil
	case act.HasOp(op.KindUndrain) && r.involvesHA():
		return act, r.recheckReturns(ctx, act, r.names()...)
	case !act.HasOp(op.KindMigrateGuests):
		return act, nil
	}
	back := op.MigrationOf(act.Ops[0])
	if back.Way != op.Back || len(back.Moves) == 0 {
		return act, nil
	}
	err := r.recheckReturns(ctx, act, act.Nodes[0], back.Moves[0].To)
	hindered, isHindered := errors.AsType[*downtime.UnsafeReturnError](err)
	if !isHindered {
		return act, err
	}
	r.warnOf("warning: ", hindered.Err)
	back.Moves = slices.DeleteFunc(back.Moves, func(m op.Move) bool { return slices.Contains(hindered.Guests, m.Guest) })
	act.Ops = []node.Op{op.MigrateGuests(back)}
	return act, nil
}

func (r *run) involvesHA() bool {
	return slices.ContainsFunc(r.entry.Plan.Steps, func(s node.Step) bool {
		return s.Do.HasOp(op.KindAwaitHASettled) || s.Do.HasOp(op.KindAwaitWritable)
	})
}

// recheckReturns asks once more if a connection was lost.
func (r *run) recheckReturns(ctx context.Context, act node.Act, names ...string) (err error) {
	for range 2 {
		err = r.Recheck(ctx, r.entry.Plan, node.Step{Do: act}, r.connectedNodes(ctx, names...))
		lost := node.LostNodes(err)
		if len(lost) == 0 {
			break
		}
		for _, name := range lost {
			r.dropNode(name)
		}
	}
	return err
}

// withSafeReturns is that of the run. If the check itself fails, a rollback still ends the maintenance mode, and leaves
// the other guests to undrain.
func (u *undoing) withSafeReturns(ctx context.Context, act node.Act) (node.Act, error) {
	act, err := u.run.withSafeReturns(ctx, act)
	if _, isRefused := errors.AsType[problem.Problems](err); err == nil || isRefused {
		return act, err
	}
	if u.run.warnOf("warning: the way back of the guests was not checked: ", err); !act.HasOp(op.KindUndrain) {
		act.Nodes = nil
	}
	return act, nil
}

package operation

import (
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/risk"
)

// A node, or a guest's replication, may change while the guest is away. So each guest is checked just
// before it returns.

// withSafeReturns removes the guests that must stay where they are from an act that migrates guests back.
// HA has no such exceptions, so an act that ends its maintenance mode is refused instead.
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
	unsafe, isUnsafe := errors.AsType[*risk.UnsafeReturnError](err)
	if !isUnsafe {
		return act, err
	}
	r.warnOf("warning: ", unsafe.Err)

	r.unreturnedGuests = append(r.unreturnedGuests, lists.Without(unsafe.Guests, r.unreturnedGuests)...)
	back.Moves = slices.DeleteFunc(back.Moves, func(m op.Move) bool { return slices.Contains(unsafe.Guests, m.Guest) })
	act.Ops = []node.Op{op.MigrateGuests(back)}
	return act, nil
}

func (r *run) involvesHA() bool {
	return slices.ContainsFunc(r.entry.Plan.Steps, func(s node.Step) bool {
		return s.Do.HasOp(op.KindAwaitHASettled) || s.Do.HasOp(op.KindAwaitWritable)
	})
}

// recheckReturns asks Executor.Recheck whether the guests may return. It retries once after a lost
// connection.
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

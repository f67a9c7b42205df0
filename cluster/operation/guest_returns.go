package operation

import (
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
	"clusterctl/internal/risk"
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
	hindered, isHindered := errors.AsType[*risk.UnsafeReturnError](err)
	if !isHindered {
		return act, err
	}
	r.warnOf("warning: ", hindered.Err)
	r.keptAway = append(r.keptAway, withoutNames(hindered.Guests, r.keptAway)...)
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

// findKeptMaintenance finds the nodes that the rollback has left in HA's maintenance mode.
func (c *comparison) findKeptMaintenance() {
	for _, name := range c.plan.NodeNames() {
		err, format := c.keptInMaintenance[name], "it is still in maintenance mode: %s"
		if !c.states[name].isDrained {
			continue
		}
		if _, isRefused := errors.AsType[problem.Problems](err); !isRefused {
			format = "it is still in maintenance mode, because HA's guests could not be checked before their return: %s"
		}
		for _, p := range problem.ProblemsOf(err) {
			if p.Node != "" && p.Node != name {
				p.Message = p.Node + ": " + p.Message
			}
			c.add(name, problem.ToolCommand("undrain", c.nameNow(name)), format, p.Message)
		}
	}
}

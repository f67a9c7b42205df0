package watch

import (
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/operation/verify"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// This file has what a rollback does differently on Proxmox VE, where /etc/pve is writable only with quorum.

// IsNeedlessUndo reports whether act waits for Proxmox VE's tasks only to prepare a restart
// that will be skipped, because that node's turn never began.
func IsNeedlessUndo(act node.Act, following []node.Act, hasNotBegun func(stepID string) bool) bool {
	if !act.HasOp(op.KindAwaitTasks) || len(following) == 0 {
		return false
	}
	return slices.ContainsFunc(following[0].Ops, func(o op.Op) bool {
		return o.Kind == op.KindRestartUnit && hasNotBegun(op.RequiredStepOf(o))
	})
}

// AdaptUndo adapts an undo act to the nodes that have no quorum.
func AdaptUndo(act node.Act, seen session.Snapshot) node.Act {
	if act.HasOp(op.KindAwaitTasks) && !seen.HasQuorum(op.AwaitedNodesOf(act.Ops[0])...) {
		act.Ops = nil // their /etc/pve is already read-only
	}

	hasQuorum := seen.HasQuorum(act.Nodes...)
	if op.Means(op.NeedsQuorum, act.Ops...) && !op.Means(op.MustSucceed, act.Ops...) && !hasQuorum {
		act.Soft = true // conf sync repeats the write later
	}
	if act.One && slices.ContainsFunc(act.Ops, op.Op.WritesToPVE) && hasQuorum {
		writable := lists.Filter(seen.GroupByMembership(act.Nodes), func(nodes []string) bool { return seen.HasQuorum(nodes...) })
		act.Nodes = slices.Concat(writable...)
	}
	return act
}

func (v *pve) noteFailedUndo(name string, step node.Step) {
	if step.Do.HasOp(op.KindUndrain) && v.involvesHA() {
		v.heldInMaintenance[name] = problem.Problems{{Message: "the rollback could not end it"}}
	}
}

// compare finds the nodes that the rollback has left in HA's maintenance mode.
func (v *pve) compare(_ context.Context, c *verify.Comparison) {
	for _, name := range c.Plan.NodeNames() {
		if !c.States[name].Facts.IsDrained {
			continue
		}

		err := v.heldInMaintenance[name]
		format := "the node is still in HA maintenance mode: %s"
		if _, isRefused := errors.AsType[problem.Problems](err); !isRefused {
			format = "the node is still in HA maintenance mode because clusterctl could not check whether its guests can move back: %s"
		}

		remedy := howToUndrain(c.NameNow(name))
		if !c.States[name].Quorate { // undrain would refuse
			remedy = session.HowToFindCause()
		}
		for _, p := range problem.ProblemsOf(err) {
			if p.Node != "" && p.Node != name {
				p.Message = p.Node + ": " + p.Message
			}
			c.Add(name, remedy, format, p.Message)
		}
	}
}

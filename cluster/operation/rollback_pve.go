package operation

import (
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// This file has what a rollback does differently on Proxmox VE. /etc/pve is writable only with quorum,
// and guests return only to a node that can run them.

// isNeedlessTaskWait reports whether act waits for Proxmox VE's tasks only to prepare a restart
// that will be skipped, because that node's turn never began.
func (rb *rollbackState) isNeedlessTaskWait(act node.Act, following []node.Act) bool {
	if !act.HasOp(op.KindAwaitTasks) || len(following) == 0 {
		return false
	}
	return slices.ContainsFunc(following[0].Ops, func(o node.Op) bool {
		return o.Kind == op.KindRestartUnit && rb.isAfterLastStep(op.RequiredStepOf(o))
	})
}

// skipTaskWaitWithoutQuorum empties an act that waits for Proxmox VE's tasks on nodes without quorum.
// Their /etc/pve is already read-only.
func skipTaskWaitWithoutQuorum(act node.Act, seen snapshot) node.Act {
	if act.HasOp(op.KindAwaitTasks) && !seen.hasQuorum(op.AwaitedNodesOf(act.Ops[0])...) {
		act.Ops = nil
	}
	return act
}

// tolerateReadOnlyPmxcfs lets a write to /etc/pve fail with a warning if no node of the act has
// quorum. conf sync repeats it later.
func tolerateReadOnlyPmxcfs(act node.Act, seen snapshot) node.Act {
	if actHas(act, op.NeedsQuorum) && !slices.ContainsFunc(act.Ops, op.IsRequired) && !seen.hasQuorum(act.Nodes...) {
		act.Soft = true
	}
	return act
}

// writableMemberships groups the nodes of an act by membership. If the act writes to /etc/pve, it
// returns only the memberships with quorum, unless there is none.
func writableMemberships(act node.Act, seen snapshot) [][]string {
	memberships := seen.groupByMembership(act.Nodes)
	if !slices.ContainsFunc(act.Ops, node.Op.WritesToPVE) || !seen.hasQuorum(act.Nodes...) {
		return memberships
	}
	return lists.Filter(memberships, func(nodes []string) bool { return seen.hasQuorum(nodes...) })
}

// withoutMemberOnlyOps removes the Ops that a late node must not run. If the others have removed it
// from the nodelist, its /etc/pve still shows the guests that it once had.
func withoutMemberOnlyOps(ops []node.Op) []node.Op { return withoutOps(ops, op.NeedsMembership) }

// skipReturn leaves the guests where they run. The undrain command brings them back later.
func (b backward) skipReturn(act node.Act, reason error) error {
	if !act.HasOp(op.KindUndrain) {
		b.run.warnOf("warning: not migrating the guests back because they could not be checked: ", reason)
		return nil
	}
	for _, name := range act.Nodes {
		b.heldInMaintenance[name] = reason
	}
	return nil
}

// findHAMaintenance finds the nodes that the rollback has left in HA's maintenance mode.
func (c *comparison) findHAMaintenance() {
	for _, name := range c.plan.NodeNames() {
		if !c.states[name].isDrained {
			continue
		}

		err := c.heldInMaintenance[name]
		format := "the node is still in HA maintenance mode: %s"
		if _, isRefused := errors.AsType[problem.Problems](err); !isRefused {
			format = "the node is still in HA maintenance mode because clusterctl could not check whether its guests can move back: %s"
		}

		for _, p := range problem.ProblemsOf(err) {
			if p.Node != "" && p.Node != name {
				p.Message = p.Node + ": " + p.Message
			}
			c.add(name, howToUndrain(c.nameNow(name)), format, p.Message)
		}
	}
}

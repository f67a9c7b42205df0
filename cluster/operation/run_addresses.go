package operation

import (
	"context"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/op"
)

// A connection whose address is removed hangs, and its shell keeps the lock for half a minute. So
// before a node loses an address, the run closes all connections that may use it.

// renumbers reports whether the trials of the plan only add and remove addresses.
func (r *run) renumbers() bool {
	return slices.ContainsFunc(r.entry.Plan.Steps, func(s node.Step) bool {
		return slices.ContainsFunc(s.Do.Ops, op.RemovesAddress)
	})
}

// needsNewAddress reports whether ops must be sent to the address that the node has moved to. They either remove the
// old one, or only test the new one.
func needsNewAddress(planned node.PlanNode, ops []node.Op) bool {
	return planned.MovesTo.IsValid() && slices.ContainsFunc(ops, func(o node.Op) bool {
		removesOld := o.BeginsTrial() && op.RemovesAddress(o)
		testsNew := o == op.ReachAddresses([]string{planned.MovesTo.String()})
		return removesOld || testsNew
	})
}

// hangUpVia closes the connections to other nodes that begin at a node, or pass through it. The next
// use connects again.
func (r *run) hangUpVia(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	via := r.nodes[name]
	if via == nil {
		return
	}

	isLocal := via.Address() == ""
	for other, n := range r.nodes {
		if n == nil || other == name {
			continue
		}
		if isLocal || node.IsBehind(n, via) {
			node.HangUp(n)
			r.nodes[other] = nil
		}
	}
}

// connectAtOldAddress returns a connection that survives the removal of the node's new address. It falls
// back to the new address if the old one does not answer.
func (r *run) connectAtOldAddress(ctx context.Context, name string) (node.Node, error) {
	r.moved.Delete(name)
	return r.replaceConnection(ctx, name, confirmPatience, func() (node.Node, error) { return r.node(ctx, name) })
}

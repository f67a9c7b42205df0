package operation

import (
	"context"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/op"
)

// A connection whose address is removed hangs, and its shell keeps the lock for half a minute. So before a node loses an
// address, the run closes all connections that may use it.

// renumbers reports whether the trials of the plan only add and remove addresses.
func (r *run) renumbers() bool {
	return slices.ContainsFunc(r.entry.Plan.Steps, func(s node.Step) bool { return slices.ContainsFunc(s.Do.Ops, op.RemovesAddress) })
}

// needsNewAddress reports whether ops must be sent to the address that the node has moved to. They either remove the
// old one, or only test the new one.
func needsNewAddress(planned node.PlanNode, ops []node.Op) bool {
	return planned.MovesTo.IsValid() && slices.ContainsFunc(ops, func(o node.Op) bool {
		return o.BeginsTrial() && op.RemovesAddress(o) || o == op.ReachAddresses([]string{planned.MovesTo.String()})
	})
}

// hangUpVia closes the connections to other nodes that begin at a node, or pass through it. The next use connects again.
func (r *run) hangUpVia(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	via := r.nodes[name]
	for other, n := range r.nodes {
		if via != nil && n != nil && other != name && (via.Address() == "" || node.IsBehind(n, via)) {
			node.HangUp(n)
			r.nodes[other] = nil
		}
	}
}

// connectAtOldAddress returns a connection that outlasts the removal of the node's new address. If the old address does
// not answer, the new one has to do.
func (r *run) connectAtOldAddress(ctx context.Context, name string) (node.Node, error) {
	r.moved.Delete(name)
	return r.replaceConnection(ctx, name, confirmPatience, func() (node.Node, error) { return r.node(ctx, name) })
}

package cluster

import (
	"context"
	"maps"
	"slices"

	"clusterctl/cluster/internal/access/contacts"
	"clusterctl/cluster/node"
)

// Known is the cluster that a name stands for in this account: see Contacts. It is
// compared with another cluster, which is about to take the name or has it already.
type Known = contacts.Known

// Known reads the facts of the nodes in k, and returns k with them.
func (c *Connector) Known(ctx context.Context, k Known) Known {
	targets := make([]node.PlanNode, len(k.Nodes))
	for i, name := range k.Nodes {
		targets[i] = node.PlanNode{Name: name, Addresses: []string{name}}
	}
	nodes, _ := c.All(ctx, targets) // those that do not answer are missing in Facts
	defer CloseAll(nodes)
	facts, _ := AllFacts(ctx, nodes, slices.Sorted(maps.Keys(nodes)), nil)
	k.Facts = slices.DeleteFunc(facts, func(f *node.Facts) bool { return f == nil })
	return k
}

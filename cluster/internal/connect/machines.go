package connect

import (
	"context"
	"slices"

	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/node"
)

// Machines are connected machines that are about to become nodes, with their facts
// in the order of the request.
type Machines struct {
	Nodes map[string]node.Node
	Facts []*node.Facts
}

// LookAtMachines connects to machines and reads their facts. It returns those that
// are connected even if it fails. Each machine also resolves the host names in hosts.
func (c *Connector) LookAtMachines(
	ctx context.Context, specs []machine.NodeSpec, hosts []string, reached func(name, address string),
) (Machines, error) {
	nodes, err := c.All(ctx, machine.Targets(specs))
	for name, n := range nodes {
		reached(name, n.Address())
	}
	if err != nil {
		return Machines{Nodes: nodes}, err
	}
	facts, err := AllFacts(ctx, nodes, machine.NodeNames(specs), hosts)
	return Machines{nodes, facts}, err
}

// WithReachedAddress returns the target with the address first at which the node was
// reached.
func WithReachedAddress(target node.PlanNode, n node.Node) node.PlanNode {
	if address := n.Address(); address != "" {
		target.Addresses = withFirst(address, target.Addresses)
	}
	return target
}

// withFirst returns a copy of addresses that begins with first, and has it only there.
func withFirst(first string, addresses []string) []string {
	others := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return a == first })
	return append([]string{first}, others...)
}

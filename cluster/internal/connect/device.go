package connect

import (
	"context"
	"maps"
	"slices"
	"sync"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
)

// LookAtArbiter connects to the host of a quorum device and asks it.
func (c *Connector) LookAtArbiter(ctx context.Context, host node.PlanNode) (*node.Arbiter, error) {
	n, err := c.Node(ctx, host)
	if err != nil {
		return nil, err
	}
	defer func() { _ = n.Close() }()
	q, err := node.DeviceMachineOf(n).LookAtArbiter(ctx)
	return q, node.WrapError(host.Name, err)
}

// LookAtMembers asks all nodes at once about their quorum device. A node that does not
// answer is left out.
func LookAtMembers(ctx context.Context, v *view.View, nodes map[string]node.Node, host string, port int) map[string]*node.DeviceMember {
	seen := map[string]*node.DeviceMember{}
	var mu sync.Mutex
	_ = node.Each(slices.Collect(maps.Keys(nodes)), func(name string) error {
		if at := v.FindNode(name); at < 0 || v.Nodes[at].Facts == nil {
			return nil
		}
		m, err := node.DeviceMachineOf(nodes[name]).LookAtMember(ctx, host, port)
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			seen[name] = m
		}
		return err
	})
	return seen
}

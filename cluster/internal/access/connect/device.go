package connect

import (
	"context"
	"maps"
	"slices"
	"sync"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
)

// OpenArbiter connects to the host of a quorum device and asks it. The caller closes the node.
func (c *Connector) OpenArbiter(ctx context.Context, host node.PlanNode) (node.Node, *node.Arbiter, error) {
	n, err := c.Node(ctx, host)
	if err != nil {
		return nil, nil, err
	}
	arbiter, err := node.DeviceMachineOf(n).LookAtArbiter(ctx)
	if err != nil {
		_ = n.Close()
		return nil, arbiter, node.WrapError(host.Name, err)
	}
	return n, arbiter, nil
}

// ReadArbiter is OpenArbiter for a caller that needs no connection.
func (c *Connector) ReadArbiter(ctx context.Context, host node.PlanNode) (*node.Arbiter, error) {
	n, arbiter, err := c.OpenArbiter(ctx, host)
	if err == nil {
		_ = n.Close()
	}
	return arbiter, err
}

// ReadDeviceMembers asks all nodes at once about their quorum device. A node that does not
// answer is left out.
func ReadDeviceMembers(
	ctx context.Context, v *view.View, nodes map[string]node.Node, host string, port int,
) map[string]*node.DeviceMember {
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

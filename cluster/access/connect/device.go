package connect

import (
	"context"
	"maps"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/internal/lists"
)

// OpenArbiter connects to the host of a quorum device and asks it. The caller closes the node.
func (c *Connector) OpenArbiter(ctx context.Context, host node.PlanNode) (node.Node, *node.Arbiter, error) {
	n, err := c.Node(ctx, host.AsArbiter())
	if err != nil {
		return nil, nil, err
	}
	arbiter, err := n.LookAtArbiter(ctx)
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
	reached := lists.Filter(slices.Collect(maps.Keys(nodes)), func(name string) bool {
		at := v.FindNode(name)
		return at >= 0 && v.Nodes[at].Facts != nil
	})
	seen, _ := remote.Collect(reached, func(name string) (*node.DeviceMember, error) {
		return nodes[name].LookAtMember(ctx, host, port)
	})
	return seen
}

package cluster

import (
	"context"
	"maps"
	"slices"
	"sync"

	"clusterctl/cluster/internal/planner"
	"clusterctl/cluster/internal/status"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
)

// PlanDevice asks the arbiter and the nodes, and plans the quorum device: see the function
// PlanDevice.
func (c *Connector) PlanDevice(ctx context.Context, s DeviceSpec, v *View, nodes map[string]node.Node) (*node.Plan, error) {
	arbiter, err := c.lookAtArbiter(ctx, s.Host)
	if err != nil {
		return nil, err
	}
	return planner.AddDevice(s, v.inner(), arbiter, lookAtMembers(ctx, v.inner(), nodes, s.Address, planner.QnetdPort(v.inner())))
}

// DeviceStatus asks the nodes and the arbiter about the quorum device of a cluster.
func (c *Connector) DeviceStatus(ctx context.Context, v *View, nodes map[string]node.Node) *DeviceStatus {
	if !v.inner().HasDevice() {
		return status.NewDevice(v.inner(), nil, nil, nil)
	}
	d := v.Conf.Config().Quorum.Device
	var seen map[string]*node.DeviceMember
	looked := make(chan struct{})
	go func() {
		defer close(looked)
		seen = lookAtMembers(ctx, v.inner(), nodes, d.Host, d.Port)
	}()
	arbiter, err := c.lookAtArbiter(ctx, v.inner().ArbiterTarget())
	<-looked
	return status.NewDevice(v.inner(), seen, arbiter, err)
}

// lookAtArbiter connects to the host of a quorum device and asks it.
func (c *Connector) lookAtArbiter(ctx context.Context, host node.PlanNode) (*node.Arbiter, error) {
	n, err := c.Node(ctx, host)
	if err != nil {
		return nil, err
	}
	defer func() { _ = n.Close() }()
	q, err := node.DeviceMachineOf(n).LookAtArbiter(ctx)
	return q, node.WrapError(host.Name, err)
}

// lookAtMembers asks all nodes at once about their quorum device. A node that does not
// answer is left out.
func lookAtMembers(ctx context.Context, v *view.View, nodes map[string]node.Node, host string, port int) map[string]*node.DeviceMember {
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

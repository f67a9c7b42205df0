package cluster

import (
	"context"
	"net/netip"
	"slices"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/internal/planner"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
)

// AddDevice gives the cluster of the seeds a quorum device. With PrepareFirst, its programs
// are installed on the nodes and on the arbiter, and the arbiter's port is opened.
func (c *Client) AddDevice(ctx context.Context, seeds []node.PlanNode, s DeviceSpec) (*Task, error) {
	if !c.PrepareFirst {
		return c.Change(ctx, seeds, func(ctx context.Context, v *View, nodes map[string]node.Node) (*node.Plan, error) {
			return c.Connector.PlanDevice(ctx, s, v, nodes)
		})
	}
	t := &Task{}
	nodes, err := c.lookAtCluster(ctx, t, seeds)
	if err != nil {
		return t, err
	}
	defer func() { CloseAll(nodes) }()
	host, err := c.Connector.Node(ctx, s.Host)
	if err != nil {
		return t, err
	}
	defer func() { _ = host.Close() }()
	arbiter, err := node.DeviceMachineOf(host).LookAtArbiter(ctx)
	if err != nil {
		return t, node.WrapError(s.Host.Name, err)
	}
	machines, err := c.lookAtDeviceMachines(ctx, t.View.inner(), arbiter, nodes, host)
	if err != nil {
		return t, err
	}
	p, err := planPreparation(machines)
	if err != nil {
		return t, err
	}
	seen := lookAtMembers(ctx, t.View.inner(), nodes, s.Address, planner.QnetdPort(t.View.inner()))
	if p.isNeeded() { // the plan is a forecast, as in carryOutOn
		arbiter.Installed = true
		for _, m := range seen {
			m.Reached = true
		}
	}
	forecast(t.View.inner(), machines)
	if t.Plan, err = planner.AddDevice(s, t.View.inner(), arbiter, seen); err != nil {
		return t, err
	}
	if !p.isNeeded() {
		t.Plan = p.showIn(t.Plan) // with its warnings
		return t, c.carryOut(ctx, t, nodes)
	}
	return t, c.carryOutPrepared(ctx, t, p, nodes, func() (err error) {
		t.Plan, err = c.Connector.PlanDevice(ctx, s, t.View, nodes)
		return err
	})
}

// lookAtDeviceMachines asks the nodes and the arbiter what they have for a quorum device.
func (c *Client) lookAtDeviceMachines(
	ctx context.Context, v *view.View, arbiter *node.Arbiter, nodes map[string]node.Node, host node.Node,
) ([]*bareMachine, error) {
	var members []*node.Facts
	for _, n := range v.Nodes {
		if n.Conf != nil && n.Facts != nil {
			members = append(members, n.Facts)
		}
	}
	machines, err := c.lookAtEquipment(ctx, members, nodes, companion.QdeviceUnit)
	if err != nil {
		return nil, err
	}
	hosts, err := c.lookAtEquipment(ctx, []*node.Facts{arbiter.Facts}, map[string]node.Node{arbiter.Facts.Node: host}, "corosync-qnetd")
	if err != nil {
		return nil, err
	}
	hosts[0].ports = arbiterPorts(members, arbiter.Facts)
	return append(machines, hosts...), nil
}

// forecast gives the nodes the facts that they will have when the machines are prepared.
func forecast(v *view.View, machines []*bareMachine) {
	for i := range v.Nodes {
		for _, m := range machines {
			if v.Nodes[i].Facts == m.facts {
				v.Nodes[i].Facts = m.equipment.Forecast(m.facts, m.packages)
			}
		}
	}
}

// arbiterPorts returns the port that the nodes must reach on the arbiter. They come from the
// networks that it shares with them, or else from any of their own.
func arbiterPorts(members []*node.Facts, arbiter *node.Facts) []node.Ports {
	var shared, all []netip.Prefix
	for _, f := range members {
		for _, p := range f.Addrs {
			network := p.Masked()
			if p.Addr().IsLoopback() || p.Addr().IsLinkLocalUnicast() || slices.Contains(all, network) {
				continue
			}
			all = append(all, network)
			if len(machine.InNetwork(arbiter, network)) > 0 {
				shared = append(shared, network)
			}
		}
	}
	if len(shared) > 0 {
		all = shared
	}
	var ports []node.Ports
	for _, network := range all {
		ports = append(ports, node.Ports{Network: network, Protocol: "tcp", From: node.QnetdPort, To: node.QnetdPort})
	}
	return ports
}

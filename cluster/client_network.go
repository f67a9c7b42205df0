package cluster

import (
	"cmp"
	"context"
	"time"

	"clusterctl/cluster/change/network"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
)

// defaultConfirm is the time after which a node rolls a new network back, if the request names none.
const defaultConfirm = 30 * time.Second

// ChangeNetwork adds, changes or removes an interface on the nodes. A Confirm of 0 means 30 seconds.
func (c *Client) ChangeNetwork(ctx context.Context, seeds []node.PlanNode, s network.Change) (*Task, error) {
	s.Confirm = cmp.Or(s.Confirm, defaultConfirm)
	return changeNetworks(ctx, c, seeds, s, network.PlanChange)
}

// ApplyNetwork makes the nodes use their staged interfaces file, or gives one node a new file.
// A Confirm of 0 means 30 seconds.
func (c *Client) ApplyNetwork(ctx context.Context, seeds []node.PlanNode, s network.File) (*Task, error) {
	s.Confirm = cmp.Or(s.Confirm, defaultConfirm)
	return changeNetworks(ctx, c, seeds, s, network.PlanFile)
}

// SetIPv6 turns IPv6 on or off on the nodes. A Confirm of 0 means 30 seconds.
func (c *Client) SetIPv6(ctx context.Context, seeds []node.PlanNode, s network.IPv6Change) (*Task, error) {
	s.Confirm = cmp.Or(s.Confirm, defaultConfirm)
	return changeNetworks(ctx, c, seeds, s, network.PlanIPv6)
}

// changeNetworks checks a request, reads the networks of the nodes, and carries out the plan for them.
func changeNetworks[S interface{ Check() error }](
	ctx context.Context, c *Client, seeds []node.PlanNode, s S, makePlan func(S, *view.View, []network.Host) (*node.Plan, error),
) (*Task, error) {
	if err := s.Check(); err != nil {
		return &Task{}, err
	}
	return c.changeDespiteSplitBrain(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
		return makePlan(s, v, network.ReadAll(ctx, v, nodes))
	})
}

// NetworkStatus has the networks of the nodes of a cluster.
type NetworkStatus struct {
	Nodes []network.Host // in the order of the nodelist
	view  *view.View
}

// Findings returns what is wrong with the networks. A node that was not read, or that has another
// program for its network, has one finding that says so.
func (s *NetworkStatus) Findings() []network.Finding { return network.Check(s.view, s.Nodes) }

// Networks reads the networks of the nodes.
func (c *Client) Networks(ctx context.Context, seeds []node.PlanNode) (s *NetworkStatus, err error) {
	err = c.read(ctx, seeds, askNodes, func(v *view.View, nodes map[string]node.Node) error {
		c.warnOfSplitBrain(v)
		s = &NetworkStatus{Nodes: network.ReadAll(ctx, v, nodes), view: v}
		return nil
	})
	return s, err
}

// Renumber gives nodes new IP addresses: on their interfaces, in corosync's links, in /etc/hosts and in Proxmox VE.
// It refuses what would break a resource, a mount, the next boot or the login, unless Client.Accept covers it.
// The notes of the plan name other places that have the old ones. AddressBook.NoteMoves follows the finished plan.
func (c *Client) Renumber(ctx context.Context, seeds []node.PlanNode, s network.Renumbering) (*Task, error) {
	if err := s.Check(); err != nil {
		return &Task{}, err
	}
	return c.Change(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
		facts, err := network.ReadRenumberFacts(ctx, s, v, nodes)
		if err != nil {
			return nil, err
		}
		return network.PlanRenumbering(s, v, facts, defaultConfirm)
	})
}

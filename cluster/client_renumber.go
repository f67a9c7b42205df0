package cluster

import (
	"context"

	"clusterctl/cluster/internal/change/network"
	"clusterctl/cluster/node"
)

// RenumberSpec is the request of Renumber. Its Moves are written as OLD=NEW, with two addresses or two networks.
type RenumberSpec = network.Renumbering

// Renumber gives nodes new IP addresses: on their interfaces, in corosync's links, in /etc/hosts and in Proxmox VE.
// It refuses what would break a resource, a mount, the next boot or the login, unless Client.Accept covers it.
// The notes of the plan name other places that have the old ones. AddressBook.NoteMoves follows the finished plan.
func (c *Client) Renumber(ctx context.Context, seeds []node.PlanNode, s RenumberSpec) (*Task, error) {
	if err := s.Check(); err != nil {
		return &Task{}, err
	}
	return c.Change(ctx, seeds, func(ctx context.Context, v *View, nodes map[string]node.Node) (*node.Plan, error) {
		facts, err := network.ReadRenumberFacts(ctx, s, v.inner(), nodes)
		if err != nil {
			return nil, err
		}
		return network.PlanRenumbering(s, v.inner(), facts, defaultConfirm, c.Accept...)
	})
}

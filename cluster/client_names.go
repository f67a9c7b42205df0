package cluster

import (
	"cmp"
	"context"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// readUnnamed returns the nodes that are only known by their address, and their facts.
func (c *Client) readUnnamed(ctx context.Context, specs []machine.NodeSpec) ([]machine.NodeSpec, []*node.Facts, error) {
	unnamed := lists.Filter(specs, machine.IsUnnamed)
	if len(unnamed) == 0 {
		return nil, nil, nil
	}

	end := c.start("identify " + problem.NamesOrCount(machine.NodeNames(unnamed)))
	m, err := c.readMachines(ctx, unnamed, nil)
	connect.CloseAll(m.Nodes)
	end(err)
	return unnamed, m.Facts, err
}

// nameMachines asks the machines that were given by their address for their names.
func (c *Client) nameMachines(ctx context.Context, specs []machine.NodeSpec) error {
	c.Connector.NameLocalMachine(specs)
	unnamed, facts, err := c.readUnnamed(ctx, specs)
	if err != nil {
		return err
	}

	ps := machine.OwnNames(unnamed, facts, nil, nil)
	copyNames(specs, unnamed)
	return ps.Err()
}

// nameMembers names the machines that were given by their address and are in the cluster of t already. A machine that
// merely has a member's host name stays unnamed.
func (c *Client) nameMembers(ctx context.Context, t *Task, specs []machine.NodeSpec) (err error) {
	var unnamed []machine.NodeSpec
	var facts []*node.Facts
	t.place.Briefly(func() { unnamed, facts, err = c.readUnnamed(ctx, specs) })
	if err != nil {
		return err
	}

	v := t.View
	for i, f := range facts {
		for _, n := range v.Nodes {
			isSameMachine := n.Conf != nil && v.HasLinkAddress(f, *n.Conf) && v.HasOwnFile(f)
			if isSameMachine {
				unnamed[i].Name = cmp.Or(n.Conf.Name, f.Hostname)
			}
		}
	}
	copyNames(specs, unnamed)
	return nil
}

// copyNames gives the unnamed nodes in specs the names that their copies have got.
func copyNames(specs, copies []machine.NodeSpec) {
	for _, named := range copies {
		for i, n := range specs {
			if machine.IsUnnamed(n) && n.Address == named.Address {
				specs[i].Name = named.Name
			}
		}
	}
}

// noteNewNames reports where the machines were reached, under the names that OwnNames has given them.
func (c *Client) noteNewNames(nodes map[string]node.Node) {
	for name, n := range nodes {
		c.noteReached(name, n.Address())
	}
}

// useOwnNames gives the requested nodes, and their connections, the names that the machines have for themselves.
func (c *Client) useOwnNames(t *Task, specs []machine.NodeSpec, nodes map[string]node.Node) error {
	if ps := machine.OwnNames(specs, t.Facts, nodes, t.View); len(ps) > 0 {
		return ps
	}
	c.noteNewNames(nodes)
	return nil
}

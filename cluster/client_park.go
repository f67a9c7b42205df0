package cluster

import (
	"context"
	"slices"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/internal/lists"
)

// Park takes nodes out of service for long: they are drained, lose their votes, and corosync does not start there any more.
// No other call connects to them, except Delete and Separate, and Start, which brings them back.
func (c *Client) Park(ctx context.Context, seeds []node.PlanNode, s planner.ParkSpec) (*Task, error) {
	return c.Change(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
		guests, err := guest.ReadInventory(ctx, v, nodes)
		if err != nil {
			return nil, err
		}
		p, err := planner.Park(s, v, guests)
		if err == nil && s.PowerOff {
			c.excuseOffNodes(ctx, v, p, v.ParkedNodes(s.Nodes), nodes)
		}
		return p, err
	})
}

// excuseOffNodes drops the warning that a parked node is not powered off, for the nodes that do not answer any more.
func (c *Client) excuseOffNodes(ctx context.Context, v *view.View, p *node.Plan, parked []*view.Node, nodes map[string]node.Node) {
	c.readParked(ctx, v, parked, nodes)
	off := lists.Filter(parked, func(n *view.Node) bool { return v.StateOf(n) == view.Unreachable })
	p.Notes = slices.DeleteFunc(p.Notes, func(note problem.Problem) bool {
		return note.Code == problem.CodeParked && view.IsAmong(off, note.Node)
	})
}

// parkedToStart returns the parked nodes that a start is about. Without names, that is this machine.
func parkedToStart(v *view.View, s planner.ServiceSpec) []*view.Node {
	if s.All {
		return nil
	}

	names := s.Nodes
	local := slices.IndexFunc(v.Parked, func(n view.Node) bool { return n.Local })
	if len(names) == 0 && local >= 0 {
		names = []string{v.Parked[local].Name}
	}
	return v.ParkedNodes(names)
}

// unpark is Start for parked nodes.
func (c *Client) unpark(ctx context.Context, t *Task, s planner.ServiceSpec, parked []*view.Node, nodes map[string]node.Node) error {
	c.readParked(ctx, t.View, parked, nodes)
	key, err := planner.UnparkKey(ctx, t.View, nodes)
	if err != nil {
		return err
	}

	if t.Plan, err = planner.Unpark(s, t.View, parked, key); err != nil {
		return err
	}
	for _, n := range parked {
		t.Facts = append(t.Facts, n.Facts)
	}

	if err := c.testReach(ctx, t, nodes); err != nil {
		return err
	}
	return c.checkAndExecute(ctx, t, nodes)
}

func (c *Client) readParked(ctx context.Context, v *view.View, parked []*view.Node, nodes map[string]node.Node) {
	if len(parked) > 0 {
		end := c.start("connect to " + problem.AndList(view.NamesOf(parked)))
		c.Connector.ReadParked(ctx, v, parked, nodes)
		end(nil) // the planner says what it means if one does not answer
	}
}

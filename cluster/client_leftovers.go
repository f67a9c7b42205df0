package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
)

// listLeftovers searches the nodes for what a finished plan has retired, and warns of each place that still has it.
func (c *Client) listLeftovers(ctx context.Context, p *node.Plan, nodes map[string]node.Node) {
	if len(p.Retires) == 0 {
		return
	}

	end := c.start("search for remaining references to " + problem.AndList(p.Retires))
	reached, dialed, failures := c.reachAllAfterChange(ctx, p, nodes)
	defer connect.CloseAll(dialed)

	from, to, isRename := p.RenamedNode()
	if n := reached[from]; isRename && n != nil {
		delete(reached, from)
		reached[to] = n
	}

	found := search.Run(ctx, p.Retires, reached)
	if isRename { // a fence device keeps the old name as the name of a plug
		found.Settings = slices.DeleteFunc(found.Settings, func(s search.Setting) bool {
			return s.Resource.Class == "stonith" && crm.NamesPlugs(s.Resource.Type, s.Name)
		})
	}
	maps.Copy(found.Failures, failures)
	end(nil)

	for _, leftover := range found.Leftovers() {
		c.warn(leftover)
	}
}

// reachAllAfterChange returns a connection or an error for each node of a finished plan.
// dialed has the connections that are new, which the caller closes.
func (c *Client) reachAllAfterChange(
	ctx context.Context, p *node.Plan, nodes map[string]node.Node,
) (reached, dialed map[string]node.Node, failures map[string]error) {
	targets := map[string]node.PlanNode{}
	for _, target := range p.Nodes {
		targets[target.Name] = target
	}

	reached = map[string]node.Node{}
	dialed = map[string]node.Node{}
	failures = map[string]error{}
	var mu sync.Mutex
	_ = node.Each(p.NodeNames(), func(name string) error { // the errors are in failures
		n, isNew, err := c.reachAfterChange(ctx, p, targets[name], nodes[name])

		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			failures[name] = err
			return nil
		}
		reached[name] = n
		if isNew {
			dialed[name] = n
		}
		return nil
	})
	return reached, dialed, failures
}

// reachAfterChange returns the connection with which a plan began if that still works, and otherwise a new one. old may be nil.
func (c *Client) reachAfterChange(
	ctx context.Context, p *node.Plan, target node.PlanNode, old node.Node,
) (n node.Node, isNew bool, err error) {
	if old != nil && !target.MovesTo.IsValid() {
		if _, err := old.Runtime(ctx); err == nil {
			return old, false, nil
		}
	}
	if n, err = c.Connector.Node(ctx, target.AfterChange()); err != nil {
		return nil, false, err
	}

	f, err := n.Facts(ctx, nil)
	if err == nil && !hasKeyOf(p, target.Name, f) {
		err = errors.New("a machine of another cluster has answered")
	}
	if err != nil {
		_ = n.Close()
		return nil, false, err
	}
	return n, true, nil
}

// hasKeyOf reports whether a machine has the authkey that a node had before a plan, or one that the plan has installed.
// The node's name and addresses prove nothing, because the plan has changed them.
func hasKeyOf(p *node.Plan, name string, f *node.Facts) bool {
	isItsKey := func(o op.Op) bool { return o.Installs(node.KeyPath) && o.Blob == f.Key.Hash }
	return f.Key.Hash == p.Seen[name].Key ||
		slices.ContainsFunc(p.StepActs(), func(a node.Act) bool { return slices.ContainsFunc(a.Ops, isItsKey) })
}

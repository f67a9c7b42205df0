package cluster

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"clusterctl/cluster/internal/access/connect"
	"clusterctl/cluster/internal/access/queue"
	"clusterctl/cluster/internal/change/invite"
	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// Add adds nodes to the cluster that the seeds belong to. The nodes of the request
// get the names that the machines have for themselves. With ifMissing, nodes that are
// in the cluster already are left as they are.
func (c *Client) Add(ctx context.Context, seeds []node.PlanNode, s AddSpec, ifMissing bool) (*Task, error) {
	return c.add(ctx, seeds, s, ifMissing, "")
}

// add is Add. invitation is the id of the one with which the machine comes, or "".
func (c *Client) add(ctx context.Context, seeds []node.PlanNode, s AddSpec, ifMissing bool, invitation string) (*Task, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.Connector.inner().NameLocalMachine(s.Nodes)
	c.Connector.inner().ExpectJoining(seeds, s.Nodes)
	var early func() (connect.Machines, error)
	if !ifMissing && c.LockTimeout <= 0 { // otherwise only the cluster can say which machines to connect to, and when
		early = c.lookInBackground(ctx, s)
	}
	typed := slices.Clone(s.Nodes)
	place := c.newPlace()
	self := c.executor()
	place.Leads = true
	command := problem.Command{Args: append([]string{"add"}, machine.NodeNames(s.Nodes)...)}
	place.Who = node.Holder{Command: command.String(), User: self.User, Host: self.Host}
	t, err := c.tryInTurn(ctx, place, seeds, func(t *Task, nodes map[string]node.Node) error {
		if early == nil {
			copy(s.Nodes, typed) // an earlier attempt may have renamed them
		}
		wanted, newMachines := s, early
		if ifMissing {
			if err := c.nameMembers(ctx, t, s.Nodes); err != nil {
				return err
			}
			missing, ps := s.Present(t.View)
			if wanted.Nodes = missing; len(ps) > 0 || len(missing) == 0 {
				return asError(ps)
			}
			defer copyNames(s.Nodes, missing)
		}
		if newMachines == nil {
			newMachines = c.lookInBackground(ctx, wanted)
		}
		if invitation != "" { // the machine has only one connection, which the next attempt needs too
			defer func() {
				queue.Unlock(ctx, nodes[wanted.Nodes[0].Name])
				delete(nodes, wanted.Nodes[0].Name)
			}()
		}
		if err := c.addMachines(ctx, t, wanted, nodes, newMachines); err != nil || !t.Done {
			return err
		}
		expectsOthers := c.LockTimeout > 0
		for _, p := range asWarnings(invite.Extend(ctx, t.View.inner(), machine.NodeNames(wanted.Nodes), nodes, invitation, expectsOthers)) {
			c.warn(p)
		}
		return nil
	})
	if t.View == nil && early != nil {
		cancel()
		m, _ := early()
		CloseAll(m.Nodes)
	}
	return t, err
}

// addMachines also puts the connections to the new machines into nodes.
func (c *Client) addMachines(
	ctx context.Context, t *Task, s AddSpec, nodes map[string]node.Node, newMachines func() (connect.Machines, error),
) error {
	end := c.start("connect to " + strings.Join(machine.NodeNames(s.Nodes), ", "))
	key, keyErr := planner.SharedKey(ctx, t.View.inner(), nodes)
	var m connect.Machines
	var err error
	t.place.Briefly(func() { m, err = newMachines() })
	defer func() { CloseAll(m.Nodes) }()
	if err != nil {
		err = m.FallBackToMembers(ctx, err, s.Nodes, s.Names(), t.View.inner(), nodes)
	}
	if err = cmp.Or(err, keyErr); err != nil {
		end(err)
		return err
	}
	end(nil)
	t.Facts = m.Facts
	if ps := OwnNames(s.Nodes, m.Facts, m.Nodes, t.View); len(ps) > 0 {
		return ps
	}
	c.noteNewNames(m.Nodes)
	for name, n := range m.Nodes {
		if listed := nodes[name]; listed != nil { // a node that returns was found in the nodelist, too
			_ = listed.Close()
		}
		nodes[name] = n
	}
	m.Nodes = nil // closed with the others
	handover, err := pacemaker.ReadHandover(ctx, t.View.inner(), t.Facts, nodes)
	if err != nil {
		return err
	}
	spec := planner.AddWithDatabases(planner.AddSpec(s), pve.ReadForJoin(ctx, t.View.inner(), t.Facts, nodes))
	return c.carryOutOn(ctx, t, s.Names(), nodes, func(facts []*node.Facts) (*node.Plan, error) {
		plan, err := planner.AddWith(spec, t.View.inner(), facts, key, handover)
		if err != nil {
			return nil, err
		}
		for i, n := range plan.Nodes {
			if slices.ContainsFunc(facts, func(f *node.Facts) bool { return f.Node == n.Name }) {
				plan.Nodes[i] = connect.WithReachedAddress(n, nodes[n.Name])
			}
		}
		return plan, nil
	})
}

// lookInBackground starts lookAtMachines for nodes that are to be added. The function
// that it returns waits for the result.
func (c *Client) lookInBackground(ctx context.Context, s AddSpec) func() (connect.Machines, error) {
	var m connect.Machines
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		m, err = c.lookAtMachines(ctx, s.Nodes, s.Names())
	}()
	return func() (connect.Machines, error) {
		<-done
		return m, err
	}
}

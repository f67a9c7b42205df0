package cluster

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"clusterctl/cluster/internal/access/connect"
	"clusterctl/cluster/internal/change/invite"
	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/change/prepare"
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
	return c.queueAdd(ctx, seeds, s, ifMissing, func(ctx context.Context, r *addRun) error {
		return r.run(ctx)
	})
}

// addRun is one attempt to add nodes.
type addRun struct {
	taskRun
	spec       AddSpec
	ifMissing  bool
	invitation string // the id of the invitation with which the machine joins, or ""

	missing  []NodeSpec       // with ifMissing: copies of the requested nodes that are not members yet
	pending  pendingMachines  // nil until connecting has begun
	machines connect.Machines // the new machines; their connections move to nodes once they are named
	key      []byte
	makePlan nodePlanner
}

func (r *addRun) run(ctx context.Context) error {
	requested := r.spec.Nodes
	defer func() {
		CloseAll(r.machines.Nodes)
		copyNames(requested, r.missing)
	}()

	return runPhases(ctx,
		r.skipMembers,
		r.connect,
		r.useOwnNames,
		r.readWorkloads,
		r.plan,
		r.testReach,
		r.check,
		r.approve,
		r.execute, // rolls back if a step fails
		r.extendInvitations,
	)
}

// skipMembers drops the requested nodes that are in the cluster already, if ifMissing is set.
func (r *addRun) skipMembers(ctx context.Context) error {
	if !r.ifMissing {
		return nil
	}
	if err := r.client.nameMembers(ctx, r.task, r.spec.Nodes); err != nil {
		return err
	}

	missing, ps := r.spec.Present(r.task.View)
	if len(ps) > 0 {
		return ps
	}
	if len(missing) == 0 {
		return errEndOfTask
	}

	r.missing = missing
	r.spec.Nodes = missing
	return nil
}

// connect reads the new machines, and meanwhile fetches the cluster's key from the members.
func (r *addRun) connect(ctx context.Context) error {
	if r.pending == nil {
		r.pending = r.client.readInBackground(ctx, r.spec)
	}

	end := r.client.start("connect to " + strings.Join(machine.NodeNames(r.spec.Nodes), ", "))
	v := r.task.View.inner()
	key, keyErr := planner.SharedKey(ctx, v, r.nodes)

	var err error
	r.task.place.Briefly(func() { r.machines, err = r.pending() })
	if err != nil {
		err = r.machines.FallBackToMembers(ctx, err, r.spec.Nodes, r.spec.Names(), v, r.nodes)
	}
	err = cmp.Or(err, keyErr)
	end(err)
	if err != nil {
		return err
	}

	r.key = key
	r.task.Facts = r.machines.Facts
	return nil
}

// useOwnNames names the new machines, and puts their connections beside those of the members.
func (r *addRun) useOwnNames(context.Context) error {
	if err := r.client.useOwnNames(r.task, r.spec.Nodes, r.machines.Nodes); err != nil {
		return err
	}

	for name, n := range r.machines.Nodes {
		if listed := r.nodes[name]; listed != nil { // a reinstalled node was also found through the nodelist
			_ = listed.Close()
		}
		r.nodes[name] = n
	}
	r.machines.Nodes = nil // they are now closed with the members
	return nil
}

// readWorkloads reads what Pacemaker and Proxmox VE need for the new nodes, and binds the planner to it.
func (r *addRun) readWorkloads(ctx context.Context) error {
	v := r.task.View.inner()
	handover, err := pacemaker.ReadHandover(ctx, v, r.task.Facts, r.nodes)
	if err != nil {
		return err
	}
	databases := pve.ReadForJoin(ctx, v, r.task.Facts, r.nodes)
	spec := planner.AddWithDatabases(planner.AddSpec(r.spec), databases)

	r.makePlan = func(facts []*node.Facts) (*node.Plan, error) {
		plan, err := planner.AddWith(spec, v, facts, r.key, handover)
		if err != nil {
			return nil, err
		}
		r.recordAddresses(plan, facts)
		return plan, nil
	}
	return nil
}

// recordAddresses records in the plan where the new machines were reached.
func (r *addRun) recordAddresses(plan *node.Plan, newMachines []*node.Facts) {
	for i, n := range plan.Nodes {
		isNew := slices.ContainsFunc(newMachines, func(f *node.Facts) bool { return f.Node == n.Name })
		if isNew {
			plan.Nodes[i] = connect.WithReachedAddress(n, r.nodes[n.Name])
		}
	}
}

func (r *addRun) plan(ctx context.Context) error {
	hosts := r.spec.Names()
	machines := prepare.ForCorosync(r.task.Facts, r.nodes)
	if r.client.PrepareFirst {
		if err := machines.FollowMembers(ctx, r.task.View.inner(), r.nodes); err != nil {
			return err
		}
	}
	return r.planNewNodes(ctx, machines, hosts, r.makePlan)
}

// extendInvitations extends the cluster's open invitations to the new members. A failure is only a warning.
func (r *addRun) extendInvitations(ctx context.Context) error {
	if !r.task.Done {
		return nil
	}

	added := machine.NodeNames(r.spec.Nodes)
	expectsOthers := r.client.LockTimeout > 0
	err := invite.Extend(ctx, r.task.View.inner(), added, r.nodes, r.invitation, expectsOthers)
	for _, p := range asWarnings(err) {
		r.client.warn(p)
	}
	return nil
}

// queueAdd calls try for each attempt to add nodes. Runs of add that start together plan one after the other.
func (c *Client) queueAdd(
	ctx context.Context, seeds []node.PlanNode, s AddSpec, ifMissing bool, try func(context.Context, *addRun) error,
) (*Task, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	c.Connector.inner().NameLocalMachine(s.Nodes)
	c.Connector.inner().ExpectJoining(seeds, s.Nodes)

	// To save time, connect to the new machines while the cluster is being read. With ifMissing or a queue, only
	// the cluster can say which machines to connect to, and when.
	var early pendingMachines
	if !ifMissing && c.LockTimeout <= 0 {
		early = c.readInBackground(ctx, s)
	}

	typed := slices.Clone(s.Nodes)
	command := problem.Command{Args: append([]string{"add"}, machine.NodeNames(s.Nodes)...)}
	q := queueSpec{seeds: seeds, place: c.newLeadingPlace(command)}
	t, err := c.queued(ctx, q, func(t *Task, nodes map[string]node.Node) error {
		if early == nil {
			copy(s.Nodes, typed) // an earlier attempt may have renamed them
		}
		r := &addRun{taskRun: taskRun{client: c, task: t, nodes: nodes}, spec: s, ifMissing: ifMissing, pending: early}
		return try(ctx, r)
	})

	if t.View == nil && early != nil { // no attempt has taken over the connections
		cancel()
		m, _ := early()
		CloseAll(m.Nodes)
	}
	return t, err
}

// pendingMachines waits for the result of readInBackground.
type pendingMachines func() (connect.Machines, error)

// readInBackground starts readMachines for the nodes that are to be added.
func (c *Client) readInBackground(ctx context.Context, s AddSpec) pendingMachines {
	var m connect.Machines
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		m, err = c.readMachines(ctx, s.Nodes, s.Names())
	}()

	return func() (connect.Machines, error) {
		<-done
		return m, err
	}
}

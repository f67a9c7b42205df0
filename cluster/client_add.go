package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/invite"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/prepare"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/internal/howto"
)

// Add adds nodes to the cluster that the seeds belong to. The nodes of the request
// get the names that the machines have for themselves. With ifMissing, nodes that are
// in the cluster already are left as they are.
func (c *Client) Add(ctx context.Context, seeds []node.PlanNode, s planner.AddSpec, ifMissing bool) (*Task, error) {
	ctx, request := c.beginAdd(ctx, seeds, s, ifMissing)
	defer request.end()

	// queued reads the cluster and makes an attempt. It makes another one only if a concurrent run got in the way.
	return c.queued(ctx, request.queue, func(t *Task, nodes map[string]node.Node) error {
		return request.newRun(t, nodes).run(ctx)
	})
}

// addRun is one attempt to add nodes.
type addRun struct {
	taskRun
	spec       planner.AddSpec
	ifMissing  bool
	invitation string // the id of the invitation with which the machine joins, or ""

	missing  []machine.NodeSpec // with ifMissing: copies of the requested nodes that are not members yet
	pending  pendingMachines    // nil until connecting has begun
	machines connect.Machines   // the new machines; their connections move to nodes once they are named

	// What the planner needs besides the facts.
	key      []byte
	handover pacemaker.Handover

	keyRefusal problem.Problems // why there is no key; it is reported with the planner's refusals
}

// run goes through the phases of add. Those from testReach to execute are shared with other tasks, in client_run.go.
func (r *addRun) run(ctx context.Context) error {
	requested := r.spec.Nodes
	defer func() {
		connect.CloseAll(r.machines.Nodes)
		copyNames(requested, r.missing)
	}()

	return runPhases(ctx,
		r.skipMembers,
		r.connect,
		r.useOwnNames,
		r.readWorkloads,
		r.plan,
		r.checkSSHPorts,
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
	v := r.task.View
	key, keyErr := planner.SharedKey(ctx, v, r.nodes)

	var err error
	r.task.place.Briefly(func() { r.machines, err = r.pending() })
	if err != nil {
		err = r.machines.FallBackToMembers(ctx, err, r.spec.Nodes, r.spec.Names(), v, r.nodes)
	}
	if refusal, isRefusal := errors.AsType[problem.Problems](keyErr); isRefusal {
		r.keyRefusal, keyErr = refusal, nil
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

// readWorkloads reads what Pacemaker and Proxmox VE need for the new nodes.
func (r *addRun) readWorkloads(ctx context.Context) (err error) {
	v := r.task.View
	r.handover, err = pacemaker.ReadHandover(ctx, v, r.task.Facts, r.nodes)
	if err != nil {
		return err
	}

	r.spec.Databases = transfer.ReadForJoin(ctx, v, r.task.Facts, r.nodes)
	return nil
}

// plan stores the result of makePlan in the task.
func (r *addRun) plan(ctx context.Context) error {
	hosts := r.spec.Names()
	machines := prepare.ForCorosync(r.task.Facts, r.nodes)
	if r.client.PrepareFirst {
		if err := machines.FollowMembers(ctx, r.task.View, r.nodes); err != nil {
			return err
		}
	}
	return r.planNewNodes(ctx, machines, hosts, r.makePlan)
}

// makePlan calls the planner, and records in the plan where the new machines were reached.
func (r *addRun) makePlan(newMachines []*node.Facts) (*node.Plan, error) {
	plan, err := planner.Add(r.spec, r.task.View, newMachines, r.key, r.handover)
	if len(r.keyRefusal) > 0 {
		return nil, withKeyRefusal(problem.ProblemsOf(err), r.keyRefusal)
	}
	if err != nil {
		return nil, err
	}

	for i, n := range plan.Nodes {
		isNew := slices.ContainsFunc(newMachines, func(f *node.Facts) bool { return f.Node == n.Name })
		if isNew {
			plan.Nodes[i] = connect.WithReachedAddress(n, r.nodes[n.Name])
		}
	}
	return plan, nil
}

// withKeyRefusal returns the planner's refusals, and those for want of a key that they do not explain.
func withKeyRefusal(refusals, ofKey problem.Problems) problem.Problems {
	isExplained := refusals.HasCode(problem.CodeNotQuorate, "") || refusals.HasCode(problem.CodeKeyDrift, "")
	if isExplained && ofKey.HasCode(problem.CodeKeyDrift, "") {
		return refusals
	}
	return slices.Concat(ofKey, refusals)
}

// extendInvitations extends the cluster's open invitations to the new members. A failure is only a warning.
func (r *addRun) extendInvitations(ctx context.Context) error {
	if !r.task.Done {
		return nil
	}

	added := machine.NodeNames(r.spec.Nodes)
	expectsOthers := r.client.LockTimeout > 0
	err := invite.Extend(ctx, r.task.View, added, r.nodes, r.invitation, expectsOthers)
	for _, p := range asNotes(err, problem.Harmless("the nodes are added, and the invitations still work on the earlier members")) {
		r.client.warn(p)
	}
	return nil
}

// addRequest is what all attempts of one add share.
type addRequest struct {
	client    *Client
	spec      planner.AddSpec
	ifMissing bool
	typed     []machine.NodeSpec // spec.Nodes before any attempt has renamed them
	queue     queueSpec          // runs of add that start together plan one after the other

	early      pendingMachines // nil unless connecting has begun before the first attempt
	hasAttempt bool            // an attempt has taken over the early connections
	cancel     context.CancelFunc
}

// beginAdd returns the request, and the context for its attempts. The caller must end the request.
func (c *Client) beginAdd(
	ctx context.Context, seeds []node.PlanNode, s planner.AddSpec, ifMissing bool,
) (context.Context, *addRequest) {
	ctx, cancel := context.WithCancel(ctx)
	request := &addRequest{client: c, spec: s, ifMissing: ifMissing, cancel: cancel}

	c.Connector.NameLocalMachine(s.Nodes)
	c.Connector.ExpectJoining(seeds, s.Nodes)

	// To save time, connect to the new machines while the cluster is being read. With ifMissing or a queue, only
	// the cluster can say which machines to connect to, and when.
	if !ifMissing && c.LockTimeout <= 0 {
		request.early = c.readInBackground(ctx, s)
	}

	request.typed = slices.Clone(s.Nodes)
	command := howto.CommandLine{Args: append([]string{"add"}, machine.NodeNames(s.Nodes)...)}
	request.queue = queueSpec{seeds: seeds, place: c.newLeadingPlace(command)}
	return ctx, request
}

// newRun returns the next attempt. t has the cluster, and nodes the connections to it.
func (a *addRequest) newRun(t *Task, nodes map[string]node.Node) *addRun {
	a.hasAttempt = true
	if a.early == nil {
		copy(a.spec.Nodes, a.typed) // an earlier attempt may have renamed them
	}

	return &addRun{
		taskRun:   taskRun{client: a.client, task: t, nodes: nodes},
		spec:      a.spec,
		ifMissing: a.ifMissing,
		pending:   a.early,
	}
}

// end cancels the request's context, and closes the early connections if no attempt has used them.
func (a *addRequest) end() {
	a.cancel()
	if a.early != nil && !a.hasAttempt {
		m, _ := a.early()
		connect.CloseAll(m.Nodes)
	}
}

// pendingMachines waits for the result of readInBackground.
type pendingMachines func() (connect.Machines, error)

// readInBackground starts readMachines for the nodes that are to be added.
func (c *Client) readInBackground(ctx context.Context, s planner.AddSpec) pendingMachines {
	var m connect.Machines
	var err error
	var reading sync.WaitGroup
	reading.Go(func() { m, err = c.readMachines(ctx, s.Nodes, s.Names()) })

	return func() (connect.Machines, error) {
		reading.Wait()
		return m, err
	}
}

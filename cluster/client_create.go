package cluster

import (
	"cmp"
	"context"
	"slices"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/local"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/prepare"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/transfer"
)

// Create creates a cluster. The nodes of the request get the names that the machines
// have for themselves. An empty LinkMode, TwoNode, CryptoCipher or CryptoHash means
// passive, auto, aes256 or sha256.
func (c *Client) Create(ctx context.Context, s planner.CreateSpec) (*Task, error) {
	s.LinkMode = cmp.Or(s.LinkMode, "passive")
	s.TwoNode = cmp.Or(s.TwoNode, "auto")
	s.CryptoCipher = cmp.Or(s.CryptoCipher, "aes256")
	s.CryptoHash = cmp.Or(s.CryptoHash, "sha256")

	c.Connector.NameLocalMachine(s.Nodes)
	typed := slices.Clone(s.Nodes)
	q := queueSpec{seeds: machine.Targets(typed), place: c.newPlace(c.readEachMachine), mode: waitOnly}
	return c.queued(ctx, q, func(t *Task, _ map[string]node.Node) error {
		copy(s.Nodes, typed) // an earlier attempt may have renamed them
		r := &createRun{taskRun: taskRun{client: c, task: t}, spec: s, key: local.NewUsualKey()}
		return r.run(ctx)
	})
}

// createRun is one attempt to create a cluster.
type createRun struct {
	taskRun
	spec    planner.CreateSpec
	targets []node.PlanNode // how the machines are reached, by the names that were typed
	key     []byte
}

func (r *createRun) run(ctx context.Context) error {
	defer func() { connect.CloseAll(r.nodes) }()

	return runPhases(ctx,
		r.connect,
		r.useOwnNames,
		r.skipIfPresent,
		r.readWorkloads,
		r.plan,
		r.checkSSHPorts,
		r.testReach,
		r.check,
		r.approve,
		r.execute, // rolls back if a step fails
	)
}

func (r *createRun) connect(ctx context.Context) (err error) {
	r.nodes, err = r.client.connectToMachines(ctx, r.task, r.spec.Nodes, r.spec.Names())
	return err
}

func (r *createRun) useOwnNames(context.Context) error {
	r.targets = machine.Targets(r.spec.Nodes)
	return r.client.useOwnNames(r.task, r.spec.Nodes, r.nodes)
}

// skipIfPresent ends the task if IfMissing is set and the cluster exists as requested.
func (r *createRun) skipIfPresent(context.Context) error {
	if !r.spec.IfMissing {
		return nil
	}

	isPresent, ps := r.spec.Present(r.task.Facts)
	if len(ps) > 0 {
		return ps
	}
	if isPresent {
		return errEndOfTask
	}
	return nil
}

// readWorkloads reads the Proxmox VE databases of the machines.
func (r *createRun) readWorkloads(ctx context.Context) error {
	r.spec.Databases = transfer.ReadForJoin(ctx, nil, r.task.Facts, r.nodes)
	return nil
}

func (r *createRun) plan(ctx context.Context) error {
	machines := prepare.ForCorosync(r.task.Facts, r.nodes)
	if r.spec.Pacemaker {
		machines.NeedPacemaker()
	}
	return r.planNewNodes(ctx, machines, r.spec.Names(), r.makePlan)
}

// makePlan calls the planner, and records in the plan where each machine was reached.
func (r *createRun) makePlan(facts []*node.Facts) (*node.Plan, error) {
	plan, err := planner.Create(r.spec, facts, r.key)
	if err != nil {
		return nil, err
	}

	for i, n := range r.spec.Nodes {
		r.targets[i].Name = n.Name
		plan.Nodes = append(plan.Nodes, connect.WithReachedAddress(r.targets[i], r.nodes[n.Name]))
	}
	return plan, nil
}

// Package apply makes the plans that turn a cluster into what a cluster file says. Each is made from a
// forecast of the cluster that the one before it will leave. It only reads from machines.
package apply

import (
	"context"
	"maps"
	"slices"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/local"
	"clusterctl/cluster/assess/preflight"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/prepare"
	"clusterctl/cluster/change/rehearsal"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// Request is what apply was asked for, and how it reaches the nodes.
type Request struct {
	File         *desired.File
	Options      desired.Options
	CheckOnly    bool     // only compare: make no plans
	PrepareFirst bool     // plans begin with the packages and ports that they need
	Accept       []string // the words of --accept

	Connector *connect.Connector
	Reading   func(what string) (end func(error)) // reports a step
	Reached   func(name, address string)          // is called with the address at which a node has answered
}

// Result is what Forecast has found. After an error, it has what was known until then.
type Result struct {
	File        *desired.File // that of the request, with the quorum device that the cluster keeps
	Differences []desired.Difference
	Plans       []*Plan // in the order in which they run
	Diff        string  // of corosync.conf, from before the first plan to after the last
	Warnings    problem.Problems
}

// Plan is the forecast for one step, with what is needed to plan it again.
type Plan struct {
	Step    desired.Step
	Plan    *node.Plan
	Outline desired.Outline // what the plan for the real cluster must keep to
	View    *view.View      // the cluster before it; nil: there is none
	Facts   []*node.Facts   // of the machines that become nodes
	Seeds   []node.PlanNode // the members that answer before it

	Create planner.CreateSpec // the request, if the step creates the cluster
	Add    planner.AddSpec    // the request, if the step adds nodes
}

// forecaster is the state of one Forecast.
type forecaster struct {
	Request

	found     *view.View           // the cluster as it is; nil: there is none
	view      *view.View           // the cluster after the plans so far
	nodes     map[string]node.Node // the connections to members and newcomers
	newcomers []*node.Facts        // in the order of the file; nil: they were not asked yet
	key       []byte               // the key after the plans so far; nil: they do not change it
}

// Forecast compares the cluster with the file, and makes the plans. Without seeds, the nodes of the file are the seeds.
func Forecast(ctx context.Context, seeds []node.PlanNode, r Request) (*Result, error) {
	f := &forecaster{Request: r}
	defer func() { connect.CloseAll(f.nodes) }()
	a := &Result{}
	end := f.Reading("compare the cluster with the file")
	err := f.findCluster(ctx, seeds)
	if err == nil {
		err = context.Cause(ctx) // nodes that missed the deadline would look offline
	}
	if err == nil && f.view != nil {
		err = f.resolveNames(ctx)
	}
	if err == nil && f.view != nil {
		err = f.keepDeviceAddress(ctx)
	}
	if end(err); err != nil {
		return a, err
	}
	f.found = f.view
	c, err := desired.Compare(f.File, f.view, f.Options)
	a.Differences, a.Warnings = c.Differences, c.Kept
	if f.view != nil && (f.CheckOnly || len(c.Steps) == 0) { // otherwise the planners report this
		a.Warnings = append(a.Warnings, desired.Uncertainties(f.view)...)
	}
	switch {
	case f.CheckOnly && f.view != nil && !problem.ProblemsOf(err).Has(problem.Usage): // other refusals come with a difference
		a.Differences = append(a.Differences, desired.AsDifferences(f.File.Drift(f.view))...)
		return a, nil
	case f.CheckOnly || err != nil:
		return a, err
	case len(c.Steps) == 0:
		return a, f.withUsableAdvice(ctx, f.File.Drift(f.view).Err())
	}
	f.File = f.File.KeepingDevice(f.view)
	a.File = f.File
	if a.Plans, err = f.planAll(ctx); err == nil && len(a.Plans) > 0 {
		a.Diff = confDiff(f.found, f.view)
	}
	return a, f.withUsableAdvice(ctx, err)
}

// withUsableAdvice plans the advice of a refusal for the cluster as it is, and not as it was forecast.
func (f *forecaster) withUsableAdvice(ctx context.Context, err error) error {
	if f.found == nil {
		return err
	}
	return rehearsal.NewChecker(f.found, f.nodes).WithUsableAdvice(ctx, err)
}

// maxRepeats is how often one step may be needed. Settings are changed again after a new quorum device.
const maxRepeats = 3

// planAll plans until the forecast is what the file says.
func (f *forecaster) planAll(ctx context.Context) ([]*Plan, error) {
	var plans []*Plan
	repeats := map[string]int{}
	for {
		c, err := desired.Compare(f.File, f.view, f.Options)
		if err != nil || len(c.Steps) == 0 {
			return plans, err
		}
		p, err := f.planNext(ctx, c)
		if err != nil {
			return nil, err
		}
		if repeats[p.Step.What]++; repeats[p.Step.What] > maxRepeats || len(p.Plan.Steps) == 0 {
			return nil, problem.Refusal(problem.CodeDifferent, "", howto.Step("Check the file for conflicting settings"),
				"the plan to %s would not bring the cluster in line with the file: %s", p.Step.What, c.Differences[0].Words)
		}
		if len(plans) == 0 { // the later ones are checked when their turn has come
			if err := preflight.Check(ctx, p.Plan, p.View, p.Facts, f.nodes); err != nil {
				return nil, err
			}
		}
		plans = append(plans, p)
		f.advance(p)
	}
}

// planNext plans the first step that its planner accepts. If there is none, it returns all refusals.
func (f *forecaster) planNext(ctx context.Context, c *desired.Comparison) (*Plan, error) {
	var refusals problem.Problems
	for _, s := range c.Steps {
		if len(s.Newcomers) > 0 && f.newcomers == nil {
			if err := f.connectNewcomers(ctx, s.Newcomers); err != nil {
				return nil, err
			}
		}
		p := &Plan{Step: s, View: f.view, Seeds: reachedMembers(f.view)}
		err := f.plan(ctx, p, c)
		if err == nil {
			err = verdict.Enforce(ctx, f.view, p.Plan, f.nodes, risk.NewAccepted(f.Accept...), func(string) {})
		}
		if err == nil {
			if s.Delete.Offline {
				p.Plan.Notes.AddHarm(problem.SecondQuorum, problem.CodeOffline, s.Delete.Nodes, "",
					howto.Step("Make sure that each of these nodes is powered off"),
					"%s cannot be reached, and may still be running when removed", problem.NamesOrCount(s.Delete.Nodes))
			}
			p.Plan.Notes, p.Outline = withFlagsExplained(p.Plan.Notes, s), desired.OutlineOf(p.Plan, f.view)
			return p, nil
		}
		if ctx.Err() != nil {
			return nil, err
		}
		for _, refusal := range withFlagsExplained(problem.ProblemsOf(err), s) {
			isSame := func(r problem.Problem) bool { return r.Node == refusal.Node && r.Message == refusal.Message }
			if !slices.ContainsFunc(refusals, isSame) {
				refusals = append(refusals, refusal)
			}
		}
	}
	return nil, refusals
}

// plan calls the planner of a step.
func (f *forecaster) plan(ctx context.Context, p *Plan, c *desired.Comparison) (err error) {
	switch s := p.Step; s.Kind {
	case desired.Create:
		err = f.planCreate(ctx, p)
	case desired.AddNodes:
		err = f.planAdd(ctx, p, c)
	case desired.RemoveNodes:
		p.Plan, err = f.planDelete(ctx, s.Delete)
	case desired.AddLink:
		p.Plan, err = planner.AddLink(s.Link, f.view)
	case desired.SetLink:
		p.Plan, err = planner.SetLink(s.Link, f.view)
	case desired.RemoveLink:
		p.Plan, err = planner.RemoveLink(s.Link, f.view)
	case desired.SetConf:
		s.Conf.FirstKey = local.KeyOrNew(s.Conf.FirstKey)
		p.Plan, err = planner.Conf(s.Conf, f.view)
	case desired.AddDevice:
		p.Plan, err = f.planDevice(ctx, s.Device)
	case desired.RemoveDevice:
		p.Plan, err = planner.RemoveDevice(false, f.view)
	}
	return err
}

// advance makes the view the forecast for after a plan.
func (f *forecaster) advance(p *Plan) {
	before := f.view
	f.view = view.After(before, p.Plan, p.Facts)
	for _, n := range f.view.Nodes {
		if n.Facts == nil {
			continue
		}
		if key, isNew := p.Plan.Blobs[n.Facts.Key.Hash]; isNew {
			f.key = key
		}
		if before != nil && f.nodes[n.Name] == nil { // it has got a name
			old := before.ByID(n.Conf.ID).Name
			f.nodes[n.Name] = f.nodes[old]
			delete(f.nodes, old)
		}
	}
}

// connectNewcomers connects to the machines that become nodes.
func (f *forecaster) connectNewcomers(ctx context.Context, newcomers []desired.Node) error {
	specs := desired.Specs(newcomers)
	if f.view != nil {
		f.Connector.ExpectJoining(nil, specs)
	}
	end := f.Reading("connect to " + problem.NamesOrCount(machine.NodeNames(specs)))
	m, err := f.Connector.ReadMachines(ctx, machine.Targets(specs), planner.CreateSpec{Nodes: specs}.Names(), f.Reached)
	if end(err); err == nil {
		if ps := machine.OwnNames(specs, m.Facts, m.Nodes, f.view); len(ps) > 0 {
			err = ps
		}
	}
	if f.nodes == nil {
		f.nodes = map[string]node.Node{}
	}
	for name, n := range m.Nodes {
		if seed := f.nodes[name]; seed != nil {
			_ = seed.Close()
		}
		f.nodes[name] = n
	}
	f.newcomers = m.Facts
	return err
}

// withOwnNames returns the nodes of a request under the names that the machines have for themselves.
func (f *forecaster) withOwnNames(specs []machine.NodeSpec) []machine.NodeSpec {
	specs = slices.Clone(specs)
	for i := range specs {
		specs[i].Name = f.newcomers[i].Node
	}
	return specs
}

func (f *forecaster) planCreate(ctx context.Context, p *Plan) (err error) {
	key := local.NewUsualKey()
	p.Create = f.File.CreateSpec(f.newcomers)
	s := p.Create
	s.Databases = transfer.ReadForJoin(ctx, nil, f.newcomers, f.nodes)
	s.Nodes = f.withOwnNames(s.Nodes)
	planFor := func(facts []*node.Facts) (*node.Plan, error) { return planner.Create(s, facts, key) }
	if err := f.planJoining(ctx, p, planFor); err != nil {
		return err
	}
	for i, target := range machine.Targets(p.Create.Nodes) {
		target.Name = s.Nodes[i].Name
		p.Plan.Nodes = append(p.Plan.Nodes, connect.WithReachedAddress(target, f.nodes[target.Name]))
	}
	return nil
}

func (f *forecaster) planAdd(ctx context.Context, p *Plan, c *desired.Comparison) (err error) {
	key := f.key
	if key == nil {
		if key, err = planner.SharedKey(ctx, f.view, f.nodes); err != nil {
			return err
		}
	}
	if p.Add, err = c.AddSpec(p.Step.Newcomers, f.newcomers); err != nil {
		return err
	}
	s := p.Add
	s.Databases = transfer.ReadForJoin(ctx, f.view, f.newcomers, f.nodes)
	s.Nodes = f.withOwnNames(s.Nodes)
	handover, err := pacemaker.ReadHandover(ctx, f.view, f.newcomers, f.nodes)
	if err != nil {
		return err
	}
	planFor := func(facts []*node.Facts) (*node.Plan, error) { return planner.Add(s, f.view, facts, key, handover) }
	if err := f.planJoining(ctx, p, planFor); err != nil {
		return err
	}
	for i, n := range p.Plan.Nodes {
		if slices.Contains(machine.NodeNames(s.Nodes), n.Name) {
			p.Plan.Nodes[i] = connect.WithReachedAddress(n, f.nodes[n.Name])
		}
	}
	return nil
}

func (f *forecaster) planDelete(ctx context.Context, s planner.DeleteSpec) (plan *node.Plan, err error) {
	s.NewKey = local.NewUsualKey()
	if plan, err = planner.Delete(s, f.view); err == nil {
		companion.WarnOfRemoval(ctx, &plan.Notes, f.view, f.nodes, s.Nodes)
	}
	return plan, err
}

// planJoining makes the plan by which the newcomers become nodes. With PrepareFirst, it is made as
// if their packages were installed, and begins with the steps for that.
func (f *forecaster) planJoining(ctx context.Context, p *Plan, makePlan func([]*node.Facts) (*node.Plan, error)) (err error) {
	planFor := func(facts []*node.Facts) (*node.Plan, error) {
		p.Facts = facts
		return makePlan(facts)
	}
	if !f.PrepareFirst {
		p.Plan, err = planFor(f.newcomers)
		return err
	}
	bare := prepare.ForCorosync(f.newcomers, f.nodes)
	if err := bare.FollowMembers(ctx, f.view, f.nodes); err != nil {
		return err
	}
	if err := bare.Read(ctx); err != nil {
		return err
	}
	preparation, plan, err := bare.PlanBefore(planFor)
	if err == nil {
		p.Plan = preparation.ShowIn(plan)
	}
	return err
}

// planDevice asks the arbiter and the nodes, and plans the quorum device.
func (f *forecaster) planDevice(ctx context.Context, s planner.DeviceSpec) (*node.Plan, error) {
	host, arbiter, err := f.Connector.OpenArbiter(ctx, s.Host)
	if err != nil {
		return nil, err
	}
	defer func() { _ = host.Close() }()
	// The daemons of a device that an earlier plan removes are still connected.
	maps.DeleteFunc(arbiter.Clusters[f.File.Cluster], func(_ node.ID, c node.ArbiterClient) bool { return isNodeOf(f.found, c) })
	members := connect.ReadDeviceMembers(ctx, f.view, f.nodes, s.Address, planner.QnetdPort(f.view))
	if !f.PrepareFirst {
		return planner.AddDevice(s, f.view, arbiter, members)
	}
	bare := prepare.ForDevice(f.view, f.nodes, arbiter.Facts, host)
	if err := bare.Read(ctx); err != nil {
		return nil, err
	}
	preparation, err := bare.PlanDevice(f.view, arbiter, members)
	if err != nil {
		return nil, err
	}
	plan, err := planner.AddDevice(s, f.view, arbiter, members)
	if err != nil {
		return nil, err
	}
	return preparation.ShowIn(plan), nil
}

// confDiff returns the diff between the clusters before and after all plans. before may be nil.
func confDiff(before, after *view.View) string {
	if before == nil {
		return corosyncconf.UnifiedDiff("/dev/null", node.ConfPath, nil, after.Conf.Bytes())
	}
	return corosyncconf.UnifiedDiff(node.ConfPath, node.ConfPath+".new", before.Conf.Bytes(), after.Conf.Bytes())
}

package cluster

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/internal/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// PrepareSpec is everything that prepare was asked for.
type PrepareSpec struct {
	Nodes []NodeSpec
	Links []LinkSpec // the networks in which a firewall has to let corosync's packets through
}

// Prepare makes machines fit to be nodes: corosync is installed, and its ports are open in
// the firewall that is active. What is there already is left as it is.
func (c *Client) Prepare(ctx context.Context, s PrepareSpec) (*Task, error) {
	t := &Task{}
	end := c.start("connect to " + problem.NamesOrCount(machine.NodeNames(s.Nodes)))
	m, err := c.lookAtMachines(ctx, s.Nodes, CreateSpec{Nodes: s.Nodes, Links: s.Links}.Names())
	defer func() { CloseAll(m.nodes) }()
	end(err)
	if err != nil {
		return t, err
	}
	t.Facts = m.facts
	if ps := OwnNames(s.Nodes, m.facts, m.nodes, nil); len(ps) > 0 {
		return t, ps
	}
	machines, err := c.lookAtEquipment(ctx, m.facts, m.nodes, "corosync")
	if err != nil {
		return t, err
	}
	var ps problem.Problems
	nodes := make([]corosyncconf.Node, len(machines))
	for i, m := range machines {
		nodes[i].Name = m.facts.Node
		if m.equipment.HasFirewall() { // its addresses do not matter otherwise
			nodes[i].Addrs = machine.PickAddresses(s.Nodes[i], &ps, s.Links, m.facts, t.Facts)
		}
		noteLeftovers(&ps, m.facts)
	}
	for i := range machines {
		machines[i].ports = ringPorts(corosyncconf.Config{Nodes: nodes}, machines[i].facts)
	}
	p, err := planPreparation(machines)
	if ps = append(ps, problem.ProblemsOf(err)...); ps.Err() != nil {
		return t, ps.Err()
	}
	p.notes = append(p.notes, ps...)
	t.Plan = p.showIn(&node.Plan{})
	if isApproved, err := c.approve(ctx, t); err != nil || !isApproved || !p.isNeeded() {
		return t, err
	}
	err = c.runChange(func() error { return p.run(ctx, c.reporter()) })
	t.Done = err == nil
	return t, err
}

// noteLeftovers names what an earlier cluster has left on a machine.
func noteLeftovers(ps *problem.Problems, f *node.Facts) {
	own, live := planner.ClusterOf(f)
	const remedy = "create and add refuse the machine, unless --force tells them to set the files aside"
	switch {
	case live > 0: // it is in use
	case own != "" || f.Conf.IsOfCluster():
		ps.Warn(problem.CodeOtherCluster, f.Node, remedy, "it still has the %s of cluster %s", node.ConfPath, cmp.Or(own, "without a name"))
	case f.Key.Exists:
		ps.Warn(problem.CodeKeyExists, f.Node, remedy, "it still has a cluster's key, %s", node.KeyPath)
	}
}

// lookAtEquipment asks machines what they have, all at once. packages are what they need.
func (c *Client) lookAtEquipment(ctx context.Context, facts []*node.Facts, nodes map[string]node.Node, packages ...string) ([]*bareMachine, error) {
	end := c.start("look at packages and firewalls")
	machines := make([]*bareMachine, len(facts))
	for i, f := range facts {
		machines[i] = &bareMachine{node: nodes[f.Node], facts: f, packages: packages}
	}
	err := node.Each(machines, func(m *bareMachine) (err error) {
		m.equipment, err = node.PreparedMachineOf(m.node).Equipment(ctx, packages)
		return node.WrapError(m.facts.Node, err)
	})
	end(err)
	return machines, err
}

// ringPorts returns the ports that the other nodes must reach on a machine. The network of a
// link may have more nodes one day, and a link may be added. So the whole network may reach
// the ports of all links.
func ringPorts(conf corosyncconf.Config, f *node.Facts) []node.Ports {
	var all []node.Ports
	add := func(network netip.Prefix, link int) {
		from, to := node.PortsToOpen(node.LinkPort(conf, link))
		p := node.Ports{Network: network, Protocol: "udp", From: from - 1, To: to} // udpu also uses the port below
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	i := slices.IndexFunc(conf.Nodes, func(n corosyncconf.Node) bool { return n.Name == f.Node })
	if i < 0 {
		return nil
	}
	for _, link := range slices.Sorted(maps.Keys(conf.Nodes[i].Addrs)) {
		var own netip.Prefix
		for _, p := range f.Addrs {
			if f.IsRingAddress(conf.Nodes[i].Addrs[link], p.Addr()) && !p.IsSingleIP() {
				own = p.Masked()
				add(own, link)
			}
		}
		for _, n := range conf.Nodes { // those in networks of their own
			if a, err := netip.ParseAddr(n.Addrs[link]); err == nil && n.Name != f.Node && !own.Contains(a) {
				add(netip.PrefixFrom(a, a.BitLen()), link)
			}
		}
	}
	return all
}

// plannedConf returns the corosync.conf that the plan ends with.
func plannedConf(p *node.Plan) corosyncconf.Config {
	var conf corosyncconf.Config
	for _, s := range p.Steps {
		for _, op := range s.Do.Ops {
			if op.Path != node.ConfPath || p.Blobs[op.Blob] == nil {
				continue
			}
			if f, err := corosyncconf.Parse(node.ConfPath, p.Blobs[op.Blob]); err == nil {
				conf = f.Config()
			}
		}
	}
	return conf
}

// carryOutOn makes the plan by which machines become nodes, and carries it out. With
// PrepareFirst, the machines are prepared before that. The plan that is approved is then a
// forecast. It is made again when the machines are ready.
func (c *Client) carryOutOn(
	ctx context.Context, t *Task, hosts []string, nodes map[string]node.Node, makePlan func([]*node.Facts) (*node.Plan, error),
) (err error) {
	var p *preparation
	if c.PrepareFirst {
		p, err = c.forecast(ctx, t, nodes, makePlan)
	} else {
		t.Plan, err = makePlan(t.Facts)
	}
	if err != nil {
		return err
	}
	if !p.isNeeded() {
		if p != nil { // it may have warnings
			t.Plan = p.showIn(t.Plan)
		}
		if err := c.testReach(ctx, t, nodes); err != nil {
			return err
		}
		return c.carryOut(ctx, t, nodes)
	}
	return c.carryOutPrepared(ctx, t, p, nodes, func() error {
		names := make([]string, len(t.Facts))
		for i, f := range t.Facts {
			names[i] = f.Node
		}
		if t.Facts, err = AllFacts(ctx, nodes, names, hosts); err != nil {
			return err
		}
		if t.Plan, err = makePlan(t.Facts); err != nil {
			return err
		}
		known := len(t.Plan.Notes)
		err = c.testReach(ctx, t, nodes)
		for _, note := range t.Plan.Notes[known:] {
			c.warn(note)
		}
		return err
	})
}

// forecast plans how machines are prepared, and what comes after that.
func (c *Client) forecast(
	ctx context.Context, t *Task, nodes map[string]node.Node, makePlan func([]*node.Facts) (*node.Plan, error),
) (*preparation, error) {
	machines, err := c.lookAtEquipment(ctx, t.Facts, nodes, "corosync")
	if err != nil {
		return nil, err
	}
	if _, err := planPreparation(machines); err != nil { // there is nothing to forecast
		return nil, err
	}
	facts := make([]*node.Facts, len(machines))
	for i, m := range machines {
		facts[i] = m.equipment.Forecast(m.facts, m.packages)
	}
	if t.Plan, err = makePlan(facts); err != nil {
		return nil, err
	}
	conf := plannedConf(t.Plan)
	for i := range machines {
		machines[i].ports = ringPorts(conf, machines[i].facts)
	}
	return planPreparation(machines)
}

// carryOutPrepared carries out a plan if it is approved, after the machines were prepared for
// it. planAgain makes the plan from what the machines are then. If the plan fails, the ports
// are closed again, unless someone still has to finish or undo it.
func (c *Client) carryOutPrepared(ctx context.Context, t *Task, p *preparation, nodes map[string]node.Node, planAgain func() error) error {
	if err := t.Preflight(ctx, nodes); err != nil {
		return err
	}
	t.Plan = p.showIn(t.Plan)
	if isApproved, err := c.approve(ctx, t); err != nil || !isApproved {
		return err
	}
	command := t.Plan.Command
	if err := c.runChange(func() error { return p.run(ctx, c.reporter()) }); err != nil {
		return err
	}
	err := planAgain()
	if err == nil {
		t.Plan.Command = command
		err = c.execute(ctx, t, nodes)
	}
	if _, isOpen := errors.AsType[*operation.UnfinishedOpError](err); err == nil || isOpen {
		return err
	}
	return c.runChange(func() error { return p.undo(ctx, len(p.stages), err) })
}

package cluster

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/local"
	"clusterctl/cluster/change/backup"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/prepare"
	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Backup returns all that makes the cluster of the seeds as a tar archive, and warnings of what that lacks. It changes nothing.
// The archive has keys and passwords in clear: encrypt it before you store it.
func (c *Client) Backup(ctx context.Context, seeds []node.PlanNode) (archive []byte, warnings problem.Problems, err error) {
	t := &Task{}
	nodes, err := c.readCluster(ctx, t, seeds)
	if err != nil {
		return nil, nil, err
	}
	defer connect.CloseAll(nodes)
	c.warnOfSplitBrain(t.View)

	end := c.start("read the cluster's files")
	archive, warnings, err = backup.Take(ctx, t.View, nodes)
	end(err)
	c.reportUndone(warnings)
	return archive, warnings, err
}

// RestoreSpec is everything that restore was asked for.
type RestoreSpec struct {
	Archive []byte             // as Backup returns it
	Nodes   []machine.NodeSpec // those of the old cluster that get a machine; none: all
	NewKey  []byte             // the new authkey; empty: a random one
}

// Restore builds the cluster of a backup on fresh machines. It refuses while a node of the old cluster answers. Resources and
// guests stay stopped: the notes of the plan that have the code CodeAfterRestore say how to start them.
func (c *Client) Restore(ctx context.Context, s RestoreSpec) (*Task, error) {
	t := &Task{}
	a, err := backupfile.Parse(s.Archive)
	if err != nil {
		return t, problem.Refusal(problem.CodeBadBackup, "", howto.None, "cannot read the backup: %v", err)
	}

	if err := c.nameMachines(ctx, s.Nodes); err != nil {
		return t, err
	}
	r, err := planner.NewRestoring(a, s.Nodes)
	if err != nil {
		return t, err
	}
	r.Key = local.KeyOrNew(s.NewKey)

	targets := machine.Targets(r.Nodes)
	var saved []backupfile.Node
	for i, n := range r.Nodes {
		saved = append(saved, a.NodeByID(n.ID))
		if n.SSH == "" && len(n.Links) == 0 {
			targets[i].Addresses = append(targets[i].Addresses, lists.Without(oldAddresses(saved[i]), []string{n.Name})...)
		}
	}

	q := queueSpec{seeds: targets, place: c.newPlace(c.readEachMachine), mode: waitOnly}
	return c.queued(ctx, q, func(t *Task, _ map[string]node.Node) error {
		again := *r // an attempt fills it in
		return c.restore(ctx, t, &again, saved, targets)
	})
}

// restore builds the cluster on the targets. saved has what the backup knows of each.
func (c *Client) restore(
	ctx context.Context, t *Task, r *planner.Restoring, saved []backupfile.Node, targets []node.PlanNode,
) error {
	hosts := planner.CreateSpec{Nodes: r.Nodes}.Names()

	end := c.start("connect to " + problem.NamesOrCount(machine.NodeNames(r.Nodes)))
	m, err := c.Connector.ReadMachines(ctx, targets, hosts, c.noteReached)
	nodes := m.Nodes
	defer connect.CloseAll(nodes)
	t.Facts = m.Facts
	end(err)
	if err != nil {
		return err
	}

	if err := c.checkOldNodesGone(ctx, r, t.Facts, nodes); err != nil {
		return err
	}
	if host, hasDevice := r.ArbiterHost(); hasDevice {
		r.Arbiter, err = c.Connector.ReadArbiter(ctx, host)
		isArbiterGone := err != nil && ctx.Err() == nil && isUnreachable(err)
		if err != nil && !isArbiterGone {
			return err
		}
	}

	if r.Handover, err = pacemaker.ReadSavedHandover(ctx, r.Backup, saved, t.Facts, nodes); err != nil {
		return err
	}
	r.Databases = transfer.ReadForRestore(ctx, r.Backup, t.Facts, nodes)

	machines := prepare.ForCorosync(t.Facts, nodes)
	machines.FollowBackup(r.Backup, r.HasArbiter())
	makePlan := func(facts []*node.Facts) (*node.Plan, error) {
		plan, err := r.Restore(facts)
		if err != nil {
			return nil, err
		}
		for _, target := range targets {
			plan.Nodes = append(plan.Nodes, connect.WithReachedAddress(target, nodes[target.Name]))
		}
		return plan, nil
	}

	run := &taskRun{client: c, task: t, nodes: nodes}
	if err := run.planNewNodes(ctx, machines, hosts, makePlan); err != nil {
		return err
	}
	return runPhases(ctx, run.testReach, run.check, run.approve, run.execute)
}

// oldAddresses returns where a node of a backup was reached, and then its addresses on the links.
func oldAddresses(n backupfile.Node) []string {
	addresses := slices.Clone(n.SSH)
	for _, link := range slices.Sorted(maps.Keys(n.Links)) {
		if n.Links[link].IsValid() {
			addresses = lists.AppendNew(addresses, n.Links[link].Addr().String())
		}
	}
	return addresses
}

// isUnreachable reports whether err says that nothing answers at an address.
func isUnreachable(err error) bool { return problem.ProblemsOf(err)[0].Code == problem.CodeUnreachable }

// checkOldNodesGone dials the old nodes at those of their addresses that do not lead to the new machines, and refuses if one
// answers. A machine that does not let clusterctl in may be any machine, so that is only a warning.
func (c *Client) checkOldNodesGone(
	ctx context.Context, r *planner.Restoring, machines []*node.Facts, nodes map[string]node.Node,
) error {
	leadsToNewMachine := func(address string) bool {
		addr, _ := netip.ParseAddr(node.HostOf(address)) // no machine has the zero value
		return slices.ContainsFunc(machines, func(f *node.Facts) bool {
			if nodes[f.Node].Address() == address {
				return true
			}
			return !addr.IsLoopback() && node.HasAddress(f, addr)
		})
	}

	var old []node.PlanNode
	for _, n := range r.Backup.Nodes {
		for _, address := range slices.DeleteFunc(oldAddresses(n), leadsToNewMachine) {
			old = append(old, node.PlanNode{Name: n.Name, Addresses: []string{address}})
		}
	}
	for _, n := range view.ParkedIn(r.Backup.Conf) { // it may have returned since the backup
		for _, address := range slices.DeleteFunc(view.MemberTarget(n.Node).Addresses, leadsToNewMachine) {
			old = append(old, node.PlanNode{Name: n.Label(), Addresses: []string{address}})
		}
	}

	end := c.start("check that the old cluster's nodes are offline")
	err := node.Each(old, func(target node.PlanNode) error { return c.checkOldAddress(ctx, r, target) })
	end(err)
	return err
}

// checkOldAddress refuses the restore if a node of the old cluster answers at the address of the target.
func (c *Client) checkOldAddress(ctx context.Context, r *planner.Restoring, target node.PlanNode) error {
	var f *node.Facts
	n, err := c.Connector.Node(ctx, target)
	if err == nil {
		defer n.Close()
		f, err = n.Facts(ctx, nil)
	}

	var ps problem.Problems
	switch {
	case err == nil && !f.IsParked:
		r.CheckNotOld(&ps, f)
	case err != nil && !isUnreachable(err) && !r.Backup.Conf.Config().Totem.Encrypted():
		ps.Add(problem.CodeExists, target.Name, howto.Step("Power off that machine, or make sure that clusterctl can log in to it"),
			"a machine that could not be identified responds at the node's old address %s, and no authkey would keep it out", target.Addresses[0])
	case err != nil && !isUnreachable(err):
		ps.AddNote(problem.Harmless("the restored cluster has a new key, and starts no resource, guest or job"),
			problem.CodeExists, target.Name, howto.Step("Make sure that the old node is powered off"),
			"a machine responds at the node's old address %s, but could not be identified", target.Addresses[0])
		c.warn(ps[0])
	}
	return ps.Err()
}

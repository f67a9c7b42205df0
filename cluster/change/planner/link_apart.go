package planner

import (
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// A change of addresses often comes after the network has changed. By then the nodes
// concerned are cut off from the others, and only this change brings them back. There are
// two cases.
//
// The cluster has quorum without these nodes. Then corosync is stopped on them, the members
// change the link as if the nodes were down, and the nodes are started with the new file.
//
// No node has quorum any more. Then there is nothing to keep running: corosync is stopped
// on all nodes, and started on all of them with the new file.

// linkPlanner plans a change of a link in the cluster that a View shows. The steps in first come
// before the change itself.
type linkPlanner func(s LinkChange, v *view.View, first []node.Step) (*node.Plan, error)

// planReunion calls plan for a change of addresses. Nodes that are cut off because of their
// old addresses are stopped before the change, and started after it.
func planReunion(s LinkChange, v *view.View, plan linkPlanner) (*node.Plan, error) {
	v = v.WithNodeIDs()
	apart := separatedBy(v, s)
	if len(apart) == 0 {
		return plan(s, v, nil)
	}

	stop := risk.Stop{Purpose: risk.Rejoin, Nodes: apart, Options: risk.Options{NoOutage: s.NoOutage}}
	back := &node.Postcondition{Members: v.RunningMembers(nil), Quorate: true, Deadline: view.FormTime(len(v.Names()))}
	steps := outofservice.For(v, outofservice.Request{Stop: stop, ID: "apart", Back: back})
	p, err := plan(s, withStopped(v, apart), steps.Down())
	if err != nil {
		return nil, err
	}

	s.checkKeepableApart(&p.Notes, v, apart)
	verdict.Add(&p.Notes, v, p, stop)
	if err := p.Notes.Err(); err != nil {
		return nil, err
	}

	p.RecordPreconditions(v.ReachedFacts()...)
	expectCommonFile(v, p)
	p.Steps = append(p.Steps, steps.Up()...)
	return p, nil
}

// checkKeepableApart refuses to keep resources during the restart of nodes that are cut off. Maintenance
// mode would be set on only one side of the split.
func (s LinkChange) checkKeepableApart(ps *problem.Problems, v *view.View, restarted []string) {
	if s.KeepResources && len(pacemaker.RunningOn(v, restarted)) > 0 {
		ps.Add(problem.CodeResource, "", howto.Step("Omit --keep-resources"),
			"cannot keep Pacemaker resources running while the cluster is partitioned")
	}
}

// separatedBy lists the nodes whose corosync runs apart from the cluster and which get
// another address by s. The list is empty unless s gives every separated node a new
// address.
func separatedBy(v *view.View, s LinkChange) []string {
	stays := quorateBefore(v, s)
	if len(stays) != 1 {
		return nil
	}

	var separatedNodes []string
	for _, p := range view.Partitions(v) {
		if slices.Equal(p.IDs, stays[0].IDs) {
			continue
		}
		if !isMoveOfAll(v, s, p) {
			return nil
		}
		separatedNodes = append(separatedNodes, view.NamesOf(p.Seen)...)
	}
	return separatedNodes
}

// quorateBefore returns the partitions that have quorum and keep it while s is carried out.
//
// Usually that is one partition or none. But in a two_node cluster each half has quorum.
// Then the half stays in which some node keeps its address. If both halves have such a
// node, both are returned.
func quorateBefore(v *view.View, s LinkChange) []*view.Partition {
	all := lists.Filter(view.Partitions(v), (*view.Partition).IsQuorate)
	stay := lists.Filter(all, func(p *view.Partition) bool { return !isMoveOfAll(v, s, p) })
	if len(all) > 1 && len(stay) > 0 {
		return stay
	}
	return all[:min(1, len(all))]
}

// isMoveOfAll reports whether s gives every node of a partition another address.
func isMoveOfAll(v *view.View, s LinkChange, p *view.Partition) bool {
	for _, n := range p.Seen {
		if !getsOtherAddress(v, s, n) {
			return false
		}
	}
	return true
}

// getsOtherAddress reports whether s gives a node another address.
func getsOtherAddress(v *view.View, s LinkChange, n *view.Node) bool {
	if n.Conf == nil {
		return false
	}

	old := n.Conf.Addrs[s.Number]
	for name, addr := range s.Addrs {
		i := v.FindNode(name)
		if i >= 0 && &v.Nodes[i] == n {
			return addr != old
		}
	}

	if !s.picksAddresses() || n.Facts == nil {
		return false
	}
	return !slices.ContainsFunc(machine.OnLink(n.Facts, s.linkSpec()), func(a netip.Addr) bool {
		return a.String() == old
	})
}

// withStopped returns the View as it will be once corosync is stopped on the named nodes.
func withStopped(v *view.View, names []string) *view.View {
	return withFacts(v, names, func(f *node.Facts) {
		f.Runtime = nil
		f.Units["corosync"] = node.Unit{Loaded: true, Enabled: f.Units["corosync"].Enabled, Active: "inactive"}
	})
}

// withFacts returns a copy of the View in which change was applied to the Facts of the
// named nodes.
func withFacts(v *view.View, names []string, change func(*node.Facts)) *view.View {
	changed := &view.View{Conf: v.Conf, Nodes: slices.Clone(v.Nodes)}
	for i := range changed.Nodes {
		n := &changed.Nodes[i]
		if n.Facts == nil || !slices.Contains(names, n.Name) {
			continue
		}
		f := *n.Facts
		f.Units = maps.Clone(f.Units)
		change(&f)
		n.Facts = &f
	}
	return changed
}

// planRebuild plans a new configuration for a cluster without quorum. corosync is stopped
// on the nodes where it runs, and started on all nodes that were reached.
func (r *rollout) planRebuild(what string, conf *corosyncconf.File) error {
	found := r.view
	r.view, r.members = withAllRunning(found, conf.Config())
	if err := r.planFullRestart(what, conf, true); err != nil {
		return err
	}
	start := risk.Stop{Purpose: risk.Start, Nodes: node.MemberNames(r.members)}
	// for what did not run before
	up := outofservice.For(found, outofservice.Request{Stop: start, Back: &node.Postcondition{Quorate: true}})
	r.addSteps(slices.Concat(up.StartServices, up.StartHA)...)
	return nil
}

// withAllRunning returns the View as if corosync ran on every node that was reached, and
// lists these nodes. If they alone have quorum when they start with conf, the View leaves
// out the nodes that were not reached.
func withAllRunning(v *view.View, conf corosyncconf.Config) (*view.View, []node.Member) {
	var members []node.Member
	var stopped []string
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		members = append(members, node.Member{Name: n.Name, ID: n.Conf.ID})
		if !view.IsActive(&n) {
			stopped = append(stopped, n.Name)
		}
	}

	running := withFacts(v, stopped, func(f *node.Facts) { f.Runtime = &node.Runtime{} })
	if !conf.Quorum.WaitForAll && view.TallyWith(conf, members).Quorate {
		running.Nodes = slices.DeleteFunc(running.Nodes, func(n view.Node) bool { return n.Facts == nil })
	}
	return running, members
}

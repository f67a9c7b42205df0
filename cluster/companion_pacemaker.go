package cluster

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// pacemaker runs services on the cluster. It stops before corosync, and starts after it.
type pacemaker struct{ noMoments }

func (pacemaker) units(*View) []string { return []string{"pacemaker"} }

// checkFencing also refuses a stop in order: pacemaker fences a node on which a resource does
// not stop.
func (pacemaker) checkFencing(ps *Problems, _ *View, n *ViewNode, _ bool) {
	const remedy = "stop pacemaker there first, and see its resources move away: systemctl stop pacemaker"
	switch {
	case n.Facts.Fencing == FencingOn:
		ps.Add(CodeFence, n.Name, remedy, "pacemaker runs there with fencing enabled")
	case n.Facts.Fencing == FencingUnknown:
		ps.Add(CodeFence, n.Name, remedy, "pacemaker runs there and does not say whether fencing is enabled (crm_attribute -n stonith-enabled)")
	case n.Facts.Maintenance:
		ps.Warn(CodeUnmanaged, n.Name, "crm_mon shows them", "pacemaker is in maintenance mode: what resources it has there keep running without it")
	}
}

// aroundStop stops pacemaker where it runs, and starts it again. If an undo cannot start it
// again, the undo continues. The start has no undo: where an undo stops corosync again,
// pacemaker stops before it.
func (pacemaker) aroundStop(v *View, s serviceStop) (before, after []Step) {
	nodes := slices.DeleteFunc(slices.Clone(s.nodes), func(name string) bool { return !v.node(name).Facts.Units["pacemaker"].Running() })
	if len(nodes) == 0 {
		return nil, nil
	}
	if s.id == "" {
		return []Step{unitStep("pacemaker", OpStop, "pacemaker", nodes)}, nil
	}
	stop, start := unitStep("unpace-"+s.id, OpStop, "pacemaker", nodes), unitStep("pace-"+s.id, OpStart, "pacemaker", nodes)
	stop.Undo[0].Soft = true
	start.Undo = nil
	return []Step{stop}, []Step{start}
}

// afterStart starts pacemaker where it starts at boot, and on all nodes if it runs on any.
func (pacemaker) afterStart(v *View, nodes, _ []string, _ bool) []Step {
	anywhere := slices.ContainsFunc(v.ReachedFacts(), func(f *Facts) bool { return f.Units["pacemaker"].Running() })
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(name string) bool {
		u := v.node(name).Facts.Units["pacemaker"]
		return u.Running() || !u.Enabled && (!anywhere || !u.Loaded)
	})
	if len(nodes) == 0 {
		return nil
	}
	return []Step{unitStep("pacemaker", OpStart, "pacemaker", nodes)}
}

// beforeJoin has pacemaker start without a configuration on new nodes. When nodes meet, the
// configuration that was changed most often replaces all others.
func (pacemaker) beforeJoin(ps *Problems, j *joining) []Step {
	var nodes []string
	for _, f := range j.facts {
		if f.CIB {
			nodes = append(nodes, f.Node)
			ps.Warn(CodeOtherCluster, f.Node, "", "the configuration of pacemaker there is set aside as %s.bak", CIBPath)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return []Step{{
		ID: "cib", What: "set pacemaker's configuration on " + problem.AndList(nodes) + " aside", Class: ClassSwitch,
		Do:   node.ActOn(nodes, node.MoveAside(CIBPath)),
		Undo: []Act{node.ActOn(nodes, node.RestoreFile(CIBPath))},
	}}
}

// afterJoin starts pacemaker on the new nodes if the members run it. In a new cluster it
// starts again where it ran before.
func (pacemaker) afterJoin(ps *Problems, j *joining) []Step {
	var nodes []string
	if j.members == nil {
		for _, f := range j.facts {
			if f.Units["pacemaker"].Running() {
				nodes = append(nodes, f.Node)
			}
		}
		if len(nodes) == 0 {
			return nil
		}
		return []Step{{
			ID: "pacemaker", What: "start pacemaker again on " + problem.AndList(nodes), Class: ClassStart,
			Do:   node.ActOn(nodes, node.StartUnit("pacemaker")),
			Undo: []Act{node.ActOn(nodes, node.StopUnit("pacemaker"))},
		}}
	}
	if len(pacemakerMembers(j.members, nil)) == 0 {
		return nil
	}
	for _, f := range j.facts {
		if !f.Units["pacemaker"].Loaded {
			ps.Warn(CodeNotInstalled, f.Node, "install it: "+installHint(f.OS, "pacemaker"), "the members run pacemaker, which is not installed there")
			continue
		}
		nodes = append(nodes, f.Node)
	}
	if len(nodes) == 0 {
		return nil
	}
	start := Step{
		ID: "pacemaker", What: "start pacemaker on " + problem.AndList(nodes), Class: ClassStart,
		Do:   node.ActOn(nodes, node.EnableUnit("pacemaker"), node.StartUnit("pacemaker")),
		Undo: []Act{node.ActOn(nodes, node.StopUnit("pacemaker"), node.ResetBoot("pacemaker"))},
	}
	if j.wait {
		start.What += " and see " + singularOrPlural(len(nodes), "it", "them") + " join"
		start.Do.Ops = append(start.Do.Ops, Op{Kind: OpOnline})
	}
	return []Step{start}
}

// StillJoining returns the nodes on which pacemaker joins the others on its own when an add
// is done: see AddSpec.Wait.
func StillJoining(p *Plan) []string {
	for _, s := range p.Steps {
		if s.ID == "pacemaker" && !s.Do.HasOp(OpOnline) {
			return s.Do.Nodes
		}
	}
	return nil
}

// pacemakerMembers lists the members that run pacemaker, except the nodes that are gone.
func pacemakerMembers(v *View, gone []corosyncconf.Node) []string {
	var names []string
	for _, n := range v.Nodes {
		if n.Conf != nil && n.isActive() && n.Facts.Units["pacemaker"].Running() && !hasNodeID(gone, n.Conf.ID) {
			names = append(names, n.Name)
		}
	}
	return names
}

// forgetInPacemaker makes pacemaker forget nodes. It has to do so on every node where it runs,
// because some of its daemons remember nodes for themselves.
func forgetInPacemaker(v *View, gone []corosyncconf.Node) []Step {
	with := pacemakerMembers(v, gone)
	if len(with) == 0 {
		return nil
	}
	forget := Act{Nodes: with, Soft: true}
	for _, n := range gone {
		forget.Ops = append(forget.Ops, node.ForgetNode(n.Label(), n.ID))
	}
	return []Step{{ID: "forget", What: "have pacemaker forget " + problem.AndList(namesOf(gone)) + " (cannot be undone)", Class: ClassPrepare, Do: forget}}
}

func (pacemaker) separateNode(_ *View, n *ViewNode) (s separation) {
	if n.Facts != nil && n.Facts.CIB {
		s.paths = []string{CIBPath}
	}
	if n.Facts != nil && n.Facts.Units["pacemaker"].Loaded {
		s.leftToDo = []string{"services that pacemaker ran there are stopped: enable with systemctl what it is to run by itself; pacemaker's configuration is " + CIBPath + ".bak"}
	}
	return s
}

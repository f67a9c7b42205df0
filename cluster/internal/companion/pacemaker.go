package companion

import (
	"slices"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// pacemaker runs services on the cluster. It stops before corosync, and starts after it.
type pacemaker struct{ noMoments }

func (pacemaker) units(*view.View) []string { return []string{"pacemaker"} }

func runsPacemaker(f *node.Facts) bool { return f.Units["pacemaker"].Running() }

// withPacemaker returns those of the nodes on which pacemaker runs.
func withPacemaker(v *view.View, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return !runsPacemaker(v.Node(name).Facts) })
}

// AroundStop stops pacemaker where it runs, and starts it again. If its state can be read, it is
// idle after each of both. If an undo cannot start it again, the undo continues. The start has no
// undo: where an undo stops corosync again, pacemaker stops before it.
func (pacemaker) aroundStop(v *view.View, s CorosyncStop) (before, after []node.Step) {
	nodes := withPacemaker(v, s.Nodes)
	if len(nodes) == 0 {
		return nil, nil
	}
	const moved = "wait until pacemaker is idle on the other nodes"
	if s.ID == "" {
		stop := view.UnitStep("pacemaker", node.OpStop, "pacemaker", nodes)
		stop.Undo = aroundRevival(v, stop.Undo[0])
		return view.InPhase(stop.What, append([]node.Step{stop}, idleSteps(v, "moved", moved, nodes)...)...), nil
	}
	stop, start := view.UnitStep("unpace-"+s.ID, node.OpStop, "pacemaker", nodes), view.UnitStep("pace-"+s.ID, node.OpStart, "pacemaker", nodes)
	stop.Undo[0].Soft = true
	stop.Undo, start.Undo = aroundRevival(v, stop.Undo[0]), nil
	before, after = append([]node.Step{stop}, idleSteps(v, "moved-"+s.ID, moved, nodes)...), []node.Step{start}
	if PacemakerContact(v) != nil {
		after = append(after, JoinStep(v, "joined-"+s.ID, nodes))
	}
	return view.InPhase(stop.What, before...), view.InPhase(start.What, after...)
}

// BeforeLeaving returns the steps that move the resources away from nodes, before anything else is
// changed for their removal. If one of them is fenced at that, there is nothing to roll back.
func BeforeLeaving(v *view.View, nodes []string) []node.Step {
	if PacemakerContact(v) == nil {
		return nil
	}
	before, _ := pacemaker{}.aroundStop(v, CorosyncStop{Nodes: nodes, ID: "leaving"})
	return before
}

func (pacemaker) afterStart(v *view.View, s CorosyncStart) (steps, soft []node.Step) {
	nodes := pacemakerStarts(v, s.Nodes)
	if len(nodes) == 0 {
		return nil, nil
	}
	return []node.Step{s.unitStep("pacemaker", "pacemaker", nodes)}, nil
}

// pacemakerStarts returns those of the nodes on which pacemaker starts with corosync: where it starts
// at boot, and on all if the cluster has it. pcs enables nothing at boot, so a CIB counts too,
// unless other members run without pacemaker.
func pacemakerStarts(v *view.View, nodes []string) []string {
	facts := v.ReachedFacts()
	runsBeside := func(n view.Node) bool { return view.IsActive(&n) && !slices.Contains(nodes, n.Name) }
	hasCIB := slices.ContainsFunc(facts, func(f *node.Facts) bool { return f.CIB })
	isUsed := slices.ContainsFunc(facts, runsPacemaker) || hasCIB && !slices.ContainsFunc(v.Nodes, runsBeside)
	return slices.DeleteFunc(slices.Clone(nodes), func(name string) bool {
		u := v.Node(name).Facts.Units["pacemaker"]
		isWanted := u.Enabled || u.Active == "failed" || isUsed && u.Loaded
		return u.Running() || !isWanted
	})
}

// pacemakerMembers lists the members that run pacemaker, except the nodes that are gone.
func pacemakerMembers(v *view.View, gone []corosyncconf.Node) []string {
	var names []string
	for _, n := range v.Nodes {
		if n.Conf != nil && view.IsActive(&n) && n.Facts.Units["pacemaker"].Running() && !view.HasNodeID(gone, n.Conf.ID) {
			names = append(names, n.Name)
		}
	}
	return names
}

// ForgetInPacemaker makes pacemaker forget nodes. It has to do so on every node where it runs,
// because some of its daemons remember nodes for themselves.
func ForgetInPacemaker(v *view.View, gone []corosyncconf.Node) []node.Step {
	with := pacemakerMembers(v, gone)
	if len(with) == 0 {
		return nil
	}
	forget := node.Act{Nodes: with, Soft: true}
	for _, n := range gone {
		forget.Ops = append(forget.Ops, node.ForgetNode(n.Label(), n.ID))
	}
	return []node.Step{{
		ID: "forget", What: "have pacemaker forget " + problem.AndList(view.LabelsOf(gone)) + " (cannot be undone)",
		Class: node.ClassPrepare, Do: forget,
	}}
}

func (pacemaker) separateNode(_ *view.View, n *view.Node) (s separation) {
	if n.Facts != nil && n.Facts.CIB {
		s.Paths = []string{node.CIBPath}
	}
	if n.Facts != nil && n.Facts.Units["pacemaker"].Loaded {
		s.LeftToDo = []string{"services that pacemaker ran there are stopped: enable with systemctl what it is to run by itself; pacemaker's configuration is " +
			node.CIBPath + ".bak"}
	}
	return s
}

package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// DestroySpec is what destroy was asked for.
type DestroySpec struct {
	Name    string // must be the name of the cluster
	Offline bool   // nodes that do not answer are dead, and are skipped
}

// destroyStepID names the step of Destroy that takes the nodes apart.
const destroyStepID = "destroy"

// standaloneStepID names the step in which nodes of Proxmox VE give up what belongs to the others.
const standaloneStepID = "own-guests"

// Destroy plans that a cluster is taken apart. Every node ends as after Separate. The error, if
// any, is Problems.
//
// The cluster need not run, have quorum or have equal files. Each step is done on all nodes before
// the next begins: what needs quorum to stop still has it, and no file is touched while corosync
// runs anywhere. A failure brings the whole cluster back, until the nodes begin to delete its secrets.
func Destroy(s DestroySpec, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	if !checkClusterName(v, &ps, s.Name) || !advice.CheckAsked(&ps, v) || !advice.CheckNodelist(&ps, v) {
		return nil, ps
	}

	v = withoutFormerNodes(v)
	var names []string
	for i := range v.Nodes {
		switch n := &v.Nodes[i]; {
		case n.Conf == nil:
		case !n.IsRead():
			checkSkippable(v, &ps, n, s)
		default:
			if advice.CheckUsable(n, &ps) {
				names = append(names, n.Name)
			}
		}
	}

	for _, n := range view.ParkedIn(v.Conf) {
		ps.AddUndone(problem.CodeParked, n.Label(),
			howto.If("To remove the node's cluster configuration too, separate it first", howto.Tool("separate", n.Label())),
			"the node is parked and will keep its cluster configuration")
	}

	stop := risk.Stop{Purpose: risk.Leave, Nodes: names, IsWholeCluster: true}
	verdict.Check(&ps, v, stop)
	pve.CheckDestroy(v, &ps)
	if len(names) == 0 {
		ps.Add(problem.CodeNoCluster, "", howto.Step("Use -H to specify a node of the cluster"),
			"no reachable node has the cluster configuration")
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}

	p := v.NewPlan()
	p.Notes = ps
	p.Stops = []risk.Stop{stop}
	p.Quorum.Before = v.VotingNow(v.EffectiveConfig())
	p.Steps = append(planLastStop(v, stop), setAllAside(v, p, names))

	sides := pve.SidesOfDestroy(v, names)
	sides.WarnOfDuplicates(&p.Notes)
	p.Steps = append(p.Steps, sides.StandaloneSteps(standaloneStepID, names)...)

	cleaned := make([]*view.Node, len(names))
	for i, name := range names {
		cleaned[i] = v.Node(name)
	}
	cleanUp := slices.Concat(sides.EndReplicationSteps(p), sides.RevocationSteps(p), sides.SecretsSteps(), pacemaker.SecretsSteps(cleaned))
	if len(cleanUp) > 0 {
		p.Steps = append(view.ThenCommit("the cluster has been taken apart", p.Steps...), cleanUp...)
	}
	return p, nil
}

// Destroys reports whether Destroy has made the plan.
func Destroys(p *node.Plan) bool {
	return slices.ContainsFunc(p.Steps, func(s node.Step) bool { return s.ID == destroyStepID })
}

// checkClusterName refuses any name but the cluster's. The remedy has no command to paste,
// because the admin may have reached the wrong cluster.
func checkClusterName(v *view.View, ps *problem.Problems, name string) bool {
	nodes := problem.NamesOrCount(v.Names())
	switch own := v.Conf.Config().Totem.ClusterName; own {
	case name:
		return true
	case "":
		ps.Add(problem.CodeBadName, "", howto.Step("To destroy this cluster, pass an empty string ('') as the name"),
			"the cluster on %s has no name", nodes)
	default:
		ps.Add(problem.CodeBadName, "", howto.Step("Check the name, or use -H to specify a node of the cluster you want to destroy"),
			"the cluster on %s is named %q, not %q", nodes, own, name)
	}
	return false
}

// withoutFormerNodes leaves out listed machines that have nothing of the cluster any more. They
// were reinstalled, or an earlier destroy has cleaned them up.
func withoutFormerNodes(v *view.View) *view.View {
	var former []*node.Facts
	for _, n := range v.Nodes {
		if n.Conf != nil && n.Facts != nil && v.CanReturn(*n.Conf, n.Facts) {
			former = append(former, n.Facts)
		}
	}
	return v.WithoutMachines(former...)
}

// checkSkippable refuses a node that does not answer, unless it may be taken for dead.
func checkSkippable(v *view.View, ps *problem.Problems, n *view.Node, s DestroySpec) {
	p := problem.OfNode(n.Name, n.Err)
	switch v.StateOf(n) {
	case view.Member, view.Apart:
		refuseUnreachableMember(ps, n.Name, "Otherwise, restore access to the node, or power it off.")
		return
	case view.Unreadable:
		if s.Offline {
			warnOfRunningMachine(v, ps, n)
		}
		p.SetRemedy(howto.Join(p.Remedy, howto.OrIf("If you cannot fix this, power off the node and try again")))
	case view.Stopped, view.Unreachable:
		if p.Code == problem.CodeUnreachable || p.Code == problem.CodeNotTheNode || p.Remedy == howto.None {
			p.SetRemedy(howto.Join(
				howto.Step("Bring the node back online"),
				howto.OrIf("If the node has failed permanently, skip it", howto.Tool("destroy", s.Name, "--offline")),
			))
		}
	}

	if !s.Offline {
		*ps = append(*ps, p)
		return
	}

	skip := problem.New(problem.CodeOffline, n.Name,
		howto.Join(howto.Step("Make sure that the node is powered off"), howToDestroyLater(n.Name, s.Name)),
		"skipping this node: it will keep its cluster configuration")
	if v.StateOf(n) == view.Unreadable { // it is up, and --offline is for dead nodes
		*ps = append(*ps, skip.AsUndone())
		return
	}
	*ps = append(*ps, skip.AsNote(problem.Harmless("--offline asks for this, and the cluster starts nothing in place of the node")))
}

func howToDestroyLater(name, cluster string) howto.Remedy {
	return howto.If(fmt.Sprintf("If %s comes back online, remove its cluster configuration", name),
		howto.Tool("-H", name, "destroy", cluster, "--offline"))
}

// planLastStop returns the steps that stop the nodes on which corosync runs. Its start at boot is disabled in the same
// step, so that nodes which reboot form no cluster.
func planLastStop(v *view.View, stop risk.Stop) []node.Step {
	request := outofservice.Request{Stop: stop}
	request.Nodes = lists.Filter(stop.Nodes, func(name string) bool { return v.Node(name).Facts.MayRunCorosync() })
	if len(request.Nodes) == 0 {
		return nil
	}
	// in a rollback Pacemaker starts after that, and would fence a member that is late
	if len(view.Partitions(v)) == 1 {
		request.Undone = &node.Postcondition{Members: v.RunningMembers(nil), Deadline: view.FormTime(len(stop.Nodes))}
	}
	return outofservice.For(v, request).Down()
}

// setAllAside returns the step that makes each node a machine of its own.
func setAllAside(v *view.View, p *node.Plan, names []string) node.Step {
	// With the file in the journal, a rollback can work out whether nodes that it has lost may have quorum.
	confBack := op.RestoreFile(node.ConfPath)
	confBack.Blob = p.ConfFile(v.Conf).Hash
	do := lockOutOps(v)
	undo := undoLockOutOps(v, confBack)
	for _, name := range names {
		for _, path := range statePaths(v.Node(name)) {
			do = append(do, op.MoveAside(path).On(name))
			undo = append(undo, op.RestoreFile(path).On(name))
		}
		if v.Node(name).Facts.IsParked { // expected has held it
			do = append(do, op.ReleaseAllUnits().On(name))
			undo = append([]op.Op{outofservice.HoldOp(v, []string{name}).On(name)}, undo...)
		}
	}

	step := node.Step{
		ID:    destroyStepID,
		What:  "rename the cluster configuration, keys and state files to .bak on " + problem.NamesOrCount(names),
		Class: node.ClassSwitch,
		Do:    node.ActOn(names, do...), Undo: []node.Act{node.ActOn(names, undo...)},
	}
	if v.IsPVE() {
		step.What = fmt.Sprintf("rename the cluster configuration, keys and state files to .bak, disable HA and make /etc/pve standalone on %s",
			problem.NamesOrCount(names))
	}
	return step
}

// LeftAfterDestroy lists what only the admin can do after the plan of Destroy was carried out.
func LeftAfterDestroy(p *node.Plan, v *view.View, complete howto.CompleteCommand) []howto.Remedy {
	var left []howto.Remedy
	for _, n := range v.Nodes {
		if n.Conf != nil && n.Facts == nil {
			skipped := fmt.Sprintf("Node %s was skipped and still has its cluster configuration.", n.Name)
			left = append(left, howto.Join(howto.Say(skipped), howToDestroyLater(n.Name, p.Cluster)))
		}
	}
	left = append(left, companion.LeftAfterDestroy(v, p.NodeNames())...)
	left = append(left,
		howto.Step(fmt.Sprintf("On each node, delete %s.bak and %s.bak when you no longer need them", node.ConfPath, node.KeyPath)))
	for i := range left {
		left[i] = left[i].Completed(complete)
	}
	return left
}

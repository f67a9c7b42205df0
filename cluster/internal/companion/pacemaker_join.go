package companion

import (
	"slices"

	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/internal/phrase"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// bringsCIB reports whether pacemaker has a configuration on a machine. One that was just installed is about to write its first.
func bringsCIB(f *node.Facts) bool { return f.CIB || runsPacemaker(f) }

// BeforeJoin has pacemaker start without a configuration on new nodes. When nodes meet, the
// configuration that was changed most often replaces all others.
func (pacemaker) beforeJoin(ps *problem.Problems, j *Joining) []node.Step {
	var nodes []string
	for _, f := range j.Facts {
		if bringsCIB(f) {
			nodes = append(nodes, f.Node)
		}
		if f.CIB {
			ps.Warn(problem.CodeOtherCluster, f.Node, "", "the configuration of pacemaker there is set aside as %s.bak", node.CIBPath)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "cib", What: "set pacemaker's configuration on " + problem.AndList(nodes) + " aside", Class: node.ClassSwitch,
		Do:   node.ActOn(nodes, node.MoveAside(node.CIBPath)),
		Undo: []node.Act{node.ActOn(nodes, node.RestoreFile(node.CIBPath))},
	}}
}

// DropReceivedCIB returns the operations with which the rollback of an add takes the cluster's configuration of
// pacemaker from new nodes that had none. Alone, such a machine would fence the members and start their resources.
func (j *Joining) DropReceivedCIB(nodes []string) []node.Op {
	var ops []node.Op
	for _, name := range nodes {
		if f := j.All.Node(name).Facts; f.Units["pacemaker"].Loaded && !bringsCIB(f) {
			stop, restore := node.StopUnit("pacemaker"), node.RestoreFile(node.CIBPath) // a reboot may have started it
			stop.Node, restore.Node = name, name
			ops = append(ops, stop, restore)
		}
	}
	return ops
}

// StartPacemakerWithCorosync makes the step that starts corosync on the only new node start pacemaker too, as pcs does.
// Its daemons then start while the node becomes a member. The node must have no vote yet, so that it has no quorum alone.
//
// It changes nothing if a node without quorum would keep its resources, or be reset by sbd. Nor does it with several
// new nodes: if one of them fails, resources that have moved to another would have to move back.
func (j *Joining) StartPacemakerWithCorosync(s *node.Step) {
	contact := PacemakerContact(j.members)
	if contact == nil || !hasJoined(contact) || len(j.Facts) > 1 || !j.Facts[0].Units["pacemaker"].Loaded {
		return
	}
	if state := contact.Facts.Pacemaker; state.ActsWithoutQuorum || state.Freezes || slices.ContainsFunc(j.All.ReachedFacts(), usesSBD) {
		return
	}
	s.Do.Ops = append(s.Do.Ops, node.StartPacemakerUnlessAlone())
	s.What = "start corosync and pacemaker on " + problem.AndList(s.Do.Nodes)
	j.startsEarly = true
}

// AfterJoin starts pacemaker on the new nodes if the members run it. In a new cluster it
// starts again where it ran before, and wherever it is installed if it is to be waited for.
func (pacemaker) afterJoin(ps *problem.Problems, j *Joining) []node.Step {
	isNew := j.members == nil
	isForAll := isNew && j.Wait || !isNew && len(pacemakerMembers(j.members, nil)) > 0
	var nodes []string
	for _, f := range j.Facts {
		if isNew && runsPacemaker(f) || isForAll && f.Units["pacemaker"].Loaded {
			nodes = append(nodes, f.Node)
		}
	}
	if isForAll && (!isNew || len(nodes) > 0) {
		j.warnOfMissingPacemaker(ps)
	}
	if len(nodes) == 0 {
		return nil
	}
	start := view.UnitStep("pacemaker", node.OpStart, "pacemaker", nodes)
	start.Undo = []node.Act{node.ActOn(nodes, node.StopUnit("pacemaker"))}
	if !isNew || j.Wait && j.Enable { // the packages of RHEL and SUSE leave it disabled
		start.Do.Ops = slices.Insert(start.Do.Ops, 0, node.EnableUnit("pacemaker"))
		start.Undo[0].Ops = append(start.Undo[0].Ops, node.ResetBoot("pacemaker"))
	}
	if j.startsEarly {
		start.What = "make sure that pacemaker runs on " + problem.AndList(nodes)
	}
	if !isNew {
		start.Phase = start.What + ": resources may move there"
	}
	if !j.Wait {
		return []node.Step{start}
	}
	start.Do.Ops = append(start.Do.Ops, node.Op{Kind: node.OpOnline})
	if isNew {
		return []node.Step{start, JoinStep(j.All, "joined", nodes)}
	}
	start.What += " and see " + phrase.SingularOrPlural(len(nodes), "it", "them") + " join"
	return []node.Step{start}
}

func (j *Joining) warnOfMissingPacemaker(ps *problem.Problems) {
	for _, f := range j.Facts {
		if f.Units["pacemaker"].Loaded {
			continue
		}
		others, remedy := "the other nodes", "install it: "+machine.InstallHint(f.OS, "pacemaker")
		if j.members != nil {
			others, remedy = "the members", remedy+"; or add --prepare"
		}
		ps.Warn(problem.CodeNotInstalled, f.Node, remedy, "%s run pacemaker, which is not installed there", others)
	}
}

// StillJoining returns the nodes on which pacemaker joins the others on its own when an add
// is done: see AddSpec.Wait.
func StillJoining(p *node.Plan) []string {
	for _, s := range p.Steps {
		if s.ID == "pacemaker" && !s.Do.HasOp(node.OpOnline) {
			return s.Do.Nodes
		}
	}
	return nil
}

package companion

import (
	"slices"

	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/internal/phrase"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// BeforeJoin has pacemaker start without a configuration on new nodes. When nodes meet, the
// configuration that was changed most often replaces all others.
func (pacemaker) beforeJoin(ps *problem.Problems, j *Joining) []node.Step {
	var nodes []string
	for _, f := range j.Facts {
		if f.CIB || f.Units["pacemaker"].Running() { // one that was just installed is about to write its first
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

// AfterJoin starts pacemaker on the new nodes if the members run it. In a new cluster it
// starts again where it ran before, and wherever it is installed if it is to be waited for.
func (pacemaker) afterJoin(ps *problem.Problems, j *Joining) []node.Step {
	var nodes []string
	if j.members == nil {
		for _, f := range j.Facts {
			if runsPacemaker(f) || j.Wait && f.Units["pacemaker"].Loaded {
				nodes = append(nodes, f.Node)
			}
		}
		if len(nodes) == 0 {
			return nil
		}
		steps := []node.Step{{
			ID: "pacemaker", What: "start pacemaker on " + problem.AndList(nodes), Class: node.ClassStart,
			Do:   node.ActOn(nodes, node.StartUnit("pacemaker")),
			Undo: []node.Act{node.ActOn(nodes, node.StopUnit("pacemaker"))},
		}}
		if j.Wait && j.Enable { // the packages of RHEL and SUSE leave it disabled
			steps[0].Do.Ops = []node.Op{node.EnableUnit("pacemaker"), node.StartUnit("pacemaker")}
			steps[0].Undo[0].Ops = append(steps[0].Undo[0].Ops, node.ResetBoot("pacemaker"))
		}
		if j.Wait {
			for _, f := range j.Facts {
				if !slices.Contains(nodes, f.Node) {
					ps.Warn(problem.CodeNotInstalled, f.Node, "install it: "+machine.InstallHint(f.OS, "pacemaker"),
						"the other nodes run pacemaker, which is not installed there")
				}
			}
			steps[0].Do.Ops = append(steps[0].Do.Ops, node.Op{Kind: node.OpOnline})
			steps = append(steps, JoinStep(j.All, "joined", nodes))
		}
		return steps
	}
	if len(pacemakerMembers(j.members, nil)) == 0 {
		return nil
	}
	for _, f := range j.Facts {
		if !f.Units["pacemaker"].Loaded {
			ps.Warn(problem.CodeNotInstalled, f.Node, "install it: "+machine.InstallHint(f.OS, "pacemaker")+"; or add --prepare",
				"the members run pacemaker, which is not installed there")
			continue
		}
		nodes = append(nodes, f.Node)
	}
	if len(nodes) == 0 {
		return nil
	}
	start := node.Step{
		ID: "pacemaker", What: "start pacemaker on " + problem.AndList(nodes), Class: node.ClassStart,
		Do:   node.ActOn(nodes, node.EnableUnit("pacemaker"), node.StartUnit("pacemaker")),
		Undo: []node.Act{node.ActOn(nodes, node.StopUnit("pacemaker"), node.ResetBoot("pacemaker"))},
	}
	if j.Wait {
		start.What += " and see " + phrase.SingularOrPlural(len(nodes), "it", "them") + " join"
		start.Do.Ops = append(start.Do.Ops, node.Op{Kind: node.OpOnline})
	}
	return []node.Step{start}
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

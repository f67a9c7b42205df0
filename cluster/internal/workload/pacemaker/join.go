package pacemaker

import (
	"slices"

	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
	"clusterctl/internal/text"
)

// bringsCIB reports whether pacemaker has a configuration on a machine. One that was just installed is about to write its first.
func bringsCIB(f *node.Facts) bool { return f.CIB || Runs(f) }

// CheckFounder refuses a machine that cannot be a node of a new Pacemaker cluster.
func CheckFounder(ps *problem.Problems, f *node.Facts) {
	switch {
	case f.PVE != nil:
		ps.Add(problem.CodeBadOption, f.Node, "leave out --pacemaker", "it runs Proxmox VE, which has its own HA manager")
	case !f.Units["pacemaker"].Loaded:
		ps.Add(problem.CodeNotInstalled, f.Node, "add --prepare, or install it: "+machine.InstallHint(f.OS, "pacemaker"),
			"pacemaker is not installed")
	}
}

// SetCIBAside has pacemaker start without a configuration on new nodes. When nodes meet, the
// configuration that was changed most often replaces all others.
func SetCIBAside(ps *problem.Problems, j *view.Joining) []node.Step {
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
		Do:   node.ActOn(nodes, op.MoveAside(node.CIBPath)),
		Undo: []node.Act{node.ActOn(nodes, op.RestoreFile(node.CIBPath))},
	}}
}

// DropReceivedCIB returns the operations with which the rollback of an add takes the cluster's configuration of
// pacemaker from new nodes that had none. Alone, such a machine would fence the members and start their resources.
func DropReceivedCIB(j *view.Joining, nodes []string) []node.Op {
	var ops []node.Op
	for _, name := range nodes {
		if f := j.All.Node(name).Facts; f.Units["pacemaker"].Loaded && !bringsCIB(f) {
			stop, restore := op.StopUnit("pacemaker"), op.RestoreFile(node.CIBPath) // a reboot may have started it
			stop.Node, restore.Node = name, name
			ops = append(ops, stop, restore)
		}
	}
	return ops
}

// isForAllNewNodes reports whether pacemaker starts on every new node that has it: the members run it, or a new cluster waits for it.
func isForAllNewNodes(j *view.Joining) bool {
	return j.Members == nil && j.Wait || j.Members != nil && len(runningMembers(j.Members, nil)) > 0
}

// NewNodesToStart returns the new nodes on which pacemaker starts. In a new cluster it also starts again where it ran before.
func NewNodesToStart(j *view.Joining) []string {
	var nodes []string
	for _, f := range j.Facts {
		if j.Members == nil && Runs(f) || isForAllNewNodes(j) && f.Units["pacemaker"].Loaded {
			nodes = append(nodes, f.Node)
		}
	}
	return nodes
}

// StartOnNewNodes starts pacemaker once the new nodes are members.
func StartOnNewNodes(ps *problem.Problems, j *view.Joining) []node.Step {
	isNew, nodes := j.Members == nil, NewNodesToStart(j)
	if isForAllNewNodes(j) && (!isNew || len(nodes) > 0) {
		warnOfMissingPacemaker(j, ps)
	}
	if len(nodes) == 0 {
		return nil
	}
	start := view.StartStep("pacemaker", "pacemaker", nodes)
	start.Undo = []node.Act{node.ActOn(nodes, op.StopUnit("pacemaker"))}
	if !isNew || j.Wait && j.Enable || slices.Contains(j.OffAtBoot, "pacemaker") { // the packages of RHEL and SUSE leave it disabled
		start.Do.Ops = slices.Insert(start.Do.Ops, 0, j.BootOp("pacemaker"))
		start.Undo[0].Ops = append(start.Undo[0].Ops, op.ResetBoot("pacemaker"))
	}
	if !isNew {
		start.Phase = start.What + ": resources may move there"
	}
	if !j.Wait {
		return []node.Step{start}
	}
	start.Do.Ops = append(start.Do.Ops, op.AwaitPacemaker())
	if isNew {
		return []node.Step{start, JoinStep(j.All, "joined", nodes)}
	}
	start.What += " and see " + text.SingularOrPlural(len(nodes), "it", "them") + " join"
	return []node.Step{start}
}

func warnOfMissingPacemaker(j *view.Joining, ps *problem.Problems) {
	for _, f := range j.Facts {
		if f.Units["pacemaker"].Loaded {
			continue
		}
		others, remedy := "the other nodes", "install it: "+machine.InstallHint(f.OS, "pacemaker")
		if j.Members != nil {
			others, remedy = "the members", remedy+"; or add --prepare"
		}
		ps.Warn(problem.CodeNotInstalled, f.Node, remedy, "%s run pacemaker, which is not installed there", others)
	}
}

// StillJoining returns the nodes on which pacemaker joins the others on its own when an add
// is done: see AddSpec.Wait.
func StillJoining(p *node.Plan) []string {
	if isAwaited := p.Pacemaker != nil && !p.MovesNothing; isAwaited {
		return nil
	}
	for _, s := range p.Steps {
		if s.ID == "pacemaker" && !s.Do.HasOp(op.KindAwaitPacemaker) {
			return s.Do.Nodes
		}
	}
	return nil
}

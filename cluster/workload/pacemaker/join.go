package pacemaker

import (
	"fmt"
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// bringsCIB reports whether pacemaker has a configuration on a machine. One that was just installed is about to write its first.
func bringsCIB(f *node.Facts) bool { return f.CIB || Runs(f) }

// activeServices returns the resources that run, apart from fence devices. s may be nil.
func activeServices(s *crm.State) []string {
	if s == nil {
		return nil
	}
	return s.IDsWhere(func(r crm.Resource) bool { return r.IsActive() && !r.IsFenceDevice() })
}

// CheckFounder refuses a machine that cannot be a node of a new Pacemaker cluster.
func CheckFounder(ps *problem.Problems, f *node.Facts) {
	switch {
	case f.PVE != nil:
		ps.Add(problem.CodeBadOption, f.Node, howto.Step("Omit --pacemaker"),
			"the node is running Proxmox VE, which has its own HA manager")
	case !f.Units["pacemaker"].Loaded:
		ps.Add(problem.CodeNotInstalled, f.Node, howToInstall(f, Unit), "Pacemaker is not installed")
	}
}

// howToInstall is the remedy for a package that a new node lacks.
func howToInstall(f *node.Facts, pkg string) howto.Remedy {
	return howto.Step("Use --prepare, or install the "+pkg+" package on the node manually", howto.Shell(machine.InstallHint(f.OS, pkg)))
}

// SetCIBAside has pacemaker start without a configuration on new nodes. When nodes meet, the
// configuration that was changed most often replaces all others.
func SetCIBAside(ps *problem.Problems, j *view.Joining) []node.Step {
	var nodes []string
	for _, f := range j.Facts {
		if bringsCIB(f) {
			nodes = append(nodes, f.Node)
		}
		if running := activeServices(f.Pacemaker); len(running) > 0 {
			ps.AddHarm(problem.Outage, problem.CodeResource, running, f.Node,
				howto.If("If you still need these resources, first configure them in the cluster that the node joins"),
				"the node's own Pacemaker configuration will be renamed to %s.bak, so %s will stop", node.CIBPath, resourceList(running))
		} else if f.CIB {
			ps.AddNote(problem.Harmless("none of its resources is running, and a copy stays"),
				problem.CodeOtherCluster, f.Node, howto.If("If you still need its resources, configure them again from that copy"),
				"the existing Pacemaker configuration will be renamed to %s.bak", node.CIBPath)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "cib", What: "back up and remove the existing CIB on " + problem.AndList(nodes), Class: node.ClassSwitch,
		Do:   node.ActOn(nodes, op.MoveAside(node.CIBPath)),
		Undo: []node.Act{node.ActOn(nodes, op.RestoreFile(node.CIBPath))},
	}}
}

// DropReceivedCIB returns the operations with which a rollback takes the cluster's configuration of
// pacemaker from new nodes that had none. Alone, such a machine would fence the members and start their resources.
func DropReceivedCIB(j *view.Joining, nodes []string) []op.Op {
	var ops []op.Op
	for _, name := range nodes {
		if f := j.All.Node(name).Facts; f.Units["pacemaker"].Loaded && !bringsCIB(f) {
			ops = append(ops, op.StopUnit(Unit).On(name), op.RestoreFile(node.CIBPath).On(name)) // a reboot may have started it
		}
	}
	return ops
}

// isForAllNewNodes reports whether pacemaker starts on every new node that has it: the members run it, or a new cluster asks for it.
func isForAllNewNodes(j *view.Joining) bool {
	return j.Members == nil && j.StartsCompanions || j.Members != nil && len(runningMembers(j.Members)) > 0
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
	start.What = "start Pacemaker on " + problem.AndList(nodes)
	start.Undo = []node.Act{node.ActOn(nodes, op.StopUnit("pacemaker"))}
	if !isNew || j.StartsCompanions && j.Enable || slices.Contains(j.OffAtBoot, "pacemaker") { // the packages of RHEL and SUSE leave it disabled
		start.Do.Ops = slices.Insert(start.Do.Ops, 0, j.BootOp("pacemaker"))
		start.Undo[0].Ops = append(start.Undo[0].Ops, op.ResetBoot("pacemaker"))
	}
	if !isNew {
		start.Phase = start.What + " (resources may move as a result)"
	}
	if !j.Wait {
		return []node.Step{start}
	}
	start.Do.Ops = append(start.Do.Ops, op.AwaitPacemaker())
	if isNew {
		if len(nodes) == len(j.Facts) {
			start = withQuickElection(start, j)
		}
		return []node.Step{start, JoinStep(j.All, "joined", nodes)}
	}
	start.What = fmt.Sprintf("start Pacemaker on %s and wait for it to join the cluster", problem.AndList(nodes))
	return []node.Step{start}
}

// withQuickElection shortens dc-deadtime during a step that starts Pacemaker on all nodes of a new cluster, and waits for it to
// join. That time lets late nodes appear before they are fenced. Here all are members already, and there is no fence device.
// A rollback removes the CIB that has the setting.
func withQuickElection(start node.Step, j *view.Joining) node.Step {
	start.Do.Ops = slices.Concat([]op.Op{op.QuickElection(true)}, start.Do.Ops, []op.Op{op.QuickElection(false)})
	start.Undo[0].Ops = append(start.Undo[0].Ops, DropReceivedCIB(j, start.Do.Nodes)...)
	return start
}

func warnOfMissingPacemaker(j *view.Joining, ps *problem.Problems) {
	for _, f := range j.Facts {
		if f.Units["pacemaker"].Loaded {
			continue
		}
		remedy := howto.Step("Install Pacemaker on the node", howto.Shell(machine.InstallHint(f.OS, Unit)))
		if j.Members != nil {
			remedy = howToInstall(f, Unit)
		}
		ps.AddUndone(problem.CodeNotInstalled, f.Node, remedy, "Pacemaker is not installed, but the other nodes use it")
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

package network

import (
	"fmt"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// planStage returns the step that leaves the new files for net apply, or for Proxmox VE's GUI.
func planStage(p *node.Plan, changes []*nodeChange) []node.Step {
	if len(changes) == 0 {
		return nil
	}
	var do node.Act
	for _, c := range changes {
		do.Nodes = append(do.Nodes, c.Node)
		do.Ops = append(do.Ops, c.guardPending(node.Hash(c.file.Bytes())), c.planStaging(p))
	}
	return []node.Step{{
		ID: "stage", Class: node.ClassPrepare, What: fmt.Sprintf("write %s on %s", PendingPath, problem.NamesOrCount(do.Nodes)),
		Do: do, Undo: []node.Act{node.ActOn(do.Nodes, op.RestoreFile(node.InterfacesPath))},
	}}
}

// planUnstage returns the step that removes files at PendingPath which would change nothing.
func planUnstage(emptyPending []*nodeChange) []node.Step {
	if len(emptyPending) == 0 {
		return nil
	}
	var nodes []string
	var guards []op.Op
	for _, c := range emptyPending {
		nodes, guards = append(nodes, c.Node), append(guards, c.guardPending(node.Absent))
	}
	return []node.Step{{
		ID: "unstage", Class: node.ClassPrepare,
		What: fmt.Sprintf("remove %s on %s (it contains no changes)", PendingPath, problem.NamesOrCount(nodes)),
		Do:   node.ActOn(nodes, append(guards, op.UnstageFile(node.InterfacesPath))...),
		Undo: []node.Act{node.ActOn(nodes, op.RestoreFile(node.InterfacesPath))},
	}}
}

// planSettingAside returns the steps before and after the trials of staged files. Proxmox VE activates such a file at boot,
// without a trial. So the file is renamed first, and no rollback brings it back: the node may be rebooted at any moment.
func planSettingAside(ps *problem.Problems, changes []*nodeChange) (before, after []node.Step) {
	const aside = "/etc/network/interfaces.unapplied"
	rename, drop := node.Act{}, node.Act{Soft: true}
	for _, c := range changes {
		if c.Pending == nil || c.view.Facts.PVE == nil {
			continue
		}
		hash := node.Hash(c.Pending.Bytes())
		rename.Nodes, drop.Nodes = append(rename.Nodes, c.Node), append(drop.Nodes, c.Node)
		rename.Ops = append(rename.Ops, op.SetStagedAside(node.InterfacesPath, hash).On(c.Node))
		drop.Ops = append(drop.Ops, op.DropUnapplied(node.InterfacesPath, hash).On(c.Node))
	}
	if len(rename.Nodes) == 0 {
		return nil, nil
	}

	nodes := problem.NamesOrCount(rename.Nodes)
	ps.AddNote(problem.Harmless("the staged changes are kept, and no boot activates them"), problem.CodeLeftToDo, "",
		howto.If("To try again after a rollback, correct that file and rename it to "+PendingPath),
		"if the change is rolled back, the staged changes of %s will be in %s, so that Proxmox VE does not apply them at boot", nodes, aside)
	before = []node.Step{{ID: "set-aside", Class: node.ClassPrepare, What: fmt.Sprintf("rename %s to %s on %s", PendingPath, aside, nodes), Do: rename}}
	after = []node.Step{{ID: "drop-unapplied", Class: node.ClassPrepare, What: fmt.Sprintf("remove %s on %s", aside, nodes), Do: drop}}
	return before, after
}

// planStaging returns the operation that writes the new file to PendingPath. It adds the file to
// the plan.
func (c *nodeChange) planStaging(p *node.Plan) op.Op {
	path := c.Node + ":" + PendingPath
	p.Diff += corosyncconf.UnifiedDiff(c.Node+":"+node.InterfacesPath, path, c.File.Bytes(), c.file.Bytes())
	return p.InterfacesFile(c.file.Bytes()).Write(node.Hash(c.File.Bytes())).On(c.Node)
}

// guardPending returns the operation that refuses if the file at PendingPath was changed since the
// plan was made, as by Proxmox VE's GUI. planned is the hash that the plan gives it.
func (c *nodeChange) guardPending(planned string) op.Op {
	seen := node.Absent
	if c.Pending != nil {
		seen = node.Hash(c.Pending.Bytes())
	}
	return op.CheckPendingFile(node.InterfacesPath, seen, planned).On(c.Node)
}

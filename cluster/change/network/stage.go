package network

import (
	"fmt"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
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

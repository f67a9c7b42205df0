package planner

import (
	"slices"

	"clusterctl/cluster/internal/change/outofservice"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// handoverSteps returns the steps that give nodes what Pacemaker and sbd need. They follow filesStep.
// Parked nodes have all that, and only have to be allowed to start.
func (a *adding) handoverSteps(nodes []corosyncconf.Node) []node.Step {
	if a.join.IsUnparking {
		return []node.Step{outofservice.ReleaseCorosyncStep(a.join.All, a.roll.stepID("release"), view.LabelsOf(nodes))}
	}
	return a.handoverFiles.Steps(a.plan, a.roll.stepID("handover"), view.LabelsOf(nodes))
}

// filesStep returns the step that gives nodes the key and the configuration.
func (a *adding) filesStep(nodes []corosyncconf.Node) node.Step {
	conf, names := a.plan.ConfFile(a.roll.conf), view.LabelsOf(nodes)
	withoutDatabase := lists.Filter(names, func(name string) bool { return !pve.HasOldDatabase(a.join, name) })
	undo := slices.Concat(
		pve.StopFirstOps(a.join, names), // a node that restarts meanwhile starts corosync on its own
		pacemaker.DropReceivedCIB(a.join, names),
		[]node.Op{op.RestoreFile(node.KeyPath), op.RestoreFile(node.ConfPath), op.ResetUnit("corosync")},
	)
	step := node.Step{ID: a.roll.stepID("prepare"),
		What: "give " + problem.AndList(names) + " the cluster's files and test them", Class: node.ClassPrepare,
		Do:    node.Act{Nodes: names},
		Undo:  append([]node.Act{node.ActOn(names, undo...)}, pve.RestartActs(a.join, withoutDatabase)...),
		Phase: "copy the cluster's files to " + problem.AndList(names),
	}
	if a.key != nil {
		step.Do.Ops = append(step.Do.Ops, a.plan.KeyFile(a.key).Put())
	} else { // a key on the node belongs to another cluster
		step.Do.Ops = append(step.Do.Ops, op.MoveAside(node.KeyPath))
	}
	step.Do.Ops = append(step.Do.Ops, conf.Stage(""), conf.Swap(""))
	return step
}

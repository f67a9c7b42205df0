package planner

import (
	"slices"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// handoverSteps returns the steps that give nodes what Pacemaker and sbd need. They follow filesStep.
func (a *adding) handoverSteps(nodes []corosyncconf.Node) []node.Step {
	return a.gifts.Steps(a.plan, a.roll.stepID("handover"), view.LabelsOf(nodes))
}

// filesStep returns the step that gives nodes the key and the configuration.
func (a *adding) filesStep(nodes []corosyncconf.Node) node.Step {
	conf := a.plan.ConfFile(a.roll.conf)
	step := node.Step{ID: a.roll.stepID("prepare"),
		What: "give " + problem.AndList(view.LabelsOf(nodes)) + " the cluster's files and test them", Class: node.ClassPrepare,
		Do: node.Act{Nodes: view.LabelsOf(nodes)},
		Undo: []node.Act{node.ActOn(view.LabelsOf(nodes), node.RestoreFile(node.KeyPath),
			node.RestoreFile(node.ConfPath), node.ResetUnit("corosync"))},
	}
	step.Phase = "copy the cluster's files to " + problem.AndList(step.Do.Nodes)
	step.Undo[0].Ops = append(a.join.DropReceivedCIB(step.Do.Nodes), step.Undo[0].Ops...)
	step.Undo = a.join.StopFirst(step.Undo, view.LabelsOf(nodes)) // a node that restarts meanwhile starts corosync on its own
	step.Undo = a.join.ThenRestart(step.Undo, slices.DeleteFunc(view.LabelsOf(nodes), a.join.HasOldDatabase))
	if a.key != nil {
		step.Do.Ops = append(step.Do.Ops, a.plan.KeyFile(a.key).Put())
	} else { // a key on the node belongs to another cluster
		step.Do.Ops = append(step.Do.Ops, node.MoveAside(node.KeyPath))
	}
	step.Do.Ops = append(step.Do.Ops, conf.Stage(""), conf.Swap(""))
	a.join.StopPmxcfsEarly(&step)
	return step
}

package pacemaker

import (
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// KeptResources are the steps around a restart during which resources keep running.
type KeptResources struct {
	Before []node.Step // begin maintenance mode
	Idle   []node.Step // follow Before, unless the restart begins with a wait of its own
	After  []node.Step // end the mode
}

// KeepResources returns the steps that make a restart of nodes run in maintenance mode, in which
// pacemaker stops no resource. The mode ends only when all nodes have joined again, also in a
// rollback: pacemaker would start the resources of a missing node a second time.
func KeepResources(v *view.View, notes *problem.Problems, restarted []string) (KeptResources, error) {
	if len(RunningOn(v, restarted)) == 0 {
		return KeptResources{}, nil
	}
	var ps problem.Problems
	members := runningMembers(v)
	for _, name := range members {
		checkKeepable(&ps, v.Node(name))
	}
	if err := ps.Err(); err != nil {
		return KeptResources{}, err
	}
	contact := Contact(v)
	if contact == nil {
		ps.Add(problem.CodePacemaker, "", howToDiagnose(),
			"cannot keep resources running: Pacemaker is not running on any cluster member")
		return KeptResources{}, ps
	}
	state := contact.Facts.Pacemaker
	if ids := state.IDsWhere(func(r crm.Resource) bool { return r.Role == crm.Promoted }); len(ids) > 0 {
		notes.AddNote(problem.Harmless("at worst Pacemaker promotes another instance, which is only a pause"),
			problem.CodeResource, "", howto.Step("If the role must stay where it is, first check that the agent sets its score in a probe"),
			"restarting clears the promotion scores for %s; "+
				"the promoted role will move unless the resource agent restores the scores when probed", resourceList(ids))
	}
	if state.Maintenance {
		return KeptResources{}, nil
	}
	maintain := func(isOn bool, first ...op.Op) node.Act {
		return node.Act{Nodes: members, One: true, Ops: append(first, op.SetMaintenance(isOn))}
	}
	rejoined := op.AwaitIdle(crm.Wait{Nodes: newWait(v, members).Nodes, IgnoresIncidents: true, IfMaintenance: true})
	// All members note the step, so that a rollback knows of the mode if the node that has set it is lost.
	set := node.ActOn(members, op.SetMaintenance(true).On(members[0]))
	on := node.Step{
		ID: "maintain", What: "turn on maintenance mode to keep resources running", Class: node.ClassPrepare,
		Do: set, Undo: []node.Act{maintain(false, rejoined)},
	}
	off := node.Step{
		ID: "manage", What: "turn off maintenance mode", Class: node.ClassPrepare, CommitPoint: "the nodes have been restarted",
		Do:   maintain(false, rejoined),
		Undo: []node.Act{maintain(true)}, // a rollback that restarts nodes needs the mode again
	}
	const idle = "wait until Pacemaker is idle"
	joined := JoinStep(v, "maintained", members) // a node that is cut off has set the mode only for itself
	joined.What, joined.Do.One = idle, true
	return KeptResources{
		Before: []node.Step{on}, Idle: []node.Step{joined},
		After: append([]node.Step{off}, IdleSteps(v, "managed", idle, nil)...),
	}, nil
}

// checkKeepable refuses a node whose resources cannot run on without corosync and pacemaker.
func checkKeepable(ps *problem.Problems, n *view.Node) {
	const remedy = "Omit --keep-resources to let the resources move to other nodes."
	switch {
	case n.Facts.Pacemaker == nil:
		ps.Add(problem.CodePacemaker, n.Name, howto.Step("Check that crm_mon is installed and working on the node"),
			"cannot get Pacemaker status")
	case n.Facts.DLM || len(resourcesOn(n, crm.Resource.IsDLM)) > 0:
		ps.Add(problem.CodeFence, n.Name, howto.Say(remedy),
			"the distributed lock manager (dlm) is running, so the node would be fenced when corosync stops")
	case usesSBD(n.Facts) && !n.Facts.Pacemaker.IsAtLeast(2, 1):
		// sbd does not report its version. Every distribution with pacemaker 2.1 has a later one than 1.4.1.
		ps.Add(problem.CodeFence, n.Name, howto.Say(remedy),
			"sbd may reset the node if Pacemaker stops with resources running; "+
				"this affects sbd older than 1.4.1, which may be installed because Pacemaker is older than 2.1")
	}
}

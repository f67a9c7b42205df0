package view

import (
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// NewPlan begins a plan for a cluster that exists. Every node that was reached
// takes part, so that nobody else changes any of them meanwhile.
func (v *View) NewPlan() *node.Plan {
	p := &node.Plan{Cluster: v.Conf.Config().Totem.ClusterName}
	if v.HasDevice() {
		p.Arbiter = v.ArbiterTarget()
	}
	var facts []*node.Facts
	for _, n := range v.Nodes {
		if n.Facts != nil && n.Conf != nil {
			p.Nodes = append(p.Nodes, node.PlanNode{Name: n.Name, Addresses: n.Reach.Addresses})
			facts = append(facts, n.Facts)
		}
	}
	p.RecordPreconditions(facts...)
	return p
}

// StartStep returns the step that starts a unit on nodes.
func StartStep(id, unit string, nodes []string) node.Step {
	return node.Step{
		ID: id, What: fmt.Sprintf("start %s on %s", unit, problem.AndList(nodes)), Class: node.ClassStart,
		Do:   node.ActOn(nodes, op.StartUnit(unit)),
		Undo: []node.Act{node.ActOn(nodes, op.ResetUnit(unit))},
	}
}

// JoinTime is how long a corosync that has just started may be alone in a sound cluster.
const JoinTime = 10 * time.Second

// FormTime returns how long a step waits for n nodes to form a membership. If corosync runs with
// long timeouts, the executor adds Runtime.MoreTime.
func FormTime(n int) time.Duration { return 30*time.Second + time.Duration(n)*time.Second }

// UsedIDs returns what the nodes remember of the cluster: the highest node id
// and the highest config_version that it has used. Neither is used again.
//
// A node may still remember another cluster that it was in, under that
// cluster's name. If no node remembers anything under this cluster's name, the
// cluster was renamed by hand. Then the numbers under other names count.
func (v *View) UsedIDs() node.UsedIDs {
	conf := v.Conf.Config()
	used := node.UsedIDs{Cluster: conf.Totem.ClusterName}
	renamed, earlier := true, node.UsedIDs{}
	for _, n := range v.Nodes {
		switch {
		case n.Facts == nil:
		case n.Facts.IDs.Cluster == used.Cluster:
			renamed = renamed && n.Facts.IDs.Highest == 0
			used.RaiseTo(n.Facts.IDs)
		case n.Conf != nil:
			earlier.RaiseTo(n.Facts.IDs)
		}
	}
	if renamed {
		used.RaiseTo(earlier)
	}
	used.Highest = highestOwnID(used.Highest, conf.Nodes...)
	for _, n := range ParkedIn(v.Conf) {
		used.Highest = highestOwnID(used.Highest, n.Node)
	}
	return used
}

// RememberIDs returns the operation that makes nodes remember what the cluster
// has used once f is in place. It adds to the function of that name: the
// highest id is kept even if f gives the cluster another name.
func (v *View) RememberIDs(f *corosyncconf.File, version uint64) op.Op {
	return NoteUsedIDs(f, v.UsedIDs().Highest, version)
}

// NoteUsedIDs returns the operation that makes nodes remember two numbers. One
// is the highest node id, highest or that of f, so that the id of a node that has left is not
// given to another. The other is the highest config_version that is used or
// planned: version, or that of f if it is higher. One version must not stand for
// two contents, because an offline node could come back with the other one.
func NoteUsedIDs(f *corosyncconf.File, highest node.ID, version uint64) op.Op {
	conf := f.Config()
	highest = highestOwnID(highest, conf.Nodes...)
	return op.NoteUsedIDs(conf.Totem.ClusterName, highest, max(version, conf.Totem.ConfigVersion))
}

// RanCorosync reports whether corosync ran on a node when a plan was made, even if it did not answer then.
func RanCorosync(seen node.Seen) bool {
	return seen.Active || seen.Baseline != nil && slices.Contains(seen.Baseline.Running, "corosync")
}

// InPhase makes one phase of the steps, and returns them. A step that is in no phase is shown by its
// own description, so that must be in the admin's terms too.
func InPhase(phase string, steps ...node.Step) []node.Step {
	for i := range steps {
		steps[i].Phase = phase
	}
	return steps
}

// InTurn marks the steps as those of one node among several, and returns them. number counts from 1.
func InTurn(number, nodes int, steps ...node.Step) []node.Step {
	if nodes > 1 {
		for i := range steps {
			steps[i].Turn = fmt.Sprintf("node %d of %d", number, nodes)
		}
	}
	return steps
}

// ThenCommit returns the steps with a commit point at their end: a failure of a later step does
// not undo them. reached says what is achieved by then.
func ThenCommit(reached string, steps ...node.Step) []node.Step {
	if len(steps) > 0 {
		steps[len(steps)-1].CommitPoint = reached
	}
	return steps
}

// HowItStopped says why an operation with this plan is open although no command works on it. The plan may be nil.
func HowItStopped(p *node.Plan) string {
	if p != nil && p.Pauses {
		return "has stopped" // it may have paused by itself
	}
	return "was interrupted"
}

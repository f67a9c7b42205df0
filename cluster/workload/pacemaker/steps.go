package pacemaker

import (
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// Unit is Pacemaker's systemd unit.
const Unit = "pacemaker"

// RejoinedSteps waits until Pacemaker has joined on nodes that it was restarted on, and lets them carry work as before.
// There is no such step if Pacemaker's state cannot be read.
func RejoinedSteps(v *view.View, id string, nodes []string) []node.Step {
	if Contact(v) == nil {
		return nil
	}
	var standby []op.Op
	for _, name := range nodes {
		standby = append(standby, StandbyOps(v.Node(name), IsInStandby(v.Node(name)))...)
	}
	return []node.Step{JoinStep(v, id, nodes, standby...)}
}

// IsInStandby reports whether a node takes no resources.
func IsInStandby(n *view.Node) bool {
	return n.Facts.Pacemaker != nil && n.Facts.Pacemaker.Member(n.Conf.ID).Standby
}

// StandbyOps returns the operation that puts a node into standby or takes it out, if PCMK_node_start_state has
// decided otherwise.
func StandbyOps(n *view.Node, isStandby bool) []op.Op {
	if !HasJoined(n) {
		return nil
	}
	return []op.Op{op.RestoreStandby(isStandby).On(n.Name)}
}

// ReviveActs returns the acts with which a rollback starts Pacemaker again. The executor does so only on a node that has
// joined the others. Afterwards each node waits until Pacemaker has joined there, and not for the others, which may stay down.
func ReviveActs(v *view.View, nodes []string, isSoft bool) []node.Act {
	if len(nodes) == 0 {
		return nil
	}
	acts := []node.Act{{Nodes: nodes, Ops: []op.Op{op.StartUnitIfItRan(Unit)}, Soft: isSoft}}
	joined := node.Act{Soft: true}
	for _, name := range nodes {
		if n := v.Node(name); n.Facts.Pacemaker != nil {
			o := op.AwaitIdle(crm.Wait{Nodes: newWait(v, []string{name}).Nodes, IgnoresIncidents: true, IfRunning: true}).On(name)
			joined.Nodes, joined.Ops = append(joined.Nodes, name), slices.Concat(joined.Ops, []op.Op{o}, StandbyOps(n, IsInStandby(n)))
		}
	}
	if len(joined.Nodes) == 0 {
		return acts
	}
	return append(acts, joined)
}

// CouldActAlone reports whether Pacemaker, if it started on a node that does not see the other members, would fence them.
func CouldActAlone(v *view.View, n *view.Node) bool {
	f := n.Facts
	if len(v.RunningMembers([]string{n.Name})) == 0 || f.Runtime == nil {
		return false
	}
	return v.QuorumModel().HasQuorumAfterColdStart([]string{n.Name}, true) || f.Pacemaker != nil && f.Pacemaker.ActsWithoutQuorum
}

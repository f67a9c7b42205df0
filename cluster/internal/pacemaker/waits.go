package pacemaker

import (
	"slices"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
)

// Contact returns the node whose Facts.Pacemaker counts for the cluster: one in the main
// partition, and if possible the DC. It returns nil if pacemaker answers on no node.
func Contact(v *view.View) *view.Node {
	for _, p := range view.Partitions(v) {
		var found *view.Node
		for _, n := range p.Seen {
			switch {
			case n.Conf == nil || n.Facts.Pacemaker == nil:
			case isDC(n):
				return n
			case found == nil || hasJoined(n) && !hasJoined(found):
				found = n
			}
		}
		if found != nil {
			return found
		}
	}
	return nil
}

func hasJoined(n *view.Node) bool {
	return n.Conf != nil && n.Facts != nil && n.Facts.Pacemaker != nil && n.Facts.Pacemaker.HasJoined(n.Conf.ID)
}

func isDC(n *view.Node) bool { return hasJoined(n) && pacemakerName(n) == n.Facts.Pacemaker.DC }

// pacemakerName returns the name that pacemaker has for a node on which it answers.
func pacemakerName(n *view.Node) string { return n.Facts.Pacemaker.Member(n.Conf.ID).Name }

// WithDCLast returns the nodes in the order for a rolling restart. With the DC last, there is only one election.
func WithDCLast(nodes []*view.Node) []*view.Node {
	if i := slices.IndexFunc(nodes, isDC); i >= 0 {
		return slices.Concat(nodes[:i], nodes[i+1:], nodes[i:i+1])
	}
	return nodes
}

// newWait returns a wait for these nodes to join. Any incident that no node knows yet ends it.
func newWait(v *view.View, joining []string) crm.Wait {
	var w crm.Wait
	for _, name := range joining {
		if conf := v.Node(name).Conf; conf != nil {
			w.Nodes = append(w.Nodes, conf.ID)
		}
	}
	for _, f := range v.ReachedFacts() {
		if f.Pacemaker == nil {
			continue
		}
		for _, i := range w.NewIncidents(f.Pacemaker) {
			w.Known = append(w.Known, i.Key)
		}
	}
	return w
}

// JoinStep returns the step that waits until pacemaker has joined on nodes, and is idle. It fails
// if a resource has newly failed, or a node was fenced.
func JoinStep(v *view.View, id string, nodes []string) node.Step {
	return node.Step{
		ID: id, What: "wait until pacemaker has joined on " + problem.NamesOrCount(nodes) + " and is idle", Class: node.ClassPrepare,
		Do: node.ActOn(nodes, node.AwaitIdle(newWait(v, nodes))),
	}
}

// idleSteps returns the step in which one of the members waits until pacemaker is idle, if it
// runs on any but those in gone.
func idleSteps(v *view.View, id, what string, gone []string) []node.Step {
	var nodes []string
	if parts := view.Partitions(v); len(parts) > 0 {
		for _, n := range parts[0].Seen {
			if hasJoined(n) && !slices.Contains(gone, n.Name) {
				nodes = append(nodes, n.Name)
			}
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	wait := node.Act{Nodes: nodes, One: true, Ops: []node.Op{node.AwaitIdle(newWait(v, nil))}}
	return []node.Step{{ID: id, What: what, Class: node.ClassPrepare, Do: wait}}
}

// BeforeRollingRestart returns the step that waits for nodes that are still joining, and for moves
// that are under way.
func BeforeRollingRestart(v *view.View) []node.Step {
	if Contact(v) == nil {
		return nil
	}
	step := JoinStep(v, "idle", runningMembers(v, nil))
	step.What, step.Do.One = "check that pacemaker is idle", true
	return []node.Step{step}
}

// aroundRevival returns the act with which a rollback starts pacemaker again, between two waits. If its nodes
// could act on their own, they must see the others first: pacemaker would fence those.
// Afterwards each node waits until it has joined, and not for the others, which may stay down.
func aroundRevival(v *view.View, revive node.Act) []node.Act {
	acts := []node.Act{revive}
	if actsAlone(v, revive.Nodes) {
		acts = []node.Act{awaitMembers(v, revive.Nodes), revive}
	}
	joined := node.Act{Soft: true}
	for _, name := range revive.Nodes {
		if v.Node(name).Facts.Pacemaker != nil {
			op := node.AwaitIdle(crm.Wait{Nodes: newWait(v, []string{name}).Nodes, IgnoresIncidents: true, IfRunning: true})
			op.Node = name
			joined.Nodes, joined.Ops = append(joined.Nodes, name), append(joined.Ops, op)
		}
	}
	if len(joined.Nodes) == 0 {
		return acts
	}
	return append(acts, joined)
}

// actsAlone reports whether pacemaker, on nodes that start again, may act before they see the other members.
func actsAlone(v *view.View, nodes []string) bool {
	var others []node.ID
	for _, m := range v.RunningMembers(nodes) {
		others = append(others, m.ID)
	}
	f := v.Node(nodes[0]).Facts
	if len(others) == 0 || f.Runtime == nil {
		return false
	}
	hasQuorum := !slices.Contains(f.Runtime.Quorum.Flags, "WaitForAll") && f.Runtime.QuorumWithout(others...).Quorate
	return hasQuorum || f.Pacemaker != nil && f.Pacemaker.ActsWithoutQuorum
}

// StartPacemakerEarly makes the step that starts corosync again on one member start pacemaker too, as pcs and a boot do.
// Its daemons then start while the links come up. That needs a pacemaker which does nothing until the node has joined.
func StartPacemakerEarly(v *view.View, s *node.Step) {
	n := v.Node(s.Do.Nodes[0])
	if hasJoined(n) && !usesSBD(n.Facts) && len(runningMembers(v, nil)) > 1 && !actsAlone(v, s.Do.Nodes) {
		s.Do.Ops = append(s.Do.Ops, node.StartUnit("pacemaker"))
	}
}

// awaitMembers returns the act with which a rollback waits until the members from before see each other.
func awaitMembers(v *view.View, nodes []string) node.Act {
	members := v.RunningMembers(nil)
	return node.Act{Nodes: nodes, Want: &node.Want{Members: members, Deadline: view.FormTime(len(members))}}
}

// AwaitStarted returns the step of start --wait, if pacemaker runs on any of the nodes after the start.
func AwaitStarted(v *view.View, nodes []string) []node.Step {
	starting := NodesToStart(v, nodes)
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(name string) bool {
		return !runsPacemaker(v.Node(name).Facts) && !slices.Contains(starting, name)
	})
	if len(nodes) == 0 {
		return nil
	}
	return []node.Step{JoinStep(v, "joined", nodes)}
}

package pacemaker

import (
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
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
			case found == nil || HasJoined(n) && !HasJoined(found):
				found = n
			}
		}
		if found != nil {
			return found
		}
	}
	return nil
}

// HasJoined reports whether Pacemaker on the node takes part in the cluster.
func HasJoined(n *view.Node) bool {
	return n.Conf != nil && n.Facts != nil && n.Facts.Pacemaker != nil && n.Facts.Pacemaker.HasJoined(n.Conf.ID)
}

// RunsUnderOtherName reports whether Pacemaker was started on a node whose corosync has another name for it than the cluster's file.
// It cannot join then, and a reload does not change its name.
func RunsUnderOtherName(n *view.Node) bool {
	if !n.IsRead() || !Runs(n.Facts) || HasJoined(n) || n.Facts.Runtime == nil {
		return false
	}
	position, _ := n.Facts.Runtime.CmapValue("nodelist.local_node_pos")
	name, isKnown := n.Facts.Runtime.CmapValue("nodelist.node." + position.Text + ".name")
	return isKnown && name.Text != n.Conf.Name
}

// CheckCanJoin refuses to wait for a Pacemaker that runs under another name. It can neither join nor stop cleanly.
func CheckCanJoin(ps *problem.Problems, n *view.Node) {
	if RunsUnderOtherName(n) {
		ps.Add(problem.CodePacemaker, n.Name, howto.Step("To see the repair, run", howto.Tool("doctor")),
			"Pacemaker can neither join nor stop, because it was started under another node name")
	}
}

func isDC(n *view.Node) bool { return HasJoined(n) && pacemakerName(n) == n.Facts.Pacemaker.DC }

// pacemakerName returns the name that pacemaker has for a node on which it answers.
func pacemakerName(n *view.Node) string { return n.Facts.Pacemaker.Member(n.Conf.ID).Name }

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

// IdleOp returns the operation that waits until pacemaker has joined on nodes, and is idle. It must be the first of its act.
func IdleOp(v *view.View, nodes []string) op.Op { return op.AwaitIdle(newWait(v, nodes)) }

// JoinStep returns the step that waits until pacemaker has joined on nodes, and is idle. It fails
// if a resource has newly failed, or a node was fenced. The operations in then follow the wait.
func JoinStep(v *view.View, id string, nodes []string, then ...op.Op) node.Step {
	return node.Step{
		ID: id, What: "wait until Pacemaker on " + problem.NamesOrCount(nodes) + " has joined and is idle", Class: node.ClassPrepare,
		Do: node.ActOn(nodes, append([]op.Op{IdleOp(v, nodes)}, then...)...),
	}
}

// IdleSteps returns the step in which one of the members waits until pacemaker is idle, if it
// runs on any but those in gone.
func IdleSteps(v *view.View, id, what string, gone []string) []node.Step {
	var nodes []string
	if parts := view.Partitions(v); len(parts) > 0 {
		for _, n := range parts[0].Seen {
			if HasJoined(n) && !slices.Contains(gone, n.Name) {
				nodes = append(nodes, n.Name)
			}
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	wait := node.Act{Nodes: nodes, One: true, Ops: []op.Op{op.AwaitIdle(newWait(v, nil))}}
	return []node.Step{{ID: id, What: what, Class: node.ClassPrepare, Do: wait}}
}

// BeforeRollingRestart returns the step that waits for nodes that are still joining, and for moves
// that are under way.
func BeforeRollingRestart(v *view.View) []node.Step {
	if Contact(v) == nil {
		return nil
	}
	step := JoinStep(v, "idle", runningMembers(v))
	step.What, step.Do.One = "check that Pacemaker is idle", true
	return []node.Step{step}
}

// AwaitStarted returns the last step of a start, if pacemaker runs on any of the nodes after the start.
func AwaitStarted(v *view.View, nodes []string) []node.Step {
	starting := NodesToStart(v, nodes)
	nodes = lists.Filter(nodes, func(name string) bool {
		return Runs(v.Node(name).Facts) || slices.Contains(starting, name)
	})
	if len(nodes) == 0 {
		return nil
	}

	wait := newWait(v, nodes)
	wait.Known = lists.AppendNew(wait.Known, startupFencings(v, nodes)...)
	step := JoinStep(v, "joined", nodes)
	step.Do.Ops = []op.Op{op.AwaitIdle(wait)}
	return []node.Step{step}
}

// startupFencings returns the incident keys for one fencing of each node that stays away. The plan has announced
// these: see WarnOfStartupFencing.
func startupFencings(v *view.View, starting []string) (keys []string) {
	var after crm.State
	if n := Contact(v); n != nil {
		after.FenceEvents = slices.Clone(n.Facts.Pacemaker.FenceEvents)
	}
	for _, name := range lists.Without(v.Names(), slices.Concat(starting, view.NamesOf(v.NodesIn(view.Member)))) {
		after.FenceEvents = append(after.FenceEvents, crm.FenceEvent{Target: name, Status: "success"})
	}

	for _, i := range after.Incidents() {
		keys = append(keys, i.Key)
	}
	return keys
}

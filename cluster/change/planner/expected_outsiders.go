package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Once a partition expects fewer votes, the nodes outside it could have a quorum of their own, when they meet or boot.

// outsidersOf returns the nodes that are in one of the states, and not in the partition.
func outsidersOf(v *view.View, part *view.Partition, states ...view.NodeState) []*view.Node {
	return slices.DeleteFunc(v.NodesIn(states...), part.Has)
}

// checkNoOutsiderIsNewer refuses to force quorum on an old corosync.conf while a node with a newer one is at hand. The
// quorum would make the old file the cluster's.
func checkNoOutsiderIsNewer(ps *problem.Problems, v *view.View, part *view.Partition) {
	running := uint64(0)
	for _, n := range part.Seen {
		running = max(running, n.Facts.SeenState().Version)
	}
	newer := slices.DeleteFunc(nodesWithNewerFile(v, running), part.Has)
	if len(newer) == 0 {
		return
	}

	remedy := advice.WhoseFile(v)
	if outdated := v.Outdated(); slices.ContainsFunc(outdated, part.Has) {
		remedy = advice.HowToUpdate(view.NamesOf(outdated)...)
	}
	ps.Add(problem.CodeBehind, "", remedy, "%s has a newer corosync.conf than the one that is in use on %s",
		newer[0].Name, problem.NamesOrCount(view.NamesOf(part.Seen)))
}

// warnOfUnreadOutsiders adds the harm of the outsiders that clusterctl cannot stop.
func warnOfUnreadOutsiders(ps *problem.Problems, v *view.View, part *view.Partition) {
	for _, n := range outsidersOf(v, part, view.Member, view.Apart, view.Unreadable) {
		if !n.IsRead() || v.StateOf(n) == view.Unreadable {
			ps.AddHarm(problem.SecondQuorum, problem.CodeSecondQuorum, []string{n.Name}, "",
				howto.Step(fmt.Sprintf("Make sure that corosync is stopped on %s, or you risk a split brain", n.Name)),
				"%s is up and may be in another partition: %s", n.Name, view.WhyUnplaced(n))
		}
	}

	if unreachable := view.NamesOf(v.NodesIn(view.Unreachable)); len(unreachable) > 0 {
		names := problem.NamesOrCount(unreachable)
		ps.AddHarm(problem.SecondQuorum, problem.CodeSecondQuorum, unreachable, "",
			howto.Step("To avoid a split brain, make sure that no separate cluster is running on "+names),
			"quorum will no longer require the votes of %s, which cannot be reached", names)
	}
}

// planHoldOfOutsiders returns the steps that stop the other outsiders, and keep them from starting at boot until start
// brings them back. There are none if the outsiders have too few votes for a quorum.
func planHoldOfOutsiders(p *node.Plan, v *view.View, part *view.Partition) []node.Step {
	all := outsidersOf(v, part, view.Member, view.Apart, view.Stopped, view.Unreadable, view.Unreachable)
	held := lists.Filter(outsidersOf(v, part, view.Member, view.Apart, view.Stopped), func(n *view.Node) bool {
		return n.IsRead() && !v.IsNewMachine(n)
	})
	if len(held) == 0 || !v.QuorumModel().CouldHaveQuorum(view.NamesOf(all), true) {
		return nil
	}

	names := view.NamesOf(held)
	p.Notes.AddNote(problem.Harmless("these nodes have no quorum, and must not get one"), problem.CodeSecondQuorum, "",
		howto.If("Once they can reach the other nodes again, bring them back", howto.Tool(append([]string{"start"}, names...)...)),
		"to prevent a split brain, corosync will stay stopped on %s, even after a reboot", problem.NamesOrCount(names))
	steps := outofservice.HoldSteps(v, names)

	stop := risk.Stop{Purpose: risk.StayOff, Nodes: view.NamesOf(lists.Filter(held, view.IsActive))}
	if len(stop.Nodes) == 0 {
		return steps
	}

	down := outofservice.For(v, outofservice.Request{Stop: stop}).Down()
	if obstacle := findObstacleToStop(v, stop, down); obstacle != "" { // this command is for emergencies, so that does not refuse it
		p.Notes.AddHarm(problem.SecondQuorum, problem.CodeSecondQuorum, stop.Nodes, "",
			howto.Step("To avoid a split brain, power off "+problem.NamesOrCount(stop.Nodes)+" first"),
			"corosync is running on %s in another partition, and cannot be stopped safely: %s", problem.NamesOrCount(stop.Nodes), obstacle)
		return steps
	}

	verdict.Add(&p.Notes, v, p, stop)
	steps = append(steps, down...)
	return view.ThenCommit("corosync stays stopped on "+problem.NamesOrCount(stop.Nodes), steps...) // a start could cause a split brain by then
}

// findObstacleToStop says why the steps of a stop would be refused, or returns "".
func findObstacleToStop(v *view.View, stop risk.Stop, steps []node.Step) string {
	var found problem.Problems
	if verdict.Check(&found, v, stop); found.Err() != nil {
		return found.Errors()[0].Text()
	}

	alone := v.NewPlan()
	alone.Steps = steps
	if len(v.QuorumModel().CheckPlan(alone).Needing(quorumcheck.Refuse)) > 0 {
		return "the node that stops last could have quorum by itself"
	}
	return ""
}

// warnOfHeldStart adds the harms of starting nodes that expected has held, while other nodes cannot be read. Quorum has been
// forced either on the members or on those nodes.
func warnOfHeldStart(ps *problem.Problems, v *view.View, starting []string) {
	held := lists.Filter(starting, func(name string) bool { return v.Node(name).Facts.IsParked })
	unread := view.NamesOf(v.NodesIn(view.Unreadable, view.Unreachable))
	if len(held) == 0 || len(unread) == 0 {
		return
	}

	names := problem.NamesOrCount(unread)
	remedy := howto.Step("Restore access to " + names + " first, or make sure that corosync is not running there")
	switch contact := pacemaker.Contact(v); {
	case !v.IsQuorate():
		ps.AddHarm(problem.Outage, problem.CodeQuorum, unread, "", remedy, "if %s has quorum because it expects fewer votes, it may lose quorum", names)
	case contact != nil && contact.Facts.Pacemaker.Fencing && v.QuorumModel().CouldHaveQuorum(slices.Concat(held, unread), true):
		members := v.NamesIn(view.Partitions(v)[0])
		ps.AddHarm(problem.Reset, problem.CodeFence, members, "", remedy, "if %s meets only %s, their Pacemaker will fence %s",
			problem.NamesOrCount(held), names, problem.NamesOrCount(members))
	}
}

package pacemaker

import (
	"cmp"
	"slices"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/workload/pacemaker/fencing"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

const howToEnableFencing = "Enable fencing (STONITH) for all nodes."

// takeover is a side that fences the lost nodes and starts their resources.
type takeover struct {
	risk.Side
	transition  crm.Transition
	targets     []string      // those that it fences
	leftOff     []string      // those of them that it does not switch on again
	least, most time.Duration // until they are fenced
	obstacle    string        // why it starts nothing; "": it does
}

// AddRecovery adds what Pacemaker and sbd do when only these sides are left. It asks nobody.
func (l *Losses) AddRecovery(e *risk.Effects, sides []risk.Side) {
	if !l.isAnswered(e) {
		return
	}
	var takeovers []takeover
	var others []risk.Side
	for _, s := range sides {
		own, _ := l.membersOf(s)
		for _, n := range own {
			l.addReset(e, n, s)
		}
		if l.takesOver(s) {
			takeovers = append(takeovers, l.planTakeover(e, s))
		} else {
			others = append(others, s)
		}
	}
	takeovers, isDecided := decideRace(e, takeovers)
	if !isDecided {
		return
	}
	for _, t := range takeovers {
		for _, name := range t.targets {
			e.AddFenced(name)
		}
		e.LeftOff = append(e.LeftOff, t.leftOff...)
		e.Delay, e.NeedsNoQuorum = max(e.Delay, (t.least+t.most)/2), !t.IsQuorate
	}
	l.addMoves(e, takeovers, l.stateAfter(e.Fenced, takeovers, others))
	leavesRunningNode := func(m risk.Move) bool {
		return slices.ContainsFunc(others, func(s risk.Side) bool { return s.Has(m.From) })
	}
	if !l.state().Fencing && slices.ContainsFunc(e.Moves, leavesRunningNode) {
		e.AddHarm(howto.Say(howToEnableFencing), "without fencing, resources may start elsewhere before the isolated node has stopped them")
	}
}

// isAnswered reports whether Pacemaker could be asked. If it runs and could not, that is added to what is unknown.
func (l *Losses) isAnswered(e *risk.Effects) bool {
	for _, name := range runningMembers(l.v) {
		if l.x == nil {
			e.AddUnknown(howto.Join(howto.Step("Log in as root"), howto.Say(howToAsk)), "Pacemaker is running but cannot be queried")
		} else if !view.IsAmong(l.x.members, name) {
			e.AddUnknown(howto.Step("Wait for Pacemaker to join", howto.Tool("start", "--wait", name)),
				"Pacemaker on %s has not joined the cluster", name)
		}
	}
	return l.x != nil
}

// takesOver reports whether Pacemaker keeps working on a side.
func (l *Losses) takesOver(s risk.Side) bool {
	own, _ := l.membersOf(s)
	staysUp := func(n *view.Node) bool { return l.findReset(n, s) == "" }
	return (s.IsQuorate || l.state().NoQuorumPolicy == "ignore") && slices.ContainsFunc(own, staysUp)
}

const (
	resetBySBD    = "sbd"
	resetByPolicy = "no-quorum-policy"
)

// findReset returns what makes a node on a side reset itself, or "".
func (l *Losses) findReset(n *view.Node, s risk.Side) string {
	state, facts := l.state(), cmp.Or(n.Facts, l.x.on.Facts)
	isWhole := len(s.Nodes) == len(l.x.on.Facts.Runtime.Quorum.Members)
	switch {
	case isWhole && s.IsQuorate:
	case runsSBD(facts) && HasDisklessSBD(facts) && starvesWatchdog(l.v, len(s.Nodes), s.IsQuorate):
		return resetBySBD
	case !s.IsQuorate && state.Fencing && state.ActsWithoutQuorum && state.NoQuorumPolicy != "ignore":
		return resetByPolicy
	}
	return ""
}

func (l *Losses) addReset(e *risk.Effects, n *view.Node, s risk.Side) {
	if l.findReset(n, s) == "" {
		return
	}
	e.AddFenced(n.Name)
	if s.IsQuorate {
		e.AddHarm(AddDevice, "with two_node, diskless sbd resets the surviving node when it loses its peer")
	}
}

// planTakeover goes by the scheduler's transition, and checks that the side can fence the nodes that it has lost.
func (l *Losses) planTakeover(e *risk.Effects, s risk.Side) takeover {
	state := l.state()
	own, lost := l.membersOf(s)
	transition, isKnown := l.transitions[l.lossOf(s)]
	t := takeover{Side: s, transition: transition}
	if !isKnown && len(lost) > 0 {
		e.AddUnknown(howto.Step("Check that crm_simulate works on every node", howto.OnEvery("crm_simulate --live-check")),
			"crm_simulate failed")
		t.obstacle = "cannot tell whether another node would take over"
	}
	hasWork := slices.ContainsFunc(state.Resources, func(r crm.Resource) bool { return r.IsActive() && r.Managed && !r.IsFenceDevice() })
	for _, n := range lost {
		target := nameIn(state, n)
		planned := slices.IndexFunc(transition.Fencings, func(f crm.PlannedFencing) bool { return f.Node == target })
		if !state.Fencing || planned < 0 && !hasWork {
			continue
		}
		result := l.fencing.Forecast(e, fencing.Loss{
			Target: target, ListedName: n.Name, Survivors: l.x.namesOf(own),
			IsUnpowered: slices.Contains(s.Unpowered, n.Name), CutAddresses: s.CutAddresses,
		})
		if !result.IsFenced {
			t.obstacle = n.Name + " cannot be fenced"
		} else if planned >= 0 {
			delay := transition.Fencings[planned].Delay
			t.targets, t.least, t.most = append(t.targets, n.Name), max(t.least, result.Least+delay), max(t.most, result.Most+delay)
			if result.StaysOff {
				t.leftOff = append(t.leftOff, n.Name)
			}
		}
	}
	l.fenceRemoteNodes(e, &t, l.x.namesOf(own))
	return t
}

// fenceRemoteNodes checks the fencing of the remote nodes whose connection no survivor can take over.
func (l *Losses) fenceRemoteNodes(e *risk.Effects, t *takeover, survivors []string) {
	remotes := l.state().IDsWhere(func(r crm.Resource) bool { return r.Agent == "ocf:pacemaker:remote" && !r.IsInBundle })
	for _, f := range t.transition.Fencings {
		loss := fencing.Loss{Target: f.Node, ListedName: f.Node, Survivors: survivors, CutAddresses: t.CutAddresses}
		if l.fencing != nil && slices.Contains(remotes, f.Node) && !l.fencing.Forecast(e, loss).IsFenced {
			t.obstacle = f.Node + " cannot be fenced"
		}
	}
}

// decideRace returns the sides that are left if several fence each other. Only a head start decides that.
func decideRace(e *risk.Effects, all []takeover) (left []takeover, isDecided bool) {
	fencers := lists.Filter(all, func(t takeover) bool { return len(t.targets) != 0 })
	if len(all) < 2 || len(fencers) == 0 {
		return all, true
	}
	slices.SortFunc(fencers, func(a, b takeover) int { return cmp.Compare(a.most, b.most) })
	first := fencers[0]
	if slices.ContainsFunc(fencers[1:], func(t takeover) bool { return t.least < first.most+fencing.AgentTime }) {
		e.AddUnknown(howto.Join(AddDevice,
			howto.Or("Alternatively, set pcmk_delay_base on the fence device of the node that should survive")),
			"fence race: the partitions would try to fence each other; there is no guarantee which one survives, and both may be fenced")
		return nil, false
	}
	isFenced := func(t takeover) bool { return len(lists.Without(t.Nodes, first.targets)) == 0 }
	return slices.DeleteFunc(all, isFenced), true
}

// stateAfter returns the resources of all sides together. A side that does not take over follows no-quorum-policy.
func (l *Losses) stateAfter(fenced []string, takeovers []takeover, others []risk.Side) *crm.State {
	now := l.state()
	after := now.After(crm.Transition{}, func(string) bool { return false })
	add := func(s risk.Side, t crm.Transition, hasRemotes bool) {
		own, _ := l.membersOf(risk.Side{Nodes: lists.Without(s.Nodes, fenced)})
		kept := l.x.namesOf(own)
		for _, n := range now.Nodes {
			if n.Type == "remote" && hasRemotes {
				kept = append(kept, n.Name)
			}
		}
		part := now.After(t, func(name string) bool { return slices.Contains(kept, name) })
		after.Resources = append(after.Resources, part.Resources...)
		for id, nodes := range part.Stops {
			after.Stops[id] = append(after.Stops[id], nodes...)
		}
	}
	for i, t := range takeovers {
		if t.obstacle != "" {
			t.transition = crm.Transition{}
		}
		add(t.Side, t.transition, i == 0)
	}
	for _, s := range others {
		add(s, withoutQuorum(now), false)
	}
	return after
}

// withoutQuorum returns what a partition without quorum does to the resources.
func withoutQuorum(s *crm.State) crm.Transition {
	var t crm.Transition
	for _, r := range s.Resources {
		operation := "stop"
		if s.NoQuorumPolicy == "demote" && (r.Role == crm.Promoted || r.Role == crm.Unpromoted) {
			operation = "demote"
		}
		if r.IsActive() && r.Managed && !s.Freezes {
			t.Actions = append(t.Actions, crm.Action{Operation: operation, Resource: r.ID, Node: r.Nodes[0]})
		}
	}
	return t
}

package quorumcheck

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/lists"
)

// Check plays acts of a plan in order. The plan provides their files, and what ran when it was made.
func (c *Cluster) Check(p *node.Plan, acts ...node.Act) Witnesses {
	steps := make([]node.Step, len(acts))
	for i, act := range acts {
		steps[i].Do = act
	}
	return c.check(p, steps, false)
}

// CheckPlan plays the steps of a plan, and after each of them its rollback.
func (c *Cluster) CheckPlan(p *node.Plan) Witnesses { return c.check(p, p.Steps, true) }

// After returns the states that acts lead to if every node that starts joins, and the unread nodes are off.
func (c *Cluster) After(p *node.Plan, acts ...node.Act) []votequorum.State {
	pl := c.newPlayer(p)
	pl.ignoresStrays = true
	states := []votequorum.State{c.State}
	for _, act := range acts {
		states = pl.playAct(states, act)
	}
	return states
}

// LastQuorumStopped returns the nodes that have quorum and that acts stop, if no partition may have quorum afterwards.
func (c *Cluster) LastQuorumStopped(p *node.Plan, acts ...node.Act) []string {
	quorate := c.IDsOf(slices.Concat(c.QuoratePartitions()...))
	for _, s := range c.After(p, acts...) {
		stopped := lists.Without(quorate, lists.Filter(quorate, s.IsRunning))
		if len(stopped) > 0 && !slices.ContainsFunc(s.Partitions(), s.HasQuorum) {
			return c.NamesOf(stopped)
		}
	}
	return nil
}

// ChangesVotes reports whether an act changes votes or membership. Even a stop can give quorum, by leaving a tie.
func ChangesVotes(act node.Act) bool {
	changesVotes := func(o op.Op) bool {
		return !slices.Contains([]op.Effect{op.NoEffect, op.ReplacesConf, op.RemovesConf}, op.EffectOf(o, true))
	}
	return len(act.Nodes) > 0 && slices.ContainsFunc(act.Ops, changesVotes)
}

// IsGuarded reports whether the executor refuses an act if it costs quorum.
func IsGuarded(act node.Act) bool {
	return act.StopsVoters() || act.NeedsQuorum() || StopsDeviceAlone(act)
}

// StopsDeviceAlone reports whether an act takes the vote of the quorum device from nodes that stay members.
func StopsDeviceAlone(a node.Act) bool {
	return op.Means(op.StopsDevice, a.Ops...) && !op.Means(op.StopsCorosync, a.Ops...)
}

// world is one guess about the unread nodes, with the states that the acts so far can have led to.
type world struct {
	assumes Assumption
	states  []votequorum.State
}

func (c *Cluster) worlds() []world {
	worlds := []world{{Certain, []votequorum.State{c.State}}}
	if disagreeing := c.assumeDisagreement(); !disagreeing.Equal(c.State) {
		worlds = append(worlds, world{UnreadRunning, []votequorum.State{disagreeing}})
	}
	if len(c.unread) == 0 {
		return worlds
	}

	running := c.State.AssumeSplitOff(c.unread, votequorum.AsInFile)
	if lowered := c.expectedByUnread(); lowered < c.conf.Config().ExpectedVotes() {
		running = append(running, c.State.AssumeSplitOff(c.unread, lowered)...)
	}
	unplaced := lists.Filter(c.unread, func(id node.ID) bool { return slices.Contains(c.silent, id) })
	if others := lists.Without(c.unread, unplaced); len(unplaced) > 0 && len(others) <= fewNodes {
		for _, some := range subsets(others) { // a plan can stop the unplaced nodes, on which only a bare majority depends
			running = append(running, c.State.AssumeSplitOff(slices.Concat(unplaced, some), votequorum.AsInFile)...)
		}
	}
	return append(worlds,
		world{Unplaced, c.State.AssumeSplitOff(unplaced, votequorum.AsInFile)},
		world{UnreadRunning, votequorum.Distinct(running)},
		world{UnreadRunning | UnreadForced, c.State.AssumeSplitOff(c.unread, 1)})
}

// expectedByUnread returns the fewest expected votes that the unread nodes may have taken with them when they left.
func (c *Cluster) expectedByUnread() int {
	partitions := c.State.Partitions()
	if len(partitions) == 0 {
		return votequorum.AsInFile
	}

	switch main := c.State.Tally(partitions[0][0]); {
	case len(c.QuoratePartitions()) == 0:
		return c.State.LowestExpected()
	case main.Expected > main.Votes: // it may still expect them
		return main.Expected
	case c.conf.Config().Quorum.LastManStanding: // it has counted down, last when one of them left
		return main.Votes + 1
	}
	return votequorum.AsInFile
}

// assumeDisagreement returns the state in which the members that have not reported expect as few votes as any other node.
// After a merge, such a member can have quorum although the rest of its partition has none.
func (c *Cluster) assumeDisagreement() votequorum.State {
	s, lowest := c.State, c.State.LowestExpected()
	for _, id := range c.IDsOf(c.Unheard()) {
		if s.IsRunning(id) && !s.IsQuorate(id) && lowest < s.Tally(id).Expected {
			s, _ = s.Expect(id, lowest)
		}
	}
	return s
}

func (c *Cluster) check(p *node.Plan, steps []node.Step, playsRollbacks bool) Witnesses {
	pl, worlds := c.newPlayer(p), c.worlds()
	back := &rollbacks{player: c.newPlayer(p), steps: steps, seen: map[undoAct][]votequorum.State{}}
	back.ignoresStrays = true

	for i, step := range steps {
		for j := range worlds {
			pl.at = Witness{Step: step.ID, Act: i, Assumes: worlds[j].assumes}
			worlds[j].states = pl.playAct(worlds[j].states, step.Do)
		}
		if playsRollbacks {
			back.play(worlds[0].states, i)
		}
	}
	return append(pl.found, back.found...)
}

// rollbacks plays the rollback after each step of a plan.
type rollbacks struct {
	*player
	steps    []node.Step
	undoable []int                          // the steps so far that have an undo
	seen     map[undoAct][]votequorum.State // the states from which an act was last played
}

type undoAct struct{ step, act int }

// play rolls back from the step with index last. It ends where the previous rollback has been in the same states, so a long
// plan does not take the square of its steps.
func (r *rollbacks) play(states []votequorum.State, last int) {
	if len(r.steps[last].Undo) > 0 {
		r.undoable = append(r.undoable, last)
	}

	first, _ := r.plan.FirstToUndo(last)
	for _, i := range slices.Backward(r.undoable) {
		if i < first {
			return
		}
		for j, act := range r.steps[i].Undo {
			if !r.hasBegunRequiredStep(act, last) {
				continue
			}
			if slices.EqualFunc(r.seen[undoAct{i, j}], states, votequorum.State.Equal) {
				return
			}

			r.seen[undoAct{i, j}] = states
			r.at = Witness{Step: r.steps[i].ID, Act: i, InRollback: true}
			states = r.playAct(states, act)
		}
	}
}

// hasBegunRequiredStep is false for the undo of a restart that has not happened.
func (r *rollbacks) hasBegunRequiredStep(act node.Act, last int) bool {
	if len(act.Ops) != 1 || act.Ops[0].Kind != op.KindRestartUnit {
		return true
	}
	return r.stepIndex[op.RequiredStepOf(act.Ops[0])] <= last
}

// compare notes the witnesses of one change of state, apart from losses of quorum.
func (pl *player) compare(before, after votequorum.State, assumes Assumption) {
	partitions := after.Partitions()
	quorate := lists.Filter(partitions, func(members []node.ID) bool {
		return after.HasQuorum(members) || slices.ContainsFunc(members, after.HasGained) // a moment is enough for a split brain
	})

	for i, own := range quorate {
		if !before.HasQuorum(own) && after.HasQuorum(own) {
			outside := slices.Concat(slices.Concat(partitions[:i], partitions[i+1:])...)
			pl.note(Witness{Kind: GainsQuorum, Assumes: assumes}, after, own, outside)
		}

		for _, other := range quorate[:i] {
			if wereRivals(before, own, other) {
				continue
			}
			gaining, holding := own, other
			if before.HasQuorum(own) && !before.HasQuorum(other) {
				gaining, holding = other, own
			}
			pl.note(Witness{Kind: SecondQuorum, Assumes: assumes}, after, gaining, holding)
		}
	}
}

// wereRivals reports whether some nodes of a and of b had quorum in different partitions.
func wereRivals(s votequorum.State, a, b []node.ID) bool {
	a, b = lists.Filter(a, s.IsQuorate), lists.Filter(b, s.IsQuorate)
	if len(a) == 0 || len(b) == 0 {
		return false
	}
	isApart := func(id node.ID) bool { return !s.AreTogether(a[0], id) }
	return slices.ContainsFunc(b, isApart) || slices.ContainsFunc(a, isApart)
}

// noteLosses notes the nodes that have lost quorum, or all their members, in an act.
func (pl *player) noteLosses(before, after votequorum.State, leaving []node.ID) {
	var lasting, brief, alone []node.ID
	for _, members := range after.Partitions() {
		for _, id := range members {
			_, hasDipped := after.Dip(id)
			isQuorate := after.IsQuorate(id)
			switch {
			case isQuorate && !hasDipped:
			case !before.IsQuorate(id) || slices.Contains(leaving, id):
			case !isQuorate:
				lasting = append(lasting, id)
			default:
				brief = append(brief, id)
			}
		}
		if len(members) == 1 && len(before.Members(members[0])) > 1 && !slices.Contains(leaving, members[0]) {
			alone = append(alone, members[0])
		}
	}

	var keeping []node.ID
	if len(lasting)+len(brief) > 0 {
		keeping = lists.Without(lists.Filter(slices.Concat(after.Partitions()...), after.IsQuorate), brief)
	}
	pl.note(Witness{Kind: LosesQuorum}, after, lasting, keeping)
	pl.note(Witness{Kind: LosesQuorum, IsBrief: true}, after, brief, keeping)
	pl.note(Witness{Kind: IsLeftAlone}, after, alone, nil)
}

// note adds a witness of the act that is being played, unless it concerns no node.
func (pl *player) note(w Witness, s votequorum.State, nodes, others []node.ID) {
	if len(nodes) == 0 {
		return
	}

	w.Step, w.Act, w.Starting = pl.at.Step, pl.at.Act, pl.at.Starting
	w.InRollback, w.IsGuarded = pl.at.InRollback, pl.at.IsGuarded
	w.Assumes |= pl.at.Assumes
	w.Nodes, w.Others = pl.NamesOf(nodes), pl.NamesOf(others)
	if w.Kind == SecondQuorum && w.NeedsUnread() {
		w.Unread = pl.Unread()
	}
	w.Tally = s.Tally(nodes[0])
	if w.IsBrief {
		w.Tally, _ = s.Dip(nodes[0])
		w.IsUnavoidable = pl.isReloading && len(nodes) == 1 && len(s.Members(nodes[0])) == 1
		w.IsGuarded = w.IsGuarded && !w.IsUnavoidable
	}
	pl.found = pl.found.with(w)
}

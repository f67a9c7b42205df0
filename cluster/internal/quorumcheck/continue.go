package quorumcheck

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
	"clusterctl/internal/votequorum"
)

// This file has the questions of a planner that is in the middle of a plan.

// Continue is After for acts that follow others, which have led to states. It also returns the witnesses.
func (c *Cluster) Continue(p *node.Plan, states []votequorum.State, acts ...node.Act) ([]votequorum.State, Witnesses) {
	pl := c.newPlayer(p)
	pl.ignoresStrays = true
	for i, act := range acts {
		pl.at.Act = i
		states = pl.playAct(states, act)
	}
	return states, pl.found
}

// IsFragile reports whether a fault would do harm during a change of votes, although it does none before or after the change.
// The faults are the failure of one member, which may cost quorum, and a split of the members, which may cause a second quorum.
func IsFragile(members []node.ID, before, during, after []votequorum.State) bool {
	isNewHarm := func(doesHarm func(votequorum.State) bool) bool {
		return slices.ContainsFunc(during, doesHarm) && !slices.ContainsFunc(before, doesHarm) && !slices.ContainsFunc(after, doesHarm)
	}

	typical := typicalMembers(slices.Concat(before, during, after), members)
	for _, failed := range typical {
		rest := lists.Without(members, []node.ID{failed})
		lacksQuorum := func(s votequorum.State) bool { return !s.HasQuorum(rest) }
		if isNewHarm(func(s votequorum.State) bool { return slices.ContainsFunc(s.Stop(failed), lacksQuorum) }) {
			return true
		}
	}

	return slices.ContainsFunc(typicalSides(typical, members), func(side []node.ID) bool {
		return isNewHarm(func(s votequorum.State) bool {
			return slices.ContainsFunc(s.Join(side...), votequorum.State.HasTwoQuorums)
		})
	})
}

// HasDisjointQuorums reports whether some members have quorum by themselves only before a change, and the others only after it.
// If the network splits between them just as the change is sent, it reaches one side, and both can have quorum.
func HasDisjointQuorums(members []node.ID, before, after []votequorum.State) bool {
	prevails := func(states []votequorum.State, side []node.ID) bool {
		split := votequorum.Then(states, func(s votequorum.State) []votequorum.State { return s.Join(side...) })
		return slices.ContainsFunc(split, func(s votequorum.State) bool { return s.HasQuorum(side) })
	}
	changesHands := func(from, to []node.ID) bool {
		return prevails(before, from) && prevails(after, to) && !prevails(before, to) && !prevails(after, from)
	}

	// The likeliest side is the smallest new majority of those who gain most.
	gain := func(id node.ID) int { return after[0].VotesOf(id) - before[0].VotesOf(id) }
	winners := slices.SortedStableFunc(slices.Values(members), func(a, b node.ID) int { return cmp.Compare(gain(b), gain(a)) })
	winners = winners[:sort.Search(len(winners), func(count int) bool { return prevails(after, winners[:count]) })]

	typical := typicalMembers(slices.Concat(before, after), members)
	return slices.ContainsFunc(append(typicalSides(typical, members), winners), func(side []node.ID) bool {
		rest := lists.Without(members, side)
		return changesHands(side, rest) || changesHands(rest, side)
	})
}

// typicalSides returns the groups of members that are split off in a trial.
func typicalSides(typical, members []node.ID) [][]node.ID {
	return append(subsets(typical), members[:len(members)/2])
}

// typicalMembers returns a few members as they are. Of many, it returns the first and the last of those whose
// votes are the same in all states.
func typicalMembers(states []votequorum.State, members []node.ID) []node.ID {
	if len(members) <= fewNodes {
		return members
	}

	votesOf := func(id node.ID) string {
		var votes []int
		for _, s := range states {
			votes = append(votes, s.VotesOf(id))
		}
		return fmt.Sprint(votes)
	}

	var typical []node.ID
	for _, equals := range lists.GroupBy(members, votesOf) {
		typical = lists.AppendNew(typical, equals[0], equals[len(equals)-1])
	}
	return typical
}

// WorstTally returns the votes that nodes count in the worst of the states. There must be a state and a node.
func WorstTally(states []votequorum.State, ids []node.ID) votequorum.Tally {
	var tallies []votequorum.Tally
	for _, s := range states {
		if i := slices.IndexFunc(ids, func(id node.ID) bool { return !s.IsQuorate(id) }); i >= 0 {
			return s.Tally(ids[i])
		}
		tallies = append(tallies, s.Tally(ids[0]))
	}
	return slices.MinFunc(tallies, func(a, b votequorum.Tally) int { return cmp.Compare(a.Votes-a.Quorum, b.Votes-b.Quorum) })
}

// TallyWithout returns the votes that are left in a partition when some nodes stop, in the worst order. If they cost quorum
// even for a moment, it returns the votes of that moment.
func (c *Cluster) TallyWithout(partition, stopping []string) votequorum.Tally {
	members := lists.Filter(c.IDsOf(partition), c.State.IsRunning)
	staying := lists.Without(members, c.IDsOf(stopping))
	switch {
	case len(members) == 0:
		return votequorum.Tally{}
	case len(staying) == 0:
		now := c.State.Tally(members[0])
		return votequorum.Tally{Expected: now.Expected, Quorum: now.Quorum}
	}

	isAffected := len(staying) < len(members)
	if c.State.HasQuorum(staying) { // after a merge, members can disagree
		staying = lists.Filter(staying, c.State.IsQuorate)
	}
	if !isAffected {
		return c.State.Tally(staying[0])
	}

	states := c.PartitionOf(staying).withoutVotelessClients().states
	pl := c.newPlayer(&node.Plan{})
	states = votequorum.Then(states, func(s votequorum.State) []votequorum.State { return pl.stop(s, c.IDsOf(stopping)) })
	worst := WorstTally(states, staying)
	for _, s := range states {
		for _, id := range staying {
			if dip, hasDipped := s.Dip(id); hasDipped && worst.Quorate {
				return dip
			}
		}
	}
	return worst
}

package quorumcheck

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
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

// HasDisjointQuorums reports whether a reload gives a second quorum if the network splits just as it is sent, so that it reaches
// only one side. The members have their new files in the installed states. A split that gives two quorums by itself does not count.
func HasDisjointQuorums(members []node.ID, installed []votequorum.State) bool {
	reloaded := installed[0].Reload(members[0], false)
	sides := typicalSides(typicalMembers(slices.Concat(installed, reloaded), members), members)
	sides = append(sides, likelyWinners(members, installed[0], reloaded[0])...)

	isHarmful := func(side []node.ID) bool {
		split := votequorum.Then(installed, func(s votequorum.State) []votequorum.State { return s.Join(side...) })
		partlyReloaded := votequorum.Then(split, func(s votequorum.State) []votequorum.State { return s.Reload(side[0], false) })
		return slices.ContainsFunc(partlyReloaded, votequorum.State.HasTwoQuorums) && !slices.ContainsFunc(split, votequorum.State.HasTwoQuorums)
	}
	return slices.ContainsFunc(sides, func(side []node.ID) bool {
		rest := lists.Without(members, side)
		return len(side) > 0 && len(rest) > 0 && (isHarmful(side) || isHarmful(rest))
	})
}

// likelyWinners returns the smallest sides that have quorum after a change, and consist of the members who gain most by it.
// They leave the most votes to the other side. The arbiter may vote for either side, and a tie breaker may be on either.
func likelyWinners(members []node.ID, before, after votequorum.State) [][]node.ID {
	gain := func(id node.ID) int { return after.VotesOf(id) - before.VotesOf(id) }
	backward := slices.Clone(members)
	slices.Reverse(backward)

	var sides [][]node.ID
	for _, order := range [][]node.ID{members, backward} {
		order = slices.SortedStableFunc(slices.Values(order), func(a, b node.ID) int { return cmp.Compare(gain(b), gain(a)) })
		lacksQuorum := func(count int) func(votequorum.State) bool {
			return func(s votequorum.State) bool { return !s.HasQuorum(order[:count]) }
		}
		mayWin := sort.Search(len(order), func(count int) bool {
			split := after.Join(order[:count]...)
			return len(lists.Filter(split, lacksQuorum(count))) < len(split)
		})
		mustWin := sort.Search(len(order), func(count int) bool { return !slices.ContainsFunc(after.Join(order[:count]...), lacksQuorum(count)) })
		sides = append(sides, order[:mayWin], order[:mustWin])
	}
	return sides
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
func WorstTally(states []votequorum.State, ids []node.ID) quorum.Tally {
	var tallies []quorum.Tally
	for _, s := range states {
		if i := slices.IndexFunc(ids, func(id node.ID) bool { return !s.IsQuorate(id) }); i >= 0 {
			return s.Tally(ids[i])
		}
		tallies = append(tallies, s.Tally(ids[0]))
	}
	return slices.MinFunc(tallies, func(a, b quorum.Tally) int { return cmp.Compare(a.Votes-a.Quorum, b.Votes-b.Quorum) })
}

// TallyWithout returns the votes that are left in a partition when some nodes stop, in the worst order. If they cost quorum
// even for a moment, it returns the votes of that moment.
func (c *Cluster) TallyWithout(partition, stopping []string) quorum.Tally {
	members := lists.Filter(c.IDsOf(partition), c.State.IsRunning)
	staying := lists.Without(members, c.IDsOf(stopping))
	switch {
	case len(members) == 0:
		return quorum.Tally{}
	case len(staying) == 0:
		now := c.State.Tally(members[0])
		return quorum.Tally{Expected: now.Expected, Quorum: now.Quorum}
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

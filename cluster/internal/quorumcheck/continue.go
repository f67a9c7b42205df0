package quorumcheck

import (
	"fmt"
	"slices"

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

	typical := typicalMembers(slices.Concat(before, after), members)
	return slices.ContainsFunc(typicalSides(typical, members), func(side []node.ID) bool {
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

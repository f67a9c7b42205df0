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

	hasTwoQuorums := func(s votequorum.State) bool { return len(lists.Filter(s.Partitions(), s.HasQuorum)) > 1 }
	sides := append(subsets(typical), members[:len(members)/2])
	return slices.ContainsFunc(sides, func(side []node.ID) bool {
		return isNewHarm(func(s votequorum.State) bool { return slices.ContainsFunc(s.Join(side...), hasTwoQuorums) })
	})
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

package planner

import (
	"fmt"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/quorum"
)

// How nodes that leave give up their votes without a loss of quorum.

// isVotingPair reports whether the cluster has two voters and two members at this point of the plan.
func (d *deleting) isVotingPair() bool {
	return d.roll.conf.Config().CountVoters() == 2 && len(d.roll.members) == 2
}

// takeVotes plans that the leaving nodes lose their votes, as many at a time as a reload can take.
func (d *deleting) takeVotes(nodes []*view.Node) error {
	if d.stopsWithVotes(nodes) {
		return nil
	}
	for rest := lists.Filter(nodes, func(n *view.Node) bool { return n.Conf.Votes > 0 }); len(rest) > 0; {
		count := max(1, largestBatch(min(len(rest), maxVoteBatch), func(count int) bool {
			voteless, err := d.withoutVotes(rest[:count])
			return err == nil && d.canSpareVotes(rest[:count]) && !d.roll.movesMajority(voteless)
		}))
		if err := d.planVoteRemoval(rest[:count]); err != nil {
			return err
		}
		rest = rest[count:]
	}
	return nil
}

// stopsWithVotes reports whether nodes keep their votes until they have stopped, because of auto_tie_breaker. While they
// run, they could win a tie by the old votes against a side that has the majority of the new ones.
func (d *deleting) stopsWithVotes(nodes []*view.Node) bool {
	conf := d.roll.conf.Config()
	return breaksTiesOfMany(conf) && canTie(conf) && d.canSpareVotes(nodes)
}

// canSpareVotes reports whether the other members have a majority by the present expected votes. A reload could take more
// votes than that, but a member that failed in the middle of it would take quorum with it.
func (d *deleting) canSpareVotes(nodes []*view.Node) bool {
	left := d.roll.tallyWithout(view.IDsOf(nodes)...)
	return !d.roll.quorate || votequorum.HasEnoughVotes(left)
}

// needsTwoNode reports whether two_node has to keep one of two voters quorate while the other loses its vote. The same reload
// must do both, or a split in between would give both nodes quorum. It is removed when the node has left the nodelist.
func (d *deleting) needsTwoNode(leaving []*view.Node) bool {
	rules := d.roll.conf.Config().Quorum
	return d.isVotingPair() && !rules.TwoNode && !rules.AutoTieBreaker && !d.canSpareVotes(leaving)
}

// planVoteRemoval plans the reload that takes the votes of nodes. A node with many votes may lose them in several.
func (d *deleting) planVoteRemoval(nodes []*view.Node) error {
	voteless, err := d.withoutVotes(nodes)
	if err != nil {
		return err
	}

	losses, err := d.roll.approachVotes(voteless)
	switch {
	case err != nil:
		return err
	case len(losses) == 0 || d.roll.force:
	case d.isVotingPair() && d.roll.conf.Config().Quorum.AutoTieBreaker:
		return d.refuseBesideTieBreaker(nodes[0].Name)
	case !votequorum.HasEnoughVotes(losses[0].Tally): // otherwise wait_for_all is the cause
		return d.refuseForQuorum(losses[0].Tally)
	}

	format := text.SingularOrPlural(len(nodes), "remove the vote from %s", "remove the votes from %s")
	return d.roll.planReplacement(fmt.Sprintf(format, problem.AndList(view.NamesOf(nodes))), voteless)
}

// withoutVotes returns the next configuration, in which nodes have no votes.
func (d *deleting) withoutVotes(nodes []*view.Node) (*corosyncconf.File, error) {
	return d.roll.edited(func(f *corosyncconf.File) error {
		for _, n := range nodes {
			if err := f.SetNodeVotes(n.Conf.ID, 0); err != nil {
				return err
			}
		}
		if err := addExpectedVotes(f, voteChange(nodes)); err != nil {
			return err
		}
		if d.needsTwoNode(nodes) {
			return f.SetTwoNode(true)
		}

		// Otherwise two_node comes with a later reload. If this one reached only one of the two voters, that node would have
		// quorum alone, and so would the other one with the old votes of the leaving nodes.
		if isOneVoterAway := !d.roll.tallyWith(f.Config(), d.roll.members).Quorate; isOneVoterAway {
			return d.roll.setTwoNodeIfWanted(f)
		}
		return nil
	})
}

// refuseBesideTieBreaker returns the error that one of two nodes cannot lose its vote while it
// runs. corosync ignores two_node there, and suspends auto_tie_breaker when one vote is left.
func (d *deleting) refuseBesideTieBreaker(name string) error {
	remedy := howToStopFirst(name)
	if d.v.Conf.Config().CountVoters() > 2 { // the other nodes that leave may need its vote
		remedy = howto.Step("Remove the nodes one at a time")
	}

	return problem.Refusal(problem.CodeQuorum, name, remedy,
		"with auto_tie_breaker enabled, removing this node's vote would make the remaining node lose quorum briefly")
}

// voteChange returns by how much the expected votes change when the nodes
// leave: 0 or less.
func voteChange(nodes []*view.Node) int {
	votes := 0
	for _, n := range nodes {
		votes -= n.Conf.Votes
	}
	return votes
}

// refuseForQuorum returns the error that the remaining nodes would lose quorum,
// and says what to do first.
func (d *deleting) refuseForQuorum(left quorum.Tally) error {
	leaving := view.NamesOf(d.leaving())
	members := newRollout(d.v, &node.Plan{}, 0).members
	away := lists.Without(d.v.NodesWithout(members), leaving)

	remedy := howto.Step("Remove fewer nodes at a time")
	if len(leaving) == 1 {
		remedy = howto.Step(fmt.Sprintf("Move some votes from %s to the other nodes first", leaving[0]))
	}
	if len(away) > 0 {
		remedy = howToBringBack(d.v, away...)
	}
	if configured := d.roll.plannedTally().Expected; d.roll.tallyWithout().Expected > configured {
		remedy = howto.Step("The expected votes have been raised. Reset them first", howto.Tool("expected", fmt.Sprint(configured)))
	}

	return problem.Refusal(problem.CodeQuorum, "", remedy,
		"the cluster would lose quorum without %s (%d of %d votes left, %d required)",
		problem.AndList(leaving), left.Votes, left.Expected, left.Quorum)
}

package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/assess/verdict"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/quorum"
)

// How nodes that leave give up their votes without a loss of quorum.

// maxStoppable returns how many of the nodes can be stopped at once, with their
// votes, while the others keep quorum.
func (d *deleting) maxStoppable(nodes []*view.Node) int {
	var ids []node.ID
	for i, n := range nodes {
		ids = append(ids, n.Conf.ID)
		if !d.tallyWithout(ids...).Quorate {
			return i
		}
	}
	return len(nodes)
}

// tallyWithout counts the votes at this point of the plan, after nodes have stopped. Expected votes that were
// raised at runtime apply until the first reload.
func (d *deleting) tallyWithout(ids ...node.ID) quorum.Tally {
	conf := d.roll.conf.Config()
	staying := lists.Filter(d.roll.members, func(m node.Member) bool { return !slices.Contains(ids, m.ID) })
	planned := d.roll.votesAfter(conf, d.roll.members).Without(ids...).Tally()
	if conf.Quorum.Device != nil { // its vote may depend on how many members are left
		planned = d.roll.votesAfter(conf, staying).Tally()
	}
	if now, voting := d.v.VotingNow(conf); d.roll.count == 0 && now.Expected > planned.Expected {
		return voting.Without(ids...).Tally()
	}
	return planned
}

// maxVoteless returns how many of the nodes can lose their votes in one reload. Unlike in a
// stop, they stay members, and the reload may suspend auto_tie_breaker.
func (d *deleting) maxVoteless(nodes []*view.Node) int {
	tally := d.tallyWithout()
	spare := tally.Votes - majorityOf(tally.Expected)

	count := 0
	for count < len(nodes) && spare >= nodes[count].Conf.Votes {
		spare -= nodes[count].Conf.Votes
		count++
	}

	rules := d.roll.conf.Config().Quorum
	oneCanContinueAlone := d.isVotingPair() && (rules.TwoNode || rules.AutoTieBreaker)
	if count == 0 && oneCanContinueAlone {
		return 1
	}
	return count
}

// isVotingPair reports whether the cluster has two voters and two members at this point of the plan.
func (d *deleting) isVotingPair() bool {
	return view.CountVoters(d.roll.conf.Config()) == 2 && len(d.roll.members) == 2
}

// takeVotes plans that the leaving nodes lose their votes. One reload takes
// only as many votes as leave quorum by the old expected votes. The reason is
// that a member hears that votes are gone before it hears that the others
// expect fewer.
//
// When one of two voters loses its vote, two_node keeps the other one quorate.
// two_node is removed when the node has left the nodelist.
func (d *deleting) takeVotes(nodes []*view.Node, force bool) error {
	rest := lists.Filter(nodes, func(n *view.Node) bool { return n.Conf.Votes > 0 })

	for len(rest) > 0 {
		if d.reliesOnTieBreakerWithout(rest[0]) {
			if !force {
				return d.refuseBesideTieBreaker(rest[0].Name)
			}
			d.noteForcedRemoval(rest[:1])
		}

		count := d.maxVoteless(rest)
		if count == 0 && d.isVotingPair() {
			setTwoNode := func(f *corosyncconf.File) error { return f.SetTwoNode(true) }
			if err := d.roll.planEdit("enable two_node so that one node can keep quorum alone", setTwoNode); err != nil {
				return err
			}
			continue
		}
		if count == 0 {
			if !force {
				return d.refuseFirstToLeave(rest[0])
			}
			count = len(rest)
			d.noteForcedRemoval(rest)
		}

		if err := d.planVoteRemoval(rest[:count]); err != nil {
			return err
		}
		rest = rest[count:]
	}
	return nil
}

// noteForcedRemoval notes the moment at which the members know that the nodes' votes are gone, but still expect them.
func (d *deleting) noteForcedRemoval(nodes []*view.Node) {
	during := d.tallyWithout()
	during.Votes += voteChange(nodes)
	during.Quorum = majorityOf(during.Expected)
	view.NoteLowest(d.roll.plan, during)
}

// reliesOnTieBreakerWithout reports whether n is one of two voters, and the other would have quorum
// only through auto_tie_breaker.
func (d *deleting) reliesOnTieBreakerWithout(n *view.Node) bool {
	conf := d.roll.conf.Config()
	tally := d.roll.plannedTally()
	return conf.Quorum.AutoTieBreaker && view.CountVoters(conf) == 2 && tally.Votes-n.Conf.Votes < tally.Quorum
}

// planVoteRemoval plans the reload that takes the votes of nodes.
func (d *deleting) planVoteRemoval(nodes []*view.Node) error {
	format := text.SingularOrPlural(len(nodes), "remove the vote from %s", "remove the votes from %s")
	what := fmt.Sprintf(format, problem.AndList(view.NamesOf(nodes)))

	return d.roll.planEdit(what, func(f *corosyncconf.File) error {
		for _, n := range nodes {
			if err := f.SetNodeVotes(n.Conf.ID, 0); err != nil {
				return err
			}
		}
		if err := addExpectedVotes(f, voteChange(nodes)); err != nil {
			return err
		}
		return d.roll.setTwoNodeIfWanted(f)
	})
}

// refuseFirstToLeave returns the error that quorum would be lost with the votes of n alone.
func (d *deleting) refuseFirstToLeave(n *view.Node) error {
	tally := d.tallyWithout()
	return d.refuseForQuorum(tally.Votes-n.Conf.Votes, tally.Expected, majorityOf(tally.Expected))
}

// refuseBesideTieBreaker returns the error that one of two nodes cannot lose its vote while it
// runs. corosync ignores two_node there, and suspends auto_tie_breaker when one vote is left.
func (d *deleting) refuseBesideTieBreaker(name string) error {
	remedy := howToStopFirst(name)
	if view.CountVoters(d.v.Conf.Config()) > 2 { // the other nodes that leave may need its vote
		remedy = howto.Step("Remove the nodes one at a time")
	}
	if d.canForceQuorum() {
		remedy = howto.Join(remedy, howto.Or("Alternatively, use --force to accept a brief loss of quorum"))
	}

	var ps problem.Problems
	ps.AddWith(problem.CodeQuorum, name, remedy,
		"with auto_tie_breaker enabled, removing this node's vote would make the remaining node lose quorum briefly")
	return ps
}

// majorityOf returns the votes that quorum needs by the expected votes alone, without two_node.
func majorityOf(expected int) int { return quorum.Needed(expected, 0, 0, false) }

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
func (d *deleting) refuseForQuorum(votes, expected, needed int) error {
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
	if configured := d.roll.plannedTally().Expected; d.tallyWithout().Expected > configured {
		remedy = howto.Step("The expected votes have been raised. Reset them first", howto.Tool("expected", fmt.Sprint(configured)))
	}
	if d.canForceQuorum() {
		remedy = howto.Join(remedy,
			howto.Or("Use --force to continue anyway; the cluster may then have no quorum until more nodes are online"))
	}

	var ps problem.Problems
	ps.AddWith(problem.CodeQuorum, "", remedy,
		"the cluster would lose quorum without %s (%d of %d votes left, %d required)",
		problem.AndList(leaving), votes, expected, needed)
	return ps
}

// canForceQuorum reports whether the command's --force overrides a loss of quorum. That of park does not.
// Nor does any if a remaining node would be reset or fenced.
func (d *deleting) canForceQuorum() bool {
	var ps problem.Problems
	if d.v.IsQuorate() {
		verdict.CheckQuorumLoss(&ps, stayingMembers(d.v, d.leaving()))
	}
	return d.parking == nil && ps.Err() == nil
}

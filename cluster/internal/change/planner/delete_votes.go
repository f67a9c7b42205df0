package planner

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/text"
)

// How nodes that leave give up their votes without a loss of quorum.

// maxStoppable returns how many of the nodes can be stopped at once, with their
// votes, while the others keep quorum.
func (d *deleting) maxStoppable(nodes []*view.Node) int {
	voting := d.roll.votesAfter(d.roll.conf.Config(), d.roll.members)
	var ids []node.ID
	for i, n := range nodes {
		if ids = append(ids, n.Conf.ID); !voting.Without(ids...).Tally().Quorate {
			return i
		}
	}
	return len(nodes)
}

// maxVoteless returns how many of the nodes can lose their votes in one reload. That is no
// stop: they stay members, and the reload may suspend auto_tie_breaker.
func (d *deleting) maxVoteless(nodes []*view.Node) int {
	conf := d.roll.conf.Config()
	t := d.roll.votesAfter(conf, d.roll.members).Tally()
	n, left := 0, t.Votes-quorumOf(t.Expected)
	for n < len(nodes) && left >= nodes[n].Conf.Votes {
		left -= nodes[n].Conf.Votes
		n++
	}
	if n == 0 && view.CountVoters(conf) == 2 && len(d.roll.members) == 2 && (conf.Quorum.TwoNode || conf.Quorum.AutoTieBreaker) {
		return 1
	}
	return n
}

// takeVotes plans that the leaving nodes lose their votes. One reload takes
// only as many votes as leave quorum by the old expected votes. The reason is
// that a member hears that votes are gone before it hears that the others
// expect fewer.
//
// When one of two voters loses its vote, two_node keeps the other one quorate.
// two_node is removed when the node has left the nodelist.
func (d *deleting) takeVotes(nodes []*view.Node, force bool) error {
	var rest []*view.Node
	for _, n := range nodes {
		if n.Conf.Votes > 0 {
			rest = append(rest, n)
		}
	}
	for len(rest) > 0 {
		conf := d.roll.conf.Config()
		t := d.roll.votesAfter(conf, d.roll.members).Tally()
		n := d.maxVoteless(rest)
		switch {
		case conf.Quorum.AutoTieBreaker && view.CountVoters(conf) == 2 && t.Votes-rest[0].Conf.Votes < t.Quorum && !force:
			return refuseBesideTieBreaker(rest[0].Name)
		case n > 0:
		case view.CountVoters(conf) == 2 && len(d.roll.members) == 2:
			err := d.roll.planEdit("let one of two nodes continue alone", func(f *corosyncconf.File) error { return f.SetTwoNode(true) })
			if err != nil {
				return err
			}
			continue
		case force:
			n = len(rest)
		default:
			return d.refuseForQuorum(t.Votes-rest[0].Conf.Votes, t.Expected, quorumOf(t.Expected))
		}
		batch := rest[:n]
		rest = rest[n:]
		what := "remove the " + text.SingularOrPlural(n, "vote", "votes") + " of " + problem.AndList(view.NamesOf(batch))
		err := d.roll.planEdit(what, func(f *corosyncconf.File) error {
			for _, n := range batch {
				if err := f.SetNodeVotes(n.Conf.ID, 0); err != nil {
					return err
				}
			}
			if err := addExpectedVotes(f, voteChange(batch)); err != nil {
				return err
			}
			return d.roll.setTwoNodeIfWanted(f)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// refuseBesideTieBreaker returns the error that one of two nodes cannot lose its vote while it
// runs. corosync ignores two_node there, and suspends auto_tie_breaker when one vote is left.
func refuseBesideTieBreaker(name string) error {
	var ps problem.Problems
	ps.Add(problem.CodeQuorum, name, "stop it first: "+problem.ToolCommand("stop", name)+"; --force accepts a moment without quorum",
		"with auto_tie_breaker, the last node would lose quorum while this one gives up its vote")
	return ps
}

// quorumOf returns the votes that are needed for quorum: floor(expected/2)+1.
func quorumOf(expected int) int { return expected/2 + 1 }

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
	away := slices.DeleteFunc(d.v.NodesWithout(newRollout(d.v, &node.Plan{}, 0).members), func(n string) bool { return slices.Contains(leaving, n) })
	remedy := "remove fewer nodes at once"
	if len(leaving) == 1 {
		remedy = "move votes to other nodes first"
	}
	if len(away) > 0 {
		remedy = "bring " + problem.AndList(away) + " back first, or, if dead: " +
			problem.ToolCommand(append([]string{"delnode", "--offline"}, away...)...)
	}
	var ps problem.Problems
	ps.Add(problem.CodeQuorum, "", remedy+"; --force does it all the same, and the rest may be without quorum until more nodes are there",
		"without %s the rest would lose quorum: %s of %d left, %d needed", problem.AndList(leaving), problem.CountOf(votes, "vote"), expected, needed)
	return ps
}

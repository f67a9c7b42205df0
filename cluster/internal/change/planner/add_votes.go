package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// countAffordable returns how many of the nodes can get their votes in one
// reload without a loss of quorum. Each member expects the new votes as soon as
// it has read its file, but hears of the other members' votes a moment later.
// Until then the votes that are present must be enough for quorum. The error is
// Problems if not even the first node can get its votes.
func (a *adding) countAffordable(nodes []corosyncconf.Node) (int, error) {
	conf := a.roll.conf.Config()
	room := a.roll.votesAfter(conf, a.roll.members).Room()

	count := 0
	for count < len(nodes) && room >= nodes[count].Votes {
		room -= nodes[count].Votes
		count++
	}

	if count > 0 {
		return count, nil
	}

	twoNodeKeepsQuorum := view.CountVoters(conf) == 1 && len(conf.Nodes) <= 2 && !conf.Quorum.AutoTieBreaker
	if twoNodeKeepsQuorum {
		return 1, nil
	}

	var ps problem.Problems
	ps.AddWith(problem.CodeQuorum, nodes[0].Label(), a.howToAfford(nodes[0]),
		"giving this node %s now would make the cluster lose quorum briefly", problem.CountOf(nodes[0].Votes, "vote"))
	return 0, ps
}

// howToAfford returns the remedy for a node whose votes would cost quorum.
func (a *adding) howToAfford(n corosyncconf.Node) howto.Remedy {
	away := a.v.NodesWithout(a.roll.members)
	if len(away) == 0 {
		return howto.Step("Give the node fewer votes")
	}

	remedy := a.v.HowToBringBack(away...)

	canJoinWithoutVote := !view.NeedsEqualVotes(a.v.Conf.Config()) && !a.join.IsUnparking && !a.isReturning(n)
	if canJoinWithoutVote {
		giveVotes := howto.Tool("conf", "set", "nodelist.node["+n.Name+"].quorum_votes", strconv.Itoa(n.Votes))
		remedy = howto.Join(remedy,
			howto.Or(fmt.Sprintf("Alternatively, add the node without a vote by specifying %s,votes=0. The join command uses --votes 0 instead",
				n.Name)),
			howto.If("In that case, set the node's votes once the offline nodes are back", giveVotes))
	}
	return howto.Join(remedy, howToRemoveDead(a.v, away...))
}

// planVotes plans the reload that gives new members their votes.
func (a *adding) planVotes(nodes []corosyncconf.Node) error {
	if !hasVotes(nodes) {
		return nil
	}

	what := fmt.Sprintf(text.SingularOrPlural(len(nodes), "give %s its vote", "give %s their votes"), problem.AndList(view.LabelsOf(nodes)))
	f := cmp.Or(a.withoutPings, a.roll.conf).Clone()
	a.withoutPings = nil
	before := f.Config()
	for _, n := range nodes {
		if err := setVotes(f, n, a.v.IsPVE()); err != nil {
			return fmt.Errorf("failed to edit corosync.conf: %w", err)
		}
	}

	if err := a.settleVotes(f, nodes, before); err != nil {
		return fmt.Errorf("failed to edit corosync.conf: %w", err)
	}

	c, err := a.roll.beginChange(what, f)
	if err != nil {
		return err
	}

	c.stageWant = a.deferredWant
	c.stageWantText = a.deferredText
	c.stagePhase = a.deferredPhase
	a.deferredWant = nil
	a.deferredPhase = ""
	a.roll.planChange(c)
	return nil
}

func hasVotes(nodes []corosyncconf.Node) bool {
	return slices.ContainsFunc(nodes, func(n corosyncconf.Node) bool { return n.Votes > 0 })
}

// settleVotes adjusts expected_votes and two_node in f after the nodes were
// given their votes there. before is the configuration without those votes.
func (a *adding) settleVotes(f *corosyncconf.File, nodes []corosyncconf.Node, before corosyncconf.Config) error {
	added := 0
	for _, n := range nodes {
		added += n.Votes
	}

	if err := addExpectedVotes(f, added); err != nil {
		return err
	}

	wasPairOrSingle := before.Quorum.TwoNode || view.CountVoters(before) == 1
	hasTieBreaker := before.Quorum.AutoTieBreaker || before.Quorum.Device != nil
	needsTwoNode := view.CountVoters(f.Config()) == 2 && wasPairOrSingle && !hasTieBreaker
	if needsTwoNode != before.Quorum.TwoNode {
		return f.SetTwoNode(needsTwoNode)
	}
	return nil
}

// setVotes gives a listed node its votes. One vote is the default and is not
// written, except for Proxmox VE, whose tools count none then.
func setVotes(f *corosyncconf.File, n corosyncconf.Node, isPVE bool) error {
	if n.Votes != 1 || isPVE {
		return f.SetNodeVotes(n.ID, n.Votes)
	}
	for _, s := range f.Root().Section("nodelist").Sections("node") {
		if id, _ := s.Get("nodeid"); id == strconv.FormatUint(uint64(n.ID), 10) {
			s.Unset("quorum_votes")
		}
	}
	return nil
}

package splitbrain

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/reload"
	"clusterctl/quorum"
)

// This file checks what is left of an open operation. The cluster may have changed a lot since its plan was made.

// CheckOpenActs refuses acts of an open operation that would give a partition quorum while another has it, or gets it too.
// p must have the Blobs of the acts.
func CheckOpenActs(v *view.View, p *node.Plan, acts []node.Act) problem.Problems {
	var quorate []string
	var gaining *view.Partition
	for _, part := range view.Partitions(v) {
		switch {
		case part.IsQuorate():
		case slices.ContainsFunc(acts, func(act node.Act) bool { return givesQuorum(v, p, act, part) }):
			gaining = part
		default:
			continue
		}
		quorate = append(quorate, view.PlusList(v.NamesIn(part)))
	}
	if gaining == nil || len(quorate) < 2 {
		return nil
	}

	var ps problem.Problems
	ps.AddWith(problem.CodeSecondQuorum, "",
		howto.Join(howto.Step("Reconnect the nodes first. To find out why they have lost contact, run", howto.Tool("check")),
			howto.OrIf("If that is impossible, power off "+problem.NamesOrCount(v.NamesIn(gaining))+", and run this command again")),
		"ending the operation now could cause a split brain: %s would each have quorum", problem.AndList(quorate))
	return ps
}

// givesQuorum reports whether a partition could have quorum after an act.
func givesQuorum(v *view.View, p *node.Plan, act node.Act, part *view.Partition) bool {
	isChanged := func(n *view.Node) bool {
		was := p.Seen[n.Name].Baseline
		isNew := was != nil && !was.IsInCluster // it has no vote until it has joined, and a rollback stops it first
		return slices.Contains(act.Nodes, n.Name) && !isNew
	}
	if !slices.ContainsFunc(part.Seen, isChanged) {
		return false
	}

	now := part.QuorumStatus()
	for _, o := range act.Ops {
		if o.Kind == op.KindExpectVotes && IsEnoughToExpect(v.EffectiveConfig(), now, int(o.N)) {
			return true
		}
	}

	conf, err := p.ConfigOf(act.Conf)
	if act.Conf == "" || err != nil {
		return false
	}
	votes := reload.Count(now, conf, false, func(m quorum.Member, planned int) int { return max(m.Votes, planned) })
	isWaiting := now.Total >= now.Quorum && conf.Quorum.WaitForAll && conf.ExpectedVotes() > votes.Present
	return !isWaiting && (votes.KeepsQuorum() || IsEnoughToExpect(conf, now, conf.ExpectedVotes()))
}

// CheckReturnedNodes refuses to resume an operation that takes votes or nodes out of corosync.conf, if a node has returned that was
// down when the plan was made.
func CheckReturnedNodes(v *view.View, left *node.Plan, id string) problem.Problems {
	var reloading []string
	var loaded []corosyncconf.Config
	for _, act := range view.StepActs(left) {
		if op.Means(op.SpreadsConf, act.Ops...) {
			reloading = lists.AppendNew(reloading, act.Nodes...)
		}
		if conf, err := left.ConfigOf(act.Conf); act.Conf != "" && err == nil {
			loaded = append(loaded, conf)
		}
	}

	isRemoved := func(n *view.Node) bool {
		return slices.ContainsFunc(loaded, func(conf corosyncconf.Config) bool { return !view.ListsNode(conf, *n.Conf) })
	}
	lowersVotes := left.Quorum.After.Expected < left.Quorum.Before.Expected
	if len(reloading) == 0 || !lowersVotes && !slices.ContainsFunc(v.NodesIn(view.Member, view.Apart), isRemoved) {
		return nil
	}

	var returned []string
	for _, n := range v.NodesIn(view.Member, view.Apart) {
		if slices.Contains(reloading, n.Name) {
			returned = lists.AppendNew(returned, unlistedMembers(v, v.PartitionOf(n))...)
		} else if (n.IsRead() || isRemoved(n)) && !left.Seen[n.Name].Active { // no plan removes a member that it cannot reach
			returned = append(returned, n.Name)
		}
	}
	if len(returned) == 0 {
		return nil
	}

	var ps problem.Problems
	ps.AddWith(problem.CodeSecondQuorum, "",
		howto.Join(howto.Step("Roll back the operation instead", howto.Tool("op", "undo", id)),
			howto.Or("Alternatively, power those nodes off, and run this command again")),
		"lowering the expected votes now could cause a split brain: the plan assumes that corosync is not running on %s",
		problem.NamesOrCount(returned))
	return ps
}

// unlistedMembers returns the members of a partition that corosync.conf no longer lists.
func unlistedMembers(v *view.View, p *view.Partition) []string {
	var names []string
	for _, m := range p.QuorumStatus().Members {
		if v.ByID(m.NodeID) == nil {
			names = append(names, cmp.Or(m.Name, fmt.Sprint("node ", m.NodeID)))
		}
	}
	return names
}

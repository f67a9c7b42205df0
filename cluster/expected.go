package cluster

import (
	"fmt"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// PlanExpected plans that a partition expects another number of votes. It is
// the only partition, or the one of the node that was asked for. The error, if
// any, is Problems.
//
// votequorum refuses a number below the votes that are present. While it is
// quorate, it also refuses a number so high that quorum would be lost. (See
// exec/votequorum.c, message_handler_req_lib_votequorum_setexpected, since
// 2.4.6 and 3.0.4.) Both are checked here for all versions.
func PlanExpected(votes int, v *View) (*Plan, error) {
	var ps Problems
	if !v.checkAsked(&ps) || !checkAnswered(&ps, v) || !v.checkProvider(&ps) {
		return nil, ps
	}
	conf := v.effectiveConfig()
	parts := partitions(v)
	part := choosePartition(&ps, parts)
	if part == nil || !v.checkNodelist(&ps) {
		return nil, ps
	}
	var members []Member
	var names []string
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil || !slices.Contains(part.ids, n.Conf.ID) || n.Facts == nil {
			continue
		}
		n.checkUsable(&ps)
		members, names = append(members, Member{Name: n.Name, ID: n.Conf.ID}), append(names, n.Name)
	}
	q := part.quorumStatus()
	rules := votingRules(conf)
	switch least := votesOfMembers(conf, members) + rules.Device; {
	case rules.Device > 0 && votes < least:
		ps.Add(CodeDevice, "", "bring nodes back; if the host of the device is dead for good: "+problem.ToolCommand("qdevice", "remove", "--host-gone"),
			"expected votes %d: corosync always expects the votes of the quorum device too, so %d at least", votes, least)
	case votes < q.Total:
		ps.Add(CodeQuorum, "", fmt.Sprintf("use %d or more", q.Total), "expected votes %d: the partition of %s has %d votes, and corosync does not expect fewer than there are",
			votes, problem.AndList(names), q.Total)
	case q.Quorate && votes > 2*q.Total-1:
		ps.Add(CodeQuorum, "", fmt.Sprintf("use %d to %d", q.Total, 2*q.Total-1), "expected votes %d: the partition of %s has %d votes, and would lose its quorum",
			votes, problem.AndList(names), q.Total)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p := v.plan()
	before := quorumPoint(votesOf(conf, q).Tally())
	now := votesOf(conf, q)
	now.Expected = votes
	after := now.Tally()
	p.Quorum = QuorumRange{Before: before, Lowest: before, After: quorumPoint(after)}
	if q.Expected == votes {
		return p, nil
	}
	p.Notes.Warn(CodeExpected, "", "", "this lasts until the next reload or restart of corosync, which takes the number from corosync.conf again")
	if len(members) < len(conf.Nodes) && votes < conf.ExpectedVotes() {
		p.Notes.Warn(CodeExpected, "", "make sure that "+problem.AndList(v.nodesWithout(members))+" cannot be running as a second cluster",
			"votes of nodes that are offline are no longer waited for")
	}
	want := func(expected int, quorate bool) *Want {
		return &Want{Members: members, Expected: expected, Quorate: quorate, Deadline: formTime(len(members))}
	}
	p.Steps = []Step{{
		ID: "expect", What: fmt.Sprintf("let the partition of %s expect %s", problem.AndList(names), problem.CountOf(votes, "vote")), Class: ClassReload,
		Do:   Act{Nodes: names, One: true, Ops: []Op{node.ExpectVotes(votes)}, Want: want(votes, after.Quorate)},
		Undo: []Act{{Nodes: names, One: true, Ops: []Op{node.ExpectVotes(q.Expected)}, Want: want(q.Expected, q.Quorate)}},
	}}
	return p, nil
}

// choosePartition returns the only partition, or that of the node that was
// asked for.
func choosePartition(ps *Problems, parts []*partition) *partition {
	switch len(parts) {
	case 0:
		ps.Add(CodeNoRunning, "", problem.ToolCommand("start", "--all"), "corosync runs on no node that answers")
		return nil
	case 1:
		return parts[0]
	}
	asked := -1
	for i, p := range parts {
		for _, n := range p.seen {
			if n.Asked {
				if asked >= 0 && asked != i {
					ps.Add(CodePartition, "", "name a node of the one you mean with -H", "the cluster is split into %d partitions", len(parts))
					return nil
				}
				asked = i
			}
		}
	}
	if asked < 0 {
		ps.Add(CodePartition, "", "name a node of the one you mean with -H", "the cluster is split into %d partitions", len(parts))
		return nil
	}
	return parts[asked]
}

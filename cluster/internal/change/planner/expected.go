package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// Expected plans that a partition expects another number of votes. It is
// the only partition, or the one of the node that was asked for. The error, if
// any, is Problems.
//
// votequorum refuses a number below the votes that are present. While it is
// quorate, it also refuses a number so high that quorum would be lost. (See
// exec/votequorum.c, message_handler_req_lib_votequorum_setexpected, since
// 2.4.6 and 3.0.4.) Both are checked here for all versions.
func Expected(votes int, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	if !v.CheckAsked(&ps) || !view.CheckAnswered(&ps, v) || !v.CheckProvider(&ps) {
		return nil, ps
	}
	conf := v.EffectiveConfig()
	parts := view.Partitions(v)
	part := choosePartition(&ps, parts)
	if part == nil || !v.CheckNodelist(&ps) {
		return nil, ps
	}
	warnings := checkHiddenPartition(&ps, v)
	var members []node.Member
	var names []string
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil || !slices.Contains(part.IDs, n.Conf.ID) || n.Facts == nil {
			continue
		}
		// This is a command for emergencies, so it requires only what the executor cannot do without.
		ps = append(ps, n.Facts.Unread(node.PartKey, node.PartJournal)...)
		view.CheckIdle(&ps, n.Facts, n.Name)
		members, names = append(members, node.Member{Name: n.Name, ID: n.Conf.ID}), append(names, n.Name)
	}
	q := part.QuorumStatus()
	rules := view.VotingRules(conf)
	switch least := votesOfMembers(conf, members) + rules.Device; {
	case rules.Device > 0 && votes < least:
		ps.Add(problem.CodeDevice, "",
			"bring nodes back; if the host of the device is dead for good: "+problem.ToolCommand("qdevice", "remove", "--host-gone"),
			"expected votes %d: corosync always expects the votes of the quorum device too, so %d at least", votes, least)
	case votes < q.Total:
		ps.Add(problem.CodeQuorum, "", fmt.Sprintf("use %d or more", q.Total),
			"expected votes %d: the partition of %s has %d votes, and corosync does not expect fewer than there are",
			votes, problem.AndList(names), q.Total)
	case q.Quorate && votes > 2*q.Total-1:
		ps.Add(problem.CodeQuorum, "", fmt.Sprintf("use %d to %d", q.Total, 2*q.Total-1),
			"expected votes %d: the partition of %s has %d votes, and would lose its quorum",
			votes, problem.AndList(names), q.Total)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p := v.NewPlan()
	p.Notes = append(p.Notes, warnings...)
	before := view.QuorumPoint(view.VotesOf(conf, q).Tally())
	now := view.VotesOf(conf, q)
	now.Expected = votes
	after := now.Tally()
	p.Quorum = node.QuorumRange{Before: before, Lowest: before, After: view.QuorumPoint(after)}
	if q.Expected == votes {
		return p, nil
	}
	p.Notes.Warn(problem.CodeExpected, "", "",
		"this lasts until the next reload or restart of corosync, which takes the number from corosync.conf again")
	if len(members) < len(conf.Nodes) && votes < conf.ExpectedVotes() {
		p.Notes.Warn(problem.CodeExpected, "", "make sure that "+problem.AndList(v.NodesWithout(members))+" cannot be running as a second cluster",
			"votes of nodes that are offline are no longer waited for")
	}
	if after.Quorate && !q.Quorate {
		pacemaker.WarnOfGainedQuorum(&p.Notes, v, members)
	}
	want := func(expected int, quorate bool) *node.Want {
		return &node.Want{Members: members, Expected: expected, Quorate: quorate, Deadline: view.FormTime(len(members))}
	}
	p.Steps = []node.Step{{
		ID: "expect", What: fmt.Sprintf("let the partition of %s expect %s", problem.AndList(names), problem.CountOf(votes, "vote")),
		Class: node.ClassReload,
		Do:    node.Act{Nodes: names, One: true, Ops: []node.Op{op.ExpectVotes(votes)}, Want: want(votes, after.Quorate)},
		Undo:  []node.Act{{Nodes: names, One: true, Ops: []node.Op{op.ExpectVotes(q.Expected)}, Want: want(q.Expected, q.Quorate)}},
	}}
	if after.Quorate && !q.Quorate { // pmxcfs notices that a moment later, and the next command may need it
		p.Steps = append(p.Steps, pve.AwaitWritable(v, "writable", names)...)
	}
	return p, nil
}

// checkHiddenPartition treats nodes that are up, but could not be queried, like another partition: the admin has to choose
// a side with -H. It returns the warnings for that case.
func checkHiddenPartition(ps *problem.Problems, v *view.View) (warnings problem.Problems) {
	for _, n := range v.Unplaced() {
		cause := view.WhyUnknown(n)[0].Message
		if n.Asked && !v.IsQuorate() {
			ps.Add(problem.CodePartition, "", "make sure that corosync is stopped on "+n.Name+", then name a node of your partition with -H",
				"%s is up and may be in another partition: %s", n.Name, cause)
		}
		warnings.Warn(problem.CodePartition, "", "make sure that corosync is stopped on "+n.Name+", or you risk a split brain",
			"%s is up and may be in another partition: %s", n.Name, cause)
	}
	for _, n := range v.RefusingLogin() {
		warnings.Warn(problem.CodePartition, "", "make sure that corosync is stopped on "+n.Name+", or you risk a split brain",
			"%s is up and may be in another partition: %s", n.Name, view.NodeProblem(n.Name, n.Err).Message)
	}
	return warnings
}

// choosePartition returns the only partition, or that of the node that was
// asked for.
func choosePartition(ps *problem.Problems, parts []*view.Partition) *view.Partition {
	switch len(parts) {
	case 0:
		ps.Add(problem.CodeNoRunning, "", problem.ToolCommand("start", "--all"), "corosync runs on no node that answers")
		return nil
	case 1:
		return parts[0]
	}
	asked := -1
	for i, p := range parts {
		for _, n := range p.Seen {
			if n.Asked {
				if asked >= 0 && asked != i {
					ps.Add(problem.CodePartition, "", "name a node of the one you mean with -H",
						"the cluster is split into %d partitions", len(parts))
					return nil
				}
				asked = i
			}
		}
	}
	if asked < 0 {
		ps.Add(problem.CodePartition, "", "name a node of the one you mean with -H", "the cluster is split into %d partitions", len(parts))
		return nil
	}
	return parts[asked]
}

package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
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
	part := checkPartition(&ps, v)
	if part == nil {
		return nil, ps
	}

	conf := v.EffectiveConfig()
	warnings := checkHiddenPartition(&ps, v)
	members := checkPartitionMembers(&ps, v, part)
	checkExpectedVotes(&ps, votes, conf, part, members)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	status := part.QuorumStatus()
	voting := view.VotesOf(conf, status)
	before := view.QuorumPoint(voting.Tally())
	voting.Expected = votes
	after := voting.Tally()

	p := v.NewPlan()
	p.Notes = append(p.Notes, warnings...)
	p.Quorum = node.QuorumRange{Before: before, Lowest: before, After: view.QuorumPoint(after)}
	if status.Expected == votes {
		return p, nil
	}

	p.Notes.Warn(problem.CodeExpected, "", "",
		"this change is temporary: the expected votes will revert to the value from corosync.conf when corosync is reloaded or restarted")
	if len(members) < len(conf.Nodes) && votes < conf.ExpectedVotes() {
		remedy := fmt.Sprintf("To avoid a split brain, make sure that no separate cluster is running on %s.",
			problem.AndList(v.NodesWithout(members)))
		p.Notes.Warn(problem.CodeExpected, "", remedy, "quorum will no longer require the votes of the offline nodes")
	}

	names := node.MemberNames(members)
	p.Steps = []node.Step{{
		ID:    "expect",
		What:  fmt.Sprintf("set expected votes to %d on %s", votes, problem.AndList(names)),
		Class: node.ClassReload,
		Do:    setExpectedAct(members, votes, after.Quorate),
		Undo:  []node.Act{setExpectedAct(members, status.Expected, status.Quorate)},
	}}

	gainsQuorum := after.Quorate && !status.Quorate
	if gainsQuorum {
		pacemaker.WarnOfGainedQuorum(&p.Notes, v, members)
		// pmxcfs notices the quorum a moment later, and the next command may need it.
		p.Steps = append(p.Steps, pve.AwaitWritable(v, "writable", names)...)
	}
	return p, nil
}

// checkPartition returns the partition whose expected votes are to be set, or nil after reporting why there is none.
func checkPartition(ps *problem.Problems, v *view.View) *view.Partition {
	if !checkAnswers(ps, v) {
		return nil
	}
	if !v.CheckProvider(ps) {
		return nil
	}

	part := choosePartition(ps, view.Partitions(v))
	if part == nil {
		return nil
	}
	if !v.CheckNodelist(ps) {
		return nil
	}
	return part
}

// checkPartitionMembers returns the reachable members of a partition. This command is for
// emergencies, so it requires of them only what the executor needs.
func checkPartitionMembers(ps *problem.Problems, v *view.View, part *view.Partition) []node.Member {
	var members []node.Member
	for i := range v.Nodes {
		n := &v.Nodes[i]
		isInPartition := n.Conf != nil && slices.Contains(part.IDs, n.Conf.ID)
		if !isInPartition || n.Facts == nil {
			continue
		}

		*ps = append(*ps, n.Facts.Unread(node.PartKey, node.PartJournal)...)
		view.CheckIdle(ps, n.Facts, n.Name)
		members = append(members, node.Member{Name: n.Name, ID: n.Conf.ID})
	}
	return members
}

// checkExpectedVotes refuses a number of votes that votequorum would not accept.
func checkExpectedVotes(
	ps *problem.Problems, votes int, conf corosyncconf.Config, part *view.Partition, members []node.Member,
) {
	status := part.QuorumStatus()
	names := problem.AndList(node.MemberNames(members))
	deviceVotes := view.VotingRules(conf).Device
	least := votesOfMembers(conf, members) + deviceVotes
	most := 2*status.Total - 1

	switch {
	case deviceVotes > 0 && votes < least:
		ps.Add(problem.CodeDevice, "", howto.Join("Bring the offline nodes back online.", howToRemoveDeadDevice()),
			"cannot set expected votes to %d: the minimum is %d, because corosync always includes the quorum device's votes", votes, least)
	case votes < status.Total:
		ps.Add(problem.CodeQuorum, "", fmt.Sprintf("Use a value of %d or higher.", status.Total),
			"cannot set expected votes to %d: the partition with %s already has %d votes",
			votes, names, status.Total)
	case status.Quorate && votes > most:
		ps.Add(problem.CodeQuorum, "", fmt.Sprintf("Use a value from %d to %d.", status.Total, most),
			"cannot set expected votes to %d: the partition with %s has only %s and would lose quorum",
			votes, names, problem.CountOf(status.Total, "vote"))
	}
}

// setExpectedAct returns the act that sets the expected votes on one member, and waits until all have them.
func setExpectedAct(members []node.Member, votes int, quorate bool) node.Act {
	return node.Act{
		Nodes: node.MemberNames(members),
		One:   true,
		Ops:   []node.Op{op.ExpectVotes(votes)},
		Want:  &node.Want{Members: members, Expected: votes, Quorate: quorate, Deadline: view.FormTime(len(members))},
	}
}

// checkHiddenPartition treats nodes that are up, but could not be queried, like another partition: the
// admin has to choose a side with -H. It returns the warnings for that case.
func checkHiddenPartition(ps *problem.Problems, v *view.View) (warnings problem.Problems) {
	for _, n := range v.Unplaced() {
		cause := view.WhyUnknown(n)[0].Message
		if n.Asked && !v.IsQuorate() {
			ps.Add(problem.CodePartition, "",
				fmt.Sprintf("Make sure that corosync is stopped on %s, then use -H to select a node in the partition you want to change.", n.Name),
				"%s is up and may be in another partition: %s", n.Name, cause)
		}
		warnings.Warn(problem.CodePartition, "",
			fmt.Sprintf("Make sure that corosync is stopped on %s, or you risk a split brain.", n.Name),
			"%s is up and may be in another partition: %s", n.Name, cause)
	}

	for _, n := range v.RefusingLogin() {
		warnings.Warn(problem.CodePartition, "",
			fmt.Sprintf("Make sure that corosync is stopped on %s, or you risk a split brain.", n.Name),
			"%s is up and may be in another partition: %s", n.Name, view.NodeProblem(n.Name, n.Err).Message)
	}
	return warnings
}

// choosePartition returns the only partition, or that of the node that was
// asked for.
func choosePartition(ps *problem.Problems, parts []*view.Partition) *view.Partition {
	switch len(parts) {
	case 0:
		ps.Add(problem.CodeNoRunning, "", howto.Step("Start the cluster", problem.ToolCommand("start", "--all")),
			"corosync is not running on any reachable node")
		return nil
	case 1:
		return parts[0]
	}

	asked := lists.Filter(parts, func(p *view.Partition) bool {
		return slices.ContainsFunc(p.Seen, func(n *view.Node) bool { return n.Asked })
	})
	if len(asked) != 1 {
		ps.Add(problem.CodePartition, "", "Use -H to select a node in the partition you want to change.",
			"the cluster is split into %d partitions", len(parts))
		return nil
	}
	return asked[0]
}

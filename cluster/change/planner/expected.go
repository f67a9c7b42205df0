package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/workload/pve"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/quorum"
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
	checkAskedIsPlaced(&ps, v)
	members := checkPartitionMembers(&ps, v, part)

	status, model := part.QuorumStatus(), v.QuorumModel()
	act := node.Act{
		Nodes:         node.MemberNames(members),
		One:           true,
		Ops:           []op.Op{op.ExpectVotes(votes)},
		Postcondition: &node.Postcondition{Members: members, Expected: votes, Deadline: view.FormTime(len(members))},
	}
	act.Ops = expectOps(model, act, status)
	witnesses := model.Check(&node.Plan{}, act).Assuming(quorumcheck.Certain)
	checkExpectedVotes(&ps, v, votes, part, members, witnesses)
	if votes < status.Expected && !v.IsQuorate() {
		checkNoOutsiderIsNewer(&ps, v, part)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}

	before := view.QuorumPoint(model.State.Tally(status.NodeID))
	after := model.After(&node.Plan{}, act)[0].Tally(status.NodeID)
	if after.Expected != votes && model.State.IsWaiting(status.NodeID) {
		ps.Add(problem.CodeQuorum, "", howto.Say(fmt.Sprintf("Use a value from %d to %d.", status.Total, max(status.Total, 2*status.Total-1))),
			"cannot set expected votes to %d: corosync is waiting for all nodes, and would return to %d", votes, after.Expected)
		return nil, ps
	}

	gainsQuorum := after.Quorate && !status.Quorate
	isForced := votes < min(status.Expected, conf.ExpectedVotes()) // the next node that joins may give it quorum
	if !status.Quorate && v.IsQuorate() && (gainsQuorum || isForced) {
		return nil, refuseSecondQuorum(v, part, votesOfMembers(conf, members)+conf.DeviceVotes())
	}

	p := v.NewPlan()
	p.Quorum = node.QuorumRange{Before: before, Lowest: before, After: view.QuorumPoint(after)}
	if status.Expected == votes && part.HighestExpected() <= votes {
		return p, nil
	}

	p.Notes.AddNote(problem.Harmless("each later command forecasts what its reload does to quorum"), problem.CodeExpected, "", howto.None,
		"this change is temporary: the expected votes will revert to the value from corosync.conf when corosync is reloaded or restarted")
	if votes < status.Expected {
		warnOfUnreadOutsiders(&p.Notes, v, part)
		p.Steps = planHoldOfOutsiders(p, v, part)
	}

	if unread := lists.Without(v.NamesIn(part), view.NamesOf(part.Seen)); votes > status.Expected && !after.Quorate && len(unread) > 0 {
		p.Notes.AddHarm(problem.Outage, problem.CodeQuorum, unread, "", howto.None,
			"if %s has quorum because it expects fewer votes, it will lose quorum", problem.OrList(unread))
	}

	// corosync refuses the old number if a node has joined since, or if it would end quorum. The rollback then says so.
	names := node.MemberNames(members)
	act.Postcondition.Quorate = after.Quorate
	undo := node.Act{Nodes: names, One: true, Ops: []op.Op{op.TryExpectVotes(status.Expected)}}
	p.Steps = append(p.Steps, node.Step{
		ID:    "expect",
		What:  fmt.Sprintf("set expected votes to %d on %s", votes, problem.AndList(names)),
		Class: node.ClassReload,
		Do:    act,
		Undo:  []node.Act{undo},
	})

	if gainsQuorum {
		// pmxcfs notices the quorum a moment later, and the next command may need it.
		p.Steps = append(p.Steps, pve.AwaitWritable(v, "writable", names)...)
	}
	return p, nil
}

// checkPartition returns the partition whose expected votes are to be set, or nil after reporting why there is none.
func checkPartition(ps *problem.Problems, v *view.View) *view.Partition {
	if !checkAnswers(ps, v) || !advice.CheckProvider(ps, v) {
		return nil
	}

	part := choosePartition(ps, v)
	if part == nil || !advice.CheckNodelist(ps, v) {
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
		advice.CheckIdle(ps, n.Facts, n.Name)
		members = append(members, node.Member{Name: n.Name, ID: n.Conf.ID})
	}
	return members
}

// checkExpectedVotes refuses a number of votes that votequorum would not accept.
func checkExpectedVotes(
	ps *problem.Problems, v *view.View, votes int, part *view.Partition, members []node.Member, witnesses quorumcheck.Witnesses,
) {
	status, conf := part.QuorumStatus(), v.EffectiveConfig()
	names := problem.AndList(node.MemberNames(members))
	deviceVotes := conf.DeviceVotes()
	least := votesOfMembers(conf, members) + deviceVotes
	fewest := status.Total // the quorum device may not vote on every member
	for _, n := range part.Seen {
		if q := n.Facts.Runtime.Quorum; q.Quorate {
			fewest = min(fewest, q.Total)
		}
	}
	most := max(2*fewest-1, status.Total)

	switch {
	case deviceVotes > 0 && votes < least:
		ps.Add(problem.CodeDevice, "", howto.Join(howToRegainVotes(v), howToRemoveDeadDevice()),
			"cannot set expected votes to %d: the minimum is %d, because corosync always includes the quorum device's votes", votes, least)
	case votes < status.Total:
		ps.Add(problem.CodeQuorum, "", howto.Say(fmt.Sprintf("Use a value of %d or higher.", status.Total)),
			"cannot set expected votes to %d: the partition with %s already has %s",
			votes, names, problem.CountOf(status.Total, "vote"))
	case len(witnesses.Of(quorumcheck.IsRefused))+len(witnesses.Of(quorumcheck.LosesQuorum)) > 0:
		ps.Add(problem.CodeQuorum, "", howto.Say(fmt.Sprintf("Use a value from %d to %d.", status.Total, most)),
			"cannot set expected votes to %d: the partition with %s has only %s and would lose quorum",
			votes, names, problem.CountOf(fewest, "vote"))
	}
}

// expectOps returns the Ops of an act that sets the expected votes. Canceling wait_for_all makes corosync expect the votes of its
// file again. So a partition that would still be waiting first expects only the votes that it has, which ends the wait.
func expectOps(model *quorumcheck.Cluster, act node.Act, status quorum.Status) []op.Op {
	inTurn := act
	inTurn.Ops = append([]op.Op{op.TryExpectVotes(status.Total)}, act.Ops...)
	for _, act := range []node.Act{act, inTurn} {
		if model.After(&node.Plan{}, act)[0].Tally(status.NodeID).Expected == act.Postcondition.Expected {
			return act.Ops
		}
	}
	return act.Ops
}

// refuseSecondQuorum returns the refusal to lower the expected votes of a partition while the main partition has quorum.
// The partition would have quorum if it expected so many votes.
func refuseSecondQuorum(v *view.View, part *view.Partition, votes int) problem.Problems {
	quorate, own := v.NamesIn(view.Partitions(v)[0]), view.NamesOf(part.Seen)
	others, here := problem.NamesOrCount(quorate), problem.NamesOrCount(own)
	switchSides := howto.If("To continue on "+here+" instead, stop the whole cluster, keep the other nodes from starting at boot, "+
		"and start only this partition",
		howto.Tool("stop", "--all"),
		howto.Tool(append([]string{"disable"}, quorate...)...),
		howto.Tool(append([]string{"start"}, own...)...),
		howto.Tool("-H", own[0], "expected", fmt.Sprint(votes)))
	if v.IsPVE() { // its guests keep running without corosync
		switchSides = howto.If("To continue on " + here + " instead, power off " + others + ", and then run this command again")
	}
	remedy := howto.Join(
		howto.Step("The cluster is still running on "+others+". To find out why "+here+" cannot join, run", howto.Tool("doctor")),
		switchSides)

	return problem.Refusal(problem.CodeSecondQuorum, "", remedy,
		"lowering the expected votes of %s could cause a split brain: %s already has quorum", text.PlusList(own), text.PlusList(quorate))
}

// checkAskedIsPlaced refuses to change the only known partition if the admin has chosen a node that may be in another one.
func checkAskedIsPlaced(ps *problem.Problems, v *view.View) {
	for _, n := range v.NodesIn(view.Unreadable) {
		if causes := advice.WhyNodeUnknown(n); n.Asked && len(causes) > 0 && !v.IsQuorate() {
			ps.Add(problem.CodePartition, "",
				howto.Say(fmt.Sprintf("Make sure that corosync is stopped on %s, then use -H to select a node in the partition you want to change.", n.Name)),
				"%s is up and may be in another partition: %s", n.Name, causes[0].Message)
		}
	}
}

// choosePartition returns the only partition, or that of the node that was
// asked for.
func choosePartition(ps *problem.Problems, v *view.View) *view.Partition {
	parts := view.Partitions(v)
	switch len(parts) {
	case 0:
		ps.Add(problem.CodeNoRunning, "", advice.HowToStartAll(v), "corosync is not running on any reachable node")
		return nil
	case 1:
		return parts[0]
	}

	asked := lists.Filter(parts, func(p *view.Partition) bool {
		return slices.ContainsFunc(p.Seen, func(n *view.Node) bool { return n.Asked })
	})
	if len(asked) != 1 {
		ps.Add(problem.CodePartition, "", howto.Step("Use -H to select a node in the partition you want to change"),
			"the cluster is split into %d partitions", len(parts))
		return nil
	}
	return asked[0]
}

package outofservice

import (
	"fmt"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// This file has the steps that let one node of a view.Pair go down. The other node gets a spare vote meanwhile.
//
// The vote is in no file. A node that boots therefore has half of the votes, and no quorum without the other one. Only the
// holder can have quorum alone, and it has lost the vote before the next turn gives one to the other node.

// spareVote returns the node that stays up, and its vote.
func (b builder) spareVote() (string, op.SpareVote) {
	pair, _ := b.v.Pair()
	holder := pair.Other(b.Nodes[0])
	return holder.Name, op.SpareVote{Holder: holder.Conf.ID, Votes: pair.EqualVotes()}
}

func (b builder) addSpareVote() []node.Step {
	if !b.ShiftsMajority {
		return nil
	}
	holder, vote := b.spareVote()
	return []node.Step{{
		ID: b.stepID("majority"), What: fmt.Sprintf("give %s a spare vote so that it keeps quorum without %s", holder, b.Nodes[0]),
		Class: node.ClassPrepare,
		Do:    node.Act{Nodes: []string{holder}, Ops: []op.Op{op.AddSpareVote(vote)}, Postcondition: b.membersExpect(2*vote.Votes + 1)},
		Undo:  b.ownUndo(b.dropSpareVoteActs()...),
	}}
}

func (b builder) dropSpareVote() []node.Step {
	if !b.ShiftsMajority {
		return nil
	}
	holder, vote := b.spareVote()
	return []node.Step{dropVoteStep(b.stepID("parity"), holder, vote, b.membersExpect(2*vote.Votes))}
}

// EndSpareVote returns the step that removes a spare vote which an earlier operation had to leave. members are both nodes.
func EndSpareVote(holder *view.Node, members []node.Member) node.Step {
	vote := op.SpareVote{Holder: holder.Conf.ID, Votes: holder.Conf.Votes}
	post := &node.Postcondition{Members: members, Quorate: true, Expected: 2 * vote.Votes, Deadline: view.FormTime(len(members))}
	return dropVoteStep("parity", holder.Name, vote, post)
}

func dropVoteStep(id, holder string, vote op.SpareVote, post *node.Postcondition) node.Step {
	return node.Step{
		ID: id, What: "remove the spare vote from " + holder, Class: node.ClassPrepare,
		Do: node.Act{Nodes: []string{holder}, Ops: []op.Op{op.DropSpareVote(vote)}, Postcondition: post},
	}
}

func (b builder) membersExpect(votes int) *node.Postcondition {
	return &node.Postcondition{Members: b.v.RunningMembers(nil), Quorate: true, Expected: votes, Deadline: view.FormTime(len(b.v.Nodes))}
}

// dropSpareVoteActs end the rollback of a turn. Both nodes carry the last one out, so that a node which is rolled back
// late ends the vote that the other one had to keep.
func (b builder) dropSpareVoteActs() []node.Act {
	if !b.ShiftsMajority {
		return nil
	}
	holder, vote := b.spareVote()
	drop := node.ActOn([]string{holder, b.Nodes[0]}, op.DropSpareVote(vote))
	if !b.pauses() {
		return []node.Act{drop}
	}
	return []node.Act{node.ActOn(b.Nodes, op.CheckStaysUp()), drop}
}

// withSpareVote returns the acts with which a rollback restarts a node.
func (b builder) withSpareVote(restart node.Act) []node.Act {
	if !b.ShiftsMajority {
		return []node.Act{restart}
	}
	holder, vote := b.spareVote()
	return append([]node.Act{node.ActOn([]string{holder}, op.AddSpareVote(vote)), restart}, b.dropSpareVoteActs()...)
}

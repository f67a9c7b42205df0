package planner

import (
	"fmt"
	"slices"
	"sort"
	"strconv"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// This file divides a change of votes that is too large for one reload.

// maxVoteBatch is how many nodes at most gain or lose their votes in one reload. With three, the old and the new majority
// need not have a node in common.
const maxVoteBatch = 2

// largestBatch returns the highest count from 1 to limit that is safe, or 0. All counts below a safe one must be safe too.
func largestBatch(limit int, isSafe func(count int) bool) int {
	if limit == 0 || isSafe(limit) {
		return limit
	}
	return sort.Search(limit-1, func(i int) bool { return !isSafe(i + 1) })
}

// approachVotes plans rollouts that bring the votes closer to those of conf, until conf has a safe order. If it cannot get
// there, it returns what loading conf would then cost. The functions in extend can add to each change.
func (r *rollout) approachVotes(conf *corosyncconf.File, extend ...func(confChange) confChange) (quorumcheck.Witnesses, error) {
	for {
		losses := r.chooseOrder(conf).losses
		isTooLarge := len(losses) > 0 && losses[0].IsBrief || len(losses) == 0 && r.movesMajority(conf)
		if !isTooLarge {
			return losses, nil
		}
		if hasMoved, err := r.planVoteStep(conf.Config(), extend); err != nil || !hasMoved {
			return losses, err
		}
	}
}

// movesMajority reports whether a split during the reload of conf could leave the old majority on one side, and the new one on
// the other. Smaller steps avoid that. A pair that gets two_node is exempt: it ends with that risk in any order.
func (r *rollout) movesMajority(conf *corosyncconf.File) bool {
	from, to := r.conf.Config(), conf.Config()
	isPairGettingTwoNode := to.Quorum.TwoNode && to.CountVoters() == 2 && from.CountVoters() <= 2 && from.Quorum.Device == nil
	if !r.quorate || len(r.members) < 2 || isPairGettingTwoNode || hasSameVotes(from, to, r.members) {
		return false
	}

	scratch, states := &node.Plan{}, r.forecast()
	installed, _ := r.model.Continue(scratch, states, node.ActOn(r.nodes, scratch.ConfFile(conf).Put()))
	return quorumcheck.HasDisjointQuorums(r.model.IDsOf(node.MemberNames(r.members)), installed)
}

// hasSameVotes reports whether members count the same votes with two configurations, and need as many for quorum.
func hasSameVotes(a, b corosyncconf.Config, members []node.Member) bool {
	votesInA, votesInB := votesByID(a), votesByID(b)
	differs := func(m node.Member) bool { return votesInA[m.ID] != votesInB[m.ID] }
	return !slices.ContainsFunc(members, differs) && a.ExpectedVotes() == b.ExpectedVotes() &&
		a.DeviceVotes() == b.DeviceVotes() && a.Quorum.TwoNode == b.Quorum.TwoNode
}

// checkSplitReload marks the harm of a reload that no smaller steps have made safe from a split.
func (r *rollout) checkSplitReload(conf *corosyncconf.File) {
	if r.movesMajority(conf) && !r.plan.Notes.HasCode(problem.CodeSecondQuorum, "") {
		r.plan.Notes.AddHarm(problem.SecondQuorum, problem.CodeSecondQuorum, []string{"reload"}, "",
			howto.Step("Make sure that the cluster network is stable", howto.Tool("check")),
			"if the network splits during the reload, one side can have quorum by the old votes and the other by the new ones (split brain)")
	}
}

// planVoteStep plans the longest safe step of the first voter that can make one.
func (r *rollout) planVoteStep(goal corosyncconf.Config, extend []func(confChange) confChange) (hasMoved bool, err error) {
	commitPoint, values := r.commitPoint, r.values // they belong to the last change
	r.commitPoint, r.values = "", nil
	defer func() { r.commitPoint, r.values = commitPoint, values }()

	for _, move := range voteMoves(r.conf.Config(), goal) {
		for distance := move.distance; distance != 0; distance /= 2 {
			f := r.conf.Clone()
			if err := move.apply(f, distance); err != nil {
				return false, fmt.Errorf("failed to edit corosync.conf: %w", err)
			}
			if len(r.chooseOrder(f).losses) == 0 && !r.movesMajority(f) {
				return true, r.planReplacement(move.describe(distance), f, extend...)
			}
		}
	}
	return false, nil
}

// voteMove is how far the votes of a node, or of the quorum device, may move before the last change.
type voteMove struct {
	node     *corosyncconf.Node // nil: the quorum device
	votes    int
	distance int // negative if the votes fall
}

// voteMoves lists the moves towards another configuration. Only the last change takes the vote of one of two voters, because
// that may need two_node.
func voteMoves(from, to corosyncconf.Config) []voteMove {
	var moves []voteMove
	goals, fewest := votesByID(to), 1
	if from.CountVoters() > 2 {
		fewest = 0
	}
	for i, n := range from.Nodes {
		goal, isListed := goals[n.ID]
		if isListed && (n.Votes > 0 || goal > 0 && !to.Quorum.TwoNode) {
			moves = append(moves, voteMove{&from.Nodes[i], n.Votes, max(goal, fewest) - n.Votes})
		}
	}
	if votes := from.DeviceVotes(); votes > 0 && to.Quorum.Device == nil {
		moves = append(moves, voteMove{nil, votes, 1 - votes})
	}
	return moves
}

func (m voteMove) apply(f *corosyncconf.File, distance int) error {
	if m.node == nil {
		return setPath(f, strconv.Itoa(m.votes+distance), "quorum.device.votes")
	}
	if err := f.SetNodeVotes(m.node.ID, m.votes+distance); err != nil {
		return err
	}
	if conf := f.Config(); conf.Quorum.TwoNode && conf.CountVoters() > 2 {
		if err := f.SetTwoNode(false); err != nil {
			return err
		}
	}
	return addExpectedVotes(f, distance)
}

func (m voteMove) describe(distance int) string {
	if m.node == nil {
		return fmt.Sprintf("lower the quorum device's vote count to %d", m.votes+distance)
	}
	return fmt.Sprintf("set the vote count of %s to %d", m.node.Label(), m.votes+distance)
}

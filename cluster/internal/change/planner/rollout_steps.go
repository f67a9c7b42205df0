package planner

import (
	"fmt"
	"maps"
	"sort"
	"strconv"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/quorumcheck"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// This file divides a change of votes that is too large for one reload.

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
// the other. Smaller steps avoid that. Nodes that join or leave together are exempt, because each would need a reload of its own.
func (r *rollout) movesMajority(conf *corosyncconf.File) bool {
	isBatch := len(r.joining) > 1 || len(r.leaving) > 1
	if !r.quorate || len(r.members) < 2 || isBatch || maps.Equal(votesByID(r.conf.Config()), votesByID(conf.Config())) {
		return false
	}

	reload := r.tryReload(r.forecast(), conf, nil)
	return quorumcheck.HasDisjointQuorums(r.model.IDsOf(node.MemberNames(r.members)), reload.before, reload.after)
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

// voteMoves lists the moves towards another configuration. Only the last change takes a voter's last vote, because that may
// need two_node.
func voteMoves(from, to corosyncconf.Config) []voteMove {
	var moves []voteMove
	goals := votesByID(to)
	for i, n := range from.Nodes {
		goal, isListed := goals[n.ID]
		if isListed && (n.Votes > 0 || goal > 0 && !to.Quorum.TwoNode) {
			moves = append(moves, voteMove{&from.Nodes[i], n.Votes, max(goal, 1) - n.Votes})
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
	if conf := f.Config(); conf.Quorum.TwoNode && view.CountVoters(conf) > 2 {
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

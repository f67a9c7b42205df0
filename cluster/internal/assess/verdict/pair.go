package verdict

import (
	"strconv"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/risk"
	"clusterctl/quorum"
)

// shiftedQuorum returns the votes that are left to the node of a pair that has the spare vote.
func shiftedQuorum(pair view.Pair) quorum.Tally {
	each := pair.EqualVotes()
	return quorum.Tally{Votes: each + 1, Expected: 2*each + 1, Quorum: each + 1, Quorate: true}
}

// howToSpareOneOfTwo returns the remedy for stopping one node of a pair that needs both for quorum, or "".
func (j *judge) howToSpareOneOfTwo(stopping []*view.Node) string {
	pair, isPair := j.v.Pair()
	if !isPair || len(stopping) != 1 {
		return ""
	}

	name := stopping[0].Name
	switch {
	case j.stop.ShiftsMajority: // a restart or a reload has ended the spare vote
		return "the other node has lost its spare vote, and gets a new one when you try again"
	case j.stop.Purpose == risk.Restart && pair[0].Conf.Votes != pair[1].Conf.Votes:
		key := "nodelist.node[" + pair.Other(name).Name + "].quorum_votes"
		votes := strconv.Itoa(pair.EqualVotes())
		return "give both nodes equal votes first: " + problem.ToolCommand("conf", "set", key, votes)
	case j.stop.ComesBack():
		return ""
	}

	reboot := "to reboot it while the other node keeps quorum: " + problem.ToolCommand("reboot", name)
	if j.stop.Purpose == risk.StayOff {
		reboot = "to restart its corosync while the other node keeps quorum: " + problem.ToolCommand("restart", name)
	}
	return reboot + "; to take it out for longer: " + problem.ToolCommand("park", name)
}

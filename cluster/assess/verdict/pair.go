package verdict

import (
	"strconv"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/risk"
	"clusterctl/internal/howto"
	"clusterctl/quorum"
)

// shiftedQuorum returns the votes that are left to the node of a pair that has the spare vote.
func shiftedQuorum(pair view.Pair) quorum.Tally {
	each := pair.EqualVotes()
	return quorum.Tally{Votes: each + 1, Expected: 2*each + 1, Quorum: each + 1, Quorate: true}
}

// howToSpareOneOfTwo returns the remedy for stopping one node of a pair that needs both for quorum, or "".
func (j *judge) howToSpareOneOfTwo(stopping []*view.Node) howto.Remedy {
	pair, isPair := j.v.Pair()
	if !isPair || len(stopping) != 1 {
		return howto.None
	}

	name := stopping[0].Name
	switch {
	case j.stop.ShiftsMajority: // a restart or a reload has ended the spare vote
		return howto.Step("The other node has lost its temporary extra vote. Run the command again to restore it")
	case j.stop.Purpose == risk.Restart && pair[0].Conf.Votes != pair[1].Conf.Votes:
		key := "nodelist.node[" + pair.Other(name).Name + "].quorum_votes"
		votes := strconv.Itoa(pair.EqualVotes())
		return howto.Step("First give both nodes the same number of votes", howto.Tool("conf", "set", key, votes))
	case j.stop.ComesBack():
		return howto.None
	}

	reboot := howto.If("To reboot "+name+" while the other node keeps quorum, run", howto.Tool("reboot", name))
	if j.stop.Purpose == risk.StayOff {
		reboot = howto.If("To restart corosync on "+name+" while the other node keeps quorum, run", howto.Tool("restart", name))
	}
	return howto.Join(reboot, howto.If("To take "+name+" out of service for longer, park it", howto.Tool("park", name)))
}

package quorumcheck

import (
	"slices"

	"clusterctl/cluster/votes/votequorum"
	"clusterctl/corosyncconf"
)

// MayGainQuorumAlone reports whether any of the nodes can get quorum if they start with conf, and never meet another node.
// withDevice says whether the arbiter may vote for them, as it does whenever it loses sight of the others.
func (c *Cluster) MayGainQuorumAlone(conf *corosyncconf.File, names []string, withDevice bool) bool {
	ids := c.IDsOf(names)
	if len(ids) == 0 {
		return false
	}

	started := votequorum.State{}.Install(c.newFile(conf), ids...).Start(ids...)
	states := started.Join(ids...)
	if withDevice {
		states = votequorum.Then(states, func(s votequorum.State) []votequorum.State { return s.SetDevice(true, ids...) })
	}
	return slices.ContainsFunc(append(states, started), func(s votequorum.State) bool { return s.HasQuorum(ids) })
}

// MayKeepQuorumAlone is MayGainQuorumAlone for nodes that were cut off while they ran conf. wait_for_all does not hold those back.
func (c *Cluster) MayKeepQuorumAlone(conf *corosyncconf.File, names []string, withDevice bool) bool {
	ids, others := c.IDsOf(names), c.State // the members know who wins with auto_tie_breaker
	if withDevice && conf.Config().Quorum.Device != nil {
		others = votequorum.State{}
	}

	states := others.Install(c.newFile(conf), ids...).AssumeSplitOff(ids, votequorum.AsInFile)
	if !withDevice {
		states = votequorum.Then(states, func(s votequorum.State) []votequorum.State { return s.SetDevice(false, ids...) })
	}
	return slices.ContainsFunc(states, func(s votequorum.State) bool { return s.HasQuorum(ids) })
}

package quorumcheck

import (
	"slices"

	"clusterctl/internal/votequorum"
)

// MayGainQuorumAlone reports whether any of the nodes can get quorum if they start with the cluster's file, and never meet
// another node. withDevice says whether the arbiter may vote for them, as it does whenever it loses sight of the others.
func (c *Cluster) MayGainQuorumAlone(names []string, withDevice bool) bool {
	ids := c.IDsOf(names)
	if len(ids) == 0 {
		return false
	}

	started := votequorum.State{}.Install(c.conf, ids...).Start(ids...)
	states := started.Join(ids...)
	if withDevice {
		states = votequorum.Then(states, func(s votequorum.State) []votequorum.State { return s.SetDevice(true, ids...) })
	}
	return slices.ContainsFunc(append(states, started), func(s votequorum.State) bool { return s.HasQuorum(ids) })
}

package node

import "clusterctl/quorum"

// QuorumWithout returns the votes of the node's partition after some members have stopped. They
// may stop if the result is quorate.
func (r *Runtime) QuorumWithout(ids ...ID) quorum.Tally {
	tieBreaker, _ := r.CmapValue("quorum.auto_tie_breaker_node")
	return r.Quorum.Without(tieBreaker.Text, ids...)
}

package node

import (
	"fmt"
	"slices"

	"clusterctl/quorum"
)

// QuorumWithout returns the votes of the node's partition after some members have stopped. They
// may stop if the result is quorate.
func (r *Runtime) QuorumWithout(ids ...ID) quorum.Tally {
	tieBreaker, _ := r.CmapValue("quorum.auto_tie_breaker_node")
	status := r.Quorum
	if r.losesDeviceVote(ids) {
		status.Members = slices.Clone(status.Members)
		for i := range status.Members {
			status.Members[i].Qdevice = ""
		}
	}
	return status.Without(tieBreaker.Text, ids...)
}

// losesDeviceVote reports whether the arbiter withdraws its vote when these members stop. With ffsplit, it votes only for a
// partition that has at least half of the listed nodes (qnetd-algo-ffsplit.c).
func (r *Runtime) losesDeviceVote(ids []ID) bool {
	algorithm, isSet := r.CmapValue("quorum.device.net.algorithm")
	if !HasDeviceVote(r.Quorum) || isSet && algorithm.Text != "ffsplit" {
		return false
	}

	staying := 0
	for _, m := range r.Quorum.Members {
		if m.NodeID != 0 && !slices.Contains(ids, m.NodeID) { // id 0 is the quorum device
			staying++
		}
	}
	_, hasMoreThanTwice := r.CmapValue(fmt.Sprintf("nodelist.node.%d.ring0_addr", 2*staying))
	return hasMoreThanTwice
}

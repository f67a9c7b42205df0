package risk

import (
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// Override is a harm that --force accepts.
type Override struct {
	Word string // as for --accept
	Case string // what the plan foresees
}

// Overrides returns all harms that --force accepts in a command that takes nodes out of service for this purpose.
// The help prints this list.
func (p Purpose) Overrides() []Override {
	noSuccessor := Override{
		string(problem.CodeNoSuccessor),
		"no other node can take over a promoted resource, such as a primary database: its latest data may be lost, " +
			"and the resources that need it stay down",
	}
	if p != Leave {
		return []Override{noSuccessor}
	}
	return []Override{
		{string(problem.CodeNotQuorate), "the cluster has no quorum"},
		{string(problem.CodeQuorum), "the remaining nodes would lose quorum"},
		noSuccessor,
		{string(problem.CodeUnmanaged), "an unmanaged resource may keep running on the node, and then run twice"},
		{problem.AcceptWord(problem.CodeTwoNode, DisklessSBD), "diskless sbd would reset the remaining nodes after a single failure"},
		{string(problem.CodeConfigPending), "a corosync.conf edit that has not been loaded yet could split the cluster"},
		{string(problem.CodeCeph), "the node runs Ceph daemons (Proxmox VE only)"},
	}
}

// DisklessSBD is the subject of the harm that sbd resets the nodes which survive a failure.
const DisklessSBD = "sbd"

// ForcedWords returns the words of --accept that the stop's --force stands for, or none without that flag.
func (s Stop) ForcedWords() []string {
	if !s.Force {
		return nil
	}
	return lists.Map(s.Purpose.Overrides(), func(o Override) string { return o.Word })
}

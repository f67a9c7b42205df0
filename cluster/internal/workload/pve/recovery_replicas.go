package pve

import (
	"slices"

	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/risk"
)

// checkReplicas adds what is wrong with a guest's replicas on the nodes that HA may choose.
func (r *recovery) checkReplicas(g RunningGuest, from string, choices []string) {
	for _, job := range r.jobsNeededBy(g, choices) {
		r.AddChecked("replication")
		for _, risk := range job.unread {
			r.AddRisk(risk)
		}
		if fault := r.findJobFault(job, from); fault.Message != "" {
			r.AddRisk(fault)
		}
		if err := r.replicationOn(job.target).datasetsErr; err != nil {
			r.addGuestUnknown(g.ID, howto.Step("On "+job.target+", check the ZFS pools", howto.On(job.target, "zpool status")),
				"cannot list the replicas on %s: %v", job.target, err)
		}
	}
}

// jobsNeededBy returns the jobs from whose replicas a guest would start on some nodes.
func (s *Site) jobsNeededBy(g RunningGuest, nodes []string) []replicationJob {
	if !slices.ContainsFunc(s.LocalVolumes(g.GuestConfig), s.isReplicable) {
		return nil
	}
	return lists.Filter(s.jobsOf(g.ID), func(job replicationJob) bool {
		return job.isActive() && slices.Contains(nodes, job.target)
	})
}

// oldestReplica returns in seconds how much a guest loses at most if it starts on one of some nodes.
func (s *Site) oldestReplica(g RunningGuest, from string, nodes []string) (age int64) {
	for _, job := range s.jobsNeededBy(g, nodes) {
		age = max(age, s.replicationOn(from).age(job))
	}
	return age
}

// addOtherFailedJobs adds the jobs of lost nodes that fail without changing the outcome, such as those of guests outside HA.
func (r *recovery) addOtherFailedJobs(lost []string) {
	for _, name := range lost {
		if r.Inventory[name] == nil {
			continue
		}
		for _, file := range r.v.Node(name).Facts.PVE.Homes[name] {
			for _, job := range r.jobsOf(guestIDOf(file)) {
				fault := r.findJobFault(job, name)
				if fault.Message != "" && !slices.ContainsFunc(r.Risks, func(other risk.Risk) bool { return other.Message == fault.Message }) {
					r.Flaws = append(r.Flaws, fault)
				}
			}
		}
	}
}

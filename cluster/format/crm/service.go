package crm

import (
	"slices"
	"strings"

	"clusterctl/internal/lists"
)

// ServingNodes returns, by resource, the nodes on which a client finds it now. Of a resource that was promoted in the
// baseline, only promoted instances count. One that is still starting does not count, nor one on a node that has to be fenced.
func (b *Baseline) ServingNodes(s *State) map[string][]string {
	var unclean []string
	for _, n := range s.Nodes {
		if n.Unclean {
			unclean = append(unclean, n.Name)
		}
	}
	serving := map[string][]string{}
	for _, r := range s.Resources {
		hasRole := r.Role == Promoted || !slices.Contains(b.Promoted, r.ID)
		if r.works() && r.Pending != "Starting" && hasRole {
			serving[r.ID] = append(serving[r.ID], without(r.Nodes, unclean)...)
		}
	}
	return serving
}

// DownIn returns the resources that ran in the baseline, and serve on no node in a later state. It leaves out fence devices,
// and what an admin has disabled or taken from Pacemaker.
func (b *Baseline) DownIn(s *State) []string {
	serving := b.ServingNodes(s)
	return s.IDsWhere(func(r Resource) bool {
		isWanted := b.Running[r.ID] > 0 && !r.Disabled && (r.Managed || r.Failed) && !r.IsFenceDevice()
		if !isWanted || len(serving[r.ID]) > 0 {
			return false
		}
		return !r.IsInBundle || !s.hasReplica(r.Parent) || slices.Contains(b.Promoted, r.ID) || r.Failed
	})
}

// IsSingleService reports whether a resource has only one instance, and is not a fence device.
func (s *State) IsSingleService(id string) bool {
	instances := 0
	for _, r := range s.Resources {
		if r.ID == id && !r.IsFenceDevice() {
			instances++
		}
	}
	return instances == 1
}

// FirstFailures returns the failed actions of s that had not failed on their node in the baseline.
func (b *Baseline) FirstFailures(s *State) []Failure {
	return lists.Filter(s.Failures, func(f Failure) bool {
		return !slices.ContainsFunc(b.Failures, func(known string) bool { return strings.HasPrefix(known, f.key()+"/") })
	})
}

// IsFatal reports whether the failure keeps its resource off all nodes: the agent has answered "not configured".
func (f Failure) IsFatal() bool { return f.ExitCode == 6 }

// HasTimedOut reports whether the action was ended before the agent could say what it had done.
func (f Failure) HasTimedOut() bool {
	return strings.EqualFold(f.Reason, "timed out") || strings.Contains(f.Reason, "did not complete")
}

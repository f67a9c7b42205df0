package pacemaker

import (
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/internal/text"
)

// FindCaveat returns why a resource may not survive the failure of a node, as far as the facts show, or "".
func FindCaveat(v *view.View) string {
	s := clusterState(v)
	isService := func(r crm.Resource) bool { return r.IsActive() && !r.IsFenceDevice() }
	if !slices.ContainsFunc(s.Resources, isService) {
		return ""
	}
	f := Contact(v).Facts
	switch {
	case runsSBD(f) && HasDisklessSBD(f) && starvesWatchdog(v, len(f.Runtime.Quorum.Members)-1, true):
		return "sbd would reset the surviving node"
	case s.Maintenance:
		return "resources are not recovered in maintenance mode"
	case s.Fencing && !hasFenceDevice(s) && (!runsSBD(f) || f.NoWatchdogFencing):
		return "the failed node could not be fenced"
	}
	if bound := s.IDsWhere(func(r crm.Resource) bool { return isService(r) && !hasOtherNode(s, r) }); len(bound) > 0 {
		return "no other node can run " + text.ShortList(bound)
	}
	return ""
}

// hasOtherNode reports whether another node may take a resource, by the bans, standby and the promotion scores.
func hasOtherNode(s *crm.State, r crm.Resource) bool {
	return slices.ContainsFunc(s.Nodes, func(n crm.Node) bool {
		isBanned := func(b crm.Ban) bool {
			isForRole := !b.IsPromotedOnly || r.Role == crm.Promoted
			return b.Node == n.Name && b.IsAbsolute() && isForRole && (b.Resource == r.ID || b.Resource == r.Parent)
		}
		if !n.Online || n.Standby || n.Maintenance || r.RunsOn(n.Name) || slices.ContainsFunc(s.Bans, isBanned) {
			return false
		}
		isPromoted := func(other crm.Resource) bool {
			return other.ID == r.ID && other.Role == crm.Promoted && other.RunsOn(n.Name)
		}
		return r.Role != crm.Promoted || s.Candidate(r.ID, n.Name).IsPromotable() || slices.ContainsFunc(s.Resources, isPromoted)
	})
}

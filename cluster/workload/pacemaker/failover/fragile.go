package failover

import (
	"fmt"
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Fragile returns the services that survive the failure of a node now, and would not once the nodes in gone have left.
func (s *Site) Fragile(c Change, gone []string) []risk.Risk {
	var risks []risk.Risk
	is, alone := placement(c.After), map[string][]string{}
	for _, r := range s.resources {
		if len(is[r.ID]) == 0 || r.isImplicit {
			continue
		}
		hosts := s.hostsOf(r, c.Before)
		left := lists.Filter(hosts, func(name string) bool { return !slices.Contains(gone, name) })
		switch {
		case s.survivesCrash(r, c.Before) && !s.survivesCrash(r, c.After):
			risks = append(risks, risk.Risk{
				Code: problem.CodeOwnQuorum, Subject: r.ID, Resources: []string{r.ID}, Remedy: howto.Say(howToAddMembers(r)), IsUnknown: s.votingOf(r) == ofAll,
				Message: fmt.Sprintf("after this change, %s would lose its internal quorum if any one of its nodes (%s) failed",
					r.ID, problem.AndList(is[r.ID])),
			})
		case len(hosts) > 1 && len(left) == 1:
			alone[left[0]] = append(alone[left[0]], r.ID)
		}
	}
	for _, n := range c.Before.Nodes {
		if ids := alone[n.Name]; len(ids) > 0 {
			risks = append(risks, risk.Risk{
				Code: problem.CodeResource, Subject: ids[0], Resources: ids, Remedy: howto.Step("Add a node that can take over, or change the constraints"),
				Message: fmt.Sprintf("after this change, no other node could run %s if %s failed", problem.AndList(ids), n.Name),
			})
		}
	}
	return risks
}

// hostsOf returns the nodes that could run a resource.
func (s *Site) hostsOf(r *resource, state *crm.State) []string {
	var names []string
	for _, n := range state.Nodes {
		isInService := n.Online && !n.Standby && !n.Maintenance && (n.Type != "remote" || slices.Contains(r.nodes, n.Name))
		if isInService && s.isAllowed(r, state, n.Name) && !s.isBlocked(r.ID, n.Name) && !s.HasReachedThreshold(r.ID, n.Name) {
			names = append(names, n.Name)
		}
	}
	return names
}

// isAllowed reports whether the location constraints let a resource run on a node. A promotable one must be allowed that role.
func (s *Site) isAllowed(r *resource, state *crm.State, node string) bool {
	bans := func(b crm.Ban) bool {
		return b.Node == node && b.IsAbsolute() && (b.Resource == r.ID || b.Resource == r.Top)
	}
	allows := func(l crm.Location) bool { return slices.Contains(l.Resources, r.ID) && s.layout.Applies(l, node, nil) }
	return !slices.ContainsFunc(state.Bans, bans) && (!state.IsOptIn || slices.ContainsFunc(s.layout.Locations, allows))
}

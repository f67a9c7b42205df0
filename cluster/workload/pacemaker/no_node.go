package pacemaker

import (
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// diagnoseNoNode finds resources that should run, but for which every node that is online is in standby or banned.
func diagnoseNoNode(ps *problem.Findings, on *view.Node) {
	s := on.Facts.Pacemaker
	var ids, reasons []string
	for _, r := range s.Resources {
		if why := whyNoNode(s, r); why != nil && isWanted(s, r) && !slices.Contains(ids, r.ID) {
			ids, reasons = append(ids, r.ID), append(reasons, why...)
		}
	}
	if len(ids) == 0 || !isDownOnPurpose(s) { // diagnoseWork reports the rest
		return
	}
	ps.Warn(problem.CodeCannotRun, "",
		howto.Join(howto.Step("Bring an eligible node back online, take a node out of standby, or remove a constraint"), howToShowScores(on)),
		"no node can run %s: %s", resourceList(ids), strings.Join(lists.SortedSet(reasons), "; "))
}

func howToShowScores(on *view.Node) howto.Remedy {
	return howto.Step("Check the placement scores for details", view.CommandOnNode(on, "crm_simulate --live-check --show-scores"))
}

// isWanted reports whether a resource should run, and no instance of it does.
func isWanted(s *crm.State, r crm.Resource) bool {
	runs := func(other crm.Resource) bool { return other.ID == r.ID && other.IsActive() }
	return r.Managed && !r.Disabled && !r.IsFenceDevice() && !slices.ContainsFunc(s.Resources, runs)
}

// whyNoNode returns what keeps a resource off the nodes that are online, or nil if one of them may run it.
func whyNoNode(s *crm.State, r crm.Resource) []string {
	var reasons []string
	for _, n := range s.Nodes {
		ban := slices.IndexFunc(s.Bans, func(b crm.Ban) bool {
			return (b.Resource == r.ID || b.Resource == r.Parent) && b.Node == n.Name && b.IsAbsolute() && !b.IsPromotedOnly
		})
		switch {
		case !n.Online:
		case ban >= 0:
			reasons = append(reasons, "constraint "+s.Bans[ban].ID+" excludes "+n.Name)
		case n.Standby:
			reasons = append(reasons, n.Name+" is in standby")
		case n.Maintenance:
			reasons = append(reasons, n.Name+" is in maintenance mode")
		default:
			return nil
		}
	}
	return reasons
}

// isAllInStandby reports whether every node that is online is in standby.
func isAllInStandby(s *crm.State) bool {
	return !slices.ContainsFunc(s.Nodes, func(n crm.Node) bool { return n.Online && !n.Standby })
}

// howToEndStandby is the remedy for a cluster in which all nodes are in standby. The attribute may be permanent or transient.
func howToEndStandby(v *view.View, on *view.Node) howto.Remedy {
	var drained, names []string
	for _, n := range v.Nodes {
		if n.Conf == nil {
			continue
		}
		if member := on.Facts.Pacemaker.Member(n.Conf.ID); member.Online && n.Facts != nil && n.Facts.IsDrained {
			drained = append(drained, n.Name)
		} else if member.Online {
			names = append(names, member.Name)
		}
	}
	if len(drained) > 0 {
		return howto.Step("Take the drained nodes out of standby", howto.Tool(append([]string{"undrain"}, drained...)...))
	}
	return howto.Step("Take the nodes out of standby", view.CommandOnNode(on,
		"for n in "+ssh.Quote(names...)+"; do crm_attribute -N $n -n standby -l forever -D; crm_attribute -N $n -n standby -l reboot -D; done"))
}

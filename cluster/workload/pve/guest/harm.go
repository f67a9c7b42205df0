package guest

import (
	"context"
	"maps"
	"slices"

	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/harm"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// EstateOn returns the /etc/pve of a node, without its guests.
func (s *Site) EstateOn(f *node.Facts) harm.Estate {
	e := harm.Estate{DB: pmxcfs.Database{}, Retentions: map[string]string{}}
	if f == nil {
		return e
	}

	maps.Copy(e.DB, f.PVE.Files)
	if h := s.Inventory[f.Node]; h != nil {
		e.DB[pveconf.CronFile], e.DB[pveconf.UsersFile] = h.cronJobs, h.access
	}
	for name, h := range s.Inventory {
		e.Retentions[hosts.FirstLabel(name)] = h.vzdump.Retention
	}
	return e
}

// WarnOfHarm checks the rules for the guests that leave the lost nodes, including those that HA recovers.
func (l *LostNodes) WarnOfHarm(ps *problem.Problems, fates []Recovered) {
	cluster := l.site.EstateOn(l.site.v.PVEMember())
	var found []harm.BrokenRule
	for _, g := range fates {
		targets := []string{g.To}
		if g.Way == risk.ByHA {
			targets, _ = l.site.ChoicesOfHA(g.ID, l.site.v.WritableMembers())
		}
		found = append(found, cluster.FindHarmOfMove(pveconf.GuestAt(g.ID, g.From), targets)...)
	}
	harm.Report(ps, found)
}

// ReadSiteForHarm returns nil if there are no guests, or if they cannot be read.
func ReadSiteForHarm(ctx context.Context, ps *problem.Problems, v *view.View, nodes map[string]node.Node) *Site {
	if !v.IsPVE() || !slices.ContainsFunc(v.Nodes, isAnyKnownTo) { // a half-separated node may have guests of its own
		return nil
	}

	inventory, err := ReadInventoryForFailures(ctx, v, nodes)
	if err != nil {
		ps.AddHarm(problem.LostData, problem.CodeNotKnown, []string{"backups"}, "",
			howto.Step("Fix the error, or check yourself that a backup job will cover each guest"),
			"cannot determine whether the guests keep their backups: %v", err)
		return nil
	}
	return NewSite(v, inventory)
}

// WarnOfHarmOfRemoval checks the rules for the guests of nodes that are removed.
func WarnOfHarmOfRemoval(ctx context.Context, ps *problem.Problems, v *view.View, nodes map[string]node.Node, names []string) {
	if s := ReadSiteForHarm(ctx, ps, v, nodes); s != nil {
		harm.Report(ps, s.findHarmOfRemoval(names))
	}
}

// findHarmOfRemoval looks at the guests that will now never return to the nodes, and at those that HA recovers from a dead one.
// CheckMoves looks at those that the plan moves, and Leftovers names those that stay behind.
func (s *Site) findHarmOfRemoval(names []string) (found []harm.BrokenRule) {
	member := s.v.PVEMember()
	if member == nil {
		return nil
	}

	cluster, homes := s.EstateOn(member), HomesOf(member.PVE)
	for _, name := range names {
		n := s.v.Node(name)
		if n == nil || n.Conf == nil {
			continue
		}

		away := slices.Concat(member.PVE.RecoveredByNode[n.Conf.ID], cluster.ListedByJobsOf(name, slices.Collect(maps.Keys(homes))))
		if n.Facts != nil && n.Facts.PVE != nil {
			away = append(away, n.Facts.PVE.Displaced...)
		}
		for _, id := range lists.SortedSet(away) {
			found = append(found, cluster.FindHarmOfMove(pveconf.GuestAt(id, name), lists.Without([]string{homes[id]}, names))...)
		}

		for _, g := range s.HA.Guests {
			if g.Node == name && n.Facts == nil {
				targets, _ := s.ChoicesOfHA(g.ID, lists.Without(s.v.WritableMembers(), names))
				found = append(found, cluster.FindHarmOfMove(pveconf.GuestAt(g.ID, name), targets)...)
			}
		}
	}
	return found
}

package pve

import (
	"context"
	"maps"
	"slices"

	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/harm"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// WarnOfHarm checks the rules for the guests of all sides.
func (s Sides) WarnOfHarm(ctx context.Context, ps *problem.Problems, nodes map[string]node.Node) {
	if len(s.sides) == 0 {
		return
	}
	site := guest.ReadSiteForHarm(ctx, ps, s.v, nodes)
	if site != nil {
		harm.Report(ps, s.findHarm(site))
	}
	for _, own := range s.sides {
		if ids, storage := own.unreadGuests(site), s.lostStorage(own); len(ids) > 0 && len(storage) > 0 {
			ps.AddHarm(problem.Outage, problem.CodeGuests, ids, own.on.Name, howto.Step("Check that these guests have no volumes on that storage"),
				"cannot determine whether %s can start without the shared storage %s, which will be disabled",
				problem.AndList(ids), problem.AndList(storage))
		}
	}
}

// unreadGuests returns the side's guests whose configuration is not known. site may be nil.
func (own side) unreadGuests(site *guest.Site) (ids []string) {
	for _, file := range own.guestsIn(own.homes...) {
		ids = append(ids, pveconf.GuestIDOf(file))
	}
	if site == nil || site.Inventory[own.on.Name] == nil {
		return ids
	}

	h := site.Inventory[own.on.Name]
	return lists.Filter(ids, func(id string) bool {
		return !slices.ContainsFunc(h.Guests, func(g guest.Running) bool { return g.ID == id && g.IsKnown }) &&
			!slices.ContainsFunc(h.Stopped, func(c guest.Config) bool { return c.ID == id })
	})
}

// findHarm forecasts each side as script/separation.sh leaves it, as far as that concerns the rules.
func (s Sides) findHarm(site *guest.Site) (found []harm.BrokenRule) {
	for _, own := range s.sides {
		before := site.EstateOn(own.on.Facts)
		lost := s.lostStorage(own)
		shared := lists.Without(sharedStorage(own.on), lost)
		alone := harm.Estate{DB: before.DB.WithDisabledStorage(lost), Retentions: before.Retentions}
		was := before.DB.Access()

		for _, name := range slices.Sorted(maps.Keys(site.Inventory)) {
			h := site.Inventory[name]
			before.Homes = []string{hosts.FirstLabel(name)}
			for _, c := range append(h.RunningConfigs(), h.Stopped...) {
				switch g := pveconf.GuestAt(c.ID, name); {
				case !slices.Contains(own.homes, g.Home):
					reachable := lists.Filter(harm.StoragesOfDisks(c.Volumes), func(id string) bool { return slices.Contains(shared, id) })
					found = append(found, harm.OfFreedID(was, was.WithoutGuest(g.Number), g, reachable)...)
				case !own.isCluster:
					for _, one := range append(harm.ToBackups(before, alone, g, before.Homes), harm.ToStart(before, alone, g, c.Volumes)...) {
						one.When = " once that node gives up its shared storage"
						found = append(found, one)
					}
				}
			}
		}
	}
	return found
}

package pve

import (
	"context"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// This file forecasts /etc/pve after each kind of change, and checks the rules of harm.go on it.

// origin is an estate before a join, with the guests that come from it.
type origin struct {
	Estate
	guests   []GuestFile
	subjects []string // its users and tokens that exist after the join
}

// noteOrigin records the machine as it was, but with the ids and storage names that it has in the cluster.
func (t *transfer) noteOrigin() {
	own := Estate{DB: t.own, Homes: []string{t.home}, Retentions: map[string]string{t.home: t.data.Retention}}
	t.origins = append(t.origins, origin{Estate: own, guests: t.guests, subjects: t.subjects})
}

// warnOfHarm checks the rules for the guests of all sides of a join.
func (m *merger) warnOfHarm(ps *problem.Problems, before, after Database) {
	if len(m.origins) == 0 {
		return
	}

	retentions := map[string]string{}
	for _, home := range m.oldHomes {
		retentions[home] = m.memberData.Retention
	}
	cluster := origin{Estate: Estate{DB: before, Homes: m.oldHomes, Retentions: retentions}, subjects: before.Access().Subjects()}
	cluster.guests = slices.SortedFunc(maps.Values(before.Guests()), func(a, b GuestFile) int { return CompareGuestIDs(a.ID, b.ID) })
	for _, machine := range m.origins {
		maps.Copy(retentions, machine.Retentions)
	}

	joined := Estate{DB: after, Homes: m.allHomes, Retentions: retentions}
	found := cluster.findHarmOfJoin(joined, lists.Without(m.allHomes, m.oldHomes)) // a gap on the cluster's own nodes is not new
	for _, machine := range m.origins {
		found = append(found, machine.findHarmOfJoin(joined, m.allHomes)...)
	}
	ReportHarm(ps, found)
}

// findHarmOfJoin checks the guests of an origin, with their backups on some nodes. The origin's own users and tokens get
// no more than they had: see accessTransfer.
func (o origin) findHarmOfJoin(joined Estate, homes []string) (found []Harm) {
	was, is := o.DB.Access(), joined.DB.Access()
	strangers := lists.Without(is.Subjects(), o.subjects)
	for _, g := range o.guests {
		volumes := configOf(o.DB, g).Volumes
		found = slices.Concat(found,
			FindBackupHarm(o.Estate, joined, g, homes),
			FindAccessHarm(was, is, strangers, g, volumes),
			FindStartHarm(o.Estate, joined, g, volumes))
	}
	return found
}

// EstateOn returns the /etc/pve of a node, without its guests.
func (s *Site) EstateOn(f *node.Facts) Estate {
	e := Estate{DB: Database{}, Retentions: map[string]string{}}
	if f == nil {
		return e
	}

	maps.Copy(e.DB, f.PVE.Files)
	if h := s.Inventory[f.Node]; h != nil {
		e.DB[CronFile], e.DB[UsersFile] = h.cronJobs, h.access
	}
	for name, h := range s.Inventory {
		e.Retentions[HomeOf(name)] = h.vzdump.Retention
	}
	return e
}

// GuestAt returns a guest such as vm:100 on a node. The result has no Path.
func GuestAt(id, name string) GuestFile {
	_, number, _ := strings.Cut(id, ":")
	return GuestFile{ID: id, Number: number, Home: HomeOf(name)}
}

// FindHarmOfMove checks the first rule for a guest that moves to one of some nodes. A move changes no permission, and
// WhatIsMissing keeps the third rule.
func (e Estate) FindHarmOfMove(g GuestFile, targets []string) []Harm {
	var homes []string
	for _, target := range lists.Without(targets, []string{""}) {
		homes = append(homes, HomeOf(target))
	}

	before := Estate{DB: e.DB, Homes: []string{g.Home}, Retentions: e.Retentions}
	if _, isKnown := e.Retentions[g.Home]; !isKnown && len(homes) > 0 { // nothing suggests that a dead node had another vzdump.conf
		before.Retentions = map[string]string{g.Home: e.Retentions[homes[0]]}
	}
	return FindBackupHarm(before, e, g, homes)
}

// WarnOfHarm checks the rules for the guests that leave the lost nodes, including those that HA recovers.
func (l *LostNodes) WarnOfHarm(ps *problem.Problems, fates []RecoveredGuest) {
	cluster := l.site.EstateOn(l.site.v.PVEMember())
	var found []Harm
	for _, g := range fates {
		targets := []string{g.To}
		if g.Way == risk.ByHA {
			targets, _ = l.site.ChoicesOfHA(g.ID, l.site.v.WritableMembers())
		}
		found = append(found, cluster.FindHarmOfMove(GuestAt(g.ID, g.From), targets)...)
	}
	ReportHarm(ps, found)
}

// ReadSiteForHarm returns nil if there are no guests, or if they cannot be read.
func ReadSiteForHarm(ctx context.Context, ps *problem.Problems, v *view.View, nodes map[string]node.Node) *Site {
	if !v.IsPVE() || !HasGuests(v) {
		return nil
	}

	inventory, err := ReadInventoryForFailures(ctx, v, nodes)
	if err != nil {
		ps.Warn(problem.CodeNotKnown, "", howto.Step("Afterwards, check that a backup job covers each guest"),
			"cannot determine whether the guests keep their backups: %v", err)
		return nil
	}
	return NewSite(v, inventory)
}

// WarnOfHarmOfRemoval checks the rules for the guests of nodes that are removed.
func WarnOfHarmOfRemoval(ctx context.Context, ps *problem.Problems, v *view.View, nodes map[string]node.Node, names []string) {
	if s := ReadSiteForHarm(ctx, ps, v, nodes); s != nil {
		ReportHarm(ps, s.findHarmOfRemoval(names))
	}
}

// findHarmOfRemoval looks at the guests that will now never return to the nodes, and at those that HA recovers from a dead one.
// CheckMoves looks at those that the plan moves, and Leftovers names those that stay behind.
func (s *Site) findHarmOfRemoval(names []string) (found []Harm) {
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
			found = append(found, cluster.FindHarmOfMove(GuestAt(id, name), lists.Without([]string{homes[id]}, names))...)
		}

		for _, g := range s.HA.Guests {
			if g.Node == name && n.Facts == nil {
				targets, _ := s.ChoicesOfHA(g.ID, lists.Without(s.v.WritableMembers(), names))
				found = append(found, cluster.FindHarmOfMove(GuestAt(g.ID, name), targets)...)
			}
		}
	}
	return found
}

// ListedByJobsOf returns those of the guests that a job of a node has in its list or pool. HA leaves no other trace of a recovery.
func (e Estate) ListedByJobsOf(name string, ids []string) (listed []string) {
	for _, job := range e.DB.BackupJobs() {
		if job.Text("node") == HomeOf(name) && job.Text("vmid")+job.Text("pool") != "" {
			listed = append(listed, lists.Filter(ids, func(id string) bool { return e.DB.Selects(job, GuestAt(id, name).Number) })...)
		}
	}
	return listed
}

// WarnOfHarm checks the rules for the guests of all sides.
func (s Sides) WarnOfHarm(ctx context.Context, ps *problem.Problems, nodes map[string]node.Node) {
	if len(s.sides) == 0 {
		return
	}
	site := ReadSiteForHarm(ctx, ps, s.v, nodes)
	if site != nil {
		ReportHarm(ps, s.findHarm(site))
	}
	for _, own := range s.sides {
		if ids, storage := own.unreadGuests(site), s.lostStorage(own); len(ids) > 0 && len(storage) > 0 {
			ps.AddHarm(problem.CodeGuests, ids, own.on.Name, howto.Step("Check that these guests have no volumes on that storage"),
				"cannot determine whether %s can start without the shared storage %s, which will be disabled",
				problem.AndList(ids), problem.AndList(storage))
		}
	}
}

// unreadGuests returns the side's guests whose configuration is not known. site may be nil.
func (own side) unreadGuests(site *Site) (ids []string) {
	for _, file := range own.guestsIn(own.homes...) {
		ids = append(ids, GuestIDOf(file))
	}
	if site == nil || site.Inventory[own.on.Name] == nil {
		return ids
	}

	h := site.Inventory[own.on.Name]
	return lists.Filter(ids, func(id string) bool {
		return !slices.ContainsFunc(h.Guests, func(g RunningGuest) bool { return g.ID == id && g.IsKnown }) &&
			!slices.ContainsFunc(h.Stopped, func(c GuestConfig) bool { return c.ID == id })
	})
}

// findHarm forecasts each side as script/separation.sh leaves it, as far as that concerns the rules.
func (s Sides) findHarm(site *Site) (found []Harm) {
	for _, own := range s.sides {
		before := site.EstateOn(own.on.Facts)
		lost := s.lostStorage(own)
		shared := lists.Without(sharedStorage(own.on), lost)
		alone := Estate{DB: before.DB.WithDisabledStorage(lost), Retentions: before.Retentions}
		was := before.DB.Access()

		for _, name := range slices.Sorted(maps.Keys(site.Inventory)) {
			h := site.Inventory[name]
			before.Homes = []string{HomeOf(name)}
			for _, c := range append(h.RunningConfigs(), h.Stopped...) {
				switch g := GuestAt(c.ID, name); {
				case !slices.Contains(own.homes, g.Home):
					reachable := lists.Filter(StoragesOfDisks(c.Volumes), func(id string) bool { return slices.Contains(shared, id) })
					found = append(found, FindHarmOfFreedID(was, was.WithoutGuest(g.Number), g, reachable)...)
				case !own.isCluster:
					for _, one := range append(FindBackupHarm(before, alone, g, before.Homes), FindStartHarm(before, alone, g, c.Volumes)...) {
						one.When = " once that node gives up its shared storage"
						found = append(found, one)
					}
				}
			}
		}
	}
	return found
}

// WithDisabledStorage returns a copy in which the storage with these IDs is disabled.
func (db Database) WithDisabledStorage(ids []string) Database {
	db = maps.Clone(db)
	for _, e := range db.Entries(StorageFile) {
		if slices.Contains(ids, e.ID) {
			db.SetEntry(StorageFile, e.WithValue("disable", "1"))
		}
	}
	return db
}

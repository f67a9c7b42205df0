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
	estate
	guests   []guestFile
	subjects []string // its users and tokens that exist after the join
}

// noteOrigin records the machine as it was, but with the ids and storage names that it has in the cluster.
func (t *transfer) noteOrigin() {
	own := estate{db: t.own, homes: []string{t.home}, retentions: map[string]string{t.home: t.data.retention}}
	t.origins = append(t.origins, origin{estate: own, guests: t.guests, subjects: t.subjects})
}

// warnOfHarm checks the rules for the guests of all sides of a join.
func (m *merger) warnOfHarm(ps *problem.Problems, before, after Database) {
	if len(m.origins) == 0 {
		return
	}

	retentions := map[string]string{}
	for _, home := range m.oldHomes {
		retentions[home] = m.memberData.retention
	}
	cluster := origin{estate: estate{db: before, homes: m.oldHomes, retentions: retentions}, subjects: before.access().subjects()}
	cluster.guests = slices.SortedFunc(maps.Values(before.guests()), func(a, b guestFile) int { return compareGuestIDs(a.id, b.id) })
	for _, machine := range m.origins {
		maps.Copy(retentions, machine.retentions)
	}

	joined := estate{db: after, homes: m.allHomes, retentions: retentions}
	found := cluster.findHarmOfJoin(joined, lists.Without(m.allHomes, m.oldHomes)) // a gap on the cluster's own nodes is not new
	for _, machine := range m.origins {
		found = append(found, machine.findHarmOfJoin(joined, m.allHomes)...)
	}
	reportHarm(ps, found)
}

// findHarmOfJoin checks the guests of an origin, with their backups on some nodes. The origin's own users and tokens get
// no more than they had: see accessTransfer.
func (o origin) findHarmOfJoin(joined estate, homes []string) (found []harm) {
	was, is := o.db.access(), joined.db.access()
	strangers := lists.Without(is.subjects(), o.subjects)
	for _, g := range o.guests {
		volumes := o.db.guestConfig(g).Volumes
		found = slices.Concat(found,
			findBackupHarm(o.estate, joined, g, homes),
			findAccessHarm(was, is, strangers, g, volumes),
			findStartHarm(o.estate, joined, g, volumes))
	}
	return found
}

// estateOn returns the /etc/pve of a node, without its guests.
func (s *Site) estateOn(f *node.Facts) estate {
	e := estate{db: Database{}, retentions: map[string]string{}}
	if f == nil {
		return e
	}

	maps.Copy(e.db, f.PVE.Files)
	if h := s.Inventory[f.Node]; h != nil {
		e.db[cronFile], e.db[usersFile] = h.cronJobs, h.access
	}
	for name, h := range s.Inventory {
		e.retentions[homeOf(name)] = h.vzdump.retention
	}
	return e
}

func guestAt(id, name string) guestFile {
	_, number, _ := strings.Cut(id, ":")
	return guestFile{id: id, number: number, home: homeOf(name)}
}

// findHarmOfMove checks the first rule for a guest that moves to one of some nodes. A move changes no permission, and
// WhatIsMissing keeps the third rule.
func (e estate) findHarmOfMove(g guestFile, targets []string) []harm {
	var homes []string
	for _, target := range lists.Without(targets, []string{""}) {
		homes = append(homes, homeOf(target))
	}

	before := estate{db: e.db, homes: []string{g.home}, retentions: e.retentions}
	if _, isKnown := e.retentions[g.home]; !isKnown && len(homes) > 0 { // nothing suggests that a dead node had another vzdump.conf
		before.retentions = map[string]string{g.home: e.retentions[homes[0]]}
	}
	return findBackupHarm(before, e, g, homes)
}

// WarnOfHarm checks the rules for the guests that leave the lost nodes, including those that HA recovers.
func (l *LostNodes) WarnOfHarm(ps *problem.Problems, fates []RecoveredGuest) {
	cluster := l.site.estateOn(l.site.v.PVEMember())
	var found []harm
	for _, g := range fates {
		targets := []string{g.To}
		if g.Way == risk.ByHA {
			targets, _ = l.site.ChoicesOfHA(g.ID, l.site.v.WritableMembers())
		}
		found = append(found, cluster.findHarmOfMove(guestAt(g.ID, g.From), targets)...)
	}
	reportHarm(ps, found)
}

// readSiteForHarm returns nil if there are no guests, or if they cannot be read.
func readSiteForHarm(ctx context.Context, ps *problem.Problems, v *view.View, nodes map[string]node.Node) *Site {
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
	if s := readSiteForHarm(ctx, ps, v, nodes); s != nil {
		reportHarm(ps, s.findHarmOfRemoval(names))
	}
}

// findHarmOfRemoval looks at the guests that will now never return to the nodes, and at those that HA recovers from a dead one.
// CheckMoves looks at those that the plan moves, and Leftovers names those that stay behind.
func (s *Site) findHarmOfRemoval(names []string) (found []harm) {
	member := s.v.PVEMember()
	if member == nil {
		return nil
	}

	cluster, homes := s.estateOn(member), homesOf(member.PVE)
	for _, name := range names {
		n := s.v.Node(name)
		if n == nil || n.Conf == nil {
			continue
		}

		away := slices.Concat(member.PVE.RecoveredByNode[n.Conf.ID], cluster.listedByJobsOf(name, slices.Collect(maps.Keys(homes))))
		if n.Facts != nil && n.Facts.PVE != nil {
			away = append(away, n.Facts.PVE.Displaced...)
		}
		for _, id := range lists.SortedSet(away) {
			found = append(found, cluster.findHarmOfMove(guestAt(id, name), lists.Without([]string{homes[id]}, names))...)
		}

		for _, g := range s.HA.Guests {
			if g.Node == name && n.Facts == nil {
				targets, _ := s.ChoicesOfHA(g.ID, lists.Without(s.v.WritableMembers(), names))
				found = append(found, cluster.findHarmOfMove(guestAt(g.ID, name), targets)...)
			}
		}
	}
	return found
}

// listedByJobsOf returns those of the guests that a job of a node has in its list or pool. HA leaves no other trace of a recovery.
func (e estate) listedByJobsOf(name string, ids []string) (listed []string) {
	for _, job := range e.db.backupJobs() {
		if job.text("node") == homeOf(name) && job.text("vmid")+job.text("pool") != "" {
			listed = append(listed, lists.Filter(ids, func(id string) bool { return e.db.selects(job, guestAt(id, name).number) })...)
		}
	}
	return listed
}

// WarnOfHarm checks the rules for the guests of all sides.
func (s Sides) WarnOfHarm(ctx context.Context, ps *problem.Problems, nodes map[string]node.Node) {
	if len(s.sides) == 0 {
		return
	}
	site := readSiteForHarm(ctx, ps, s.v, nodes)
	if site != nil {
		reportHarm(ps, s.findHarm(site))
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
		ids = append(ids, guestIDOf(file))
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
func (s Sides) findHarm(site *Site) (found []harm) {
	for _, own := range s.sides {
		before := site.estateOn(own.on.Facts)
		lost := s.lostStorage(own)
		shared := lists.Without(sharedStorage(own.on), lost)
		alone := estate{db: before.db.withDisabledStorage(lost), retentions: before.retentions}
		was := before.db.access()

		for _, name := range slices.Sorted(maps.Keys(site.Inventory)) {
			h := site.Inventory[name]
			before.homes = []string{homeOf(name)}
			for _, c := range append(h.runningConfigs(), h.Stopped...) {
				switch g := guestAt(c.ID, name); {
				case !slices.Contains(own.homes, g.home):
					reachable := lists.Filter(storagesOfDisks(c.Volumes), func(id string) bool { return slices.Contains(shared, id) })
					found = append(found, findHarmOfFreedID(was, was.withoutGuest(g.number), g, reachable)...)
				case !own.isCluster:
					for _, one := range append(findBackupHarm(before, alone, g, before.homes), findStartHarm(before, alone, g, c.Volumes)...) {
						one.when = " once that node gives up its shared storage"
						found = append(found, one)
					}
				}
			}
		}
	}
	return found
}

func (db Database) withDisabledStorage(ids []string) Database {
	db = maps.Clone(db)
	for _, e := range db.entries(storageFile) {
		if slices.Contains(ids, e.id) {
			db.setEntry(storageFile, e.withValue("disable", "1"))
		}
	}
	return db
}

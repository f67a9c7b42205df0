package pve

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/risk"
)

// Whatever changes /etc/pve or moves a guest keeps three rules:
//
//  1. A guest that a backup job covered is still covered, wherever it may run. No job prunes more of its backups than before.
//  2. Nobody has rights to more guests or disks than before.
//  3. Every guest can still be started, stopped and rolled back to its snapshots with Proxmox VE's own tools.
//
// The planners keep the first two where they can. This file compares /etc/pve before and after, independently of how they
// did it, and names the guests for which a rule is broken. A plan that would break the third rule is refused: see addStorage and
// checkReferences. endedReplication and hasResourcesToIgnore keep it when nodes leave.

// estate is one /etc/pve, with what its nodes add to it.
type estate struct {
	db         Database
	homes      []string
	retentions map[string]string // by node, the default in its vzdump.conf
}

// origin is an estate before a change, with the guests that come from it.
type origin struct {
	estate
	guests   []guestFile
	subjects []string // its users and tokens that exist after the change
}

// backupRun is what a job does for a guest on one node.
type backupRun struct{ job, storage, retention string }

// selects reports whether a job includes a guest, on the nodes on which it runs (VZDump.pm, get_included_guests).
func (db Database) selects(job entry, number string) bool {
	switch {
	case job.text("pool") != "":
		return slices.Contains(db.access().listOf("pool", job.text("pool"), poolGuests), number)
	case job.text("vmid") != "":
		return slices.Contains(splitNodeList(job.text("vmid")), number)
	}
	return (isTrue(job.text("all")) || job.text("exclude") != "") && !slices.Contains(splitNodeList(job.text("exclude")), number)
}

// backupsOf returns the backups that are made of a guest while it is on a node.
func (e estate) backupsOf(number, home string) (runs []backupRun) {
	for _, job := range e.db.entries(jobsFile) {
		runsThere := job.kind == "vzdump" && isTrue(cmp.Or(job.text("enabled"), "1")) && cmp.Or(job.text("node"), home) == home
		if !runsThere || !e.db.selects(job, number) || !e.hasStorageFor(job, home) {
			continue
		}
		run := backupRun{job: job.id, storage: targetOf(job), retention: keepAll}
		if removesBackups(job) {
			run.retention = cmp.Or(e.db.retentionOf(job), e.retentions[home], keepAll)
		}
		runs = append(runs, run)
	}
	return runs
}

// hasStorageFor reports whether a node can use the storage that a job names.
func (e estate) hasStorageFor(job entry, home string) bool {
	isUsable := func(id string) bool {
		storage, exists := e.db.findEntry(storageFile, id)
		return id == "" || exists && storage.isForNode(home) && !isTrue(storage.text("disable"))
	}
	fleecing := job.text("fleecing")
	return isUsable(job.text("storage")) && (!isTrue(mainOption(fleecing, "enabled")) || isUsable(option(fleecing, "storage")))
}

// harm is a broken rule. Equal ones are reported together.
type harm struct {
	guest string
	kind  harmKind
	where string // the nodes, the job or the storage
	who   string // the users and tokens, or the job's retention
}

type harmKind int

const (
	uncovered harmKind = iota
	prunedMore
	guestExposed
	disksExposed
)

// findBackupHarm checks the first rule for a guest on some nodes.
func findBackupHarm(before, after estate, g guestFile, homes []string) (found []harm) {
	var earlier []backupRun
	for _, home := range before.homes {
		earlier = append(earlier, before.backupsOf(g.number, home)...)
	}
	wasCovered := len(before.backupsOf(g.number, g.home)) > 0

	var without []string
	for _, home := range homes {
		runs := after.backupsOf(g.number, home)
		if wasCovered && len(runs) == 0 {
			without = append(without, home)
		}
		for _, run := range runs {
			onStorage := lists.Filter(earlier, func(old backupRun) bool { return old.storage == run.storage })
			isAsBefore := slices.ContainsFunc(onStorage, func(old backupRun) bool { return old.retention == run.retention })
			if run.retention != keepAll && len(onStorage) > 0 && !isAsBefore {
				found = lists.AppendNew(found, harm{guest: g.id, kind: prunedMore, where: run.job, who: run.retention})
			}
		}
	}
	if len(without) > 0 {
		found = append(found, harm{guest: g.id, kind: uncovered, where: problem.AndList(without)})
	}
	return found
}

// findAccessHarm checks the second rule for the guests of an origin. Its own users and tokens get no more than they had:
// see accessTransfer. A stranger gains nothing if the origin has given the same roles to the same name.
func findAccessHarm(from origin, after estate) (found []harm) {
	was, is := from.db.access(), after.db.access()
	strangers := lists.Without(is.subjects(), from.subjects)
	gainers := func(target string, matters func(role string) bool) []string {
		return lists.Filter(strangers, func(subject string) bool {
			return slices.ContainsFunc(lists.Without(is.effectiveRoles(subject, target), was.effectiveRoles(subject, target)), matters)
		})
	}

	for _, g := range from.guests {
		onGuest := gainers("/vms/"+g.number, func(role string) bool { return role != noAccess })
		if len(onGuest) > 0 {
			found = append(found, harm{guest: g.id, kind: guestExposed, who: problem.AndList(onGuest)})
		}
		for _, v := range from.db.guestConfig(g).Volumes {
			if v.Storage == "" || v.IsCD {
				continue
			}
			if onDisks := lists.Without(gainers("/storage/"+v.Storage, is.controlsVolumes), onGuest); len(onDisks) > 0 {
				found = lists.AppendNew(found, harm{guest: g.id, kind: disksExposed, where: v.Storage, who: problem.AndList(onDisks)})
			}
		}
	}
	return found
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
	var found []harm
	for _, g := range cluster.guests { // a gap on the cluster's own nodes is not new
		found = append(found, findBackupHarm(cluster.estate, joined, g, lists.Without(m.allHomes, m.oldHomes))...)
	}
	found = append(found, findAccessHarm(cluster, joined)...)
	for _, machine := range m.origins {
		for _, g := range machine.guests {
			found = append(found, findBackupHarm(machine.estate, joined, g, m.allHomes)...)
		}
		found = append(found, findAccessHarm(machine, joined)...)
	}
	reportHarm(ps, found)
}

// findHarmOfMove checks the first rule for a guest that moves to one of some nodes. The facts have neither the pools nor
// the nodes' vzdump.conf, so it says nothing where a job for a pool could matter.
func findHarmOfMove(files map[string]string, g risk.Guest, targets []string) (found []harm) {
	cluster := estate{db: files, homes: []string{homeOf(g.From)}}
	var homes []string
	for _, target := range lists.Without(targets, []string{""}) {
		mayCover := func(job entry) bool {
			return job.text("pool") != "" && cmp.Or(job.text("node"), homeOf(target)) == homeOf(target)
		}
		if !slices.ContainsFunc(cluster.db.entries(jobsFile), mayCover) {
			homes = append(homes, homeOf(target))
		}
	}
	_, number, _ := strings.Cut(g.ID, ":")
	return findBackupHarm(cluster, cluster, guestFile{id: g.ID, number: number, home: homeOf(g.From)}, homes)
}

func reportHarm(ps *problem.Problems, found []harm) {
	withoutGuest := func(h harm) harm { return harm{kind: h.kind, where: h.where, who: h.who} }
	for _, group := range lists.GroupBy(found, withoutGuest) {
		var ids []string
		for _, h := range group {
			ids = lists.AppendNew(ids, h.guest)
		}
		guests := problem.AndList(ids)

		switch h := group[0]; h.kind {
		case uncovered:
			ps.WarnWith(problem.CodeGuestBackups, "", howto.Step("Let a backup job and its storage cover these guests on every node"),
				"no backup job will cover %s on %s", guests, h.where)
		case prunedMore:
			ps.WarnWith(problem.CodeGuestBackups, "", howto.Step("Set the retention in the job itself, or exclude these guests from it"),
				"backup job %s may prune the backups of %s with another retention than before (%s)", h.where, guests, h.who)
		case guestExposed:
			ps.WarnWith(problem.CodeGuestRights, "", howto.If("To prevent that, narrow their permissions first (see pveum acl list)"),
				"%s will gain rights to %s", h.who, guests)
		case disksExposed:
			ps.WarnWith(problem.CodeGuestRights, "", howto.If("To prevent that, first remove their roles on the storage (see pveum acl list)"),
				"%s will be able to attach and delete the disks of %s on storage %s", h.who, guests, h.where)
		}
	}
}

// subjects returns the users and the tokens that have rights of their own, except root.
func (a access) subjects() (names []string) {
	for _, l := range a {
		isOwnToken := l.kind() == "token" && (isTrue(l[tokenIsSeparated]) || strings.HasPrefix(l.name(), rootUser+"!"))
		if isOwnToken || l.kind() == "user" && l.name() != rootUser {
			names = append(names, l.name())
		}
	}
	return names
}

// effectiveRoles is rolesOn for one of the subjects. A token without privilege separation is one of root.
func (a access) effectiveRoles(subject, target string) []string {
	if separation := a.listOf("token", subject, tokenIsSeparated); a.has("token", subject) && !slices.ContainsFunc(separation, isTrue) {
		return []string{"Administrator"}
	}
	return a.rolesOn(subject, target)
}

// controlsVolumes reports whether a role on a storage reaches every volume on it (Storage.pm, check_volume_access).
func (a access) controlsVolumes(role string) bool {
	return slices.Contains([]string{"Administrator", "PVEAdmin", "PVEDatastoreAdmin"}, role) ||
		slices.Contains(a.listOf("role", role, rolePrivileges), "Datastore.Allocate")
}

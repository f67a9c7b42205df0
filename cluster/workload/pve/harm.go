package pve

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Whatever changes /etc/pve or moves a guest keeps three rules:
//
//  1. A guest that a backup job covered is still covered, wherever it may run. No job prunes more of its backups than before.
//  2. Nobody has rights to more guests or disks than before.
//  3. Every guest can still be started, stopped and rolled back to its snapshots with Proxmox VE's own tools.
//
// The planners keep these rules where they can. This file compares /etc/pve before and after, independently of how they did it,
// and names the guests for which a rule is broken. harm_changes.go applies it to each join, move, separation and removal.
// endedReplication and hasResourcesToIgnore keep the part of the third rule that is about replication and HA.

// estate is one /etc/pve, with what its nodes add to it.
type estate struct {
	db         Database
	homes      []string
	retentions map[string]string // by node, the default in its vzdump.conf
}

// backupRun is what a job does for a guest on one node.
type backupRun struct{ job, storage, retention string }

// backupJobs returns the enabled backup jobs.
func (db Database) backupJobs() []entry {
	isEnabled := func(job entry) bool { return job.kind == "vzdump" && isTrue(cmp.Or(job.text("enabled"), "1")) }
	return append(lists.Filter(db.entries(jobsFile), isEnabled), cronJobs(db[cronFile])...)
}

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
	for _, job := range e.db.backupJobs() {
		if cmp.Or(job.text("node"), home) != home || !e.db.selects(job, number) || !e.hasStorageFor(job, home) {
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
	fleecing := job.text("fleecing")
	return e.canUse(job.text("storage"), home) && (!isTrue(mainOption(fleecing, "enabled")) || e.canUse(option(fleecing, "storage"), home))
}

// canUse reports whether a storage is enabled on a node. An empty id stands for a path, which needs no storage.
func (e estate) canUse(id, home string) bool {
	storage, exists := e.db.findEntry(storageFile, id)
	return id == "" || exists && storage.isForNode(home) && !isTrue(storage.text("disable"))
}

// harm is a broken rule. Equal ones are reported together.
type harm struct {
	guest string
	kind  harmKind
	where string // the nodes, the job or the storage
	who   string // the users and tokens, the job's retention, or the node that lacks the storage
	when  string // a condition that follows the message, or ""
}

type harmKind int

const (
	uncovered harmKind = iota
	prunedMore
	guestExposed
	disksExposed
	unstartable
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

// findGainers returns those of the subjects that get a role on a path, if that role matters.
func findGainers(was, is access, subjects []string, target string, matters func(role string) bool) []string {
	return lists.Filter(subjects, func(subject string) bool {
		return slices.ContainsFunc(lists.Without(is.effectiveRoles(subject, target), was.effectiveRoles(subject, target)), matters)
	})
}

func grantsAccess(role string) bool { return role != noAccess }

// findAccessHarm checks the second rule for a guest that meets other users and tokens. A stranger gains nothing if the guest's
// own side has given the same roles to the same name.
func findAccessHarm(was, is access, strangers []string, g guestFile, volumes []Volume) (found []harm) {
	onGuest := findGainers(was, is, strangers, "/vms/"+g.number, grantsAccess)
	if len(onGuest) > 0 {
		found = append(found, harm{guest: g.id, kind: guestExposed, who: problem.AndList(onGuest)})
	}
	for _, storage := range storagesOfDisks(volumes) {
		if onDisks := lists.Without(findGainers(was, is, strangers, "/storage/"+storage, is.controlsVolumes), onGuest); len(onDisks) > 0 {
			found = append(found, harm{guest: g.id, kind: disksExposed, where: storage, who: problem.AndList(onDisks)})
		}
	}
	return found
}

// findHarmOfFreedID checks the second rule for a guest that has left, but whose disks a side can still reach. A role on the guest's
// ID reaches those disks together with any role on their storage (Storage.pm, check_volume_access).
func findHarmOfFreedID(was, is access, g guestFile, storages []string) (found []harm) {
	gainers := findGainers(was, is, is.subjects(), "/vms/"+g.number, grantsAccess)
	for _, storage := range storages {
		onDisks := lists.Filter(gainers, func(subject string) bool {
			return slices.ContainsFunc(is.effectiveRoles(subject, "/storage/"+storage), grantsAccess)
		})
		if len(onDisks) > 0 {
			found = append(found, harm{guest: g.id, kind: disksExposed, where: storage, who: problem.AndList(onDisks)})
		}
	}
	return found
}

func storagesOfDisks(volumes []Volume) (ids []string) {
	for _, v := range volumes {
		if v.Storage != "" && !v.IsCD {
			ids = lists.AppendNew(ids, v.Storage)
		}
	}
	return ids
}

// findStartHarm checks the third rule for a guest that stays on its node. The volumes include those of its snapshots.
func findStartHarm(before, after estate, g guestFile, volumes []Volume) (found []harm) {
	for _, v := range volumes {
		if !v.IsUnused && before.canUse(v.Storage, g.home) && !after.canUse(v.Storage, g.home) {
			found = lists.AppendNew(found, harm{guest: g.id, kind: unstartable, where: v.Storage, who: g.home})
		}
	}
	return found
}

func reportHarm(ps *problem.Problems, found []harm) {
	withoutGuest := func(h harm) harm { return harm{kind: h.kind, where: h.where, who: h.who, when: h.when} }
	for _, group := range lists.GroupBy(found, withoutGuest) {
		var ids []string
		for _, h := range group {
			ids = lists.AppendNew(ids, h.guest)
		}
		guests := problem.AndList(ids)

		switch h := group[0]; h.kind {
		case uncovered:
			ps.AddHarm(problem.CodeGuestBackups, ids, "",
				howto.Step("Let a backup job and its storage cover these guests wherever they run"),
				"no backup job will cover %s on %s%s", guests, h.where, h.when)
		case prunedMore:
			ps.AddHarm(problem.CodeGuestBackups, ids, "",
				howto.Step("Set the retention in the job itself, or exclude these guests from it"),
				"backup job %s may prune the backups of %s with another retention than before (%s)", h.where, guests, h.who)
		case guestExposed:
			ps.AddHarm(problem.CodeGuestRights, ids, "",
				howto.If("To prevent that, narrow their permissions first (see pveum acl list)"),
				"%s will gain rights to %s", h.who, guests)
		case disksExposed:
			ps.AddHarm(problem.CodeGuestRights, ids, "",
				howto.If("To prevent that, first remove their roles on the storage (see pveum acl list)"),
				"%s will be able to attach and delete the disks of %s on storage %s", h.who, guests, h.where)
		case unstartable:
			ps.AddHarm(problem.CodeGuests, ids, "",
				howto.Step("First move the volumes of these guests to storage that stays on their node"),
				"%s will lack storage %s on %s%s", guests, h.where, h.who, h.when)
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

// storageAdminRoles are the built-in roles that have Datastore.Allocate.
var storageAdminRoles = []string{"Administrator", "PVEAdmin", "PVEDatastoreAdmin"}

// controlsVolumes reports whether a role on a storage reaches every volume on it (Storage.pm, check_volume_access),
// or can grant such a role.
func (a access) controlsVolumes(role string) bool {
	privileges := a.listOf("role", role, rolePrivileges)
	return slices.Contains(storageAdminRoles, role) ||
		slices.Contains(privileges, "Datastore.Allocate") || slices.Contains(privileges, "Permissions.Modify")
}

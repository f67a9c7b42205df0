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

// Estate is one /etc/pve, with what its nodes add to it.
type Estate struct {
	DB         Database
	Homes      []string
	Retentions map[string]string // by node, the default in its vzdump.conf
}

// BackupRun is what a job does for a guest on one node.
type BackupRun struct{ Job, Storage, retention string }

// BackupJobs returns the enabled backup jobs.
func (db Database) BackupJobs() []Entry {
	isEnabled := func(job Entry) bool { return job.Kind == "vzdump" && IsTrue(cmp.Or(job.Text("enabled"), "1")) }
	return append(lists.Filter(db.Entries(JobsFile), isEnabled), cronJobs(db[CronFile])...)
}

// Selects reports whether a job includes a guest, on the nodes on which it runs (VZDump.pm, get_included_guests).
func (db Database) Selects(job Entry, number string) bool {
	switch {
	case job.Text("pool") != "":
		return slices.Contains(db.Access().ListOf("pool", job.Text("pool"), PoolGuests), number)
	case job.Text("vmid") != "":
		return slices.Contains(SplitNodeList(job.Text("vmid")), number)
	}
	return (IsTrue(job.Text("all")) || job.Text("exclude") != "") && !slices.Contains(SplitNodeList(job.Text("exclude")), number)
}

// BackupsOf returns the backups that are made of a guest while it is on a node.
func (e Estate) BackupsOf(number, home string) (runs []BackupRun) {
	for _, job := range e.DB.BackupJobs() {
		if cmp.Or(job.Text("node"), home) != home || !e.DB.Selects(job, number) || !e.hasStorageFor(job, home) {
			continue
		}
		run := BackupRun{Job: job.ID, Storage: TargetOf(job), retention: KeepAll}
		if RemovesBackups(job) {
			run.retention = cmp.Or(e.DB.RetentionOf(job), e.Retentions[home], KeepAll)
		}
		runs = append(runs, run)
	}
	return runs
}

// hasStorageFor reports whether a node can use the storage that a job names.
func (e Estate) hasStorageFor(job Entry, home string) bool {
	fleecing := job.Text("fleecing")
	return e.canUse(job.Text("storage"), home) && (!IsTrue(MainOption(fleecing, "enabled")) || e.canUse(Option(fleecing, "storage"), home))
}

// canUse reports whether a storage is enabled on a node. An empty id stands for a path, which needs no storage.
func (e Estate) canUse(id, home string) bool {
	storage, exists := e.DB.FindEntry(StorageFile, id)
	return id == "" || exists && storage.IsForNode(home) && !IsTrue(storage.Text("disable"))
}

// Harm is a broken rule. Equal ones are reported together.
type Harm struct {
	guest string
	kind  harmKind
	where string // the nodes, the job or the storage
	who   string // the users and tokens, the job's retention, or the node that lacks the storage
	When  string // a condition that follows the message, or ""
}

type harmKind int

const (
	uncovered harmKind = iota
	prunedMore
	guestExposed
	disksExposed
	unstartable
)

// FindBackupHarm checks the first rule for a guest on some nodes.
func FindBackupHarm(before, after Estate, g GuestFile, homes []string) (found []Harm) {
	var earlier []BackupRun
	for _, home := range before.Homes {
		earlier = append(earlier, before.BackupsOf(g.Number, home)...)
	}
	wasCovered := len(before.BackupsOf(g.Number, g.Home)) > 0

	var without []string
	for _, home := range homes {
		runs := after.BackupsOf(g.Number, home)
		if wasCovered && len(runs) == 0 {
			without = append(without, home)
		}
		for _, run := range runs {
			onStorage := lists.Filter(earlier, func(old BackupRun) bool { return old.Storage == run.Storage })
			isAsBefore := slices.ContainsFunc(onStorage, func(old BackupRun) bool { return old.retention == run.retention })
			if run.retention != KeepAll && len(onStorage) > 0 && !isAsBefore {
				found = lists.AppendNew(found, Harm{guest: g.ID, kind: prunedMore, where: run.Job, who: run.retention})
			}
		}
	}
	if len(without) > 0 {
		found = append(found, Harm{guest: g.ID, kind: uncovered, where: problem.AndList(without)})
	}
	return found
}

// findGainers returns those of the subjects that get a role on a path, if that role matters.
func findGainers(was, is Access, subjects []string, target string, matters func(role string) bool) []string {
	return lists.Filter(subjects, func(subject string) bool {
		return slices.ContainsFunc(lists.Without(is.EffectiveRoles(subject, target), was.EffectiveRoles(subject, target)), matters)
	})
}

func grantsAccess(role string) bool { return role != NoAccess }

// FindAccessHarm checks the second rule for a guest that meets other users and tokens. A stranger gains nothing if the guest's
// own side has given the same roles to the same name.
func FindAccessHarm(was, is Access, strangers []string, g GuestFile, volumes []Volume) (found []Harm) {
	onGuest := findGainers(was, is, strangers, "/vms/"+g.Number, grantsAccess)
	if len(onGuest) > 0 {
		found = append(found, Harm{guest: g.ID, kind: guestExposed, who: problem.AndList(onGuest)})
	}
	for _, storage := range StoragesOfDisks(volumes) {
		if onDisks := lists.Without(findGainers(was, is, strangers, "/storage/"+storage, is.ControlsVolumes), onGuest); len(onDisks) > 0 {
			found = append(found, Harm{guest: g.ID, kind: disksExposed, where: storage, who: problem.AndList(onDisks)})
		}
	}
	return found
}

// FindHarmOfFreedID checks the second rule for a guest that has left, but whose disks a side can still reach. A role on the guest's
// ID reaches those disks together with any role on their storage (Storage.pm, check_volume_access).
func FindHarmOfFreedID(was, is Access, g GuestFile, storages []string) (found []Harm) {
	gainers := findGainers(was, is, is.Subjects(), "/vms/"+g.Number, grantsAccess)
	for _, storage := range storages {
		onDisks := lists.Filter(gainers, func(subject string) bool {
			return slices.ContainsFunc(is.EffectiveRoles(subject, "/storage/"+storage), grantsAccess)
		})
		if len(onDisks) > 0 {
			found = append(found, Harm{guest: g.ID, kind: disksExposed, where: storage, who: problem.AndList(onDisks)})
		}
	}
	return found
}

// StoragesOfDisks returns the storage IDs of the volumes, except those of CDs.
func StoragesOfDisks(volumes []Volume) (ids []string) {
	for _, v := range volumes {
		if v.Storage != "" && !v.IsCD {
			ids = lists.AppendNew(ids, v.Storage)
		}
	}
	return ids
}

// FindStartHarm checks the third rule for a guest that stays on its node. The volumes include those of its snapshots.
func FindStartHarm(before, after Estate, g GuestFile, volumes []Volume) (found []Harm) {
	for _, v := range volumes {
		if !v.IsUnused && before.canUse(v.Storage, g.Home) && !after.canUse(v.Storage, g.Home) {
			found = lists.AppendNew(found, Harm{guest: g.ID, kind: unstartable, where: v.Storage, who: g.Home})
		}
	}
	return found
}

// ReportHarm adds the broken rules to ps as harms, one for all guests that suffer in the same way.
func ReportHarm(ps *problem.Problems, found []Harm) {
	withoutGuest := func(h Harm) Harm { return Harm{kind: h.kind, where: h.where, who: h.who, When: h.When} }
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
				"no backup job will cover %s on %s%s", guests, h.where, h.When)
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
				"%s will lack storage %s on %s%s", guests, h.where, h.who, h.When)
		}
	}
}

// Subjects returns the users and the tokens that have rights of their own, except root.
func (a Access) Subjects() (names []string) {
	for _, l := range a {
		isOwnToken := l.Kind() == "token" && (IsTrue(l[TokenIsSeparated]) || strings.HasPrefix(l.Name(), RootUser+"!"))
		if isOwnToken || l.Kind() == "user" && l.Name() != RootUser {
			names = append(names, l.Name())
		}
	}
	return names
}

// EffectiveRoles is RolesOn for one of the subjects. A token without privilege separation is one of root.
func (a Access) EffectiveRoles(subject, target string) []string {
	if separation := a.ListOf("token", subject, TokenIsSeparated); a.Has("token", subject) && !slices.ContainsFunc(separation, IsTrue) {
		return []string{"Administrator"}
	}
	return a.RolesOn(subject, target)
}

// StorageAdminRoles are the built-in roles that have Datastore.Allocate.
var StorageAdminRoles = []string{"Administrator", "PVEAdmin", "PVEDatastoreAdmin"}

// ControlsVolumes reports whether a role on a storage reaches every volume on it (Storage.pm, check_volume_access),
// or can grant such a role.
func (a Access) ControlsVolumes(role string) bool {
	privileges := a.ListOf("role", role, RolePrivileges)
	return slices.Contains(StorageAdminRoles, role) ||
		slices.Contains(privileges, "Datastore.Allocate") || slices.Contains(privileges, "Permissions.Modify")
}

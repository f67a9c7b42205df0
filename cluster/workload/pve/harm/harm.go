package harm

import (
	"cmp"
	"slices"

	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Estate is one /etc/pve, with what its nodes add to it.
type Estate struct {
	DB         pmxcfs.Database
	Homes      []string
	Retentions map[string]string // by node, the default in its vzdump.conf
}

// BackupRun is what a job does for a guest on one node.
type BackupRun struct{ Job, Storage, retention string }

// BackupsOf returns the backups that are made of a guest while it is on a node.
func (e Estate) BackupsOf(number, home string) (runs []BackupRun) {
	for _, job := range e.DB.BackupJobs() {
		if cmp.Or(job.Text("node"), home) != home || !e.DB.Selects(job, number) || !e.hasStorageFor(job, home) {
			continue
		}
		run := BackupRun{Job: job.ID, Storage: pmxcfs.BackupTargetOf(job), retention: pmxcfs.KeepAll}
		if pmxcfs.RemovesBackups(job) {
			run.retention = cmp.Or(e.DB.RetentionOf(job), e.Retentions[home], pmxcfs.KeepAll)
		}
		runs = append(runs, run)
	}
	return runs
}

// hasStorageFor reports whether a node can use the storage that a job names.
func (e Estate) hasStorageFor(job pveconf.Entry, home string) bool {
	fleecing := job.Text("fleecing")
	return e.canUse(job.Text("storage"), home) && (!pveconf.IsTrue(pveconf.MainOption(fleecing, "enabled")) || e.canUse(pveconf.Option(fleecing, "storage"), home))
}

// canUse reports whether a storage is enabled on a node, and also the storage whose volume it is built on, as LVM may be.
func (e Estate) canUse(id, home string) bool {
	storage, _ := e.DB.FindEntry(pveconf.StorageFile, id)
	return e.isEnabled(id, home) && e.isEnabled(storage.BaseStorage(), home)
}

// isEnabled reports whether a storage is enabled on a node. An empty id stands for a path, which needs no storage.
func (e Estate) isEnabled(id, home string) bool {
	storage, exists := e.DB.FindEntry(pveconf.StorageFile, id)
	return id == "" || exists && storage.IsForNode(home) && !pveconf.IsTrue(storage.Text("disable"))
}

// BrokenRule is a broken rule. Equal ones are reported together.
type BrokenRule struct {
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

// ToBackups checks the first rule for a guest on some nodes.
func ToBackups(before, after Estate, g pveconf.GuestFile, homes []string) (found []BrokenRule) {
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
			if run.retention != pmxcfs.KeepAll && len(onStorage) > 0 && !isAsBefore {
				found = lists.AppendNew(found, BrokenRule{guest: g.ID, kind: prunedMore, where: run.Job, who: run.retention})
			}
		}
	}
	if len(without) > 0 {
		found = append(found, BrokenRule{guest: g.ID, kind: uncovered, where: problem.AndList(without)})
	}
	return found
}

// findGainers returns those of the subjects that get a role on a path, if that role matters.
func findGainers(was, is pmxcfs.Access, subjects []string, target string, matters func(role string) bool) []string {
	return lists.Filter(subjects, func(subject string) bool {
		return slices.ContainsFunc(lists.Without(is.EffectiveRoles(subject, target), was.EffectiveRoles(subject, target)), matters)
	})
}

func grantsAccess(role string) bool { return role != pmxcfs.NoAccess }

// ToAccess checks the second rule for a guest that meets other users and tokens. A stranger gains nothing if the guest's
// own side has given the same roles to the same name.
func ToAccess(was, is pmxcfs.Access, strangers []string, g pveconf.GuestFile, volumes []pveconf.Volume) (found []BrokenRule) {
	onGuest := findGainers(was, is, strangers, "/vms/"+g.Number, grantsAccess)
	if len(onGuest) > 0 {
		found = append(found, BrokenRule{guest: g.ID, kind: guestExposed, who: problem.AndList(onGuest)})
	}
	for _, storage := range StoragesOfDisks(volumes) {
		if onDisks := lists.Without(findGainers(was, is, strangers, "/storage/"+storage, is.ControlsVolumes), onGuest); len(onDisks) > 0 {
			found = append(found, BrokenRule{guest: g.ID, kind: disksExposed, where: storage, who: problem.AndList(onDisks)})
		}
	}
	return found
}

// OfFreedID checks the second rule for a guest that has left, but whose disks a side can still reach. A role on the guest's
// ID reaches those disks together with any role on their storage (Storage.pm, check_volume_access).
func OfFreedID(was, is pmxcfs.Access, g pveconf.GuestFile, storages []string) (found []BrokenRule) {
	gainers := findGainers(was, is, is.Subjects(), "/vms/"+g.Number, grantsAccess)
	for _, storage := range storages {
		onDisks := lists.Filter(gainers, func(subject string) bool {
			return slices.ContainsFunc(is.EffectiveRoles(subject, "/storage/"+storage), grantsAccess)
		})
		if len(onDisks) > 0 {
			found = append(found, BrokenRule{guest: g.ID, kind: disksExposed, where: storage, who: problem.AndList(onDisks)})
		}
	}
	return found
}

// StoragesOfDisks returns the storage IDs of the volumes, except those of CDs.
func StoragesOfDisks(volumes []pveconf.Volume) (ids []string) {
	for _, v := range volumes {
		if v.Storage != "" && !v.IsCD {
			ids = lists.AppendNew(ids, v.Storage)
		}
	}
	return ids
}

// ToStart checks the third rule for a guest that stays on its node. The volumes include those of its snapshots.
func ToStart(before, after Estate, g pveconf.GuestFile, volumes []pveconf.Volume) (found []BrokenRule) {
	for _, v := range volumes {
		if !v.IsUnused && before.canUse(v.Storage, g.Home) && !after.canUse(v.Storage, g.Home) {
			found = lists.AppendNew(found, BrokenRule{guest: g.ID, kind: unstartable, where: v.Storage, who: g.Home})
		}
	}
	return found
}

// Report adds the broken rules to ps as harms, one for all guests that suffer in the same way.
func Report(ps *problem.Problems, found []BrokenRule) {
	withoutGuest := func(h BrokenRule) BrokenRule {
		return BrokenRule{kind: h.kind, where: h.where, who: h.who, When: h.When}
	}
	for _, group := range lists.GroupBy(found, withoutGuest) {
		var ids []string
		for _, h := range group {
			ids = lists.AppendNew(ids, h.guest)
		}
		guests := problem.AndList(ids)

		switch h := group[0]; h.kind {
		case uncovered:
			ps.AddHarm(problem.LostData, problem.CodeGuestBackups, ids, "",
				howto.Step("Let a backup job and its storage cover these guests wherever they run"),
				"no backup job will cover %s on %s%s", guests, h.where, h.When)
		case prunedMore:
			ps.AddHarm(problem.LostData, problem.CodeGuestBackups, ids, "",
				howto.Step("Set the retention in the job itself, or exclude these guests from it"),
				"backup job %s may prune the backups of %s with another retention than before (%s)", h.where, guests, h.who)
		case guestExposed:
			ps.AddHarm(problem.ExposedAccess, problem.CodeGuestRights, ids, "",
				howto.If("To prevent that, narrow their permissions first (see pveum acl list)"),
				"%s will gain rights to %s", h.who, guests)
		case disksExposed:
			ps.AddHarm(problem.ExposedAccess, problem.CodeGuestRights, ids, "",
				howto.If("To prevent that, first remove their roles on the storage (see pveum acl list)"),
				"%s will be able to attach and delete the disks of %s on storage %s", h.who, guests, h.where)
		case unstartable:
			ps.AddHarm(problem.Outage, problem.CodeGuests, ids, "",
				howto.Step("First move the volumes of these guests to storage that stays on their node"),
				"%s will lack storage %s on %s%s", guests, h.where, h.who, h.When)
		}
	}
}

// FindHarmOfMove checks the first rule for a guest that moves to one of some nodes. A move changes no permission, and
// WhatIsMissing keeps the third rule.
func (e Estate) FindHarmOfMove(g pveconf.GuestFile, targets []string) []BrokenRule {
	homes := lists.Map(lists.Without(targets, []string{""}), hosts.FirstLabel)

	before := Estate{DB: e.DB, Homes: []string{g.Home}, Retentions: e.Retentions}
	if _, isKnown := e.Retentions[g.Home]; !isKnown && len(homes) > 0 { // nothing suggests that a dead node had another vzdump.conf
		before.Retentions = map[string]string{g.Home: e.Retentions[homes[0]]}
	}
	return ToBackups(before, e, g, homes)
}

// ListedByJobsOf returns those of the guests that a job of a node has in its list or pool. HA leaves no other trace of a recovery.
func (e Estate) ListedByJobsOf(name string, ids []string) (listed []string) {
	for _, job := range e.DB.BackupJobs() {
		if job.Text("node") == hosts.FirstLabel(name) && job.Text("vmid")+job.Text("pool") != "" {
			listed = append(listed, lists.Filter(ids, func(id string) bool { return e.DB.Selects(job, pveconf.GuestAt(id, name).Number) })...)
		}
	}
	return listed
}

package transfer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/guestid"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// A guest whose id is taken gets its new one while its machine is still standalone. The rest of the transfer is planned
// from a forecast of the machine's database, so it need not know of the change.

// idPool hands out the new ids of one join.
type idPool struct {
	request guestid.Request
	lowest  int
	isUsed  map[string]bool // by a guest, or by what a deleted guest has left, on any machine that was read
	retired []idRange       // what Proxmox VE has recorded as used before; an explicit request may still name these
	unread  error           // why other ids may be in use too
	applied []string        // the old ids of the request that were needed
}

// idRange includes both of its ends.
type idRange struct{ first, last int }

// readRetiredIDs reads the list of all ids that guests have had, in which a line is ID or FIRST-LAST (GuestID.pm).
// Backups on a storage that is no longer attached may still have such an id.
func readRetiredIDs(db pmxcfs.Database) (ranges []idRange) {
	for line := range strings.FieldsSeq(db["virtual-guest/used-guest-ids"]) {
		from, to, _ := strings.Cut(line, "-")
		first, firstErr := strconv.ParseInt(from, 10, 31)
		last, lastErr := strconv.ParseInt(cmp.Or(to, from), 10, 31)
		if firstErr == nil && lastErr == nil { // Proxmox VE skips the other lines too
			ranges = append(ranges, idRange{int(first), int(last)})
		}
	}
	return ranges
}

// firstGuestID is the lowest id that Proxmox VE accepts.
const firstGuestID = 100

func (d Databases) newIDPool(request guestid.Request) *idPool {
	lower := pveconf.ParseCount(pveconf.Option(datacenterOption(d.cluster, "next-id"), "lower"))
	p := &idPool{request: request, lowest: max(firstGuestID, lower), isUsed: map[string]bool{}}

	for _, db := range append(slices.Collect(maps.Values(d.own)), d.cluster) {
		for _, id := range mentionedIDs(db) {
			p.isUsed[id] = true
		}
		p.retired = append(p.retired, readRetiredIDs(db)...)
	}
	slices.SortFunc(p.retired, func(a, b idRange) int { return cmp.Compare(a.first, b.first) })

	for _, name := range slices.Sorted(maps.Keys(d.data)) {
		p.unread = cmp.Or(p.unread, node.WrapError(name, d.data[name].err))
		for _, v := range d.data[name].volumes {
			p.isUsed[v.guest] = true
		}
	}
	return p
}

// takeFree returns the lowest id that is neither used nor retired, and that the request does not name.
func (p *idPool) takeFree() string {
	named := slices.Collect(maps.Values(p.request.NewIDs))
	for ; ; p.lowest++ {
		for len(p.retired) > 0 && p.retired[0].first <= p.lowest {
			p.lowest = max(p.lowest, p.retired[0].last+1)
			p.retired = p.retired[1:]
		}
		if id := strconv.Itoa(p.lowest); !p.isUsed[id] && !slices.Contains(named, id) {
			p.isUsed[id] = true
			return id
		}
	}
}

// checkAllApplied refuses an OLD=NEW that no guest needs, because it may be a typing error.
func (p *idPool) checkAllApplied(ps *problem.Problems) {
	for _, old := range lists.Without(slices.Sorted(maps.Keys(p.request.NewIDs)), p.applied) {
		ps.Add(problem.CodeGuestID, "", howto.Step("Omit this value"),
			"--guest-id %s=%s: no joining machine has a guest %[1]s whose ID is taken", old, p.request.NewIDs[old])
	}
}

// mentionedIDs returns the ids of the guests, and those for which a new guest would inherit something.
func mentionedIDs(db pmxcfs.Database) (ids []string) {
	for number, g := range db.Guests() {
		ids = append(ids, number)
		for _, v := range configOf(db, g).Volumes {
			ids = append(ids, guestid.Owner(v.Name))
		}
	}
	for file := range db {
		if name, isRules := strings.CutPrefix(file, "firewall/"); isRules {
			ids = append(ids, strings.TrimSuffix(name, ".fw"))
		}
	}
	for _, job := range db.Entries(pveconf.JobsFile) {
		ids = append(ids, pveconf.SplitList(job.Text("vmid")+","+job.Text("exclude"))...)
	}
	for _, e := range append(db.Entries(pveconf.HAResourcesFile), db.Entries(pveconf.ReplicationFile)...) {
		id, _, _ := strings.Cut(e.ID, "-")
		ids = append(ids, id)
	}
	return append(ids, db.Access().GuestIDs()...)
}

// changeTakenIDs gives the guests whose ids are taken new ones, or refuses them.
func (t *transfer) changeTakenIDs() {
	clusterGuests := t.cluster.Guests()
	for i, g := range t.guests {
		other, isTaken := clusterGuests[g.Number]
		if !isTaken || other.Home == t.home {
			continue
		}

		newID, isNamed := t.ids.request.NewIDs[g.Number]
		t.ids.applied = append(t.ids.applied, g.Number)
		switch {
		case isNamed && t.ids.isUsed[newID]:
			t.refuseChange(g, howto.Step("Choose another ID, or use --guest-id auto"),
				"a guest, a volume, a backup or a setting already has the ID %s", newID)
			newID = t.ids.takeFree()
		case isNamed:
			t.ids.isUsed[newID] = true
		default:
			newID = t.ids.takeFree()
		}

		// A refused guest is planned with a free id too, so that all other obstacles show at once.
		isPossible := t.checkIDChange(g, newID)
		if isNamed || t.ids.request.IsAuto && !t.wasMember() {
			t.announceIDChange(g, newID)
		} else {
			t.refuse(t.howToFreeID(g, newID, isPossible), "guest ID %s is already in use on %s", g.Number, other.Home)
		}
		t.guests[i] = t.forecastIDChange(g, newID)
	}
}

func (t *transfer) wasMember() bool { return t.own.ComesFrom(t.cluster) }

// hasOldCopy reports whether the machine has left without a separation, so that its database is an old copy of the cluster's.
func (t *transfer) hasOldCopy() bool { return t.wasMember() && t.cluster.Has("nodes/"+t.home+"/") }

func (t *transfer) isRunning(g pveconf.GuestFile) bool {
	return slices.Contains(t.data.running, t.asNow(g).ID)
}

// asNow returns a guest with the id that the admin knows it by.
func (t *transfer) asNow(g pveconf.GuestFile) pveconf.GuestFile {
	for _, c := range t.idChanges {
		if c.New == g.Number {
			return g.WithNumber(c.Old)
		}
	}
	return g
}

func (t *transfer) howToFreeID(g pveconf.GuestFile, free string, isPossible bool) howto.Remedy {
	use := "use"
	if !isPossible {
		use = "first resolve its other problems, and then use"
	}
	if !t.wasMember() {
		return howto.If(fmt.Sprintf("To give the guest a free ID, %s --keep-guests with --guest-id auto or --guest-id %s=%s. "+
			"If the guest is running, this restarts it", use, g.Number, free))
	}
	return howto.Join(
		howto.Step("The node used to be in this cluster, so this may be the same guest"),
		howto.If("If it is the same guest, make sure that it is stopped on the node, and then run this command on the node",
			howto.Shell("mv /etc/pve/"+g.Path+" /root/")),
		howto.If(fmt.Sprintf("If the guests are different, %s --keep-guests with --guest-id %s=%s", use, g.Number, free)))
}

func (t *transfer) announceIDChange(g pveconf.GuestFile, newID string) {
	how := "will get the ID " + newID
	if t.isRunning(g) {
		how = "will be shut down and started again with the ID " + newID
	}
	if clones := t.updatedClones(g, newID); len(clones) > 0 {
		how += fmt.Sprintf("; this also updates the configuration of %s, without a restart", problem.CountOf(len(clones), "linked clone"))
	}
	t.ps.AddNote(problem.Harmless("the admin has asked for the new ID, and so for the restart, with --guest-id"),
		problem.CodeGuestID, t.machine.Node, howto.Step("Update any scripts and monitoring that use the old ID"), "%s %s", g.ID, how)

	if len(t.data.volumesOf(g.Number, true)) > 0 {
		t.ps.AddNote(problem.Harmless("protected backups cannot be pruned or deleted"), problem.CodeGuestID, t.machine.Node,
			howto.Step("Remove the protection when you no longer need them. On storage that both sides use, some may be the other guest's"),
			"the existing backups of %s will keep the old ID and will be marked as protected, so that no job prunes them as another guest's",
			g.ID)
		t.checkBackupReaders(g, newID)
	}
	if t.memberData.mayHaveBackups(newID, "") {
		t.addHarm(problem.LostData, problem.CodeGuestID, []string{g.ID}, howto.Step("Check the cluster's storage", howto.On(t.member, "pvesm status")),
			"cannot list all of the cluster's backups, so a deleted guest may have left some with the ID %s, which a job could prune", newID)
	}
	if detached := t.detachedVolumes(g); len(detached) > 0 {
		t.addHarm(problem.LostData, problem.CodeGuestID, detached,
			howto.If("If they belong to this guest, first add them to its configuration on the node",
				howto.Shell(g.Tool()+" rescan --vmid "+g.Number)),
			"these volumes are not in the configuration of %s, so they will keep the old ID and could be deleted along with the other guest: %s",
			g.ID, problem.AndList(detached))
	}
}

// detachedVolumes returns the disks that are named after a guest, but are not in its configuration.
func (t *transfer) detachedVolumes(g pveconf.GuestFile) []string {
	isAttached := map[string]bool{}
	for _, volume := range t.ownVolumes(g) {
		isAttached[guestid.WithoutBase(volume)] = true
	}
	return lists.Filter(t.data.volumesOf(g.Number, false), func(volume string) bool { return !isAttached[guestid.WithoutBase(volume)] })
}

// updatedClones returns the configurations that change along with the id of a template, because they name its volumes as their base.
func (t *transfer) updatedClones(template pveconf.GuestFile, newID string) pmxcfs.Database {
	clones := pmxcfs.Database{}
	volumes := t.ownVolumes(template)
	for _, g := range t.guests {
		config := t.own[g.Path]
		for _, volume := range volumes {
			config = guestid.InClone(config, volume, template.Number, newID)
		}
		if config != t.own[g.Path] {
			clones[g.Path] = asRewritten(config)
		}
	}
	return clones
}

// asRewritten returns a configuration as guest_id.sh writes it.
func asRewritten(config string) string { return strings.TrimRight(config, "\n") + "\n" }

// forecastIDChange changes the copies of the machine's database, and returns the guest with its new id.
func (t *transfer) forecastIDChange(g pveconf.GuestFile, newID string) pveconf.GuestFile {
	kind, _, _ := strings.Cut(g.ID, ":")
	t.idChanges = append(t.idChanges, op.IDChange{
		Type: kind, Old: g.Number, New: newID, Config: node.Hash([]byte(t.own[g.Path])), IsRunning: t.isRunning(g),
	})

	moved, clones := g.WithNumber(newID), t.updatedClones(g, newID)
	for _, db := range []pmxcfs.Database{t.own, t.source} {
		maps.Copy(db, clones)
		db[moved.Path] = asRewritten(guestid.InConfig(db[g.Path], g.Number, newID))
		delete(db, g.Path)
		if db.Has(g.Firewall()) {
			db[moved.Firewall()] = db[g.Firewall()]
			delete(db, g.Firewall())
		}
	}

	// The machine's own jobs and permissions stay as they are, because the join replaces them.
	for _, job := range t.own.Entries(pveconf.JobsFile) {
		for _, key := range []string{"vmid", "exclude"} {
			job = job.WithValue(key, pveconf.ReplaceInList(job.Text(key), g.Number, newID))
		}
		t.own.SetEntry(pveconf.JobsFile, job)
	}
	t.own[pveconf.UsersFile] = t.own.Access().WithGuestID(g.Number, newID).String()
	return moved
}

// ChangeGuestIDs returns a step for each guest that gets another id. A guest is down only during its own step.
func ChangeGuestIDs(j *view.Joining) []node.Step {
	var steps []node.Step
	for _, t := range j.Transfers {
		for _, c := range t.IDChanges {
			step := node.Step{
				ID:    "guest-id-" + c.New,
				What:  fmt.Sprintf("change the ID of %s:%s on %s to %s", c.Type, c.Old, t.Node, c.New),
				Class: node.ClassPrepare,
				Do:    node.ActOn([]string{t.Node}, op.ChangeGuestID(c)),
				Undo:  []node.Act{node.ActOn([]string{t.Node}, op.RestoreGuestID(c))},
			}
			if c.IsRunning {
				step.What += " (the guest restarts)"
				step.Class = node.ClassStop
			}
			steps = append(steps, step)
		}
	}
	return steps
}

// checkBackupReaders looks for users who may restore the cluster's guest with the old ID, but not the guest that gives it up.
// Proxmox VE grants access to a backup by the ID in its name (Storage.pm, check_volume_access).
func (t *transfer) checkBackupReaders(g pveconf.GuestFile, newID string) {
	rights := t.cluster.Access()
	readers := lists.Filter(rights.Subjects(), func(subject string) bool {
		hasRights := func(id string) bool {
			return len(lists.Without(rights.EffectiveRoles(subject, "/vms/"+id), []string{pmxcfs.NoAccess})) > 0
		}
		return hasRights(g.Number) && !hasRights(newID)
	})
	if len(readers) > 0 {
		t.addHarm(problem.ExposedAccess, problem.CodeGuestRights, []string{g.ID},
			howto.Step("First move those backups to a storage that these users cannot read"),
			"%s may be able to restore the existing backups of %s, which keep the ID of another guest", problem.AndList(readers), g.ID)
	}
}

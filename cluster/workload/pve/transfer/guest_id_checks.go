package transfer

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/guestid"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// checkIDChange refuses whatever keeps a guest from getting another id, and reports whether there was nothing.
func (t *transfer) checkIDChange(g pveconf.GuestFile, newID string) bool {
	before := len(*t.ps)
	t.checkStorageAnswers(g)
	t.checkCanRestart(g)
	t.checkSettingsSurvive(g)
	t.checkCanProtect(g)

	renamed := maps.Clone(t.own)
	maps.Copy(renamed, t.updatedClones(g, newID))
	renamed[g.Path] = guestid.InConfig(t.own[g.Path], g.Number, newID)
	for _, volume := range t.ownVolumes(g) {
		if t.checkRenamable(g, volume, newID) {
			t.checkNoOtherUse(g, volume, renamed)
		}
	}
	return len(*t.ps) == before
}

func (t *transfer) refuseChange(g pveconf.GuestFile, remedy howto.Remedy, format string, args ...any) {
	t.ps.Add(problem.CodeGuestID, t.machine.Node, remedy, "cannot change the ID of %s: %s", g.ID, fmt.Sprintf(format, args...))
}

// ownVolumes returns the volumes of a guest and its snapshots that are named after it. Others keep their names.
func (t *transfer) ownVolumes(g pveconf.GuestFile) []string {
	var names []string
	for _, v := range configOf(t.own, g).Volumes {
		if v.Storage != "" && guestid.Owner(v.Name) == g.Number {
			names = append(names, v.Name)
		}
	}
	return lists.SortedSet(names)
}

// checkStorageAnswers refuses a guest that may have volumes or backups which the plan does not know.
func (t *transfer) checkStorageAnswers(g pveconf.GuestFile) {
	remedy := howto.Step("Repair the storage, or disable it if it is no longer used. To see its state, run", howto.Shell("pvesm status"))
	if t.ids.unread != nil {
		t.refuseChange(g, remedy, "cannot list the volumes and backups: %v", t.ids.unread)
	}

	var silent []string
	for _, unread := range t.data.unread {
		isThere := func(volume string) bool { return strings.HasPrefix(volume, unread.storage+":") }
		if unread.isBackup || slices.ContainsFunc(t.ownVolumes(g), isThere) {
			silent = append(silent, unread.storage)
		}
	}
	if len(silent) > 0 {
		t.refuseChange(g, remedy, "cannot list the content of storage %s", problem.AndList(lists.SortedSet(silent)))
	}
}

// checkCanProtect refuses a guest that has more backups than a storage lets it protect (Storage.pm, update_volume_attribute).
func (t *transfer) checkCanProtect(g pveconf.GuestFile) {
	otherType := regexp.MustCompile(`/(vzdump-lxc-|ct/)`) // as in begin_id_change in guest_id.sh
	if g.Tool() == "pct" {
		otherType = regexp.MustCompile(`/(vzdump-qemu-|vm/)`)
	}
	for _, storage := range t.own.Entries(pveconf.StorageFile) {
		backups := lists.Filter(t.data.volumesOf(g.Number, true), func(volume string) bool {
			return strings.HasPrefix(volume, storage.ID+":") && !otherType.MatchString(volume)
		})
		if limit, err := strconv.Atoi(storage.Text("max-protected-backups")); err == nil && limit >= 0 && len(backups) > limit {
			raise := fmt.Sprintf("pvesm set %s --max-protected-backups %d", storage.ID, len(backups))
			t.refuseChange(g, howto.Step("Raise the limit on the node", howto.Shell(raise)),
				"its %s on storage %s must be protected, but the limit is %d", problem.CountOf(len(backups), "backup"), storage.ID, limit)
		}
	}
}

func (t *transfer) checkCanRestart(g pveconf.GuestFile) {
	if configOf(t.own, g).Lock == "suspended" {
		t.refuseChange(g, howto.Step("Resume the guest on the node", howto.Shell("qm start "+g.Number)), "the guest is hibernated")
	}
	if slices.Contains(t.data.paused, g.ID) {
		t.refuseChange(g, howto.Step("Resume the guest on the node", howto.Shell("qm resume "+g.Number)), "the guest is paused")
	}
	if missing := t.data.missing[g.ID]; len(missing) > 0 {
		t.refuseChange(g, howto.Step("Restore what is missing, or remove it from the guest's configuration"),
			"the guest would not start again without %s", problem.AndList(missing))
	}
}

// pendingSection matches the settings that Proxmox VE applies when a guest stops or starts.
var pendingSection = regexp.MustCompile(`(?im)^\[(pending|pve:pending|special:cloudinit)\]\n\w`)

// checkSettingsSurvive refuses a guest that would come back with other settings than it has now.
func (t *transfer) checkSettingsSurvive(g pveconf.GuestFile) {
	config := configOf(t.own, g)
	if t.isRunning(g) && pendingSection.MatchString(t.own[g.Path]) {
		t.refuseChange(g, howto.Step("Revert the changes, or apply them on the node", howto.Shell(g.Tool()+" reboot "+g.Number)),
			"the restart would apply the guest's pending changes")
	}

	hasCloudInit := slices.ContainsFunc(config.Volumes, func(v pveconf.Volume) bool { return guest.CloudInitDrive.MatchString(v.Name) })
	if hasCloudInit && config.Name == "" {
		name := fmt.Sprintf("qm set %s --name VM%[1]s && qm cloudinit update %[1]s", g.Number)
		t.refuseChange(g, howto.Step("Give the guest its present host name on the node", howto.Shell(name)),
			"the guest has no name, so cloud-init would change its host name and SSH host keys")
	}
}

// checkRenamable refuses a volume of any kind on which a rename was not tested, and reports whether it passes.
func (t *transfer) checkRenamable(g pveconf.GuestFile, volume, newID string) bool {
	id, name, _ := strings.Cut(volume, ":")
	storage, exists := t.own.FindEntry(pveconf.StorageFile, id)
	remedy := howto.Step("Move the volume to local storage of type dir, lvmthin or zfspool, or remove it from the guest")

	var reason string
	switch {
	case !exists || pveconf.IsTrue(storage.Text("disable")) || !storage.IsForNode(t.home):
		reason = "is on storage that the node cannot use"
	case !slices.Contains([]string{"dir", "lvmthin", "zfspool"}, storage.Kind):
		reason = "is on storage of type " + storage.Kind
	case storage.IsShared():
		reason = "is on shared storage"
	case pveconf.StorageOptions(storage)["snapshot-as-volume-chain"] == "1":
		reason = "is on storage that keeps snapshots as volume chains"
	case storage.Kind == "dir" && strings.HasPrefix(path.Base(name), "base-"):
		reason = "is a template's base image in a directory"
		remedy = howto.Step("Make a full clone with a free ID, convert the clone to a template, and remove the original")
	case strings.Contains(path.Base(name), "-"+newID+"-"): // a rollback could not tell its old name
		reason = "already has " + newID + " in its name"
	case t.data.lacksDisk(volume) && !guest.CloudInitDrive.MatchString(volume): // that one is created at the start
		reason = "is not listed by its storage"
		remedy = howto.Step("Enable disk images on the storage. If the volume no longer exists, remove it from the guest")
	default:
		return true
	}
	t.refuseChange(g, remedy, "volume %s %s", volume, reason)
	return false
}

// checkNoOtherUse refuses a volume that a guest or a storage still names after the change, for example by its path.
func (t *transfer) checkNoOtherUse(g pveconf.GuestFile, volume string, renamed pmxcfs.Database) {
	_, name, _ := strings.Cut(volume, ":")
	name = path.Base(name)
	if !strings.Contains(name, "-"+g.Number+"-") { // only its directory changes
		name = g.Number + "/" + name
	}

	mention := regexp.MustCompile(`(?m)^[^#\n].*[:/]` + regexp.QuoteMeta(name) + `\b`)
	for _, storage := range t.own.Entries(pveconf.StorageFile) {
		if mention.MatchString(strings.Join(storage.Lines, "")) {
			t.refuseChange(g, howto.Step("Move that storage's data out of the volume, or remove the storage"),
				"storage %s is inside volume %s, whose path would change", storage.ID, volume)
		}
	}
	for _, user := range t.guests {
		if mention.MatchString(renamed[user.Path]) {
			t.refuseChange(g, howto.Step("Remove that reference"),
				"%s refers to volume %s in a way that cannot be updated", t.asNow(user).ID, volume)
		}
	}
}

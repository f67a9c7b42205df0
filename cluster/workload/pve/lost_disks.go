package pve

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// lostDisk is a disk of a stopped guest that the node's local storage does not have.
type lostDisk struct {
	guest, volume string
	isMissing     bool // the storage works; otherwise the disk may still be on it
}

// parseLostDisks reads the answer of list_lost_disks in guest_disks.sh.
func parseLostDisks(sec map[string]node.Section) (disks []lostDisk, err error) {
	r := node.NewReader(sec)
	for line := range strings.Lines(r.Optional("lost-disks", "the storage plugins")) {
		if words := strings.Fields(line); len(words) == 3 {
			disks = append(disks, lostDisk{guest: words[0], volume: words[1], isMissing: words[2] == "missing"})
		}
	}
	return disks, r.Err()
}

// FindLostDisks returns a fault for each guest that cannot start for lack of a local disk, as after its node was reinstalled.
func (members Members) FindLostDisks() (faults []migration.Fault) {
	for _, name := range slices.Sorted(maps.Keys(members)) {
		for _, disks := range lists.GroupBy(members[name].lostDisks, func(d lostDisk) string { return d.guest }) {
			faults = append(faults, describeLostDisks(name, disks))
		}
	}
	return faults
}

func describeLostDisks(name string, disks []lostDisk) migration.Fault {
	var missing, unavailable []string
	for _, d := range disks {
		if d.isMissing {
			missing = append(missing, d.volume)
		} else {
			unavailable = append(unavailable, d.volume)
		}
	}

	guest := disks[0].guest
	f := migration.Fault{Code: problem.CodeGuests, Node: name, Down: []string{guest}}
	if len(missing) == 0 {
		f.Message = fmt.Sprintf("%s cannot start, because the node cannot use the storage of %s", guest, problem.AndList(unavailable))
		f.Remedy = howto.Join(
			howto.Step("Make the storage available on the node (see pvesm status)"),
			howto.Or("If the storage is gone, restore the guest from a backup, or remove the guest"))
		return f
	}
	f.Message = fmt.Sprintf("%s cannot start, because the node's storage does not have %s", guest, problem.AndList(missing))
	f.Remedy = howto.Join(
		howto.If("If the storage is on a disk that is not mounted or imported, repair that"),
		howto.Or("Otherwise, restore the guest from a backup or a replica, or remove the guest"))
	return f
}

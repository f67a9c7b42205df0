package guest

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/pveconf"
)

// readEquipment reads the sections about what only some nodes have.
func (h *Host) readEquipment(sec map[string]node.Section, name string) {
	h.cpu.usableTypes = parseUsableTypes(sec["cpu-types"].Unchecked())               // without it, no type counts as proven
	h.FreeMemory += shrinkableARC(sec["arc"].Unchecked())                            // a node without ZFS lacks the file
	h.sharedKinds = strings.Fields(sec["shared-kinds"].Unchecked())                  // without it, a plugin's storage counts as local
	h.storageReports = parseStorageReports(sec["storage"].Unchecked(), name)         // pvestatd may not have reported yet
	h.now, _ = strconv.ParseInt(strings.TrimSpace(sec["clock"].Unchecked()), 10, 40) // without it, any report counts as recent
	h.dropsUIDs = DropsUIDs(sec["release"].Unchecked())                              // Proxmox VE also trusts a node whose version it does not know
	h.mtus = map[string]int{}
	for line := range strings.Lines(sec["mtus"].Unchecked()) { // grep fails if a guest's NIC has just gone
		file, mtu, _ := strings.Cut(line, ":")
		h.mtus[path.Base(path.Dir(file))] = pveconf.ParseCount(mtu)
	}
}

// firstVersionWithUIDs gives each guest a uid in its key meta, and refuses to migrate it to an older node (GuestIdentity.pm).
var firstVersionWithUIDs = node.Version{Major: 9, Minor: 2, Patch: 33}

// DropsUIDs reports whether a version of Proxmox VE is known to be older than firstVersionWithUIDs.
func DropsUIDs(version string) bool {
	var v node.Version
	_, err := fmt.Sscanf(version, "%d.%d.%d", &v.Major, &v.Minor, &v.Patch)
	return err == nil && v.Compare(firstVersionWithUIDs) < 0
}

// shrinkableARC returns the MiB that the cache of ZFS gives back on demand. MemAvailable leaves them out.
func shrinkableARC(arcstats string) int {
	mib := map[string]int{}
	for f := range node.RowsOf(arcstats, 3) {
		if bytes, err := strconv.ParseUint(f[2], 10, 48); err == nil {
			mib[f[0]] = int(bytes >> 20)
		}
	}
	return max(mib["size"]-mib["c_min"], 0)
}

// parseContainerMemory returns the MiB that each container uses, without the page cache. The lines are those of grep.
func parseContainerMemory(text string) map[string]int {
	const mib = 1 << 20
	used := map[string]int{}
	for line := range strings.Lines(text) {
		file, counter, _ := strings.Cut(strings.TrimSpace(line), ":")
		number := counter[strings.LastIndex(counter, " ")+1:]
		if bytes, err := strconv.ParseUint(number, 10, 48); err == nil {
			used["ct:"+path.Base(path.Dir(file))] += int((bytes + mib - 1) / mib)
		}
	}
	return used
}

// storageReports has the time, in seconds, at which a node's pvestatd last found each storage active.
type storageReports map[string]int64

// parseStorageReports reads the lines of /etc/pve/.rrd, such as pve2-storage/NODE/STORAGE:TIME:SIZE:USED.
func parseStorageReports(text, name string) storageReports {
	reports := storageReports{}
	for line := range strings.Lines(text) {
		f := strings.Split(line, ":")
		if len(f) > 2 && path.Base(path.Dir(f[0])) == name {
			seen, _ := strconv.ParseInt(f[1], 10, 64)
			reports[path.Base(f[0])] = max(reports[path.Base(f[0])], seen)
		}
	}
	return reports
}

// isInactive reports whether pvestatd has left a storage out of its latest rounds. It has one every 10 s.
func (r storageReports) isInactive(storage string) bool {
	const threeRounds = 30
	for _, seen := range r {
		if seen > r[storage]+threeRounds {
			return true
		}
	}
	return false
}

// isStorageUnreported reports whether a storage may be inactive without pvestatd showing it. Asking pvesm instead would activate it.
func (h *Host) isStorageUnreported(storage string, isShared bool) bool {
	isOnEveryNode := storage == "local" && !isShared
	return !isOnEveryNode && h.storageReports.areOld(h.now)
}

// areOld reports whether pvestatd has no recent round at all. It is stopped then, or hangs on a dead mount.
func (r storageReports) areOld(now int64) bool {
	const twoMinutes = 120
	return !slices.ContainsFunc(slices.Collect(maps.Values(r)), func(seen int64) bool { return seen+twoMinutes >= now })
}

// mappedDevices is what Proxmox VE answers about a VM with resource mappings. Devices are named by their keys.
type mappedDevices struct {
	ID      string
	Local   []string            // those that prevent a live migration
	Missing map[string][]string // by node, those for which it has no mapping
}

func (m mappedDevices) guest() string { return m.ID }

// applyTo adds the answer to the VM's devices.
func (m mappedDevices) applyTo(devices []Device) {
	for i := range devices {
		d := &devices[i]
		d.isLive = m.ID != "" && d.Mapping != "" && !slices.Contains(m.Local, d.Key)
		for name, keys := range m.Missing {
			if slices.Contains(keys, d.Key) {
				d.missingOn = append(d.missingOn, name)
			}
		}
	}
}

package transfer

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/format/guestid"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/ssh"
)

// guestData is what a machine has of guests outside /etc/pve.
type guestData struct {
	err error // nothing else is known

	running []string // such as vm:100
	paused  []string
	missing map[string][]string // by running guest, the files that it names and that are gone
	volumes []storedVolume
	unread  []storedVolume // the kinds of volume that a storage did not list

	pmxcfs.VzdumpDefaults
}

// storedVolume is a disk or a backup that a storage lists.
type storedVolume struct {
	isBackup bool
	guest    string // the number of its owner
	storage  string
	name     string // with the storage
}

// lookLimit allows for several storages that do not answer.
const lookLimit = 5 * time.Minute

// lookAtJoining calls a function of joining_look.sh.
func lookAtJoining(ctx context.Context, n node.Node, args ...string) (map[string]node.Section, error) {
	return remote.Read(ctx, n, ssh.Command{Script: script.Named("joining-look"), Args: args, Timeout: lookLimit})
}

func readGuestData(ctx context.Context, n node.Node) guestData {
	sections, err := lookAtJoining(ctx, n, "look_at_guest_data")
	if err != nil {
		return guestData{err: err}
	}

	r := node.NewReader(sections)
	data := guestData{
		running: strings.Fields(r.Text("running", "the list of running guests")),
		paused:  strings.Fields(r.Text("paused", "QEMU")),
		missing: map[string][]string{},
	}
	for line := range strings.Lines(r.Text("missing", "the storage plugins")) {
		guest, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		data.missing[guest] = append(data.missing[guest], file)
	}
	for line := range strings.Lines(r.Text("volumes", "the storage plugins")) {
		data.addVolume(line)
	}

	data.VzdumpDefaults, err = pmxcfs.ParseVzdumpDefaults(sections)
	data.err = cmp.Or(r.Err(), err)
	return data
}

// addVolume reads a line of list_volumes in volumes.sh.
func (d *guestData) addVolume(line string) {
	words := strings.SplitN(strings.TrimSpace(line), " ", 3)
	if len(words) < 3 {
		return
	}

	storage, _, _ := strings.Cut(words[2], ":")
	switch words[0] {
	case "unread":
		d.unread = append(d.unread, storedVolume{isBackup: words[1] == "backup", storage: storage})
	case "disk", "backup", "protected":
		d.volumes = append(d.volumes, storedVolume{isBackup: words[0] != "disk", guest: words[1], storage: storage, name: words[2]})
	}
}

// volumesOf returns the names of a guest's backups, or of its disks.
func (d guestData) volumesOf(guest string, isBackup bool) (names []string) {
	for _, v := range d.volumes {
		if v.guest == guest && v.isBackup == isBackup {
			names = append(names, v.name)
		}
	}
	return names
}

// lacksDisk reports whether a storage has listed its disks without this one. The list may name a base image that the
// configuration does not, or name it by the id that its template has had so far.
func (d guestData) lacksDisk(volume string) bool {
	storage, _, _ := strings.Cut(volume, ":")
	isIt := func(v storedVolume) bool { return guestid.WithoutBase(v.name) == guestid.WithoutBase(volume) }
	return d.err == nil && !slices.Contains(d.unread, storedVolume{storage: storage}) && !slices.ContainsFunc(d.volumes, isIt)
}

// mayHaveBackups is false if a storage is known to have no backups of a guest. An empty storage stands for all.
func (d guestData) mayHaveBackups(guest, storage string) bool {
	return d.err != nil || slices.ContainsFunc(slices.Concat(d.volumes, d.unread), func(v storedVolume) bool {
		return v.isBackup && cmp.Or(v.guest, guest) == guest && cmp.Or(storage, v.storage) == v.storage
	})
}

package pve

import (
	"context"
	"path"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

// isShared reports whether several machines can use a storage.
func (e entry) isShared() bool {
	return slices.Contains(shareable, e.kind) || storageOptions(e)["shared"] != ""
}

// localPlace returns what a node must have to use a local storage, as the arguments of find_place in joining_look.sh.
// The place is "" for other storage, and for a directory that Proxmox VE creates on its own.
func (e entry) localPlace() (kind, place string) {
	options := storageOptions(e)
	mount := options["is_mountpoint"]
	switch {
	case e.isShared() || e.id == localStorage || options["disable"] != "":
	case e.kind == "lvm":
		return e.kind, options["vgname"]
	case e.kind == "lvmthin":
		return e.kind, options["vgname"] + "/" + options["thinpool"]
	case e.kind == "zfspool":
		return e.kind, options["pool"]
	case isTrue(mount):
		return "mount", path.Clean(options["path"])
	case path.IsAbs(mount):
		return "mount", path.Clean(mount)
	case e.kind == "btrfs", options["create-base-path"] == "0", options["mkdir"] == "0":
		return "directory", options["path"]
	}
	return "", ""
}

// localStorageOf returns the storage that is listed for a node, and that has a localPlace.
func (db Database) localStorageOf(hostname string) []entry {
	return lists.Filter(db.entries(storageFile), func(e entry) bool {
		_, place := e.localPlace()
		return place != "" && e.isForNode(hostname) && storageID.MatchString(e.id)
	})
}

// storageUnknownTo returns the local storage that a cluster lists for a machine, and that the machine's own database lacks.
// The machine may have it all the same: admins create a pool without an entry for that purpose.
func (db Database) storageUnknownTo(own Database, hostname string) []entry {
	return lists.Filter(db.localStorageOf(hostname), func(e entry) bool {
		return !slices.ContainsFunc(own.localStorageOf(hostname), e.isSamePlace)
	})
}

// storagePlaces says which of the local storages that were looked for a node does not have.
type storagePlaces struct {
	missing []string
	unknown []string // its tools did not answer
}

func lookForStorage(ctx context.Context, n node.Node, storages []entry) (places storagePlaces) {
	if len(storages) == 0 {
		return places
	}

	args := []string{"look_for_storage"}
	for _, e := range storages {
		kind, place := e.localPlace()
		args = append(args, e.id, kind, place)
	}
	sections, _ := lookAtJoining(ctx, n, args...) // without an answer, all are unknown
	for _, e := range storages {
		switch answer, err := sections["storage:"+e.id].Text(); {
		case err != nil:
			places.unknown = append(places.unknown, e.id)
		case answer == "missing":
			places.missing = append(places.missing, e.id)
		}
	}
	return places
}

package pve

import (
	"context"
	"path"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

// IsShared reports whether several machines can use a storage.
func (e Entry) IsShared() bool {
	return slices.Contains(Shareable, e.Kind) || StorageOptions(e)["shared"] != ""
}

// LocalPlace returns what a node must have to use a local storage, as the arguments of find_place in joining_look.sh.
// The place is "" for other storage, and for a directory that Proxmox VE creates on its own.
func (e Entry) LocalPlace() (kind, place string) {
	options := StorageOptions(e)
	mount := options["is_mountpoint"]
	switch {
	case e.IsShared() || e.ID == LocalStorage || options["disable"] != "":
	case e.Kind == "lvm":
		return e.Kind, options["vgname"]
	case e.Kind == "lvmthin":
		return e.Kind, options["vgname"] + "/" + options["thinpool"]
	case e.Kind == "zfspool":
		return e.Kind, options["pool"]
	case IsTrue(mount):
		return "mount", path.Clean(options["path"])
	case path.IsAbs(mount):
		return "mount", path.Clean(mount)
	case e.Kind == "btrfs", options["create-base-path"] == "0", options["mkdir"] == "0":
		return "directory", options["path"]
	}
	return "", ""
}

// localStorageOf returns the storage that is listed for a node, and that has a LocalPlace.
func localStorageOf(db Database, hostname string) []Entry {
	return lists.Filter(db.Entries(StorageFile), func(e Entry) bool {
		_, place := e.LocalPlace()
		return place != "" && e.IsForNode(hostname) && storageID.MatchString(e.ID)
	})
}

// storageUnknownTo returns the local storage that a cluster lists for a machine, and that the machine's own database lacks.
// The machine may have it all the same: admins create a pool without an entry for that purpose.
func storageUnknownTo(db, own Database, hostname string) []Entry {
	return lists.Filter(localStorageOf(db, hostname), func(e Entry) bool {
		return !slices.ContainsFunc(localStorageOf(own, hostname), e.IsSamePlace)
	})
}

// storagePlaces says which of the local storages that were looked for a node does not have.
type storagePlaces struct {
	missing []string
	unknown []string // its tools did not answer
}

func lookForStorage(ctx context.Context, n node.Node, storages []Entry) (places storagePlaces) {
	if len(storages) == 0 {
		return places
	}

	args := []string{"look_for_storage"}
	for _, e := range storages {
		kind, place := e.LocalPlace()
		args = append(args, e.ID, kind, place)
	}
	sections, _ := lookAtJoining(ctx, n, args...) // without an answer, all are unknown
	for _, e := range storages {
		switch answer, err := sections["storage:"+e.ID].Text(); {
		case err != nil:
			places.unknown = append(places.unknown, e.ID)
		case answer == "missing":
			places.missing = append(places.missing, e.ID)
		}
	}
	return places
}

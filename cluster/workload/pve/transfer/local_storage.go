package transfer

import (
	"context"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
)

// localStorageOf returns the storage that is listed for a node, and that has a LocalPlace.
func localStorageOf(db pmxcfs.Database, hostname string) []pveconf.Entry {
	return lists.Filter(db.Entries(pveconf.StorageFile), func(e pveconf.Entry) bool {
		_, place := e.LocalPlace()
		return place != "" && e.IsForNode(hostname) && storageID.MatchString(e.ID)
	})
}

// storageUnknownTo returns the local storage that a cluster lists for a machine, and that the machine's own database lacks.
// The machine may have it all the same: admins create a pool without an entry for that purpose.
func storageUnknownTo(db, own pmxcfs.Database, hostname string) []pveconf.Entry {
	return lists.Filter(localStorageOf(db, hostname), func(e pveconf.Entry) bool {
		return !slices.ContainsFunc(localStorageOf(own, hostname), e.IsSamePlace)
	})
}

// storagePlaces says which of the local storages that were looked for a node does not have.
type storagePlaces struct {
	missing []string
	unknown []string // its tools did not answer
}

func lookForStorage(ctx context.Context, n node.Node, storages []pveconf.Entry) (places storagePlaces) {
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

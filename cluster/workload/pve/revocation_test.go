package pve

import (
	"maps"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

func TestAFormerMemberLosesOnlyWhatWasChangedAfterItLeft(t *testing.T) {
	const shared, disabled = "nfs: vms\n\tserver nas\n", "nfs: vms\n\tdisable\n\tserver nas\n"
	cluster := Database{caFile: "of the cluster", storageFile: shared}
	former := Database{
		caFile: "its own", storageFile: disabled, "priv/clusterctl/vm:100": "a receipt",
		op.DepartureFile: node.Hash([]byte(cluster[caFile])) + "  " + caFile + "\n" + node.Hash([]byte(disabled)) + "  " + storageFile + "\n",
	}
	if lost := former.MissingFrom(cluster, "n3"); len(lost) > 0 {
		t.Errorf("in its former cluster, it loses %s", lost)
	}
	if lost := former.MissingFrom(Database{caFile: "of another", storageFile: shared}, "n3"); len(lost) != 1 {
		t.Errorf("in another cluster, it loses %q", lost)
	}

	edited := maps.Clone(former)
	edited[storageFile] = "nfs: vms\n\tserver other\n"
	if lost := edited.MissingFrom(cluster, "n3"); len(lost) != 1 {
		t.Errorf("after an edit, it loses %q", lost)
	}
}

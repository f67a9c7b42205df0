package pmxcfs

import (
	"maps"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/workload/pve/pveconf"
)

func TestAFormerMemberLosesOnlyWhatWasChangedAfterItLeft(t *testing.T) {
	const shared, disabled = "nfs: vms\n\tserver nas\n", "nfs: vms\n\tdisable\n\tserver nas\n"
	cluster := Database{CAFile: "of the cluster", pveconf.StorageFile: shared}
	former := Database{
		CAFile: "its own", pveconf.StorageFile: disabled, "priv/clusterctl/vm:100": "a receipt",
		op.DepartureFile: node.Hash([]byte(cluster[CAFile])) + "  " + CAFile + "\n" + node.Hash([]byte(disabled)) + "  " + pveconf.StorageFile + "\n",
	}
	if lost := former.MissingFrom(cluster, "n3"); len(lost) > 0 {
		t.Errorf("in its former cluster, it loses %s", lost)
	}
	if lost := former.MissingFrom(Database{CAFile: "of another", pveconf.StorageFile: shared}, "n3"); len(lost) != 1 {
		t.Errorf("in another cluster, it loses %q", lost)
	}

	edited := maps.Clone(former)
	edited[pveconf.StorageFile] = "nfs: vms\n\tserver other\n"
	if lost := edited.MissingFrom(cluster, "n3"); len(lost) != 1 {
		t.Errorf("after an edit, it loses %q", lost)
	}
}

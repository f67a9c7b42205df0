package transfer_test

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/test/nodetest"
)

func TestTheAdvisedRenameKeepsAVolumeGroupOnItsLUN(t *testing.T) {
	own := installed("n2", pmxcfs.Database{
		vmFile: "scsi0: vg:vm-100-disk-0\n", "storage.cfg": "iscsi: san\n\tportal mine\n\nlvm: vg\n\tbase san:0.0.0.scsi-1\n",
	})
	ps, _ := checkJoin(t, installed("n1", pmxcfs.Database{"storage.cfg": "iscsi: san\n\tportal theirs\n"}), own)

	root := t.TempDir()
	if err := os.CopyFS(root, fstest.MapFS{vmFile: {Data: []byte(own[vmFile])}, "storage.cfg": {Data: []byte(own["storage.cfg"])}}); err != nil {
		t.Fatal(err)
	}
	rename := ps.Errors()[0].Remedy.Commands()[0].Script()
	got := nodetest.RunScript(t, strings.ReplaceAll(rename+" && cat /etc/pve/storage.cfg", "/etc/pve", root), nil)
	if want := strings.ReplaceAll(own["storage.cfg"], "san", "san-n2"); string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheAdvisedRenameKeepsTheKeyringOfAnRBDStorage(t *testing.T) {
	own := installed("n2", withRBD("ceph", "mine", "own key"))
	own[vmFile] = "scsi0: ceph:vm-100-disk-0\n"
	ps, _ := checkJoin(t, installed("n1", withRBD("ceph", "theirs", "other key")), own)

	root, files := t.TempDir(), fstest.MapFS{}
	for _, name := range []string{vmFile, "storage.cfg", "priv/ceph/ceph.conf", "priv/ceph/ceph.keyring"} {
		files[name] = &fstest.MapFile{Data: []byte(own[name])}
	}
	if err := os.CopyFS(root, files); err != nil {
		t.Fatal(err)
	}
	rename := ps.Errors()[0].Remedy.Commands()[0].Script()
	got := nodetest.RunScript(t, strings.ReplaceAll(rename+" && cat /etc/pve/priv/ceph/ceph-n2.{keyring,conf}", "/etc/pve", root), nil)
	if want := "own key" + withRBD("ceph-n2", "", "")["priv/ceph/ceph-n2.conf"]; string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

package simtest

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/internal/dev/nodetest"
)

func TestTheAdvisedRenameKeepsAVolumeGroupOnItsLUN(t *testing.T) {
	own := installed("n2", pve.Database{
		vmFile: "scsi0: vg:vm-100-disk-0\n", "storage.cfg": "iscsi: san\n\tportal mine\n\nlvm: vg\n\tbase san:0.0.0.scsi-1\n",
	})
	ps, _ := checkJoin(t, installed("n1", pve.Database{"storage.cfg": "iscsi: san\n\tportal theirs\n"}), own)

	root := t.TempDir()
	if err := os.CopyFS(root, fstest.MapFS{vmFile: {Data: []byte(own[vmFile])}, "storage.cfg": {Data: []byte(own["storage.cfg"])}}); err != nil {
		t.Fatal(err)
	}
	rename := ps.Errors()[0].HowTo().Commands()[0].Script()
	got := nodetest.RunScript(t, strings.ReplaceAll(rename+" && cat /etc/pve/storage.cfg", "/etc/pve", root), nil)
	if want := strings.ReplaceAll(own["storage.cfg"], "san", "san-n2"); string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

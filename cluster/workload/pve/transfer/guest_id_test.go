package transfer_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/transfer"
)

// joinWithTakenID decides a join in which both machines have guest 100.
func joinWithTakenID(t *testing.T, ids string, cluster, own pmxcfs.Database) (problem.Problems, []view.Transfer) {
	t.Helper()
	cluster, own = installed("n1", cluster), installed("n2", own)
	cluster["nodes/n1/qemu-server/100.conf"] = "memory: 32\n"
	own[vmFile] = "memory: 48\n" + own[vmFile]
	own["?volumes"] += "\ndisk 100 local-lvm:vm-100-disk-0\ndisk 100 local-zfs:base-100-disk-0"
	return checkJoinWith(t, view.Joining{KeepsGuests: true, GuestIDs: strings.Fields(ids)}, cluster, own)
}

func TestANewGuestIDInheritsNothing(t *testing.T) {
	for name, leftover := range map[string]pmxcfs.Database{
		"a guest":        {"nodes/n2/lxc/101.conf": "memory: 16\n"},
		"a disk":         {"?volumes": "disk 101 local-lvm:vm-101-disk-0"},
		"a backup":       {"?volumes": "protected 101 local:backup/vzdump-qemu-101-2026_01_01-00_00_00.vma"},
		"firewall rules": {"firewall/101.fw": firewallOn},
		"a permission":   {"user.cfg": "acl:1:/vms/101:bob@pve:PVEVMAdmin:\n"},
		"a pool":         {"user.cfg": "pool:web::101::\n"},
		"an exclusion":   {"jobs.cfg": "vzdump: j\n\tall 1\n\texclude 101\n"},
		"an HA resource": {"ha/resources.cfg": "vm: 101\n"},
		"replication":    {"replication.cfg": "local: 101-0\n"},
	} {
		for _, sides := range [][2]pmxcfs.Database{{leftover, nil}, {nil, leftover}} {
			if ps, transfers := joinWithTakenID(t, "auto", sides[0], sides[1]); ps.Err() != nil || transfers[0].IDChanges[0].New != "102" {
				t.Errorf("%s: %v %+v", name, ps, transfers[0].IDChanges)
			}
			if ps, _ := joinWithTakenID(t, "100=101", sides[0], sides[1]); !ps.Errors().HasCode(problem.CodeGuestID, "n2") {
				t.Errorf("%s: %v", name, ps)
			}
		}
	}
}

func TestAutoTakesNoIDThatWasUsedBefore(t *testing.T) {
	for list, want := range map[string]string{
		"":                        "101",
		"101\n":                   "102",
		"104-200\n100-103\n150\n": "201",
		"102-999\n":               "101",
		"100-900000000\n":         "900000001",
		"x\n105-101\n":            "101",
	} {
		used := pmxcfs.Database{"virtual-guest/used-guest-ids": list}
		for _, sides := range [][2]pmxcfs.Database{{used, nil}, {nil, used}} {
			if ps, transfers := joinWithTakenID(t, "auto", sides[0], sides[1]); ps.Err() != nil || transfers[0].IDChanges[0].New != want {
				t.Errorf("%q: want %s: %v %+v", list, want, ps, transfers[0].IDChanges)
			}
		}
	}
}

func TestSettingsFollowTheNewGuestID(t *testing.T) {
	ps, transfers := joinWithTakenID(t, "100=500", nil, pmxcfs.Database{
		vmFile: "scsi0: local-lvm:vm-100-disk-0\nscsi1: local-lvm:vm-9999-disk-0\n", "firewall/100.fw": "[RULES]\n", "?running": "vm:100",
		"jobs.cfg": "vzdump: j\n\tvmid 100\n", "user.cfg": "user:bob@pam:1:0::::::\npool:web::100::\nacl:1:/vms/100:bob@pam:PVEVMUser:\n",
	})
	want := map[string]string{
		"nodes/n2/qemu-server/500.conf": "memory: 48\nscsi0: local-lvm:vm-500-disk-0\nscsi1: local-lvm:vm-9999-disk-0\n",
		"firewall/500.fw":               "[RULES]\n",
		"jobs.cfg":                      "vzdump: j\n\tvmid 500\n\tnode n2\n",
		"user.cfg":                      "user:bob@pam:1:0::::::\npool:web::500::\nacl:1:/vms/500:bob@pam:PVEVMUser:\n",
	}
	if diff := cmp.Diff(want, written(t, transfers[0])); diff != "" || ps.Err() != nil || ps.HasCode(problem.CodeOwnSettings, "n2") {
		t.Error(ps, diff)
	}
	if !transfers[0].IDChanges[0].IsRunning {
		t.Error("the plan does not know that the guest restarts")
	}
}

// One clone gets a new id before its template, one after it, and one keeps its id.
func TestLinkedClonesFollowTheirTemplate(t *testing.T) {
	cloneOf := func(template, id string) string {
		volume := "local-zfs:base-" + template + "-disk-0/vm-" + id
		return "scsi0: " + volume + "-disk-0\nunused0: " + volume + "-disk-1\n\n[before]\nscsi0: " + volume + "-disk-0\n"
	}
	const dir = "nodes/n2/qemu-server/"
	cluster := pmxcfs.Database{}
	own := pmxcfs.Database{"storage.cfg": installedZFS, "?running": "vm:300", "?volumes": "disk 150 local-zfs:base-150-disk-0"}
	for _, id := range []string{"100", "150", "200"} {
		cluster["nodes/n1/qemu-server/"+id+".conf"] = "memory: 32\n"
	}
	own[dir+"150.conf"] = "scsi0: local-zfs:base-150-disk-0\ntemplate: 1\n"
	for _, id := range []string{"100", "200", "300"} {
		own[dir+id+".conf"] = cloneOf("150", id)
		for _, disk := range []string{"-disk-0", "-disk-1"} {
			own["?volumes"] += "\ndisk " + id + " local-zfs:base-150-disk-0/vm-" + id + disk
		}
	}

	join := view.Joining{KeepsGuests: true, GuestIDs: []string{"auto"}}
	ps, transfers := checkJoinWith(t, join, installed("n1", cluster), installed("n2", own))
	if ps.Err() != nil || strings.Contains(ps.Error(), "qm rescan") {
		t.Fatal(ps)
	}
	got := written(t, transfers[0])
	delete(got, "storage.cfg")
	want := map[string]string{
		dir + "101.conf": cloneOf("102", "101"),
		dir + "102.conf": "scsi0: local-zfs:base-102-disk-0\ntemplate: 1\n",
		dir + "103.conf": cloneOf("102", "103"),
		dir + "300.conf": cloneOf("102", "300"),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}

	wantChanges := []op.IDChange{
		{Type: "vm", Old: "100", New: "101", Config: node.Hash([]byte(cloneOf("150", "100")))},
		{Type: "vm", Old: "150", New: "102", Config: node.Hash([]byte(own[dir+"150.conf"]))},
		{Type: "vm", Old: "200", New: "103", Config: node.Hash([]byte(cloneOf("102", "200")))},
	}
	if diff := cmp.Diff(wantChanges, transfers[0].IDChanges); diff != "" {
		t.Error(diff)
	}
}

func TestHAFollowsTheNewGuestID(t *testing.T) {
	machines := []*node.Facts{{Node: "n1", Hostname: "n1", PVE: &node.PVE{}}, {Node: "n2", Hostname: "n2", PVE: &node.PVE{Guests: []string{"100"}}}}
	nodes := map[string]node.Node{
		"n1": databaseNode{db: installed("n1", pmxcfs.Database{"nodes/n1/lxc/100.conf": "memory: 32\n"})},
		"n2": databaseNode{db: installed("n2", pmxcfs.Database{vmFile: "memory: 48\n", "ha/resources.cfg": "vm: 100\n\tgroup own\n\tstate stopped\n"})},
	}
	j := view.NewJoining(nil, machines)
	j.KeepsGuests, j.GuestIDs = true, []string{"100=500"}
	var ps problem.Problems
	transfer.ReadForJoin(t.Context(), nil, machines, nodes).CheckJoin(&ps, j)

	if got, want := written(t, j.Arrivals[0])["ha/resources.cfg"], "vm: 500\n\tstate stopped\n"; got != want || ps.Err() != nil {
		t.Errorf("got %q, want %q: %v", got, want, ps)
	}
	if ps.HasCode(problem.CodeOwnSettings, "n2") {
		t.Errorf("the warnings are %v", ps)
	}
}

func TestUntestedChangesOfAGuestIDAreRefused(t *testing.T) {
	const onThin, onTank = "scsi0: local-lvm:vm-100-disk-0\n", "scsi0: tank:100/vm-100-disk-0.qcow2\n"
	for name, tt := range map[string]struct {
		own   pmxcfs.Database
		named string
	}{
		"NFS":         {pmxcfs.Database{vmFile: "[old]\nscsi0: nas:100/a.raw\n", "storage.cfg": nasStorage}, "nas:100/a.raw"},
		"no storage":  {pmxcfs.Database{vmFile: onTank}, "tank:100/"},
		"a base file": {pmxcfs.Database{vmFile: "scsi0: tank:100/base-100-disk-0.raw\n", "storage.cfg": tankStorage}, "base-100-disk-0"},
		"a linked clone through another name of the pool": {pmxcfs.Database{
			vmFile: "scsi0: local-zfs:base-100-disk-0\n", "storage.cfg": installedZFS + "\nzfspool: alias\n\tpool rpool/data\n",
			"nodes/n2/qemu-server/300.conf": "scsi0: alias:base-100-disk-0/vm-300-disk-0\n",
		}, "vm:300"},
		"a disk of two guests": {pmxcfs.Database{vmFile: onThin, "nodes/n2/qemu-server/300.conf": onThin}, "vm:300"},
		"a path":               {pmxcfs.Database{vmFile: onThin + "args: -hdb /dev/pve/vm-100-disk-0\n"}, "vm-100-disk-0"},
		"an unlisted disk":     {pmxcfs.Database{vmFile: "unused0: local:100/a.raw\n"}, "local:100/a.raw"},
		"a deleted image":      {pmxcfs.Database{"?missing": "vm:100 local:iso/a.iso"}, "local:iso/a.iso"},
		"a pause":              {pmxcfs.Database{"?paused": "vm:100"}, "qm resume 100"},
		"hibernation":          {pmxcfs.Database{vmFile: "lock: suspended\n"}, "qm start 100"},
		"pending changes":      {pmxcfs.Database{vmFile: "\n[PENDING]\ncores: 2\n", "?running": "vm:100"}, "qm reboot 100"},
		"no host name":         {pmxcfs.Database{vmFile: "ide2: local-lvm:vm-100-cloudinit,media=cdrom\n"}, "--name VM100"},
		"storage inside a volume": {pmxcfs.Database{
			vmFile: onThin, "storage.cfg": installedLVM + "dir: inner\n\tpath /rpool/vm-100-disk-0/share\n",
		}, "inner"},
		"too many backups to protect": {pmxcfs.Database{
			"?volumes": localBackup, "storage.cfg": "dir: local\n\tpath /var/lib/vz\n\tmax-protected-backups 0\n",
		}, "--max-protected-backups 1"},
		"unknown backups": {pmxcfs.Database{"?volumes": "unread backup nas"}, "nas"},
	} {
		ps, _ := joinWithTakenID(t, "auto", nil, tt.own)
		if errs := ps.Errors(); len(errs) != 1 || !errs.HasCode(problem.CodeGuestID, "n2") || !strings.Contains(errs.Error(), tt.named) {
			t.Errorf("%s: %v", name, errs)
		}
	}
}

func TestOneStorageOptionPreventsAChangeOfAGuestID(t *testing.T) {
	const disk = "tank:100/vm-100-disk-0.qcow2"
	for option, isRefused := range map[string]bool{"shared 0": false, "shared 1": true, "snapshot-as-volume-chain 1": true, "disable 1": true} {
		ps, _ := joinWithTakenID(t, "auto", nil, pmxcfs.Database{
			vmFile: "scsi0: " + disk + "\n", "?volumes": "disk 100 " + disk, "storage.cfg": "dir: tank\n\tpath /tank\n\t" + option + "\n",
		})
		if ps.Errors().HasCode(problem.CodeGuestID, "n2") != isRefused {
			t.Errorf("%s: %v", option, ps)
		}
	}
}

func TestAGuestIDChangesOnlyAsAsked(t *testing.T) {
	formerMember := pmxcfs.Database{"pve-root-ca.pem": "of n1"} // its guest may be the cluster's
	if ps, _ := joinWithTakenID(t, "auto", nil, formerMember); ps.Err() == nil {
		t.Error("auto has made a second guest of a former member's")
	}
	if ps, _ := joinWithTakenID(t, "100=500", nil, formerMember); ps.Err() != nil {
		t.Error(ps)
	}
	if ps, _ := joinWithTakenID(t, "auto 110=500", nil, nil); ps.Err() == nil {
		t.Error("the id of a guest that does not exist is accepted")
	}
}

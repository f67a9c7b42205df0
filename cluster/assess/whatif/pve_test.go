package whatif_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
)

// pveSite has one guest, vm:100 on n2, which HA manages. Its fields are the guest's file and further files of /etc/pve.
type pveSite struct {
	*site
	guest string
	files map[string]string
}

func newPVESite(t *testing.T, nodes int) *pveSite {
	t.Helper()
	s := &pveSite{guest: "memory: 2048\nscsi0: pool:vm-100-disk-0\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0\n", files: map[string]string{
		"storage.cfg": "rbd: pool\n\tpool pool\n\nzfspool: tank\n\tpool tank\n", "ha/resources.cfg": "vm: 100\n",
		"ha/manager_status": `{"master_node":"n1","node_status":{"n1":"online","n2":"online","n3":"online"},` +
			`"service_status":{"vm:100":{"node":"n2","state":"started"}}}`,
	}}
	s.site = &site{World: clustertest.WithPVE(t, nodes, nodes), records: map[string]string{
		"interfaces": "vmbr0", "memory": "MemAvailable: 8388608 kB", "connection": "0 0 192.0.2.1:40000 192.0.2.9:5403",
		"neighbours":        "192.0.2.9 dev vmbr0 lladdr bc:24:11:00:00:09 REACHABLE",
		"replication":       `{"100":{"local/n1":{"last_sync":9400,"fail_count":0},"local/n3":{"last_sync":9900}}}`,
		"storage":           "pve-storage-9.0/n1/pool:1:9:1\npve-storage-9.0/n3/pool:1:9:1",
		"replication-clock": "10000", "replication-units": "active\ninactive", "datasets": "tank\ntank/vm-100-disk-1",
		"ha-rules": `{"rules":{"pin":{"type":"node-affinity","nodes":{"n2":{"priority":0}},"resources":{"vm:100":1},"strict":1}}}`,
	}}
	s.Trouble = nil
	s.edit = func(f *node.Facts) {
		f.PVE.Watchdog, f.PVE.Homes["n2"] = true, []string{"qemu-server/100.conf"}
		for name, text := range s.files {
			f.PVE.Files[name] = text
		}
	}
	s.ownRecords = func(name string) map[string]string {
		if name != "n2" {
			return nil
		}
		return map[string]string{"guests": "vm:100", "configurations": strings.ReplaceAll("\n"+s.guest, "\n", "\nqemu-server/100.conf:")}
	}
	return s
}

func TestWhatProxmoxVESurvives(t *testing.T) {
	add := func(line string) func(*pveSite) { return func(s *pveSite) { s.guest += line } }
	file := func(name, text string) func(*pveSite) { return func(s *pveSite) { s.files[name] = text } }
	replicate := func(targets ...string) func(*pveSite) {
		return func(s *pveSite) {
			s.guest += "scsi1: tank:vm-100-disk-1"
			for i, name := range targets {
				s.files["replication.cfg"] += fmt.Sprintf("local: 100-%d\n\ttarget %s\n\n", i, name)
			}
		}
	}
	replicateWith := func(record, text string) func(*pveSite) {
		return func(s *pveSite) {
			replicate("n1", "n3")(s)
			s.records[record] = text
		}
	}
	stop := func(unit string, nodes ...string) func(*pveSite) {
		return func(s *pveSite) {
			edit := s.edit
			s.edit = func(f *node.Facts) {
				if edit(f); slices.Contains(nodes, f.Node) {
					f.Units[unit] = node.Unit{Loaded: true, Active: "inactive"}
				}
			}
		}
	}
	withArbiter := func(mac string) func(*pveSite) {
		return func(s *pveSite) {
			s.withDevice(t, "ffsplit")
			s.records["neighbours"] = "192.0.2.9 dev vmbr0 lladdr " + mac + " STALE"
		}
	}
	for _, tt := range []struct {
		name  string
		nodes int
		plant func(*pveSite)
		want  []string // of the failures that are not survived; nil: there is none
	}{
		{"a sound cluster", 3, add("ide2: tank:vm-100-cloudinit,media=cdrom"), nil},
		{"a setting that is not read", 3, add("args: -bios /root/a"), []string{"the setting args of vm:100"}},
		{"a processor that is too old", 3, add("cpu: x86-64-v3"), []string{"the CPU of n1 does not support"}},
		{"two nodes and an arbiter", 2, withArbiter("bc:24:11:00:00:09"), nil},
		{"a disk that is replicated to all", 3, replicate("n1", "n3"), nil},
		{"two nodes without a third vote", 2, add(""), []string{"n1 or n2: no, quorum none, fenced the other", "[vm:100]", "qdevice add"}},
		{"an arbiter that is a guest", 2, withArbiter("bc:24:11:00:00:01"),
			[]string{"node n2: no, quorum none, fenced the other", "the arbiter runs in guest vm:100 on n2", "outside this cluster"}},
		{"an arbiter that is a guest behind a router", 2, func(s *pveSite) {
			s.withDevice(t, "ffsplit")
			s.records["neighbours"] = "192.0.2.6 dev vmbr0 lladdr bc:24:11:00:00:06 REACHABLE"
			s.guest += "ipconfig0: ip=192.0.2.9/28,gw=192.0.2.14"
		}, []string{"the arbiter runs in guest vm:100 on n2"}},
		{"no HA master", 3, stop("pve-ha-crm", "n1", "n3"), []string{"node n2: no", "pve-ha-crm is not running on any other node"}},
		{"one HA master", 3, stop("pve-ha-crm", "n1"), nil},
		{"a node without pve-ha-lrm", 3, stop("pve-ha-lrm", "n1"), []string{"node n2: no", "pve-ha-lrm is not running on n1"}},
		{"a local disk", 3, replicate(), []string{"node n2: no", "local disk tank:vm-100-disk-1 is not replicated to n1"}},
		{"a replica on one node of two", 3, replicate("n1"), []string{"node n2: unknown", "HA may also select n3"}},
		{"a replication job that is disabled", 3, func(s *pveSite) {
			replicate("n1", "n3")(s)
			s.files["replication.cfg"] = strings.Replace(s.files["replication.cfg"], "\ttarget n1", "\tdisable\n\ttarget n1", 1)
		}, []string{"not replicated to n1"}},
		{"a job that fails", 3, replicateWith("replication", `{"100":{"local/n1":{"last_sync":1,"fail_count":2,"error":"out of space"}}}`),
			[]string{"node n2: no", "job 100-0 to n1 is failing (the replica is 2 h old): out of space",
				"100-1 to n3 has not finished its first run"}},
		{"a job that hangs", 3, replicateWith("replication-clock", "20000"), []string{"node n2: no", "100-0 to n1 is overdue"}},
		{"no scheduler for jobs", 3, replicateWith("replication-units", "inactive\ninactive"),
			[]string{"node n2: no", "(replica 10 min old)", "systemctl start pvescheduler"}},
		{"a state of jobs that cannot be read", 3, replicateWith("replication", "{"),
			[]string{"node n2: unknown", "cannot determine the status of replication job 100-0 to n1"}},
		{"a replica that is gone", 3, replicateWith("datasets", "tank"),
			[]string{"node n2: no", "the replica of tank:vm-100-disk-1 is missing on n1"}},
		{"a detached disk and a snapshot", 3, add("unused0: tank:vm-100-disk-1\n[old]\nscsi1: tank:vm-100-disk-2"), nil},
		{"a disk that replication skips", 3, func(s *pveSite) { replicate("n1", "n3")(s); s.guest += ",replicate=0" }, []string{"not replicated"}},
		{"a USB device", 3, add("usb0: host=1234:5678"), []string{"moves [vm:100: n2 -> n1]", "vm:100 will lose its local device usb0"}},
		{"a device", 3, add("hostpci0: 0000:01:00"), []string{"the guest uses local device hostpci0"}},
		{"a bridge", 3, add("net1: virtio=BC:24:11:00:00:02,bridge=vmbr1"), []string{"bridge vmbr1 does not exist on n1"}},
		{"too little memory", 3, add("memory: 16384"), []string{"node n2: no", "n1 does not have enough memory"}},
		{"a strict rule", 3, file("ha/rules.cfg", "node-affinity: pin\n\tnodes n2\n\tresources vm:100\n\tstrict 1\n"),
			[]string{"HA rule pin does not allow any other node"}},
		{"a guest outside HA", 3, file("ha/manager_status", ""), []string{"vm:100 stops: not managed by HA", "ha-manager add"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newPVESite(t, tt.nodes)
			tt.plant(s)
			var bad []string
			for _, line := range lines(s.whatIf(t, "")) {
				if !strings.Contains(line, ": yes,") {
					bad = append(bad, line)
				}
			}
			if mentions(t, bad, tt.want...); tt.want == nil && bad != nil {
				t.Errorf("it finds %q", bad)
			}
		})
	}
}

func TestANodeThatIsCutOffIsResetAndItsGuestRecovered(t *testing.T) {
	mentions(t, lines(newPVESite(t, 3).whatIf(t, "split n2")),
		"yes, quorum the others, fenced that node, moves [vm:100: n2 -> n1], stops [], 13")
}

func TestCephCountsForANodeThatItsWatchdogResets(t *testing.T) {
	s := newPVESite(t, 3)
	const fsid = "00000000-0000-0000-0000-000000000000"
	maps.Copy(s.records, map[string]string{"ceph-daemons": "mon.a", "fsid": fsid, "ceph-fsids": fsid, "no": "not enough monitors"})
	for _, failure := range []string{"node n2", "split n2"} {
		mentions(t, lines(s.whatIf(t, failure)), ": no", "not enough monitors")
	}
	s.Machine("n2").Plug(false, 1)
	s.Settle()
	mentions(t, lines(s.whatIf(t, "link 0")), ": no", "not enough monitors")
}

func TestTheGuestsOfANodeThatIsNoMemberAreLeftOut(t *testing.T) {
	s := newPVESite(t, 5)
	s.Machine("n2").Stop("corosync")
	s.Settle()
	mentions(t, lines(s.whatIf(t, "node n3")), "yes, quorum the others, fenced none, moves [], stops []")
}

func TestHAIsRecommendedOnlyWhereItHelps(t *testing.T) {
	const localDisk = "scsi1: tank:vm-100-disk-1"
	for _, tt := range []struct {
		name  string
		nodes int
		more  string // of the guest's configuration
		want  []string
	}{
		{"two nodes", 2, "", []string{"HA would not help: HA cannot be used safely with the current quorum configuration", "quorum device"}},
		{"a local disk", 3, localDisk, []string{"HA would not help: local disk", "shared storage"}},
		{"a local disk on two nodes", 2, localDisk, []string{"quorum device", "shared storage"}},
		{"a device", 3, "hostpci0: 0000:01:00", []string{"HA would not help: the guest uses local device hostpci0"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newPVESite(t, tt.nodes)
			s.files["ha/resources.cfg"], s.files["ha/manager_status"] = "", "{}"
			s.guest += tt.more
			limits := s.diagnose(t).Limits
			mentions(t, limits, tt.want...)
			if said := fmt.Sprint(lines(s.whatIf(t, "")), limits); strings.Contains(said, "ha-manager add") {
				t.Error(said)
			}
		})
	}
}

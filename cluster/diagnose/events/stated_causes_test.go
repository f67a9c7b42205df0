package events

import (
	"strings"
	"testing"
)

func TestPmxcfsStatesACause(t *testing.T) {
	for _, row := range []struct{ line, want, says string }{
		{"[database] crit: commit transaction failed: database or disk is full#010", "crashed", "the disk was full"},
		{"[main] crit: Failed to write file '/etc/corosync/x': No space left on device", "crashed", "the disk was full"},
		{"[database] crit: unable to set WAL mode: disk I/O error#010", "crashed", "smartctl"},
		{"[main] crit: unable to create lock '/var/lib/pve-cluster/.pmxcfs.lockfile': Read-only file system", "crashed", "was read-only"},
		{"[database] crit: select returned error: database disk image is malformed", "crashed", "corrupt"},
		{"[main] crit: unable to acquire pmxcfs lock: Resource temporarily unavailable", "crashed", "another process"},
		{"[main] crit: qb_ipcs_create failed: Too many open files", "crashed", "file descriptors"},
		{"[main] crit: memdb_open failed - unable to open database '/var/lib/pve-cluster/config.db'", "crashed", "could not open"},
		{"[main] crit: fuse_mount error: File exists", "crashed", "could not mount"},
		{"[main] crit: Unable to resolve node name 'a' to a non-loopback IP address", "config", "/etc/hosts"},
		{"[dcdb] crit: detected newer protocol - please update this node", "config", "Upgrade"},
		{"[dcdb] crit: local corosync.conf is newer", "config", "config_version"},
		{"[main] crit: detected duplicate VMID 100", "config", "/etc/pve/nodes"},
	} {
		t.Run(row.line, func(t *testing.T) {
			expect(t, readLines(t, "pmxcfs[1]: "+row.line), row.want+" [a]", row.says)
			expect(t, newStory("100 n2 pmxcfs: "+row.line+storyEnd).tell(Spec{}), row.want+" [n2]", row.says)
		})
	}
	expect(t, readLines(t, "pmxcfs[1]: [quorum] crit: quorum_initialize failed: 2"), "unknown [a]", "pmxcfs on a could not connect")
}

func TestTheConsequencesOfAFullDiskAreNoIncidents(t *testing.T) {
	expect(t, readLines(t, `pmxcfs[1]: [status] notice: RRD create error: No space left on device
		pmxcfs[1]: [main] crit: Failed to write file 'x': No space left on device
		pve-ha-lrm[1]: unable to write lrm status file - Input/output error
		pmxcfs[2]: [database] crit: unable to set WAL mode: disk I/O error
		pmxcfs[2]: [main] crit: memdb_open failed - unable to open database 'config.db'`), "crashed [a]", "the disk was full")
}

func TestTheAdviceFitsTheFaultOfANIC(t *testing.T) {
	const hang = "kernel: e1000e 0000:00:1f.6 eno1: Detected Hardware Unit Hang:"
	const linkDown = "\ncorosync[1]: [KNET  ] link: host: 1 link: 0 is down"
	const cutOff = linkDown + `
		corosync[1]: [TOTEM ] A processor failed, forming new configuration.
		corosync[1]: [TOTEM ] A new membership (3.4c) was formed. Members left: 1 2
		corosync[1]: [QUORUM] Members[1]: 3`
	for lines, want := range map[string]string{
		hang:            "ethtool -K eno1 ",
		hang + cutOff:   "ethtool -K eno1 ",
		hang + linkDown: "ethtool -K eno1 ",
		"kernel: NETDEV WATCHDOG: enp2s0 (r8169): transmit queue 0 timed out" + cutOff: "ethtool -K enp2s0 ",
		"kernel: e1000e 0000:00:1f.6 eno1: NIC Link is Down" + cutOff:                  "cable and switch port for a",
		"corosync[1]: [TOTEM ] The network interface is down." + cutOff:                "ifdown",
	} {
		h := readLines(t, lines)
		if len(h.Incidents) != 1 || !strings.Contains(h.Incidents[0].Remedy, want) {
			t.Errorf("want %q in %+v", want, h.Incidents)
		}
	}
}

func TestTheAftermathShowsAFencing(t *testing.T) {
	const crm = "pve-ha-crm[1]: "
	const lost = crm + "node 'c': state changed from 'unknown' => 'fence'\n"
	const recovered = crm + "recover service 'vm:210' from fenced node 'c' to node 'b'"
	for lines, says := range map[string]string{
		recovered:        "vm:210 was recovered on b",
		lost + recovered: "vm:210 was recovered on b",
		lost + crm + "fencing: acknowledged - got agent lock for node 'c'\n" + recovered:             "vm:210 was recovered on b",
		lost + crm + "node 'c': state changed from 'fence' => 'unknown'":                             "c was fenced at",
		lost + crm + "recovering service 'vm:1' from fenced node 'c' failed, no recovery node found": "no recovery node was found for vm:1",
	} {
		h := readLines(t, lines)
		if len(h.Incidents) != 1 {
			t.Fatalf("%s: %+v", lines, h.Incidents)
		}
		if message := h.Incidents[0].Message; strings.Count(message, "c was fenced") != 1 || !strings.Contains(message, says) {
			t.Errorf("%s: %s", lines, message)
		}
	}
}

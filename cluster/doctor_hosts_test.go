package cluster_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/nodetest"
)

// wantCause checks the first cause. Its message, evidence and remedy must contain all texts.
func wantCause(t *testing.T, causes []cluster.Cause, code cluster.Code, command string, texts ...string) {
	t.Helper()
	if len(causes) == 0 {
		t.Fatal("nothing is wrong")
	}
	first := describe(causes[:1])
	lacksText := slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(first, s) })
	if causes[0].Code != code || causes[0].Command != command || lacksText {
		t.Errorf("want %s with the command %q and %q, got\n%s", code, command, texts, describe(causes))
	}
}

func wantNothingFixed(t *testing.T, causes []cluster.Cause) {
	t.Helper()
	if slices.ContainsFunc(causes, func(c cluster.Cause) bool { return c.Fixable() }) {
		t.Errorf("--fix would act:\n%s", describe(causes))
	}
}

func TestDoctorNamesTheFileSystem(t *testing.T) {
	const room = 1 << 20
	for name, tt := range map[string]struct {
		fs        node.FileSystem
		noAnswer  bool
		code      cluster.Code
		says      string
		isWarning bool
	}{
		"shared memory": {fs: node.FileSystem{Directory: "/dev/shm", Mount: "/dev/shm", FreeKB: 5000, FreeInodes: room},
			noAnswer: true,
			code:     cluster.CodeDiskFull,
			says:     "/dev/shm is full, so no program can connect to corosync; the other nodes still count it as a member"},
		"inodes": {fs: node.FileSystem{Directory: "/var/lib/corosync", Mount: "/var", FreeKB: room},
			code: cluster.CodeDiskFull, says: "the file system /var is out of inodes"},
		"read-only": {fs: node.FileSystem{Directory: "/etc/corosync", Mount: "/", ReadOnly: true, FreeKB: room, FreeInodes: -1},
			code: problem.CodeNotWritable, says: "ssh root@n3 mount -o remount,rw /"},
		"the log": {fs: node.FileSystem{Directory: "/var/log/corosync", Mount: "/var/log", IsForLog: true, FreeInodes: -1},
			code: cluster.CodeDiskFull, says: "/var/log is full: corosync cannot write its log file", isWarning: true},
	} {
		t.Run(name, func(t *testing.T) {
			v := running(t, 3, 3, nil).patient(t)
			f := v.Nodes[2].Facts
			f.Signs.FileSystems = []node.FileSystem{{Directory: "/run", Mount: "/run", FreeKB: room, FreeInodes: -1}, tt.fs}
			if tt.noAnswer {
				f.Runtime = &cluster.Runtime{Err: errors.New("corosync-quorumtool -s prints nothing")}
			}
			causes := cluster.Diagnose(v)
			wantCause(t, causes, tt.code, "", tt.says)
			if len(causes) != 1 || causes[0].Node != "n3" || (causes[0].Severity == cluster.Warning) != tt.isWarning {
				t.Errorf("got\n%s", describe(causes))
			}
		})
	}
}

func TestDoctorEnablesCorosyncOnlyAsOnMostNodes(t *testing.T) {
	for _, tt := range []struct {
		nodes, enabled int
		command, says  string
	}{
		{4, 1, "", "if it is disabled on purpose: clusterctl disable n1; if not: clusterctl enable n2 n3 n4"},
		{2, 1, "", "corosync starts at boot on n1, but not on n2"},
		{5, 3, "clusterctl enable n4 n5", "does not start when it boots"},
	} {
		v := running(t, tt.nodes, tt.nodes, nil).patient(t)
		for _, n := range v.Nodes[tt.enabled:] {
			n.Facts.Units["corosync"] = cluster.Unit{Loaded: true, Active: "active"}
		}
		causes := cluster.Diagnose(v)
		wantCause(t, causes, cluster.CodeDisabled, tt.command, tt.says)
		if tt.command == "" {
			wantNothingFixed(t, causes)
		}
	}
}

func TestDoctorsMTUAgreesWithTheInterfacesFile(t *testing.T) {
	const absent, unset = -1, 0
	for name, tt := range map[string]struct {
		running, file [3]int
		command, says string
	}{
		"the file is wrong too": {[3]int{1500, 1500, 9000}, [3]int{absent, absent, 9000},
			"clusterctl net set eth0 --mtu 1500 --node n3", "eth0 has mtu 9000"},
		"the file sets none": {[3]int{9000, 9000, 1500}, [3]int{9000, 9000, unset},
			"clusterctl net set eth0 --mtu 9000 --node n3", ""},
		"the file is right": {[3]int{9000, 9000, 1500}, [3]int{9000, 9000, 9000},
			"ssh root@n3 ip link set eth0 mtu 9000", ""},
		"most nodes have drifted": {[3]int{1500, 1500, 9000}, [3]int{9000, 9000, 9000},
			"ssh root@n1 ip link set eth0 mtu 9000", "on n1 and n2"},
		"no file has it": {[3]int{1500, 1500, 1400}, [3]int{absent, absent, absent},
			"ssh root@n3 ip link set eth0 mtu 1500", "until a reboot"},
	} {
		t.Run(name, func(t *testing.T) {
			v := running(t, 3, 3, nil).patient(t)
			for i, n := range v.Nodes {
				s := n.Facts.Signs
				s.Interfaces[0].MTU, s.HasIfupdown2 = tt.running[i], true
				if tt.file[i] != absent {
					s.InterfacesFile = []byte("auto eth0\niface eth0 inet manual\n")
				}
				if tt.file[i] > unset {
					s.InterfacesFile = fmt.Appendf(s.InterfacesFile, "\tmtu %d\n", tt.file[i])
				}
			}
			wantCause(t, cluster.Diagnose(v), cluster.CodeMTU, tt.command, tt.says)
		})
	}
}

// ifupdown cannot change an interface that is in use, so net set would refuse.
func TestDoctorsMTUWithoutIfupdown2(t *testing.T) {
	v := running(t, 3, 3, nil).patient(t)
	s := v.Nodes[2].Facts.Signs
	s.Interfaces[0].MTU, s.InterfacesFile = 1400, []byte("iface eth0 inet manual\n\tmtu 1400\n")
	wantCause(t, cluster.Diagnose(v), cluster.CodeMTU, "ssh root@n3 ip link set eth0 mtu 1500",
		`write "mtu 1500" for eth0 into /etc/network/interfaces`)
}

// n1 does not reach n3, whose MAC address ends in 03.
func TestDoctorReadsRoutesAndNeighbours(t *testing.T) {
	const (
		direct    = "10.0.0.3 from 10.0.0.1 dev eth0 uid 0 \\    cache"
		connected = "10.0.0.0/24 dev eth0 proto kernel scope link src 10.0.0.1\n"
		standard  = "default via 10.0.1.254 dev eth1\n"
		astray    = "10.0.0.3 from 10.0.0.1 via 10.0.1.254 dev eth1 "
		entry     = "10.0.0.3 dev eth0 lladdr 02:00:00:00:00:"
		forget    = "ssh root@n1 ip neigh del 10.0.0.3 dev eth0"
	)
	for name, tt := range map[string]struct {
		route, matches, neighbours string
		code                       cluster.Code
		command, says              string
	}{
		"a static entry": {direct, connected, entry + "99 PERMANENT", problem.CodeNeighbour, forget,
			"it has 02:00:00:00:00:99, and n3 has 02:00:00:00:00:03"},
		"a duplicate address": {direct, connected, entry + "02 REACHABLE",
			problem.CodeNeighbour, forget, "n2 also uses 10.0.0.3"},
		"the right entry": {direct, connected, entry + "03 PERMANENT", cluster.CodePartition, "", ""},
		"proxy ARP": {direct, connected, entry + "99 STALE\n10.0.0.2 dev eth0 lladdr 02:00:00:00:00:99 STALE",
			cluster.CodePartition, "", ""},
		"a blackhole": {"RTNETLINK answers: Invalid argument", connected + "blackhole 10.0.0.3", "",
			problem.CodeRoute, "ssh root@n1 ip -4 route del blackhole 10.0.0.3", "no usable route to n3"},
		"a host route": {astray, standard + connected + "10.0.0.3 via 10.0.1.254 dev eth1", "",
			problem.CodeRoute, "ssh root@n1 ip -4 route del 10.0.0.3 via 10.0.1.254 dev eth1", "eth1 instead of eth0"},
		"a gateway within the network": {"10.0.0.3 from 10.0.0.1 via 10.0.0.9 dev eth0", connected + "10.0.0.0/25 via 10.0.0.9 dev eth0", "",
			problem.CodeRoute, "ssh root@n1 ip -4 route del 10.0.0.0/25 via 10.0.0.9 dev eth0", "the gateway 10.0.0.9"},
		"no route to its network": {astray, standard, "", problem.CodeRoute,
			"ssh root@n1 ip -4 route add 10.0.0.0/24 dev eth0", ""},
		"a table of a VPN": {astray + "table 52", "default via 10.0.1.254 dev eth1 table 52\n" + connected, "",
			problem.CodeRoute, "ssh root@n1 ip -4 route add 10.0.0.0/24 dev eth0 table 52", ""},
		"a policy rule": {"RTNETLINK answers: Permission denied", connected, "", problem.CodeRoute, "", "policy rule"},
	} {
		t.Run(name, func(t *testing.T) {
			w := running(t, 3, 3, oneLink)
			w.Trouble = nil
			w.Machine("n3").Side(1)
			v := w.patient(t)
			for i, n := range v.Nodes {
				n.Facts.Signs.Interfaces[0].MAC = fmt.Sprintf("02:00:00:00:00:%02d", i+1)
			}
			if tt.code != cluster.CodePartition {
				v.Nodes[2].Facts.Signs.Interfaces[0].MTU = 1400 // a mere warning must not come first
			}
			causes, err := cluster.DiagnoseWithPaths(v, "n1", nodetest.Section("route:0", 0, tt.route)+nodetest.Section("matches:0", 0, tt.matches)+
				nodetest.Section("neighbours", 0, tt.neighbours)+nodetest.Section("end", 0, ""))
			if err != nil {
				t.Fatal(err)
			}
			wantCause(t, causes, tt.code, tt.command, tt.says)
			if tt.code != cluster.CodePartition && strings.Contains(describe(causes), "nothing on the nodes explains it") {
				t.Errorf("got\n%s", describe(causes))
			}
		})
	}
}

package doctor_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
)

func TestDoctorNamesTheFileSystem(t *testing.T) {
	const room = 1 << 20
	for name, tt := range map[string]struct {
		fs        node.FileSystem
		noAnswer  bool
		code      problem.Code
		says      string
		isWarning bool
	}{
		"shared memory": {fs: node.FileSystem{Directory: "/dev/shm", Mount: "/dev/shm", FreeKB: 5000, FreeInodes: room},
			noAnswer: true,
			code:     problem.CodeDiskFull,
			says:     "/dev/shm is full, so no program can connect to corosync; the other nodes still count it as a member"},
		"inodes": {fs: node.FileSystem{Directory: "/var/lib/corosync", Mount: "/var", FreeKB: room},
			code: problem.CodeDiskFull, says: "the file system /var is out of inodes"},
		"read-only": {fs: node.FileSystem{Directory: "/etc/corosync", Mount: "/", ReadOnly: true, FreeKB: room, FreeInodes: -1},
			code: problem.CodeNotWritable, says: "ssh root@n3 mount -o remount,rw /"},
		"the log": {fs: node.FileSystem{Directory: "/var/log/corosync", Mount: "/var/log", IsForLog: true, FreeInodes: -1},
			code: problem.CodeDiskFull, says: "/var/log is full: corosync cannot write its log file", isWarning: true},
	} {
		t.Run(name, func(t *testing.T) {
			v := clustertest.Running(t, 3, 3, nil).ExaminedView(t)
			f := v.Nodes[2].Facts
			f.Symptoms.FileSystems = []node.FileSystem{{Directory: "/run", Mount: "/run", FreeKB: room, FreeInodes: -1}, tt.fs}
			if tt.noAnswer {
				f.Runtime = &node.Runtime{Err: errors.New("corosync-quorumtool -s prints nothing")}
			}
			causes := clustertest.Diagnose(v)
			clustertest.WantCause(t, causes, tt.code, "", tt.says)
			if len(causes) != 1 || causes[0].Node != "n3" || (causes[0].Severity == problem.Warning) != tt.isWarning {
				t.Errorf("got\n%s", clustertest.Describe(causes))
			}
		})
	}
}

func TestDoctorEnablesCorosyncOnlyAsOnMostNodes(t *testing.T) {
	for _, tt := range []struct {
		nodes, enabled int
		command, says  string
	}{
		{4, 1, "", "If corosync is disabled on purpose, disable it on all nodes:\n  clusterctl disable n1\n" +
			"Otherwise, enable it on all nodes:\n  clusterctl enable n2 n3 n4"},
		{2, 1, "", "corosync is enabled at boot on n1, but not on n2"},
		{5, 3, "clusterctl enable n4 n5", "corosync is not enabled at boot"},
	} {
		v := clustertest.Running(t, tt.nodes, tt.nodes, nil).ExaminedView(t)
		for _, n := range v.Nodes[tt.enabled:] {
			n.Facts.Units["corosync"] = node.Unit{Loaded: true, Active: "active"}
		}
		causes := clustertest.Diagnose(v)
		clustertest.WantCause(t, causes, problem.CodeDisabled, tt.command, tt.says)
		if tt.command == "" {
			clustertest.WantNothingFixed(t, causes)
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
			"ssh root@n1 ip link set eth0 mtu 9000", "has MTU 1500, but the other nodes use 9000"},
		"no file has it": {[3]int{1500, 1500, 1400}, [3]int{absent, absent, absent},
			"ssh root@n3 ip link set eth0 mtu 1500", "only until the next reboot"},
	} {
		t.Run(name, func(t *testing.T) {
			v := clustertest.Running(t, 3, 3, nil).ExaminedView(t)
			for i, n := range v.Nodes {
				s := n.Facts.Symptoms
				s.Interfaces[0].MTU, s.HasIfupdown2 = tt.running[i], true
				if tt.file[i] != absent {
					s.InterfacesFile = []byte("auto eth0\niface eth0 inet manual\n")
				}
				if tt.file[i] > unset {
					s.InterfacesFile = fmt.Appendf(s.InterfacesFile, "\tmtu %d\n", tt.file[i])
				}
			}
			clustertest.WantCause(t, clustertest.Diagnose(v), problem.CodeMTU, tt.command, tt.says)
		})
	}
}

func TestDoctorDoesNotCallAChangeOfTheLastLinkSafe(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n3").Plug(false, 1)
	w.Settle()
	v := w.ExaminedView(t)
	s := v.Nodes[2].Facts.Symptoms
	s.Interfaces[0].MTU, s.HasIfupdown2, s.InterfacesFile = 1400, true, []byte("iface eth0 inet manual\n\tmtu 1400\n")
	clustertest.WantCause(t, clustertest.Diagnose(v), problem.CodeMTU, "",
		"may briefly disconnect the node, because no other link is up:\n  clusterctl net set eth0")
}

// ifupdown cannot change an interface that is in use, so net set would refuse.
func TestDoctorsMTUWithoutIfupdown2(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).ExaminedView(t)
	s := v.Nodes[2].Facts.Symptoms
	s.Interfaces[0].MTU, s.InterfacesFile = 1400, []byte("iface eth0 inet manual\n\tmtu 1400\n")
	clustertest.WantCause(t, clustertest.Diagnose(v), problem.CodeMTU, "ssh root@n3 ip link set eth0 mtu 1500",
		`set "mtu 1500" for eth0 in /etc/network/interfaces`)
}

// pathsNode answers the script that reads routes and neighbours, and no other.
type pathsNode struct {
	node.Node
	answer string
}

func (n pathsNode) RunScript(_ context.Context, c ssh.Command) ([]byte, error) {
	if c.Script != script.Named("paths") {
		return nil, remote.ErrNotConnected
	}
	return []byte(n.answer), nil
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
		code                       problem.Code
		command, says              string
	}{
		"a static entry": {direct, connected, entry + "99 PERMANENT", problem.CodeNeighbour, forget,
			"n3 (10.0.0.3) has the wrong MAC address 02:00:00:00:00:99 (expected 02:00:00:00:00:03)"},
		"a duplicate address": {direct, connected, entry + "02 REACHABLE",
			problem.CodeNeighbour, forget, "n2 is also using 10.0.0.3"},
		"the right entry": {direct, connected, entry + "03 PERMANENT", problem.CodePartition, "", ""},
		"proxy ARP": {direct, connected, entry + "99 STALE\n10.0.0.2 dev eth0 lladdr 02:00:00:00:00:99 STALE",
			problem.CodePartition, "", ""},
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
			w := clustertest.Running(t, 3, 3, clustertest.OneLink)
			w.Trouble = nil
			w.Machine("n3").Side(1)
			v := w.ExaminedView(t)
			for i, n := range v.Nodes {
				n.Facts.Symptoms.Interfaces[0].MAC = fmt.Sprintf("02:00:00:00:00:%02d", i+1)
			}
			if tt.code != problem.CodePartition {
				v.Nodes[2].Facts.Symptoms.Interfaces[0].MTU = 1400 // a mere warning must not come first
			}
			answer := nodetest.Section("route:0", 0, tt.route) + nodetest.Section("matches:0", 0, tt.matches) +
				nodetest.Section("neighbours", 0, tt.neighbours) + nodetest.Section("end", 0, "")
			nodes := map[string]node.Node{"n1": pathsNode{answer: answer}}
			causes := doctor.ForOutput(doctor.Investigate(t.Context(), v, nodes, nil), nil)
			clustertest.WantCause(t, causes, tt.code, tt.command, tt.says)
			if tt.code != problem.CodePartition && strings.Contains(clustertest.Describe(causes), "No cause was found on the nodes") {
				t.Errorf("got\n%s", clustertest.Describe(causes))
			}
		})
	}
}

// causesWithArbiter asks doctor, given what the arbiter says, or the reason why it says nothing.
func causesWithArbiter(t *testing.T, v *view.View, arbiter *node.Arbiter, err error) []doctor.Cause {
	readArbiter := func(context.Context, node.PlanNode) (*node.Arbiter, error) { return arbiter, err }
	return doctor.ForOutput(doctor.Investigate(t.Context(), v, nil, readArbiter), nil)
}

func TestDoctorNamesWhatTheArbiterHasLost(t *testing.T) {
	const repair = "clusterctl qdevice add q1 --if-missing --algorithm lms"
	for name, tt := range map[string]struct {
		arbiter       *node.Arbiter // nil: the login fails
		code          problem.Code
		command, says string
	}{
		"a new authority": {&node.Arbiter{Installed: true, Active: true, Authority: "new"},
			problem.CodeCertificate, repair, "q1 has a new certificate authority"},
		"no database": {&node.Arbiter{Installed: true},
			problem.CodeCertificate, repair, "q1 no longer has the certificate authority"},
		"no package": {&node.Arbiter{},
			problem.CodeCertificate, repair + " --prepare", "q1 no longer has the certificate authority"},
		"only stopped": {&node.Arbiter{Installed: true, Authority: "old"},
			problem.CodeDevice, repair, "corosync-qnetd is not running on q1"},
		"a new host key": {nil, problem.CodeCertificate, "", "Then repair the quorum device setup:\n  " + repair},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 2, 2, nil)
			if err := w.Device("lms", "n1", "n2"); err != nil {
				t.Fatal(err)
			}
			v, seen := w.ExaminedView(t), map[string]*node.DeviceMember{}
			for _, n := range v.Nodes {
				n.Facts.Symptoms.Device = &node.DeviceMember{
					Daemon: map[string]string{"State": "Connecting"}, Reached: tt.arbiter == nil || tt.arbiter.Active,
					Certificate: "prod", Valid: true, Authority: "old",
				}
				seen[n.Name] = n.Facts.Symptoms.Device
				for i := range n.Facts.Runtime.Quorum.Members {
					n.Facts.Runtime.Quorum.Members[i].Qdevice = "A,NV,NMW"
				}
			}
			if tt.arbiter == nil {
				clustertest.WantCause(t, causesWithArbiter(t, v, nil, errors.New("its host key has changed")), tt.code, tt.command, tt.says)
				return
			}
			tt.arbiter.Facts = &node.Facts{Machine: "another"}
			clustertest.WantCause(t, causesWithArbiter(t, v, tt.arbiter, nil), tt.code, tt.command, tt.says)

			tt.arbiter.Installed = true
			spec := planner.DeviceSpec{Host: node.PlanNode{Name: "q1"}, Address: "q1", Algorithm: "lms", TLS: "required", IfMissing: true}
			p, err := planner.AddDevice(spec, v, tt.arbiter, seen)
			if err != nil || len(p.Steps) != 2 || !slices.Equal(p.Steps[0].Do.Nodes, []string{"n1", "n2"}) {
				t.Errorf("the command does not renew the certificates and restart the daemons: %v, %+v", err, p)
			}
			spec.TLS, spec.IsTLSSet = "off", true
			if _, err := planner.AddDevice(spec, v, tt.arbiter, seen); err == nil || !strings.Contains(err.Error(), "TLS mode") {
				t.Errorf("with another TLS mode: %v", err)
			}
		})
	}
}

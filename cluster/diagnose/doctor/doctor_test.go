package doctor_test

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/rehearsal"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/quorum"
	"clusterctl/test/clustertest"
)

// logged gives a node a log.
func logged(lines ...string) func(*node.Facts) {
	return func(f *node.Facts) {
		for i, l := range lines {
			f.Symptoms.Log = append(f.Symptoms.Log, node.LogLine{At: time.Unix(1e9+int64(i), 0), Text: l})
		}
	}
}

// usingNow is a node whose corosync uses an address for n3.lan, which stands for 10.0.0.3.
func usingNow(address string) func(*node.Facts) {
	return func(f *node.Facts) {
		clustertest.Resolving("n3.lan", "10.0.0.3")(f)
		f.Runtime.Cmap["runtime.members.3.ip"] = quorum.Value{Type: "str", Text: "r(0) ip(" + address + ") "}
	}
}

// fault is something that is wrong with a cluster, as its facts show it.
type fault struct {
	name    string
	nodes   int  // 0: three
	pve     bool // of Proxmox VE
	plant   func(w *clustertest.World)
	facts   map[string]func(*node.Facts) // what is different on nodes
	view    func(*view.View)
	code    problem.Code
	node    string
	command string // "*": any
	shows   string // in the evidence or the message
}

var faults = []fault{
	{name: "a stopped node", plant: func(w *clustertest.World) { w.Machine("n3").Stop("corosync") }, code: problem.CodeInactive, node: "n3", command: "clusterctl start n3"},
	{name: "names that mean other addresses since corosync was started", nodes: 5, plant: func(w *clustertest.World) {
		clustertest.Replacing(w, "ring0_addr: 10.0.0.3", "ring0_addr: n3.lan", "n1", "n2", "n3", "n4", "n5")
	}, facts: map[string]func(*node.Facts){
		"n1": usingNow("10.0.0.93"), "n2": usingNow("10.0.0.93"),
		"n3": usingNow("10.0.0.3"), "n4": usingNow("10.0.0.3"), "n5": usingNow("10.0.0.3"),
	}, code: problem.CodeOldAddress, command: "clusterctl restart n1 n2", shows: "corosync on n1 is using 10.0.0.93"},
	{name: "a node that failed", plant: func(w *clustertest.World) { w.Machine("n3").Stop("corosync") },
		facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) {
			f.Units["corosync"] = node.Unit{Loaded: true, Active: "failed", Enabled: true}
			f.Symptoms.Result, f.Symptoms.Exit = "signal", "signal 9"
			logged("Main process exited, code=killed, status=9/KILL")(f)
		}}, code: problem.CodeCorosync, node: "n3", command: "clusterctl start n3", shows: "signal 9"},
	{name: "a masked unit", plant: func(w *clustertest.World) { w.Machine("n3").Stop("corosync") },
		facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) {
			f.Units["corosync"] = node.Unit{Masked: true, Active: "inactive"}
		}}, code: problem.CodeMasked, node: "n3", command: "ssh root@n3 systemctl unmask corosync"},
	{name: "a unit that is not enabled", facts: map[string]func(*node.Facts){"n2": func(f *node.Facts) {
		f.Units["corosync"] = node.Unit{Loaded: true, Active: "active"}
	}}, code: problem.CodeDisabled, node: "n2", command: "clusterctl enable n2"},
	{name: "a process that was stopped", facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) {
		f.ServiceFaults = []node.ServiceFault{{Unit: "corosync", State: node.ServiceSuspended}}
		f.Runtime = &node.Runtime{Err: errors.New("corosync-quorumtool -s: no answer")}
	}}, code: problem.CodeHung, node: "n3", command: "ssh root@n3 systemctl kill --signal=CONT corosync"},
	{name: "a process that exits during the check", facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) {
		f.Symptoms.Exit = "exit code 8"
		f.Runtime = &node.Runtime{Err: errors.New("corosync-quorumtool: Cannot initialize CMAP service")}
	}}, code: problem.CodeCorosync, node: "n3", shows: "exited while"},
	{name: "a disk that is full", facts: map[string]func(*node.Facts){"n2": func(f *node.Facts) { f.FreeKB["/var/lib"] = 12 }},
		code: problem.CodeDiskFull, node: "n2", shows: "/var/lib has 12 KiB left"},
	{name: "a file that differs", plant: func(w *clustertest.World) { w.Machine("n2").RunOwnSetting() },
		code: problem.CodeConfigDrift, node: "n2", command: "clusterctl conf sync --from n1"},
	{name: "a file that is not there", plant: func(w *clustertest.World) {
		w.Machine("n3").Stop("corosync")
		w.Machine("n3").SetFile(node.ConfPath, "")
	},
		code: problem.CodeConfigInvalid, node: "n3", command: "clusterctl conf sync"},
	{name: "a file that the parser refuses", plant: func(w *clustertest.World) {
		w.Machine("n3").Stop("corosync")
		clustertest.Replacing(w, "nodelist {", "nodelist\n{", "n3")
	}, facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) {
		f.Symptoms.Test = []string{"parser error: /etc/corosync/corosync.conf:23: Line is not opening or closing section or key value"}
	}}, code: "syntax", node: "n3", command: "clusterctl conf sync", shows: "corosync -t: parser error"},
	{name: "a file that the parser refuses everywhere", plant: func(w *clustertest.World) {
		for _, n := range []string{"n1", "n2", "n3"} {
			w.Machine(n).Stop("corosync")
		}
		clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", "n1", "n2", "n3")
	}, code: "syntax", command: "clusterctl doctor --fix"},
	{name: "a name that does not resolve", plant: func(w *clustertest.World) {
		w.Machine("n3").Stop("corosync")
		clustertest.Replacing(w, "ring0_addr: 10.0.0.3", "ring0_addr: n3.lan", "n1", "n2", "n3")
	}, facts: map[string]func(*node.Facts){
		"n1": clustertest.Resolving("n3.lan", "10.0.0.3"), "n2": clustertest.Resolving("n3.lan", "10.0.0.3"), "n3": clustertest.Resolving("n3.lan"),
	}, code: "unresolvable", node: "n3", command: "clusterctl doctor --fix", shows: "10.0.0.3"},
	{name: "a name that means something else on one node", plant: func(w *clustertest.World) {
		clustertest.Replacing(w, "ring0_addr: 10.0.0.3", "ring0_addr: n3.lan", "n1", "n2", "n3")
	}, facts: map[string]func(*node.Facts){
		"n1": clustertest.Resolving("n3.lan", "10.0.0.3"), "n2": clustertest.Resolving("n3.lan", "10.0.0.99"), "n3": clustertest.Resolving("n3.lan", "10.0.0.3"),
	}, code: problem.CodeNames, node: "n2", command: "clusterctl doctor --fix", shows: "10.0.0.99"},
	{name: "a name that means loopback", plant: func(w *clustertest.World) {
		clustertest.Replacing(w, "ring0_addr: 10.0.0.3", "ring0_addr: n3", "n1", "n2", "n3")
	}, facts: map[string]func(*node.Facts){
		"n1": clustertest.Resolving("n3", "10.0.0.3"), "n2": clustertest.Resolving("n3", "10.0.0.3"), "n3": clustertest.Resolving("n3", "127.0.1.1"),
	}, code: problem.CodeLoopback, node: "n3", command: "clusterctl doctor --fix"},
	{name: "a machine with another name", facts: map[string]func(*node.Facts){"n2": func(f *node.Facts) { f.Hostname = "web" }},
		code: problem.CodeHostname, node: "n2", command: "ssh root@n2 hostnamectl set-hostname n2"},
	{name: "a key that differs", plant: func(w *clustertest.World) {
		w.Machine("n3").Stop("corosync")
		w.Machine("n3").SetFile(node.KeyPath, "x")
	},
		code: problem.CodeKeyDrift, node: "n3", command: "clusterctl conf sync"},
	{name: "a key that corosync does not run with", plant: func(w *clustertest.World) { w.Machine("n3").Side(1) },
		facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) {
			f.Symptoms.Started, f.Symptoms.KeyTime = time.Unix(1e9, 0), time.Unix(1e9+60, 0)
		}}, code: problem.CodeKeyDrift, node: "n3", command: "clusterctl restart n3"},
	{name: "a login that is not root's", view: func(v *view.View) {
		for _, n := range v.Nodes {
			n.Facts.UID = 1000
		}
	}, code: problem.CodeNotRoot, shows: "on all nodes"},
	{name: "a program that is gone", plant: func(w *clustertest.World) { w.Machine("n3").Stop("corosync") },
		facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) {
			f.Corosync = node.Version{}
			f.Symptoms.Test = []string{"timeout: failed to run command 'corosync': No such file or directory"}
		}}, code: problem.CodeNotInstalled, node: "n3"},
	{name: "a key that is not there", plant: func(w *clustertest.World) {
		w.Machine("n3").Stop("corosync")
		w.Machine("n3").SetFile(node.KeyPath, "")
	},
		code: problem.CodeKeyMissing, node: "n3", command: "clusterctl conf sync"},
	{name: "a key that is too short", plant: func(w *clustertest.World) { w.Machine("n3").Stop("corosync") },
		facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) { f.Symptoms.KeySize = 20 }},
		code:  problem.CodeKeyMissing, node: "n3", command: "clusterctl conf sync"},
	{name: "a key that all can read", facts: map[string]func(*node.Facts){"n2": func(f *node.Facts) { f.Symptoms.KeyMode = "644" }},
		code: problem.CodeKeyMode, node: "n2", command: "clusterctl doctor --fix"},
	{name: "a node that came up with an older file", plant: func(w *clustertest.World) {
		w.Machine("n3").Stop("corosync")
		clustertest.Replacing(w, "config_version: 1", "config_version: 0", "n3")
	}, facts: map[string]func(*node.Facts){"n3": logged("[CMAP ] Received config version (1) is different than my config version (0)! Exiting")},
		code: problem.CodeBehind, node: "n3", command: "clusterctl start n3", shows: "Exiting"},
	{name: "a node that is ahead", plant: func(w *clustertest.World) { clustertest.Replacing(w, "config_version: 1", "config_version: 7", "n3") },
		code: problem.CodeAhead, node: "n3", command: "clusterctl conf sync"},
	{name: "a change that was not reloaded", plant: func(w *clustertest.World) {
		clustertest.Replacing(w, "config_version: 1", "config_version: 2", "n1", "n2", "n3")
	},
		code: problem.CodeConfigPending, command: "clusterctl conf sync --from n1"},
	{name: "an interface that is down", plant: func(w *clustertest.World) { w.Machine("n3").Side(1) },
		facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) { f.Symptoms.Interfaces[0].Up, f.Symptoms.Interfaces[1].Up = false, false }},
		code:  problem.CodeIfaceDown, node: "n3", command: "ssh root@n3 ip link set eth0 up"},
	{name: "a cable that is out", plant: func(w *clustertest.World) { w.Machine("n3").Side(1) },
		facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) {
			f.Symptoms.Interfaces[0].Carrier, f.Symptoms.Interfaces[1].Carrier = false, false
		}}, code: problem.CodeNoCarrier, node: "n3", shows: "link 1: interface eth1"},
	{name: "an address that is gone", facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) { f.Symptoms.Interfaces[1].Addrs = nil }},
		code: problem.CodeNoAddr, node: "n3", command: "ssh root@n3 ip addr add 10.0.1.3/24 dev eth1"},
	{name: "an address that another node has", facts: map[string]func(*node.Facts){
		"n3": func(f *node.Facts) { f.Symptoms.Interfaces[1].Addrs = nil },
		"n2": func(f *node.Facts) {
			f.Symptoms.Interfaces[1].Addrs = append(f.Symptoms.Interfaces[1].Addrs, netip.MustParsePrefix("10.0.1.3/24"))
		},
	}, code: problem.CodeWrongNode, node: "n3", shows: "is assigned to n2"},
	{name: "an MTU that differs", facts: map[string]func(*node.Facts){"n2": func(f *node.Facts) { f.Symptoms.Interfaces[0].MTU = 1400 }},
		code: problem.CodeMTU, node: "n2", command: "ssh root@n2 ip link set eth0 mtu 1500"},
	{name: "packets that are too large", facts: map[string]func(*node.Facts){
		"n1": logged("[KNET ] pmtud: possible MTU misconfiguration detected. kernel is reporting MTU: 1500 bytes for host 3 link 0"),
	}, code: problem.CodeMTU, shows: "for host 3 link 0"},
	{name: "a packet filter", plant: func(w *clustertest.World) { w.Machine("n3").Side(1) },
		facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) {
			f.Symptoms.Filter = []node.Filter{{Family: "inet", Table: "fw", Chain: "input", Hook: "input", Rule: "udp dport 5405-5412 drop # handle 4"}}
		}}, code: problem.CodeFirewall, node: "n3", command: "ssh root@n3 nft insert rule inet fw input udp dport 5405-5412 accept"},
	{name: "a split that nothing on the nodes explains", plant: func(w *clustertest.World) { w.Machine("n3").Side(1) }, code: problem.CodePartition, node: "n3"},
	{name: "three of five off", nodes: 5, plant: func(w *clustertest.World) { w.Die("n3"); w.Die("n4"); w.Die("n5") }, code: problem.CodeNotQuorate, shows: "n3, n4 and n5"},
	{name: "three of five stopped", nodes: 5, plant: func(w *clustertest.World) {
		for _, n := range []string{"n3", "n4", "n5"} {
			w.Machine(n).Stop("corosync")
		}
	}, code: problem.CodeNotQuorate, command: "clusterctl start n3 n4 n5"},
	{name: "all stopped", plant: func(w *clustertest.World) {
		for _, n := range []string{"n1", "n2", "n3"} {
			w.Machine(n).Stop("corosync")
		}
	}, code: problem.CodeNotQuorate, command: "clusterctl start --all"},
	{name: "all stopped, and one file is newer", plant: func(w *clustertest.World) {
		for _, n := range []string{"n1", "n2", "n3"} {
			w.Machine(n).Stop("corosync")
		}
		clustertest.Replacing(w, "config_version: 1", "config_version: 2", "n2")
	}, code: problem.CodeAhead, node: "n2"},
	{name: "a node that is off", plant: func(w *clustertest.World) { w.Die("n3") }, code: problem.CodeUnreachable, node: "n3"},
	{name: "a member without SSH", plant: func(w *clustertest.World) { w.Machine("n3").Deaf = true },
		code: problem.CodeUnreachable, node: "n3", shows: "still see it as a member"},
	{name: "waiting for all", nodes: 2, plant: func(w *clustertest.World) {
		w.Machine("n1").Stop("corosync")
		w.Die("n2")
		if err := w.Machine("n1").Start("corosync"); err != nil {
			panic(err)
		}
	}, code: problem.CodeWaiting, shows: "n2"},
	{name: "expected votes that were raised", view: func(v *view.View) {
		for _, n := range v.Nodes {
			n.Facts.Runtime.Quorum.Expected, n.Facts.Runtime.Quorum.Highest = 5, 5
		}
	}, code: problem.CodeExpected, command: "clusterctl expected 3"},
	{name: "clocks that are apart", facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) { f.Skew = time.Minute }},
		code: problem.CodeClock, node: "n3"},
	{name: "a corosync of another version", facts: map[string]func(*node.Facts){"n3": func(f *node.Facts) { f.Corosync.Patch = 9 }},
		code: problem.CodeVersionMix, shows: "3.1.9 on n3"},
	{name: "a lock that is held", facts: map[string]func(*node.Facts){"n2": func(f *node.Facts) {
		f.Holder = &node.Holder{User: "eve", Host: "pc", Command: "clusterctl add n4"}
	}}, code: problem.CodeHeld, node: "n2", shows: "eve@pc"},
	{name: "two_node with three nodes", plant: func(w *clustertest.World) {
		clustertest.Replacing(w, "quorum {", "quorum {\n\ttwo_node: 1", "n1", "n2", "n3")
	}, code: "two-node", command: "clusterctl conf unset quorum.two_node"},
	{name: "expected_votes that are too low", plant: func(w *clustertest.World) {
		clustertest.Replacing(w, "quorum {", "quorum {\n\texpected_votes: 2", "n1", "n2", "n3")
		clustertest.Replacing(w, "config_version: 1", "config_version: 2", "n1", "n2", "n3")
		w.Machine("n1").Reload()
	}, code: "expected-votes", command: "clusterctl conf unset quorum.expected_votes"},
	{name: "expected_votes that are too high", plant: func(w *clustertest.World) {
		clustertest.Replacing(w, "quorum {", "quorum {\n\texpected_votes: 9", "n1", "n2", "n3")
	}, code: "never-quorate", command: "clusterctl conf unset quorum.expected_votes"},
	{name: "one id for two nodes", plant: func(w *clustertest.World) {
		w.Machine("n3").Stop("corosync")
		clustertest.Replacing(w, "nodeid: 3", "nodeid: 2", "n3")
	}, code: "duplicate-nodeid", node: "n3", command: "clusterctl conf sync"},
	{name: "a key that a node took along", facts: map[string]func(*node.Facts){"n1": func(f *node.Facts) {
		f.Owed = node.KeyOwed{Hash: f.Key.Hash, Nodes: []string{"n4"}}
	}}, code: problem.CodeKeyOwed, shows: "n4"},
	{name: "a machine without time for corosync", facts: map[string]func(*node.Facts){
		"n2": logged("[MAIN ] Corosync main process was not scheduled (@1764412345) for 4123.4 ms (threshold is 2400.0 ms).",
			"[TOTEM ] A new membership (1.9) was formed. Members left: 3"),
	}, code: problem.CodeUnscheduled, node: "n2"},
	{name: "pmxcfs that does not run", pve: true, plant: func(w *clustertest.World) { w.Machine("n2").Stop("pve-cluster") },
		facts: map[string]func(*node.Facts){"n2": func(f *node.Facts) {
			f.Symptoms.PVELog = []node.LogLine{{Text: "[main] crit: Unable to resolve node name 'n2' to a non-loopback IP address"}}
		}}, code: problem.CodePmxcfs, node: "n2", command: "ssh root@n2 systemctl restart pve-cluster", shows: "Unable to resolve node name"},
	{name: "no corosync.conf in /etc/pve", pve: true, facts: map[string]func(*node.Facts){"n2": func(f *node.Facts) {
		f.PVE.Conf, f.PVE.Version = node.FileState{Hash: node.Absent}, 0
	}}, code: problem.CodeConfigDrift, node: "n2", command: "clusterctl conf sync"},
	{name: "pmxcfs that was started by itself", pve: true, plant: func(w *clustertest.World) { w.Machine("n2").Part() },
		code: "half-done", node: "n2", shows: "local mode"}, // there are two directions, so there is no one command
	{name: "pmxcfs that cannot be written", pve: true, facts: map[string]func(*node.Facts){"n2": func(f *node.Facts) { f.PVE.Writable = false }},
		code: problem.CodePmxcfs, node: "n2", command: "ssh root@n2 systemctl restart pve-cluster"},
	{name: "files that are newer than the one in /etc/pve", pve: true, plant: func(w *clustertest.World) {
		clustertest.Replacing(w, "config_version: 1", "config_version: 2", "n1", "n2", "n3")
		w.Machine("n1").Reload()
	}, code: problem.CodeConfigDrift, command: "clusterctl conf sync", shows: "(version 2) is newer than the copy in /etc/pve (version 1)"},
	{name: "another file in /etc/pve", pve: true, plant: func(w *clustertest.World) {
		w.Machine("n1").Publish(w.Machine("n1").Published() + "# mine\n")
	}, code: problem.CodeConfigDrift, command: "clusterctl conf sync",
		shows: "/etc/pve/corosync.conf (version 1) differs from the cluster's"},
	{name: "a newer file without quorum", pve: true, plant: func(w *clustertest.World) {
		w.Machine("n2").Crash()
		w.Machine("n3").Crash()
		clustertest.Replacing(w, "config_version: 1", "config_version: 2", "n1")
		w.Machine("n1").Reload()
	}, code: problem.CodeConfigDrift, node: "n1", shows: "is newer than the copy in /etc/pve"},
	{name: "a token that is short", plant: func(w *clustertest.World) {
		clustertest.Replacing(w, "totem {", "totem {\n\ttoken: 300", "n1", "n2", "n3")
	}, code: "short-token", command: "clusterctl conf unset totem.token"},
}

func (f fault) patient(t *testing.T) *view.View {
	t.Helper()
	n := max(f.nodes, 2)
	if f.nodes == 0 {
		n = 3
	}
	w := clustertest.Running
	if f.pve {
		w = func(t *testing.T, m, n int, _ func(*corosyncconf.File) error) *clustertest.World {
			return clustertest.WithPVE(t, m, n)
		}
	}
	return f.in(t, w(t, n, n, nil))
}

func (f fault) in(t *testing.T, w *clustertest.World) *view.View {
	t.Helper()
	w.Trouble = nil
	if f.plant != nil {
		f.plant(w)
	}
	v := w.ExaminedView(t)
	for i := range v.Nodes {
		if edit := f.facts[v.Nodes[i].Name]; edit != nil {
			edit(v.Nodes[i].Facts)
		}
	}
	if f.view != nil {
		f.view(v)
	}
	return v
}

func TestDoctorNamesTheCauseFirst(t *testing.T) {
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			causes := clustertest.Diagnose(f.patient(t))
			if len(causes) == 0 {
				t.Fatal("nothing is wrong")
			}
			c := causes[0]
			if c.Code != f.code || c.Node != f.node || f.command != "*" && c.Command != f.command || !strings.Contains(c.Message+strings.Join(c.Evidence, "\n"), f.shows) {
				t.Errorf("want %s %q, command %q, showing %q; got\n%s", f.code, f.node, f.command, f.shows, clustertest.Describe(causes))
			}
		})
	}
}

// A start of only the node with the good file would bring quorum back, and Pacemaker would then fence the other.
func TestABrokenFileIsReplacedFirstEvenWithoutQuorum(t *testing.T) {
	causes := clustertest.Diagnose(fault{plant: func(w *clustertest.World) {
		w.Machine("n2").Stop("corosync")
		w.Machine("n3").Stop("corosync")
		clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", "n3")
		w.Settle()
	}}.patient(t))
	if len(causes) == 0 || rehearsal.FirstCommand(causes[0].Steps) != howto.Tool("conf", "sync", "--from", "n1") {
		t.Errorf("got\n%s", clustertest.Describe(causes))
	}
}

func TestNoCopyIsAdvisedIfEveryFileIsBroken(t *testing.T) {
	v := fault{plant: func(w *clustertest.World) {
		w.Machine("n2").Stop("corosync")
		w.Machine("n3").Stop("corosync")
		clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", "n1", "n2", "n3")
		w.Settle()
	}}.patient(t)
	causes := clustertest.Diagnose(v)
	if len(causes) == 0 || causes[0].Steps == howto.None {
		t.Fatalf("got\n%s", clustertest.Describe(causes))
	}

	remedies := []howto.Remedy{causes[0].Steps}
	for _, p := range status.New(v).Problems {
		remedies = append(remedies, p.Remedy)
	}
	if advice := howto.Join(remedies...); slices.ContainsFunc(advice.Commands(), rehearsal.ChoosesFile) {
		t.Error(advice)
	}
}

func TestDoctorFindsNothingInAHealthyCluster(t *testing.T) {
	for _, n := range []int{2, 3, 5} {
		w := clustertest.Running(t, n, n, nil)
		if causes := clustertest.Diagnose(w.ExaminedView(t)); len(causes) > 0 {
			t.Errorf("%d nodes:\n%s", n, clustertest.Describe(causes))
		}
	}
}

// Corosync takes a name in the nodelist for the machine's own whatever domain
// either has.
func TestNamesWithDomainsAreTheMachines(t *testing.T) {
	for _, hostname := range []string{"n3", "n3.example.com", "N3.lan"} {
		w := clustertest.Running(t, 3, 3, nil)
		clustertest.Replacing(w, "name: n3", "name: n3.example.com", "n1", "n2", "n3")
		v := w.ExaminedView(t)
		for i := range v.Nodes {
			v.Nodes[i].Facts.Runtime.Cmap["nodelist.node.2.name"] = quorum.Value{Type: "str", Text: "n3.example.com"}
			if f := v.Nodes[i].Facts; f.Hostname == "n3.example" {
				f.Hostname = hostname
			}
		}
		if causes := clustertest.Diagnose(v); len(causes) > 0 {
			t.Errorf("%s: doctor:\n%s", hostname, clustertest.Describe(causes))
		}
		for _, p := range netcheck.OfCluster(netcheck.Spec{}, v).Result().Findings {
			if p.Code == problem.CodeHostname {
				t.Errorf("%s: check: %s", hostname, p)
			}
		}
	}
}

// What a symptom comes of is told, and not the symptom beside it.
func TestDoctorTellsNoSymptomBesideItsCause(t *testing.T) {
	for _, f := range faults {
		causes := clustertest.Diagnose(f.patient(t))
		for _, c := range causes[1:] {
			if len(causes[0].Node) > 0 && c.Node == causes[0].Node && c.Severity == problem.Error {
				t.Errorf("%s:\n%s", f.name, clustertest.Describe(causes))
			}
		}
	}
}

// dangerous begins commands that may cost quorum or data.
var dangerous = []string{"clusterctl stop", "clusterctl delnode", "clusterctl separate", "clusterctl key rotate", "clusterctl restart --all", "--force", "rm ", "cancel_wait_for_all", "systemctl stop", "systemctl restart"}

func TestDoctorProposesNothingDangerous(t *testing.T) {
	for _, f := range faults {
		for _, c := range clustertest.Diagnose(f.patient(t)) {
			command := strings.NewReplacer("systemctl restart pve-cluster", "", "systemctl stop pve-cluster", "").Replace(c.Command) // corosync runs on, and HA bears it for a minute
			if slices.ContainsFunc(dangerous, func(d string) bool { return strings.Contains(command, d) }) {
				t.Errorf("%s: %s", f.name, c.Command)
			}
		}
	}
}

// Started with what its unit wants, pmxcfs would start a corosync that is stopped.
func TestDoctorStartsNoCorosyncWithPmxcfs(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n2").Stop("pve-cluster")
	w.Machine("n2").Stop("corosync")
	const want = "ssh root@n2 systemctl restart --job-mode=ignore-dependencies pve-cluster"
	causes := clustertest.Diagnose(w.ExaminedView(t))
	if !slices.ContainsFunc(causes, func(c doctor.Cause) bool { return c.Code == problem.CodePmxcfs && c.Command == want }) {
		t.Errorf("got\n%s", clustertest.Describe(causes))
	}
}

// The last resort is told in words, with its danger, and never as the command.
func TestDoctorSpellsOutTheLastResort(t *testing.T) {
	for name, want := range map[string]string{
		"three of five off": "Bring n3, n4 or n5 back online.\n" +
			"If that is impossible, make sure that n3, n4 and n5 are powered off, or you risk split brain and data loss.\n" +
			"Only after that, force quorum by lowering the expected votes:\n  clusterctl -H n1 expected 2",
		"waiting for all": "Bring n2 back online.\n" +
			"If that is impossible, make sure that n2 is powered off, or you risk split brain and data loss.\n" +
			"Only after that, cancel wait_for_all:\n  ssh root@n1 corosync-cmapctl -s quorum.cancel_wait_for_all u8 1",
	} {
		i := slices.IndexFunc(faults, func(f fault) bool { return f.name == name })
		c := clustertest.Diagnose(faults[i].patient(t))[0]
		if c.Remedy != want || c.Command != "" {
			t.Errorf("%s: remedy %q, command %q", name, c.Remedy, c.Command)
		}
	}
}

// Every code that doctor gives is in the tables that docs/codes.md is made of.
func TestDoctorsCodesAreListed(t *testing.T) {
	known := map[problem.Code]bool{}
	for _, c := range problem.CodeTable() {
		known[c.Code] = true
	}
	for _, c := range corosyncconf.CodeTable() {
		known[problem.Code(c.Code)] = true
	}
	for _, f := range faults {
		for _, c := range clustertest.Diagnose(f.patient(t)) {
			if !known[c.Code] {
				t.Errorf("%s: %s", f.name, c.Code)
			}
		}
	}
}

// While corosync is seen to run on the other side there is no last resort: the
// two sides would be two clusters.
func TestDoctorHasNoLastResortBesideNodesThatRun(t *testing.T) {
	w := clustertest.Running(t, 4, 4, nil)
	w.Trouble = nil
	w.Machine("n3").Side(1)
	w.Machine("n4").Side(1)
	causes := clustertest.Diagnose(w.ExaminedView(t))
	i := slices.IndexFunc(causes, func(c doctor.Cause) bool { return c.Code == problem.CodeNotQuorate })
	if i < 0 || causes[i].Remedy != "Restore communication with n3 and n4, where corosync is running in a separate partition." {
		t.Errorf("got\n%s", clustertest.Describe(causes))
	}
	if text := clustertest.Describe(causes); strings.Contains(text, "clusterctl -H n1 expected") {
		t.Errorf("a last resort is told:\n%s", text)
	}
}

// A node that has quorum by two_node is not restarted by itself.
func TestDoctorDoesNotRestartANodeWithQuorum(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	w.Trouble = nil
	w.Machine("n2").Side(1)
	v := w.ExaminedView(t)
	if !v.Nodes[1].Facts.Runtime.Quorum.Quorate {
		t.Fatal("two_node leaves n2 without quorum")
	}
	v.Nodes[1].Facts.Symptoms.Started, v.Nodes[1].Facts.Symptoms.KeyTime = time.Unix(1e9, 0), time.Unix(1e9+60, 0)
	causes := clustertest.Diagnose(v)
	if causes[0].Code != problem.CodeSplitBrain {
		t.Fatalf("got\n%s", clustertest.Describe(causes))
	}
	c := causes[1]
	if c.Code != problem.CodeKeyDrift || c.Command != "" || c.Fixable() || !strings.Contains(c.Remedy, "Both partitions have quorum") {
		t.Errorf("got\n%s", clustertest.Describe([]doctor.Cause{c}))
	}
}

// Files that were broken while corosync runs are found before it is restarted.
func TestDoctorFindsAClusterThatRunsWithBrokenFiles(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", "n1", "n2", "n3")
	if c := clustertest.Diagnose(w.ExaminedView(t))[0]; c.Code != "syntax" || !strings.HasPrefix(c.Message, "on all nodes") {
		t.Errorf("got\n%s", clustertest.Describe([]doctor.Cause{c}))
	}
}

// Expected votes are raised again when that leaves as many failures to survive.
func TestDoctorRaisesExpectedVotesOnlyWithTheNodes(t *testing.T) {
	for dead, want := range map[int]string{2: "", 1: "clusterctl expected 5"} {
		w := clustertest.Running(t, 5, 5, nil)
		w.Trouble = nil
		for i := range dead {
			w.Die(fmt.Sprintf("n%d", 5-i))
		}
		v := w.ExaminedView(t)
		for i := range v.Nodes {
			if f := v.Nodes[i].Facts; f != nil {
				here := 5 - dead
				f.Runtime.Quorum.Expected, f.Runtime.Quorum.Highest, f.Runtime.Quorum.Quorum = here, here, here/2+1
			}
		}
		causes := clustertest.Diagnose(v)
		i := slices.IndexFunc(causes, func(c doctor.Cause) bool { return c.Code == problem.CodeExpected })
		if i < 0 || causes[i].Command != want || causes[i].Fixable() != (want != "") {
			t.Errorf("%d of five are off: want %q, got\n%s", dead, want, clustertest.Describe(causes))
		}
	}
}

// With a quorum device, the survivor of a failure goes on expecting all votes, but a node that starts without its peer expects fewer.
func TestDoctorAcceptsTheExpectedVotesOfAQuorumDevice(t *testing.T) {
	for _, tt := range []struct {
		name            string
		nodes, expected int    // the last node is dead
		want            string // the command; "" if there is no finding
	}{
		{"the survivor of two", 2, 3, ""},
		{"one of two that has started alone", 2, 2, ""},
		{"three survivors of four", 4, 5, ""},
		{"three of four that have started without the last", 4, 4, ""},
		{"more than the file has", 4, 6, "clusterctl expected 5"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, tt.nodes, tt.nodes, nil)
			p, err := w.PlanDevice(t, nil)
			w.MustRun(t, p, err)
			w.Trouble = nil
			w.Lose(fmt.Sprintf("n%d", tt.nodes))
			v := w.ExaminedView(t)
			for _, n := range v.Nodes[:tt.nodes-1] {
				q := &n.Facts.Runtime.Quorum
				q.Expected, q.Highest, q.Quorum = tt.expected, tt.expected, tt.expected/2+1
			}

			causes := clustertest.Diagnose(v)
			i := slices.IndexFunc(causes, func(c doctor.Cause) bool { return c.Code == problem.CodeExpected })
			if isFound := i >= 0; isFound != (tt.want != "") || isFound && causes[i].Command != tt.want {
				t.Errorf("want %q, got\n%s", tt.want, clustertest.Describe(causes))
			}
		})
	}
}

// corosync refuses to expect fewer votes than the nodes and the quorum device have, so the advice must count them all.
func TestTheResetOfLoweredExpectedVotesIncludesTheQuorumDevice(t *testing.T) {
	w := clustertest.Running(t, 4, 4, nil)
	p, err := w.PlanDevice(t, nil)
	w.MustRun(t, p, err)
	w.Trouble, w.ArbiterDead = nil, true
	w.Lose("n3")
	w.Lose("n4")
	v := w.ExaminedView(t)
	for _, n := range v.Nodes[:2] {
		q := &n.Facts.Runtime.Quorum
		q.Expected, q.Highest, q.Quorum, q.Quorate, q.Blocked = 3, 3, 2, true, false
	}

	causes := clustertest.Diagnose(v)
	i := slices.IndexFunc(causes, func(c doctor.Cause) bool { return c.Code == problem.CodeExpected })
	if i < 0 || !slices.Contains(causes[i].Steps.Lines(), "clusterctl expected 5") {
		t.Errorf("got\n%s", clustertest.Describe(causes))
	}
}

// Where the only network is gone, doctor says how the cluster moves to another one. A
// single cable is no reason for that.
func TestDoctorMovesALinkWhoseNetworkIsGone(t *testing.T) {
	const move = "\nIf the network is permanently gone, move the link to another one:\n  clusterctl link set 0 --network 10.0.2.0/24"
	for unplugged := 1; unplugged <= 3; unplugged++ {
		v := clustertest.Running(t, 3, 3, clustertest.OneLink).ExaminedView(t)
		for _, n := range v.Nodes[:unplugged] {
			n.Facts.Symptoms.Interfaces[0].Carrier = false
		}
		c := clustertest.Diagnose(v)[0]
		if c.Code != problem.CodeNoCarrier || strings.HasSuffix(c.Remedy, move) != (unplugged == 3) {
			t.Errorf("%d nodes without a carrier: %s: %s", unplugged, c.Code, c.Remedy)
		}
	}
}

// Restarting pmxcfs also starts corosync, but returns before that has answered.
func TestDoctorWaitsForACorosyncThatIsStarting(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	w.Machine("n2").Stop("corosync")
	w.Machine("n3").Stop("corosync")
	w.Settle()
	v := w.ExaminedView(t)
	v.Nodes[2].Facts.Units["corosync"] = node.Unit{Loaded: true, Active: "activating"}

	causes := clustertest.Diagnose(v)
	i := slices.IndexFunc(causes, func(c doctor.Cause) bool { return c.Code == problem.CodeNotQuorate })
	if i < 0 || !strings.Contains(causes[i].Remedy, "journalctl") || strings.Contains(clustertest.Describe(causes), "power") {
		t.Errorf("the causes are:\n%s", clustertest.Describe(causes))
	}
}

func TestDoctorCountsTheVoteOfADeadArbiter(t *testing.T) {
	const removal = "Power off the arbiter too, and only then remove the quorum device:\n  clusterctl -H n1 qdevice remove --host-gone"
	for _, tt := range []struct {
		nodes      int
		lost, want string
	}{
		{2, "n2", removal},
		{4, "n3 n4", "Only after that, force quorum by lowering the expected votes:\n  clusterctl -H n1 expected 3"},
		{4, "n2 n3 n4", removal + "\nIf the cluster still has no quorum, lower the expected votes:\n  clusterctl -H n1 expected 1"},
	} {
		w := clustertest.Running(t, tt.nodes, tt.nodes, nil)
		p, err := w.PlanDevice(t, nil)
		w.MustRun(t, p, err)
		w.Trouble, w.ArbiterDead = nil, true
		for name := range strings.FieldsSeq(tt.lost) {
			w.Lose(name)
		}
		if told := clustertest.Describe(clustertest.Diagnose(w.ExaminedView(t))); !strings.Contains(told, tt.want) {
			t.Errorf("%+v: %s", tt, told)
		}
	}
}

func TestASplitRightAfterAStartMayNotBeOne(t *testing.T) {
	for age, wantsRetry := range map[time.Duration]bool{2 * time.Second: true, time.Minute: false} {
		w := clustertest.WithPVE(t, 3, 3)
		w.Trouble = nil
		w.Machine("n3").Side(1)
		v := w.ExaminedView(t)
		f := v.Nodes[2].Facts
		f.Clock = time.Now()
		f.Symptoms.Started = f.Clock.Add(-age)

		c := clustertest.Diagnose(v)[0]
		if c.Code != problem.CodePartition || strings.Contains(c.Remedy, "has just started on n3") != wantsRetry {
			t.Errorf("started %v ago: %s: %s", age, c.Message, c.Remedy)
		}
	}
}

func TestNoRuleDependsOnAnotherOfItsCheck(t *testing.T) {
	for _, f := range faults {
		v := f.patient(t)
		messages := func() (all []string) {
			for _, c := range doctor.Diagnose(v) {
				all = append(all, c.Message)
			}
			return slices.Sorted(slices.Values(all))
		}
		usual := messages()
		doctor.ReverseRules()
		reversed := messages()
		doctor.ReverseRules()
		if !slices.Equal(usual, reversed) {
			t.Errorf("%s: %q, but in the opposite order %q", f.name, usual, reversed)
		}
	}
}

// Whether the cluster has quorum is unknown because of the login, so the repair must begin there.
func TestARefusedLoginComesBeforeTheQuorumThatItHides(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.WatchOnly()
	w.Lose("n2", "n3")
	v := w.ExaminedView(t)
	for _, name := range []string{"n2", "n3"} {
		v.Node(name).Err = &problem.NodeError{Node: name, Code: problem.CodeAuth, Err: errors.New("permission denied")}
	}

	causes := doctor.Diagnose(v)
	if v.QuorumState() != view.UnknownQuorum || len(causes) == 0 || causes[0].Code != problem.CodeAuth {
		t.Fatalf("quorum: %v, causes: %+v", v.QuorumState(), causes)
	}
	if causes[0].Check == finding.Corosync {
		t.Error("corosync is said to have failed, although only the login has")
	}
}

package pve_test

import (
	"net/netip"
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// older is a cluster of three machines of Proxmox VE 4 or 5 with a file as its tools
// wrote it, and a fourth machine.
func older(t *testing.T, file string) (*clustertest.World, string) {
	t.Helper()
	data, err := os.ReadFile("../../../testdata/conf/" + file)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("homelab", "prod", "pve", "n", "192.168.15.", "10.0.0.", "192.168.16.", "10.0.1.").Replace(string(data))
	w := clustertest.NewWorld("n1", "n2", "n3", "n4")
	for _, m := range w.Machines() {
		m.Virtualize()
	}
	if err := w.Form(text, string(clustertest.Key), "n1", "n2", "n3"); err != nil {
		t.Fatal(err)
	}
	w.Install(node.Version{Major: 2, Minor: 4, Patch: 4})
	w.Trouble = func(trouble string) { t.Errorf("quorum: %s", trouble) }
	return w, text
}

// Files of Proxmox VE 4 and 5 are changed like others, by what corosync 2.4 can do.
func TestFilesOfOlderProxmoxVEAreChanged(t *testing.T) {
	for _, file := range []string{"2.4-pve4-udpu.conf", "2.4-pve5.conf", "2.4-pve5-rrp.conf"} {
		t.Run(file, func(t *testing.T) {
			w, text := older(t, file)
			p, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), w.View(t))
			w.MustRun(t, p, err)
			w.Published(t, "n1", "n2", "n3")
			var spec planner.AddSpec
			spec.Nodes, _ = machine.ParseNodes([]string{"n4"})
			spec.Links, _ = machine.ParseLinks([]string{"10.0.0.0/24", "10.0.1.0/24"}[:len(clustertest.Parsed(text).Nodes[0].Addrs)])
			p, err = dryrun.Add(spec, w.View(t), []*node.Facts{w.Machine("n4").Facts()}, clustertest.Key)
			w.MustRun(t, p, err)
			w.Published(t, "n1", "n2", "n3", "n4")
			if n := clustertest.Parsed(w.Machine("n4").Running()).Nodes; len(n) != 4 || n[3].Name != "n4" || len(n[3].Addrs) != len(n[0].Addrs) {
				t.Errorf("nodes: %+v", n)
			}
			p, err = dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4"}}, w.View(t))
			w.MustRun(t, p, err)
			w.Published(t, "n1", "n2", "n3")
			var lines []string // what was there, but for the version
			for line := range strings.Lines(text) {
				if !strings.Contains(line, "config_version") && !strings.Contains(w.Machine("n1").Running(), line) {
					lines = append(lines, line)
				}
			}
			if lines != nil {
				t.Errorf("lost: %q", lines)
			}
		})
	}
}

// The second ring comes and goes with all nodes stopped, as Proxmox VE's manual for
// RRP has it.
func TestTheSecondRingOfOlderProxmoxVE(t *testing.T) {
	w, _ := older(t, "2.4-pve5.conf")
	w.Trouble = nil // all are stopped
	add := planner.LinkChange{Number: 1, Network: netip.MustParsePrefix("10.0.1.0/24")}
	if _, err := dryrun.AddLink(add, w.View(t)); len(problem.ProblemsOf(err)) == 0 || problem.ProblemsOf(err)[0].Code != problem.CodeNeedsRestart {
		t.Errorf("got %v", err)
	}
	add.Restart = true
	p, err := dryrun.AddLink(add, w.View(t))
	w.MustRun(t, p, err)
	w.Published(t, "n1", "n2", "n3")
	conf := clustertest.Parsed(w.Machine("n1").Running())
	if conf.Totem.RRPMode != "passive" || conf.Nodes[2].Addrs[1] != "10.0.1.3" {
		t.Errorf("got %+v", conf)
	}
	p, err = dryrun.RemoveLink(planner.LinkChange{Number: 1, Restart: true}, w.View(t))
	w.MustRun(t, p, err)
	if conf := clustertest.Parsed(w.Machine("n3").Running()); len(conf.Nodes[0].Addrs) != 1 {
		t.Errorf("got %+v", conf)
	}
}

// A cluster of one node as pvecm create of Proxmox VE 4 made it, with a name that
// the hosts resolve.
func TestTheFirstNodeOfOlderProxmoxVE(t *testing.T) {
	data, err := os.ReadFile("../../../testdata/conf/2.4-pve4-create.conf")
	if err != nil {
		t.Fatal(err)
	}
	f, err := corosyncconf.Parse("corosync.conf", data)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.AddNode(corosyncconf.Node{Name: "pve2", ID: 2, Votes: 1, Addrs: map[int]string{0: "192.168.15.2"}}); err != nil {
		t.Fatal(err)
	}
	want := strings.Replace(string(data), "    quorum_votes: 1\n  }\n", "    quorum_votes: 1\n  }\n  node {\n    ring0_addr: 192.168.15.2\n    name: pve2\n    nodeid: 2\n    quorum_votes: 1\n  }\n", 1)
	if got := string(f.Bytes()); got != want {
		t.Errorf("%s", corosyncconf.UnifiedDiff("want", "got", []byte(want), []byte(got)))
	}
}

package planner_test

import (
	"slices"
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

func TestAddTakesIDsThatWereNeverUsed(t *testing.T) {
	w := clustertest.Running(t, 3, 4, nil)
	v := w.View(t)
	v.Nodes[1].Facts.IDs = node.UsedIDs{Cluster: "prod", Highest: 9}
	v.Nodes[2].Facts.IDs = node.UsedIDs{Cluster: "another", Highest: 99}
	s := planner.AddSpec{}
	s.Nodes, _ = machine.ParseNodes([]string{"n4,link0=10.0.0.4,link1=10.0.1.4"})
	p, err := dryrun.Add(s, v, []*node.Facts{clustertest.Machine(4)}, clustertest.Key)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(p.Diff, "nodeid: 10\n") {
		t.Errorf("the new node's id is not 10:\n%s", p.Diff)
	}
}

// What a new node has of another cluster is refused, and with --force set aside, also
// a key that a cluster without encryption has no other for.
func TestAddSetsAsideWhatIsOfAnotherCluster(t *testing.T) {
	for _, cipher := range []string{"aes256", "none"} {
		t.Run("crypto_cipher "+cipher, func(t *testing.T) {
			w := clustertest.Running(t, 3, 4, func(f *corosyncconf.File) error {
				if cipher == "none" {
					f.Root().Section("totem").Unset("crypto_hash")
				}
				return f.Root().Section("totem").Set("crypto_cipher", cipher)
			})
			n4 := w.Machine("n4")
			n4.Stop("corosync")
			n4.SetFile(node.ConfPath, strings.ReplaceAll(w.Machine("n1").File(node.ConfPath), "prod", "other"))
			n4.SetFile(node.KeyPath, "another")
			_, err := w.PlanAdd(t, "n4")
			if ps := problem.ProblemsOf(err); len(ps) != 1 || ps[0].Code != problem.CodeOtherCluster || !strings.Contains(ps[0].Remedy.String(), "--force") {
				t.Errorf("%v", err)
			}
			p, err := w.PlanSpec(t, planner.AddSpec{Force: true}, "n4")
			if err != nil {
				t.Fatal(err)
			}
			if err := w.CarryOut(t, p); err != nil {
				t.Fatal(err)
			}
			w.SettledOn(t, clustertest.NodeNames(1, 4)...)
			if n4.File(node.KeyPath+".bak") != "another" || n4.File(node.KeyPath) != w.Machine("n1").File(node.KeyPath) && cipher != "none" {
				t.Errorf("keys: %q, before: %q", n4.File(node.KeyPath), n4.File(node.KeyPath+".bak"))
			}
		})
	}
}

func TestAddFindsLinksInTheMembersNetworks(t *testing.T) {
	w := clustertest.Running(t, 3, 4, nil)
	s := planner.AddSpec{}
	s.Nodes, _ = machine.ParseNodes([]string{"n4"})
	p, err := dryrun.Add(s, w.View(t), []*node.Facts{clustertest.Machine(4)}, clustertest.Key)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(p.Diff, "ring0_addr: 10.0.0.4\n") || !strings.Contains(p.Diff, "ring1_addr: 10.0.1.4\n") {
		t.Errorf("addresses:\n%s", p.Diff)
	}
}

func TestLastManStandingKeepsVotesEqual(t *testing.T) {
	lms := func(f *corosyncconf.File) error { return f.Root().Section("quorum").Set("last_man_standing", "1") }
	w := clustertest.Running(t, 4, 8, lms)
	p, err := w.PlanAdd(t, clustertest.NodeNames(5, 8)...)
	if err != nil {
		t.Fatal(err)
	}
	for name, blob := range p.Blobs {
		for _, n := range clustertest.Parsed(string(blob)).Nodes {
			if n.Votes != 1 {
				t.Errorf("content %.8s gives %s %d votes", name, n.Name, n.Votes)
			}
		}
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, clustertest.NodeNames(1, 8)...)
}

// A new node starts with more pings, and the last reload takes them away. An admin's own interval stays.
func TestOnlyTheFirstConfigurationOfAnAddHasMorePings(t *testing.T) {
	for own, want := range map[string][]int{"": {2, 0}, "700": {0, 0}} {
		w := clustertest.Running(t, 3, 4, clustertest.SetPath(t, "totem.interface[0].knet_ping_interval", own).Edit)
		p, err := w.PlanAdd(t, "n4")
		if err != nil {
			t.Fatal(err)
		}
		var quickLinks []int
		for _, s := range p.Steps {
			if s.Class == node.ClassReload {
				quickLinks = append(quickLinks, strings.Count(string(p.Blobs[s.Do.Conf]), "knet_ping_interval: 200"))
			}
		}
		if !slices.Equal(quickLinks, want) || strings.Contains(p.Diff, "+    interface") {
			t.Errorf("own interval %q: links with more pings in each reload: %v, want %v\n%s", own, quickLinks, want, p.Diff)
		}
	}
}

// The token is held for a shorter time only while a new node joins, and only if the admin has not chosen that time.
func TestOnlyTheFirstConfigurationOfAnAddHasAShortHold(t *testing.T) {
	for own, want := range map[string][]string{"": {"50", ""}, "300": {"300", "300"}} {
		p, err := clustertest.Running(t, 3, 4, clustertest.SetPath(t, "totem.hold", own).Edit).PlanAdd(t, "n4")
		if err != nil {
			t.Fatal(err)
		}
		var holds []string
		for _, s := range p.Steps {
			if s.Class == node.ClassReload {
				_, rest, _ := strings.Cut(string(p.Blobs[s.Do.Conf]), " hold: ")
				hold, _, _ := strings.Cut(rest, "\n")
				holds = append(holds, hold)
			}
		}
		if !slices.Equal(holds, want) {
			t.Errorf("own hold %q: each reload has %q, want %q", own, holds, want)
		}
	}
}

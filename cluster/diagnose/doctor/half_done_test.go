package doctor_test

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

const guestOfN2 = "nodes/n2/qemu-server/100.conf"

// halfSeparated is a cluster in which pmxcfs of n2 runs in local mode. n2 had a guest before that.
func halfSeparated(t *testing.T, nodes int, stopsCorosync bool) *clustertest.World {
	t.Helper()
	w := clustertest.WithPVE(t, nodes, nodes)
	w.Machine("n1").SetShared("pve-root-ca.pem", "the cluster's")
	w.Machine("n1").SetShared(guestOfN2, "memory: 48")
	w.Machine("n2").Part()
	if stopsCorosync {
		w.Trouble = nil
		w.Machine("n2").Stop("corosync")
	}
	return w
}

func TestAHalfSeparatedNodeIsOfferedBothDirections(t *testing.T) {
	for name, c := range map[string]struct {
		nodes         int
		stopsCorosync bool
		says          string
	}{
		"corosync runs":       {3, false, "pmxcfs is running in local mode (corosync is running)"},
		"corosync is stopped": {3, true, "corosync is stopped"},
	} {
		t.Run(name, func(t *testing.T) {
			w := halfSeparated(t, c.nodes, c.stopsCorosync)
			w.Machine("n2").SetShared("nodes/n2/qemu-server/105.conf", "memory: 48")
			v := w.ExaminedView(t)
			v.Nodes[1].Facts.PVE.Homes["n2"] = []string{"qemu-server/100.conf", "qemu-server/105.conf"}
			causes := clustertest.Diagnose(v)
			clustertest.WantCause(t, causes, problem.CodeHalfDone, causes[0].Command, c.says, "prevent pmxcfs from rejoining",
				"only in this node's /etc/pve: vm:105\n",
				"To finish the separation, run:\n  clusterctl separate n2", "clusterctl add n2 --keep-guests")
			clustertest.WantNothingFixed(t, causes)
			if len(causes) > 1 {
				t.Error(clustertest.Describe(causes))
			}
		})
	}
}

func TestAHalfSeparatedNodeCanLeave(t *testing.T) {
	for _, stopsCorosync := range []bool{false, true} {
		w := halfSeparated(t, 3, stopsCorosync)
		p, err := dryrun.Separate("n2", w.View(t))
		w.MustRun(t, p, err)
		w.Published(t, "n1", "n3")
		if m := w.Machine("n2"); m.Published() != "" || m.Active("corosync") || m.Shared(guestOfN2) == "" {
			t.Errorf("n2: %v", m.Files())
		}
	}
}

func planRejoin(t *testing.T, w *clustertest.World, guests ...string) (*node.Plan, error) {
	t.Helper()
	f := w.Machine("n2").Facts()
	f.PVE.Guests = guests
	spec := planner.AddSpec{}
	spec.Nodes, _ = machine.ParseNodes([]string{"n2"})
	return dryrun.Add(spec, w.View(t), []*node.Facts{f}, clustertest.Key)
}

func TestAHalfSeparatedNodeCanRejoinWithTheGuestsThatTheClusterHas(t *testing.T) {
	for _, stopsCorosync := range []bool{false, true} {
		w := halfSeparated(t, 3, stopsCorosync)
		if _, err := planRejoin(t, w, "100", "105"); !problem.ProblemsOf(err).HasCode(problem.CodeGuests, "n2") {
			t.Errorf("with a guest of its own: %v", err)
		}
		p, err := planRejoin(t, w, "100")
		w.MustRun(t, p, err)
		if stops := clustertest.CountStops(p); stops > 0 {
			t.Errorf("corosync is stopped %d times", stops)
		}
		if causes := clustertest.Diagnose(w.ExaminedView(t)); len(causes) > 0 {
			t.Error(clustertest.Describe(causes))
		}
	}
}

// pmxcfs keeps the database with the most writes, so one that was changed in local mode must never meet the cluster's.
func TestAFailedRejoinLeavesTheClustersDatabaseAlone(t *testing.T) {
	w := halfSeparated(t, 3, false)
	for range 9 {
		w.Machine("n2").SetShared("storage.cfg", "its own")
	}
	p, err := planRejoin(t, w, "100")
	if err != nil {
		t.Fatal(err)
	}
	w.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
		if o.Kind == op.KindSwitchPmxcfs && op.PmxcfsModeOf(o) == op.JoinWithoutDatabase {
			return errors.New("pmxcfs has not joined")
		}
		return nil
	}
	if err := w.CarryOut(t, p); err == nil {
		t.Fatal("it has not failed")
	}
	if ours, its := w.Machine("n1").Shared("storage.cfg"), w.Machine("n2").Shared("storage.cfg"); ours != "" || its == "" {
		t.Errorf("n1 has %q, n2 has %q", ours, its)
	}
}

func TestAFirewallIsBlamedForAPeerThatCannotBeReached(t *testing.T) {
	for rule, isBlamed := range map[string]bool{
		"udp dport 5405 drop":          true,
		"iifname \"eth0\" drop":        true,
		"ip saddr 10.0.0.2 drop":       true,
		"ip saddr 192.0.2.7 drop":      false,
		"iifname \"wan\" drop":         false,
		"udp dport 111 drop # nothing": false,
	} {
		causes := clustertest.Diagnose(fault{nodes: 2, plant: func(w *clustertest.World) { w.Die("n2") }, facts: map[string]func(*node.Facts){
			"n1": func(f *node.Facts) {
				f.Symptoms.Filter = []node.Filter{{Family: "inet", Table: "fw", Chain: "input", Hook: "input", Rule: rule}}
			},
		}}.patient(t))
		if (causes[0].Code == problem.CodeFirewall) != isBlamed {
			t.Errorf("%s:\n%s", rule, clustertest.Describe(causes))
		}
	}
}

func TestAnEditWithoutAVersionIsTheOnlyCauseOfItsSplit(t *testing.T) {
	for name, edited := range map[string][]string{"on all nodes": {"n1", "n2", "n3"}, "on one node": {"n3"}} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			w.Machine("n3").Stop("corosync")
			clustertest.Replacing(w, "crypto_hash: sha256", "crypto_hash: sha512", edited...)
			w.Machine("n3").Side(1)
			if err := w.Machine("n3").Start("corosync"); err != nil {
				t.Fatal(err)
			}
			causes := clustertest.Diagnose(w.ExaminedView(t))
			isOther := func(c doctor.Cause) bool { return c.Code != causes[0].Code }
			clustertest.WantCause(t, causes, causes[0].Code, "", "edited without increasing config_version", "sha512")
			if slices.ContainsFunc(causes, isOther) || len(causes) > 1 {
				t.Error(clustertest.Describe(causes))
			}
		})
	}
}

func TestARemovedNodeThatBootsAgainMustNotStartItsStaleGuests(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("pve-root-ca.pem", "the cluster's")
	v := w.ExaminedView(t)
	v.Nodes[2].Conf = nil
	for i := range v.Nodes {
		v.Nodes[i].Facts.PVE.Homes = map[string][]string{"n2": {"qemu-server/102.conf"}}
	}
	v.Nodes[2].Facts.PVE.Homes = map[string][]string{"n3": {"qemu-server/102.conf"}}

	c := clustertest.Diagnose(v)[0]
	if c.Code != problem.CodeHalfDone || !strings.Contains(c.Message, "do not start guest 102") {
		t.Fatalf("%s: %s", c.Code, c.Message)
	}
	order := regexp.MustCompile(
		`(?s)kill pve-guests.*pmxcfs -l.*mv \S+ /etc/pve/local/qemu-server/102.conf.*start pve-cluster.*clusterctl join`)
	if !order.MatchString(c.Remedy) {
		t.Error(c.Remedy)
	}
}

func TestAStoppedNodeRejoinsWithoutItsDatabase(t *testing.T) {
	for _, fails := range []bool{false, true} {
		w := clustertest.WithPVE(t, 3, 3)
		w.Trouble = nil
		n2 := w.Machine("n2")
		n2.Stop("corosync")
		w.Settle()
		for range 9 {
			n2.SetShared("storage.cfg", "its own")
		}
		n2.Fail = func(_ node.Note, o op.Op) error {
			if fails && o.Kind == op.KindSwitchPmxcfs && op.PmxcfsModeOf(o) == op.JoinWithoutDatabase {
				return errors.New("pmxcfs has not joined")
			}
			return nil
		}

		spec := planner.AddSpec{KeepGuests: true}
		spec.Nodes, _ = machine.ParseNodes([]string{"n2"})
		p, err := dryrun.Add(spec, w.View(t), []*node.Facts{n2.Facts()}, clustertest.Key)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.CarryOut(t, p); (err != nil) != fails || len(n2.Open()) > 0 {
			t.Fatalf("fails: %t, open: %v, error: %v", fails, n2.Open(), err)
		}

		keepsOwn := n2.Shared("storage.cfg") != ""
		if w.Machine("n1").Shared("storage.cfg") != "" || keepsOwn != fails || n2.Active("corosync") == fails || n2.Published() == "" {
			t.Errorf("fails: %t; n1 has %q, n2 has %q", fails, w.Machine("n1").Shared("storage.cfg"), n2.Shared("storage.cfg"))
		}
	}
}

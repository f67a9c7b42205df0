package planner_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// ring1 gives each node another address on link 1, or one at last.
func ring1(addrs string) planner.ConfSpec {
	return planner.ConfSpec{What: "edit ring1_addr", Edit: func(f *corosyncconf.File) error {
		for i, n := range f.Root().Section("nodelist").Sections("node") {
			if err := n.Set("ring1_addr", fmt.Sprintf(addrs, i+1)); err != nil {
				return err
			}
		}
		return nil
	}}
}

var dropRing1 = planner.ConfSpec{What: "drop link 1", Edit: clustertest.OneLink}

// An edit takes a link away as link remove does: while another one carries the
// cluster, and is verified to; and it can be gone back on.
func TestConfTakesALinkAwayAndBringsItBack(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	before := w.View(t).Conf
	p, err := dryrun.ChangeConf(dropRing1, w.View(t))
	if err == nil && !slices.Equal(p.Steps[len(p.Steps)-1].Do.Carry, []int{0}) {
		t.Errorf("carried by %v", p.Steps[len(p.Steps)-1].Do.Carry)
	}
	w.RunToAgreement(t, p, err)
	if len(w.Addresses(1)) > 0 {
		t.Errorf("link 1 is there: %v", w.Addresses(1))
	}
	without := w.View(t).Conf
	for _, f := range []*corosyncconf.File{before, without} {
		p, err := planRestore(t, w, f.ConfigVersion())
		w.RunToAgreement(t, p, err)
		if got, want := len(clustertest.Parsed(w.Machine("n2").Running()).Links()), len(f.Config().Links()); got != want {
			t.Errorf("%d links after going back, want %d", got, want)
		}
	}
}

func TestConfDoesNotTakeTheOnlyConnectedLinkAway(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	for _, s := range []planner.ConfSpec{dropRing1, ring1("10.0.2.%d")} {
		_, err := dryrun.ChangeConf(s, w.Disconnected(t, 0))
		if ps := problem.ProblemsOf(err); len(ps) != 1 || ps[0].Code != problem.CodeLinkDown {
			t.Errorf("%s: %v", s.What, err)
		}
	}
	w.Change(t, "n2", func(f *corosyncconf.File) error { return errors.Join(clustertest.OneLink(f), f.SetConfigVersion(2)) })
	v := w.Disconnected(t, 0)
	if _, err := dryrun.SyncConf(planner.SyncSpec{From: "n2"}, v, nil); len(problem.ProblemsOf(err)) != 1 || problem.ProblemsOf(err)[0].Code != problem.CodeLinkDown {
		t.Errorf("conf sync: %v", err)
	}
	p, err := dryrun.SyncConf(planner.SyncSpec{From: "n2"}, w.View(t), nil)
	w.RunToAgreement(t, p, err)
	if len(w.Addresses(1)) > 0 {
		t.Errorf("link 1 is there: %v", w.Addresses(1))
	}
}

// What corosync does not change in place goes with one reload and comes with the
// next, when the nodes have been seen to reach each other there.
func TestConfReplacesALink(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	p, err := dryrun.ChangeConf(ring1("10.0.2.%d"), w.View(t))
	if err == nil && (reloads(p) != 2 || p.Steps[0].ID != "reach-1") {
		t.Errorf("%d reloads, first %s", reloads(p), p.Steps[0].ID)
	}
	w.RunToAgreement(t, p, err)
	if got := w.Addresses(1); !slices.Equal(got, []string{"10.0.2.1", "10.0.2.2", "10.0.2.3"}) {
		t.Errorf("link 1: %v", got)
	}
	p, err = dryrun.ChangeConf(clustertest.SetPath(t, "totem.interface[1].mcastport", "5500"), w.View(t))
	w.RunToAgreement(t, p, err)
	if !strings.Contains(w.Machine("n3").Running(), "mcastport: 5500") {
		t.Error("the port is as it was")
	}
}

func TestConfRefusesAddressesThatNodesDoNotHave(t *testing.T) {
	for _, s := range []planner.ConfSpec{ring1("192.0.2.%d"), {What: "move", Restart: true, Edit: ring1("192.0.2.%d").Edit}} {
		_, err := dryrun.ChangeConf(s, clustertest.Running(t, 3, 3, clustertest.OneLink).View(t))
		if ps := problem.ProblemsOf(err); len(ps) != 3 || ps[0].Code != problem.CodeAddress {
			t.Errorf("%v", err)
		}
	}
}

func TestConfTriesNewAddressesBeforeAllAreStopped(t *testing.T) {
	w := clustertest.Running(t, 3, 3, overUDPU)
	p, err := dryrun.ChangeConf(restarting(t, "nodelist.node[n1].ring0_addr", "10.0.1.1"), w.View(t))
	if err != nil || !p.StopsAll() || p.Steps[0].ID != "reach-0" {
		t.Errorf("%v", err)
	}
}

// What this corosync takes no notice of is not written, unless asked for.
func TestConfRefusesWhatAnotherReleaseHas(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	s := clustertest.SetPath(t, "totem.rrp_mode", "passive")
	_, err := dryrun.ChangeConf(s, w.View(t))
	if ps := problem.ProblemsOf(err); len(ps) != 1 || !strings.Contains(ps[0].Remedy.String(), "totem.link_mode") {
		t.Errorf("%v", err)
	}
	s.Force = true
	if _, err := dryrun.ChangeConf(s, w.View(t)); err != nil {
		t.Error(err)
	}
	p, err := dryrun.ChangeConf(restarting(t, "totem.rrp_mode", "active"), ringed(t, twoRings).View(t))
	if err != nil || !slices.ContainsFunc(p.Notes, func(p problem.Problem) bool { return strings.Contains(p.Message, "rrp_mode active") }) {
		t.Errorf("active, with corosync 2.4: %v", err)
	}
}

// A node that has left keeps its id also when the cluster has another name.
func TestARenameRemembersUsedIDs(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	for _, m := range w.Machines() {
		m.SetFile(node.JournalDir+"/ids", "prod\n7\n1\n")
	}
	rename := restarting(t, "totem.cluster_name", "renamed")
	fail := func(m string) {
		w.Machine(m).Fail = func(note node.Note, o op.Op) error {
			if note.Phase == node.Doing && o.Kind == op.KindStartUnit {
				return errors.New("it refuses to start")
			}
			return nil
		}
	}
	for _, name := range []string{"prod", "renamed"} {
		p, err := dryrun.ChangeConf(rename, w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		fail("n2")
		if name == "renamed" {
			w.Machine("n2").Fail = nil
		}
		if err := w.CarryOut(t, p); (err == nil) != (name == "renamed") {
			t.Fatal(err)
		}
		if ids := w.Machine("n1").Facts().IDs; ids.Cluster != name || ids.Highest != 7 {
			t.Errorf("remembered as %s: %+v", name, ids)
		}
	}
}

// Pacemaker that does not come back does not keep the rest from being taken back.
func TestConfIsTakenBackWherePacemakerStaysDown(t *testing.T) {
	for path, value := range map[string]string{"totem.cluster_name": "renamed", "totem.link_mode": "active"} {
		w := clustertest.Running(t, 3, 3, nil)
		w.Trouble = nil
		for _, m := range w.Machines() {
			if err := m.Pace(); err != nil {
				t.Fatal(err)
			}
		}
		p, err := dryrun.ChangeConf(restarting(t, path, value), w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		was := w.Machine("n3").Running()
		w.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
			if o.Unit == "pacemaker" && o.Kind != op.KindStopUnit {
				return errors.New("pacemaker is broken")
			}
			return nil
		}
		if said := clustertest.NotRestored(t, w.CarryOut(t, p)); !strings.HasPrefix(said, "n2: pacemaker is no longer running") {
			t.Fatalf("%s: %s", path, said)
		}
		for _, m := range w.Machines() {
			is := clustertest.Parsed(m.Running())
			if old := clustertest.Parsed(was); is.Totem.ClusterName != old.Totem.ClusterName || is.Totem.LinkMode != old.Totem.LinkMode {
				t.Errorf("%s: %s runs %+v", path, m.Name(), is.Totem)
			}
			if m.Active("pacemaker") != (m.Name() != "n2") {
				t.Errorf("%s: pacemaker on %s: %v", path, m.Name(), m.Active("pacemaker"))
			}
		}
	}
}

// A restart whose node does not come back leaves nothing open.
func TestARestartThatFailsIsOver(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	p, err := dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n2"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	w.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
		if o.Kind == op.KindStartUnit || o.Kind == op.KindStartUnitIfItRan {
			return errors.New("broken")
		}
		return nil
	}
	if said := clustertest.NotRestored(t, w.CarryOut(t, p)); !strings.HasSuffix(said, "clusterctl start n2") || len(w.Open()) > 0 {
		t.Errorf("%s; open on %v", said, w.Open())
	}
}

package planner_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// Nodes that are apart because their network is gone come back by the change that
// gives them other addresses, and the others keep quorum.
func TestALinkChangeBringsNodesBack(t *testing.T) {
	tests := []struct {
		name   string
		size   int
		apart  []string
		change planner.LinkChange
		plan   func(planner.LinkChange, *view.View) (*node.Plan, error)
	}{
		{"one node, by another network for all", 3, []string{"n2"}, planner.LinkChange{Network: clustertest.Network1}, dryrun.SetLink},
		{"two nodes at once", 5, []string{"n2", "n4"}, planner.LinkChange{Network: clustertest.Network1}, dryrun.SetLink},
		{"one node, by a second link", 3, []string{"n2"}, planner.LinkChange{Number: 1, Network: clustertest.Network1}, dryrun.AddLink},
		{"one of two", 2, []string{"n2"}, planner.LinkChange{Number: 1, Network: clustertest.Network1}, dryrun.AddLink},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, tt.size, tt.size, clustertest.OneLink)
			names := []string{"n1", "n2", "n3", "n4", "n5"}[:tt.size]
			w.WatchOnly(lists.Filter(names, func(n string) bool { return !slices.Contains(tt.apart, n) })...)
			w.Unplug(tt.apart...)
			p, err := tt.plan(tt.change, w.ViewWithoutQuorum())
			if err == nil {
				err = w.CarryOut(t, p)
			}
			if err != nil {
				t.Fatal(err)
			}
			w.SettledOn(t, names...)
		})
	}
}

// Where no node has quorum any more, a move to another network stops and starts all.
func TestALinkMovesWithoutQuorum(t *testing.T) {
	alone := func(w *clustertest.World) { w.Unplug("n1", "n2", "n3") }
	tests := []struct {
		name  string
		plant func(w *clustertest.World)
		udpu  bool
		stops bool // which is asked about
	}{
		{"each node is alone", alone, false, true},
		{"each node is alone, with udpu", alone, true, true},
		{"all are stopped", func(w *clustertest.World) {
			for _, m := range w.Machines() {
				m.Stop("corosync")
			}
			alone(w)
		}, false, false},
		{"one is stopped, the others are alone", func(w *clustertest.World) { w.Machine("n1").Stop("corosync"); alone(w) }, false, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			edit := clustertest.OneLink
			if tt.udpu {
				edit = overUDPU
			}
			w := clustertest.Running(t, 3, 3, edit)
			w.Trouble = nil // all lose quorum, before and by the change
			tt.plant(w)
			p, err := dryrun.SetLink(planner.LinkChange{Network: clustertest.Network1}, w.ViewWithoutQuorum())
			if err != nil {
				t.Fatal(err)
			}
			if p.StopsAll() != tt.stops {
				t.Errorf("the plan says that it stops all: %v", p.StopsAll())
			}
			w.RunToAgreement(t, p, nil)
			if got := w.Addresses(0); !slices.Equal(got, []string{"10.0.1.1", "10.0.1.2", "10.0.1.3"}) {
				t.Errorf("link 0 has the addresses %q", got)
			}
		})
	}
}

// A move that starts stopped nodes starts their services beside corosync, too.
func TestAMoveWithoutQuorumStartsCompanions(t *testing.T) {
	w := clustertest.Running(t, 3, 3, clustertest.OneLink)
	w.Trouble = nil
	for _, m := range w.Machines() {
		m.Enable("pacemaker")
		m.Stop("corosync")
	}
	w.Unplug("n1", "n2", "n3")
	p, err := dryrun.SetLink(planner.LinkChange{Network: clustertest.Network1}, w.ViewWithoutQuorum())
	if err == nil {
		err = w.CarryOut(t, p)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range w.Machines() {
		if !m.Active("pacemaker") {
			t.Errorf("pacemaker does not run on %s", m.Name())
		}
	}
}

// A move that fails leaves the nodes with their old files, apart as they were.
func TestAMoveWithoutQuorumIsTakenBack(t *testing.T) {
	w := clustertest.Running(t, 3, 3, clustertest.OneLink)
	w.Trouble = nil
	w.Unplug("n1", "n2", "n3")
	p, err := dryrun.SetLink(planner.LinkChange{Network: clustertest.Network1}, w.ViewWithoutQuorum())
	if err != nil {
		t.Fatal(err)
	}
	w.Machine("n2").Fail = func(note node.Note, o op.Op) error {
		if note.Phase == node.Doing && o.Kind == op.KindStartUnit {
			return errors.New("it does not start")
		}
		return nil
	}
	var undone *operation.UndoneError
	if err := w.CarryOut(t, p); !errors.As(err, &undone) {
		t.Fatalf("got %v, want that all is taken back", err)
	}
	for _, m := range w.Machines() {
		if !m.Active("corosync") || clustertest.Parsed(m.Running()).Nodes[0].Addrs[0] != "10.0.0.1" {
			t.Errorf("%s does not run as before:\n%s", m.Name(), m.Running())
		}
	}
}

// Two nodes have each other's address: both are given anew at once.
func TestTwoNodesSwapTheirAddresses(t *testing.T) {
	w := clustertest.Running(t, 5, 5, clustertest.OneLink)
	w.WatchOnly("n1", "n4", "n5")
	w.Unplug("n2", "n3")
	v := w.ViewWithoutQuorum()
	n2, n3 := v.Nodes[1].Facts, v.Nodes[2].Facts
	n2.Addrs, n3.Addrs = n3.Addrs, n2.Addrs
	swapped := map[string]string{"n2": "10.0.0.3", "n3": "10.0.0.2"}
	p, err := dryrun.SetLink(planner.LinkChange{Addrs: swapped}, v)
	if err != nil {
		t.Fatal(err)
	}
	last := clustertest.Reloaded(p)[reloads(p)-1]
	if last != "10.0.0.1 10.0.0.3 10.0.0.2 10.0.0.4 10.0.0.5" {
		t.Errorf("in the end link 0 has the addresses %s", last)
	}
	_, err = dryrun.SetLink(planner.LinkChange{Addrs: map[string]string{"n2": "10.0.0.3"}}, v)
	if want := "n3: link 0: address 10.0.0.3 is no longer assigned to this node; " +
		"Update the link to use the new addresses: " +
		"clusterctl link set 0 --address n2=10.0.0.3 --address " +
		"n3=10.0.0.2"; !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.String() == want }) {
		t.Errorf("one of them alone: got %v, want %s", err, want)
	}
}

// A link that one node's file does not have any more, since it was taken out by hand, is
// made equal again, and can be removed from all then.
func TestALinkThatOneNodeLacksIsMadeEqual(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil // it tells of the files that differ
	w.Change(t, "n2", clustertest.OneLink)
	_, err := dryrun.RemoveLink(planner.LinkChange{Number: 1}, w.View(t))
	if ps := problem.ProblemsOf(err); len(ps) != 1 || ps[0].Code != problem.CodeConfigDrift || !strings.Contains(ps[0].Remedy.String(), "conf sync") {
		t.Fatalf("got %v, want that the files differ", err)
	}
	p, err := dryrun.SyncConf(planner.SyncSpec{From: "n1"}, w.View(t), nil)
	w.RunToAgreement(t, p, err)
	p, err = dryrun.RemoveLink(planner.LinkChange{Number: 1}, w.View(t))
	w.RunToAgreement(t, p, err)
}

// A node that moves to a network of its own needs a route. Where all nodes are in that
// network, the warning says how they all move there.
func TestANodeThatMovesToAnotherNetworkAlone(t *testing.T) {
	w := clustertest.Running(t, 3, 3, clustertest.OneLink)
	p, err := dryrun.SetLink(planner.LinkChange{Addrs: map[string]string{"n2": "10.0.1.2"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	want := "n2: link 0: no other node uses an address in this node's network (10.0.1.0/24); " +
		"Make sure that there is a route between the networks. " +
		"Alternatively, move all nodes to this network: clusterctl link set 0 --network 10.0.1.0/24"
	if len(p.Notes) != 1 || p.Notes[0].String() != want {
		t.Errorf("got %v, want %s", p.Notes, want)
	}
}

func TestResourcesAreNotKeptOnNodesThatAreCutOff(t *testing.T) {
	for _, apart := range [][]string{{"n2"}, {"n1", "n2", "n3"}} {
		w := clustertest.Running(t, 3, 3, clustertest.OneLink)
		w.Trouble = nil // nodes lose quorum
		for _, m := range w.Machines() {
			if err := m.Pace(); err != nil {
				t.Fatal(err)
			}
		}
		if w.Unplug(apart...); len(apart) == 3 {
			w.Machine("n3").Crash()
		}
		_, err := dryrun.SetLink(planner.LinkChange{Network: clustertest.Network1, Restart: true, KeepResources: true}, w.ViewWithoutQuorum())
		if err == nil || !strings.Contains(err.Error(), "resources running while the cluster is partitioned") {
			t.Errorf("without %v: got %v", apart, err)
		}
	}
}

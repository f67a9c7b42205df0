package planner_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// withN3Stopped is a running cluster of three of which n3 was stopped.
func withN3Stopped(t *testing.T) *clustertest.World {
	t.Helper()
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	w.Machine("n3").Stop("corosync")
	return w
}

func TestStartBringsANodeBackAsAMember(t *testing.T) {
	w := withN3Stopped(t)
	p, err := dryrun.Start(planner.ServiceSpec{Nodes: []string{"n3"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
	again, err := dryrun.Start(planner.ServiceSpec{All: true}, w.View(t))
	if err != nil || len(again.Steps) > 0 {
		t.Errorf("once more: %v, %v", again, err)
	}
}

func TestStartRefusesANodeThatWouldDisturb(t *testing.T) {
	tests := []struct {
		name string
		edit func(*clustertest.World)
		code problem.Code
	}{
		{"its file is not the cluster's", func(w *clustertest.World) {
			w.Change(t, "n3", clustertest.SetPath(t, "totem.token", "7000").Edit)
		}, problem.CodeConfigDrift},
		{"its key is not the cluster's", func(w *clustertest.World) { w.Machine("n3").SetFile(node.KeyPath, "x") }, problem.CodeKeyDrift},
		{"all files are ahead of what runs", func(w *clustertest.World) {
			for _, b := range w.Machines() {
				b.SetFile(node.ConfPath, strings.Replace(b.File(node.ConfPath), "config_version: 1", "config_version: 2", 1))
			}
		}, problem.CodeConfigPending},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := withN3Stopped(t)
			tt.edit(w)
			_, err := dryrun.Start(planner.ServiceSpec{Nodes: []string{"n3"}}, w.View(t))
			if !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == tt.code }) {
				t.Errorf("no problem %s among:\n%v", tt.code, err)
			}
		})
	}
}

func TestStopIncludesANodeOnWhichCorosyncIsAboutToRestart(t *testing.T) {
	for state, wantStop := range map[string]bool{"active": true, "activating": true, "failed": false, "inactive": false} {
		v := withN3Stopped(t).View(t)
		v.Nodes[2].Facts.Units["corosync-qdevice"] = node.Unit{Loaded: true, Active: state}
		p, err := dryrun.Stop(planner.ServiceSpec{Nodes: []string{"n3"}}, v)
		if err != nil {
			t.Fatal(err)
		}
		if stops := slices.Contains(p.ChangedNodes(), "n3"); stops != wantStop {
			t.Errorf("corosync-qdevice is %s: the plan stops n3: %t", state, stops)
		}
	}
}

func TestAnOutdatedNodeThatKeepsRestartingIsStoppedForGood(t *testing.T) {
	w := withN3Stopped(t)
	clustertest.Replacing(w, "config_version: 1", "config_version: 2", "n1", "n2")
	w.Machine("n1").Reload()
	w.Settle()
	v := w.View(t)
	v.Nodes[2].Facts.Units["corosync-qdevice"] = node.Unit{Loaded: true, Active: "activating"}
	if ps := status.New(v).Problems; len(ps) == 0 || !slices.Equal(ps[0].Remedy.Lines(), []string{"clusterctl start n3"}) {
		t.Errorf("status: %v", ps)
	}
	back, err := planner.StartConnected(t.Context(), planner.ServiceSpec{Nodes: []string{"n3"}}, v, nil)
	if err != nil || !op.Means(op.StopsCorosync, back.Steps[0].Do.Ops...) {
		t.Errorf("start does not stop n3 first: %v", err)
	}

	p, err := dryrun.Stop(planner.ServiceSpec{All: true}, v)
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Steps[0].Undo[0].Nodes; !slices.Equal(got, []string{"n1", "n2"}) {
		t.Errorf("an undo starts corosync on %v", got)
	}
}

func TestStopKeepsQuorum(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	_, err := dryrun.Stop(planner.ServiceSpec{Nodes: []string{"n2", "n3"}}, w.View(t))
	want := "without n2 and n3, the cluster would lose quorum (1 of 3 votes left, 2 required); Stop fewer nodes at a time. " +
		"Alternatively, stop the whole cluster: clusterctl stop --all"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	p, err := dryrun.Stop(planner.ServiceSpec{Nodes: []string{"3"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	if w.Machine("n3").Active("corosync") || !w.Machine("n3").Enabled("corosync") {
		t.Error("n3 is not stopped, or would not start at boot")
	}
}

// With --all a node that is dead is left out; by name it is an error.
func TestAllLeavesTheDeadOut(t *testing.T) {
	plans := map[string]func(planner.ServiceSpec, *view.View) (*node.Plan, error){"start": dryrun.Start, "stop": dryrun.Stop}
	for verb, plan := range plans {
		w := clustertest.Running(t, 3, 3, nil)
		w.Die("n3")
		p, err := plan(planner.ServiceSpec{All: true}, w.View(t))
		if err != nil {
			t.Errorf("%s --all: %v", verb, err)
			continue
		}
		if !slices.ContainsFunc(p.Notes, func(n problem.Problem) bool { return n.Node == "n3" && n.Severity() == problem.Warning }) {
			t.Errorf("%s --all does not warn of n3: %v", verb, p.Notes)
		}
		if _, err := plan(planner.ServiceSpec{Nodes: []string{"n3"}}, w.View(t)); err == nil {
			t.Errorf("%s n3 is planned, although it is dead", verb)
		}
	}
}

// down is a cluster of which no node runs, as after a power cut; corosync does not
// start on some.
func down(t *testing.T, size int, broken ...string) (*clustertest.World, *view.View) {
	t.Helper()
	w := clustertest.Running(t, size, size, nil)
	w.Trouble = nil
	v := w.View(t)
	for i := range v.Nodes {
		m := w.Machine(v.Nodes[i].Name)
		m.Stop("corosync")
		if slices.Contains(broken, m.Name()) {
			m.Fail = func(_ node.Note, o op.Op) error {
				if o.Kind == op.KindStartUnit {
					return errors.New("no such device")
				}
				return nil
			}
		}
	}
	w.Settle()
	for i := range v.Nodes {
		v.Nodes[i].Facts = w.Machine(v.Nodes[i].Name).Facts()
	}
	return w, v
}

// One node that does not come up keeps no other down, and is named.
func TestAColdStartBringsUpWhatItCan(t *testing.T) {
	tests := map[string]struct {
		size      int
		broken    []string
		says, not string
	}{
		"all come up":  {3, nil, "", ""},
		"one does not": {3, []string{"n3"}, "n3: check that the started nodes have joined: no such device", "n1"},
		"too few for quorum": {5, []string{"n2", "n3", "n5"},
			"not quorate: 2 of 5 votes present, 3 required; missing nodes: n2, n3 and n5; Start the other nodes as well. " +
				"Alternatively, but only if you are certain that they are down, continue without them: clusterctl -H n1 expected 2",
			"such device"},
		"none does":                   {3, []string{"n1", "n2", "n3"}, "no such device", "quorate"},
		"the only one that has to be": {1, nil, "", ""},
	}
	for name, tt := range tests {
		clustertest.InBubble(t, name, func(t *testing.T) {
			w, v := down(t, tt.size, tt.broken...)
			p, err := dryrun.Start(planner.ServiceSpec{All: true}, v)
			if err != nil {
				t.Fatal(err)
			}
			err = w.CarryOut(t, p)
			text := ""
			if err != nil {
				text = problem.ProblemsOf(err).Error()
				if operation.CommitPointOf(err) == "" {
					t.Errorf("it does not say that what was started stands: %v", err)
				}
			}
			if !strings.Contains(text, tt.says) || (tt.says == "") != (text == "") || tt.not != "" && strings.Contains(text, tt.not) {
				t.Errorf("want %q, and nothing of %q, got %q", tt.says, tt.not, text)
			}
			for _, m := range w.Machines() {
				if m.Active("corosync") == slices.Contains(tt.broken, m.Name()) {
					t.Errorf("%s: corosync runs: %t", m.Name(), m.Active("corosync"))
				}
			}
			if open := w.Open(); len(open) > 0 {
				t.Errorf("the operation is open on %q", open)
			}
		})
	}
}

func TestAColdStartSaysWhatIsMissingBeforehand(t *testing.T) {
	_, v := down(t, 5)
	for i := range v.Nodes[2:] {
		v.Nodes[2+i].Facts, v.Nodes[2+i].Err = nil, errors.New("no route")
	}
	p, err := dryrun.Start(planner.ServiceSpec{All: true}, v)
	const want = "the cluster will not be quorate (2 of 5 votes, 3 required); missing nodes: n3, n4 and n5; " +
		"Start the other nodes as well. " +
		"Alternatively, but only if you are certain that they are down, continue without them: clusterctl -H n1 expected 2"
	if err != nil || !strings.Contains(p.Notes.Error(), want) {
		t.Errorf("want %q, got %v, %v", want, err, p)
	}
}

// The rules that an admin chose hold at every size.
func TestGrowingAndShrinkingUnderOtherRules(t *testing.T) {
	set := func(keys ...string) func(*corosyncconf.File) error {
		return func(f *corosyncconf.File) error {
			q := f.Root().Section("quorum")
			q.Unset("two_node")
			for i := 0; i < len(keys); i += 2 {
				if err := q.Set(keys[i], keys[i+1]); err != nil {
					return err
				}
			}
			return nil
		}
	}
	tests := []struct {
		name     string
		from, to int
		edit     func(*corosyncconf.File) error
	}{
		{"last_man_standing, 4 to 6", 4, 6, set("last_man_standing", "1")},
		{"last_man_standing, 6 to 4", 6, 4, set("last_man_standing", "1")},
		{"last_man_standing, 6 to 3", 6, 3, set("last_man_standing", "1")},
		{"last_man_standing, 8 to 3", 8, 3, set("last_man_standing", "1")},
		{"last_man_standing, 4 to 2", 4, 2, set("last_man_standing", "1")},
		{"expected_votes written out, 3 to 5", 3, 5, set("expected_votes", "3")},
		{"expected_votes written out, 5 to 3", 5, 3, set("expected_votes", "5")},
		{"no two_node, 2 to 1", 2, 1, set()},
		{"no two_node, 2 to 3", 2, 3, set()},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, tt.from, max(tt.from, tt.to), tt.edit)
			var p *node.Plan
			var err error
			if tt.to > tt.from {
				p, err = w.PlanAdd(t, clustertest.NodeNames(tt.from+1, tt.to)...)
			} else {
				p, err = dryrun.Delete(planner.DeleteSpec{Nodes: clustertest.NodeNames(tt.to+1, tt.from)}, w.View(t))
			}
			if err != nil {
				t.Fatal(err)
			}
			if err := w.CarryOut(t, p); err != nil {
				t.Fatal(err)
			}
			w.SettledOn(t, clustertest.NodeNames(1, tt.to)...)
			conf := clustertest.Parsed(w.Machine("n1").File(node.ConfPath))
			if got := conf.ExpectedVotes(); got != tt.to {
				t.Errorf("expected votes are %d, want %d", got, tt.to)
			}
		})
	}
}

func TestARestartNamesTheStoppedNodesThatItLeavesOut(t *testing.T) {
	w := clustertest.Running(t, 5, 5, nil)
	w.Machine("n4").Stop("corosync")
	w.Settle()

	p, err := dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n3", "n4"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	if notes := p.Notes.Error(); !strings.Contains(notes, "n4: skipping this node: corosync is not running") {
		t.Errorf("notes: %s", notes)
	}
}

func TestRemovingADeadNodeLowersExpectedVotes(t *testing.T) {
	w := clustertest.Running(t, 4, 4, func(f *corosyncconf.File) error {
		return f.Root().Section("quorum").Set("expected_votes", "4")
	})
	w.Lose("n4")

	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4"}, Offline: true}, w.View(t))
	w.MustRun(t, p, err)

	if got := clustertest.Parsed(w.Machine("n1").File(node.ConfPath)).Quorum.ExpectedVotes; got != 3 {
		t.Errorf("expected_votes is %d, want 3", got)
	}
}

// After a power cut corosync starts by itself on the nodes that are back. That there is
// nothing to start does not mean that all is well.
func TestStartSaysThatWhatRunsIsNotQuorate(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	v := w.View(t)
	w.Die("n2")
	w.Die("n3")
	w.Settle()
	for i := range v.Nodes {
		v.Nodes[i].Facts = nil
	}
	v.Nodes[0].Facts = w.Machine("n1").Facts()
	p, err := dryrun.Start(planner.ServiceSpec{All: true}, v)
	if err != nil || len(p.Steps) > 0 {
		t.Fatalf("%v, %v", p, err)
	}
	if text := p.Notes.Error(); !strings.Contains(text, "the cluster is not quorate (1 of 3 votes present); missing nodes: n2 and n3") ||
		!strings.Contains(text, "clusterctl -H n1 expected 1") {
		t.Errorf("it says: %s", text)
	}
}

func TestExpectedHoldsToCorosyncsLimits(t *testing.T) {
	tests := []struct {
		votes int
		want  string // of the refusal
	}{
		{2, "cannot set expected votes to 2: the partition with n1, n2 and n3 already has 3 votes; Use a value of 3 or higher."},
		{6, "cannot set expected votes to 6: the partition with n1, n2 and n3 has only 3 votes and would lose quorum; " +
			"Use a value from 3 to 5."},
		{5, ""},
	}
	for _, tt := range tests {
		w := clustertest.Running(t, 3, 3, nil)
		p, err := dryrun.Expected(tt.votes, w.View(t))
		if tt.want != "" {
			if err == nil || err.Error() != tt.want {
				t.Errorf("expected %d: got %v, want %s", tt.votes, err, tt.want)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(node.QuorumPoint{Votes: 3, Expected: 5, Quorum: 3}, p.Quorum.After); diff != "" {
			t.Errorf("after (-want +got):\n%s", diff)
		}
		if !slices.ContainsFunc(p.Notes, func(n problem.Problem) bool {
			return strings.Contains(n.Message,
				"temporary: the expected votes will revert")
		}) {
			t.Errorf("it does not say how long it lasts: %v", p.Notes)
		}
	}
}

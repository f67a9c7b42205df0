package doctor_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/quorum"
	"clusterctl/test/clustertest"
)

func noArbiter(context.Context, node.PlanNode) (*node.Arbiter, error) {
	return nil, errors.New("no route")
}

// repairOf returns the commands of the repair, without its alternatives, and the code of the first cause.
func repairOf(t *testing.T, w *clustertest.World, v *view.View) (commands []string, first problem.Code) {
	t.Helper()
	causes := doctor.Investigate(t.Context(), v, w.Nodes(), noArbiter)
	t.Log(clustertest.Describe(doctor.ForOutput(causes, nil)))
	repair := doctor.PlanRepair(t.Context(), v, w.Nodes(), causes).Steps()
	t.Log(repair)
	for _, command := range repair.FirstWay().Commands() {
		commands = append(commands, cmp.Or(command.Script(), strings.Join(command.ToolArgs(), " ")))
	}
	return commands, causes[0].Code
}

// moveAndRestart moves link 0 to another network in all files, and restarts corosync on some nodes.
func moveAndRestart(t *testing.T, w *clustertest.World, restarted ...string) *view.View {
	t.Helper()
	w.Trouble = nil
	clustertest.Replacing(w, "config_version: ", "config_version: 7", "n1", "n2", "n3")
	for _, address := range w.Addresses(0) {
		clustertest.Replacing(w, address, strings.Replace(address, "10.0.0.", "10.0.2.", 1), "n1", "n2", "n3")
	}
	for _, name := range restarted {
		w.Machine(name).Stop("corosync")
		if err := w.Machine(name).Start("corosync"); err != nil {
			t.Fatal(err)
		}
	}
	w.Settle()

	v := w.ExaminedView(t)
	for _, f := range v.ReachedFacts() {
		f.Symptoms.Interfaces[0].Addrs = append(f.Symptoms.Interfaces[0].Addrs, f.Addrs[3])
	}
	return v
}

// runsWithName makes a node's corosync show a cluster name. With knet, it stays a member whatever that is.
func runsWithName(n *view.Node, name string) {
	n.Facts.Runtime.Cmap["totem.cluster_name"] = quorum.Value{Type: "str", Text: name}
}

func wantRepair(t *testing.T, w *clustertest.World, v *view.View, want ...string) {
	t.Helper()
	if got, first := repairOf(t, w, v); first != problem.CodeConfigPending || !slices.Equal(got, want) {
		t.Errorf("got %s and %q, want %q", first, got, want)
	}
}

func TestTheLastNodeIsRestartedWithAnEdit(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	wantRepair(t, w, moveAndRestart(t, w, "n1", "n2"), "stop n3", "start n3")
}

func TestProxmoxVEIsRestartedAsAWholeWithAnEdit(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	v := moveAndRestart(t, w, "n1")
	for _, n := range v.Nodes { // the edit was made in /etc/pve
		n.Facts.PVE.Conf.Hash, n.Facts.PVE.Version = n.Facts.Conf.Hash, v.Conf.ConfigVersion()
	}
	wantRepair(t, w, v, "stop --all", "start --all")
}

func TestAnEditIsTakenBackWhereResourcesRun(t *testing.T) {
	w := clustertest.WithPacemaker(t, 2, 2)
	if err := w.Device("ffsplit", "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	clustertest.Replacing(w, "cluster_name: prod", "cluster_name: shop", "n1", "n2")
	v := w.ExaminedView(t)
	runsWithName(v.Node("n2"), "shop")
	for _, n := range v.Nodes {
		n.Facts.Runtime.Quorum.Members[1].Qdevice = "A,NV,NMW"
	}
	wantRepair(t, w, v, "conf set totem.cluster_name prod --restart --keep-resources")
}

// With certificates for both names, the arbiter would give its vote to each node.
func TestACertificateIsRenewedOnlyWhenNoNodeRunsWithItsName(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	clustertest.Replacing(w, "cluster_name: prod", "cluster_name: shop", "n1", "n2")
	v := w.ExaminedView(t)
	for i, want := range []string{"valid", "invalid"} {
		runsWithName(&v.Nodes[i], "shop")
		got := status.DeviceOnNode(v, v.Node("n1"), &node.DeviceMember{Certificate: "prod", Valid: true}, nil)
		if got.Certificate != want {
			t.Errorf("after the restart of %s, the certificate is %s, want %s", v.Nodes[i].Name, got.Certificate, want)
		}
	}
}

// A reload would leave Pacemaker with the wrong name.
func TestANodeThatRunsUnderAnotherNameIsRestarted(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 3)
	clustertest.Replacing(w, "name: n2", "name: renamed", "n2")
	v := w.ExaminedView(t)
	f := v.Node("n2").Facts
	f.Pacemaker = &crm.State{}
	f.Runtime.Cmap["nodelist.local_node_pos"] = quorum.Value{Type: "u32", Text: "1"}
	f.Runtime.Cmap["nodelist.node.1.name"] = quorum.Value{Type: "str", Text: "renamed"}

	if got, _ := repairOf(t, w, v); !slices.Equal(got, []string{"doctor --fix"}) {
		t.Errorf("got %q", got)
	}
	if _, err := planner.Stop(planner.ServiceSpec{Nodes: []string{"n2"}}, v); !problem.ProblemsOf(err).HasCode(problem.CodePacemaker, "n2") {
		t.Errorf("stop would wait in vain: %v", err)
	}
	_, err := planner.Start(planner.ServiceSpec{Nodes: []string{"n2"}, Wait: true}, v)
	if !problem.ProblemsOf(err).HasCode(problem.CodePacemaker, "n2") {
		t.Errorf("start --wait would wait in vain: %v", err)
	}
}

// strayWithOtherKey returns a cluster in which one node runs alone with an idle Pacemaker, and has just formed its membership again.
func strayWithOtherKey(t *testing.T, id string) (*clustertest.World, *view.View) {
	t.Helper()
	w := clustertest.WithPacemaker(t, 3, 3)
	w.Trouble = nil
	name := "n" + id
	stray := w.Machine(name)
	stray.Stop("pacemaker")
	stray.Stop("corosync")
	stray.SetFile(node.KeyPath, strings.Repeat("k", 256))
	if err := errors.Join(stray.Start("corosync"), stray.Start("pacemaker")); err != nil {
		t.Fatal(err)
	}
	w.Settle()
	v := w.ExaminedView(t)
	f := v.Node(name).Facts
	f.Pacemaker = &crm.State{DC: name, Nodes: []crm.Node{{Name: name, ID: id, Type: "member", Online: true}}}
	f.Symptoms.Log = []node.LogLine{{At: f.Clock, Text: "[TOTEM ] A new membership (3.7f) was formed. Members"}}
	return w, v
}

// nextFix returns what doctor --fix would do first, and the id of its first step. Both are empty if it does nothing.
func nextFix(t *testing.T, w *clustertest.World, v *view.View) (key, step string) {
	t.Helper()
	causes := doctor.Investigate(t.Context(), v, w.Nodes(), noArbiter)
	for _, next := range doctor.ForOutput(doctor.PlanRepair(t.Context(), v, w.Nodes(), causes).Fixes(v, causes), nil) {
		if plan, err := doctor.PlanFix(t.Context(), &next, v, w.Nodes()); err == nil && len(plan.Steps) > 0 {
			return doctor.FixKey(next), plan.Steps[0].ID
		}
	}
	return "", ""
}

func TestAStrayIsKilledOnlyIfItIsIdleAndItsStopCouldHang(t *testing.T) {
	const killed, stopped, getsKey, leftToAPerson = "kill", "pacemaker", "key", "" // the ids of first steps
	db := crm.Resource{ID: "db", Agent: "ocf:heartbeat:pgsql", Role: "Stopped"}
	for _, tt := range []struct {
		name   string
		change func(stray, member *node.Facts)
		want   string
	}{
		{"it keeps forming memberships", func(_, _ *node.Facts) {}, killed},
		{"it has no DC", func(f, _ *node.Facts) { f.Pacemaker.DC, f.Symptoms.Log = "", nil }, killed},
		{"the cluster is in maintenance", func(f, _ *node.Facts) { f.Pacemaker.Maintenance = true }, killed},
		{"a resource is unmanaged", func(f, _ *node.Facts) { f.Pacemaker.Resources = []crm.Resource{db} }, killed},
		{"its membership has changed", func(f, _ *node.Facts) { f.Symptoms.Log[0].Text += " joined: 3" }, stopped},
		{"its membership is old", func(f, _ *node.Facts) { f.Symptoms.Log[0].At = f.Clock.Add(-time.Hour) }, stopped},
		{"it uses dlm", func(f, _ *node.Facts) { f.DLM = true }, getsKey},
		{"it runs sbd", func(f, _ *node.Facts) { f.Units["sbd"] = f.Units["corosync"] }, leftToAPerson},
		{"it runs sbd, and has no DC", func(f, _ *node.Facts) {
			f.Units["sbd"], f.Pacemaker.DC, f.Symptoms.Log = f.Units["corosync"], "", nil
		}, leftToAPerson},
		{"it needs no quorum", func(f, _ *node.Facts) { f.Pacemaker.ActsWithoutQuorum = true }, leftToAPerson},
		{"its Pacemaker is shutting down", func(f, _ *node.Facts) {
			f.Pacemaker, f.Units["pacemaker"] = nil, node.Unit{Loaded: true, Active: "deactivating"}
		}, leftToAPerson},
		{"a member lists a resource on it", func(_, f *node.Facts) {
			running := db
			running.Role, running.Nodes, running.Managed = "Started", []string{"n3"}, true
			f.Pacemaker = &crm.State{
				DC: "n1", Resources: []crm.Resource{running},
				Nodes: []crm.Node{{Name: "n1", ID: "1", Type: "member", Online: true}, {Name: "n3", ID: "3", Type: "member"}},
			}
		}, leftToAPerson},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, v := strayWithOtherKey(t, "3")
			tt.change(v.Node("n3").Facts, v.Node("n1").Facts)
			if _, step := nextFix(t, w, v); step != tt.want {
				t.Errorf("the first step is %q, want %q", step, tt.want)
			}
			if commands, _ := repairOf(t, w, v); tt.want == leftToAPerson && !slices.Contains(commands, "stop n3") {
				t.Errorf("the repair is %q", commands)
			}
		})
	}
}

// doctor --fix tries each key once, so a step that has the key of an earlier one would be left out.
func TestTheStepsOfOneCauseHaveTheirOwnKeys(t *testing.T) {
	w, v := strayWithOtherKey(t, "3")
	killOfOne, _ := nextFix(t, w, v)

	w, v = strayWithOtherKey(t, "2")
	if killOfAnother, step := nextFix(t, w, v); step != "kill" || killOfAnother == killOfOne {
		t.Errorf("the kills of two nodes have the keys %q and %q", killOfOne, killOfAnother)
	}
}

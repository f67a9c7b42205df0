package planner_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/clustertest"
)

var destroyProd = planner.DestroySpec{Name: "prod"}

// destroyFrom destroys the cluster of a node, or only plans that.
func destroyFrom(t *testing.T, w *clustertest.World, seed string, s planner.DestroySpec, isApproved bool) (*cluster.Removal, error) {
	t.Helper()
	w.Trouble = nil // quorum ends
	c := cluster.Client{
		Connector: &connect.Connector{Connect: w.Admin.Connect},
		Approve:   func(context.Context, *cluster.Task) (bool, error) { return isApproved, nil },
	}
	return c.Destroy(t.Context(), []node.PlanNode{{Name: seed, Addresses: []string{seed}}}, s)
}

func mustDestroy(t *testing.T, w *clustertest.World, seed string, s planner.DestroySpec, want ...string) *cluster.Removal {
	t.Helper()
	r, err := destroyFrom(t, w, seed, s, true)
	if err != nil || !slices.Equal(r.Nodes, want) {
		t.Fatalf("destroyed on %v, want %v: %v", r.Nodes, want, err)
	}
	for _, name := range want {
		wantAside(t, w, name, node.ConfPath, node.KeyPath)
		for _, unit := range []string{"corosync", "pacemaker"} {
			if m := w.Machine(name); m.Active(unit) || m.Enabled(unit) {
				t.Errorf("%s runs on %s, or would at boot", unit, name)
			}
		}
	}
	return r
}

func wantAside(t *testing.T, w *clustertest.World, name string, paths ...string) {
	t.Helper()
	for _, path := range paths {
		if m := w.Machine(name); m.File(path) != "" || m.File(path+".bak") == "" {
			t.Errorf("%s of %s is not set aside", path, name)
		}
	}
}

func TestDestroyStopsPacemakerEverywhereFirst(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 3)
	for _, m := range w.Machines() {
		m.SetFile("/etc/pacemaker/authkey", "secret")
		m.SetFile("/var/lib/corosync/ringid_"+m.Name()[1:], "7")
	}
	r := mustDestroy(t, w, "n1", destroyProd, "n1", "n2", "n3")
	firstStop := func(unit string) int {
		return slices.IndexFunc(r.Plan.Steps, func(s node.Step) bool {
			return slices.ContainsFunc(s.Do.Ops, func(o op.Op) bool { return o.Kind == op.KindStopUnit && o.Unit == unit })
		})
	}
	if i := firstStop("pacemaker"); i >= firstStop("corosync") || len(r.Plan.Steps[i].Do.Nodes) != 3 {
		t.Errorf("steps: %+v", r.Plan.Steps)
	}
	for _, name := range r.Nodes {
		wantAside(t, w, name, node.CIBPath, "/var/lib/corosync/ringid_"+name[1:])
	}
}

func TestDestroyCanBeUndoneUntilItsLastStep(t *testing.T) {
	for _, step := range []string{"pacemaker", "stop", "destroy"} {
		t.Run(step, func(t *testing.T) {
			w := clustertest.WithPacemaker(t, 3, 3)
			before := w.State()
			r, err := destroyFrom(t, w, "n1", destroyProd, false)
			if err != nil {
				t.Fatal(err)
			}
			clustertest.KillAtStep(t, w, r.Plan, "n3", step)
			if err := w.Undo(t); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(before, w.State()); diff != "" {
				t.Errorf("(-before +after):\n%s", diff)
			}
			w.SettledOn(t, "n1", "n2", "n3")
		})
	}
}

func TestDestroyNeedsNoRunningCluster(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Lose("n1", "n2", "n3")
	w.Mend()
	mustDestroy(t, w, "n1", destroyProd, "n1", "n2", "n3")
}

func TestDestroyCleansUpADeadNodeLater(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Lose("n3")
	offline := planner.DestroySpec{Name: "prod", Offline: true}
	r := mustDestroy(t, w, "n1", offline, "n1", "n2")
	if !strings.HasSuffix(r.LeftToDo[0].String(), "clusterctl -H n3 destroy prod --offline") {
		t.Errorf("left to do: %q", r.LeftToDo)
	}
	w.Machine("n3").Deaf = false
	w.Machine("n1").SetFile(node.KeyPath, "a key for another use")
	mustDestroy(t, w, "n3", offline, "n3")
	if w.Machine("n1").File(node.KeyPath) == "" {
		t.Error("n1 was changed, although it had left")
	}
}

func TestDestroyRefuses(t *testing.T) {
	tests := []struct {
		name    string
		spec    planner.DestroySpec
		arrange func(*clustertest.World)
		want    string
	}{
		{"another name", planner.DestroySpec{Name: "Prod"}, func(*clustertest.World) {}, `is named "prod", not "Prod"`},
		{"no name", planner.DestroySpec{}, func(*clustertest.World) {}, `is named "prod", not ""`},
		{"a dead node", destroyProd, func(w *clustertest.World) { w.Lose("n3") },
			"has failed permanently, skip it: clusterctl destroy prod --offline"},
		{
			"to skip a member", planner.DestroySpec{Name: "prod", Offline: true},
			func(w *clustertest.World) { w.Machine("n3").Deaf = true },
			"may still be running: the other nodes see it as a member; If the node has only just gone down",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			tt.arrange(w)
			before := w.State()
			if _, err := destroyFrom(t, w, "n1", tt.spec, true); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
			if diff := cmp.Diff(before, w.State()); diff != "" {
				t.Errorf("(-before +after):\n%s", diff)
			}
		})
	}
}

func TestDestroyOnProxmoxVE(t *testing.T) {
	w := clustertest.WithHAGuests(t)
	w.Machine("n1").SetShared("storage.cfg", "dir: local\n\tpath /var/lib/vz\n\nnfs: isos\n\tserver 10.9.9.9\n")
	r := mustDestroy(t, w, "n1", destroyProd, "n1", "n2", "n3")
	for _, m := range w.Machines() {
		if !strings.Contains(m.Shared("storage.cfg"), "nfs: isos\n\tdisable") {
			t.Errorf("%s: the shared storage is enabled", m.Name())
		}
		if m.Published() != "" || !m.Active("pve-cluster") || m.Armed() || m.Active("pve-ha-crm") || m.Enabled("pve-ha-lrm") {
			t.Errorf("%s: pmxcfs is not on its own, or HA is not off", m.Name())
		}
	}
	if !slices.Equal(r.LeftToDo[0].Lines(), []string{"pvesm set isos --disable 0"}) {
		t.Errorf("left to do: %q", r.LeftToDo)
	}
}

// Proxmox VE leaves a guest to HA unless its resource is ignored. A single node has nothing else to set aside.
func TestDestroyTakesTheGuestsOfASingleNodeFromHA(t *testing.T) {
	for state, want := range map[string]bool{"started": true, "disabled": true, "ignored": false} {
		w := clustertest.WithPVE(t, 1, 1)
		w.Machine("n1").SetShared("nodes/n1/qemu-server/100.conf", "memory: 32\n")
		w.Machine("n1").SetShared("ha/resources.cfg", "vm: 100\n\tstate "+state+"\n")
		r := mustDestroy(t, w, "n1", destroyProd, "n1")
		if got := slices.ContainsFunc(r.Plan.Steps, func(s node.Step) bool { return s.ID == "own-guests" }); got != want {
			t.Errorf("%s: the step is planned: %v, want %v", state, got, want)
		}
	}
}

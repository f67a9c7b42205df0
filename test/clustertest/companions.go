package clustertest

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest/dryrun"
)

// WithHAGuests is a cluster of Proxmox VE in which HA has guests on every node.
func WithHAGuests(t *testing.T) *World {
	w := WithPVE(t, 3, 3)
	for _, m := range w.Machines() {
		m.Guard()
	}
	return w
}

// StopsAll and RestartsEach are changes of corosync.conf that take a restart.
var (
	StopsAll = planner.ConfSpec{
		What: "set totem.netmtu", Restart: true, Edit: func(f *corosyncconf.File) error { return f.Root().Section("totem").Set("netmtu", "1400") },
	}
	RestartsEach = planner.ConfSpec{
		What: "set quorum.wait_for_all", Restart: true, Edit: func(f *corosyncconf.File) error {
			return f.Root().Section("quorum").Set("wait_for_all", "1")
		},
	}
)

var HAPlans = map[string]func(*view.View) (*node.Plan, error){
	"stop": func(v *view.View) (*node.Plan, error) {
		return dryrun.Stop(planner.ServiceSpec{Nodes: []string{"n3"}}, v)
	},
	"stop --all": func(v *view.View) (*node.Plan, error) {
		return dryrun.Stop(planner.ServiceSpec{All: true}, v)
	},
	"restart --all": func(v *view.View) (*node.Plan, error) {
		return dryrun.Restart(planner.ServiceSpec{All: true}, v)
	},
	"a change that stops all":        func(v *view.View) (*node.Plan, error) { return dryrun.ChangeConf(StopsAll, v) },
	"a change that restarts in turn": func(v *view.View) (*node.Plan, error) { return dryrun.ChangeConf(RestartsEach, v) },
	"delnode": func(v *view.View) (*node.Plan, error) {
		return dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}}, v)
	},
	"separate": func(v *view.View) (*node.Plan, error) { return dryrun.Separate("n3", v) },
}

// WithPacemaker is a world of n machines, all with pacemaker, the first m of which are
// a cluster. The others run by themselves, as Debian has them run.
func WithPacemaker(t *testing.T, m, n int) *World {
	t.Helper()
	w := Running(t, m, n, nil)
	for i, b := range w.Machines() {
		if i >= m {
			b.SetFile(node.ConfPath, DebianDefault)
			b.Enable("corosync")
		}
		if err := b.Pace(); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

// KnownEverywhere checks whom pacemaker knows on each of these machines.
func (w *World) KnownEverywhere(t *testing.T, want []uint32, names ...string) {
	t.Helper()
	for _, name := range names {
		if diff := cmp.Diff(want, w.Machine(name).Peers()); diff != "" {
			t.Errorf("whom pacemaker on %s knows (-want +got):\n%s", name, diff)
		}
	}
}

// WithPVE is a running cluster of Proxmox VE: m nodes of n.
func WithPVE(t testing.TB, m, n int) *World {
	t.Helper()
	names := NodeNames(1, n)
	w := NewWorld(names...)
	for _, machine := range w.Machines() {
		machine.Virtualize()
	}
	var facts []*node.Facts
	for i := range m {
		facts = append(facts, Machine(i+1))
		facts[i].PVE = &node.PVE{Mounted: true, Writable: true}
	}
	if err := w.Form(string(NewConf(t, PlanOf(t, Request(names[:m]...), facts)).Bytes()), string(Key), names[:m]...); err != nil {
		t.Fatal(err)
	}
	w.Trouble = func(trouble string) { t.Errorf("quorum: %s", trouble) }
	return w
}

// MustRun carries a plan out.
func (w *World) MustRun(t *testing.T, p *node.Plan, err error) {
	t.Helper()
	if err == nil {
		err = w.CarryOut(t, p)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Published checks that /etc/pve has everywhere what the nodes run, and that Proxmox
// VE's own tools lose nothing of it.
func (w *World) Published(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		if m := w.Machine(name); m.Published() != m.Running() || m.File(node.ConfPath) != m.Running() {
			t.Errorf("%s runs\n%sand its /etc/pve has\n%s", name, m.Running(), m.Published())
		}
		f, _ := corosyncconf.Parse(name, []byte(w.Machine(name).Published()))
		target := corosyncconf.Target{PVE: true}
		if w.Machine(name).Facts().Corosync.Major == 2 {
			target.Release = corosyncconf.V24
		}
		for _, found := range f.Check(target) {
			if found.Code.PVE() && found.Code != corosyncconf.CodePVEName { // as old files have it
				t.Errorf("%s: %+v", name, found)
			}
		}
	}
}

package pacemaker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// withResources is a cluster of three with fencing, whose DC is n1, and with app on n3. edit changes
// the facts of each node.
func withResources(t *testing.T, edit func(*node.Facts)) *view.View {
	v := clustertest.WithPacemaker(t, 3, 3).View(t)
	for _, n := range v.Nodes {
		n.Facts.Pacemaker, n.Facts.Fencing = threeWithApp(), node.FencingOn
		edit(n.Facts)
	}
	return v
}

func threeWithApp() *crm.State {
	s := &crm.State{DC: "n1", Fencing: true, Resources: []crm.Resource{
		{ID: "app", Agent: "ocf:pacemaker:Dummy", Nodes: []string{"n3"}, Managed: true},
		{ID: "fence", Agent: "stonith:fence_note", Nodes: []string{"n1"}, Managed: true},
	}}
	for id := 1; id <= 3; id++ {
		s.Nodes = append(s.Nodes, crm.Node{Name: fmt.Sprint("n", id), ID: fmt.Sprint(id), Online: true})
	}
	return s
}

func runSBD(f *node.Facts) {
	f.Units["sbd"] = node.Unit{Loaded: true, Active: "active", Enabled: true}
}

func runDLM(f *node.Facts) {
	if f.Node == "n3" {
		f.DLM, f.Pacemaker.Resources[0].Agent = true, "ocf:pacemaker:controld"
	}
}

func TestARollingRestartWaitsAndTakesTheDCLast(t *testing.T) {
	p, err := dryrun.Restart(planner.ServiceSpec{All: true}, withResources(t, runSBD))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range p.Steps {
		if o := s.Do.Ops[0]; o.Kind == op.KindAwaitIdle && !s.Do.One || o == op.StopUnit("pacemaker") {
			got = append(got, fmt.Sprint(o.Kind, s.Do.Nodes))
		}
	}
	if want := "stop[n2] idle[n2] stop[n3] idle[n3] stop[n1] idle[n1]"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestOnlyUnsafeStopsAreRefused(t *testing.T) {
	unmanage := func(f *node.Facts) { f.Pacemaker.Resources[0].Managed = false }
	block := func(f *node.Facts) { f.Pacemaker.Resources[0].Blocked, f.Pacemaker.Resources[0].Failed = true, true }
	tests := []struct {
		name    string
		edit    func(*node.Facts)
		refused string
	}{
		{"fencing", func(*node.Facts) {}, ""},
		{"sbd", func(f *node.Facts) { runSBD(f); f.Pacemaker.Version = "2.1.5" }, ""},
		{"an sbd that may be old", func(f *node.Facts) { runSBD(f); f.Pacemaker.Version = "2.0.5" }, "keep"},
		{"such an sbd that the restart starts", func(f *node.Facts) {
			f.Units["sbd"], f.Pacemaker.Version = node.Unit{Loaded: true, Enabled: true}, "2.0.5"
		}, "keep"},
		{"dlm under pacemaker", runDLM, "keep"},
		{"unmanaged", unmanage, ""},
		{"unmanaged dlm", func(f *node.Facts) { runDLM(f); unmanage(f) }, "stop keep delnode"},
		{"unmanaged beside sbd", func(f *node.Facts) { runSBD(f); unmanage(f) }, "stop keep delnode"},
		{"no crm_mon", func(f *node.Facts) { f.Pacemaker, f.Fencing = nil, node.FencingUnknown }, "keep"},
		{"blocked", block, "stop keep delnode"},
	}
	for _, tt := range tests {
		v := withResources(t, func(f *node.Facts) { f.SBDDisk = true; tt.edit(f) })
		n3 := []string{"n3"}
		_, stop := dryrun.Stop(planner.ServiceSpec{Nodes: n3}, v)
		_, keep := dryrun.Restart(planner.ServiceSpec{Nodes: n3, KeepResources: true}, v)
		_, delnode := dryrun.Delete(planner.DeleteSpec{Nodes: n3}, v)
		for name, err := range map[string]error{"stop": stop, "keep": keep, "delnode": delnode} {
			if (err != nil) != strings.Contains(tt.refused, name) {
				t.Errorf("%s, %s: got %v", tt.name, name, err)
			}
		}
	}
}

func TestWorkThatCouldRunTwiceNeedsConsent(t *testing.T) {
	n3 := []string{"n3"}
	stop := func(v *view.View) (*node.Plan, error) { return dryrun.Stop(planner.ServiceSpec{Nodes: n3}, v) }
	delnode := func(v *view.View) (*node.Plan, error) { return dryrun.Delete(planner.DeleteSpec{Nodes: n3}, v) }
	disableSBD := func(f *node.Facts) { f.Units["sbd"], f.SBDDisk = node.Unit{Loaded: true, Active: "active"}, true }

	for _, tt := range []struct {
		name string
		edit func(*node.Facts)
		plan func(*view.View) (*node.Plan, error)
		want []string
	}{
		{"a stopped node has left a resource running", func(f *node.Facts) {
			if f.Pacemaker.Resources[0].Managed = false; f.Node == "n3" {
				f.Pacemaker, f.Fencing, f.Units["pacemaker"] = nil, node.FencingOff, node.Unit{Loaded: true}
			}
		}, delnode, []string{"unmanaged:app"}},
		{"crm_mon does not answer", func(f *node.Facts) { f.Pacemaker, f.Fencing = nil, node.FencingUnknown }, delnode, []string{"unmanaged:n3"}},
		{"fencing relies on an sbd that is disabled", disableSBD, stop, []string{"fence:n3"}},
		{"sbd is being removed", func(f *node.Facts) { disableSBD(f); f.NoWatchdogFencing = true }, stop, nil},
	} {
		p, err := tt.plan(withResources(t, tt.edit))
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		twice := slices.DeleteFunc(p.Notes, func(note problem.Problem) bool { return note.Kind != problem.RunsTwice })
		if got := twice.AcceptWords(); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestARollbackStartsNoPacemakerThatWouldFenceAnAbsentNode(t *testing.T) {
	for _, isAbsent := range []bool{false, true} {
		w := clustertest.WithPacemaker(t, 3, 3)
		if isAbsent {
			w.Machine("n3").Stop("pacemaker")
			w.Machine("n3").Stop("corosync")
			w.Settle()
		}
		v := w.View(t)
		for _, n := range v.NodesIn(view.Member) {
			n.Facts.Pacemaker, n.Facts.Fencing = threeWithApp(), node.FencingOn
		}

		p, err := dryrun.Stop(planner.ServiceSpec{All: true}, v)
		if err != nil {
			t.Fatal(err)
		}
		if starts := op.Means(op.StartsPacemaker, node.OpsOf(p.UndoActs())...); starts == isAbsent {
			t.Errorf("n3 is absent: %t; the rollback starts Pacemaker: %t", isAbsent, starts)
		}
	}
}

func TestAFenceDeviceMayStayStoppedWhileItIsUnmanaged(t *testing.T) {
	for _, isManaged := range []bool{false, true} {
		v := withResources(t, func(f *node.Facts) { f.Pacemaker.Resources[1].Nodes, f.Pacemaker.Resources[1].Managed = nil, isManaged })
		var ps problem.Problems
		pacemaker.CheckRunsAsBefore(&ps, v, threeWithApp().Baseline())
		if ps.HasCode(problem.CodeResource, "") != isManaged {
			t.Errorf("managed: %t: %v", isManaged, ps)
		}
	}
}

func TestAStopOfAllLeavesOutNoMember(t *testing.T) {
	v := withResources(t, runSBD)
	v.Nodes[2].Facts, v.Nodes[2].Err = nil, node.ErrGone
	_, err := dryrun.Stop(planner.ServiceSpec{All: true}, v)
	if err == nil || !strings.Contains(err.Error(), "but still a cluster member") {
		t.Errorf("got %v", err)
	}
}

func TestARollbackRestoresTheLastNodeFirst(t *testing.T) {
	p, err := dryrun.ChangeConf(clustertest.RestartsEach, withResources(t, func(*node.Facts) {}))
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, s := range p.Steps {
		for _, a := range s.Undo {
			if a.HasOp(op.KindRestartUnit) || a.HasOp(op.KindStartUnitIfItRan) || a.HasOp(op.KindAwaitIdle) {
				got += fmt.Sprint(a.Ops[0].Kind, a.Nodes)
			}
		}
	}
	if want := "again[n1]revive[n1]idle[n1]again[n3]revive[n3]idle[n3]again[n2]revive[n2]idle[n2]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMaintenanceModeThatWasOnStaysOn(t *testing.T) {
	for _, wasOn := range []bool{false, true} {
		v := withResources(t, func(f *node.Facts) { f.Pacemaker.Maintenance = wasOn })
		p, err := dryrun.Restart(planner.ServiceSpec{All: true, KeepResources: true}, v)
		if err != nil {
			t.Fatal(err)
		}
		if switches := slices.ContainsFunc(p.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindSetMaintenance) }); switches == wasOn {
			t.Errorf("maintenance mode was on: %t; the plan switches it: %t", wasOn, switches)
		}
	}
}

func TestANodeThatMayBeCutOffRunsNoPacemakerMeanwhile(t *testing.T) {
	v := withResources(t, func(*node.Facts) {})
	cut := risk.Stop{Purpose: risk.Disconnect, Nodes: []string{"n3"}}
	steps := outofservice.For(v, outofservice.Request{Stop: cut, ID: "1"})
	before, after := steps.Down(), steps.Up()
	if stop := op.StopUnit("pacemaker"); before[0].Do.Ops[0] != stop || after[0].Undo[0].Ops[0] != stop {
		t.Errorf("before %+v, after %+v", before, after)
	}
	for _, isAllAtRisk := range []bool{false, true} {
		var ps problem.Problems
		cut.IsWholeCluster = isAllAtRisk
		if verdict.Check(&ps, v, cut); (ps.Err() != nil) != isAllAtRisk {
			t.Errorf("all at risk: %t; got %v", isAllAtRisk, ps)
		}
	}
}

func TestWhatIsWrongWithPacemaker(t *testing.T) {
	noDevice := func(f *node.Facts) { f.Pacemaker.Resources = f.Pacemaker.Resources[:1] }
	failure := func(f *node.Facts) { f.Pacemaker.Failures = []crm.Failure{{Resource: "app"}} }
	knows := func(id, kind string) func(*node.Facts) {
		return func(f *node.Facts) {
			f.Pacemaker.Nodes = append(f.Pacemaker.Nodes, crm.Node{Name: "n4", ID: id, Type: kind})
		}
	}
	tests := []struct {
		name string
		edit func(*node.Facts)
		want problem.Code
	}{
		{"healthy", func(*node.Facts) {}, ""},
		{"fencing is off", func(f *node.Facts) { noDevice(f); f.Pacemaker.Fencing = false }, ""},
		{"sbd without a device", func(f *node.Facts) { noDevice(f); runSBD(f) }, ""},
		{"an sbd on which pacemaker does not rely", func(f *node.Facts) {
			noDevice(f)
			runSBD(f)
			f.NoWatchdogFencing = true
		}, problem.CodeCannotFence},
		{"nothing is configured yet", func(f *node.Facts) { f.Pacemaker.Resources = nil }, ""},
		{"recovered", failure, ""},
		{"not recovered", func(f *node.Facts) { failure(f); f.Pacemaker.Resources[0].Nodes = nil }, problem.CodeResource},
		{"no device", noDevice, problem.CodeCannotFence},
		{"only kdump", func(f *node.Facts) { f.Pacemaker.Resources[1].Agent = "stonith:fence_kdump" }, problem.CodeCannotFence},
		{"not joined", func(f *node.Facts) { f.Pacemaker.Nodes[1].Online = false }, problem.CodePacemaker},
		{"a former node", knows("4", "member"), problem.CodePacemaker},
		{"a former node without fencing", func(f *node.Facts) { knows("4", "member")(f); f.Pacemaker.Fencing = false }, ""},
		{"a remote node that is offline", knows("4", "remote"), ""},
	}
	for _, tt := range tests {
		var ps problem.Findings
		pacemaker.Diagnose(&ps, withResources(t, tt.edit))
		var got problem.Code
		for _, p := range ps.Problems {
			got += p.Code
		}
		if got != tt.want {
			t.Errorf("%s: got %v, want %q", tt.name, ps, tt.want)
		}
	}
}

func TestAStartDoesNotFailForTheFencingThatItHasAnnounced(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 3)
	w.Lose("n3")
	v := w.ViewWithoutQuorum()
	steps := pacemaker.AwaitStarted(v, []string{"n1", "n2"})
	wait, err := op.WaitOf(steps[0].Do.Ops[0])
	if err != nil {
		t.Fatal(err)
	}

	for target, want := range map[string]int{"n3": 0, "n2": 1} {
		fenced := &crm.State{FenceEvents: []crm.FenceEvent{{Target: target, Action: "reboot", Status: "success"}}}
		if got := wait.NewIncidents(fenced); len(got) != want {
			t.Errorf("the fencing of %s gives the incidents %v", target, got)
		}
	}
}

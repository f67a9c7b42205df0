package pacemaker_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// runDLMClone has pacemaker run dlm on every node.
func runDLMClone(f *node.Facts) {
	f.DLM = true
	for _, name := range clustertest.NodeNames(1, 3) {
		f.Pacemaker.Resources = append(f.Pacemaker.Resources,
			crm.Resource{ID: "dlm", Agent: "ocf:pacemaker:controld", Nodes: []string{name}, Managed: true})
	}
}

// dlm has a node fenced that loses corosync, and cannot stop without quorum.
func TestDLMStopsBeforeCorosync(t *testing.T) {
	for name, plan := range clustertest.HAPlans {
		p, err := plan(withResources(t, runDLMClone))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		runsDLM, stops := map[string]bool{"n1": true, "n2": true, "n3": true}, 0
		for _, s := range p.Steps {
			for _, n := range s.Do.Nodes {
				if stopsUnit(s.Do, "corosync") {
					stops++
					if runsDLM[n] {
						t.Errorf("%s: step %s stops corosync under dlm on %s", name, s.ID, n)
					}
				}
			}
			for _, n := range s.Do.Nodes {
				runsDLM[n] = runsDLM[n] && !stopsUnit(s.Do, "pacemaker") || slices.Contains(s.Do.Ops, op.StartUnit("pacemaker"))
			}
		}
		if stops == 0 {
			t.Errorf("%s: no step stops corosync", name)
		}
	}
}

func stopsUnit(a node.Act, unit string) bool {
	return slices.ContainsFunc(a.Ops, func(o op.Op) bool { return o.Kind == op.KindStopUnit && o.Unit == unit })
}

// warnsOf reports whether a plan has a warning with the text.
func warnsOf(t *testing.T, text string, p *node.Plan, err error) bool {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Contains(fmt.Sprint(p.Notes), text)
}

func TestDLMKeepsItsAddresses(t *testing.T) {
	const warning = "(dlm) on n1, n2, n3 will keep using the old links"
	with, without := withResources(t, runDLMClone), withResources(t, func(*node.Facts) {})
	if p, err := dryrun.RemoveLink(planner.LinkChange{Number: 1}, with); !warnsOf(t, warning, p, err) {
		t.Errorf("a link goes: %v", p.Notes)
	}
	if p, err := dryrun.RemoveLink(planner.LinkChange{Number: 1}, without); warnsOf(t, "dlm", p, err) {
		t.Errorf("without dlm: %v", p.Notes)
	}
	if p, err := dryrun.SetLink(planner.LinkChange{Number: 1, Priority: new(5)}, with); warnsOf(t, "dlm", p, err) {
		t.Errorf("another priority: %v", p.Notes)
	}
	stopsAll := clustertest.StopsAll
	stopsAll.Edit = func(f *corosyncconf.File) error {
		return errors.Join(clustertest.StopsAll.Edit(f), clustertest.OneLink(f))
	}
	if p, err := dryrun.ChangeConf(stopsAll, with); warnsOf(t, "dlm", p, err) {
		t.Errorf("all nodes stop: %v", p.Notes)
	}
}

func TestARestartNamesAnSBDThatItStarts(t *testing.T) {
	for sbd, want := range map[node.Unit]bool{
		{Loaded: true}: false, {Loaded: true, Enabled: true}: true, {Loaded: true, Enabled: true, Active: "active"}: false,
	} {
		v := withResources(t, func(f *node.Facts) { f.Units["sbd"] = sbd })
		p, err := dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n3"}}, v)
		if warnsOf(t, "sbd is enabled but not running on n3;", p, err) != want {
			t.Errorf("%+v: %v", sbd, p.Notes)
		}
		p, err = dryrun.ChangeConf(clustertest.StopsAll, v)
		if warnsOf(t, "sbd is enabled but not running on n1, n2, n3;", p, err) != want {
			t.Errorf("all nodes stop, %+v: %v", sbd, p.Notes)
		}
	}
}

func TestAStartWarnsOfStartupFencing(t *testing.T) {
	all := clustertest.NodeNames(1, 3)
	tests := []struct {
		name             string
		stopped, started []string
		want             bool
	}{
		{"two of three start", all, all[:2], true},
		{"the second brings quorum", all[1:], all[1:2], true},
		{"all start", all, all, false},
		{"one has no quorum", all, all[:1], false},
	}
	for _, tt := range tests {
		w := clustertest.WithPacemaker(t, 3, 3)
		w.Trouble = nil
		for _, name := range tt.stopped {
			w.Machine(name).Stop("pacemaker")
			w.Machine(name).Stop("corosync")
		}
		p, err := dryrun.Start(planner.ServiceSpec{Nodes: tt.started}, w.ViewWithoutQuorum())
		if warnsOf(t, "Pacemaker will fence n3 as soon as it has quorum", p, err) != tt.want {
			t.Errorf("%s: %v", tt.name, p.Notes)
		}
	}
}

func TestExpectedWarnsOfFencing(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 3)
	w.Trouble = nil
	for _, name := range []string{"n2", "n3"} {
		w.Machine(name).Stop("pacemaker")
		w.Machine(name).Stop("corosync")
	}
	const warning = "Pacemaker will fence n2 and n3 as soon as it has quorum"
	for fencing, want := range map[node.Fencing]bool{node.FencingOn: true, node.FencingOff: false} {
		v := w.ViewWithoutQuorum()
		v.Nodes[0].Facts.Fencing = fencing
		if p, err := dryrun.Expected(1, v); warnsOf(t, warning, p, err) != want {
			t.Errorf("fencing %v: %v", fencing, p.Notes)
		}
	}
}

func TestANewClusterNameWarnsOfGFS2(t *testing.T) {
	rename := clustertest.SetPath(t, "totem.cluster_name", "other")
	rename.Restart = true
	for want, v := range map[bool]*view.View{true: withResources(t, runDLMClone), false: withResources(t, func(*node.Facts) {})} {
		if p, err := dryrun.ChangeConf(rename, v); warnsOf(t, "store the cluster name on disk", p, err) != want {
			t.Errorf("with dlm %v: %v", want, p.Notes)
		}
	}
}

func TestCreateStartsThePacemakerThatItWaitsFor(t *testing.T) {
	for _, wait := range []bool{false, true} {
		facts, s := clustertest.ThreeMachines(), clustertest.Request("n1", "n2", "n3")
		for _, f := range facts {
			f.Units["pacemaker"] = node.Unit{Loaded: true}
		}
		s.Wait = wait
		steps := clustertest.PlanOf(t, s, facts).Steps
		starts := slices.ContainsFunc(steps, func(s node.Step) bool { return slices.Contains(s.Do.Ops, op.StartUnit("pacemaker")) })
		enables := slices.ContainsFunc(steps, func(s node.Step) bool { return slices.Contains(s.Do.Ops, op.EnableUnit("pacemaker")) })
		if waits := steps[len(steps)-1].Do.HasOp(op.KindAwaitIdle); starts != wait || waits != wait || enables != wait {
			t.Errorf("with --wait %t, it starts pacemaker: %t, enables it: %t, and waits: %t", wait, starts, enables, waits)
		}
	}
}

func TestARollbackEndsMaintenanceModeWhenAllHaveJoined(t *testing.T) {
	p, err := dryrun.Restart(planner.ServiceSpec{All: true, KeepResources: true}, withResources(t, func(*node.Facts) {}))
	if err != nil {
		t.Fatal(err)
	}
	last := p.Steps[0].Undo[0]
	wait, err := crm.ParseWait(last.Ops[0].Name)
	if err != nil || !slices.Equal(wait.Nodes, []uint32{1, 2, 3}) || !wait.IgnoresIncidents || last.Soft {
		t.Errorf("it waits for %+v: %v", wait, err)
	}
	if last.Ops[1] != (op.Op{Kind: op.KindSetMaintenance, Name: "off"}) {
		t.Errorf("it ends with %+v", last)
	}
}

func TestARollbackWaitsForThePacemakerThatItStarts(t *testing.T) {
	plans := maps.Clone(clustertest.HAPlans)
	plans["destroy"] = func(v *view.View) (*node.Plan, error) {
		return planner.Destroy(planner.DestroySpec{Name: "prod"}, v)
	}
	for name, plan := range plans {
		p, err := plan(withResources(t, func(*node.Facts) {}))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		isJoining := map[string]bool{}
		for _, s := range slices.Backward(p.Steps) {
			for _, a := range s.Undo {
				for _, n := range a.Nodes {
					ops := a.OpsFor(n)
					isAwaited := len(ops) > 0 && ops[0].Kind == op.KindAwaitIdle
					isJoining[n] = isJoining[n] && !isAwaited || slices.Contains(ops, op.StartUnitIfItRan("pacemaker"))
				}
			}
		}
		if len(isJoining) == 0 || slices.Contains(slices.Collect(maps.Values(isJoining)), true) {
			t.Errorf("%s: when the rollback ends, pacemaker may still be joining: %v", name, isJoining)
		}
	}
}

func TestNoPlanStartsPacemakerBeforeTheNodeIsAMember(t *testing.T) {
	for name, plan := range clustertest.HAPlans {
		p, err := plan(withResources(t, func(*node.Facts) {}))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, s := range p.Steps {
			for _, a := range append([]node.Act{s.Do}, s.Undo...) {
				starts := func(unit string) bool {
					return slices.Contains(a.Ops, op.StartUnit(unit)) || slices.Contains(a.Ops, op.StartUnitIfItRan(unit))
				}
				if starts("corosync") && starts("pacemaker") {
					t.Errorf("%s: step %s starts both at once: %+v", name, s.ID, a)
				}
			}
		}
	}
}

func TestTheRemovalOfAnUncleanNodeNamesItsResources(t *testing.T) {
	for _, isUnclean := range []bool{false, true} {
		w := clustertest.WithPacemaker(t, 3, 3)
		w.Lose("n3")
		v := w.View(t)
		for _, n := range v.Nodes[:2] {
			n.Facts.Pacemaker = threeWithApp()
			n.Facts.Pacemaker.Nodes[2].Online, n.Facts.Pacemaker.Nodes[2].Unclean = false, isUnclean
		}
		p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Offline: true}, v)
		if warnsOf(t, "will start app on other nodes", p, err) != isUnclean {
			t.Errorf("unclean: %t; %v", isUnclean, p.Notes)
		}
	}
}

func TestPacemakerStartsOnANewNodeWhenThatHasItsVote(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 4)
	v := w.View(t)
	for _, n := range v.Nodes {
		n.Facts.Pacemaker = threeWithApp()
	}
	p, err := dryrun.Add(planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n4"}}}, v, w.Facts()[3:], []byte("key"))
	if err != nil {
		t.Fatal(err)
	}
	start := slices.IndexFunc(p.Steps, func(s node.Step) bool {
		return slices.ContainsFunc(s.Do.Ops, func(o op.Op) bool { return o.Kind == op.KindStartUnit && o.Unit == "pacemaker" })
	})
	if start < 0 || slices.ContainsFunc(p.Steps[start:], func(s node.Step) bool { return s.Class == node.ClassReload }) {
		t.Errorf("pacemaker starts in step %d of %+v", start, p.Steps)
	}
}

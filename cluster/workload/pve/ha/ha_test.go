package ha_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// HA is at rest wherever corosync is stopped, and goes on afterwards where the
// node stays and runs. The simulator tells of a watchdog that is held then.
func TestHAIsBroughtToRestBeforeCorosyncIsStopped(t *testing.T) {
	for name, plan := range clustertest.HAPlans {
		t.Run(name, func(t *testing.T) {
			w := clustertest.WithHAGuests(t)
			w.Trouble = func(trouble string) {
				if !strings.Contains(name, "all") || strings.Contains(trouble, "watchdog") {
					t.Error(trouble)
				}
			}
			p, err := plan(w.View(t))
			w.MustRun(t, p, err)
			for _, m := range w.Machines() {
				if on := m.Active("pve-ha-lrm") && m.Active("pve-ha-crm"); on != m.Active("corosync") {
					t.Errorf("%s: corosync %v, HA %v", m.Name(), m.Active("corosync"), on)
				}
			}
			leaves := name == "delnode" || name == "separate"
			if m := w.Machine("n3"); leaves == m.Enabled("pve-ha-crm") || leaves == m.Enabled("pve-ha-lrm") {
				t.Errorf("n3: HA is started at boot: %v", !leaves)
			}
		})
	}
}

// Whatever fails, HA is as it was, and at rest while corosync is stopped.
func TestAFailedChangeLeavesHAAsItWas(t *testing.T) {
	for name, plan := range clustertest.HAPlans {
		if strings.HasPrefix(name, "stop") || name == "separate" {
			continue
		}
		p, err := plan(clustertest.WithHAGuests(t).View(t))
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range p.Steps {
			if step.Do.Soft || len(step.Do.Ops) == 0 {
				continue
			}
			t.Run(name+", "+step.ID, func(t *testing.T) {
				w := clustertest.WithHAGuests(t)
				w.Trouble = func(trouble string) {
					if strings.Contains(trouble, "watchdog") {
						t.Error(trouble)
					}
				}
				p, err := plan(w.View(t))
				if err != nil {
					t.Fatal(err)
				}
				last := step.Do.Ops[len(step.Do.Ops)-1]
				for _, m := range w.Machines() {
					m.Fail = func(n node.Note, o op.Op) error {
						if n == (node.Note{Phase: node.Doing, Step: step.ID}) && o == last {
							return errors.New("it broke")
						}
						return nil
					}
				}
				if err := w.CarryOut(t, p); err == nil {
					t.Fatal("it did not fail")
				}
				for _, m := range w.Machines() {
					for _, unit := range []string{"corosync", "pve-ha-lrm", "pve-ha-crm"} {
						if !m.Active(unit) || !m.Enabled(unit) {
							t.Errorf("%s: %s: active %v, enabled %v", m.Name(), unit, m.Active(unit), m.Enabled(unit))
						}
					}
				}
			})
		}
	}
}

// A node on its way out may reboot, and have HA take its watchdog again.
func TestHAIsBroughtToRestOnANodeThatCameUpAgain(t *testing.T) {
	for _, name := range []string{"delnode", "separate"} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.WithHAGuests(t)
			p, err := clustertest.HAPlans[name](w.View(t))
			m := w.Machine("n3")
			m.Fail = func(n node.Note, o op.Op) error {
				if strings.HasPrefix(n.Step, "aside") && o.Kind == op.KindDisableUnit && o.Unit == "pacemaker" {
					for _, unit := range []string{"corosync", "pve-ha-crm", "pve-ha-lrm"} {
						if err := m.Start(unit); err != nil {
							return err
						}
					}
					m.Guard()
				}
				return nil
			}
			w.MustRun(t, p, err)
			if m.Active("corosync") || m.Active("pve-ha-lrm") || m.Active("pve-ha-crm") {
				t.Error("it runs")
			}
		})
	}
}

func TestHAStartsAgainWithTheCluster(t *testing.T) {
	w := clustertest.WithHAGuests(t)
	for _, unit := range []string{"pve-ha-lrm", "pve-ha-crm"} {
		for _, m := range w.Machines() {
			m.Stop(unit)
		}
	}
	v := w.View(t)
	if ps := status.New(v).Problems; len(ps) != 3 || ps[0].Code != problem.CodeHAOff {
		t.Errorf("status: %v", ps)
	}
	p, err := dryrun.Start(planner.ServiceSpec{All: true}, v)
	w.MustRun(t, p, err)
	for _, m := range w.Machines() {
		if !m.Active("pve-ha-lrm") || !m.Active("pve-ha-crm") {
			t.Errorf("%s: HA does not run", m.Name())
		}
	}
}

// A node that left, and comes back, has HA as the others have it, also when that
// is taken back.
func TestHAComesBackWithANodeThatLeft(t *testing.T) {
	units := []string{"pve-ha-lrm", "pve-ha-crm"}
	w := clustertest.WithPVE(t, 3, 3)
	p, err := clustertest.HAPlans["delnode"](w.View(t))
	w.MustRun(t, p, err)
	n3 := w.Machine("n3")
	p, err = w.PlanAdd(t, "n3")
	w.MustRun(t, p, err)
	for _, unit := range units {
		if !n3.Active(unit) || !n3.Enabled(unit) {
			t.Errorf("%s: active %v, enabled %v", unit, n3.Active(unit), n3.Enabled(unit))
		}
	}
	for _, off := range []struct {
		on   []string
		want int
	}{{[]string{"n3"}, 1}, {clustertest.FiveNames[:3], 0}} { // everywhere it is meant
		v := w.View(t)
		for _, name := range off.on {
			f := v.Nodes[slices.Index(clustertest.FiveNames, name)].Facts
			for _, unit := range units {
				f.Units[unit] = node.Unit{Loaded: true, Active: "inactive"}
			}
		}
		const remedy = "Enable and start the HA services:\n  ssh n3 systemctl enable --now pve-ha-crm pve-ha-lrm"
		if ps := status.New(v).Problems; len(ps) != off.want || len(ps) > 0 && ps[0].Remedy.String() != remedy {
			t.Errorf("off on %v: %v", off.on, ps)
		}
	}
}

// HA that was off on the node is off again.
func TestAnAddThatIsTakenBackHasHAOffAgain(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	p, err := clustertest.HAPlans["delnode"](w.View(t))
	w.MustRun(t, p, err)
	n3 := w.Machine("n3")
	n3.Guard()
	if p, err = w.PlanAdd(t, "n3"); err != nil {
		t.Fatal(err)
	}
	at := slices.IndexFunc(p.Steps, func(s node.Step) bool { return s.ID == "ha" })
	p.Steps = append(p.Steps, node.Step{ID: "late", What: "what fails", Do: node.Act{Nodes: []string{"n1"}, Ops: []op.Op{{Kind: op.KindAwaitWritable}}}})
	w.Machine("n1").Fail = func(n node.Note, _ op.Op) error {
		if n.Step != "late" {
			return nil
		}
		if !n3.Active("pve-ha-lrm") || !n3.Enabled("pve-ha-lrm") || !n3.Armed() {
			t.Error("HA does not run on n3, or holds no watchdog: there is nothing to take back")
		}
		return errors.New("it broke")
	}
	var undone *operation.UndoneError
	if err := w.CarryOut(t, p); at < 0 || !errors.As(err, &undone) {
		t.Fatal(at, err)
	}
	for _, unit := range []string{"pve-ha-lrm", "pve-ha-crm"} {
		if n3.Active(unit) || n3.Enabled(unit) {
			t.Errorf("%s: active %v, enabled %v", unit, n3.Active(unit), n3.Enabled(unit))
		}
	}
}

// pve-ha-lrm writes its first lrm_status up to five seconds after its node has joined.
func TestANodeThatHasJustJoinedCanBeStopped(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).View(t)
	v.Nodes[2].Facts.PVE.LRM = ""
	if _, err := dryrun.Stop(planner.ServiceSpec{Nodes: []string{"n3"}}, v); err != nil {
		t.Error(err)
	}
}

// Without quorum, pve-ha-lrm never writes its first lrm_status, so waiting for it would not help.
func TestANodeThatLostQuorumJustAfterJoiningCanBeStopped(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).View(t)
	p := v.Nodes[2].Facts.PVE
	p.LRM, p.Writable = "", false
	if _, err := dryrun.Stop(planner.ServiceSpec{All: true}, v); err != nil {
		t.Error(err)
	}

	isRefused := func() bool {
		_, err := dryrun.Stop(planner.ServiceSpec{All: true}, v)
		return err != nil && strings.Contains(err.Error(), "its state is unknown")
	}

	p.Watchdog = true
	if !isRefused() {
		t.Error("the node is stopped although it holds the watchdog")
	}

	p.Watchdog, p.Homes = false, nil
	if !isRefused() {
		t.Error("the node is stopped although its /etc/pve could not be read")
	}
}

// lrm_status still has the state from before the boot, because pve-ha-lrm cannot write it without quorum.
func TestANodeThatHasBootedWithoutQuorumCanBeStopped(t *testing.T) {
	for _, mode := range []string{"active", "shutdown"} {
		for _, holdsWatchdog := range []bool{false, true} {
			v := clustertest.WithHAGuests(t).View(t)
			for _, f := range v.ReachedFacts() {
				f.Runtime.Quorum.Quorate = false
				f.PVE.LRM, f.PVE.LRMMode, f.PVE.Writable, f.PVE.Watchdog = "active", mode, false, holdsWatchdog
			}
			_, err := dryrun.Stop(planner.ServiceSpec{All: true}, v)
			if isRefused := problem.ProblemsOf(err).HasCode(problem.CodeFence, "n3"); isRefused != holdsWatchdog || !isRefused && err != nil {
				t.Errorf("mode %s, watchdog held: %v: got %v", mode, holdsWatchdog, err)
			}
		}
	}
}

func TestAStopWithoutQuorumNamesTheGuestsThatAreNotFrozen(t *testing.T) {
	for _, isQuorate := range []bool{true, false} {
		v := clustertest.WithHAGuests(t).View(t)
		for _, f := range v.ReachedFacts() {
			f.Runtime.Quorum.Quorate, f.PVE.Writable, f.PVE.Watchdog = isQuorate, isQuorate, isQuorate
			f.PVE.Files["ha/manager_status"] = `{"service_status":{"vm:101":{"node":"n3","state":"started"}}}`
			if !isQuorate { // a guest that cannot leave is no obstacle then
				f.PVE.Files["ha/manager_status"] = `{"node_request":{"n3":{"maintenance":1}},"node_status":{"n3":"maintenance"},` +
					`"service_status":{"vm:101":{"node":"n3","state":"started","maintenance_node":"n3"}}}`
			}
		}
		p, err := dryrun.Stop(planner.ServiceSpec{All: true}, v)
		if err != nil {
			t.Fatal(err)
		}
		if p.Notes.HasCode(problem.CodeHAGuest, "n3") == isQuorate || p.Notes.HasCode(problem.CodeHAGuest, "n1") {
			t.Errorf("quorate: %v: got %v", isQuorate, p.Notes)
		}
	}
}

// Where HA cannot be brought to rest, corosync is not stopped.
func TestHAThatCannotComeToRestStandsAgainstAStop(t *testing.T) {
	tests := []struct {
		name string
		edit func(*view.View, *node.Facts)
		want string
	}{
		{"unknown", func(_ *view.View, f *node.Facts) { f.PVE.LRM = "" }, "its state is unknown"},
		{"no lock", func(_ *view.View, f *node.Facts) { f.PVE.LRM = "lost_agent_lock" }, "about to reset the node"},
		{"a guest that cannot leave", func(_ *view.View, f *node.Facts) {
			f.PVE.Files["ha/manager_status"] = `{"node_request":{"n3":{"maintenance":1}},"node_status":{"n3":"maintenance"},` +
				`"service_status":{"vm:101":{"node":"n3","state":"started","maintenance_node":"n3"}}}`
		}, "no target node for vm:101"},
		{"being stopped", func(_ *view.View, f *node.Facts) { f.PVE.LRMMode = "restart" }, "is in transition"},
		{"pmxcfs that cannot be written", func(_ *view.View, f *node.Facts) { f.PVE.Writable = false }, "pmxcfs has not yet detected"},
		{"no master", func(v *view.View, _ *node.Facts) {
			for _, n := range v.Nodes {
				delete(n.Facts.Units, "pve-ha-crm")
			}
		}, "unless the cluster has quorum"},
		{"another watchdog", func(_ *view.View, f *node.Facts) {
			delete(f.Units, "pve-ha-crm")
			delete(f.Units, "pve-ha-lrm")
		}, "a process other than HA"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.WithHAGuests(t)
			for verb, plan := range clustertest.HAPlans {
				v := w.View(t)
				tt.edit(v, v.Nodes[2].Facts)
				_, err := plan(v)
				if !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool {
					return p.Code == problem.CodeFence && strings.Contains(p.Message, tt.want)
				}) {
					t.Errorf("%s: got %v", verb, err)
				}
			}
		})
	}
}

// A node on which HA runs guests does not leave with them, also when its HA does not
// run: frozen, they go on.
func TestANodeWithGuestsOfHAStays(t *testing.T) {
	const has = "HA guest ct:200 is still on this node"
	tests := []struct {
		name, resources string
		edit            func(*view.View)
		want            string
	}{
		{"HA runs", "vm: 100\n\tstate started\n\nct: 200\n", func(*view.View) {}, has},
		{"HA does not run", "ct: 200\n", func(v *view.View) {
			v.Nodes[2].Facts.PVE.LRM, v.Nodes[2].Facts.Units["pve-ha-lrm"] = "wait_for_agent_lock", node.Unit{}
		}, has},
		{"HA leaves it alone", "ct: 200\n\tstate ignored\n\nct: 300\n\tstate disabled\n", func(*view.View) {}, ""},
		{"pmxcfs does not run", "ct: 200\n", func(v *view.View) {
			v.Nodes[2].Facts.PVE.Writable, v.Nodes[2].Facts.PVE.Homes, v.Nodes[2].Facts.PVE.Files = false, nil, nil
		}, has},
		{"nobody can tell", "ct: 200\n", func(v *view.View) {
			for _, n := range v.Nodes {
				n.Facts.PVE.Homes, n.Facts.PVE.Files = nil, nil
			}
		}, "cannot read /etc/pve to check whether the node has HA guests"},
		{"its own copy is behind", "ct: 999\n", func(v *view.View) {
			v.Nodes[2].Facts.PVE.Writable, v.Nodes[2].Facts.PVE.Files = false, map[string]string{"ha/resources.cfg": "ct: 200\n"}
		}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.WithPVE(t, 3, 3)
			w.Machine("n1").SetShared("ha/resources.cfg", tt.resources)
			w.Machine("n1").SetShared("nodes/n3/lxc/200.conf", "cores: 1")
			w.Machine("n1").SetShared("nodes/n3/lxc/300.conf", "cores: 1")
			v := w.View(t)
			v.Nodes[2].Facts.PVE.Guests = []string{"200", "300"}
			tt.edit(v)
			got := ""
			_, err := clustertest.HAPlans["delnode"](v)
			for _, p := range problem.ProblemsOf(err) {
				if p.Code == problem.CodeFence {
					got = p.Message
				}
			}
			if got != tt.want {
				t.Errorf("got %q: %v", got, err)
			}
			if _, err := clustertest.HAPlans["stop"](v); err != nil {
				t.Errorf("stop: %v", err)
			}
		})
	}
}

// Right after a start pmxcfs is behind corosync: there is nothing to bring back.
func TestHAThatWaitsForPmxcfsIsToldSo(t *testing.T) {
	v := clustertest.WithHAGuests(t).View(t)
	for i := range v.Nodes {
		v.Nodes[i].Facts.PVE.Writable = false
	}
	_, err := dryrun.Stop(planner.ServiceSpec{Nodes: []string{"n3"}}, v)
	ps := problem.ProblemsOf(err)
	if !slices.ContainsFunc(ps, func(p problem.Problem) bool {
		return p.Code == problem.CodeFence && strings.HasPrefix(p.Remedy.String(), "Wait a few seconds and try again")
	}) {
		t.Errorf("got %v", err)
	}
}

// A node without quorum has a minute, when HA is active there.
func TestAWatchdogThatIsAboutToResetANodeIsTold(t *testing.T) {
	resets := func(w *clustertest.World) (nodes []string) {
		for _, c := range clustertest.Diagnose(w.ExaminedView(t)) {
			if c.Code == problem.CodeWatchdog {
				nodes = append(nodes, c.Node)
			}
		}
		return nodes
	}
	w := clustertest.WithHAGuests(t)
	if got := resets(w); got != nil {
		t.Errorf("with quorum: %v", got)
	}
	w.Trouble = nil
	w.Machine("n2").Crash()
	w.Machine("n3").Crash()
	if got := resets(w); !slices.Equal(got, []string{"n1"}) {
		t.Errorf("without: %v", got)
	}
	if got := resets(clustertest.WithPVE(t, 3, 3)); got != nil {
		t.Errorf("without guests: %v", got)
	}
}

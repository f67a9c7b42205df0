package pacemaker_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
	"clusterctl/test/progresstest"
)

func TestPacemakerRunsOnNewNodesAndHasTheClustersConfiguration(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 5)
	cib := w.Machine("n1").File(node.CIBPath)
	brought := w.Machine("n4").File(node.CIBPath)
	p, err := w.PlanAdd(t, "n4", "n5")
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	for _, name := range clustertest.NodeNames(1, 5) {
		b := w.Machine(name)
		if !b.Active("pacemaker") || !b.Enabled("pacemaker") || b.File(node.CIBPath) != cib {
			t.Errorf("%s: active %t, enabled %t, with %q", name, b.Active("pacemaker"), b.Enabled("pacemaker"), b.File(node.CIBPath))
		}
	}
	if aside := w.Machine("n4").File(node.CIBPath + ".bak"); aside != brought {
		t.Errorf("n4 had %q, and kept %q", brought, aside)
	}
	w.KnownEverywhere(t, []uint32{1, 2, 3, 4, 5}, clustertest.NodeNames(1, 5)...)
}

func TestACreatedClusterBeginsWithoutAPacemakerConfiguration(t *testing.T) {
	w := clustertest.NewWorld("n1", "n2")
	w.Trouble = func(trouble string) { t.Error(trouble) }
	for _, b := range w.Machines() {
		b.SetFile(node.ConfPath, clustertest.DebianDefault)
		if err := b.Pace(); err != nil {
			t.Fatal(err)
		}
	}
	p := clustertest.PlanOf(t, clustertest.Request("n1", "n2"), w.Facts())
	for _, name := range clustertest.NodeNames(1, 2) {
		p.Nodes = append(p.Nodes, node.PlanNode{Name: name, Addresses: []string{name}})
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	w.KnownEverywhere(t, []uint32{1, 2}, "n1", "n2")
}

func TestPacemakerForgetsWhoLeaves(t *testing.T) {
	w := clustertest.WithPacemaker(t, 5, 5)
	w.Machine("n5").Crash()
	w.Machine("n5").Deaf = true
	for _, spec := range []planner.DeleteSpec{{Nodes: []string{"n5"}, Offline: true}, {Nodes: []string{"n3", "n4"}}} {
		p, err := dryrun.Delete(spec, w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		if err := w.CarryOut(t, p); err != nil {
			t.Fatal(err)
		}
	}
	w.KnownEverywhere(t, []uint32{1, 2}, "n1", "n2")
	for _, name := range clustertest.NodeNames(3, 4) {
		if b := w.Machine(name); b.Active("pacemaker") || b.Enabled("pacemaker") {
			t.Errorf("%s: pacemaker is active %t, enabled %t", name, b.Active("pacemaker"), b.Enabled("pacemaker"))
		}
	}
}

// A node that has left is out, whatever pacemaker elsewhere makes of it.
func TestANodeLeavesAlsoWherePacemakerDoesNotForgetIt(t *testing.T) {
	w := clustertest.WithPacemaker(t, 4, 4)
	w.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
		if o.Kind == op.KindForgetNode {
			return errors.New("pacemaker does not answer")
		}
		return nil
	}
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	var told []string
	x := w.Executor()
	x.Report = progresstest.Warnings(&told)
	if err := x.Run(t.Context(), p, w.Nodes()); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
	if len(told) != 1 || !strings.Contains(told[0], "n2") || !strings.Contains(told[0], "pacemaker does not answer") {
		t.Errorf("warned of %q", told)
	}
	if open := w.Open(); len(open) > 0 {
		t.Errorf("still open on %v", open)
	}
}

// Whatever operation fails on whatever node, pacemaker is everywhere as it was,
// knows whom it knew, and has the configuration that it had.
func TestAFailedChangeLeavesPacemakerAsItWas(t *testing.T) {
	changes := map[string]func(t *testing.T) (*clustertest.World, *node.Plan, error){
		"add 3 to 5": func(t *testing.T) (*clustertest.World, *node.Plan, error) {
			w := clustertest.WithPacemaker(t, 3, 5)
			p, err := w.PlanAdd(t, "n4", "n5")
			return w, p, err
		},
		"delnode 5 to 3": func(t *testing.T) (*clustertest.World, *node.Plan, error) {
			w := clustertest.WithPacemaker(t, 5, 5)
			p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4", "n5"}}, w.View(t))
			return w, p, err
		},
	}
	state := func(w *clustertest.World) string {
		var all []string
		for _, b := range w.Machines() {
			all = append(all, fmt.Sprintln(b.Name(), b.Active("pacemaker"), b.Enabled("pacemaker"), b.Peers(), b.File(node.CIBPath), b.File(node.CIBPath+".bak")))
		}
		return strings.Join(all, "")
	}
	for name, change := range changes {
		_, plan, err := change(t)
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range plan.Steps {
			for i, operation := range step.Do.Ops {
				if step.Do.Soft {
					continue
				}
				victim := step.Do.Nodes[len(step.Do.Nodes)-1]
				if step.Do.One {
					victim = step.Do.Nodes[0]
				}
				t.Run(fmt.Sprintf("%s: %s of %s on %s", name, operation.Kind, step.ID, victim), func(t *testing.T) {
					w, p, err := change(t)
					if err != nil {
						t.Fatal(err)
					}
					before := state(w)
					w.Machine(victim).Fail = func(n node.Note, o op.Op) error {
						if n == (node.Note{Phase: node.Doing, Step: step.ID}) && o == step.Do.Ops[i] {
							return errors.New("it broke")
						}
						return nil
					}
					if err := w.CarryOut(t, p); err == nil {
						t.Fatal("it did not fail")
					}
					if diff := cmp.Diff(before, state(w)); diff != "" {
						t.Errorf("not as before (-before +after):\n%s", diff)
					}
				})
			}
		}
	}
}

func TestPacemakerThatDoesNotStartInTheClusterIsLeftAsItWas(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 4)
	n4 := w.Machine("n4")
	n4.Fail = func(_ node.Note, o op.Op) error {
		if (o.Kind == op.KindStartUnit || o.Kind == op.KindResetUnit) && o.Unit == "pacemaker" && n4.File(node.ConfPath) != clustertest.DebianDefault {
			return errors.New("systemctl start pacemaker failed")
		}
		return nil
	}
	before := w.State()["n4"]
	p, err := w.PlanAdd(t, "n4")
	if err != nil {
		t.Fatal(err)
	}
	err = w.CarryOut(t, p)
	if _, ok := errors.AsType[*operation.UndoneError](err); !ok {
		t.Errorf("error is %T: %v", err, err)
	}
	if diff := cmp.Diff(before, w.State()["n4"]); diff != "" {
		t.Errorf("n4 is not as before (-before +after):\n%s", diff)
	}
}

// With the cluster's resources and fence devices, a machine that runs alone would start the ones and use the others.
func TestAMachineThatHasNotBeenAddedKeepsNoConfigurationOfPacemaker(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 4)
	n4 := w.Machine("n4")
	n4.Stop("pacemaker")
	n4.SetFile(node.CIBPath, "")
	n4.Fail = func(_ node.Note, o op.Op) error {
		if o.Kind == op.KindAwaitPacemaker {
			return errors.New("it broke")
		}
		return nil
	}
	r := clustertest.Request("n4")
	p, err := dryrun.Add(planner.AddSpec{Nodes: r.Nodes, Links: r.Links, Wait: true}, w.View(t), w.Facts()[3:], clustertest.Key)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); !errors.As(err, new(*operation.UndoneError)) {
		t.Fatalf("%T: %v", err, err)
	}
	if cib := n4.File(node.CIBPath); cib != "" {
		t.Errorf("n4 has %q", cib)
	}
}

// What would fence a node stands against all that stops corosync on it.
func TestANodeThatWouldBeFencedIsNotStopped(t *testing.T) {
	const (
		onlyWithoutQuorum = ""
		usesDLM           = "n3: the distributed lock manager (dlm) is in use; " +
			"Stop everything on the node that uses dlm, such as shared file systems and clustered LVM. " +
			"Then stop dlm on the node (if Pacemaker manages dlm, stop Pacemaker instead): systemctl stop dlm"
		runsHA = "n3: HA is running, so its watchdog would reset the node; " +
			"Stop HA on the node first, and start it again afterwards: systemctl stop pve-ha-lrm && systemctl stop pve-ha-crm"
	)
	running := node.Unit{Loaded: true, Active: "active", Enabled: true}
	tests := []struct {
		name string
		edit func(*node.Facts)
		want string
	}{
		{"pacemaker with fencing", func(f *node.Facts) { f.Fencing = node.FencingOn }, onlyWithoutQuorum},
		{"sbd", func(f *node.Facts) { f.Units["sbd"] = running }, onlyWithoutQuorum},
		{"dlm", func(f *node.Facts) { f.Units["dlm"] = running }, usesDLM},
		{"lockspaces", func(f *node.Facts) { f.DLM = true }, usesDLM},
		{"Proxmox HA", func(f *node.Facts) { f.Units["pve-ha-lrm"] = running }, runsHA},
	}
	service := planner.ServiceSpec{Nodes: []string{"n3"}}
	plans := map[string]func(*view.View) (*node.Plan, error){
		"delnode": func(v *view.View) (*node.Plan, error) {
			return dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}}, v)
		},
		"delnode --force of the others": func(v *view.View) (*node.Plan, error) {
			return dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n1", "n2"}, Force: true}, v)
		},
		"stop": func(v *view.View) (*node.Plan, error) { return dryrun.Stop(service, v) },
		"stop --all": func(v *view.View) (*node.Plan, error) {
			return dryrun.Stop(planner.ServiceSpec{All: true}, v)
		},
		"restart": func(v *view.View) (*node.Plan, error) { return dryrun.Restart(service, v) },
	}
	for _, tt := range tests {
		for verb, plan := range plans {
			t.Run(verb+", "+tt.name, func(t *testing.T) {
				w := clustertest.WithPacemaker(t, 3, 3)
				if strings.Contains(verb, "--force") { // then n3 is left without quorum
					w = clustertest.WithPacemaker(t, 5, 5)
					w.Machine("n4").Crash()
					w.Machine("n5").Crash()
				}
				v := w.View(t)
				tt.edit(v.Nodes[2].Facts)
				_, err := plan(v)
				if tt.want == onlyWithoutQuorum {
					isRefused := slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == problem.CodeFence })
					if losesQuorum := strings.Contains(verb, "--force"); isRefused != losesQuorum || !losesQuorum && err != nil {
						t.Errorf("got %v", err)
					}
					return
				}
				if ps := problem.ProblemsOf(err); !slices.ContainsFunc(ps, func(p problem.Problem) bool { return p.Code == problem.CodeFence && p.String() == tt.want }) {
					t.Errorf("no problem\n%s\namong\n%v", tt.want, err)
				}
			})
		}
	}
}

// Where the members run sbd, pacemaker shuts down on a node that does not.
func TestAddNeedsSbdWhereTheMembersRunIt(t *testing.T) {
	tests := []struct {
		name string
		sbd  node.Unit
		says string
	}{
		{"not installed", node.Unit{}, "n4: sbd is not installed, but the cluster uses it"},
		{"not enabled", node.Unit{Loaded: true}, ""},
		{"as on the members", node.Unit{Loaded: true, Enabled: true}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 4, nil)
			w.Machine("n1").Sbd()
			f := w.Machine("n4").Facts()
			f.Units["sbd"] = tt.sbd
			specs, _ := machine.ParseNodes([]string{"n4,link0=10.0.0.4,link1=10.0.1.4"})
			p, err := dryrun.Add(planner.AddSpec{Nodes: specs}, w.View(t), []*node.Facts{f}, clustertest.Key)
			if (err == nil) != (tt.says == "") || err != nil && !strings.Contains(err.Error(), tt.says) {
				t.Errorf("want %q, got %v", tt.says, err)
			}
			enables := func(s node.Step) bool {
				return slices.ContainsFunc(s.Do.OpsFor("n4"), func(o op.Op) bool { return o.Kind == op.KindEnableUnit && o.Unit == "sbd" })
			}
			if err == nil && !slices.ContainsFunc(p.Steps, enables) {
				t.Error("the plan does not enable sbd on n4")
			}
		})
	}
}

// A journal keeps what its own node has of what is going to be changed, and no
// more: the configuration of pacemaker can be large.
func TestNodesSaveOnlyWhatIsChangedOnThem(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 4)
	p, err := w.PlanAdd(t, "n4")
	if err != nil {
		t.Fatal(err)
	}
	saved := map[string]bool{}
	for _, name := range clustertest.NodeNames(1, 4) {
		paths, _ := (*node.Plan).TouchedBy(p, name)
		saved[name] = slices.Contains(paths, node.CIBPath)
		if !slices.Contains(paths, node.ConfPath) {
			t.Errorf("%s does not save %s", name, node.ConfPath)
		}
	}
	if diff := cmp.Diff(map[string]bool{"n1": false, "n2": false, "n3": false, "n4": true}, saved); diff != "" {
		t.Errorf("who saves %s (-want +got):\n%s", node.CIBPath, diff)
	}
}

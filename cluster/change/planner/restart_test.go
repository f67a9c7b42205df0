package planner_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestRestartIsOneNodeAfterTheOther(t *testing.T) {
	for _, size := range []int{1, 2, 3, 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			w := clustertest.Running(t, size, size, nil)
			if size == 1 {
				w.Trouble = nil // nobody is left while it restarts
			}
			var stopped []string
			for _, m := range w.Machines() {
				m.Fail = func(_ node.Note, o op.Op) error {
					if o.Kind == op.KindStopUnit {
						stopped = append(stopped, m.Name())
						for _, other := range w.Machines() {
							if !other.Active("corosync") {
								t.Errorf("%s is down when %s is to be stopped", other.Name(), m.Name())
							}
						}
					}
					return nil
				}
			}
			p, err := dryrun.Restart(planner.ServiceSpec{All: true}, w.View(t))
			if err != nil {
				t.Fatal(err)
			}
			if err := w.CarryOut(t, p); err != nil {
				t.Fatal(err)
			}
			if len(stopped) != size {
				t.Errorf("restarted %q of %d", stopped, size)
			}
			w.SettledOn(t, stopped...)
		})
	}
}

func TestRestartKeepsQuorum(t *testing.T) {
	w := withN3Stopped(t)
	_, err := dryrun.Restart(planner.ServiceSpec{All: true}, w.View(t))
	if ps := problem.ProblemsOf(err); len(ps) != 2 || ps[0].Code != problem.CodeQuorum || ps[1].Code != problem.CodeQuorum {
		t.Errorf("with a node of three away: %v", err)
	}
}

func TestRestartStopsWhenAMemberDiesMeanwhile(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	p, err := dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n1", "n2"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	w.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
		if o.Kind == op.KindStopUnit {
			return errors.New("n2 was stopped although n3 is dead")
		}
		return nil
	}
	w.Machine("n1").Fail = func(_ node.Note, o op.Op) error {
		if o.Kind == op.KindStartUnit { // the last thing before n2's turn
			w.Machine("n3").Kill()
		}
		return nil
	}
	for i := range p.Steps { // n3 is not waited for, or this would end before
		if post := p.Steps[i].Do.Postcondition; post != nil {
			post.Members = slices.DeleteFunc(post.Members, func(m node.Member) bool { return m.Name == "n3" })
			post.Links = nil
		}
	}
	if err := w.CarryOut(t, p); problem.ProblemsOf(err) == nil || problem.ProblemsOf(err)[0].Code != problem.CodeQuorum {
		t.Errorf("got %v", err)
	}
	if !w.Machine("n2").Active("corosync") {
		t.Error("n2 does not run")
	}
}

// Corosync takes a while to notice that a node has died: a member that cannot be
// asked is not relied on.
func TestWhatStopsANodeDoesNotRelyOnAMemberThatDoesNotAnswer(t *testing.T) {
	one := planner.ServiceSpec{Nodes: []string{"n1"}}
	for name, plan := range map[string]func(*view.View) (*node.Plan, error){
		"restart": func(v *view.View) (*node.Plan, error) { return dryrun.Restart(one, v) },
		"stop":    func(v *view.View) (*node.Plan, error) { return dryrun.Stop(one, v) },
	} {
		for size, refused := range map[int]bool{2: true, 3: true, 4: true, 5: false} {
			t.Run(fmt.Sprintf("%s of %d", name, size), func(t *testing.T) {
				w := clustertest.Running(t, size, size, nil)
				w.Machine("n2").Deaf = true
				p, err := plan(w.View(t))
				if refused {
					if ps := problem.ProblemsOf(err).Errors(); len(ps) != 1 || ps[0].Code != problem.CodeQuorum || !strings.Contains(ps[0].Message, "n2 cannot be reached") {
						t.Errorf("got %v", err)
					}
					return
				}
				if err != nil {
					t.Fatal(err)
				}
				if err := w.CarryOut(t, p); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

func TestEnableChangesOnlyTheBoot(t *testing.T) {
	w := withN3Stopped(t)
	for _, enable := range []bool{false, true} {
		plan := dryrun.Disable
		if enable {
			plan = dryrun.Enable
		}
		p, err := plan(planner.ServiceSpec{All: true}, w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		if err := w.CarryOut(t, p); err != nil {
			t.Fatal(err)
		}
		for _, m := range w.Machines() {
			if m.Enabled("corosync") != enable || m.Active("corosync") != (m.Name() != "n3") {
				t.Errorf("%s: enabled %t, active %t", m.Name(), m.Enabled("corosync"), m.Active("corosync"))
			}
		}
		if again, err := plan(planner.ServiceSpec{All: true}, w.View(t)); err != nil || len(again.Steps) > 0 {
			t.Errorf("once more: %v, %v", again, err)
		}
	}
}

func TestRestartRefusesWhatWouldNotComeBack(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n2").SetFile(node.KeyPath, strings.Repeat("x", 256))
	if _, err := dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n2"}}, w.View(t)); len(problem.ProblemsOf(err)) == 0 {
		t.Error("with another key: planned")
	}
	w = clustertest.Running(t, 3, 3, nil)
	w.WriteConf(edited(t, w.Machine("n1").Running(), 9), "n1", "n2", "n3")
	if _, err := dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n2"}}, w.View(t)); len(problem.ProblemsOf(err)) == 0 {
		t.Error("with files that are ahead of what runs: planned")
	}
}

// Whatever stops corosync on a node is refused while something would fence the
// node for it; what does not is not.
func TestWhatStopsCorosyncIsRefusedWhereANodeWouldBeFenced(t *testing.T) {
	fencers := map[string]func(*node.Facts){
		"dlm":           func(f *node.Facts) { f.DLM = true },
		"HA of Proxmox": func(f *node.Facts) { f.Units["pve-ha-lrm"] = node.Unit{Loaded: true, Active: "active"} },
	}
	link := planner.LinkChange{Number: 0, Network: clustertest.Network1, Restart: true}
	tests := []struct {
		name    string
		edit    func(*corosyncconf.File) error
		plan    func(*view.View) (*node.Plan, error)
		refused bool
	}{
		{"restart n2", nil, func(v *view.View) (*node.Plan, error) {
			return dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n2"}}, v)
		}, true},
		{"restart --all", nil, func(v *view.View) (*node.Plan, error) {
			return dryrun.Restart(planner.ServiceSpec{All: true}, v)
		}, true},
		{"restart n1", nil, func(v *view.View) (*node.Plan, error) {
			return dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n1"}}, v)
		}, false},
		{"stop n2", nil, func(v *view.View) (*node.Plan, error) {
			return dryrun.Stop(planner.ServiceSpec{Nodes: []string{"n2"}}, v)
		}, true},
		{"stop --all", nil, func(v *view.View) (*node.Plan, error) {
			return dryrun.Stop(planner.ServiceSpec{All: true}, v)
		}, true},
		{"link set of udpu", overUDPU, func(v *view.View) (*node.Plan, error) { return dryrun.SetLink(link, v) }, true},
		{"link set of knet", clustertest.OneLink, func(v *view.View) (*node.Plan, error) { return dryrun.SetLink(link, v) }, false},
		{"conf set, one after the other", nil, func(v *view.View) (*node.Plan, error) {
			s := clustertest.SetPath(t, "totem.link_mode", "active")
			s.Restart = true
			return dryrun.ChangeConf(s, v)
		}, true},
		{"conf set, all at once", nil, func(v *view.View) (*node.Plan, error) {
			s := clustertest.SetPath(t, "totem.cluster_name", "other")
			s.Restart = true
			return dryrun.ChangeConf(s, v)
		}, true},
		{"disable", nil, func(v *view.View) (*node.Plan, error) {
			return dryrun.Disable(planner.ServiceSpec{All: true}, v)
		}, false},
	}
	for _, tt := range tests {
		for what, on := range fencers {
			t.Run(tt.name+", "+what, func(t *testing.T) {
				v := clustertest.Running(t, 3, 3, tt.edit).View(t)
				on(v.Nodes[1].Facts)
				_, err := tt.plan(v)
				refused := slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool {
					return p.Code == problem.CodeFence && p.Node == "n2" && p.Remedy.String() != ""
				})
				if refused != tt.refused || !tt.refused && err != nil {
					t.Errorf("refused: %t, want %t; %v", refused, tt.refused, err)
				}
			})
		}
	}
}

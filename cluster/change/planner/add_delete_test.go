package planner_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// From any size to any other, up to seven, no member is without quorum at any
// instant, and two_node is right in the end.
func TestGrowingNeverCostsQuorum(t *testing.T) {
	for m := 1; m <= 6; m++ {
		for n := m + 1; n <= 7; n++ {
			t.Run(fmt.Sprintf("%d to %d", m, n), func(t *testing.T) {
				w := clustertest.Running(t, m, n, nil)
				p, err := w.PlanAdd(t, clustertest.NodeNames(m+1, n)...)
				if err != nil {
					t.Fatal(err)
				}
				if err := w.CarryOut(t, p); err != nil {
					t.Fatal(err)
				}
				w.SettledOn(t, clustertest.NodeNames(1, n)...)
				if open := w.Open(); len(open) > 0 {
					t.Errorf("still open on %v", open)
				}
			})
		}
	}
}

func TestShrinkingNeverCostsQuorum(t *testing.T) {
	for m := 2; m <= 7; m++ {
		for n := 1; n < m; n++ {
			t.Run(fmt.Sprintf("%d to %d", m, n), func(t *testing.T) {
				w := clustertest.Running(t, m, m, nil)
				p, err := dryrun.Delete(planner.DeleteSpec{Nodes: clustertest.NodeNames(n+1, m)}, w.View(t))
				if err != nil {
					t.Fatal(err)
				}
				if err := w.CarryOut(t, p); err != nil {
					t.Fatal(err)
				}
				w.SettledOn(t, clustertest.NodeNames(1, n)...)
				for _, name := range clustertest.NodeNames(n+1, m) {
					b := w.Machine(name)
					if b.File(node.ConfPath) != "" || b.File(node.KeyPath) != "" || b.Active("corosync") || b.Enabled("corosync") {
						t.Errorf("%s could come back: %v %v", name, b.Files(), b.Active("corosync"))
					}
					if b.File(node.KeyPath+".bak") != string(clustertest.Key) {
						t.Errorf("%s: the key was not kept aside", name)
					}
				}
			})
		}
	}
}

func TestDeadNodesAreTakenOffWithoutThem(t *testing.T) {
	for _, dead := range [][]string{{"n5"}, {"n4", "n5"}} {
		w := clustertest.Running(t, 5, 5, nil)
		w.Trouble = nil
		for _, name := range dead {
			w.Machine(name).Deaf = true
			w.Machine(name).Stop("corosync")
		}
		w.Trouble = func(trouble string) { t.Errorf("quorum: %s", trouble) }
		if _, err := dryrun.Delete(planner.DeleteSpec{Nodes: dead}, w.View(t)); !problem.ProblemsOf(err).Has(problem.Refused) {
			t.Errorf("without --offline: %v", err)
		}
		p, err := dryrun.Delete(planner.DeleteSpec{Nodes: dead, Offline: true}, w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		if err := w.CarryOut(t, p); err != nil {
			t.Fatal(err)
		}
		w.SettledOn(t, clustertest.NodeNames(1, 5-len(dead))...)
	}
}

// A node that leaves and runs no corosync need not be in order, and does not stand
// in the way of one that does, whichever was named first.
func TestNodesThatAreDownLeaveFirst(t *testing.T) {
	for _, order := range [][]string{{"n2", "n3"}, {"n3", "n2"}} {
		t.Run(strings.Join(order, " "), func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			w.Machine("n2").Stop("corosync")
			w.Machine("n2").SetFile(node.ConfPath, "totem {\n")
			w.Machine("n2").SetFile(node.KeyPath, "another one")
			w.Trouble = func(trouble string) { t.Errorf("quorum: %s", trouble) }
			// With another file and another key, a Client would take n2 for a machine of another cluster.
			p, err := planner.Delete(planner.DeleteSpec{Nodes: order}, w.View(t))
			if err != nil {
				t.Fatal(err)
			}
			if err := w.CarryOut(t, p); err != nil {
				t.Fatal(err)
			}
			w.SettledOn(t, "n1")
			for _, name := range order {
				if b := w.Machine(name); b.File(node.ConfPath) != "" || b.File(node.KeyPath) != "" || b.Enabled("corosync") {
					t.Errorf("%s could come back: %v", name, b.Files())
				}
			}
		})
	}
}

// What --force allows is done, though it costs quorum for a while.
func TestForceIsNotHeldBackMidway(t *testing.T) {
	w := clustertest.Running(t, 2, 2, clustertest.Setting("quorum.two_node=", "quorum.auto_tie_breaker=1"))
	w.Trouble = nil
	s := planner.DeleteSpec{Nodes: []string{"n2"}}
	if p, err := dryrun.Delete(s, w.View(t)); err != nil || !p.Harms().HasCode(problem.CodeQuorum, "n2") {
		t.Errorf("without --force: %v", err)
	}
	s.Force = true
	p, err := dryrun.Delete(s, w.View(t))
	if err != nil || len(p.Harms()) > 0 {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	if listed := clustertest.Parsed(w.Machine("n1").File(node.ConfPath)).Nodes; len(listed) != 1 || !w.Machine("n1").Runtime().Quorum.Quorate {
		t.Errorf("%+v, %+v", listed, w.Machine("n1").Runtime().Quorum)
	}
}

// What --if-missing takes for a node that is there as asked.
func TestPresentIsAMemberWithItsVote(t *testing.T) {
	spec := func(text string) planner.AddSpec {
		nodes, ps := machine.ParseNodes([]string{text})
		if len(ps) > 0 {
			t.Fatal(ps)
		}
		return planner.AddSpec{Nodes: nodes}
	}
	tests := []struct {
		name string
		node string
		edit func(*clustertest.World)
		code problem.Code // "" is as asked
	}{
		{"a member", "n3", nil, ""},
		{"a member by its full name", "n3.example.com", nil, ""},
		{"with the id that it has", "n3,id=3,votes=1", nil, ""},
		{"with another id", "n3,id=7", nil, problem.CodeDifferent},
		{"with more votes", "n3,votes=2", nil, problem.CodeDifferent},
		{"reinstalled, and alone with the default configuration", "n3", func(w *clustertest.World) {
			w.Machine("n3").Stop("corosync")
			w.Machine("n3").SetFile(node.ConfPath, strings.ReplaceAll(w.Machine("n3").File(node.ConfPath), "prod", "debian"))
		}, problem.CodeDifferent},
		{"stopped", "n3", func(w *clustertest.World) { w.Machine("n3").Stop("corosync") }, problem.CodeDifferent},
		{"apart", "n3", func(w *clustertest.World) { w.Machine("n3").Side(3) }, problem.CodeDifferent},
		{"not reached", "n3", func(w *clustertest.World) { w.Machine("n3").Deaf = true }, problem.CodeFailed},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			if tt.edit != nil {
				tt.edit(w)
				w.Settle()
			}
			missing, ps := spec(tt.node).Present(w.View(t))
			if len(missing) > 0 || (tt.code == "") != (len(ps) == 0) || tt.code != "" && ps[0].Code != tt.code {
				t.Errorf("missing %v, problems %v", missing, ps)
			}
		})
	}
	t.Run("corosync does not answer on any node", func(t *testing.T) {
		v := clustertest.Running(t, 3, 3, nil).View(t)
		for i := range v.Nodes {
			v.Nodes[i].Facts.Runtime = &node.Runtime{Err: errors.New("it hangs")}
		}
		if _, ps := spec("n3").Present(v); len(ps) != 1 || ps[0].Code != problem.CodeDifferent {
			t.Errorf("%v", ps)
		}
	})
	t.Run("each of several is judged", func(t *testing.T) {
		w := clustertest.Running(t, 5, 5, nil)
		w.Trouble = nil
		w.Machine("n4").Stop("corosync")
		w.Machine("n5").Stop("corosync")
		w.Settle()
		s := planner.AddSpec{Nodes: append(spec("n4,votes=2").Nodes, spec("n5").Nodes...)}
		if _, ps := s.Present(w.View(t)); len(ps) != 3 {
			t.Errorf("%v", ps)
		}
	})
	t.Run("listed without its vote by an add that was interrupted", func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, func(f *corosyncconf.File) error { return f.SetNodeVotes(3, 0) })
		v := w.View(t)
		if _, ps := spec("n3").Present(v); len(ps) != 1 || ps[0].Code != problem.CodeDifferent {
			t.Errorf("%v", ps)
		}
		if _, ps := spec("n3,votes=0").Present(v); len(ps) != 0 {
			t.Errorf("%v", ps)
		}
		v.Nodes[2].Facts.Ops = []node.Entry{{ID: "20260101T000000-abcd", Log: []node.Note{{Phase: node.Doing, Step: "stage-1"}}}}
		if _, ps := spec("n3").Present(v); len(ps) != 1 || ps[0].Code != problem.CodeUnfinished {
			t.Errorf("%v", ps)
		}
	})
}

func TestDeleteRefuses(t *testing.T) {
	tests := []struct {
		name string
		edit func(*clustertest.World)
		spec planner.DeleteSpec
		code problem.Code
		want string
	}{
		{"a node that is not in the cluster", nil, planner.DeleteSpec{Nodes: []string{"n9"}}, problem.CodeNoSuchNode,
			"n9: no such node; Check the node name. The cluster consists of n1, n2 and n3."},
		{"the last node", nil, planner.DeleteSpec{Nodes: []string{"n1", "n2", "n3"}}, problem.CodeLast,
			"cannot remove the last node of a cluster; To destroy the whole cluster, run: clusterctl destroy prod"},
		{"when no node that stays can be reached", func(w *clustertest.World) { w.Machine("n2").Deaf, w.Machine("n3").Deaf = true, true }, planner.DeleteSpec{Nodes: []string{"n1"}, Force: true}, problem.CodeLast,
			"none of the remaining nodes is reachable; Restore access to at least one of the remaining nodes first."},
		{"a node that is apart", func(w *clustertest.World) { w.Trouble = nil; w.Machine("n3").Side(3) }, planner.DeleteSpec{Nodes: []string{"n3"}}, problem.CodePartition,
			"the cluster is split into 2 partitions; Restore the network connection between the partitions. " +
				"Alternatively, stop corosync on the nodes that are leaving: clusterctl stop n3"},
		{"--offline for a node that answers", nil, planner.DeleteSpec{Nodes: []string{"n2"}, Offline: true}, problem.CodeOnline,
			"n2: the node is reachable, so it can be stopped and removed cleanly; Omit --offline."},
		{"one node twice", nil, planner.DeleteSpec{Nodes: []string{"n2", "2"}}, problem.CodeDuplicate,
			"2: node specified more than once; Specify each node only once."},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			if tt.edit != nil {
				tt.edit(w)
			}
			_, err := dryrun.Delete(tt.spec, w.View(t))
			for _, p := range problem.ProblemsOf(err) {
				if p.Code == tt.code && p.String() == tt.want {
					return
				}
			}
			t.Errorf("no problem %s:\n  %s\namong:\n%v", tt.code, tt.want, err)
		})
	}
}

// A member that SSH does not reach would reload its old file; a cluster with
// files that differ, or that is split, is not touched either.
func TestAClusterThatIsNotSettledIsNotChanged(t *testing.T) {
	tests := []struct {
		name string
		edit func(*clustertest.World)
		code problem.Code
	}{
		{"a member cannot be reached", func(w *clustertest.World) { w.Machine("n3").Deaf = true }, problem.CodeFailed},
		{"a file differs", func(w *clustertest.World) {
			w.Change(t, "n3", clustertest.SetPath(t, "totem.token", "7000").Edit)
		}, problem.CodeConfigDrift},
		{"a file is ahead of what runs", func(w *clustertest.World) {
			for _, b := range w.Machines() {
				if b.Active("corosync") {
					b.SetFile(node.ConfPath, strings.Replace(b.File(node.ConfPath), "config_version: 1", "config_version: 2", 1))
				}
			}
		}, problem.CodeConfigPending},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 4, nil)
			tt.edit(w)
			_, addErr := w.PlanAdd(t, "n4")
			_, delErr := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n2"}}, w.View(t))
			for what, err := range map[string]error{"add": addErr, "delnode": delErr} {
				if !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == tt.code }) {
					t.Errorf("%s: no problem %s among:\n%v", what, tt.code, err)
				}
			}
		})
	}
}

// Whatever single operation fails on whatever node, the old nodes have their
// old content under a higher version, which runs; the new ones are as before;
// and quorum was there all the time.
func TestAFailedChangeIsTakenBackWithoutCostingQuorum(t *testing.T) {
	changes := []struct {
		name              string
		members, machines int
		plan              func(*clustertest.World) (*node.Plan, error)
	}{
		{"add 1 to 2", 1, 2, func(w *clustertest.World) (*node.Plan, error) { return w.PlanAdd(t, "n2") }},
		{"add 2 to 5", 2, 5, func(w *clustertest.World) (*node.Plan, error) { return w.PlanAdd(t, "n3", "n4", "n5") }},
		{"delnode 5 to 2", 5, 5, func(w *clustertest.World) (*node.Plan, error) {
			return dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3", "n4", "n5"}}, w.View(t))
		}},
	}
	for _, c := range changes {
		plan, err := c.plan(clustertest.Running(t, c.members, c.machines, nil))
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range plan.Steps {
			for _, victim := range step.Do.Nodes {
				for i, opened := range step.Do.Ops {
					t.Run(fmt.Sprintf("%s: %s of %s on %s", c.name, opened.Kind, step.ID, victim), func(t *testing.T) {
						w := clustertest.Running(t, c.members, c.machines, nil)
						before := w.State()
						content := map[string]string{}
						for _, b := range w.Machines() {
							name := b.Name()
							content[name] = b.File(node.ConfPath)
						}
						failed := false
						w.Machine(victim).Fail = func(n node.Note, o op.Op) error {
							if n == (node.Note{Phase: node.Doing, Step: step.ID}) && o == step.Do.Ops[i] {
								failed = true
								return errors.New("it broke")
							}
							return nil
						}
						err := w.CarryOut(t, new(*plan))
						if !failed && err == nil {
							return // one of several nodes was enough, and it was another
						}
						if step.ID == "exit" { // its failure is only a warning
							if err != nil {
								t.Fatal(err)
							}
							w.SettledOn(t, "n1", "n2")
							return
						}
						if _, ok := errors.AsType[*operation.UndoneError](err); !ok {
							t.Fatalf("error is %T: %v", err, err)
						}
						w.SameButVersion(t, before, content)
					})
				}
			}
		}
	}
}

// A member lost in the middle leaves the operation open; the others are at one,
// and when it is back, undo brings it there too.
func TestAMemberLostMidwayIsBroughtBackByUndo(t *testing.T) {
	w := clustertest.Running(t, 3, 5, nil)
	_, plan := w, func() *node.Plan { p, _ := w.PlanAdd(t, "n4", "n5"); return p }()
	for _, step := range plan.Steps {
		for _, victim := range step.Do.Nodes {
			clustertest.InBubble(t, fmt.Sprintf("%s lost in %s", victim, step.ID), func(t *testing.T) {
				w := clustertest.Running(t, 3, 5, nil)
				before := w.State()
				content := map[string]string{}
				for _, b := range w.Machines() {
					name := b.Name()
					content[name] = b.File(node.ConfPath)
				}
				p, err := w.PlanAdd(t, "n4", "n5")
				if err != nil {
					t.Fatal(err)
				}
				w.Trouble = func(trouble string) {
					if !strings.HasPrefix(trouble, victim+" ") { // a new node by itself has no vote yet
						t.Errorf("quorum: %s", trouble)
					}
				}
				clustertest.CutAtStep(w, victim, step.ID)
				err = w.CarryOut(t, p)
				if err == nil && step.Do.One {
					return // another node did it
				}
				if _, ok := errors.AsType[*operation.UnfinishedOpError](err); !ok {
					t.Fatalf("error is %T: %v", err, err)
				}
				w.Machine(victim).Deaf, w.Machine(victim).Fail = false, nil
				ops := operation.Operations(w.Facts())
				if len(ops) != 1 {
					t.Fatalf("%d operations are open", len(ops))
				}
				nodes := w.Nodes()
				defer connect.CloseAll(nodes)
				if err := w.Executor().Undo(t.Context(), ops[0], nodes); err != nil {
					t.Fatal(err)
				}
				w.SameButVersion(t, before, content)
			})
		}
	}
}

// What gives new nodes their votes is put in place only when all see them as
// members, although it is tested while they are waited for.
func TestVotesComeWhenNewNodesAreSeen(t *testing.T) {
	w := clustertest.Running(t, 3, 5, nil)
	p, err := w.PlanAdd(t, "n4", "n5")
	if err != nil {
		t.Fatal(err)
	}
	seen := false
	for _, s := range p.Steps {
		for _, o := range s.Do.Ops {
			if !seen && o.Kind == op.KindSwapFile && clustertest.Parsed(string(p.Blobs[o.Blob])).ExpectedVotes() > 3 {
				t.Errorf("%s: votes are given before the new nodes are seen", s.ID)
			}
		}
		seen = seen || s.Do.Postcondition != nil && len(s.Do.Postcondition.Members) == 5
	}
	if !seen {
		t.Error("the new nodes are not waited for")
	}
}

func TestALeavingNodeLosesItsVoteBeforeItStops(t *testing.T) {
	p := planDelete(t, clustertest.Running(t, 4, 4, nil).View(t))
	written, loaded := 4, 4
	for _, s := range p.Steps {
		for _, o := range s.Do.Ops {
			switch o.Kind {
			case op.KindSwapFile:
				written = clustertest.Parsed(string(p.Blobs[o.Blob])).ExpectedVotes()
			case op.KindReloadConf:
				loaded = written
			case op.KindStopUnit:
				if loaded != 3 {
					t.Errorf("%s: the cluster expects %d votes when n3 stops", s.ID, loaded)
				}
				return
			}
		}
	}
	t.Error("n3 does not stop")
}

// A clone still has the host name n3, and runs add --if-missing with its own address.
func TestALocalNamesakeOfAMemberIsMissing(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	for address, isMissing := range map[string]bool{"10.0.0.3": false, "10.0.0.4": true} {
		s := planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n3", Address: address}}}
		if missing, ps := s.Present(w.View(t)); len(missing) > 0 != isMissing || len(ps) > 0 {
			t.Errorf("%s: missing %v, problems %v", address, missing, ps)
		}
	}
}

func TestDeleteBesideDeadNodesNeedsQuorumAfterwards(t *testing.T) {
	n2 := planner.DeleteSpec{Nodes: []string{"n2"}}
	t.Run("one of two is enough with two_node", func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		w.Lose("n3")
		if p, err := dryrun.Delete(n2, w.View(t)); err != nil || !p.Harms().HasCode(problem.CodeQuorum, "") {
			t.Errorf("without fencing: got %v", err)
		}
		p, err := dryrun.Delete(n2, fencedHosts.on(w.View(t), "n2"))
		if err != nil {
			t.Fatal(err)
		}
		if lowest := p.Quorum.Lowest; lowest.Votes < lowest.Quorum {
			t.Errorf("quorum is lost: %+v", lowest)
		}
	})
	t.Run("two of four are not", func(t *testing.T) {
		w := clustertest.Running(t, 5, 5, nil)
		w.Lose("n4")
		w.Lose("n5")
		_, err := planner.Delete(n2, w.View(t))
		ps := problem.ProblemsOf(err).Errors()
		if len(ps) != 1 || ps[0].Code != problem.CodeQuorum || !slices.Contains(ps[0].Remedy.Lines(), "clusterctl delnode --offline n4 n5") {
			t.Errorf("got %v", err)
		}
	})
}

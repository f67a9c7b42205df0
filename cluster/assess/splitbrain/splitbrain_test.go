package splitbrain_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/test/clustertest"
	"clusterctl/test/progresstest"
	"clusterctl/test/sim"
)

// site is a simulated cluster, and what clusterctl has told its admin.
type site struct {
	*clustertest.World
	client   *cluster.Client
	warnings []string
}

// onCluster runs a test on a healthy cluster.
func onCluster(t *testing.T, nodes int, test func(*testing.T, *site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{World: clustertest.Running(t, nodes, nodes+1, nil)}
		s.Trouble = nil
		s.client = &cluster.Client{Connector: &connect.Connector{Connect: s.Admin.Connect}, Report: progresstest.Warnings(&s.warnings)}
		test(t, s)
	})
}

func seed(name string) []node.PlanNode {
	return []node.PlanNode{{Name: name, Addresses: []string{name}}}
}

func named(names ...string) planner.ServiceSpec { return planner.ServiceSpec{Nodes: names} }

func (s *site) cutOff(names ...string) {
	for _, name := range names {
		s.Machine(name).Side(1)
	}
	s.Settle()
}

func (s *site) stopByHand(names ...string) {
	for _, name := range names {
		s.Machine(name).Stop("corosync")
	}
	s.Settle()
}

// force lowers the expected votes of a node to 1 while clusterctl cannot see the others.
func (s *site) force(t *testing.T, name string) {
	t.Helper()
	for _, m := range s.Machines() {
		m.Deaf = m.Name() != name
	}
	if _, err := s.client.Expected(t.Context(), seed(name), 1); err != nil {
		t.Fatal(err)
	}
	for _, m := range s.Machines() {
		m.Deaf = false
	}
	s.Settle()
}

func (s *site) wantQuorate(t *testing.T, want ...string) {
	t.Helper()
	s.Settle()
	var got []string
	for _, m := range s.Machines() {
		if rt := m.Runtime(); rt != nil && rt.Quorum.Quorate {
			got = append(got, m.Name())
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%v have quorum, want %v", got, want)
	}
}

func (s *site) view(t *testing.T) *view.View {
	t.Helper()
	v, err := s.client.Look(t.Context(), seed("n1"))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// wantFirst checks the code of the first problem, and returns the commands of its remedy.
func wantFirst(t *testing.T, err error, code problem.Code) []string {
	t.Helper()
	ps := problem.ProblemsOf(err)
	if len(ps) == 0 || ps[0].Code != code {
		t.Fatalf("want %s first, got: %v", code, err)
	}
	return ps[0].Remedy.Lines()
}

func TestExpectedIsRefusedBesideAQuoratePartition(t *testing.T) {
	onCluster(t, 3, func(t *testing.T, s *site) {
		s.cutOff("n3")
		_, err := s.client.Expected(t.Context(), seed("n3"), 1)
		commands := wantFirst(t, err, problem.CodeSecondQuorum)
		s.wantQuorate(t, "n1", "n2")

		want := []string{"clusterctl stop --all", "clusterctl disable n1 n2", "clusterctl start n3", "clusterctl -H n3 expected 1"}
		if !slices.Equal(commands[1:], want) {
			t.Fatalf("the way to continue on n3 is %q, want %q", commands[1:], want)
		}
		_, stopErr := s.client.Stop(t.Context(), seed("n3"), planner.ServiceSpec{All: true})
		_, disableErr := s.client.Disable(t.Context(), seed("n3"), named("n1", "n2"))
		_, startErr := s.client.Start(t.Context(), seed("n3"), named("n3"))
		_, expectedErr := s.client.Expected(t.Context(), seed("n3"), 1)
		if err := errors.Join(stopErr, disableErr, startErr, expectedErr); err != nil {
			t.Fatal(err)
		}
		s.wantQuorate(t, "n3")
	})
}

func TestOnlyOneHalfOfAnEvenSplitGetsQuorum(t *testing.T) {
	onCluster(t, 4, func(t *testing.T, s *site) {
		s.cutOff("n3", "n4")
		if _, err := s.client.Expected(t.Context(), seed("n3"), 2); err != nil {
			t.Fatal(err)
		}

		_, err := s.client.Expected(t.Context(), seed("n1"), 2)
		wantFirst(t, err, problem.CodeSecondQuorum)
		s.wantQuorate(t, "n3", "n4")
	})
}

func TestNodesStartInTurnBesideAForcedQuorum(t *testing.T) {
	for name, tt := range map[string]struct {
		cut, quorate []string
		fails        bool
	}{
		"the network works":          {quorate: []string{"n1", "n2", "n3"}},
		"the forced node is cut off": {cut: []string{"n1"}, quorate: []string{"n1"}, fails: true},
		"the last node is cut off":   {cut: []string{"n3"}, quorate: []string{"n1", "n2"}, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			onCluster(t, 3, func(t *testing.T, s *site) {
				s.stopByHand("n2", "n3")
				s.force(t, "n1")
				s.cutOff(tt.cut...)

				task, err := s.client.Start(t.Context(), seed("n1"), named("n2", "n3"))
				if (err != nil) != tt.fails {
					t.Errorf("start: %v", err)
				}
				if steps := task.Plan.Steps; !slices.Equal(steps[0].Do.Nodes, []string{"n2"}) || !slices.Equal(steps[1].Do.Nodes, []string{"n3"}) {
					t.Errorf("the nodes do not start in turn: %+v", steps)
				}
				s.wantQuorate(t, tt.quorate...)
			})
		})
	}
}

func TestAColdStartStartsAllNodesAtOnce(t *testing.T) {
	onCluster(t, 3, func(t *testing.T, s *site) {
		s.stopByHand("n1", "n2", "n3")
		task, err := s.client.Start(t.Context(), seed("n1"), planner.ServiceSpec{All: true})
		if err != nil || len(task.Plan.Steps[0].Do.Nodes) != 3 || len(task.Plan.Notes) > 0 {
			t.Errorf("%v, %+v", err, task.Plan)
		}
	})
}

func TestStartIsRefusedIfTheNodeCouldCompleteAnotherPartition(t *testing.T) {
	onCluster(t, 3, func(t *testing.T, s *site) {
		s.cutOff("n1")
		s.stopByHand("n3")
		s.force(t, "n1")

		_, err := s.client.Start(t.Context(), seed("n1"), named("n3"))
		if commands := wantFirst(t, err, problem.CodeSecondQuorum); !slices.Contains(commands, "clusterctl stop n2") {
			t.Errorf("the remedy has %q", commands)
		}
		s.wantQuorate(t, "n1")
	})
}

func TestRestartSaysThatACutOffNodeStaysOut(t *testing.T) {
	onCluster(t, 3, func(t *testing.T, s *site) {
		s.cutOff("n3")
		task, err := s.client.Restart(t.Context(), seed("n1"), named("n3"))
		if err != nil || !task.Plan.Notes.HasCode(problem.CodePartition, "n3") {
			t.Errorf("%v, %v", err, task.Plan.Notes)
		}
		s.wantQuorate(t, "n1", "n2")
	})
}

// inSplitBrain runs a test on three nodes, of which n3 has its own quorum.
func inSplitBrain(t *testing.T, test func(*testing.T, *site)) {
	onCluster(t, 3, func(t *testing.T, s *site) {
		s.cutOff("n3")
		s.force(t, "n3")
		s.wantQuorate(t, "n1", "n2", "n3")
		s.warnings = nil
		test(t, s)
	})
}

// onlyError returns the error of a call.
func onlyError[T any](_ T, err error) error { return err }

func TestNoCommandSaysYesInASplitBrain(t *testing.T) {
	n1 := seed("n1")
	file, err := desired.Parse("prod.yaml", []byte("cluster: prod\nnodes:\n  n1:\n  n2:\n  n3:\n"))
	if err != nil {
		t.Fatal(err)
	}
	create := clustertest.Request("n1", "n2", "n3")
	create.IfMissing = true

	for name, call := range map[string]func(context.Context, *cluster.Client) error{
		"status": func(ctx context.Context, c *cluster.Client) error {
			s, err := c.Status(ctx, n1)
			return errors.Join(err, s.Problems.Err())
		},
		"qdevice status": func(ctx context.Context, c *cluster.Client) error {
			s, err := c.DeviceStatus(ctx, n1)
			return errors.Join(err, s.Problems.Err())
		},
		"doctor": func(ctx context.Context, c *cluster.Client) error {
			causes, err := sim.CausesOf(c.Diagnose(ctx, n1))
			return errors.Join(err, problem.Problems{{Code: causes[0].Code}})
		},
		"ok-to-stop": func(ctx context.Context, c *cluster.Client) error {
			reasons, err := sim.ReasonsOf(c.AskToStop(ctx, n1, planner.ServiceSpec{Nodes: []string{"n3"}}))
			return errors.Join(err, reasons.Err())
		},
		"whatif": func(ctx context.Context, c *cluster.Client) error {
			return onlyError(c.WhatIf(ctx, n1, nil))
		},
		"expected": func(ctx context.Context, c *cluster.Client) error { return onlyError(c.Expected(ctx, n1, 2)) },
		"start --all": func(ctx context.Context, c *cluster.Client) error {
			return onlyError(c.Start(ctx, n1, planner.ServiceSpec{All: true}))
		},
		"restart":             func(ctx context.Context, c *cluster.Client) error { return onlyError(c.Restart(ctx, n1, named("n3"))) },
		"drain":               func(ctx context.Context, c *cluster.Client) error { return onlyError(c.Drain(ctx, n1, named("n2"))) },
		"create --if-missing": func(ctx context.Context, c *cluster.Client) error { return onlyError(c.Create(ctx, create)) },
		"add --if-missing": func(ctx context.Context, c *cluster.Client) error {
			return onlyError(c.Add(ctx, n1, planner.AddSpec{Nodes: clustertest.Request("n2").Nodes}, true))
		},
		"apply --check": func(ctx context.Context, c *cluster.Client) error {
			return onlyError(c.Apply(ctx, n1, cluster.ApplySpec{File: file, CheckOnly: true}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inSplitBrain(t, func(t *testing.T, s *site) {
				before := s.State()
				wantFirst(t, call(t.Context(), s.client), problem.CodeSplitBrain)
				if !maps.Equal(before, s.State()) {
					t.Error("the machines have changed")
				}
			})
		})
	}
}

func TestOtherCommandsBeginWithTheSplitBrain(t *testing.T) {
	n1 := seed("n1")
	for name, call := range map[string]func(context.Context, *cluster.Client) error{
		"conf show":    func(ctx context.Context, c *cluster.Client) error { return onlyError(c.Look(ctx, n1)) },
		"conf history": func(ctx context.Context, c *cluster.Client) error { return onlyError(c.History(ctx, n1)) },
		"link list":    func(ctx context.Context, c *cluster.Client) error { return onlyError(c.Links(ctx, n1)) },
		"op list":      func(ctx context.Context, c *cluster.Client) error { return onlyError(c.Operations(ctx, n1)) },
		"disable":      func(ctx context.Context, c *cluster.Client) error { return onlyError(c.Disable(ctx, n1, named("n3"))) },
	} {
		t.Run(name, func(t *testing.T) {
			inSplitBrain(t, func(t *testing.T, s *site) {
				message := splitbrain.Find(s.view(t))[0].Message
				s.warnings = nil
				if err := call(t.Context(), s.client); err != nil || len(s.warnings) == 0 || !strings.Contains(s.warnings[0], message) {
					t.Errorf("%v, %q", err, s.warnings)
				}
			})
		})
	}
}

func TestTheMetricsCountQuoratePartitions(t *testing.T) {
	inSplitBrain(t, func(t *testing.T, s *site) {
		var text strings.Builder
		status, err := s.client.WriteMetrics(t.Context(), seed("n3"), &text)
		if err != nil || !status.Problems.HasCode(problem.CodePartition, "") {
			t.Fatal(status, err)
		}
		if want := "clusterctl_quorate_partitions{cluster=\"prod\"} 2\n"; !strings.Contains(text.String(), want) {
			t.Errorf("the metrics lack %q:\n%s", want, &text)
		}
	})
}

func TestEitherSideOfASplitBrainCanBeStopped(t *testing.T) {
	for _, tt := range []struct{ stopped, quorate []string }{
		{[]string{"n3"}, []string{"n1", "n2"}},
		{[]string{"n1", "n2"}, []string{"n3"}},
	} {
		inSplitBrain(t, func(t *testing.T, s *site) {
			commands := wantFirst(t, splitbrain.Find(s.view(t)), problem.CodeSplitBrain)
			if want := "clusterctl stop " + strings.Join(tt.stopped, " "); !slices.Contains(commands, want) {
				t.Errorf("the remedy has %q, want %q", commands, want)
			}
			if _, err := s.client.Stop(t.Context(), seed("n1"), named(tt.stopped...)); err != nil {
				t.Error(err)
			}
			s.wantQuorate(t, tt.quorate...)
		})
	}
}

func TestStoppingBothSidesOrHalfOfOneIsRefused(t *testing.T) {
	for _, names := range [][]string{{"n1"}, {"n1", "n3"}, {"n1", "n2", "n3"}} {
		inSplitBrain(t, func(t *testing.T, s *site) {
			wantFirst(t, onlyError(s.client.Stop(t.Context(), seed("n1"), named(names...))), problem.CodeQuorum)
			s.wantQuorate(t, "n1", "n2", "n3")
		})
	}
}

func TestTheReportShowsWhatRunsOnEachSide(t *testing.T) {
	inSplitBrain(t, func(t *testing.T, s *site) {
		v := s.view(t)
		resources := []crm.Resource{{ID: "web", Nodes: []string{"n1"}}, {ID: "db", Role: crm.Promoted, Nodes: []string{"n3"}}}
		for _, n := range v.Nodes {
			state := &crm.State{Resources: resources}
			for _, name := range []string{"n1", "n2", "n3"} {
				state.Nodes = append(state.Nodes, crm.Node{Name: name, ID: name[1:], Online: (name == "n3") == (n.Name == "n3")})
			}
			n.Facts.Pacemaker = state
		}

		work := map[string][]string{} // by the command that stops it
		for _, item := range splitbrain.Find(v)[0].Remedy.Items() {
			for _, r := range resources {
				if len(item.Lines()) > 0 && strings.Contains(item.Sentence, " "+r.ID+".") {
					work[item.Lines()[0]] = append(work[item.Lines()[0]], r.ID)
				}
			}
		}
		want := map[string][]string{"clusterctl stop n1 n2": {"web"}, "clusterctl stop n3 --accept no-successor": {"db"}}
		if !maps.EqualFunc(work, want, slices.Equal) {
			t.Errorf("got %v, want %v", work, want)
		}
	})
}

// The admin chooses a side by this report, so a partition must not look idle because it could not be read.
func TestTheReportCallsNoUnreadNodeIdle(t *testing.T) {
	onlyCorosync := func(t *testing.T) *clustertest.World { return clustertest.Running(t, 3, 3, nil) }
	withPacemaker := func(t *testing.T) *clustertest.World { return clustertest.WithPacemaker(t, 3, 3) }
	withPVE := func(t *testing.T) *clustertest.World { return clustertest.WithPVE(t, 3, 3) }
	loseN2 := func(v *view.View) { v.Node("n2").Facts, v.Node("n2").Err = nil, errors.New("no route") }
	const stopN1, powerOffN1 = "ssh root@n1 systemctl stop corosync", "ssh root@n1 systemctl poweroff"

	for _, tt := range []struct {
		name    string
		world   func(*testing.T) *clustertest.World
		change  func(*view.View)
		work    []string // what the report must name beside the partition's name
		command string
	}{
		{"corosync alone", onlyCorosync, loseN2, []string{"n2"}, stopN1},
		{"Pacemaker", withPacemaker, loseN2, []string{"n2"}, stopN1},
		{"Proxmox VE", withPVE, loseN2, []string{"n2"}, stopN1},
		{"another node knows the guests", withPVE, func(v *view.View) {
			loseN2(v)
			v.Node("n1").Facts.PVE.Homes = map[string][]string{"n2": {"qemu-server/100.conf", "config"}}
		}, []string{"n2", "100"}, powerOffN1},
		{"pmxcfs does not answer", withPVE, func(v *view.View) { v.Node("n2").Facts.PVE.Mounted = false }, []string{"n2"}, powerOffN1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &site{World: tt.world(t)}
				s.Trouble = nil
				s.client = &cluster.Client{Connector: &connect.Connector{Connect: s.Admin.Connect}, SkipReachTest: true}
				s.cutOff("n3")
				s.force(t, "n3")
				v := s.view(t)
				tt.change(v)

				items := splitbrain.Find(v)[0].Remedy.Items()
				side := items[slices.IndexFunc(items, func(item howto.Item) bool { return strings.Contains(item.Sentence, "n1+n2") })]
				_, work, _ := strings.Cut(side.Sentence, "n1+n2")
				for _, word := range tt.work {
					if !strings.Contains(work, word) {
						t.Errorf("%s is missing: %s", word, side.Sentence)
					}
				}
				if got := side.Lines()[0]; got != tt.command {
					t.Errorf("the first command is %q, want %q", got, tt.command)
				}
			})
		})
	}
}

// Nodes answer at different moments, so one may still report the membership from before a node left.
func TestAChangingMembershipIsNoSplitBrain(t *testing.T) {
	onCluster(t, 3, func(t *testing.T, s *site) {
		early := s.Machine("n1").Runtime()
		s.cutOff("n1")
		v := s.view(t)
		v.Nodes[0].Facts.Runtime = early
		if found := splitbrain.Find(v); len(view.Partitions(v)) != 2 || found != nil {
			t.Errorf("%d partitions: %v", len(view.Partitions(v)), found)
		}
	})
}

func TestDelnodeDoesNotTakeANodeThatRefusesTheLoginForDead(t *testing.T) {
	onCluster(t, 3, func(t *testing.T, s *site) {
		s.cutOff("n3")
		s.client.Connector.Connect = func(ctx context.Context, n node.PlanNode) (node.Node, error) {
			if n.Name == "n3" {
				return nil, &problem.NodeError{Node: "n3", Code: problem.CodeAuth, Err: errors.New("permission denied")}
			}
			return s.Admin.Connect(ctx, n)
		}

		spec := planner.DeleteSpec{Nodes: []string{"n3"}}
		if commands := wantFirst(t, onlyError(s.client.Delete(t.Context(), seed("n1"), spec)), problem.CodeAuth); len(commands) > 0 {
			t.Errorf("the remedy has %q", commands)
		}
		spec.Offline = true
		if removal, err := s.client.Delete(t.Context(), seed("n1"), spec); err != nil || !removal.Plan.Notes.HasCode(problem.CodeOnline, "n3") {
			t.Errorf("with --offline: %v", err)
		}
	})
}

func TestAnUnreadNodeIsWarnedOfOnlyIfItCanHaveQuorumUnforced(t *testing.T) {
	for _, tt := range []struct {
		name     string
		nodes    int
		prepare  func(*testing.T, *site)
		command  func(*cluster.Client, context.Context, []node.PlanNode, planner.ServiceSpec) (*cluster.Task, error)
		spec     planner.ServiceSpec
		isWarned bool
	}{
		{"a start beside one dead node of five", 5, func(*testing.T, *site) {}, (*cluster.Client).Start, named("n2"), false},
		{"a stop of all beside it", 5, func(*testing.T, *site) {}, (*cluster.Client).Stop, planner.ServiceSpec{All: true}, false},
		{"a start that gives quorum", 3, func(*testing.T, *site) {}, (*cluster.Client).Start, named("n2"), false},
		{"a start beside a forced quorum", 3, func(t *testing.T, s *site) {
			if _, err := s.client.Expected(t.Context(), seed("n1"), 1); err != nil {
				t.Fatal(err)
			}
		}, (*cluster.Client).Start, named("n2"), true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			onCluster(t, tt.nodes, func(t *testing.T, s *site) {
				s.Machine(fmt.Sprint("n", tt.nodes)).Crash()
				s.stopByHand("n2")
				tt.prepare(t, s)

				task, err := tt.command(s.client, t.Context(), seed("n1"), tt.spec)
				if task.Done == tt.isWarned || problem.ProblemsOf(err).HasCode(problem.CodeSecondQuorum, "") != tt.isWarned {
					t.Errorf("%v, %v", err, task.Plan.Notes)
				}
			})
		})
	}
}

package verdict_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/test/clustertest"
)

func TestCorosyncStopsOnlyAfterTheTasksOfItsNode(t *testing.T) {
	s := newGuestSite(t, "vm:100", "memory: 16", false)
	for _, command := range []string{"stop", "restart", "restart --all", "conf set --restart", "delnode", "separate", "park"} {
		p, err := s.plan(t, command, "n2", asUsual)
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		if first := p.Steps[0].Do; !first.HasOp(op.KindAwaitTasks) || len(first.Nodes) != 3 {
			t.Errorf("%s begins with %+v", command, first)
		}
		var awaited []string
		for _, step := range p.Steps {
			switch {
			case step.Do.HasOp(op.KindAwaitTasks):
				awaited = op.AwaitedNodesOf(step.Do.Ops[0])
			case strings.HasPrefix(step.What, "stop corosync") && !slices.Equal(awaited, step.Do.Nodes):
				t.Errorf("%s: %q follows a wait for %v", command, step.What, awaited)
			case !strings.HasPrefix(step.What, "check that no new guests") && !strings.HasPrefix(step.ID, "ha-off"):
				awaited = nil
			}
		}
	}
}

func TestAStopOfAllNodesWaitsForBackupsUnlessItHasADeadline(t *testing.T) {
	s := newGuestSite(t, "vm:100", "memory: 16", false)
	c := s.client(func(context.Context, *cluster.Task) (bool, error) { return false, nil })
	for _, tt := range []struct {
		name   string
		run    func(context.Context, []node.PlanNode, planner.ServiceSpec) (*cluster.Task, error)
		within time.Duration
	}{{"stop", c.Stop, 0}, {"power off", c.PowerOff, 0}, {"power off in time", c.PowerOff, time.Hour}} {
		task, err := tt.run(t.Context(), seeds, planner.ServiceSpec{All: true, Within: tt.within})
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		first := task.Plan.Steps[0].Do
		if waits := first.Ops[0] == op.AwaitTasks([]string{"n1", "n2", "n3"}) && !first.Soft; waits != (tt.within == 0) {
			t.Errorf("%s begins with %+v", tt.name, first)
		}
	}
}

func TestAStuckTaskDoesNotPreventARestartWithForce(t *testing.T) {
	s := newGuestSite(t, "vm:100", "memory: 16", false)
	for _, command := range []string{"stop", "restart"} {
		if p, err := s.plan(t, command, "n2", risk.Options{Force: true}); err != nil || stepWith(p, op.KindAwaitTasks) >= 0 {
			t.Errorf("%s: %+v, %v", command, p, err)
		}
	}
}

func TestAResumedStopWaitsForTasksAgainAndIsUndoneIfThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newGuestSite(t, "vm:100", "memory: 16", false)
		p, err := s.plan(t, "stop", "n2", asUsual)
		if err != nil {
			t.Fatal(err)
		}
		clustertest.KillAtStep(t, s.World, p, "n2", "stop")
		s.Machine("n2").Stop("corosync")
		s.FailWith(func() {}) // n1 takes part only in the wait
		err = s.Executor().Resume(t.Context(), s.OnlyOperation(t), s.Nodes())
		if _, isUndone := errors.AsType[*operation.UndoneError](err); !isUndone {
			t.Fatalf("got %v", err)
		}
		if !s.Machine("n2").Active("corosync") {
			t.Error("corosync stays off on n2")
		}
	})
}

func TestAResumeAtTheCheckOfGuestsWaitsForTasksAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newGuestSite(t, "vm:100", "memory: 16", false)
		p, err := s.plan(t, "delnode", "n2", asUsual)
		if err != nil {
			t.Fatal(err)
		}
		check := slices.IndexFunc(p.Steps, func(step node.Step) bool { return strings.HasPrefix(step.ID, "late-tasks-guests") })
		clustertest.KillAtStep(t, s.World, p, "n2", p.Steps[check].ID)
		if next := s.OnlyOperation(t).Left(false).Steps[0]; !next.Do.HasOp(op.KindAwaitTasks) {
			t.Errorf("it resumes with %q", next.What)
		}
	})
}

func TestAResumedStopStopsHAAgain(t *testing.T) {
	for _, options := range []risk.Options{asUsual, {Force: true}} {
		synctest.Test(t, func(t *testing.T) {
			s := newGuestSite(t, "vm:100", "memory: 16", true)
			n2 := s.Machine("n2")
			n2.Guard()
			p, err := s.plan(t, "stop", "n2", options)
			if err != nil {
				t.Fatal(err)
			}
			clustertest.KillAtStep(t, s.World, p, "n2", "stop")
			n2.Guard() // as a reboot does
			if err := s.Executor().Resume(t.Context(), s.OnlyOperation(t), s.Nodes()); err != nil {
				t.Fatal(err)
			}
			if n2.Armed() || n2.Active("corosync") {
				t.Errorf("the watchdog is held: %v; corosync runs: %v", n2.Armed(), n2.Active("corosync"))
			}
		})
	}
}

func TestARollbackWaitsOnlyForTheMigrationsOfNodesThatItRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newGuestSite(t, "vm:100", "memory: 16", false)
		p, err := s.plan(t, "conf set --restart", "", asUsual)
		if err != nil {
			t.Fatal(err)
		}
		var awaited []string
		s.Machine("n1").Fail = func(n node.Note, o op.Op) error {
			if n.Step == "late-tasks-2" {
				return errors.New("it broke")
			}
			if n.Phase != node.Doing && o.Kind == op.KindAwaitTasks {
				awaited = append(awaited, op.AwaitedNodesOf(o)...)
			}
			return nil
		}
		if err := s.Executor().Run(t.Context(), p, s.Nodes()); err == nil || !slices.Equal(awaited, p.Stops[0].Nodes) {
			t.Errorf("it waited for %v, and ended with %v", awaited, err)
		}
	})
}

func TestAResumeWaitsForTasksIfCorosyncRunsAgain(t *testing.T) {
	s := newGuestSite(t, "vm:100", "memory: 16", false)
	p, err := s.plan(t, "stop", "n2", asUsual)
	if err != nil {
		t.Fatal(err)
	}
	if got := clustertest.StepsLeftAfter(t, p, "stop", s.Facts()); !slices.Contains(got, "late-tasks") {
		t.Errorf("corosync runs again: %q", got)
	}
	s.Machine("n2").Stop("corosync")
	if got := clustertest.StepsLeftAfter(t, p, "stop", s.Facts()); slices.Contains(got, "late-tasks") {
		t.Errorf("corosync is still off: %q", got)
	}
}

func TestARestartStopsHAAgainAfterTheVerdictAndBeforeTheVotesAreCounted(t *testing.T) {
	s := newGuestSite(t, "vm:100", "memory: 16", true)
	s.Machine("n2").Guard()
	p, err := s.plan(t, "restart", "n2", asUsual)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(p.Steps, func(step node.Step) bool { return step.StopToRecheck != nil })
	if first := p.Steps[i]; !first.Do.HasOp(op.KindStopHAService) || len(first.Do.Leave) > 0 {
		t.Errorf("the verdict is asked before %q", first.What)
	}
}

func TestHAIsStoppedAgainIfItsStateCannotBeRead(t *testing.T) {
	s := newGuestSite(t, "vm:100", "memory: 16", false)
	if err := s.Machine("n2").Start(ha.CrmUnit); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		status string
		want   []string
	}{{"{}", nil}, {"{", []string{"n2"}}} {
		s.share("ha/manager_status", c.status)
		v := s.View(t)
		if got := ha.NodesThatMayArm(&view.View{Conf: v.Conf, Nodes: v.Nodes}, []string{"n2"}); !slices.Equal(got, c.want) {
			t.Errorf("%q: got %q", c.status, got)
		}
	}
}

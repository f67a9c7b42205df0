package rehearsal_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/rehearsal"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/test/clustertest"
	"clusterctl/test/sim"
)

var seeds = []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}}

// onBlockedSync runs a test on a cluster in which the stopped n3 has another file. conf sync is refused, because the members
// would have to reload, and n2 cannot be reached.
func onBlockedSync(t *testing.T, test func(*testing.T, *clustertest.World, *cluster.Client)) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		w.Trouble = nil
		w.Machine("n3").Stop("corosync")
		clustertest.Replacing(w, "config_version: 1", "config_version: 2", "n1", "n2", "n3")
		w.Machine("n2").Deaf = true
		w.Settle()
		test(t, w, &cluster.Client{Connector: &connect.Connector{Connect: w.Admin.Connect}})
	})
}

func offersSync(remedy howto.Remedy) bool {
	return slices.ContainsFunc(remedy.Commands(), func(c howto.Command) bool { return slices.Contains(c.ToolArgs(), "sync") })
}

func TestStatusOffersACommandOnlyIfItWouldBeAccepted(t *testing.T) {
	onBlockedSync(t, func(t *testing.T, w *clustertest.World, client *cluster.Client) {
		for _, isBlocked := range []bool{true, false} {
			w.Machine("n2").Deaf = isBlocked
			s, err := client.Status(t.Context(), seeds)
			if err != nil {
				t.Fatal(err)
			}
			if slices.ContainsFunc(s.Problems, func(p problem.Problem) bool { return offersSync(p.Remedy) }) == isBlocked {
				t.Errorf("blocked: %v, and status says:\n%v", isBlocked, s.Problems)
			}
		}
	})
}

func TestDoctorOffersACommandOnlyIfItWouldBeAccepted(t *testing.T) {
	onBlockedSync(t, func(t *testing.T, w *clustertest.World, client *cluster.Client) {
		for _, isBlocked := range []bool{true, false} {
			w.Machine("n2").Deaf = isBlocked
			causes, err := sim.CausesOf(client.Diagnose(t.Context(), seeds))
			if err != nil {
				t.Fatal(err)
			}
			if slices.ContainsFunc(causes, func(c doctor.Cause) bool { return offersSync(c.Steps) }) == isBlocked {
				t.Errorf("blocked: %v, and doctor says:\n%+v", isBlocked, causes)
			}
		}
	})
}

// The code of a refusal decides the exit code, so an obstacle of its advice must not add one.
func TestARefusalKeepsItsCodeButNotAdviceThatWouldBeRefused(t *testing.T) {
	onBlockedSync(t, func(t *testing.T, _ *clustertest.World, client *cluster.Client) {
		_, err := client.Start(t.Context(), seeds, planner.ServiceSpec{Nodes: []string{"n3"}})
		ps := problem.ProblemsOf(err).Errors()
		if len(ps) != 1 || ps[0].Code != problem.CodeConfigPending || offersSync(ps[0].Remedy) {
			t.Errorf("got %v", err)
		}
	})
}

func TestLinksAndWaitsArePlannedToo(t *testing.T) {
	commands := []howto.Command{howto.Tool("link", "set", "0", "--network", "10.0.2.0/24"), howto.Tool("start", "--wait", "n3")}
	check := func(t *testing.T, w *clustertest.World, isBlocked bool) {
		checker := rehearsal.NewChecker(w.View(t), nil)
		for _, command := range commands {
			if answer := checker.Try(t.Context(), command); answer.IsUseless() != isBlocked {
				t.Errorf("blocked: %v, and %s has the answer %+v", isBlocked, command, answer)
			}
		}
	}
	check(t, clustertest.Running(t, 3, 3, nil), false)
	onBlockedSync(t, func(t *testing.T, w *clustertest.World, _ *cluster.Client) { check(t, w, true) })
}

func TestCommandsForAnUnreadMachineMeetTheObstaclesOfTheCluster(t *testing.T) {
	w := clustertest.Running(t, 4, 4, nil)
	p, err := w.PlanDevice(t, nil)
	w.MustRun(t, p, err)

	for _, isBlocked := range []bool{false, true} {
		v := w.View(t)
		clustertest.ListAsParked(t, v, "n5")
		if isBlocked {
			v.Node("n2").Facts.Holder = &node.Holder{Command: "key rotate"}
		}
		for _, command := range []howto.Command{howto.Tool("start", "n5"), howto.Tool("qdevice", "add", "q1", "--if-missing")} {
			answer := rehearsal.NewChecker(v, nil).Try(t.Context(), command)
			if answer.IsUseless() != isBlocked || answer.Obstacles.HasCode(problem.CodeHeld, "n2") != isBlocked {
				t.Errorf("blocked: %v, and %s has the answer %+v", isBlocked, command, answer)
			}
		}
	}
}

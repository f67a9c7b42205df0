package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// stateAfterLoss is what Pacemaker reports when it has lost n2, one of so many nodes.
func stateAfterLoss(nodes int) *crm.State {
	s := &crm.State{DC: "n1", Fencing: true, Resources: []crm.Resource{{ID: "db", Managed: true, Nodes: []string{"n1"}}}}
	for id := 1; id <= nodes; id++ {
		n := crm.Node{Name: fmt.Sprint("n", id), ID: fmt.Sprint(id), Online: id != 2, Unclean: id == 2, IsExpectedUp: true}
		s.Nodes = append(s.Nodes, n)
	}
	return s
}

// planReturnOfN2 plans a command in a cluster whose members report this state. With add, n2 was reinstalled.
func planReturnOfN2(t *testing.T, verb string, state *crm.State, stopped ...string) (*node.Plan, error) {
	t.Helper()
	w := clustertest.WithPacemaker(t, len(state.Nodes), len(state.Nodes))
	w.Trouble = nil
	v := w.View(t)
	for _, name := range append(stopped, "n2") {
		w.Machine(name).Stop("pacemaker")
		w.Machine(name).Stop("corosync")
	}
	w.Settle()
	if verb == "add" {
		w.Reinstall(t, "n2", false)
	}
	for i, f := range w.Facts() {
		if v.Nodes[i].Facts = f; f.Runtime != nil {
			f.Pacemaker = state
		}
	}

	if verb == "start" {
		return dryrun.Start(planner.ServiceSpec{Nodes: []string{"n2"}}, v)
	}
	specs, _ := machine.ParseNodes([]string{"n2"})
	return dryrun.Add(planner.AddSpec{Nodes: specs}, v, []*node.Facts{v.Nodes[1].Facts}, clustertest.Key)
}

func fencingRemedyOf(ps problem.Problems, name string) string {
	if i := slices.IndexFunc(ps, func(p problem.Problem) bool { return p.Code == problem.CodeFenced && p.Node == name }); i >= 0 {
		return ps[i].Remedy.String()
	}
	return ""
}

func TestANodeDoesNotJoinWhileItsFencingIsDue(t *testing.T) {
	attempt := func(action, status string, isUnclean bool) func(*crm.State) {
		return func(s *crm.State) {
			s.FenceEvents = []crm.FenceEvent{{Target: "n2", Action: action, Status: status}}
			s.Nodes[1].Unclean = isUnclean
		}
	}
	for _, tt := range []struct {
		name    string
		change  func(*crm.State)
		command string // of the remedy; "": there is none
	}{
		{"unclean", func(*crm.State) {}, "--reboot n2"},
		{"pending", attempt("reboot", "pending", true), "--history n2"},
		{"pending although confirmed", attempt("off", "pending", false), "--history n2"},
		{"failed", attempt("reboot", "failed", true), "--confirm n2"},
		{"fenced before, and lost again", attempt("reboot", "success", true), "--reboot n2"},
		{"fenced", attempt("reboot", "success", false), ""},
		{"failed and confirmed", attempt("reboot", "failed", false), ""},
		{"unfencing", attempt("on", "pending", false), ""},
		{"fencing is disabled", func(s *crm.State) { s.Fencing = false }, ""},
		{"maintenance mode", func(s *crm.State) { s.Maintenance = true }, ""},
		{"no DC yet", func(s *crm.State) { s.DC = "" }, ""},
	} {
		for _, verb := range []string{"add", "start"} {
			for _, nodes := range []int{2, 3, 5} {
				t.Run(fmt.Sprintf("%s/%s/%d nodes", tt.name, verb, nodes), func(t *testing.T) {
					state := stateAfterLoss(nodes)
					tt.change(state)
					p, err := planReturnOfN2(t, verb, state)
					ps := problem.ProblemsOf(err)
					if err == nil {
						ps = p.Notes
					}

					onlyWarns := verb == "start" && tt.name == "failed"
					isRefused := tt.command != "" && !onlyWarns
					remedy := fencingRemedyOf(ps, "n2")
					if (err != nil) != isRefused || (remedy == "") != (tt.command == "") || !strings.Contains(remedy, tt.command) {
						t.Errorf("error %v, remedy %q, want %q", err, remedy, tt.command)
					}
				})
			}
		}
	}
}

func TestAnUncleanNodeThatWouldRestoreQuorum(t *testing.T) {
	_, err := planReturnOfN2(t, "add", stateAfterLoss(3), "n3")
	if !strings.Contains(fencingRemedyOf(problem.ProblemsOf(err), "n2"), "--confirm n2") {
		t.Errorf("add is not refused: %v", err)
	}
	if p, err := planReturnOfN2(t, "start", stateAfterLoss(3), "n3"); err != nil || fencingRemedyOf(p.Notes, "n2") == "" {
		t.Errorf("start does not just warn: %v", err)
	}

	neverSeen := stateAfterLoss(3)
	neverSeen.Nodes[1].IsExpectedUp = false
	for _, verb := range []string{"add", "start"} {
		if p, err := planReturnOfN2(t, verb, neverSeen, "n3"); err != nil || fencingRemedyOf(p.Notes, "n2") != "" {
			t.Errorf("%s objects to a node that Pacemaker has never seen: %v", verb, err)
		}
	}
}

func TestANewNodeDoesNotTakeANameThatIsBeingFenced(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 4)
	v := w.View(t)
	state := stateAfterLoss(3)
	state.FenceEvents = []crm.FenceEvent{{Target: "n4", Action: "reboot", Status: "pending"}}
	for _, n := range v.Nodes {
		n.Facts.Pacemaker = state
	}
	specs, _ := machine.ParseNodes([]string{"n4"})
	_, err := dryrun.Add(planner.AddSpec{Nodes: specs}, v, w.Facts()[3:], clustertest.Key)
	if fencingRemedyOf(problem.ProblemsOf(err), "n4") == "" {
		t.Errorf("got %v", err)
	}
}

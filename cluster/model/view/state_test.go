package view_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/assess/whatif"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/change/network"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// absence is one way in which n3 fails to be a member that clusterctl can use.
type absence struct {
	state view.NodeState
	err   error // nil: the node is read
}

const causeRemedy = "Repair the login."

func failure(code problem.Code, err error) error {
	return &problem.NodeError{Node: "n3", Code: code, Err: err, Remedy: howto.Say(causeRemedy)}
}

var absences = map[string]absence{
	"unreachable member": {view.Member, failure(problem.CodeUnreachable, errors.New("no route"))},
	"apart":              {view.Apart, nil},
	"stopped":            {view.Stopped, nil},
	"login refused":      {view.Unreadable, failure(problem.CodeAuth, errors.New("permission denied"))},
	"shell fails":        {view.Unreadable, failure(problem.CodeUnreachable, view.UnreadableError{Err: errors.New("no shell")})},
	"dead":               {view.Unreachable, failure(problem.CodeUnreachable, errors.New("no route"))},
}

// viewOf returns a cluster of size nodes in which n3 is absent, and corosync is stopped on the nodes in stopped.
func (a absence) viewOf(t *testing.T, size int, stopped ...string) *view.View {
	t.Helper()
	w := clustertest.Running(t, size, size, nil)
	w.Trouble = nil
	switch a.state {
	case view.Member:
	case view.Apart:
		w.Machine("n3").Side(1)
	case view.Stopped, view.Unreadable, view.Unreachable:
		w.Machine("n3").Stop("corosync")
	}
	for _, name := range stopped {
		w.Machine(name).Stop("corosync")
	}
	w.Settle()

	v := w.ExaminedView(t)
	n := v.Node("n3")
	if a.err != nil {
		n.Facts, n.Err = nil, a.err
	}
	if got := v.StateOf(n); got != a.state {
		t.Fatalf("n3 is in state %d, want %d", got, a.state)
	}
	return v
}

// said returns the refusals or the warnings of a planner.
func said(p *node.Plan, err error) problem.Problems {
	if err != nil {
		return problem.ProblemsOf(err)
	}
	return p.Notes
}

// advises reports whether a remedy contains the words.
func advises(ps problem.Problems, words string) bool {
	return slices.ContainsFunc(ps, func(p problem.Problem) bool { return strings.Contains(p.Remedy.String(), words) })
}

func TestOnlyAnUnreachableNodeIsTakenForDead(t *testing.T) {
	n2 := planner.ServiceSpec{Nodes: []string{"n2"}}
	commands := map[string]struct {
		ifDead string // part of the remedy for a dead node, and for no other
		plan   func(*view.View) (*node.Plan, error)
	}{
		"stop":       {"back online", func(v *view.View) (*node.Plan, error) { return dryrun.Stop(n2, v) }},
		"restart":    {"back online", func(v *view.View) (*node.Plan, error) { return dryrun.Restart(n2, v) }},
		"key rotate": {"delnode --offline n3", changing(t)["key rotate"]},
		"delnode": {"delnode --offline n3", func(v *view.View) (*node.Plan, error) { // n1 has no quorum without both of the others
			return planner.Delete(planner.DeleteSpec{Nodes: []string{"n2"}, Force: true, KeepKey: true}, v)
		}},
		"park": {"Power on", func(v *view.View) (*node.Plan, error) {
			return planner.Park(planner.ParkSpec{Nodes: []string{"n3"}}, v, nil)
		}},
		"unpark": {"Power on", func(v *view.View) (*node.Plan, error) {
			n3 := v.Node("n3")
			if n3.IsRead() { // only the first check is of interest
				return &node.Plan{}, nil
			}
			return planner.Unpark(planner.ServiceSpec{}, v, []*view.Node{n3}, clustertest.Key)
		}},
		"net ipv6": {"back online", func(v *view.View) (*node.Plan, error) {
			if v.Node("n3").IsRead() { // it would need the node's network
				return &node.Plan{}, nil
			}
			return dryrun.SetIPv6(network.IPv6Change{Nodes: []string{"n3"}}, v)
		}},
		"net renumber": {"--offline", func(v *view.View) (*node.Plan, error) {
			facts := network.RenumberFacts{Networks: []network.Host{{Node: "n3", Err: errors.New("not read")}}}
			return network.PlanRenumbering(network.Renumbering{Moves: []string{"10.0.0.3=10.0.0.33"}}, v, facts, time.Minute)
		}},
		"destroy": {"--offline", func(v *view.View) (*node.Plan, error) {
			return planner.Destroy(planner.DestroySpec{Name: "prod"}, v)
		}},
	}
	for name, a := range absences {
		v := a.viewOf(t, 3)
		for command, c := range commands {
			t.Run(name+", "+command, func(t *testing.T) {
				if ps := said(c.plan(v)); advises(ps, c.ifDead) != (a.state == view.Unreachable) {
					t.Errorf("%q: %v", c.ifDead, ps)
				}
			})
		}
	}
}

func TestDestroyOfflineWarnsOfANodeThatIsUp(t *testing.T) {
	for name, a := range absences {
		ps := said(planner.Destroy(planner.DestroySpec{Name: "prod", Offline: true}, a.viewOf(t, 3)))
		if ps.HasCode(problem.CodeOnline, "n3") != (a.state == view.Unreadable) ||
			ps.HasCode(problem.CodeLiveMember, "n3") != (a.state == view.Member) {
			t.Errorf("%s: %v", name, ps)
		}
	}
}

func TestStartAllDoesNotMissAMember(t *testing.T) {
	for name, a := range absences {
		p, err := planner.Start(planner.ServiceSpec{All: true}, a.viewOf(t, 3))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		ps := p.Notes.Undone()
		if ps.HasCode(problem.CodeAbsent, "n3") != (a.state == view.Unreadable || a.state == view.Unreachable) || advises(ps, causeRemedy) != (a.state == view.Unreadable) {
			t.Errorf("%s: %v", name, ps)
		}
	}
}

func TestAColdStartDoesNotWaitForAMemberThatKeepsRunning(t *testing.T) {
	v := absences["unreachable member"].viewOf(t, 5, "n4", "n5")
	if ps := said(dryrun.Stop(planner.ServiceSpec{All: true}, v)); advises(ps, "clusterctl expected") {
		t.Error(ps)
	}
}

func TestQuorumIsNotForcedBesideANodeThatIsUp(t *testing.T) {
	for name, a := range absences {
		t.Run(name, func(t *testing.T) {
			v := a.viewOf(t, 6, "n4", "n5", "n6") // n3 could not have quorum by itself
			var remedies problem.Problems
			for _, c := range clustertest.Diagnose(v) {
				remedies = append(remedies, problem.Problem{Remedy: c.Steps})
			}
			isUp := a.state == view.Apart || a.state == view.Unreadable
			if advises(remedies, "-H n1 expected") == isUp {
				t.Errorf("doctor:\n%s", clustertest.Describe(clustertest.Diagnose(v)))
			}
		})
	}
}

func TestStatusDoesNotCallAnotherPartitionOffline(t *testing.T) {
	w := clustertest.Running(t, 4, 4, nil)
	w.Trouble = nil
	w.Machine("n3").Side(1)
	w.Machine("n4").Side(1)
	w.Settle()
	if ps := status.New(w.ExaminedView(t)).Problems; !ps.HasCode(problem.CodeNotQuorate, "") || advises(ps, "back online") {
		t.Error(ps)
	}
}

func TestStartupFencingIsAvoidedAsTheStateRequires(t *testing.T) {
	remedies := map[view.NodeState]string{
		view.Member: "SSH access", view.Apart: "clusterctl doctor", view.Stopped: "clusterctl start --all",
		view.Unreadable: "clusterctl doctor", view.Unreachable: "powered off",
	}
	for name, a := range absences {
		v := a.viewOf(t, 3)
		v.Nodes[0].Facts.Units["pacemaker"] = v.Nodes[0].Facts.Units["corosync"]
		v.Nodes[0].Facts.Fencing = node.FencingOn

		var plan node.Plan
		pacemaker.WarnOfGainedQuorum(&plan, v, v.AsMembers([]string{"n1", "n2"}))
		if ps := plan.Notes; len(ps) != 1 || !advises(ps, remedies[a.state]) {
			t.Errorf("%s: %v", name, ps)
		}
	}
}

func TestPruneDoesNotTakeANodeThatAnswersForDead(t *testing.T) {
	file := &desired.File{Cluster: "prod", Nodes: []desired.Node{{Name: "n1"}, {Name: "n2"}}}
	for name, a := range absences {
		c, err := desired.Compare(file, a.viewOf(t, 3), desired.Options{Prune: true})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		isSilent := a.state == view.Unreachable || a.state == view.Member // the planner refuses to remove the member
		if slices.ContainsFunc(c.Steps, func(s desired.Step) bool { return s.Delete.Offline }) != isSilent {
			t.Errorf("%s: %+v", name, c.Steps)
		}
	}
}

func TestARebootDoesNotCallAnUnreachableMemberOffline(t *testing.T) {
	v := absences["unreachable member"].viewOf(t, 5)
	p, _, err := upgrade.Reboot(upgrade.Spec{Nodes: []string{"n2"}}, v, []*view.Node{v.Node("n2")}, nil)
	if ps := said(p, err); ps.HasCode(problem.CodeOffline, "n3") || !ps.HasCode(problem.CodeUnreachable, "n3") {
		t.Error(ps)
	}
}

func TestANodeIsNotAloneBesideAnUnreachableMember(t *testing.T) {
	v := clustertest.Running(t, 2, 2, nil).View(t)
	v.Nodes[1].Facts, v.Nodes[1].Err = nil, errors.New("no route")
	if survivor, _ := planner.LoneSurvivor(v, v.Conf.Config()); survivor != nil {
		t.Errorf("%s is taken for the only node", survivor.Name)
	}
}

func TestAChangeWithoutQuorumAdvisesAStartOfStoppedNodes(t *testing.T) {
	ps := said(changing(t)["conf set"](absences["stopped"].viewOf(t, 3, "n2")))
	if !ps.HasCode(problem.CodeNotQuorate, "") || !advises(ps, "clusterctl start n2 n3") {
		t.Error(ps)
	}
}

func TestAReturnDoesNotForceQuorumBesideANodeThatIsUp(t *testing.T) {
	for _, name := range []string{"login refused", "dead"} {
		a := absences[name]
		v := a.viewOf(t, 6, "n4", "n5", "n6")
		fresh := clustertest.Running(t, 6, 6, nil)
		fresh.Reinstall(t, "n6", false)
		v.Nodes[5].Facts = fresh.Machine("n6").Facts()

		specs, _ := machine.ParseNodes([]string{"n6"})
		ps := said(dryrun.Add(planner.AddSpec{Nodes: specs}, v, []*node.Facts{v.Nodes[5].Facts}, clustertest.Key))
		if !ps.HasCode(problem.CodeNotQuorate, "") || advises(ps, "-H n1 expected") != (a.state == view.Unreachable) {
			t.Errorf("%s: %v", name, ps)
		}
	}
}

func TestWhatIfDoesNotStartANodeThatRunsApart(t *testing.T) {
	v := absences["apart"].viewOf(t, 3)
	outcomes, err := whatif.Ask(t.Context(), v, nil, whatif.Options{}, whatif.Failure{Kind: whatif.Node, Nodes: []string{"n2"}})
	if err != nil || !strings.Contains(outcomes[0].Remedy, howto.Tool("doctor").String()) {
		t.Errorf("%#v, %v", outcomes, err)
	}
}

func TestAChangeNamesWhatKeepsANodeAway(t *testing.T) {
	absence := absences["login refused"]
	withDLM := absence.viewOf(t, 3)
	withDLM.Nodes[0].Facts.DLM = true
	for _, v := range []*view.View{absence.viewOf(t, 3), withDLM} {
		ps := said(changing(t)["conf set"](v))
		if !ps.HasCode(problem.CodeOwed, "n3") || !advises(ps, causeRemedy) || advises(ps, "back online") {
			t.Error(ps)
		}
	}
}

package watch

import (
	"testing"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/operation/verify"
	"clusterctl/cluster/problem"
)

// dbOn returns a state in which db has this role on these nodes.
func dbOn(role string, nodes ...string) *crm.State {
	return &crm.State{DC: "n2", Resources: []crm.Resource{{ID: "db", Role: role, Nodes: nodes, Managed: true}}}
}

func watchFrom(s *crm.State) *resources {
	w := newResources(newMove(&node.Plan{}))
	w.compareWith(s.Baseline())
	w.hasMoved = true
	return w
}

func TestADrainedNodeGetsNoWorkWhileItsStaleCopyCouldBePromoted(t *testing.T) {
	for _, tt := range []struct {
		name      string
		primaries []string // one after the other; "": none
		score     string   // of the drained node n1
		failed    string   // an action on n2
		isStale   bool
	}{
		{"nobody else was promoted", []string{"n1", ""}, "1001", "promote", false},
		{"another node is promoted", []string{"n1", "n2"}, "1001", "", true},
		{"another node was promoted for a while", []string{"n1", "n2", ""}, "1001", "", true},
		{"another node may have been promoted between two looks", []string{"n1", ""}, "1001", "monitor", true},
		{"the agent has lowered the score", []string{"n1", "n2"}, "-1000", "", false},
		{"the primary has stayed elsewhere", []string{"n2", "n2"}, "1000", "", false},
		{"the primary has failed elsewhere", []string{"n2", ""}, "1000", "monitor", true},
	} {
		now := dbOn(crm.Promoted, tt.primaries[0])
		w := watchFrom(now)
		for _, name := range tt.primaries[1:] {
			if now = dbOn("Stopped"); name != "" {
				now = dbOn(crm.Promoted, name)
			}
			w.noteResources(now)
		}
		now.StoppedCandidates = []crm.Candidate{{Resource: "db", Node: "n1", Score: tt.score}}
		if tt.failed != "" {
			now.Failures = []crm.Failure{{Resource: "db", Action: tt.failed, Node: "n2"}}
		}
		if got := w.staleCopiesOn("n1", now); len(got) > 0 != tt.isStale {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
}

func TestAPromotionWithAnUnknownEndMakesTheOldCopyStale(t *testing.T) {
	promoting, timedOut := dbOn("Promoting", "n2"), dbOn("Stopped")
	promoting.Resources[0].Pending = "Promoting"
	timedOut.Failures = []crm.Failure{{Resource: "db", Action: "promote", Node: "n2", Reason: "Timed Out"}}
	for _, now := range []*crm.State{promoting, timedOut} {
		now.StoppedCandidates = []crm.Candidate{{Resource: "db", Node: "n1", Score: "1001"}}
		if len(watchFrom(dbOn(crm.Promoted, "n1")).staleCopiesOn("n1", now)) == 0 {
			t.Errorf("%+v", now)
		}
	}
}

func TestOnlyAFailedStartOfTheOwnMoveIsCleared(t *testing.T) {
	for _, tt := range []struct {
		name      string
		change    func(before, now *crm.State)
		isCleared bool
	}{
		{"a fatal start on the target", func(_, _ *crm.State) {}, true},
		{"an ordinary one", func(_, now *crm.State) { now.Failures[0].ExitCode = 1 }, false},
		{"one from before", func(before, now *crm.State) { before.Failures = now.Failures }, false},
		{"one on its old node", func(_, now *crm.State) { now.Failures[0].Node = "n1" }, false},
		{"a monitor", func(_, now *crm.State) { now.Failures[0].Action = "monitor" }, false},
		{"on-fail=block", func(_, now *crm.State) { now.Resources[0].Blocked = true }, false},
	} {
		before, now := dbOn("Started", "n1"), dbOn("Stopped")
		now.Failures = []crm.Failure{{Resource: "db", Action: "start", Node: "n2", ExitCode: 6}}
		tt.change(before, now)
		w := watchFrom(before)
		look := status{pacemaker: now, down: w.noteResources(now)}
		if got := w.blockingStarts(look, look); len(got) > 0 != tt.isCleared {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
}

func TestAnEmptyAnswerDoesNotEndAWaitForPacemaker(t *testing.T) {
	wait := &idleWait{name: "n1"}
	for _, state := range []string{"active", ""} {
		if awaited, err := wait.judgePoll(node.PacemakerLook{Unit: node.Unit{Active: state}}); awaited == "" || err != nil {
			t.Errorf("the wait ends when the unit is %q: %v", state, err)
		}
	}
}

// differencesOf returns what a rollback has left different on a quorate member n1 with these facts.
func differencesOf(t *testing.T, plan node.Plan, facts node.Facts) problem.Problems {
	seen := node.Seen{Quorate: true, Baseline: &node.Baseline{IsInCluster: true, ID: 1}}
	plan.Nodes = []node.PlanNode{{Name: "n1"}}
	plan.Steps = []node.Step{{}}
	plan.Seen = map[string]node.Seen{"n1": seen}

	rollback := verify.Rollback{ID: "ID", Plan: &plan}
	c := rollback.Compare(map[string]verify.NodeState{"n1": {Seen: seen, Facts: facts}})
	New(session.New(node.Entry{Plan: &plan}, nil, session.Options{}), nil, nil).Verify(t.Context(), c)
	return c.Problems()
}

func TestTheUndoOfAPausedRunLeavesPacemakerOut(t *testing.T) {
	for _, pauses := range []bool{false, true} {
		s := &crm.State{DC: "n1", Fencing: true, Nodes: []crm.Node{{Name: "n1", ID: "1", Online: true}, {Name: "n2", Unclean: true}}}
		found := differencesOf(t, node.Plan{Pauses: pauses, Pacemaker: &crm.Baseline{}}, node.Facts{Pacemaker: s})
		if (len(found) == 0) != pauses {
			t.Errorf("pauses %v: %v", pauses, found)
		}
	}
}

func TestARollbackNamesOnlyTheStandbyThatItsOperationHasBegun(t *testing.T) {
	for drainedBy, isNamed := range map[string]bool{"ID": true, "an earlier one": false, "": false} {
		s := &crm.State{Nodes: []crm.Node{{ID: "1", Standby: true}}}
		found := differencesOf(t, node.Plan{}, node.Facts{DrainedBy: drainedBy, Pacemaker: s})
		if found.HasCode(problem.CodeNotRestored, "n1") != isNamed {
			t.Errorf("drained by %q: got %v", drainedBy, found)
		}
	}
}

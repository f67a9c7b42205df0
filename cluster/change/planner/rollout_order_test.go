package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// voteChange is a command that one plain reload cannot carry out without a loss of quorum.
type voteChange struct {
	name            string
	nodes, machines int
	settings        []string
	dead            []string
	plan            func(*testing.T, *clustertest.World) (*node.Plan, error)
	votes, expected int // afterwards
}

func voteChanges() []voteChange {
	add := func(nodes ...string) func(*testing.T, *clustertest.World) (*node.Plan, error) {
		return func(t *testing.T, w *clustertest.World) (*node.Plan, error) {
			t.Helper()
			return w.PlanAdd(t, nodes...)
		}
	}
	remove := func(name string) func(*testing.T, *clustertest.World) (*node.Plan, error) {
		return func(t *testing.T, w *clustertest.World) (*node.Plan, error) {
			t.Helper()
			return dryrun.Delete(planner.DeleteSpec{Nodes: []string{name}}, w.View(t))
		}
	}
	setVotes := func(votes string) func(*testing.T, *clustertest.World) (*node.Plan, error) {
		return func(t *testing.T, w *clustertest.World) (*node.Plan, error) {
			t.Helper()
			return dryrun.ChangeConf(clustertest.SetPath(t, "nodelist.node[n2].quorum_votes", votes), w.View(t))
		}
	}

	n3, heavy := []string{"n3"}, []string{"nodelist.node[n2].quorum_votes=7"}
	return []voteChange{
		{"add beside a dead node", 3, 4, nil, n3, add("n4"), 3, 4},
		{"add two beside a dead node", 3, 5, nil, n3, add("n4", "n5"), 4, 5},
		{"add a node with most of the votes", 2, 3, nil, nil, add("n3,votes=5"), 7, 7},
		{"delnode beside a dead node", 4, 4, nil, n3, remove("n4"), 2, 3},
		{"delnode of a node with most of the votes", 4, 4, heavy, nil, remove("n2"), 3, 3},
		{"one more vote beside a dead node", 3, 3, nil, n3, setVotes("2"), 3, 4},
		{"no vote beside a dead node", 4, 4, nil, n3, setVotes("0"), 2, 3},
		{"many more votes", 3, 3, nil, nil, setVotes("9"), 11, 11},
		{"many fewer votes", 3, 3, heavy, nil, setVotes("1"), 3, 3},
	}
}

func (c voteChange) begin(t *testing.T) (*clustertest.World, *node.Plan) {
	t.Helper()
	w := clustertest.Running(t, c.nodes, c.machines, clustertest.Setting(c.settings...))
	w.Lose(c.dead...)
	p, err := c.plan(t, w)
	if err != nil {
		t.Fatal(err)
	}
	return w, p
}

func wantVotes(t *testing.T, w *clustertest.World, votes, expected int) {
	t.Helper()
	w.Settle()
	if q := w.Machine("n1").Runtime().Quorum; !q.Quorate || q.Total != votes || q.Expected != expected {
		t.Errorf("n1 counts %d of %d votes (quorate: %v), want %d of %d", q.Total, q.Expected, q.Quorate, votes, expected)
	}
}

// The world fails the test if a member loses quorum, even for a moment.
func TestVotesChangeInASafeOrder(t *testing.T) {
	for _, c := range voteChanges() {
		clustertest.InBubble(t, c.name, func(t *testing.T) {
			w, p := c.begin(t)
			w.MustRun(t, p, nil)
			wantVotes(t, w, c.votes, c.expected)
		})
	}
}

// Each reload fails in turn, after the Ops that come before it in its act.
func TestARollbackUndoesVotesThatWereSetAtRuntime(t *testing.T) {
	for _, c := range voteChanges() {
		for failing, isLast := 0, false; !isLast; failing++ {
			clustertest.InBubble(t, fmt.Sprintf("%s, reload %d", c.name, failing+1), func(t *testing.T) {
				isLast = true // a fatal error ends the loop
				w, p := c.begin(t)
				before := w.Machine("n1").Runtime().Quorum
				reloads := slices.DeleteFunc(slices.Clone(p.Steps), func(s node.Step) bool { return !s.Do.HasOp(op.KindReloadConf) })
				for _, m := range w.Machines() {
					m.Fail = func(note node.Note, o op.Op) error {
						if note.Step == reloads[failing].ID && note.Phase == node.Doing && o.Kind == op.KindReloadConf {
							return fmt.Errorf("reload %d fails", failing)
						}
						return nil
					}
				}

				if err := w.CarryOut(t, p); err == nil || len(w.Open()) > 0 {
					t.Errorf("want a finished rollback, got %v", err)
				}
				wantVotes(t, w, before.Total, before.Expected)
				isLast = failing == len(reloads)-1
			})
		}
	}
}

// With two_node, a new node that got its vote at runtime would have quorum by itself after a split.
func TestNoVoteIsSetAtRuntimeIfASplitWouldGiveASecondQuorum(t *testing.T) {
	w := clustertest.Running(t, 2, 3, nil)
	w.Lose("n2")
	_, err := w.PlanAdd(t, "n3")
	wantRemovalFirst(t, err, "n2")
	wantTexts(t, err, "n3,votes=0", "nodelist.node[n3].quorum_votes")
}

func wantRemovalFirst(t *testing.T, err error, dead string) {
	t.Helper()
	ps := problem.ProblemsOf(err).Errors()
	if len(ps) != 1 || ps[0].Code != problem.CodeQuorum || !strings.Contains(ps[0].Remedy.String(), "delnode --offline "+dead) {
		t.Errorf("want a refusal that advises removing %s, got %v", dead, err)
	}
}

func TestADeadNodeBesideAQuorumDeviceCanBeReplaced(t *testing.T) {
	for _, algorithm := range []string{"ffsplit", "lms"} {
		clustertest.InBubble(t, algorithm, func(t *testing.T) {
			w := clustertest.Running(t, 2, 4, nil)
			if err := w.Device(algorithm, "n1", "n2"); err != nil {
				t.Fatal(err)
			}
			w.Lose("n2")
			if algorithm == "ffsplit" { // it does not vote for one of three nodes
				_, err := w.PlanAdd(t, "n3")
				wantRemovalFirst(t, err, "n2")
			}

			p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n2"}, Offline: true}, w.View(t))
			w.MustRun(t, p, err)
			wantVotes(t, w, 2, 2)
			p, err = w.PlanAdd(t, "n3")
			w.MustRun(t, p, err)
			wantVotes(t, w, 3, 3)

			p, err = w.PlanAdd(t, "n4")
			w.MustRun(t, p, err)
			all := map[string]int{"ffsplit": 4, "lms": 5}[algorithm]
			wantVotes(t, w, all, all)
		})
	}
}

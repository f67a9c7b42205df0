package simtest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
	"clusterctl/test/progresstest"
)

// arrivalStory is a Pacemaker whose resources run on n3 until n1 comes into service.
type arrivalStory struct {
	onArrival func(*crm.State)
	onLook    func(*crm.State) // may be nil

	mu                    sync.Mutex
	arrivedAt, confinedAt time.Time
	looksAfterArrival     int
}

func (a *arrivalStory) look() node.PacemakerLook {
	a.mu.Lock()
	defer a.mu.Unlock()

	s := withDatabase(func(s *crm.State) { s.Resources[0].Managed, s.Resources[1].Managed = true, true })
	s.Nodes[0].Standby = a.arrivedAt.IsZero()
	if !a.arrivedAt.IsZero() && a.confinedAt.IsZero() {
		a.looksAfterArrival++
		a.onArrival(s)
	}
	if a.onLook != nil {
		a.onLook(s)
	}
	return node.PacemakerLook{Unit: node.Unit{Active: "active"}, State: s, IsIdle: true}
}

// storyNode notes the Ops that the story depends on.
type storyNode struct {
	pacedNode
	story *arrivalStory
}

func (n storyNode) Do(ctx context.Context, id string, note node.Note, ops []op.Op, limit time.Duration) error {
	n.story.mu.Lock()
	if note.Step == "arrive" {
		n.story.arrivedAt = time.Now()
	}
	if slices.Contains(ops, op.ConfineFailure("db", "n1")) {
		n.story.confinedAt = time.Now()
	}
	n.story.mu.Unlock()
	return n.Node.Do(ctx, id, note, nil, limit)
}

// runArrival runs a plan that consists of one Op on n1, and has no wait of its own.
func runArrival(t *testing.T, o op.Op, movesNothing bool, story *arrivalStory) ([]string, error) {
	t.Helper()
	w := clustertest.WithPacemaker(t, 3, 3)
	v := w.View(t)
	for _, n := range v.Nodes {
		n.Facts.Pacemaker = story.look().State
	}
	p, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), v)
	if err != nil {
		t.Fatal(err)
	}
	p.Steps = []node.Step{{ID: "arrive", What: "arrive", Class: node.ClassStart, Do: node.ActOn([]string{"n1"}, o)}}
	p.MovesNothing = movesNothing

	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	for name, n := range nodes {
		nodes[name] = storyNode{pacedNode{Node: n, look: story.look}, story}
	}
	var warnings []string
	x := w.Executor()
	x.Report = progresstest.Warnings(&warnings)
	x.Grace = 30 * time.Second
	err = x.Run(t.Context(), p, nodes)
	return warnings, err
}

func failFatallyOnN1(s *crm.State) {
	s.Resources[0].Nodes = nil
	s.Failures = []crm.Failure{{Resource: "db", Action: "start", Node: "n1", ExitCode: 6, Reason: "not configured"}}
}

func TestAServiceThatFailsOnAnArrivingNodeIsBroughtBack(t *testing.T) {
	for name, o := range map[string]op.Op{"start": op.StartUnit("pacemaker"), "undrain": op.Undrain(op.ByAnybody)} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				story := &arrivalStory{onArrival: failFatallyOnN1}
				_, err := runArrival(t, o, false, story)

				if _, isUndone := errors.AsType[*operation.UndoneError](err); !isUndone {
					t.Fatalf("got %v", err)
				}
				for _, want := range []string{"the start operation for db failed on n1", "db recovered on n3"} {
					if !strings.Contains(err.Error(), want) {
						t.Errorf("want %q: %v", want, err)
					}
				}
				if took := story.confinedAt.Sub(story.arrivedAt); story.confinedAt.IsZero() || took > time.Second {
					t.Errorf("the failure was cleared after %s", took)
				}
			})
		})
	}
}

func TestWhatAnArrivalReports(t *testing.T) {
	for _, tt := range []struct {
		name         string
		onArrival    func(*crm.State)
		err, warning string
	}{
		{"a move that works", func(s *crm.State) { s.Resources[0].Nodes = []string{"n1"} }, "", ""},
		{"a failed start from which Pacemaker has recovered", func(s *crm.State) {
			s.Failures = []crm.Failure{{Resource: "db", Action: "start", Node: "n1", ExitCode: 1}}
		}, "the start operation for db failed on n1", ""},
		{"someone else's move that fails on an old member", func(s *crm.State) {
			s.Failures = []crm.Failure{{Resource: "db", Action: "start", Node: "n2", ExitCode: 1}}
		}, "", ""},
		{"a new instance of a clone that fails", func(s *crm.State) {
			s.Resources = append(s.Resources, crm.Resource{ID: "web", Managed: true})
			s.Failures = []crm.Failure{{Resource: "web", Action: "start", Node: "n1", ExitCode: 1}}
		}, "", "the start operation for web failed on n1"},
		{"a failed stop that blocks the resource", func(s *crm.State) {
			s.Resources[0].Failed, s.Resources[0].Blocked = true, true
			s.Failures = []crm.Failure{{Resource: "db", Action: "stop", Node: "n3", ExitCode: 1}}
		}, "the stop operation for db failed on n3", ""},
		{"a fencing of the old node", func(s *crm.State) {
			s.Resources[0].Nodes = []string{"n1"}
			s.FenceEvents = []crm.FenceEvent{{Action: "reboot", Target: "n3", Status: "success"}}
		}, "Pacemaker has fenced n3", ""},
		{"a resource that stops without a failure", func(s *crm.State) { s.Resources[0].Nodes = nil },
			"did not start db on any other node", ""},
		{"a node that does not join", func(s *crm.State) { s.Nodes[0].Online = false }, "", "could not verify"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				warnings, err := runArrival(t, op.StartUnit("pacemaker"), false, &arrivalStory{onArrival: tt.onArrival})
				if (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
					t.Errorf("error %v, want %q", err, tt.err)
				}
				if got := strings.Join(warnings, "\n"); (got == "") != (tt.warning == "") || !strings.Contains(got, tt.warning) {
					t.Errorf("warnings %q, want %q", got, tt.warning)
				}
			})
		})
	}
}

func TestAnArrivalThatMovesNothingIsNotAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		story := &arrivalStory{onArrival: func(*crm.State) {}}
		if _, err := runArrival(t, op.StartUnit("pacemaker"), true, story); err != nil || story.looksAfterArrival > 0 {
			t.Errorf("error %v, after %d looks", err, story.looksAfterArrival)
		}
	})
}

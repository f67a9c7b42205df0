package simtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/format/pveha"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

func hasCode(err error, code problem.Code) bool {
	return slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == code })
}

// withElection returns a story in which Pacemaker has no DC in so many looks, from the look with this number on.
func withElection(first, looks int, onArrival func(*crm.State)) *arrivalStory {
	count := 0
	return &arrivalStory{onArrival: onArrival, onLook: func(s *crm.State) {
		if count++; count >= first && count < first+looks {
			s.DC = ""
		}
	}}
}

// The first looks make the plan. A poll asks all three nodes before it gives up.
const firstLookOfRun, looksOfPoll = 4, 3

func TestNoElectionChangesTheResultOfAnArrival(t *testing.T) {
	for _, tt := range []struct {
		name               string
		onArrival          func(*crm.State)
		fails, isRecovered bool
	}{
		{"db moves", func(s *crm.State) { s.Resources[0].Nodes = []string{"n1"} }, false, false},
		{"db stops", func(s *crm.State) { s.Resources[0].Nodes = nil }, true, false},
		{"db fails on the new node", failFatallyOnN1, true, true},
	} {
		for first := firstLookOfRun; first < 20; first++ {
			t.Run(fmt.Sprintf("%s/no DC at look %d", tt.name, first), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					story := withElection(first, looksOfPoll, tt.onArrival)
					warnings, err := runArrival(t, op.StartUnit("pacemaker"), false, story)
					if (err != nil) != tt.fails || tt.fails && !hasCode(err, problem.CodeResource) || len(warnings) > 0 {
						t.Errorf("error %v, warnings %q", err, warnings)
					}
					if story.confinedAt.IsZero() == tt.isRecovered {
						t.Errorf("db is not brought back: %v", err)
					}
				})
			})
		}
	}
}

func TestAnArrivalIsNoSilentSuccessIfPacemakerStaysWithoutADC(t *testing.T) {
	const forever = 1 << 30
	for first := firstLookOfRun; first < 12; first++ {
		synctest.Test(t, func(t *testing.T) {
			story := withElection(first, forever, func(s *crm.State) { s.Resources[0].Nodes = nil })
			if warnings, err := runArrival(t, op.StartUnit("pacemaker"), false, story); err == nil && len(warnings) == 0 {
				t.Errorf("no DC from look %d on: db is down, and the run has succeeded without a warning", first)
			}
		})
	}
}

// haStory is an HA manager whose guest fails to start when n1 is drained.
type haStory struct {
	silentUntil time.Time
	hasNoStatus bool
	isDrained   bool
}

type haStoryNode struct {
	node.Node
	story *haStory
}

func (n haStoryNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err != nil || n.story.hasNoStatus {
		return f, err
	}
	guest := `{"node": "n1", "state": "started", "running": 1}`
	if n.story.isDrained {
		guest = `{"node": "n2", "state": "error"}`
	}
	f.PVE.Files = map[string]string{pveha.StatusFile: `{"service_status": {"vm:100": ` + guest + `}}`}
	f.PVE.Writable = !time.Now().Before(n.story.silentUntil)
	return f, nil
}

func (n haStoryNode) Do(ctx context.Context, id string, note node.Note, ops []op.Op, limit time.Duration) error {
	if slices.Contains(ops, op.Drain()) {
		n.story.isDrained = true
	}
	return n.Node.Do(ctx, id, note, nil, limit)
}

func TestADrainBeginsOnlyWhenItsHAGuestsAreKnown(t *testing.T) {
	for _, tt := range []struct {
		name                          string
		silence                       time.Duration
		hasNoStatus, isDrained, fails bool
	}{
		{"HA answers", 0, false, true, true},
		{"HA answers late", 500 * time.Millisecond, false, true, true},
		{"HA does not answer", time.Hour, false, false, true},
		{"HA has never run", 0, true, true, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := clustertest.WithPVE(t, 3, 3)
				plan := planOf(w,
					node.Step{ID: "drain", What: "drain n1", Class: node.ClassPrepare, Do: node.ActOn([]string{"n1"}, op.Drain())},
					node.Step{ID: "moved", What: "wait", Class: node.ClassPrepare, Do: node.ActOn([]string{"n1"}, op.AwaitHASettled())})
				story := &haStory{silentUntil: time.Now().Add(tt.silence), hasNoStatus: tt.hasNoStatus}
				nodes := w.Nodes()
				defer connect.CloseAll(nodes)
				for name, n := range nodes {
					nodes[name] = haStoryNode{n, story}
				}

				x := w.Executor()
				x.Grace = 30 * time.Second
				err := x.Run(t.Context(), plan, nodes)

				if undone, isUndone := errors.AsType[*operation.UndoneError](err); isUndone {
					err = undone.Cause
				}
				if story.isDrained != tt.isDrained || (err != nil) != tt.fails || tt.fails && !hasCode(err, problem.CodeHAGuest) {
					t.Errorf("drained: %v, error: %v", story.isDrained, err)
				}
			})
		})
	}
}

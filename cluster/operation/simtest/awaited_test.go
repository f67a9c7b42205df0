package simtest

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
	"clusterctl/test/progresstest"
)

// withoutN3 is a node whose corosync never sees n3.
type withoutN3 struct{ node.Node }

func (n withoutN3) Runtime(ctx context.Context) (*node.Runtime, error) {
	rt, err := n.Node.Runtime(ctx)
	if err != nil || rt == nil {
		return rt, err
	}
	seen := *rt
	seen.Quorum.Members = lists.Filter(rt.Quorum.Members, func(m quorum.Member) bool { return m.NodeID != 3 })
	return &seen, nil
}

// Votes has no members, so the executor asks Runtime.
func (withoutN3) Votes(context.Context) (quorum.Status, error) { return quorum.Status{}, nil }

// waitingLines keeps what a run says that it waits for.
type waitingLines struct {
	mu    sync.Mutex
	lines []string
}

func (w *waitingLines) Wait(line string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lines = append(w.lines, line)
}

func TestAWaitAndItsTimeoutNameTheMissingMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, p, x := createIn(t)
		for _, s := range p.Steps {
			if s.Do.Postcondition != nil {
				s.Do.Postcondition.Deadline = 33 * time.Second
			}
		}
		report, nodes := &waitingLines{}, w.Nodes()
		x.Report, nodes["n1"] = progresstest.Lines{OnWait: report.Wait}, withoutN3{nodes["n1"]}

		err := x.Run(t.Context(), p, nodes)
		if err == nil || !strings.Contains(err.Error(), "n1: timed out after ") || !strings.Contains(err.Error(), "waiting for n3 to join") {
			t.Errorf("the error is: %v", err)
		}

		report.mu.Lock()
		defer report.mu.Unlock()
		namesN3 := func(line string) bool { return strings.HasPrefix(line, "waiting for n3 to join n1 (timeout ") }
		if !slices.ContainsFunc(report.lines, namesN3) {
			t.Errorf("the waiting lines are: %q", report.lines)
		}
	})
}

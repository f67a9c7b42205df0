//go:build linux && node

package corosync

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// waysToTheCluster are the flags for the saved cluster, whose nodes are dialled at once, and for one member that names the others.
var waysToTheCluster = [][]string{{"-c", "prod"}, {"-H", "n1"}}

// Commands wait only briefly for a dead node, and still find one that is alive and far away.
//
//suite:containers 60s ci
func TestNodeStatusWithADeadNode(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	s.Must(cli.ExitOK, s.Create()...)
	silenceLastNode(s)

	for _, flags := range waysToTheCluster {
		ps := s.Status(flags...).Problems
		if len(ps) != 1 || !ps.HasCode(problem.CodeUnreachable, "n3") || !strings.Contains(ps[0].Message, "timed out after 1.5s") {
			t.Errorf("%v: %v", flags, ps)
		}
	}
	if r := s.Must(cli.ExitOK, "nodes"); !strings.Contains(r.Err, "timed out after 1.5s") {
		t.Errorf("nodes does not say how long it waited: %v", r)
	}
	if r := s.Must(cli.ExitBad, "status", "--connect-timeout", "4s"); strings.Contains(r.Out, "1.5s") {
		t.Errorf("--connect-timeout does not restore the full wait: %v", r)
	}
	s.Says(s.Must(cli.ExitUnreachable, "start", "n3"), "timed out after 1.5s")
	checkSlowNodeIsNotDead(s)

	t.Log("SSH reaches n3 only through another member, at its last address")
	s.Try(s.Node("n3").Firewall(t.Context(), "iifname link1 tcp dport 22 accept", "iifname != lo drop"))
	checkSplitIsReported(s)

	checkDistantSplit(s)
}

// silenceLastNode makes the last node drop all packets, and waits until the others have dropped it.
func silenceLastNode(s *site.Site) {
	names := s.Names()
	others, last := names[:len(names)-1], names[len(names)-1]
	s.Try(s.Node(last).Firewall(s.T.Context(), "iifname != lo drop"))
	for _, name := range others {
		s.SeesMembers(name, len(others))
	}
	s.SeesMembers(last, 1)
}

// checkSlowNodeIsNotDead lets SSH reach the silenced node again, but too slowly for the brief wait.
func checkSlowNodeIsNotDead(s *site.Site) {
	ctx, cancel := context.WithCancel(s.T.Context())
	defer cancel()
	n3 := s.Node("n3")
	s.Try(n3.Firewall(ctx, "iifname { link0, link1 } drop"), n3.Delay(ctx, 6*time.Second))
	s.Says(s.Must(cli.ExitFailed, "delnode", "--offline", "n3", "--yes"), "not-offline:n3")
	s.Says(s.Must(cli.ExitFailed, "delnode", "--offline", "n3", "--yes", "--connect-timeout", "8s"), "the node is up") // enough only for TCP
}

// checkDistantSplit lets SSH reach the silenced node again, with a latency of 300 ms in each direction.
func checkDistantSplit(s *site.Site) {
	ctx, cancel := context.WithCancel(s.T.Context())
	defer cancel()
	n3 := s.Node("n3")
	s.Try(n3.Firewall(ctx, "iifname { link0, link1 } drop"), n3.Delay(ctx, 2*300*time.Millisecond))
	checkSplitIsReported(s)
}

func checkSplitIsReported(s *site.Site) {
	s.T.Helper()
	for _, flags := range waysToTheCluster {
		if st := s.Status(flags...); !cmp.Equal(st.Partitions, [][]string{{"n1", "n2"}, {"n3"}}) {
			s.T.Errorf("%v: partitions %v, problems: %v", flags, st.Partitions, st.Problems)
		}
	}
}

//go:build linux && node

package corosync

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// forceQuorum lowers the expected votes on a node without clusterctl.
func forceQuorum(s *site.Site, node string, votes int) {
	s.T.Helper()
	s.On(node, fmt.Sprint("corosync-quorumtool -e ", votes))
	s.Await(node+" has quorum", func() bool { return s.OwnViews(node)[node].Quorum.Quorate })
}

// newSplitSite returns a cluster of all nodes. Its token timeout survives a busy machine, which would otherwise split
// the cluster in its own ways.
func newSplitSite(t *testing.T, nodes int) *site.Site {
	t.Helper()
	s := site.New(t, lab.Options{Nodes: nodes, Links: 2})
	s.Must(cli.ExitOK, append(s.Create(), "--token", "2000")...)
	return s
}

// firstFinding matches the line of an error or a warning.
var firstFinding = regexp.MustCompile(`(?m)^(error|warning)\b.*`)

// reportsSplitBrain checks that the commands that read a cluster with two quorate partitions begin with that, and that
// those that would change it refuse.
func reportsSplitBrain(s *site.Site) {
	s.T.Helper()
	for _, c := range []struct {
		line string
		code int
	}{
		{"status", cli.ExitBad}, {"nodes", cli.ExitOK}, {"doctor", cli.ExitBad},
		{"ok-to-stop n1", cli.ExitBad}, {"whatif", cli.ExitFailed}, {"whatif node n2", cli.ExitFailed},
	} {
		if first := firstFinding.FindString(s.Typed(c.code, c.line)); !strings.Contains(first, "split brain") {
			s.T.Errorf("%s begins with %q", c.line, first)
		}
	}

	causes := s.Causes()
	if len(causes) < 2 || causes[0].Code != problem.CodeSplitBrain || len(causes[0].Steps.Lines()) != 2 {
		s.T.Fatalf("want the split brain first, with a command for each side: %+v", causes)
	}
	if c := causes[1]; c.Code != problem.CodeFirewall || c.Command != "" || !strings.HasSuffix(c.Remedy, " doctor") {
		s.T.Errorf("want the firewall next, to be opened only after the split brain has ended: %+v", c)
	}
	if metrics := scrape(s); !strings.Contains(metrics, `clusterctl_quorate_partitions{cluster="prod"} 2`) {
		s.T.Errorf("the metrics do not count two quorate partitions:\n%s", metrics)
	}

	for _, line := range []string{"conf set totem.window_size 40", "restart n2", "start --all", "-H n1 expected 2", "delnode n2", "key rotate"} {
		s.RefusesWith(problem.CodeSplitBrain, strings.Fields(line)...)
	}
}

// Three nodes are split into n1+n2 and n3, and SSH reaches all of them.
//
//suite:containers 90s ci
func TestNodeSplitBrain(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t, 3)

	s.WatchedPart("expected is refused, and its advice moves quorum to the smaller side", func(s *site.Site, _ *site.QuorumWatch) {
		s.SplitOff("n3")
		s.Shows(cli.ExitFailed, "-H", "n3", "expected", "1", "--yes")
		advice := s.RefusesWith(problem.CodeSecondQuorum, "-H", "n3", "expected", "1").Remedy.Items()
		s.HasQuorumOn("n1", "n2")

		s.TypesAdvice(advice[len(advice)-1].Lines())
		s.HasQuorumOn("n3")
	})

	s.WatchedPart("restart says that the node will not rejoin", func(s *site.Site, w *site.QuorumWatch) {
		s.SplitOff("n3")
		s.PlansWarning(problem.CodePartition, "n3", "restart", "n3")
		s.Shows(cli.ExitOK, "restart", "n3", "--yes")
		checkN1KeptQuorum(w)
	})

	s.WatchedPart("a split brain comes first, and the smaller side is stopped", func(s *site.Site, w *site.QuorumWatch) {
		s.SplitOff("n3")
		w.Allowing(func() { forceQuorum(s, "n3", 1) })
		reportsSplitBrain(s)

		s.TypesAdvice(s.AdviceFor("n3").Lines())
		s.HasQuorumOn("n1", "n2")
		checkN1KeptQuorum(w)
		if forced := w.Check(); len(forced) != 2 {
			s.T.Errorf("the watch must see n3 beside n1 and beside n2: %v", forced)
		}
	})

	s.WatchedPart("the larger side is stopped, and rejoins after the repair", func(s *site.Site, w *site.QuorumWatch) {
		s.SplitOff("n3")
		w.Allowing(func() { forceQuorum(s, "n3", 1) })
		s.TypesAdvice(s.AdviceFor("n1", "n2").Lines())
		s.HasQuorumOn("n3")

		s.CutOff()
		s.Shows(cli.ExitOK, "start", "n1", "n2")
		s.Healthy()
	})
}

// n2 and n3 are stopped, and n1 has quorum by itself. Together, n2 and n3 would have quorum too.
//
//suite:containers 120s ci
func TestNodeStartBesideForcedQuorum(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t, 3)
	leaveN1 := func(s *site.Site) *site.QuorumWatch {
		s.On("n2", "systemctl stop corosync")
		s.On("n3", "systemctl stop corosync")
		s.SeesMembers("n1", 1)
		s.Shows(cli.ExitOK, "-H", "n1", "expected", "1", "--yes")
		return s.WatchQuorum()
	}
	const logLine = "[QUORUM]"

	s.WatchedPart("both join", func(s *site.Site, _ *site.QuorumWatch) {
		defer checkN1KeptQuorum(leaveN1(s))
		s.Shows(cli.ExitOK, "start", "n2", "n3")
		s.Healthy()
	})

	s.WatchedPart("n1 is cut off", func(s *site.Site, _ *site.QuorumWatch) {
		defer checkN1KeptQuorum(leaveN1(s))
		s.CutOff("n1")
		r := s.Shows(cli.ExitFailed, "start", "n2", "n3")
		s.HasQuorumOn("n1")
		s.Mentions(r, "no link is connected")
		if strings.Contains(r.Err, logLine) {
			s.T.Error("the log is shown without -v")
		}
	})

	s.WatchedPart("n2 joins, and n3 is cut off", func(s *site.Site, _ *site.QuorumWatch) {
		defer checkN1KeptQuorum(leaveN1(s))
		s.CutOff("n3")
		r := s.Ctl("start", "n2", "n3", "-v")
		s.T.Log(r)
		if r.Code == cli.ExitOK || !strings.Contains(r.Err, logLine) {
			s.T.Errorf("want a failure with the log, got exit code %d", r.Code)
		}
		s.HasQuorumOn("n1", "n2")
	})
}

// Four nodes are split in half, so neither side has quorum. Only one side can get it.
//
//suite:containers 35s
func TestNodeEvenSplit(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t, 4)
	w := s.WatchQuorum()
	defer w.Check()

	s.SplitOff("n3", "n4")
	s.HasQuorumOn()
	s.Shows(cli.ExitBad, "status")
	s.Shows(cli.ExitOK, "-H", "n3", "expected", "2", "--yes")
	s.HasQuorumOn("n3", "n4")

	s.RefusesWith(problem.CodeSecondQuorum, "-H", "n1", "expected", "2")
	s.Shows(cli.ExitFailed, "-H", "n2", "expected", "2", "--yes")
	s.HasQuorumOn("n3", "n4")

	s.CutOff()
	s.AwaitWhole(s.Links())
	s.Healthy()
}

// With two_node and without fencing, every split is a split brain.
//
//suite:containers 60s
func TestNodeTwoNodeSplit(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t, 2)

	s.WatchedPart("a split brain comes first", func(s *site.Site, w *site.QuorumWatch) {
		w.Allowing(func() { s.SplitOff("n2") })
		reportsSplitBrain(s)
		s.TypesAdvice(s.AdviceFor("n1").Lines())
		s.HasQuorumOn("n2")
	})

	s.WatchedPart("without wait_for_all, a node starts only if it can join", func(s *site.Site, w *site.QuorumWatch) {
		w.Allowing(func() {
			s.Shows(cli.ExitOK, "conf", "set", "quorum.wait_for_all", "0", "--restart", "--yes", "--accept", "second-quorum")
		})
		s.Must(cli.ExitOK, "stop", "n2")
		s.CutOff("n2")
		s.Shows(cli.ExitFailed, "start", "n2", "--accept", "second-quorum")
		s.RefusesWith(problem.CodeSecondQuorum, "start", "n2")
		s.HasQuorumOn("n1")
		w.Check()

		// No order of steps keeps n2 from having quorum until it has joined, which is why start needs consent.
		s.CutOff()
		s.PlansWarning(problem.CodeSecondQuorum, "", "start", "n2")
		start := s.WatchQuorum()
		w.Allowing(func() { s.Shows(cli.ExitOK, "start", "n2", "--accept", "second-quorum:n2") })
		s.Healthy()
		brief := start.SecondQuorums()
		s.T.Log(brief)
		if len(brief) != 1 {
			s.T.Errorf("the watch must see n2's brief quorum once: %v", brief)
		}
	})
}

// cutPower cuts the power of a node, which corosync cannot log.
func cutPower(w *site.QuorumWatch, node string) {
	w.Site.Try(w.Site.Node(node).Kill(w.Site.T.Context()))
	w.PowerCuts = append(w.PowerCuts, site.QuorumChange{At: time.Now(), Node: node})
}

// checkN1KeptQuorum fails the test if n1 was without quorum at any moment of the watch.
func checkN1KeptQuorum(w *site.QuorumWatch) {
	w.Site.T.Helper()
	changes := w.ChangesOn("n1")
	for i, c := range changes {
		isOver := i+1 < len(changes) && changes[i+1].At.Before(w.Since)
		if !isOver && c.Members == nil {
			w.Site.T.Errorf("n1 had no quorum from %s", c.At.Format(time.StampMicro))
		}
	}
}

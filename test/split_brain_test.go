//go:build linux && node

package test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/test/lab"
)

// corosyncPackets is the match of nft for the packets of corosync's first two links.
const corosyncPackets = "udp dport 5405-5406"

// dropFrom returns the firewall rules that drop the matching packets of some nodes, on all cluster networks.
func (s *site) dropFrom(nodes []string, match string) []string {
	var rules []string
	for _, name := range nodes {
		for link := range s.Links() {
			rules = append(rules, fmt.Sprintf("ip saddr %s %s drop", s.Node(name).Addr(link), match))
		}
	}
	return rules
}

// cutOff drops corosync's packets between these nodes and all others. Without nodes, it repairs the network.
func (s *site) cutOff(side ...string) {
	s.t.Helper()
	s.each(func(n *lab.Node) error {
		others := side
		if slices.Contains(side, n.Name()) {
			others = lists.Without(s.names(), side)
		}
		return n.Firewall(s.t.Context(), s.dropFrom(others, corosyncPackets)...)
	})
}

// splitOff is cutOff for running nodes. It waits until both sides have noticed.
func (s *site) splitOff(side ...string) {
	s.t.Helper()
	s.cutOff(side...)
	for _, part := range [][]string{side, lists.Without(s.names(), side)} {
		for _, name := range part {
			s.seesMembers(name, len(part))
		}
	}
}

// forceQuorum lowers the expected votes on a node without clusterctl.
func (s *site) forceQuorum(node string, votes int) {
	s.t.Helper()
	s.on(node, fmt.Sprint("corosync-quorumtool -e ", votes))
	s.await(node+" has quorum", func() bool { return s.ownViews(node)[node].quorum.Quorate })
}

// hasQuorumOn checks that exactly these nodes have quorum, by their own tools.
func (s *site) hasQuorumOn(want ...string) {
	s.t.Helper()
	views := s.ownViews(s.names()...)
	if got := lists.Filter(s.names(), func(name string) bool { return views[name].quorum.Quorate }); !slices.Equal(got, want) {
		s.t.Errorf("%v have quorum, want %v", got, want)
	}
}

// newSplitSite returns a cluster of all nodes. Its token timeout survives a busy machine, which would otherwise split
// the cluster in its own ways.
func newSplitSite(t *testing.T, nodes int) *site {
	t.Helper()
	s := newSite(t, lab.Options{Nodes: nodes, Links: 2})
	s.must(cli.ExitOK, append(s.create(), "--token", "2000")...)
	return s
}

// watchedPart runs a subtest on a whole cluster, whatever the one before has left, and checks it for a second quorum.
func (s *site) watchedPart(name string, test func(*site, *quorumWatch)) {
	s.part(name, func(s *site) {
		if !s.isWhole() {
			s.onEach("systemctl stop corosync")
			s.cutOff()
			s.onEach("systemctl reset-failed; systemctl -q enable --now corosync")
			s.awaitWhole(s.Links())
		}
		w := s.watchQuorum()
		defer w.check()
		test(s, w)
	})
}

func (s *site) isWhole() bool {
	for _, v := range s.ownViews(s.names()...) {
		if !v.isWhole(len(s.names()), s.Links()) {
			return false
		}
	}
	return true
}

// firstError runs a command that must be refused, and returns its first problem.
func (s *site) firstError(args ...string) problem.Problem {
	s.t.Helper()
	r := s.must(cli.ExitFailed, append(args, "--yes", "-o", "json")...)
	lines := strings.Split(strings.TrimSpace(r.err), "\n")
	var document struct {
		Error struct{ Problems problem.Problems }
	}
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &document); err != nil || len(document.Error.Problems) == 0 {
		s.t.Fatalf("%v: %v: %v", args, err, r)
	}
	return document.Error.Problems[0]
}

// refusesWith checks that a command is refused with a code, and that it restarts no corosync and changes no votes.
func (s *site) refusesWith(code problem.Code, args ...string) problem.Problem {
	s.t.Helper()
	const state = "systemctl show -p MainPID corosync; cat /etc/corosync/corosync.conf; corosync-quorumtool -s | grep -i votes; true"
	before := s.readEach(state)
	p := s.firstError(args...)
	if p.Code != code {
		s.t.Errorf("%v: want %s first, got %+v", args, code, p)
	}
	for name, after := range s.readEach(state) {
		if after != before[name] {
			s.t.Errorf("%v has changed %s from\n%s\nto\n%s", args, name, before[name], after)
		}
	}
	return p
}

func (s *site) plannedWarnings(args ...string) problem.Problems {
	s.t.Helper()
	var document struct {
		Plan struct{ Warnings problem.Problems }
	}
	r := s.must(cli.ExitOK, append(args, "--dry-run", "-o", "json")...)
	s.try(json.Unmarshal([]byte(r.out), &document))
	return document.Plan.Warnings
}

// plansWarning checks that the plan of a command has a warning.
func (s *site) plansWarning(code problem.Code, node string, args ...string) {
	s.t.Helper()
	if warnings := s.plannedWarnings(args...); !warnings.HasCode(code, node) {
		s.t.Errorf("%v: want the warning %s: %v", args, code, warnings)
	}
}

// typesAdvice runs commands of a remedy as they are printed, and confirms them.
func (s *site) typesAdvice(commands []string) {
	s.t.Helper()
	for _, command := range commands {
		s.shows(cli.ExitOK, append(strings.Fields(command)[1:], "--yes")...)
	}
}

// adviceFor returns the step with which status offers to stop one side of a split brain.
func (s *site) adviceFor(side ...string) howto.Item {
	s.t.Helper()
	problems := s.status().Problems
	if len(problems) == 0 || problems[0].Code != problem.CodeSplitBrain {
		s.t.Fatalf("status does not begin with the split brain: %+v", problems)
	}
	for _, item := range problems[0].HowTo().Items() {
		if len(item.Lines()) > 0 && strings.HasPrefix(item.Sentence, "Partition "+strings.Join(side, "+")+" ") {
			return item
		}
	}
	s.t.Fatalf("no command stops %v:\n%s", side, problems[0].Remedy)
	return howto.Item{}
}

// firstFinding matches the line of an error or a warning.
var firstFinding = regexp.MustCompile(`(?m)^(error|warning)\b.*`)

// reportsSplitBrain checks that the commands that read a cluster with two quorate partitions begin with that, and that
// those that would change it refuse.
func (s *site) reportsSplitBrain() {
	s.t.Helper()
	for _, c := range []struct {
		line string
		code int
	}{
		{"status", cli.ExitBad}, {"nodes", cli.ExitOK}, {"doctor", cli.ExitBad},
		{"ok-to-stop n1", cli.ExitBad}, {"whatif", cli.ExitFailed}, {"whatif node n2", cli.ExitFailed},
	} {
		if first := firstFinding.FindString(s.typed(c.code, c.line)); !strings.Contains(first, "split brain") {
			s.t.Errorf("%s begins with %q", c.line, first)
		}
	}

	causes := s.causes()
	if len(causes) < 2 || causes[0].Code != problem.CodeSplitBrain || len(causes[0].Steps.Lines()) != 2 {
		s.t.Fatalf("want the split brain first, with a command for each side: %+v", causes)
	}
	if c := causes[1]; c.Code != problem.CodeFirewall || c.Command != "" || !strings.HasSuffix(c.Remedy, " doctor") {
		s.t.Errorf("want the firewall next, to be opened only after the split brain has ended: %+v", c)
	}
	if metrics := s.metrics(); !strings.Contains(metrics, `clusterctl_quorate_partitions{cluster="prod"} 2`) {
		s.t.Errorf("the metrics do not count two quorate partitions:\n%s", metrics)
	}

	for _, line := range []string{"conf set totem.window_size 40", "restart n2", "start --all", "-H n1 expected 2", "delnode n2", "key rotate"} {
		s.refusesWith(problem.CodeSplitBrain, strings.Fields(line)...)
	}
}

// Three nodes are split into n1+n2 and n3, and SSH reaches all of them.
//
//suite:containers 90s ci
func TestNodeSplitBrain(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t, 3)

	s.watchedPart("expected is refused, and its advice moves quorum to the smaller side", func(s *site, _ *quorumWatch) {
		s.splitOff("n3")
		s.shows(cli.ExitFailed, "-H", "n3", "expected", "1", "--yes")
		advice := s.refusesWith(problem.CodeSecondQuorum, "-H", "n3", "expected", "1").HowTo().Items()
		s.hasQuorumOn("n1", "n2")

		s.typesAdvice(advice[len(advice)-1].Lines())
		s.hasQuorumOn("n3")
	})

	s.watchedPart("restart says that the node will not rejoin", func(s *site, w *quorumWatch) {
		s.splitOff("n3")
		s.plansWarning(problem.CodePartition, "n3", "restart", "n3")
		s.shows(cli.ExitOK, "restart", "n3", "--yes")
		w.checkN1KeptQuorum()
	})

	s.watchedPart("a split brain comes first, and the smaller side is stopped", func(s *site, w *quorumWatch) {
		s.splitOff("n3")
		w.allowing(func() { s.forceQuorum("n3", 1) })
		s.reportsSplitBrain()

		s.typesAdvice(s.adviceFor("n3").Lines())
		s.hasQuorumOn("n1", "n2")
		w.checkN1KeptQuorum()
		if forced := w.check(); len(forced) != 2 {
			s.t.Errorf("the watch must see n3 beside n1 and beside n2: %v", forced)
		}
	})

	s.watchedPart("the larger side is stopped, and rejoins after the repair", func(s *site, w *quorumWatch) {
		s.splitOff("n3")
		w.allowing(func() { s.forceQuorum("n3", 1) })
		s.typesAdvice(s.adviceFor("n1", "n2").Lines())
		s.hasQuorumOn("n3")

		s.cutOff()
		s.shows(cli.ExitOK, "start", "n1", "n2")
		s.healthy()
	})
}

// n2 and n3 are stopped, and n1 has quorum by itself. Together, n2 and n3 would have quorum too.
//
//suite:containers 120s ci
func TestNodeStartBesideForcedQuorum(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t, 3)
	leaveN1 := func(s *site) *quorumWatch {
		s.on("n2", "systemctl stop corosync")
		s.on("n3", "systemctl stop corosync")
		s.seesMembers("n1", 1)
		s.shows(cli.ExitOK, "-H", "n1", "expected", "1", "--yes")
		return s.watchQuorum()
	}
	const logLine = "[QUORUM]"

	s.watchedPart("both join", func(s *site, _ *quorumWatch) {
		defer leaveN1(s).checkN1KeptQuorum()
		s.shows(cli.ExitOK, "start", "n2", "n3")
		s.healthy()
	})

	s.watchedPart("n1 is cut off", func(s *site, _ *quorumWatch) {
		defer leaveN1(s).checkN1KeptQuorum()
		s.cutOff("n1")
		r := s.shows(cli.ExitFailed, "start", "n2", "n3")
		s.hasQuorumOn("n1")
		s.mentions(r, "no link is connected")
		if strings.Contains(r.err, logLine) {
			s.t.Error("the log is shown without -v")
		}
	})

	s.watchedPart("n2 joins, and n3 is cut off", func(s *site, _ *quorumWatch) {
		defer leaveN1(s).checkN1KeptQuorum()
		s.cutOff("n3")
		r := s.ctl("start", "n2", "n3", "-v")
		s.t.Log(r)
		if r.code == cli.ExitOK || !strings.Contains(r.err, logLine) {
			s.t.Errorf("want a failure with the log, got exit code %d", r.code)
		}
		s.hasQuorumOn("n1", "n2")
	})
}

// Four nodes are split in half, so neither side has quorum. Only one side can get it.
//
//suite:containers 35s
func TestNodeEvenSplit(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t, 4)
	w := s.watchQuorum()
	defer w.check()

	s.splitOff("n3", "n4")
	s.hasQuorumOn()
	s.shows(cli.ExitBad, "status")
	s.plansWarning(problem.CodeSecondQuorum, "", "-H", "n3", "expected", "2")
	s.shows(cli.ExitOK, "-H", "n3", "expected", "2", "--yes")
	s.hasQuorumOn("n3", "n4")

	s.refusesWith(problem.CodeSecondQuorum, "-H", "n1", "expected", "2")
	s.shows(cli.ExitFailed, "-H", "n2", "expected", "2", "--yes")
	s.hasQuorumOn("n3", "n4")

	s.cutOff()
	s.awaitWhole(s.Links())
	s.healthy()
}

// With two_node and without fencing, every split is a split brain.
//
//suite:containers 60s
func TestNodeTwoNodeSplit(t *testing.T) {
	t.Parallel()
	s := newSplitSite(t, 2)

	s.watchedPart("a split brain comes first", func(s *site, w *quorumWatch) {
		w.allowing(func() { s.splitOff("n2") })
		s.reportsSplitBrain()
		s.typesAdvice(s.adviceFor("n1").Lines())
		s.hasQuorumOn("n2")
	})

	s.watchedPart("without wait_for_all, a node starts only if it can join", func(s *site, w *quorumWatch) {
		w.allowing(func() {
			s.shows(cli.ExitOK, "conf", "set", "quorum.wait_for_all", "0", "--restart", "--yes", "--accept", "second-quorum")
		})
		s.must(cli.ExitOK, "stop", "n2")
		s.cutOff("n2")
		s.shows(cli.ExitFailed, "start", "n2", "--accept", "second-quorum")
		s.refusesWith(problem.CodeSecondQuorum, "start", "n2")
		s.hasQuorumOn("n1")
		w.check()

		// No order of steps keeps n2 from having quorum until it has joined, which is why start needs consent.
		s.cutOff()
		s.plansWarning(problem.CodeSecondQuorum, "", "start", "n2")
		start := s.watchQuorum()
		w.allowing(func() { s.shows(cli.ExitOK, "start", "n2", "--accept", "second-quorum:n2") })
		s.healthy()
		brief := start.secondQuorums()
		s.t.Log(brief)
		if len(brief) != 1 {
			s.t.Errorf("the watch must see n2's brief quorum once: %v", brief)
		}
	})
}

// Two nodes with Pacemaker are split, and neither is fenced. status says what runs where, and either side can be stopped.
//
//suite:containers 110s
func TestNodeSplitBrainWithResources(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 2, Links: 2})
	runsApp := func(s *site, node string) bool { return s.on(node, "ls /run/note-app 2>/dev/null; true") != "" }
	rejoin := func(s *site, node string) {
		s.cutOff()
		s.shows(cli.ExitOK, "start", node, "--wait")
		s.awaitJoined("n1", "n2")
	}

	s.on("n1", "crm_attribute -n stonith-enabled -v false")
	for _, names := range [][2]string{{"n1", "n2"}, {"n2", "n1"}} {
		stopped, kept := names[0], names[1]
		s.watchedPart("without fencing, "+stopped+" is stopped", func(s *site, w *quorumWatch) {
			w.allowing(func() { s.splitOff("n2") })
			s.await("app runs twice", func() bool { return runsApp(s, "n1") && runsApp(s, "n2") })
			for _, name := range s.names() {
				s.await("status has app on "+name, func() bool { return strings.Contains(s.adviceFor(name).Sentence, "app") })
			}
			s.shows(cli.ExitBad, "status")

			if advice := s.adviceFor(stopped); strings.Contains(advice.Sentence, "fence") {
				s.t.Errorf("a fence device is listed as work: %s", advice.Sentence)
			}
			s.plansWarning(problem.CodeResource, stopped, "stop", stopped)
			s.typesAdvice(s.adviceFor(stopped).Lines())
			s.hasQuorumOn(kept)
			if runsApp(s, stopped) || !runsApp(s, kept) {
				s.t.Errorf("app must run only on %s: %q", kept, s.resourceLog())
			}
			rejoin(s, stopped)
		})
	}

	s.watchedPart("fencing fails", func(s *site, w *quorumWatch) {
		s.onEach(`sed -i 's|>>/var/log/fenced|&; exit 1|' /usr/sbin/fence_note`)
		s.on("n1", "crm_attribute -n stonith-enabled -v true && crm_resource --wait")
		active, idle := "n1", "n2"
		if runsApp(s, idle) {
			active, idle = idle, active
		}

		w.allowing(func() { s.splitOff("n2") })
		s.await("each node tries to fence the other", func() bool { return len(s.fenced("n1")) > 0 && len(s.fenced("n2")) > 0 })
		s.shows(cli.ExitBad, "status")
		if !strings.Contains(s.adviceFor(active).Sentence, "app") || strings.Contains(s.adviceFor(idle).Sentence, "app") {
			s.t.Errorf("app runs only on %s", active)
		}

		// Pacemaker would not stop on either side until it has fenced the other.
		for _, name := range s.names() {
			if r := s.shows(cli.ExitFailed, "stop", name, "--yes", "--timeout", "30s"); !strings.Contains(r.err, s.adviceFor(name).Lines()[0]) {
				s.t.Errorf("the refusal has other advice than status: %v", r)
			}
		}
		s.run(s.adviceFor(idle).Lines()[0]) // ssh may lose its connection
		s.await(idle+" is off", func() bool { return s.Node(idle).State() != lab.Running })
		if !runsApp(s, active) || !s.ownViews(active)[active].quorum.Quorate {
			s.t.Errorf("%s has lost app or quorum", active)
		}
	})
}

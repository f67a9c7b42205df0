//go:build linux && node

package test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/lab"
)

// splitCase is a command during which the network splits. In its commands, $1 to $3 stand for the nodes.
type splitCase struct {
	name        string
	nodes       int
	members     int      // the first nodes form the cluster
	setUp       []string // commands that follow create
	command     string
	cutOff      string // the node that the split separates from the others
	hasArbiter  bool
	isPVE       bool
	turn, turns int // several clusters can take turns at the steps; 0 turns: this one has all

	// The split gives both sides quorum even without the command.
	isSplitBrainAnyway bool
}

const withoutTwoNode = "conf unset quorum.two_node"

var (
	delnodeFromPlainPair = splitCase{
		name: "delnode from a pair", nodes: 2, members: 2, setUp: []string{withoutTwoNode}, command: "delnode $2", cutOff: "$2",
	}
	addToPlainPair = splitCase{
		name: "add to a pair", nodes: 3, members: 2, setUp: []string{withoutTwoNode}, command: "add $3", cutOff: "$2",
	}
	delnodeFromThree = splitCase{name: "delnode from three", nodes: 3, members: 3, command: "delnode $3", cutOff: "$1"}

	splitCases = []splitCase{
		delnodeFromThree,
		delnodeFromPlainPair,
		addToPlainPair,
		{name: "delnode with two_node", nodes: 2, members: 2, command: "delnode $2", cutOff: "$2", isSplitBrainAnyway: true},
		{name: "add with two_node", nodes: 3, members: 2, command: "add $3", cutOff: "$3"},
		{name: "votes", nodes: 3, members: 3, command: "conf set nodelist.node[$1].quorum_votes 3", cutOff: "$1"},
		{
			name: "qdevice remove", nodes: 2, members: 2, setUp: []string{"qdevice add q1"}, command: "qdevice remove", cutOff: "$2",
			hasArbiter: true,
		},
	}
)

// The network splits at each step of the commands that change votes, while SSH still reaches all nodes. No run has a
// second quorum that the split alone would not have caused.
//
//suite:containers 900s
func TestNodeSplitAtEachStep(t *testing.T) {
	splitSideBySide(newSite(t, lab.Options{Nodes: nodesFor(splitCases), Links: 1, Arbiter: true}), splitCases)
}

func nodesFor(cases []splitCase) (nodes int) {
	for _, c := range cases {
		nodes += c.nodes
	}
	return nodes
}

// splitSideBySide runs each case on nodes of its own, because they wait for timeouts most of the time.
func splitSideBySide(s *site, cases []splitCase) {
	var running sync.WaitGroup
	free := s.names()
	for _, c := range cases {
		machines := slices.Clone(free[:c.nodes])
		free = free[c.nodes:]
		if c.hasArbiter {
			machines = append(machines, s.Arbiter().Name())
		}
		running.Go(func() {
			s.t.Run(c.name, func(t *testing.T) { c.splitAtEachStep(s.only(machines...).in(t)) })
		})
	}
	running.Wait()
}

// The network splits when delnode is about to take the vote of n2, and to enable two_node. A rollback that returned the
// vote would give both nodes quorum.
//
//suite:containers 60s
func TestNodeSplitDuringDelnodeFromAPair(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 2, Links: 1})
	delnodeFromPlainPair.splitAt(s, "reload-1", true)
}

// The reload that takes the vote of n3 reaches only n1. If it also enabled two_node, n1 would have quorum, and so would n2 and n3.
//
//suite:containers 90s
func TestNodeTheReloadOfADelnodeReachesOneNode(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1})
	delnodeFromThree.splitAt(s, "reload-1", false)
}

func (c splitCase) splitAtEachStep(s *site) {
	for i, step := range c.steps(s) {
		if i%max(c.turns, 1) != c.turn {
			continue
		}
		s.part(step, func(s *site) { c.splitAt(s, step, true) })
		if strings.HasPrefix(step, "reload") { // it then reaches only one side
			s.part(step+" unnoticed", func(s *site) { c.splitAt(s, step, false) })
		}
	}
}

// words returns a command line with the names of the site's nodes.
func (s *site) words(line string) []string {
	for i, name := range s.names() {
		line = strings.ReplaceAll(line, fmt.Sprint("$", i+1), name)
	}
	return strings.Fields(line)
}

// prepare makes the cluster on fresh nodes, and returns the site of a new admin who knows it.
func (c splitCase) prepare(s *site) *site {
	s.t.Helper()
	s.try(s.Reset(s.t.Context()))
	s = s.elsewhere()
	s.onEach("systemctl stop corosync") // with Debian's corosync.conf, each node has quorum by itself
	s.must(cli.ExitOK, append(s.createOf(s.names()[:c.members]...), "--token", "3000")...)
	for _, line := range c.setUp {
		s.must(cli.ExitOK, append(s.words(line), "--yes")...)
	}
	return s
}

// steps runs the command without a split, and returns the steps in the nodes' journals.
func (c splitCase) steps(s *site) []string {
	s.t.Helper()
	s = c.prepare(s)
	s.onEach("rm -rf /var/lib/clusterctl/done/*")
	s.must(cli.ExitOK, append(s.words(c.command), "--yes")...)

	var steps []string
	logs := s.readEach(`cat /var/lib/clusterctl/done/*/log | awk '$2 == "do" { print $3 }'`)
	for _, name := range s.names() {
		steps = lists.AppendNew(steps, strings.Fields(logs[name])...)
	}
	if len(steps) == 0 {
		s.t.Fatal("the journals have no steps")
	}
	return steps
}

// holdBeforeStep makes a node wait once it has noted the beginning of the step that /run/hold names.
const holdBeforeStep = `cat >/usr/local/bin/sync <<'END'
#!/bin/sh
if [ -e /run/hold ] && tail -qn 1 /var/lib/clusterctl/op/*/log 2>/dev/null | grep -q " do $(cat /run/hold)$"; then
  touch /run/held
  while [ -e /run/hold ]; do sleep 0.05; done
fi
exec /usr/bin/sync "$@"
END
chmod 755 /usr/local/bin/sync`

// splitAt splits the network when clusterctl has sent a step, and the nodes have not acted on it. If isNoticed is set, they
// go on only when corosync has formed the new memberships.
func (c splitCase) splitAt(s *site, step string, isNoticed bool) {
	s = c.prepare(s)
	s.onEach(holdBeforeStep + "; echo " + step + " >/run/hold")
	side := s.words(c.cutOff)
	watch := s.watchQuorum()
	watch.mayLackQuorum = c.isPVE

	run := s.background(append(s.words(c.command), "--yes")...)
	s.await("step "+step, func() bool {
		return slices.ContainsFunc(s.Nodes(), func(n *lab.Node) bool {
			_, err := n.ReadFile("/run/held")
			return err == nil
		})
	})
	s.cutOff(side...)
	if isNoticed {
		s.awaitSplit(side)
	}
	s.onEach("rm /run/hold")
	_ = run.cmd.Wait() // whether the command succeeds depends on the step

	quorate := s.awaitSplit(side)
	meanwhile := watch.secondQuorums()
	s.t.Logf("exit code %d; quorum on %v; second quorums meanwhile: %v", run.cmd.ProcessState.ExitCode(), quorate, meanwhile)
	if len(meanwhile) > 0 && !c.isSplitBrainAnyway {
		s.t.Errorf("both sides had quorum for a while\nclusterctl said:\n%s", &run.errs)
	}

	others := lists.Without(quorate, side)
	if hasTwoQuorums := len(others) > 0 && len(others) < len(quorate); hasTwoQuorums && !c.isSplitBrainAnyway {
		s.t.Errorf("both sides have quorum: %v\nclusterctl said:\n%s", s.readEach("corosync-quorumtool -s; true"), &run.errs)
	}
}

// awaitSplit waits until no node has a member on the other side, and returns those that have quorum.
func (s *site) awaitSplit(side []string) (quorate []string) {
	s.t.Helper()
	s.await("corosync has noticed the split", func() bool {
		quorate = nil
		views := s.ownViews(s.names()...)
		for _, name := range s.names() {
			status := views[name].quorum
			for _, m := range status.Members {
				if m.NodeID != status.NodeID && slices.Contains(side, m.Name) != slices.Contains(side, name) {
					return false
				}
			}
			if status.Quorate {
				quorate = append(quorate, name)
			}
		}
		return true
	})
	return quorate
}

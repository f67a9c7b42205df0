//go:build linux && node

package site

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

// SplitCase is a command during which the network splits. In its commands, $1 to $3 stand for the nodes.
type SplitCase struct {
	name        string
	nodes       int
	members     int      // the first nodes form the cluster
	SetUp       []string // commands that follow create
	command     string
	cutOff      string // the node that the split separates from the others
	hasArbiter  bool
	IsPVE       bool
	Turn, Turns int // several clusters can take turns at the steps; 0 turns: this one has all

	// The split gives both sides quorum even without the command.
	isSplitBrainAnyway bool
}

const withoutTwoNode = "conf unset quorum.two_node"

// The commands during which tests split the network.
var (
	DelnodeFromPlainPair = SplitCase{
		name: "delnode from a pair", nodes: 2, members: 2, SetUp: []string{withoutTwoNode}, command: "delnode $2", cutOff: "$2",
	}
	AddToPlainPair = SplitCase{
		name: "add to a pair", nodes: 3, members: 2, SetUp: []string{withoutTwoNode}, command: "add $3", cutOff: "$2",
	}
	DelnodeFromThree = SplitCase{name: "delnode from three", nodes: 3, members: 3, command: "delnode $3", cutOff: "$1"}

	SplitCases = []SplitCase{
		DelnodeFromThree,
		DelnodeFromPlainPair,
		AddToPlainPair,
		{name: "delnode with two_node", nodes: 2, members: 2, command: "delnode $2", cutOff: "$2", isSplitBrainAnyway: true},
		{name: "add with two_node", nodes: 3, members: 2, command: "add $3", cutOff: "$3"},
		{name: "votes", nodes: 3, members: 3, command: "conf set nodelist.node[$1].quorum_votes 3", cutOff: "$1"},
		{
			name: "qdevice remove", nodes: 2, members: 2, SetUp: []string{"qdevice add q1"}, command: "qdevice remove", cutOff: "$2",
			hasArbiter: true,
		},
	}
)

// NodesFor returns how many nodes the cases need to run side by side.
func NodesFor(cases []SplitCase) (nodes int) {
	for _, c := range cases {
		nodes += c.nodes
	}
	return nodes
}

// SplitSideBySide runs each case on nodes of its own, because they wait for timeouts most of the time.
func SplitSideBySide(s *Site, cases []SplitCase) {
	var running sync.WaitGroup
	free := s.Names()
	for _, c := range cases {
		machines := slices.Clone(free[:c.nodes])
		free = free[c.nodes:]
		if c.hasArbiter {
			machines = append(machines, s.Arbiter().Name())
		}
		running.Go(func() {
			s.T.Run(c.name, func(t *testing.T) { c.splitAtEachStep(s.Only(machines...).In(t)) })
		})
	}
	running.Wait()
}

func (c SplitCase) splitAtEachStep(s *Site) {
	for i, step := range c.steps(s) {
		if i%max(c.Turns, 1) != c.Turn {
			continue
		}
		s.Subtest(step, func(s *Site) { c.SplitAt(s, step, true) })
		if strings.HasPrefix(step, "reload") { // it then reaches only one side
			s.Subtest(step+" unnoticed", func(s *Site) { c.SplitAt(s, step, false) })
		}
	}
}

// words returns a command line with the names of the site's nodes.
func (s *Site) words(line string) []string {
	for i, name := range s.Names() {
		line = strings.ReplaceAll(line, fmt.Sprint("$", i+1), name)
	}
	return strings.Fields(line)
}

// prepare makes the cluster on fresh nodes, and returns the site of a new admin who knows it.
func (c SplitCase) prepare(s *Site) *Site {
	s.T.Helper()
	s.Try(s.Reset(s.T.Context()))
	s = s.Elsewhere()
	s.OnEach("systemctl stop corosync") // with Debian's corosync.conf, each node has quorum by itself
	s.Must(cli.ExitOK, append(s.CreateOf(s.Names()[:c.members]...), "--token", "3000")...)
	for _, line := range c.SetUp {
		s.Must(cli.ExitOK, append(s.words(line), "--yes")...)
	}
	return s
}

// steps runs the command without a split, and returns the steps in the nodes' journals.
func (c SplitCase) steps(s *Site) []string {
	s.T.Helper()
	s = c.prepare(s)
	s.OnEach("rm -rf /var/lib/clusterctl/done/*")
	s.Must(cli.ExitOK, append(s.words(c.command), "--yes")...)

	var steps []string
	logs := s.ReadEach(`cat /var/lib/clusterctl/done/*/log | awk '$2 == "do" { print $3 }'`)
	for _, name := range s.Names() {
		steps = lists.AppendNew(steps, strings.Fields(logs[name])...)
	}
	if len(steps) == 0 {
		s.T.Fatal("the journals have no steps")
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

// SplitAt splits the network when clusterctl has sent a step, and the nodes have not acted on it. If isNoticed is set, they
// go on only when corosync has formed the new memberships.
func (c SplitCase) SplitAt(s *Site, step string, isNoticed bool) {
	s = c.prepare(s)
	s.OnEach(holdBeforeStep + "; echo " + step + " >/run/hold")
	side := s.words(c.cutOff)
	watch := s.WatchQuorum()
	watch.mayLackQuorum = c.IsPVE

	run := s.Background(append(s.words(c.command), "--yes")...)
	s.Await("step "+step, func() bool {
		return slices.ContainsFunc(s.Nodes(), func(n *lab.Node) bool {
			_, err := n.ReadFile("/run/held")
			return err == nil
		})
	})
	s.CutOff(side...)
	if isNoticed {
		s.AwaitSplit(side)
	}
	s.OnEach("rm /run/hold")
	_ = run.Cmd.Wait() // whether the command succeeds depends on the step

	quorate := s.AwaitSplit(side)
	meanwhile := watch.SecondQuorums()
	s.T.Logf("exit code %d; quorum on %v; second quorums meanwhile: %v", run.Cmd.ProcessState.ExitCode(), quorate, meanwhile)
	if len(meanwhile) > 0 && !c.isSplitBrainAnyway {
		s.T.Errorf("both sides had quorum for a while\nclusterctl said:\n%s", &run.Errs)
	}

	others := lists.Without(quorate, side)
	if hasTwoQuorums := len(others) > 0 && len(others) < len(quorate); hasTwoQuorums && !c.isSplitBrainAnyway {
		s.T.Errorf("both sides have quorum: %v\nclusterctl said:\n%s", s.ReadEach("corosync-quorumtool -s; true"), &run.Errs)
	}
}

// AwaitSplit waits until no node has a member on the other side, and returns those that have quorum.
func (s *Site) AwaitSplit(side []string) (quorate []string) {
	s.T.Helper()
	s.Await("corosync has noticed the split", func() bool {
		quorate = nil
		views := s.OwnViews(s.Names()...)
		for _, name := range s.Names() {
			status := views[name].Quorum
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

//go:build linux && node

package corosync

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// randomChange is a command on plain corosync nodes, none of which has fencing.
type randomChange struct {
	members int    // the first nodes form the cluster; 0: the command creates it
	nodes   int    // the first nodes take part
	setUp   string // a command that follows create
	command string
	steps   int // that it reports, about
}

// randomChanges has a group for each command.
var randomChanges = [][]randomChange{
	{
		{members: 3, nodes: 3, command: "delnode n3", steps: 10},
		{members: 2, nodes: 2, command: "delnode n2", steps: 10},
		{members: 4, nodes: 4, command: "delnode n3 n4", steps: 18},
	},
	{
		{members: 1, nodes: 3, command: "add n2 n3", steps: 16},
		{members: 2, nodes: 3, command: "add n3", steps: 9},
		{members: 3, nodes: 4, command: "add n4", steps: 9},
	},
	{
		{members: 2, nodes: 2, command: "qdevice add q1", steps: 5},
		{members: 2, nodes: 2, setUp: "qdevice add q1", command: "qdevice remove", steps: 4},
		{members: 3, nodes: 3, command: "qdevice add q1 --algorithm lms", steps: 11},
		{members: 3, nodes: 3, setUp: "qdevice add q1 --algorithm lms", command: "qdevice remove", steps: 7},
	},
	{
		{members: 3, nodes: 3, command: "conf set nodelist.node[n1].quorum_votes 3", steps: 6},
		{members: 3, nodes: 3, command: "conf set totem.token 1100", steps: 3},
		{members: 2, nodes: 2, command: "conf set totem.link_mode active --restart", steps: 11},
	},
	{
		{nodes: 2, command: "create", steps: 3},
		{nodes: 3, command: "create", steps: 3},
	},
}

// randomFault strikes a node or clusterctl, and returns what repairs the damage.
type randomFault struct {
	name   string
	strike func(w *site.QuorumWatch, victim string, clusterctl *os.Process) (repair func())
}

var randomFaults = []randomFault{
	{"split", func(w *site.QuorumWatch, victim string, _ *os.Process) func() { return splitForAWhile(w.Site, victim) }},
	{"power loss", func(w *site.QuorumWatch, victim string, _ *os.Process) func() {
		cutPower(w, victim)
		return func() { w.Site.Try(w.Site.Node(victim).Boot(w.Site.T.Context())) }
	}},
	{"kill of clusterctl, and split", func(w *site.QuorumWatch, victim string, clusterctl *os.Process) func() {
		_ = clusterctl.Kill() // it may have exited
		return splitForAWhile(w.Site, victim)
	}},
	{"kill of corosync", func(w *site.QuorumWatch, victim string, _ *os.Process) func() {
		w.Site.On(victim, "systemctl kill --signal KILL corosync; true")
		return func() {}
	}},
}

// splitForAWhile cuts a node off from the others. It returns what heals the split, once corosync has noticed it.
func splitForAWhile(s *site.Site, victim string) (heal func()) {
	s.CutOff(victim)
	return func() {
		s.AwaitSplit([]string{victim})
		s.Each(func(n *lab.Node) error { return n.Firewall(s.T.Context()) })
	}
}

// In each round, a fault strikes at a random moment of a command. corosync's own logs must show no second quorum, neither
// then nor during the rollback. Any twenty rounds in a row combine each command with each fault.
//
//suite:containers 60s
func TestNodeRandomFaultsCauseNoSecondQuorum(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 1, Arbiter: true})
	seeds := moments(t)
	for i := range rounds(t, 2) {
		random := rand.New(rand.NewPCG(seeds.Uint64(), 0)) // so that -run can repeat a single round
		group := randomChanges[i%len(randomChanges)]
		change, fault := group[random.IntN(len(group))], randomFaults[i%len(randomFaults)]
		s.Subtest(fmt.Sprint("round ", i+1), func(s *site.Site) { change.runWith(s, fault, random) })
	}
}

func (c randomChange) runWith(s *site.Site, fault randomFault, random *rand.Rand) {
	names := s.Names()[:c.nodes]
	s = s.Only(names...).Elsewhere()
	s.Try(s.Reset(s.T.Context()))
	defer s.Each(func(n *lab.Node) error { return n.Kill(s.T.Context()) }) // the next round may not reset them all

	// With Debian's corosync.conf, each node has quorum by itself.
	s.OnEach("systemctl disable --now corosync 2>&1 && rm /etc/corosync/corosync.conf && sync")
	args := append(s.CreateByDefault(names...), "--skip-check")
	if c.members > 0 {
		s.Must(cli.ExitOK, append(s.CreateByDefault(names[:c.members]...), "--skip-check")...)
		args = strings.Fields(c.command)
	}
	if c.setUp != "" {
		s.Must(cli.ExitOK, strings.Fields(c.setUp)...)
	}

	watch := s.WatchQuorum()
	victim, isInterrupted := site.OneOf(random, names), random.IntN(2) == 0
	duration := 3*time.Second + time.Duration(random.Int64N(int64(3*time.Second)))
	r := struck(s, random, c.steps, func(clusterctl *os.Process) error {
		repair := fault.strike(watch, victim, clusterctl)
		if isInterrupted { // the rollback then begins during the fault, without waiting for a timeout
			_ = clusterctl.Signal(os.Interrupt) // it may have exited
		}
		<-time.After(duration) // how long the fault lasts is part of what is tried
		repair()
		return nil
	}, append(args, "--yes", "--connect-timeout", "2s")...)

	// Whether the command and its rollback succeed depends on the moment.
	undo := s.Elsewhere().Ctl("-H", "n1", "op", "undo", "--yes", "--connect-timeout", "2s")
	s.T.Logf("%s on %d nodes, %s at %s, interrupted: %t; exit code %d, then %d of op undo",
		c.command, c.members, fault.name, victim, isInterrupted, r.Code, undo.Code)
	if r.Code == cli.ExitUsage || !strings.Contains(r.Err, "✓") && r.Code == cli.ExitOK {
		s.T.Errorf("the command has not run")
	}
	watch.Check()
	if s.T.Failed() {
		s.T.Logf("clusterctl said:\n%s\nop undo said:\n%s", r.Err, undo.Err)
	}
}

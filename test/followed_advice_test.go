//go:build linux && node

package test

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// brokenState is a cluster of three nodes with more than one fault.
type brokenState struct {
	name   string
	plant  func(*site)
	person func(*site) // the repair or decision that a script cannot make; nil: there is none
}

const (
	newKey      = "head -c 256 /dev/urandom >/etc/corosync/authkey; "
	addSetting  = "sed -i '/^totem {/a max_messages: 16' " + conf + "; "
	stopCleanly = "systemctl stop pacemaker corosync; "
)

func awaiting(what string) func(*site) { return func(s *site) { s.until(what) } }

// chooseFile is the decision that the corosync.conf of a node is the right one.
func chooseFile(node string) func(*site) {
	return func(s *site) { s.must(cli.ExitOK, "conf", "sync", "--from", node) }
}

// dropOnN3 adds a chain to n3 that drops corosync's ports if the address in field is a peer's. The spare port of check stays open.
func dropOnN3(hook, field string) func(*site) {
	return sh("n3", "nft 'table inet x { chain "+hook+" { type filter hook "+hook+" priority 0; }; }; flush chain inet x "+hook+"; "+
		"add rule inet x "+hook+" udp dport 5405-5406 ip "+field+" != { 10.99.10.13, 10.99.11.13 } drop'")
}

// checkFinds requires that check reports a problem of n3.
func checkFinds(code problem.Code) func(*site) {
	return func(s *site) {
		if found := s.check(cli.ExitBad, "--quick").Findings; !found.HasCode(code, "n3") {
			s.t.Fatalf("check does not report %s: %v", code, found)
		}
	}
}

// startBehindBrokenSwitch requires that the advice after the failed start leads to the fault, and then repairs the switch.
func startBehindBrokenSwitch(s *site) {
	lose := func(percent int) {
		for link := range 2 {
			s.try(s.Node("n3").Drop(s.t.Context(), link, percent))
		}
	}
	lose(100)
	defer lose(0)

	s.mentions(s.shows(cli.ExitFailed, "start", "n3"), "clusterctl check")
	s.mentions(s.shows(cli.ExitBad, "doctor"), "clusterctl check")
	checkFinds(problem.CodePort)(s)
}

func plainStates() []brokenState {
	return []brokenState{
		{name: "forced quorum beside a newer file", plant: both(
			sh("n2", stop), sh("n3", stop+bump), awaiting("1 nodes"), sh("n1", "corosync-quorumtool -e 1"))},
		{name: "all stopped, one file edited", person: chooseFile("n1"), plant: both(onAll(stop), sh("n2", addSetting))},
		{name: "all stopped, one other key", plant: both(onAll(stop), sh("n3", newKey))},
		{name: "masked node has missed a change", plant: both(
			sh("n3", "systemctl mask --now corosync 2>/dev/null"), awaiting("n3 away"),
			sh("n1", bump), sh("n2", bump), sh("n1", "corosync-cfgtool -R"))},
		{name: "key deleted on a member, another node stopped", plant: both(sh("n2", "rm /etc/corosync/authkey"), sh("n3", stop))},
		{name: "two different edits, not loaded", plant: both(sh("n1", bump+addSetting), sh("n2", bump))},
		{name: "split brain behind a firewall", person: sh("n3", stop+"nft flush ruleset"), plant: both(
			func(s *site) { s.try(s.Node("n3").Firewall(s.t.Context(), "udp dport 5405-5412 drop")) }, awaiting("n3 away"),
			func(s *site) { s.await("n3 is alone", func() bool { return s.membersOf("n3").Nodes == 1 }) },
			sh("n3", "corosync-quorumtool -e 1"))},
		{name: "firewall on a stopped node", plant: both(sh("n3", stop), awaiting("n3 away"),
			func(s *site) { s.try(s.Node("n3").Firewall(s.t.Context(), "udp dport 5405-5412 drop")) })},
		{name: "firewall in both directions on a running node", plant: both(
			dropOnN3("input", "saddr"), dropOnN3("output", "daddr"), awaiting("n3 away"),
			func(s *site) { s.await("n3 is alone", func() bool { return s.membersOf("n3").Nodes == 1 }) }, checkFinds(problem.CodeFirewall))},
		{name: "firewall in both directions on a stopped node", plant: both(sh("n3", stop), awaiting("n3 away"),
			dropOnN3("input", "saddr"), dropOnN3("output", "daddr"), checkFinds(problem.CodeFirewall))},
		{name: "outgoing firewall on a stopped node", plant: both(sh("n3", stop), awaiting("n3 away"),
			dropOnN3("output", "daddr"), checkFinds(problem.CodeFirewall))},
		{name: "firewall that blocks one peer", plant: both(sh("n3", stop), awaiting("n3 away"), func(s *site) {
			s.try(s.Node("n3").Firewall(s.t.Context(), "tcp dport 23 jump { drop; }",
				"ip saddr { 10.99.10.12, 10.99.11.12 } accept", "udp dport 5405-5406 drop"))
			s.mentions(s.shows(cli.ExitBad, "doctor"), "ip saddr 10.99.10.11 udp")
		})},
		{name: "stateful firewall that knet gets through", plant: both(sh("n3", stop), awaiting("n3 away"), func(s *site) {
			s.try(s.Node("n3").Firewall(s.t.Context(), "ct state established accept", "udp dport 5405-5412 drop"))
			s.t.Cleanup(func() { s.try(s.Node("n3").Firewall(context.WithoutCancel(s.t.Context()))) })
		})},
		{name: "start behind a broken switch", plant: both(sh("n3", stop), awaiting("n3 away"), startBehindBrokenSwitch)},
		{name: "a member runs a newer file, another node stopped", plant: both(
			sh("n3", stop), awaiting("n3 away"), sh("n2", bump+"corosync-cfgtool -R"))},
		{name: "empty file on a stopped node", plant: sh("n3", stop+": >"+conf)},
		{name: "one node hangs, another is stopped", plant: both(
			sh("n3", stop), sh("n2", "systemctl kill --signal=STOP corosync"), awaiting("1 nodes"))},
		{name: "interrupted delnode, then a member stopped", plant: both(
			func(s *site) { s.killMidway("n3", "delnode", "n3") }, sh("n2", stop))},
		{name: "interrupted restart, then all stopped", plant: both(func(s *site) { s.killMidway("n2", "restart", "n2") }, onAll(stop))},
		{name: "files deleted on one node, another disabled", plant: both(
			sh("n3", stop+"rm /etc/corosync/corosync.conf* /etc/corosync/authkey*"), sh("n2", "systemctl -q disable --now corosync"))},
		{name: "one link down on each of two nodes", plant: both(
			sh("n2", "ip link set link1 down"), sh("n3", "ip addr del 10.99.10.13/24 dev link0"), awaiting("link"))},
		{name: "one node off, another restarted with a new key", person: power(true, "n3"), plant: both(
			power(false, "n3"), sh("n2", stop+newKey+"systemctl start corosync"), awaiting("1 nodes"))},
	}
}

func pacemakerStates() []brokenState {
	return []brokenState{
		{name: "Pacemaker stopped on one node, everything on another", plant: both(sh("n2", "systemctl stop pacemaker"), sh("n3", stopCleanly))},
		{name: "all stopped, one file edited", person: chooseFile("n2"), plant: both(
			onAll("systemctl stop pacemaker"), onAll(stop), sh("n1", addSetting))},
		{name: "Pacemaker masked", plant: sh("n3", "systemctl stop pacemaker; systemctl mask pacemaker 2>/dev/null")},
		{name: "votes lowered, stopped node has another key", plant: both(
			sh("n3", stopCleanly+newKey), awaiting("n3 away"), sh("n1", "corosync-quorumtool -e 2"))},
		{name: "interrupted restart, then a file edited", plant: both(
			func(s *site) { s.killMidway("n2", "restart", "n2") }, sh("n3", addSetting))},
		{name: "no quorum, and a syntax error on a stopped node", plant: both(
			sh("n3", stopCleanly+"echo 'token 5000' >>"+conf), sh("n2", stopCleanly), awaiting("1 nodes"))},
	}
}

// A script that only runs the commands in the JSON of doctor repairs each state, or stops where a person is needed.
//
//suite:containers 420s
func TestNodeAScriptFollowsTheAdvice(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2})
	s.form()
	for _, state := range plainStates() {
		isRepaired := t.Run(state.name, func(t *testing.T) { state.isRepairedOn(s.in(t)) })
		if !isRepaired || len(s.status().Nodes) < 3 { // the advice may be to finish a removal
			s.try(s.Reset(t.Context()))
			s.form()
		}
	}
}

//suite:containers 300s
func TestNodeAScriptFollowsTheAdviceWithPacemaker(t *testing.T) {
	t.Parallel()
	states := pacemakerStates()
	for len(states) > 0 {
		t.Run("in a new lab", func(t *testing.T) {
			s := fencedSite(t, lab.Options{Nodes: 3, Links: 2})
			for isRepaired := true; isRepaired && len(states) > 0; states = states[1:] {
				isRepaired = t.Run(states[0].name, func(t *testing.T) {
					s := s.in(t)
					states[0].isRepairedOn(s)
					s.checkUnharmed()
				})
			}
		})
	}
}

// printedCause is what a script reads of a cause.
type printedCause struct {
	Code    problem.Code
	Node    string
	Message string
	Remedy  string
	Steps   []printedStep
}

type printedStep struct {
	Text                     string
	Alternative, Conditional bool
	Commands                 []printedCommand
}

type printedCommand struct {
	Args         []string
	On, Node     string
	ReadOnly     bool `json:"read_only"`
	Placeholders []string
}

// commands returns those of the usual way that a script can run.
func (c printedCause) commands() []printedCommand {
	var commands []printedCommand
	for i, step := range c.Steps {
		if step.Alternative && i > 0 {
			break
		}
		for _, command := range step.Commands {
			if !step.Conditional && !command.ReadOnly && len(command.Placeholders) == 0 && len(command.Args) > 0 {
				commands = append(commands, command)
			}
		}
	}
	return commands
}

// printedCauses returns the causes that doctor finds, apart from those of a busy machine.
func (s *site) printedCauses() []printedCause {
	s.t.Helper()
	r := s.ctl("doctor", "-o", "json", "--connect-timeout", "2s")
	var doc struct{ Causes []printedCause }
	if err := json.Unmarshal([]byte(r.out), &doc); err != nil {
		s.t.Fatalf("doctor: %v", r)
	}
	return slices.DeleteFunc(doc.Causes, func(c printedCause) bool { return c.Code == problem.CodeUnscheduled })
}

// isRepairedOn plants the state, and follows the advice until doctor finds only what it found before.
func (b brokenState) isRepairedOn(s *site) {
	before := s.printedCauses()
	wasThere := func(c printedCause) bool {
		return slices.ContainsFunc(before, func(o printedCause) bool { return o.Code == c.Code && o.Message == c.Message })
	}
	b.plant(s)

	const maxRounds = 8
	for range maxRounds {
		var causes []printedCause
		isOffered := func(c printedCause) bool { return len(c.commands()) > 0 }
		s.await("a command is offered, or links and members have come back", func() bool {
			causes = slices.DeleteFunc(s.printedCauses(), wasThere)
			return len(causes) == 0 || b.person != nil || slices.ContainsFunc(causes, isOffered)
		})
		if len(causes) == 0 {
			s.goodStatus()
			return
		}

		i := slices.IndexFunc(causes, isOffered)
		if i < 0 {
			s.t.Logf("a person is needed: %+v", causes)
			b.person(s)
			b.person = nil
			continue
		}
		s.t.Logf("%s: %s %s", causes[i].Code, causes[i].Node, causes[i].Message)
		for _, command := range causes[i].commands() {
			s.runPrinted(command)
		}
	}
	s.t.Fatalf("still broken after %d rounds", maxRounds)
}

func (s *site) runPrinted(c printedCommand) {
	s.t.Helper()
	s.t.Logf("  %s %s: %q", c.On, c.Node, c.Args)
	line := c.Args[len(c.Args)-1]
	switch c.On {
	case "workstation":
		r := s.ctl(append(c.Args[1:], "--yes")...)
		isUndone := strings.Contains(r.err, "the rollback finished") // the state from before is gone if nodes were stopped by hand
		if r.code != cli.ExitOK && !isUndone {
			s.t.Fatal(r)
		}
	case "node":
		s.on(c.Node, line)
	case "any-node":
		s.on("n1", line)
	default:
		s.onEach(line)
	}
}

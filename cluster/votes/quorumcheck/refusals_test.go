package quorumcheck_test

import (
	"flag"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/lists"
	"clusterctl/test/sim"
)

// This is the part of the sweep that needs both the simulator and the model of votequorum.

var everyCase = flag.Uint("every-case", 211, "run one in so many cases of the sweep")

func TestSweepRefusesNothingThatHasASafeOrder(t *testing.T) {
	refused, searched := 0, 0
	for _, c := range sim.SweepCases(t, uint32(*everyCase), 0) {
		c.Run(t, func(o sim.WalkOutcome) bool {
			for _, refusal := range o.Refusals {
				refused++
				s, hasQuorumToKeep := newSearch(t, refusal)
				if !hasQuorumToKeep {
					continue
				}
				searched++
				if order := s.findOrder(); order != nil {
					t.Errorf("%s\n  refused: %s\n  safe order: %s", o.Walk, refusal.Problems[0].Message, strings.Join(order, ", "))
				}
			}
			return false // an unread node or a split can justify any refusal
		})
	}

	t.Logf("%d refusals, %d of them with a quorum to keep", refused, searched)
	if searched == 0 {
		t.Error("the sample has no refusal to examine")
	}
}

// The search finds the orders that the planners take, and none where quorum must be lost.
func TestTheSearchKnowsSafeOrders(t *testing.T) {
	for _, c := range []struct {
		cluster, command string
		hasOrder         bool
	}{
		{"three", "add n4", true},
		{"four", "delnode n4", true},
		{"three", "delnode n3 --offline", true},
		{"three", "expected 2", true},
		{"three", "stop n2", false},
		{"three", "expected 4", false},
		{"three", "conf set nodelist.node[n3].quorum_votes 2", false},
	} {
		walk, err := sim.ParseWalk(c.cluster + " 1: crash n3; -H n1 stop n2") // that refusal has the state of the machines
		if err != nil {
			t.Fatal(err)
		}
		refusal := sim.RunWalk(t, walk, sim.WalkOptions{}).Refusals[0]
		refusal.Command = strings.Fields("-H n1 " + c.command)

		s, _ := newSearch(t, refusal)
		if order := s.findOrder(); (order != nil) != c.hasOrder {
			t.Errorf("%s on %s nodes: found %q, want an order: %v", c.command, c.cluster, order, c.hasOrder)
		}
	}
}

// newSearch returns the search for what a refused command asks for. It reports false unless one partition has quorum on all members.
func newSearch(t *testing.T, refusal sim.Refusal) (search, bool) {
	t.Helper()
	conf := parse(t, refusal.Nodes["n1"].Conf)
	var nodes []quorumcheck.Node
	for _, name := range slices.Sorted(maps.Keys(refusal.Nodes)) {
		m := refusal.Nodes[name]
		nodes = append(nodes, quorumcheck.Node{Name: name, ID: idOf(name), Runtime: m.Runtime, IsStopped: m.Runtime == nil, RunsDevice: m.RunsDevice})
	}

	state := quorumcheck.Observe(conf, nodes).State
	partitions := state.Partitions()
	if len(partitions) == 0 || state.HasTwoQuorums() || !quorumcheck.WorstTally([]votequorum.State{state}, partitions[0]).Quorate {
		return search{}, false
	}
	if refusal.IsArbiterDead {
		state = state.SetArbiter(false)[0].Settled()
	}

	s := search{t: t, start: state, members: partitions[0], from: rulesOf(conf.Config()), to: rulesOf(conf.Config())}
	s.setGoal(refusal.Command)
	return s, true
}

// setGoal reads one of the sweep's commands.
func (s *search) setGoal(command sim.Move) {
	verb, args := command[2], command[3:]
	named := []node.ID{idOf(args[0])}
	if args[0] == "--all" {
		named = s.from.listed()
	}

	switch verb {
	case "expected":
		s.via = idOf(command[1])
		s.expected, _ = strconv.Atoi(args[0])
	case "start":
		s.starting = lists.Filter(named, func(id node.ID) bool { return !s.start.IsRunning(id) })
	case "stop":
		s.stopping = named
	case "restart", "reboot":
		s.restarting = named
	case "add":
		s.starting, s.to.votes[named[0]] = named, 1
	case "delnode", "park", "separate":
		s.stopping, s.to.votes[named[0]] = named, unlisted
	case "qdevice":
		s.to.algorithm = ""
		if args[0] == "add" {
			s.to.algorithm = map[bool]string{true: "lms", false: "ffsplit"}[slices.Contains(args, "lms")]
		}
	case "conf":
		s.setConf(args)
		return
	default:
		s.t.Fatalf("unknown command %s", command)
	}

	if s.to != s.from {
		s.to.twoNode = len(s.to.listed()) == 2 && s.to.algorithm == "" && s.from.twoNode // no cluster of the sweep has fencing
	}
}

func (s *search) setConf(args []string) {
	if args[0] == "sync" {
		s.mustReload = true
		return
	}

	switch path, value := args[1], args[2]; path {
	case "quorum.two_node":
		s.to.twoNode = value == "1"
	case "quorum.wait_for_all":
		s.restarting = s.members
	default:
		name := strings.TrimSuffix(strings.TrimPrefix(path, "nodelist.node["), "].quorum_votes")
		s.to.votes[idOf(name)], _ = strconv.Atoi(value)
	}
}

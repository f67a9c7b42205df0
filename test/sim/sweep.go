package sim

import (
	_ "embed"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
)

// The sweep runs every command that changes votes or members from every class of states of two and three nodes.

// sweepStates has the results of FindStates, which takes too long for a small sample.
//
//go:embed testdata/states.txt
var sweepStates string

// SweepStates returns a walk to each class of states of the SweepClusters.
func SweepStates(t *testing.T) []Walk {
	var walks []Walk
	for line := range strings.Lines(sweepStates) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		walk, err := ParseWalk(line)
		if err != nil {
			t.Fatal(err)
		}
		walks = append(walks, walk)
	}
	return walks
}

// SweepCase is one command in one class of states.
type SweepCase struct {
	State   Walk
	Command Move
}

func (c SweepCase) String() string { return c.State.then(c.Command).String() }

// SweepCases returns about one in so many cases; offset shifts the sample. Most commands meet a healthy cluster, so its
// cases are a hundred times as likely.
func SweepCases(t *testing.T, every, offset uint32) []SweepCase {
	var cases []SweepCase
	for _, state := range SweepStates(t) {
		stride := every
		if len(state.Moves) == 0 {
			stride = max(1, every/100)
		}
		sc, _ := findWalkCluster(state.Cluster)
		for _, command := range sweepCommands(sc) {
			if c := (SweepCase{state, command}); (crc32.ChecksumIEEE([]byte(c.String()))+offset)%stride == 0 {
				cases = append(cases, c)
			}
		}
	}
	return cases
}

// sweepCommands returns the commands that change votes or members. Only expected acts on the partition of its host. The
// other commands have no host yet.
func sweepCommands(sc Scenario) []Move {
	lines := []string{"start --all", "stop --all", "restart --all", "add " + nodeNames(sc.Machines)[sc.Members], "conf sync"}
	switch {
	case sc.Device != "":
		lines = append(lines, "qdevice remove", "qdevice remove --host-gone")
	case sc.Members == 2:
		lines = append(lines, "qdevice add "+ArbiterName, "conf set quorum.two_node 0 --restart", "conf set quorum.two_node 1 --restart",
			"conf set quorum.wait_for_all 0 --restart", "conf set quorum.wait_for_all 1 --restart")
	default:
		lines = append(lines, "qdevice add "+ArbiterName+" --algorithm lms")
	}

	var commands []Move
	for _, name := range nodeNames(sc.Members) {
		for _, format := range []string{
			"start %s", "stop %s", "restart %s", "reboot %s", "park %s", "separate %s",
			"delnode %s", "delnode %s --force", "delnode %s --offline", "delnode %s --offline --force",
			"conf set nodelist.node[%s].quorum_votes 0", "conf set nodelist.node[%s].quorum_votes 2",
		} {
			lines = append(lines, fmt.Sprintf(format, name))
		}
		for votes := 1; votes <= sc.Members+1; votes++ {
			commands = append(commands, Move{"-H", name, "expected", fmt.Sprint(votes)})
		}
	}
	for _, line := range lines {
		commands = append(commands, append(Move{"-H", anyHost}, strings.Fields(line)...))
	}
	return commands
}

// anyHost stands for a node that answers.
const anyHost = "ANY"

// Run runs the command as it is, with each node unread, and with each split at its question and at each of its calls.
// It passes each outcome to visit, until that returns false. Only outcomes without a split have Refusals.
func (c SweepCase) Run(t *testing.T, visit func(WalkOutcome) bool) {
	var hosts []string
	var splits []Move
	inspect(t, c.State, func(w *walker) { hosts, splits = w.sweepHosts(), w.possibleSplits() })

	run := func(unread string, before ...Move) (WalkOutcome, bool) {
		command := c.withHost(hosts, unread)
		if command == nil {
			return WalkOutcome{}, true
		}
		o := RunWalk(t, c.State.then(before...).then(command), WalkOptions{})
		if len(before) > 0 && before[0][0] == duringCommand {
			o.Refusals = nil
		}
		return o, visit(o)
	}

	plain, goesOn := run("")
	for _, name := range nodeNames(c.State.Members()) {
		if goesOn {
			_, goesOn = run(name, Move{"block-ssh", name})
		}
		if goesOn && slices.Contains(hosts, name) {
			_, goesOn = run("", Move{"break-tools", name})
		}
	}
	for _, moment := range plain.moments {
		for _, split := range splits {
			if goesOn {
				_, goesOn = run("", append(Move{duringCommand, moment}, split...))
			}
		}
	}
}

// withHost returns the command with one of the hosts, or nil if it needs one that is off or unread.
func (c SweepCase) withHost(hosts []string, unread string) Move {
	for _, host := range hosts {
		if host != unread && (c.Command[1] == anyHost || c.Command[1] == host) {
			return append(Move{"-H", host}, c.Command[2:]...)
		}
	}
	return nil
}

// sweepHosts returns the nodes that are on, beginning with those that have quorum.
func (w *walker) sweepHosts() []string {
	var quorate, others []string
	for _, m := range w.founders() {
		if hasQuorum(m) {
			quorate = append(quorate, m.name)
		} else if m.up {
			others = append(others, m.name)
		}
	}
	return append(quorate, others...)
}

// possibleSplits returns the splits that cut one node off from a node that it can still reach. The spare machine stays
// with the others.
func (w *walker) possibleSplits() []Move {
	var splits []Move
	for _, m := range w.founders() {
		if slices.ContainsFunc(w.all, func(o *Machine) bool { return o != m && w.areLinked(m, o) }) {
			splits = append(splits, Move{"split", m.name})
		}
	}
	return splits
}

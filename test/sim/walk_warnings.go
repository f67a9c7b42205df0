package sim

import (
	"regexp"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// This file counts the warnings and refusals of a Walk, so that needless ones have a cost too.

// Warning is a kind of warning.
type Warning struct {
	Code problem.Code
	Text string // the message, with N for its names and numbers
}

// WarningCount counts commands.
type WarningCount struct {
	Printed  int // those that have printed the warning
	CameTrue int // ... and were followed by the outcome of which it warns
}

// Refusal is a command that was refused because of quorum or a second quorum.
type Refusal struct {
	Command  Move
	Problems problem.Problems

	Nodes         map[string]NodeState // all machines, by name
	IsArbiterDead bool
}

// NodeState is what is true of a machine, whether or not clusterctl can read it.
type NodeState struct {
	IsUp     bool
	IsUnread bool // it is up, but clusterctl cannot find out what corosync does there
	Side     int  // machines of one side reach each other on the cluster networks

	Conf        string        // its corosync.conf; "": it has none
	RunningConf string        // the one that corosync has loaded
	Runtime     *node.Runtime // nil: corosync is not running
	RunsDevice  bool          // corosync-qdevice is running
}

// namesAndNumbers matches a list of nodes, addresses or numbers, all of which have a digit.
var namesAndNumbers = regexp.MustCompile(`[\w.:-]*\d([\w.:-]*\w)?((, |\+| and | or )[\w.:-]*\d([\w.:-]*\w)?)*`)

func (w *commandWatch) countWarnings() {
	cameTrue := map[problem.Code]bool{
		problem.CodeSecondQuorum: len(w.secondQuorums) > 0,
		problem.CodeQuorum:       len(w.losers) > 0 || w.hasLostQuorum || !slices.ContainsFunc(w.all, hasQuorum),
		problem.CodeFence:        len(w.reset) > 0,
	}

	var printed []Warning
	for _, p := range w.command.said {
		if _, isCounted := cameTrue[p.Code]; isCounted {
			printed = lists.AppendNew(printed, Warning{p.Code, namesAndNumbers.ReplaceAllString(p.Message, "N")})
		}
	}
	for _, warning := range printed {
		count := w.o.Warnings[warning]
		count.Printed++
		if cameTrue[warning.Code] {
			count.CameTrue++
		}
		w.o.Warnings[warning] = count
	}
}

// countRefusal counts a command that was refused for no other reason than quorum or a second quorum.
func (c *invocation) countRefusal(errs problem.Problems) {
	hasOtherReason := slices.ContainsFunc(errs, func(p problem.Problem) bool {
		return !slices.Contains([]problem.Code{problem.CodeQuorum, problem.CodeNotQuorate, problem.CodeSecondQuorum}, p.Code)
	})
	if !c.wasRefused(errs) || hasOtherReason {
		return
	}

	refusal := Refusal{Command: c.move, Problems: errs, Nodes: map[string]NodeState{}, IsArbiterDead: c.w.ArbiterDead}
	for _, m := range c.w.all {
		refusal.Nodes[m.name] = NodeState{
			m.up, m.up && m.isHidden(), m.side, m.File(node.ConfPath), m.Running(), m.Runtime(), m.Active("corosync-qdevice"),
		}
	}
	c.w.o.Refusals = append(c.w.o.Refusals, refusal)
}

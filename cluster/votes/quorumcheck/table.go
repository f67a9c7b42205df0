package quorumcheck

import (
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// Response is what clusterctl does about a second quorum.
type Response int

// The responses.
const (
	Silent Response = iota
	Warn            // the command asks on a terminal, before it changes anything
	Refuse
)

// Response is the one table that decides about a witness of a second quorum.
func (w Witness) Response() Response {
	switch {
	case w.Kind != SecondQuorum:
		return Silent
	case w.InRollback: // the executor checks each undo act when it is due
		return Silent
	case w.Assumes&UnreadForced != 0: // any node that cannot be read could have quorum like this, whatever clusterctl does
		return Silent
	case w.Assumes&UnreadRunning != 0: // only the admin can tell a dead node from one that is cut off
		return Warn
	case w.Assumes&Unjoined != 0: // no order of steps avoids it
		return Warn
	}
	return Refuse // it is certain, or can be avoided by starting nodes in turn or by stopping those that do not answer
}

// Needing returns the witnesses that call for a response.
func (ws Witnesses) Needing(response Response) Witnesses {
	return lists.Filter(ws, func(w Witness) bool { return w.Response() == response })
}

// NeedsUnread reports whether a witness assumes that unread nodes are running.
func (w Witness) NeedsUnread() bool { return w.Assumes&UnreadRunning != 0 }

// Refusal returns the error for a second quorum. change says what would cause it, as in "reloading corosync".
func (w Witness) Refusal(change string) problem.Problem {
	rivals := w.Nodes
	if w.NeedsUnread() && len(w.Unread) > 0 {
		rivals = w.Unread
	}
	remedy := howto.Join(
		howto.Step("Reconnect the nodes first. To find out why they have lost contact, run", howto.Tool("check")),
		howto.OrIf("If that is impossible, power off "+problem.NamesOrCount(rivals)+", and run this command again"))
	return problem.New(problem.CodeSecondQuorum, "", remedy,
		"%s could cause a split brain: %s and %s would each have quorum", change, text.PlusList(w.Others), text.PlusList(w.Nodes))
}

// LoneStartWarning returns the warning for nodes that have quorum before they have joined the others.
func LoneStartWarning(starts []LoneStart, remedy howto.Remedy) problem.Problem {
	var names []string
	for _, s := range starts {
		names = append(names, s.Node)
	}
	names = lists.SortedSet(names)
	return problem.New(problem.CodeSecondQuorum, "", remedy,
		"when corosync starts on %s, it has quorum before it has joined another node, "+
			"which causes a split brain if the cluster network is down", problem.AndList(names)).AsHarm(problem.SecondQuorum, names...)
}

// LoneStart is a node that has quorum as soon as it starts, and a node of the partition that has it too.
type LoneStart struct{ Node, Rival string }

// LoneStarts returns the nodes that have a second quorum until they have joined.
func (ws Witnesses) LoneStarts() []LoneStart {
	var starts []LoneStart
	for _, w := range ws.Needing(Warn).Assuming(Unjoined) {
		for _, sides := range [][2][]string{{w.Nodes, w.Others}, {w.Others, w.Nodes}} {
			if len(lists.Without(sides[0], w.Starting)) == 0 {
				starts = lists.AppendNew(starts, LoneStart{sides[0][0], sides[1][0]})
			}
		}
	}
	return starts
}

// Refusal returns the error for a node that is known to be cut off from its rival.
func (s LoneStart) Refusal() problem.Problem {
	return problem.New(problem.CodeSecondQuorum, s.Node,
		howto.Step("Repair the cluster network first. To test it, run", howto.Tool("check")),
		"starting corosync would cause a split brain: the node has quorum by itself, and %s cannot reach it on any link", s.Rival)
}

// Package quorumcheck plays the acts of a plan on the model of votequorum, and returns witnesses: who would get or lose quorum,
// by which act, and under which assumptions. Planners ask it for a safe order, package splitbrain puts its witnesses into
// words, and the executor asks it again before each act. It is pure.
//
// Only HasDisjointQuorums covers the seconds before corosync notices a split. Nothing here covers what fencing makes of a witness.
package quorumcheck

import (
	"slices"

	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// Kind is what a witness has seen.
type Kind int

// The kinds of witness.
const (
	SecondQuorum Kind = iota // Nodes get quorum, and Others have it too
	LosesQuorum              // Nodes lose quorum while they are running
	GainsQuorum              // Nodes get quorum, and Others are running outside their partition
	IsLeftAlone              // Nodes have had other members, and then have none
	IsRefused                // corosync on Nodes refuses a change of votes
)

// Assumption is a set of things that must be so for a witness, but that nobody has seen.
type Assumption int

// The assumptions.
const (
	Certain Assumption = 0 // it follows from what the nodes have reported

	Unjoined      Assumption = 1 << iota // a node that starts has not joined any other yet
	StartsApart                          // nodes that start reach each other, or another partition, but not the one meant
	Unplaced                             // the nodes on which corosync runs without answering are a working partition
	UnreadRunning                        // the unread nodes are running in a partition of their own
	UnreadForced                         // and somebody has lowered the expected votes there
)

// Witness is one way in which acts change who has quorum.
type Witness struct {
	Kind    Kind
	Assumes Assumption

	Step       string // the id of the step; "" for acts without one
	Act        int    // the index among the acts, or among the steps
	InRollback bool
	IsGuarded  bool // the executor refuses the act if it costs quorum

	Nodes, Others []string
	Unread        []string // the nodes that it assumes to be running
	Starting      []string // the nodes that the act starts

	Tally   quorum.Tally // as the first of Nodes counts the votes
	IsBrief bool         // quorum returns within the same act

	// IsUnavoidable is set for a brief loss on a node that reloads alone. It counts its new votes before it lowers the quorum.
	IsUnavoidable bool
}

// Witnesses are in the order of their acts.
type Witnesses []Witness

// Of returns the witnesses of one kind.
func (ws Witnesses) Of(kind Kind) Witnesses {
	return lists.Filter(ws, func(w Witness) bool { return w.Kind == kind })
}

// Assuming returns the witnesses that need no assumptions but these.
func (ws Witnesses) Assuming(allowed Assumption) Witnesses {
	return lists.Filter(ws, func(w Witness) bool { return w.Assumes&^allowed == 0 })
}

// Forward returns the witnesses that need no rollback.
func (ws Witnesses) Forward() Witnesses {
	return lists.Filter(ws, func(w Witness) bool { return !w.InRollback })
}

// Lasting returns the losses of quorum that outlast their act.
func (ws Witnesses) Lasting() Witnesses {
	return lists.Filter(ws, func(w Witness) bool { return w.Kind == LosesQuorum && !w.IsBrief })
}

// Nodes returns the Nodes of all witnesses.
func (ws Witnesses) Nodes() []string {
	var names []string
	for _, w := range ws {
		names = lists.AppendNew(names, w.Nodes...)
	}
	return names
}

// with returns the witnesses with one more, unless one of them says the same under no more assumptions.
func (ws Witnesses) with(w Witness) Witnesses {
	for _, known := range slices.Backward(ws) {
		if known.Act != w.Act {
			break
		}
		isSame := known.Kind == w.Kind && known.InRollback == w.InRollback && known.IsBrief == w.IsBrief && slices.Equal(known.Nodes, w.Nodes)
		if isSame && known.Assumes&^w.Assumes == 0 {
			return ws
		}
	}
	return append(ws, w)
}

package operation

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation/session"
)

// Rollback is what a rollback decides from. Answers are what the nodes report; nil: they
// run no corosync.
type Rollback struct {
	Plan    *node.Plan
	Last    int
	Logs    map[string][]node.Note
	Late    []string
	LeftOut []string
	Answers map[string]*node.Runtime
}

func (r Rollback) decide() (*rollbackState, session.Snapshot) {
	earlier := earlierRollback{hasFinished: r.Late != nil, lateNodes: r.Late}
	u := &rollbackState{plan: r.Plan, last: r.Last, logs: r.Logs, earlier: earlier, leftOut: map[string]bool{}}
	for _, name := range r.LeftOut {
		u.leftOut[name] = true
	}
	seen := session.Snapshot{}
	for name, rt := range r.Answers {
		if rt == nil {
			seen[name] = session.Reply{Err: session.NotRunning(name)}
			continue
		}

		own := *rt
		own.Quorum.NodeID = node.ID(slices.Index(r.Plan.NodeNames(), name) + 1)
		seen[name] = session.Reply{Runtime: &own}
	}
	return u, seen
}

// Remaining returns what is left of an act.
func (r Rollback) Remaining(name string, act node.Act) node.Act {
	u, seen := r.decide()
	return u.remainingAct(name, act, seen)
}

// Refuse returns why an act must not be carried out now.
func (r Rollback) Refuse(act node.Act) error {
	u, seen := r.decide()
	return u.checkAct(act, act, seen)
}

// Awaited returns what can be awaited of a Postcondition.
func (r Rollback) Awaited(post node.Postcondition) node.Postcondition {
	u, seen := r.decide()
	return u.remainingPostcondition(post, seen)
}

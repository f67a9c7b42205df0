// Package verify checks the result of a rollback.
//
// A rollback whose acts have all succeeded may still leave the cluster worse than it was: a unit did
// not start again, a node died meanwhile, or a restart activated an old edit of corosync.conf. So the
// nodes are read once more, and compared with the state that the plan was made from (Plan.Seen).
package verify

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/operation/foreign"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/poll"
)

// Rollback is a rollback whose acts have run.
type Rollback struct {
	ID           string // of the operation
	Plan         *node.Plan
	Planned      *node.Plan      // without other people's changes
	Last         int             // the index of the step that was undone first
	LeftOut      map[string]bool // the nodes that did not take part
	IsLate       bool            // an earlier rollback had finished on some nodes
	LateNodes    []string        // if so, the others
	Unjoined     []string        // the nodes whose cluster manager was not started, because they had not joined
	HadSpareVote bool
}

// FindDifferences returns what is not as it was before the operation. Members, links and votes
// take a while to return, so it waits for them. compareWork adds the differences in the workloads.
func (rb *Rollback) FindDifferences(
	ctx context.Context, s *session.Session, compareWork func(context.Context, *Comparison),
) problem.Problems {
	if len(rb.Plan.Seen) == 0 { // no planner has made this plan, so there is nothing to compare with
		return nil
	}

	limit := s.Grace() + s.MoreTime()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit+op.TimeLimit())
	defer cancel()

	ended := s.Report("verify the rollback")
	var c *Comparison
	for range poll.Attempts(ctx, limit, poll.Backoff(session.PollPause, 4*time.Second)) {
		c = rb.Compare(rb.readStates(ctx, s))
		compareWork(ctx, c)
		if !slices.ContainsFunc(c.found, func(d difference) bool { return d.mayHeal }) {
			break
		}
	}

	ps := c.Problems()
	ended(ps.Err())
	return ps
}

// NodeState is what a node reports after a rollback.
type NodeState struct {
	node.Seen
	Facts        node.Facts // without Runtime, Ops and Conf; empty if the node could not be read
	IsSuperseded bool       // a later operation has changed the node

	err                           error    // why the state of the node is unknown
	starting                      []string // units that are about to run
	hasForeignConf, hasForeignKey bool     // the file has a change that someone else has made
	fileVersion                   uint64   // of corosync.conf
}

// readStates reads all nodes that take part in the rollback.
func (rb *Rollback) readStates(ctx context.Context, s *session.Session) map[string]NodeState {
	present := lists.Filter(s.Names(), func(name string) bool { return !rb.LeftOut[name] })
	return remote.CollectAll(present, func(name string) NodeState { return rb.readState(ctx, s, name) })
}

func (rb *Rollback) readState(ctx context.Context, s *session.Session, name string) NodeState {
	n, err := s.Node(ctx, name)
	if err != nil {
		return NodeState{err: err}
	}

	f, err := n.Facts(ctx, nil)
	if node.LostConnection(err) {
		s.DropNode(name)
	}
	if err != nil {
		return NodeState{err: err}
	}
	if unread := f.Unread(node.PartConf, node.PartKey, node.PartJournal); len(unread) > 0 {
		return NodeState{err: errors.New(unread[0].Message)}
	}
	return rb.stateOf(name, f)
}

// stateOf extracts what the comparison needs from the facts of a node.
func (rb *Rollback) stateOf(name string, f *node.Facts) NodeState {
	hasBlockedOthers := !rb.IsLate && rb.Last >= 0
	state := NodeState{
		Seen:         f.SeenState(),
		IsSuperseded: !hasBlockedOthers && hasLaterOperation(f, rb.ID),
		Facts:        *f,
	}
	state.Facts.Runtime, state.Facts.Ops, state.Facts.Conf = nil, nil, node.ConfFile{} // they grow with the cluster
	state.Baseline = f.Baseline()
	state.hasForeignConf = !foreign.IsPlanned(rb.Planned, state.Conf)
	state.hasForeignKey = !foreign.IsPlanned(rb.Planned, state.Key)

	if f.Conf.File != nil {
		state.fileVersion = f.Conf.File.ConfigVersion()
	}
	if f.Runtime != nil && rb.Plan.Seen[name].Active {
		state.err = f.Runtime.Err
	}
	for unit, is := range f.Units {
		if is.Active == "activating" {
			state.starting = append(state.starting, unit)
		}
	}
	return state
}

// hasLaterOperation reports whether a node's journal has an operation that began after the one
// with this id. Ids sort by the second in which they began.
func hasLaterOperation(f *node.Facts, id string) bool {
	second, _, _ := strings.Cut(id, "-")
	ids := slices.Collect(maps.Keys(f.Ended))
	for _, e := range f.Ops {
		ids = append(ids, e.ID)
	}
	return slices.ContainsFunc(ids, func(other string) bool { return other > id && !strings.HasPrefix(other, second) })
}

// difference is one thing that is not as it was before the operation. Its node is "" if it concerns the
// whole cluster.
type difference struct {
	node, what string
	remedy     howto.Remedy
	mayHeal    bool // it may end by itself
}

// Comparison compares the nodes after a rollback with Plan.Seen. Improvements do not count, such as
// a node that was offline and has joined.
type Comparison struct {
	*Rollback
	States map[string]NodeState
	found  []difference

	// Committed changes are not differences.
	HasCommitPoint         bool
	committedActs          []node.Act          // the acts up to the commit point, and then those of the rollback
	committedPostcondition *node.Postcondition // the last state that a committed step has waited for
	Departed               map[string]bool     // the nodes that are not members in that state
}

// Compare compares the nodes, but not their workloads.
func (rb *Rollback) Compare(states map[string]NodeState) *Comparison {
	c := &Comparison{Rollback: rb, States: states}
	c.noteCommitPoint()

	for _, name := range rb.Plan.NodeNames() {
		_, isKnown := rb.Plan.Seen[name]
		isOutdated := c.Departed[name] || states[name].IsSuperseded
		if isKnown && !isOutdated {
			c.compareNode(name)
		}
	}
	return c
}

func (c *Comparison) noteCommitPoint() {
	first, commitPoint := c.Plan.FirstToUndo(c.Last)
	if commitPoint == "" {
		return
	}
	c.HasCommitPoint = true

	for _, step := range c.Plan.Steps[:first] {
		c.committedActs = append(c.committedActs, step.Do)

		// A wait for the quorum device alone lists only the nodes on which it starts.
		post := step.Do.Postcondition
		listsAllMembers := post != nil && (post.Quorate || !post.Device)
		if listsAllMembers {
			c.committedPostcondition = post
		}
	}
	for _, step := range slices.Backward(c.Plan.Steps[first : c.Last+1]) {
		c.committedActs = append(c.committedActs, step.Undo...)
	}

	if c.committedPostcondition != nil {
		c.Departed = map[string]bool{}
		for _, name := range lists.Without(c.Plan.NodeNames(), node.MemberNames(c.committedPostcondition.Members)) {
			c.Departed[name] = true
		}
	}
}

// compareNode compares one node. compare.go has the individual comparisons.
func (c *Comparison) compareNode(name string) {
	was, is := c.Plan.Seen[name], c.States[name]
	switch {
	case c.LeftOut[name]:
		return // the executor reports it
	case is.err != nil:
		c.AddTransient(name, howto.If("When the node responds again, check the cluster", howto.Tool("doctor")),
			"the state of the node is unknown: %s", problem.ProblemsOf(is.err)[0].Message)
		return
	}
	if was.Baseline == nil {
		was.Baseline = c.guessBaseline(was, is.Seen)
	}

	c.findUnsyncedEdit(name, was)
	if !c.HasCommitPoint {
		c.compareFiles(name, was, is.Seen)
		c.compareBoot(name, was.Baseline, is.Baseline)
		c.compareAddresses(name, was.Baseline, is.Baseline)
	}
	c.compareUnits(name, was.Baseline, is)

	if was.Active && is.Active {
		c.compareLoaded(name, was, is.Seen)
		c.compareMembers(name, was.Baseline, is.Seen)
		c.compareVotes(name, was, is.Seen)
	}
}

// Problems returns one problem for each difference, which names all nodes that have it. What
// will not heal by itself comes first, because it often explains the rest.
func (c *Comparison) Problems() problem.Problems {
	lasting := lists.Filter(c.found, func(d difference) bool { return !d.mayHeal })
	transient := lists.Filter(c.found, func(d difference) bool { return d.mayHeal })
	withoutNode := func(d difference) difference {
		d.node = ""
		return d
	}

	var ps problem.Problems
	for _, group := range lists.GroupBy(slices.Concat(lasting, transient), withoutNode) {
		var names []string
		for _, d := range group {
			names = append(names, d.node)
		}

		d := group[0]
		if len(names) == 1 {
			ps.Add(problem.CodeNotRestored, names[0], d.remedy, "%s", d.what)
		} else {
			ps.Add(problem.CodeNotRestored, "", d.remedy.ForEach(names), "%s: %s", problem.NamesOrCount(names), d.what)
		}
	}
	return ps
}

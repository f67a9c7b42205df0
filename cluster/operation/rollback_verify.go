package operation

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation/internal/foreign"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// A rollback whose acts have all succeeded may still leave the cluster worse than it was: a unit did
// not start again, a node died meanwhile, or a restart activated an old edit of corosync.conf. So the
// nodes are read once more, and compared with the state that the plan was made from (Plan.Seen).

// verifyAndClose compares the nodes with their state from before, and closes the journal. It closes
// the journal even if they differ: nothing is left to undo, and an open operation would block the
// commands that repair the cluster.
func (rb *rollback) verifyAndClose(ctx context.Context) error {
	differences := rb.findDifferences(ctx)
	if len(differences) == 0 {
		differences = rb.findServicesDown(ctx)
	}

	rb.run.endJournal(ctx, node.Undone, rb.leftOut)
	if len(rb.lost) > 0 {
		return rb.withLostNodes(differences.Err())
	}

	for _, name := range lists.Without(rb.plan.NodeNames(), rb.presentNodes()) {
		differences.AddWith(problem.CodeNotRestored, name, rb.howToRollBackLater(name),
			"the node is unreachable and was not rolled back")
	}
	return differences.Err()
}

// findDifferences returns what is not as it was before the operation. Members, links and votes
// take a while to return, so it waits for them.
func (rb *rollback) findDifferences(ctx context.Context) problem.Problems {
	if len(rb.plan.Seen) == 0 { // no planner has made this plan, so there is nothing to compare with
		return nil
	}

	deadline := time.Now().Add(rb.run.grace() + rb.run.moreTime())
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(stepTimeout))
	defer cancel()

	ended := rb.run.report("verify the rollback")
	var found []difference
	for pause := pollLast; ; pause = min(2*pause, 4*time.Second) {
		states := rb.readStates(ctx)
		found = compareStates(&rb.rollbackState, rb.run.entry.ID, states)

		mayHeal := slices.ContainsFunc(found, func(d difference) bool { return d.mayHeal })
		if !mayHeal || time.Now().Add(pause).After(deadline) {
			break
		}
		if !pauseFor(ctx, pause) {
			break
		}
	}

	ps := problemsOf(found)
	ended(ps.Err())
	return ps
}

// nodeState is what a node reports after a rollback.
type nodeState struct {
	node.Seen
	err                           error    // why the state of the node is unknown
	starting                      []string // units that are about to run
	hasForeignConf, hasForeignKey bool     // the file has a change that someone else has made
	fileVersion                   uint64   // of corosync.conf
	isDrained                     bool     // an operation has drained it
	drainedBy                     string   // the id of that operation
	isSuperseded                  bool     // a later operation has changed the node

	pacemaker         *crm.State // nil unless it has joined there
	isPacemakerIdle   bool       // see readPacemaker
	isPacemakerSilent bool       // it runs, but reports no state
	isMaintained      bool       // pacemaker is in maintenance mode

	reportedPacemaker *crm.State // also if the rollback does not compare pacemaker
}

// readStates reads all nodes that take part in the rollback.
func (rb *rollback) readStates(ctx context.Context) map[string]nodeState {
	states := map[string]nodeState{}
	var mu sync.Mutex
	_ = node.Each(rb.presentNodes(), func(name string) error {
		state := rb.readState(ctx, name)
		mu.Lock()
		defer mu.Unlock()
		states[name] = state
		return nil
	})
	return states
}

func (rb *rollback) readState(ctx context.Context, name string) nodeState {
	n, err := rb.run.node(ctx, name)
	if err != nil {
		return nodeState{err: err}
	}

	f, err := n.Facts(ctx, nil)
	if node.LostConnection(err) {
		rb.run.dropNode(name)
	}
	if err != nil {
		return nodeState{err: err}
	}
	if unread := f.Unread(node.PartConf, node.PartKey, node.PartJournal); len(unread) > 0 {
		return nodeState{err: errors.New(unread[0].Message)}
	}

	state := rb.stateOf(name, f)
	state.pacemaker, state.isPacemakerIdle = rb.readPacemaker(ctx, n, f, state.Baseline.ID)
	return state
}

// stateOf extracts what the comparison needs from the facts of a node.
func (rb *rollback) stateOf(name string, f *node.Facts) nodeState {
	hasBlockedOthers := !rb.isLate() && rb.last >= 0
	state := nodeState{
		Seen:              f.SeenState(),
		isSuperseded:      !hasBlockedOthers && hasLaterOperation(f, rb.run.entry.ID),
		isDrained:         f.IsDrained,
		drainedBy:         f.DrainedBy,
		isMaintained:      f.Maintenance,
		reportedPacemaker: f.Pacemaker,
	}
	state.Baseline = f.Baseline()
	state.hasForeignConf = !foreign.IsPlanned(rb.run.planned, state.Conf)
	state.hasForeignKey = !foreign.IsPlanned(rb.run.planned, state.Key)
	state.isPacemakerSilent = f.Pacemaker == nil && slices.Contains(state.Baseline.Running, "pacemaker")

	if f.Conf.File != nil {
		state.fileVersion = f.Conf.File.ConfigVersion()
	}
	if f.Runtime != nil && rb.plan.Seen[name].Active {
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

// comparison compares the nodes after a rollback with Plan.Seen. Improvements do not count, such as
// a node that was offline and has joined.
type comparison struct {
	*rollbackState
	id     string // of the operation
	states map[string]nodeState
	found  []difference

	// Committed changes are not differences.
	hasCommitPoint bool
	committedActs  []node.Act      // the acts up to the commit point, and then those of the rollback
	committedWant  *node.Want      // the last state that a committed step has waited for
	departed       map[string]bool // the nodes that are not members in that state
}

// compareStates returns how states differ from those before the operation with this id.
func compareStates(rb *rollbackState, id string, states map[string]nodeState) []difference {
	c := &comparison{rollbackState: rb, id: id, states: states}
	c.noteCommitPoint()

	for _, name := range rb.plan.NodeNames() {
		_, isKnown := rb.plan.Seen[name]
		isOutdated := c.departed[name] || states[name].isSuperseded
		if isKnown && !isOutdated {
			c.compareNode(name)
		}
	}

	if rb.comparesPacemaker() {
		c.comparePacemaker()
	}
	c.findMaintenanceMode()
	c.findStandby()
	c.findHAMaintenance()
	c.findNoout()
	return c.found
}

func (c *comparison) noteCommitPoint() {
	first, commitPoint := c.plan.FirstToUndo(c.last)
	if commitPoint == "" {
		return
	}
	c.hasCommitPoint = true

	for _, step := range c.plan.Steps[:first] {
		c.committedActs = append(c.committedActs, step.Do)

		// A wait for the quorum device alone lists only the nodes on which it starts.
		want := step.Do.Want
		listsAllMembers := want != nil && (want.Quorate || !want.Device)
		if listsAllMembers {
			c.committedWant = want
		}
	}
	for _, step := range slices.Backward(c.plan.Steps[first : c.last+1]) {
		c.committedActs = append(c.committedActs, step.Undo...)
	}

	if c.committedWant != nil {
		c.departed = map[string]bool{}
		for _, name := range lists.Without(c.plan.NodeNames(), node.MemberNames(c.committedWant.Members)) {
			c.departed[name] = true
		}
	}
}

// compareNode compares one node. rollback_verify_compare.go has the individual comparisons.
func (c *comparison) compareNode(name string) {
	was, is := c.plan.Seen[name], c.states[name]
	switch {
	case c.leftOut[name]:
		return // verifyAndClose reports it
	case is.err != nil:
		c.addTransient(name, howto.If("When the node responds again, check the cluster", howto.Tool("doctor")),
			"the state of the node is unknown: %s", problem.ProblemsOf(is.err)[0].Message)
		return
	}
	if was.Baseline == nil {
		was.Baseline = c.guessBaseline(was, is.Seen)
	}

	c.findUnsyncedEdit(name, was)
	if !c.hasCommitPoint {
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

// problemsOf returns one problem for each difference, which names all nodes that have it. What
// will not heal by itself comes first, because it often explains the rest.
func problemsOf(found []difference) problem.Problems {
	lasting := lists.Filter(found, func(d difference) bool { return !d.mayHeal })
	transient := lists.Filter(found, func(d difference) bool { return d.mayHeal })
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
			ps.AddWith(problem.CodeNotRestored, names[0], d.remedy, "%s", d.what)
		} else {
			ps.AddWith(problem.CodeNotRestored, "", d.remedy.ForEach(names), "%s: %s", problem.NamesOrCount(names), d.what)
		}
	}
	return ps
}

// findServicesDown finds the services that the operation has moved and that are still down, even if no
// action has failed.
func (rb *rollback) findServicesDown(ctx context.Context) (ps problem.Problems) {
	w := rb.run.services
	if len(w.stillDown()) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	rb.run.recovery.readAndTrack(ctx, serviceSnapshot{}) // it may have returned during the comparison

	down := w.stillDown()
	isResponsible := w.hasMoved && !rb.plan.Pauses
	if len(down) > 0 && isResponsible {
		ps.AddWith(problem.CodeNotRestored, "", howToFindCause(), "%s", noLongerRunning(down))
	}
	return ps
}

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
)

// A rollback whose acts have all ended may still leave the cluster worse than it was: a unit did
// not start again, a node died meanwhile, or a restart has activated an edit that somebody made
// long ago. So the nodes are read once more, and compared with what the plan was made from
// (Plan.Seen). restored_compare.go has the comparison, which asks no node.

// findDifferences returns what is not as it was before the operation. Members, links and votes
// take a while to return, so it waits for them.
func (u *undoing) findDifferences(ctx context.Context) problem.Problems {
	if len(u.plan.Seen) == 0 { // a plan that no planner has made: there is nothing to compare with
		return nil
	}
	deadline := time.Now().Add(u.run.grace() + u.run.moreTime())
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(stepTimeout))
	defer cancel()
	ended := u.run.report("check that the cluster is as it was")
	for pause := pollLast; ; pause = min(2*pause, 4*time.Second) {
		found := compareStates(&u.undoState, u.run.entry.ID, u.readStates(ctx))
		mayHeal := slices.ContainsFunc(found, func(d difference) bool { return d.mayHeal })
		if !mayHeal || time.Now().Add(pause).After(deadline) || !pauseFor(ctx, pause) {
			ps := problemsOf(found)
			ended(ps.Err())
			return ps
		}
	}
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

	pacemaker       *crm.State // nil unless it has joined there
	isPacemakerIdle bool       // see readPacemaker
	isPacemakerMute bool       // it runs, and reports no state
	isMaintained    bool       // pacemaker is in maintenance mode

	reportedPacemaker *crm.State // also if the rollback does not compare pacemaker
}

// readStates reads all nodes that take part in the rollback.
func (u *undoing) readStates(ctx context.Context) map[string]nodeState {
	states := map[string]nodeState{}
	var mu sync.Mutex
	_ = node.Each(u.presentNodes(), func(name string) error {
		state := u.readState(ctx, name)
		mu.Lock()
		defer mu.Unlock()
		states[name] = state
		return nil
	})
	return states
}

func (u *undoing) readState(ctx context.Context, name string) nodeState {
	n, err := u.run.node(ctx, name)
	if err != nil {
		return nodeState{err: err}
	}
	f, err := n.Facts(ctx, nil)
	if node.LostConnection(err) {
		u.run.dropNode(name)
	}
	if err != nil {
		return nodeState{err: err}
	}
	if unread := f.Unread(node.PartConf, node.PartKey, node.PartJournal); len(unread) > 0 {
		return nodeState{err: errors.New(unread[0].Message)}
	}
	hasBlockedOthers := u.late == nil && u.last >= 0
	state := nodeState{Seen: f.SeenState(), isSuperseded: !hasBlockedOthers && hasLaterOperation(f, u.run.entry.ID)}
	state.Baseline, state.isDrained, state.drainedBy = f.Baseline(), f.IsDrained, f.DrainedBy
	state.hasForeignConf, state.hasForeignKey = !foreign.IsPlanned(u.run.planned, state.Conf), !foreign.IsPlanned(u.run.planned, state.Key)
	state.pacemaker, state.isPacemakerIdle = u.readPacemaker(ctx, n, f, state.Baseline.ID)
	state.isPacemakerMute = f.Pacemaker == nil && slices.Contains(state.Baseline.Running, "pacemaker")
	if f.Conf.File != nil {
		state.fileVersion = f.Conf.File.ConfigVersion()
	}
	state.isMaintained, state.reportedPacemaker = f.Maintenance, f.Pacemaker
	if f.Runtime != nil && u.plan.Seen[name].Active {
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

// problemsOf returns one problem for each difference, which names all nodes that have it. What
// will not heal by itself comes first, because it often explains the rest.
func problemsOf(found []difference) problem.Problems {
	var ps problem.Problems
	var kinds []difference
	nodes := map[difference][]string{}
	for _, mayHeal := range []bool{false, true} {
		for _, d := range found {
			name := d.node
			if d.node = ""; d.mayHeal != mayHeal {
				continue
			}
			if nodes[d] == nil {
				kinds = append(kinds, d)
			}
			nodes[d] = append(nodes[d], name)
		}
	}
	for _, d := range kinds {
		if names := nodes[d]; len(names) == 1 {
			ps.Add(problem.CodeNotRestored, names[0], d.remedy, "%s", d.what)
		} else {
			ps.Add(problem.CodeNotRestored, "", d.remedy, "%s: %s", problem.NamesOrCount(names), d.what)
		}
	}
	return ps
}

package splitbrain

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// This file announces the losses of quorum that the checker has found. The planners refuse those that they can avoid.

// consequences returns the witnesses that the executor will not prevent, and that need no other assumptions than these. It leaves
// out the nodes that the plan stops anyway.
func (c *planCheck) consequences(allowed quorumcheck.Assumption) quorumcheck.Witnesses {
	isSplitBrain := c.v.QuorumState() == view.SplitBrain // a rollback may then take quorum from a side
	var all quorumcheck.Witnesses
	isStopped := map[string]bool{}
	for _, w := range c.witnesses.Assuming(allowed) {
		if w.Kind == quorumcheck.LosesQuorum || w.Kind == quorumcheck.IsLeftAlone {
			w.Nodes = lists.Filter(w.Nodes, func(name string) bool {
				if _, isKnown := isStopped[name]; !isKnown {
					isStopped[name] = c.isTakenDown(name)
				}
				return !isStopped[name]
			})
		}
		isPrevented := w.Kind == quorumcheck.LosesQuorum && w.IsGuarded && (!isSplitBrain || !w.InRollback && !c.undoes)
		if len(w.Nodes) > 0 && !isPrevented {
			all = append(all, w)
		}
	}
	return all
}

// isTakenDown reports whether the admin has asked for a node to stop, or the node is not in the cluster yet.
func (c *planCheck) isTakenDown(name string) bool {
	if n := c.v.Node(name); n != nil && !n.IsRead() { // even a stop of the whole cluster skips it
		return false
	}
	for _, stop := range c.plan.Stops {
		if stop.IsWholeCluster || slices.Contains(stop.Nodes, name) && !c.plan.Pauses && len(c.plan.Stops) == 1 {
			return true
		}
	}
	return c.plan.StopsAll() || c.plan.IsNew(name)
}

// warnOfLosses warns of the first loss of quorum in the steps, and of the first in a rollback.
func (c *planCheck) warnOfLosses() {
	losses := c.consequences(quorumcheck.StartsApart).Of(quorumcheck.LosesQuorum)
	if forward := losses.Forward(); len(forward) > 0 {
		first := slices.Concat(forward.Lasting(), forward)[0]
		c.warnOfLoss(first, "", c.plan.Steps[first.Act].What, slices.Concat(forward.Nodes(), c.lastQuorumStopped()))
		return
	}

	if stopped := c.lastQuorumStopped(); len(stopped) > 0 {
		c.addLoss(stopped, problem.New(problem.CodeQuorum, "", howto.None,
			"no node will have quorum afterwards, because corosync stops on the last ones that have it"))
	}

	hadQuorum := func(w quorumcheck.Witness) bool { return c.model.State.HasQuorum(c.model.IDsOf(w.Nodes)) }
	if i := slices.IndexFunc(losses, hadQuorum); i >= 0 {
		c.warnOfLoss(losses[i], "in a rollback, ", "undo: "+c.plan.Steps[losses[i].Act].What, losses[i].Nodes)
	}
}

// lastQuorumStopped returns the nodes that have quorum by now, if what is left of an operation stops them all. For a new plan,
// package verdict checks that.
func (c *planCheck) lastQuorumStopped() []string {
	if c.plan.Stops != nil || c.plan.StopsAll() {
		return nil
	}

	isGuarded := func(act node.Act) bool { return quorumcheck.IsGuarded(act) && !op.HasEffect(act.Ops, op.EndsCorosync) }
	return c.model.LastQuorumStopped(c.plan, slices.DeleteFunc(c.plan.StepActs(), isGuarded)...)
}

// addLoss adds the harm of a loss of quorum, unless the admin has asked for all of the losers to stop.
func (c *planCheck) addLoss(losers []string, loss problem.Problem) {
	losers = slices.DeleteFunc(lists.SortedSet(losers), c.isTakenDown)
	switch {
	case len(losers) == 0:
	case slices.ContainsFunc(c.plan.Stops, func(s risk.Stop) bool { return s.IsWholeCluster && !s.ComesBack() }):
		c.found = append(c.found, loss.AsUndone()) // they were to stop too, but cannot be reached
	default:
		c.found = append(c.found, loss.AsHarm(problem.Outage, losers...))
	}
}

func (c *planCheck) warnOfLoss(w quorumcheck.Witness, condition, step string, losers []string) {
	if !w.InRollback && quorumcheck.RunsOutOfVotes(c.plan) && c.plan.Notes.HasCode(problem.CodeQuorum, "") {
		return // the planner has warned of it
	}

	remedy, duration := howto.If("To regain quorum afterwards, run", howto.Tool("doctor")), ""
	if w.IsBrief {
		remedy, duration = howto.None, " for a moment"
	}
	c.addLoss(losers, problem.New(problem.CodeQuorum, "", remedy,
		"%s%s may lose quorum%s (%d of %d votes, %d required) in this step: %s",
		condition, problem.NamesOrCount(w.Nodes), duration, w.Tally.Votes, w.Tally.Expected, w.Tally.Quorum, step))
}

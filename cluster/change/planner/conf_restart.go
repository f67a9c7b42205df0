package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// planRollingConf plans a configuration that needs a restart of each node. All nodes
// have the file, and its version runs, before the first node is restarted.
func (r *rollout) planRollingConf(what string, conf *corosyncconf.File) error {
	c, err := r.beginChange(what, conf)
	if err != nil {
		return err
	}

	nodes := stayingMembers(r.view, nil)

	// A rollback must restart the nodes that already run with the new file once more. Whatever was stopped is
	// started only when the old file is back. So all of this is undone together with the swap, while HA is stopped.
	turn := outofservice.Request{
		Stop: risk.Stop{
			Purpose:        risk.Restart,
			SparesMachine:  true,
			KeepsResources: r.keepsResources,
			Options:        r.stopOptions,
		},
		UndoRestarts: true, Undone: r.confIsLoaded(conf),
	}
	turn.Undone.Version = 0
	if pair, isPair := r.view.Pair(); isPair {
		turn.ShiftsMajority = pair.IsEqualWith(conf)
	}

	var ps problem.Problems
	pacemaker.WarnOfIdleSBD(&ps, nodes)
	roll := planRollingRestart(r.view, &ps, r.plan, nodes, turn, r.values)
	if err := ps.Err(); err != nil {
		return err
	}

	if err := r.checkRestartsAfterReload(conf); err != nil {
		return err
	}

	r.plan.Notes = append(r.plan.Notes, ps...)
	r.restarted = view.NamesOf(nodes)
	r.isRolling = true
	c.undoLast = append(c.undoLast, roll.rollback...)
	r.addSteps(roll.stopHA...)
	r.planChange(c)
	r.addSteps(slices.Concat(roll.turns, roll.startHA)...)
	return nil
}

// checkRestartsAfterReload refuses a rolling restart that is possible only with today's lowered expected votes. The reload
// before the first restart resets them.
func (r *rollout) checkRestartsAfterReload(conf *corosyncconf.File) error {
	if !r.quorate || view.Partitions(r.view)[0].QuorumStatus().Expected >= r.view.EffectiveConfig().ExpectedVotes() {
		return nil
	}

	reloaded := r.tryReload(r.forecast(), conf, nil).after
	for _, m := range r.members {
		if left := r.tallyAfterStop(reloaded, m.ID); !left.Quorate {
			return problem.Refusal(problem.CodeQuorum, m.Name, howToRegainVotes(r.view),
				"this change resets the expected votes, so restarting the node would cause a loss of quorum (%d of %d votes left, %d required)",
				left.Votes, left.Expected, left.Quorum)
		}
	}
	return nil
}

// planFullRestart plans a configuration that cannot run beside the old one.
// corosync is stopped on all nodes, and then started with it on all.
// wasApart is set if the nodes were already partitioned. A rollback then does not wait for them to rejoin.
func (r *rollout) planFullRestart(what string, conf *corosyncconf.File, wasApart bool) error {
	v := r.view
	var ps problem.Problems
	nodes := checkAllTakePart(&ps, v)
	stop := risk.Stop{
		Purpose:        risk.Restart,
		Nodes:          view.NamesOf(nodes),
		IsWholeCluster: true,
		KeepsResources: r.keepsResources,
	}
	stop.Options = r.stopOptions
	verdict.Add(&ps, v, r.plan, stop)
	pacemaker.WarnOfIdleSBD(&ps, nodes)
	if err := ps.Err(); err != nil {
		return err
	}

	c, err := r.nextConf(what, conf)
	if err != nil {
		return err
	}

	p := r.plan
	p.Notes = append(p.Notes, ps...)
	now := v.VotingNow(c.old.Config())
	p.Quorum.Lowest = node.QuorumPoint{Votes: 0, Expected: now.Expected, Quorum: now.Quorum}

	names := node.MemberNames(r.members)
	post := r.confIsLoaded(c.conf)
	post.Links = view.MonitoredLinks(c.conf.Config())
	post.Quorate = true
	back := *post
	back.Links = r.linksBefore
	back.Version = c.old.ConfigVersion()
	post.Cmap = r.values

	stage := r.stageStep(c)
	swap := r.swapStep(c)
	p.Steps = append(p.Steps, view.InPhase("validate the new corosync.conf", stage)...)
	if name := c.conf.Config().Totem.ClusterName; name != c.old.Config().Totem.ClusterName {
		p.Steps = append(p.Steps, companion.RecertifyDevice(v, r.nodes, name)...)
	}

	request := outofservice.Request{Stop: stop, ID: fmt.Sprint(r.count), Back: post}
	if wasApart {
		post.Soft = true // other links may be down
	} else {
		request.Undone = &back
		request.AfterUndo = r.publishActs(c.back.Hash)
	}

	s := outofservice.For(v, request)
	// A node that restarted meanwhile runs the new version. It is stopped, so that the others do not join it.
	undoOps := append(outofservice.StopUnitsOps(v), c.back.Put(), v.RememberIDs(c.old, r.top))
	renumber, undoRenumber := r.newIDs.cibOps(v)
	swap.Do.Ops = append(swap.Do.Ops, renumber...)
	swap.Undo = outofservice.StopAgainActs(v, names, append(undoOps, undoRenumber...)...)

	started := view.InPhase(s.StartCorosync[0].What, append(s.StartCorosync, r.publishSteps(c.is.Hash, c.was.Hash)...)...)
	up := slices.Concat(started, s.StartServices, s.StartHA)
	r.newIDs.awaitIn(up)
	p.Steps = slices.Concat(p.Steps, s.Down(), []node.Step{swap}, up)
	r.members = r.newIDs.renumberMembers(r.members)
	r.conf = c.conf
	r.restarted = names
	return nil
}

// checkAllTakePart returns the nodes of a full restart. It refuses nodes that are unreachable or stopped.
func checkAllTakePart(ps *problem.Problems, v *view.View) []*view.Node {
	var nodes []*view.Node
	for i := range v.Nodes {
		n := &v.Nodes[i]
		switch {
		case n.Conf == nil:
			continue
		case n.Facts == nil:
			p := problem.OfNode(n.Name, n.Err)
			p.Message = "the node is unreachable and would be unable to rejoin after this change: " + p.Message
			*ps = append(*ps, p)
			continue
		case !view.IsActive(n):
			ps.Add(problem.CodeNoRunning, n.Name, howto.Step("Start the node first, or remove it from the cluster"),
				"corosync is not running, but this change requires it to be running on all nodes")
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// planMaintenanceMode makes the steps so far run in Pacemaker's maintenance mode, if resources are to keep running.
func (r *rollout) planMaintenanceMode(v *view.View) error {
	if !r.keepsResources {
		return nil
	}
	kept, err := pacemaker.KeepResources(v, &r.plan.Notes, r.restarted)
	if err != nil {
		return err
	}
	r.newIDs.awaitIn(kept.After)
	r.plan.Steps = slices.Concat(kept.Before, kept.Idle, r.plan.Steps, kept.After)
	return nil
}

package splitbrain

import (
	"context"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// This file puts the checker's witnesses of a second quorum into words. Witness.Response decides which of them are refusals,
// and which are warnings.

// CheckPlan returns an error if a plan could give a second partition quorum where that can be avoided, and warnings where it
// cannot. It also warns of the losses of quorum and the fencing that p.Notes do not announce. It may send test packets between the nodes.
func CheckPlan(ctx context.Context, v *view.View, p *node.Plan, nodes map[string]node.Node) problem.Problems {
	return (&planCheck{v: v, plan: p}).run(ctx, nodes)
}

// CheckUndo is CheckPlan for op undo. The steps of p are the undo acts.
func CheckUndo(ctx context.Context, v *view.View, p *node.Plan, nodes map[string]node.Node) problem.Problems {
	return (&planCheck{v: v, plan: p, undoes: true}).run(ctx, nodes)
}

func (c *planCheck) run(ctx context.Context, nodes map[string]node.Node) problem.Problems {
	if len(c.plan.Steps) == 0 {
		return nil
	}

	c.model = c.v.QuorumModel()
	c.witnesses = c.model.CheckPlan(c.plan)
	if refusals := c.witnesses.Needing(quorumcheck.Refuse); len(refusals) > 0 {
		c.refuse(refusals[0])
		return c.found
	}

	c.checkLoneStarts(ctx, nodes)
	c.warnOfOlderSurvivor()
	c.warnOfUnreadNodes()
	fenced := pacemaker.ForecastFencing(c.v, c.plan, c.model, c.consequences(quorumcheck.StartsApart|quorumcheck.UnreadRunning))
	c.warnOfLoneBoot(len(fenced) > 0)
	c.warnOfUnmodelled()
	c.warnOfLosses()
	c.found = append(c.found, fenced...)
	c.warnOfResets()
	return c.found
}

// WarnOfRepair adds the harm of a plan that changes corosync.conf during a split brain, or whose rollback does.
func WarnOfRepair(v *view.View, p *node.Plan, rollback []node.Act) {
	reloads := func(act node.Act) bool { return op.Means(op.SpreadsConf, act.Ops...) }
	changesConf := p.PlannedConf() != nil || slices.ContainsFunc(slices.Concat(p.StepActs(), rollback), reloads)
	if v.QuorumState() != view.SplitBrain || !changesConf {
		return
	}

	for _, side := range view.QuoratePartitions(view.Partitions(v)) {
		if least, _ := view.ExpectedRange(v.EffectiveConfig(), side.QuorumStatus()); side.QuorumStatus().Expected < least {
			p.Notes.AddHarm(problem.Outage, problem.CodeQuorum, v.NamesIn(side), "",
				howto.Step("To choose which partition keeps running, stop the others first"),
				"the expected votes were lowered on %s, where quorum may end when corosync loads the new file", problem.NamesOrCount(v.NamesIn(side)))
		}
	}
}

// planCheck is the state of CheckPlan.
type planCheck struct {
	v         *view.View
	plan      *node.Plan
	undoes    bool
	model     *quorumcheck.Cluster
	witnesses quorumcheck.Witnesses
	found     problem.Problems
}

func (c *planCheck) refuse(w quorumcheck.Witness) {
	switch {
	case w.Assumes == quorumcheck.Unplaced:
		silent := lists.Without(slices.Concat(w.Nodes, w.Others), slices.Concat(c.model.Running(), w.Starting))
		remedy := howto.Join(
			howto.Step("Power off "+problem.NamesOrCount(silent)+", or stop corosync there"),
			howto.Or("Alternatively, find out why corosync is not responding", howto.Tool("doctor")))
		c.found.Add(problem.CodeSecondQuorum, "", remedy,
			"this command could cause a split brain: corosync is running on %s, and may have quorum there", problem.NamesOrCount(silent))
	case w.Assumes&quorumcheck.StartsApart != 0:
		c.refuseStart(w)
	case op.HasEffect(c.plan.Steps[w.Act].Do.Ops, op.EndsCorosync):
		c.found.Add(problem.CodeSecondQuorum, "",
			howto.Step("Stop "+problem.NamesOrCount(w.Nodes)+" first", howto.Tool(append([]string{"stop"}, w.Nodes...)...)),
			"this stop could cause a split brain: %s would be left alone with lowered expected votes", text.PlusList(w.Nodes))
	default:
		c.found = append(c.found, w.Refusal("this command"))
	}
}

func (c *planCheck) refuseStart(w quorumcheck.Witness) {
	main := w.Others
	if parts := view.Partitions(c.v); len(parts) > 0 {
		main = c.v.NamesIn(parts[0])
	}
	outside := lists.Without(slices.Concat(w.Nodes, w.Others), slices.Concat(main, w.Starting))
	if len(outside) == 0 { // start would take them in turn, so this is an add or an open operation
		c.found.Add(problem.CodeSecondQuorum, "", c.howToStartInTurn(w.Starting),
			"starting %s together could cause a split brain: they have enough votes for quorum without %s",
			problem.NamesOrCount(w.Starting), problem.NamesOrCount(main))
		return
	}

	c.found.Add(problem.CodeSecondQuorum, "",
		howto.Join(
			howto.Step("Reconnect "+problem.NamesOrCount(outside)+" first"),
			howto.Step("To find the cause, run", howto.Tool("doctor")),
			howto.Or("Alternatively, stop corosync there first", howto.Tool(append([]string{"stop"}, outside...)...))),
		"starting %s could cause a split brain: together with %s, there would be enough votes for quorum without %s",
		problem.NamesOrCount(w.Starting), problem.NamesOrCount(outside), problem.NamesOrCount(main))
}

func (c *planCheck) howToStartInTurn(starting []string) howto.Remedy {
	var commands []howto.Command
	for _, name := range starting {
		n := c.v.Node(name)
		if n == nil || c.v.IsNewMachine(n) {
			return howto.Step("Add these nodes one at a time, beginning with "+starting[0], howto.Tool("add", starting[0]))
		}
		commands = append(commands, view.CommandOnNode(n, "systemctl start corosync"))
	}
	return howto.Join(howto.Step("Start these nodes one at a time, and let each join before you start the next", commands...),
		howto.Step("Then run this command again"))
}

// checkLoneStarts deals with nodes that have quorum by themselves, as with two_node if wait_for_all is off. No order of
// steps avoids that such a node has its own quorum until it has joined. But it is not started if it cannot join.
func (c *planCheck) checkLoneStarts(ctx context.Context, nodes map[string]node.Node) {
	starts := c.witnesses.LoneStarts()
	for _, s := range starts {
		n := c.v.Node(s.Node)
		if n != nil && c.v.StateOf(n) == view.Stopped && remote.IsCutOff(ctx, c.v.EffectiveConfig(), nodes[s.Rival], n.Conf.ID) {
			c.found = append(c.found, s.Refusal())
			return
		}
	}
	if len(starts) > 0 {
		c.found = append(c.found, quorumcheck.LoneStartWarning(starts, c.howToAvoidLoneQuorum()))
	} else if c.plan.StopsAll() && c.plan.Starts() && !c.undoes {
		c.warnOfLoneRollback()
	}
}

// warnOfLoneRollback adds the harm of a full restart whose rollback starts such nodes with their present files. If the
// rollback had to ask for consent, the cluster would stay down until the admin answers.
func (c *planCheck) warnOfLoneRollback() {
	running := c.model.Running()
	restart := c.model.Check(c.plan, node.ActOn(running, op.StopUnit("corosync")), node.ActOn(running, op.StartUnit("corosync")))
	if starts := restart.LoneStarts(); len(starts) > 0 {
		harm := quorumcheck.LoneStartWarning(starts, howto.Step("Make sure that the cluster network is working"))
		harm.Message = "a rollback would restart the cluster with its present settings: " + harm.Message
		c.found = append(c.found, harm)
	}
}

// warnOfLoneBoot warns if a plan may lead to the boot of a node that has quorum alone. The plan may enable corosync there.
// It may also get the node fenced, by giving the other node quorum or work. Or the node's watchdog is about to reset it.
func (c *planCheck) warnOfLoneBoot(isFencingForecast bool) {
	acts := c.plan.StepActs()
	wakesPacemaker := slices.ContainsFunc(acts, func(act node.Act) bool {
		return act.HasOp(op.KindUndrain) || op.Means(op.StartsPacemaker, act.Ops...)
	})
	mayFence := wakesPacemaker || isFencingForecast
	mayBoot := func(n *view.Node) bool {
		enables := func(act node.Act) bool {
			return slices.Contains(act.Nodes, n.Name) && slices.Contains(act.OpsFor(n.Name), op.EnableUnit("corosync"))
		}
		hasArmedWatchdog := n.IsRead() && view.HasArmedWatchdog(n.Facts)
		mayBeFenced := (mayFence || hasArmedWatchdog) && !c.v.StateOf(n).IsInPartition() && (!n.IsRead() || n.Facts.Units["corosync"].Enabled)
		hasQuorumAlone := quorumcheck.HasQuorumAlone(c.model.State, n.Conf.ID) ||
			len(c.v.Names()) > 1 && c.model.HasQuorumAfterColdStart([]string{n.Name}, false) // the plan may bring its file up to date
		return !c.hasWarnedOf(n.Name) && hasQuorumAlone && (mayBeFenced || slices.ContainsFunc(acts, enables))
	}
	if !c.v.Conf.Config().Quorum.TwoNode {
		return
	}

	lone := view.NamesOf(lists.Filter(c.v.NodesIn(view.Member, view.Apart, view.Stopped, view.Unreadable, view.Unreachable), mayBoot))
	if len(lone) > 0 {
		c.found.AddHarm(problem.SecondQuorum, problem.CodeSecondQuorum, lone, "", c.howToAvoidLoneQuorum(),
			"if %s boots while the cluster network is down, it has quorum by itself, which causes a split brain", problem.OrList(lone))
	}
}

// hasWarnedOf reports whether a witness has led to a warning that names a node.
func (c *planCheck) hasWarnedOf(name string) bool {
	return slices.ContainsFunc(c.witnesses.Needing(quorumcheck.Warn), func(w quorumcheck.Witness) bool {
		return slices.Contains(w.Starting, name) && !w.NeedsUnread() || w.NeedsUnread() && slices.Contains(c.model.Unread(), name)
	})
}

func (c *planCheck) howToAvoidLoneQuorum() howto.Remedy {
	if q := c.v.Conf.Config().Quorum; q.TwoNode && !q.WaitForAll {
		return howto.If("To prevent this, enable wait_for_all", howto.Tool("conf", "set", "quorum.wait_for_all", "1", "--restart"))
	}
	return howto.Step("Make sure that the cluster network is working")
}

// warnOfOlderSurvivor warns if a plan ends a split brain in favour of a single node with a lower config_version. A node that has
// been alone since its start exits when it meets a higher one.
func (c *planCheck) warnOfOlderSurvivor() {
	if c.v.QuorumState() != view.SplitBrain {
		return
	}

	var staying []*view.Node
	var newest uint64
	for _, p := range view.QuoratePartitions(view.Partitions(c.v)) {
		for _, n := range p.Seen {
			newest = max(newest, n.Facts.SeenState().Version)
			if !c.stopsCorosync(n.Name) {
				staying = append(staying, n)
			}
		}
	}
	if len(staying) == 1 && staying[0].Facts.SeenState().Version < newest {
		c.found.AddNote(problem.Harmless("the partitions can meet without this command too, and it stops the other one"),
			problem.CodeQuorum, staying[0].Name, howto.Step("Do not repair the network until this command has finished"),
			"corosync has a lower config_version than the other partition, and may exit if the two meet")
	}
}

// stopsCorosync reports whether the plan, or its rollback, stops corosync on a node.
func (c *planCheck) stopsCorosync(name string) bool {
	return slices.ContainsFunc(slices.Concat(c.plan.StepActs(), c.plan.UndoActs()), func(act node.Act) bool {
		return slices.Contains(act.Nodes, name) && op.HasEffect(act.OpsFor(name), op.EndsCorosync, op.RestartsCorosync)
	})
}

// warnOfUnreadNodes warns if a plan is safe only as long as the nodes that could not be read are not running.
// expected has a warning of its own for them.
func (c *planCheck) warnOfUnreadNodes() {
	needsUnread := slices.ContainsFunc(c.witnesses.Needing(quorumcheck.Warn), quorumcheck.Witness.NeedsUnread)
	isExpected := c.plan.Steps[0].Do.HasOp(op.KindExpectVotes) && c.plan.Notes.HasCode(problem.CodeSecondQuorum, "")
	if !needsUnread || isExpected {
		return
	}

	unread := c.model.Unheard()
	names := problem.NamesOrCount(unread)
	c.found.AddHarm(problem.SecondQuorum, problem.CodeSecondQuorum, unread, "",
		howto.Step("Make sure that "+names+" "+text.SingularOrPlural(len(unread), "is", "are")+" powered off, or that corosync is stopped there"),
		"cannot rule out a split brain: corosync may be running in a separate partition on %s", names)
}

// warnOfUnmodelled warns if a plan changes votes or membership under settings that the checker does not take into account.
func (c *planCheck) warnOfUnmodelled() {
	if keys := c.model.Unmodelled(); len(keys) > 0 && slices.ContainsFunc(c.plan.StepActs(), quorumcheck.ChangesVotes) && !c.plan.StopsAll() {
		c.found.AddHarm(problem.Outage, problem.CodeUnreadSetting, keys, "", howto.If("Afterwards, check the votes", howto.Tool("status")),
			"cannot predict the effect on quorum, because clusterctl does not take %s into account", problem.AndList(keys))
	}
}

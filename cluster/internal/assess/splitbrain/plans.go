package splitbrain

import (
	"context"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/text"
	"clusterctl/quorum"
)

// CheckPlan returns an error if a plan could give a second partition quorum where that can be avoided, and warnings where it
// cannot. acts are those that will run: see view.StepActs and view.UndoActs. It may send test packets between the nodes.
func CheckPlan(ctx context.Context, v *view.View, p *node.Plan, acts []node.Act, nodes map[string]node.Node) problem.Problems {
	if len(acts) == 0 {
		return nil
	}

	conf, written := v.EffectiveConfig(), view.ConfWrittenBy(p, acts)
	if written != nil && len(written.Config().Nodes) == len(conf.Nodes) { // the nodes may restart with other rules and votes
		conf.Quorum, conf.Nodes = written.Config().Quorum, written.Config().Nodes
	}
	c := &planCheck{v: v, plan: p, written: written, ballot: newBallot(v, conf)}
	for _, act := range acts {
		c.checkStart(act)
	}
	c.checkRestartsApart()
	c.checkStopsApart(acts)
	c.checkLoneStarts(ctx, nodes)
	c.warnOfOlderSurvivor()
	c.warnOfEndedTie()
	c.warnOfUnknownNodes()
	c.warnOfLoneRollback()
	c.warnOfLoneBoot(acts)
	return c.found
}

// WarnOfRepair adds a warning to a plan that changes corosync.conf during a split brain, or whose rollback does.
func WarnOfRepair(v *view.View, p *node.Plan, rollback []node.Act) {
	reloads := func(act node.Act) bool { return op.Means(op.SpreadsConf, act.Ops...) }
	changesConf := view.PlannedConf(p) != nil || slices.ContainsFunc(slices.Concat(view.StepActs(p), rollback), reloads)
	if v.QuorumState() == view.SplitBrain && changesConf {
		p.Notes.Warn(problem.CodeQuorum, "", "To choose which partition keeps running, stop the others first.",
			"a partition that has quorum only because of lowered expected votes will lose it when corosync loads the new file")
	}
}

// planCheck is the state of CheckPlan.
type planCheck struct {
	v       *view.View
	plan    *node.Plan
	written *corosyncconf.File // nil: corosync.conf stays as it is
	ballot  *ballot
	found   problem.Problems

	started   []*view.Node // corosync starts or restarts there
	addsVotes bool         // it starts on a node on which it is stopped now
}

// checkStart refuses an act that starts stopped nodes which could have quorum without the main partition.
func (c *planCheck) checkStart(act node.Act) {
	var starting []*view.Node
	for _, name := range act.Nodes {
		n := c.v.Node(name)
		if n == nil || n.Conf == nil || slices.Contains(c.started, n) || !c.startsCorosync(act, name) {
			continue
		}

		isStopped := c.v.StateOf(n) == view.Stopped
		if isStopped {
			starting = append(starting, n)
		}
		if isStopped || c.stopsCorosync(name) {
			c.started = append(c.started, n)
		}
	}
	if len(starting) == 0 {
		return
	}

	ids := idsOf(c.v.AsMembers(view.NamesOf(starting)))
	isLoneStart := len(ids) == 1 && c.ballot.hasQuorumAlone(ids[0]) // see checkLoneStarts
	if !isLoneStart && c.ballot.allowsTwoQuorums(ids) {
		c.refuseStart(view.NamesOf(starting))
	}
	c.warnOfRaisedVotes(starting, c.ballot.votesOf(ids))
	c.addsVotes = true
	c.ballot.join(ids)
}

// warnOfRaisedVotes warns if reinstalled nodes raise the lowered expected votes so far that quorum needs them. The rollback of
// their add stops them again.
func (c *planCheck) warnOfRaisedVotes(starting []*view.Node, votes int) {
	if !c.v.IsQuorate() || !c.v.IsNewMachine(starting[0]) {
		return
	}
	if q := view.Partitions(c.v)[0].QuorumStatus(); q.Expected < q.Total+votes && q.Total <= votes {
		c.found.Warn(problem.CodeQuorum, "", "",
			"the expected votes will rise to %d, so quorum may be lost if this command is rolled back", q.Total+votes)
	}
}

// startsCorosync reports whether an act starts corosync on a node, unless it is running.
func (c *planCheck) startsCorosync(act node.Act, name string) bool {
	return slices.ContainsFunc(act.OpsFor(name), func(o node.Op) bool {
		traits := op.TraitsOf(o)
		isSkipped := traits.Has(op.OnlyIfItRan) && !view.RanCorosync(c.plan.Seen[name])
		return traits.Has(op.Reboots) || o.Unit == "corosync" && traits.Has(op.StartsUnit|op.RestartsUnit) && !isSkipped
	})
}

// stopsCorosync reports whether the plan, or its rollback, stops corosync on a node.
func (c *planCheck) stopsCorosync(name string) bool {
	return slices.ContainsFunc(slices.Concat(view.StepActs(c.plan), view.UndoActs(c.plan)), func(act node.Act) bool {
		return slices.Contains(act.Nodes, name) && op.Means(op.StopsCorosync|op.RestartsUnit|op.Reboots, act.OpsFor(name)...)
	})
}

func (c *planCheck) refuseStart(starting []string) {
	main := c.v.NamesIn(view.Partitions(c.v)[0])
	outside := view.NamesOf(lists.Filter(c.v.NodesIn(view.Apart, view.Unreadable), (*view.Node).IsRead))
	if len(outside) == 0 { // start would take them in turn, so this is an add or an open operation
		c.found.AddWith(problem.CodeSecondQuorum, "", c.howToStartInTurn(starting),
			"starting %s together could cause a split brain: they have enough votes for quorum without %s",
			problem.NamesOrCount(starting), problem.NamesOrCount(main))
		return
	}

	c.found.AddWith(problem.CodeSecondQuorum, "",
		howto.Join(
			howto.Step("Reconnect "+problem.NamesOrCount(outside)+" first"),
			howto.Step("To find the cause, run", howto.Tool("doctor")),
			howto.Or("Alternatively, stop corosync there first", howto.Tool(append([]string{"stop"}, outside...)...))),
		"starting %s could cause a split brain: together with %s, there would be enough votes for quorum without %s",
		problem.NamesOrCount(starting), problem.NamesOrCount(outside), problem.NamesOrCount(main))
}

func (c *planCheck) howToStartInTurn(starting []string) howto.Remedy {
	if c.v.IsNewMachine(c.v.Node(starting[0])) {
		return howto.Step("Add these nodes one at a time, beginning with "+starting[0], howto.Tool("add", starting[0]))
	}

	var commands []howto.Command
	for _, name := range starting {
		commands = append(commands, view.CommandOnNode(c.v.Node(name), "systemctl start corosync"))
	}
	return howto.Join(howto.Step("Start these nodes one at a time, and let each join before you start the next", commands...),
		howto.Step("Then run this command again"))
}

// checkRestartsApart refuses to restart a node whose partition lacks quorum only because its expected votes were raised, while
// another one has quorum. A restart resets the expected votes.
func (c *planCheck) checkRestartsApart() {
	configured := c.ballot.conf.ExpectedVotes()
	for _, n := range c.started {
		if c.v.StateOf(n) != view.Apart || !c.v.IsQuorate() || c.plan.StopsAll() {
			continue
		}

		own := c.v.PartitionOf(n)
		if q := own.QuorumStatus(); !q.Quorate && q.Expected > configured && q.Total > configured/2 {
			c.found.AddWith(problem.CodeSecondQuorum, "",
				howto.Step("Reconnect the nodes first. To find out why they have lost contact, run", howto.Tool("doctor")),
				"restarting corosync on %s would cause a split brain: it resets the expected votes to %d, and %s has enough for that",
				n.Name, configured, view.PlusList(c.v.NamesIn(own)))
			return
		}
	}
}

// checkStopsApart refuses to stop the members that keep a partition from having quorum beside another one. After a merge, quorum
// follows the member that expects the most votes.
func (c *planCheck) checkStopsApart(acts []node.Act) {
	isStopped := func(n *view.Node) bool {
		return slices.ContainsFunc(acts, func(act node.Act) bool {
			return slices.Contains(act.Nodes, n.Name) && op.Means(op.StopsCorosync, act.OpsFor(n.Name)...)
		})
	}
	for _, p := range view.Partitions(c.v) {
		staying := slices.DeleteFunc(slices.Clone(p.Seen), isStopped)
		if len(staying) == 0 && !c.plan.StopsAll() { // those that expect the fewest votes may be the last to stop
			staying = lists.Filter(p.Seen, func(n *view.Node) bool { return n.Facts.Runtime.Quorum.Expected < p.HighestExpected() })
		}
		if p.IsQuorate() || !c.v.IsQuorate() || len(staying) == 0 || len(staying) == len(p.Seen) {
			continue
		}

		var left quorum.Status
		for _, n := range staying { // the nodelist of the quorate partition may lack some of them
			own := n.Facts.Runtime.Quorum
			own.Members = lists.Filter(own.Members, func(m quorum.Member) bool { return m.NodeID == own.NodeID })
			left.Total += view.MemberVotes(own)
			left.Expected = max(left.Expected, own.Expected)
		}
		if left.Expected < c.ballot.conf.ExpectedVotesWith(0) && IsEnoughToExpect(c.ballot.conf, left, left.Expected) {
			names := view.NamesOf(staying)
			c.found.AddWith(problem.CodeSecondQuorum, "",
				howto.Step("Stop "+problem.NamesOrCount(names)+" first", howto.Tool(append([]string{"stop"}, names...)...)),
				"this stop could cause a split brain: %s would be left alone with lowered expected votes", view.PlusList(names))
		}
	}
}

// checkLoneStarts deals with nodes that have quorum by themselves, as with two_node if wait_for_all is off. No order of
// steps avoids that such a node has its own quorum until it has joined. But it is not started if it cannot join.
func (c *planCheck) checkLoneStarts(ctx context.Context, nodes map[string]node.Node) {
	later := c.ballot
	if c.written != nil { // the rollback of an add brings two_node back
		later = newBallot(c.v, c.written.Config())
	}

	var lone []string
	for _, n := range c.started {
		if !later.hasQuorumAlone(n.Conf.ID) && !c.ballot.hasQuorumAlone(n.Conf.ID) {
			continue
		}

		rival := c.rivalOf(n)
		if rival == nil && !c.ballot.conf.Quorum.TwoNode { // with two_node, the other node may boot into its own quorum
			continue
		}
		if rival != nil && isCutOff(ctx, c.v, rival, n, nodes) {
			c.found.AddWith(problem.CodeSecondQuorum, n.Name,
				howto.Step("Repair the cluster network first. To test it, run", howto.Tool("check")),
				"starting corosync would cause a split brain: the node has quorum by itself, and %s cannot reach it on any link",
				rival.Name)
			return
		}
		lone = append(lone, n.Name)
	}
	if len(lone) == 0 {
		return
	}

	c.found.WarnWith(problem.CodeSecondQuorum, "", c.howToAvoidLoneQuorum(),
		"when corosync starts on %s, it has quorum before it has joined another node, "+
			"which causes a split brain if the cluster network is down", problem.AndList(lone))
}

// warnOfLoneRollback warns if only the rollback of a plan starts a node that has quorum by itself.
func (c *planCheck) warnOfLoneRollback() {
	before := newBallot(c.v, c.v.EffectiveConfig()) // the rollback restores the present rules
	isRestarted := func(n *view.Node) bool {
		starts := func(act node.Act) bool { return slices.Contains(act.Nodes, n.Name) && c.startsCorosync(act, n.Name) }
		isDown := c.stopsCorosync(n.Name) || c.v.StateOf(n) == view.Stopped
		return isDown && before.hasQuorumAlone(n.Conf.ID) && slices.ContainsFunc(view.UndoActs(c.plan), starts)
	}
	lone := view.NamesOf(lists.Filter(c.v.NodesIn(view.Member, view.Apart, view.Stopped), isRestarted))
	if len(lone) > 0 && before.conf.Quorum.TwoNode && !c.found.HasCode(problem.CodeSecondQuorum, "") {
		c.found.WarnWith(problem.CodeSecondQuorum, "", c.howToAvoidLoneQuorum(),
			"if this command is rolled back, corosync starts again on %s, and has quorum before it has joined the other node",
			problem.AndList(lone))
	}
}

// warnOfLoneBoot warns if a plan may lead to the boot of a node that has quorum alone. The plan may enable corosync there.
// It may also get the node fenced, by giving the other node quorum or work. Or the node's watchdog is about to reset it.
func (c *planCheck) warnOfLoneBoot(acts []node.Act) {
	wakesPacemaker := slices.ContainsFunc(acts, func(act node.Act) bool {
		return act.HasOp(op.KindUndrain) || slices.Contains(act.Ops, op.StartUnit("pacemaker"))
	})
	mayFence := wakesPacemaker || c.written != nil && !c.v.IsQuorate()
	isEnabled := func(n *view.Node) bool {
		enables := func(act node.Act) bool {
			return slices.Contains(act.Nodes, n.Name) && slices.Contains(act.OpsFor(n.Name), op.EnableUnit("corosync"))
		}
		hasArmedWatchdog := n.IsRead() && n.Facts.PVE != nil && n.Facts.PVE.Watchdog
		mayBeFenced := (mayFence || hasArmedWatchdog) && !c.v.StateOf(n).IsInPartition() && (!n.IsRead() || n.Facts.Units["corosync"].Enabled)
		return c.ballot.hasQuorumAlone(n.Conf.ID) && (mayBeFenced || slices.ContainsFunc(acts, enables))
	}
	lone := view.NamesOf(lists.Filter(c.v.NodesIn(view.Member, view.Apart, view.Stopped, view.Unreadable, view.Unreachable), isEnabled))
	if len(lone) > 0 && c.ballot.conf.Quorum.TwoNode && !c.found.HasCode(problem.CodeSecondQuorum, "") {
		c.found.WarnWith(problem.CodeSecondQuorum, "", c.howToAvoidLoneQuorum(),
			"if %s boots while the cluster network is down, it has quorum by itself, which causes a split brain", problem.OrList(lone))
	}
}

func (c *planCheck) howToAvoidLoneQuorum() howto.Remedy {
	if q := c.ballot.conf.Quorum; q.TwoNode && !q.WaitForAll {
		return howto.If("To prevent this, enable wait_for_all", howto.Tool("conf", "set", "quorum.wait_for_all", "1", "--restart"))
	}
	return howto.Step("Make sure that the cluster network is working")
}

// rivalOf returns a node that may have quorum without n while n starts, or nil.
func (c *planCheck) rivalOf(n *view.Node) *view.Node {
	for _, p := range view.QuoratePartitions(view.Partitions(c.v)) {
		others := lists.Without(p.Seen, []*view.Node{n})
		if len(others) > 0 && others[0].Facts.Runtime.QuorumWithout(n.Conf.ID).Quorate {
			return others[0]
		}
	}
	for _, other := range slices.Concat(c.started, c.v.NodesIn(view.Unreadable)) {
		if other != n && other.IsRead() && c.ballot.hasQuorumAlone(other.Conf.ID) {
			return other
		}
	}
	return nil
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
		c.found.Warn(problem.CodeQuorum, staying[0].Name, "Do not repair the network until this command has finished.",
			"corosync has a lower config_version than the other partition, and may exit if the two meet")
	}
}

// warnOfEndedTie warns if quorum rests on auto_tie_breaker, and one more vote would end the tie without being enough.
func (c *planCheck) warnOfEndedTie() {
	if !c.addsVotes || !c.v.IsQuorate() {
		return
	}
	if q := view.Partitions(c.v)[0].QuorumStatus(); q.Total+1 < q.Quorum {
		c.found.WarnWith(problem.CodeQuorum, "", howto.None,
			"quorum rests on auto_tie_breaker, and may be lost until %s are present", problem.CountOf(q.Quorum, "vote"))
	}
}

// warnOfUnknownNodes warns if a plan is safe only as long as the nodes that could not be read have no quorum. Even one node
// has it if somebody has lowered the expected votes there.
func (c *planCheck) warnOfUnknownNodes() {
	isUnknown := func(n *view.Node) bool { // a member can have quorum although the others in its partition have none
		return !c.v.StateOf(n).IsKnown() || !n.IsRead() && !c.v.IsQuorate()
	}
	unknown := view.NamesOf(lists.Filter(c.v.NodesIn(view.Member, view.Apart, view.Unreadable, view.Unreachable), isUnknown))
	hasWarned := slices.Concat(c.plan.Notes, c.found).HasCode(problem.CodeSecondQuorum, "")
	mayJoinUnknownNodes := (c.addsVotes || slices.ContainsFunc(c.started, isUnknown)) && c.v.IsQuorate()
	leavesNoneRunning := c.plan.Quorum.After.Expected == 0 && len(lists.Filter(unknown, c.stopsCorosync)) == len(unknown)
	lowersBesideLiveNodes := c.plan.Quorum.After.Expected < c.plan.Quorum.Before.Expected && !leavesNoneRunning &&
		len(c.v.NodesIn(view.Unreadable)) > 0
	mayHelpLiveNode := c.addsVotes && len(c.v.NodesIn(view.Unreadable)) > 0 && len(unknown) > 1 // its expected votes are not known
	isRisky := mayJoinUnknownNodes || lowersBesideLiveNodes || mayHelpLiveNode || c.createsQuorum() || c.removesDevice() ||
		c.plan.StopsAll() // its rollback starts the nodes again
	if len(unknown) == 0 || hasWarned || !isRisky {
		return
	}

	names := problem.NamesOrCount(unknown)
	c.found.Warn(problem.CodeSecondQuorum, "",
		"Make sure that "+names+" "+text.SingularOrPlural(len(unknown), "is", "are")+" powered off, or that corosync is stopped there.",
		"cannot rule out a split brain: corosync may be running in a separate partition on %s", names)
}

// removesDevice reports whether the plan gives up the quorum device, whose vote other nodes can then get.
func (c *planCheck) removesDevice() bool {
	return c.v.HasDevice() && c.written != nil && c.written.Config().Quorum.Device == nil
}

// createsQuorum reports whether the plan may give quorum to a cluster in which no known partition has it.
func (c *planCheck) createsQuorum() bool {
	after := c.plan.Quorum.After
	hasEnoughVotes := after.Votes > 0 && (after.Votes >= after.Quorum || mayWinTie(c.ballot.conf, after.Votes, after.Expected))
	changesVotes := after != c.plan.Quorum.Before || c.written != nil
	return !c.v.IsQuorate() && (len(c.started) > 0 && c.mayReachQuorum() || hasEnoughVotes && changesVotes)
}

// mayReachQuorum reports whether the started nodes can have quorum, together with those that may be running. One of the
// unknown nodes is left over to be the rival.
func (c *planCheck) mayReachQuorum() bool {
	unknown := c.v.NodesIn(view.Unreadable, view.Unreachable)
	slices.SortStableFunc(unknown, func(a, b *view.Node) int { return a.Conf.Votes - b.Conf.Votes })
	running := slices.Concat(c.started, c.v.NodesIn(view.Member, view.Apart), unknown[min(1, len(unknown)):])
	ids := idsOf(c.v.AsMembers(view.NamesOf(running)))
	expected := c.ballot.conf.ExpectedVotes()
	for _, s := range c.ballot.partitions {
		expected = min(expected, s.expected)
	}
	return c.ballot.isEnough(ids, c.ballot.votesOf(ids)+c.ballot.conf.DeviceVotes(), expected)
}

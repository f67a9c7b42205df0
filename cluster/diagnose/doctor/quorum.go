package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/quorum"
)

// findQuorumLoss finds that quorum is lost because nodes are missing, and says how to get
// it back.
func (d *diagnosis) findQuorumLoss() {
	if d.v.QuorumState() == view.UnknownQuorum && d.v.HasUnreadableNode() { // status has the reason
		return
	}
	if len(d.parts) == 0 {
		d.findColdCluster()
		return
	}
	q := d.parts[0].QuorumStatus()
	if q.Quorate || d.lacksOnlyHalfDone() || d.isReloadEnough() { // another cause says how to get quorum
		return
	}
	away, startable := d.offlineNodes()
	if d.isSplitByEdit() && !slices.ContainsFunc(away, func(name string) bool { return !d.isRunning(name) }) {
		return
	}
	code, message := problem.CodeNotQuorate, ""
	if votequorum.WaitsForAll(q) {
		code = problem.CodeWaiting
		message = fmt.Sprintf(
			"no quorum until %s %s: wait_for_all requires every node to join once after startup (%d of %d votes present)",
			problem.AndList(away), text.SingularOrPlural(len(away), "joins", "join"), q.Total, q.Expected)
	} else {
		message = fmt.Sprintf("no quorum: %d of %d votes present, %d required; missing nodes: %s",
			q.Total, q.Expected, q.Quorum, problem.AndList(away))
	}
	if only := d.v.ReadOnly(); only != "" {
		message += "; " + only
	}
	c := d.add(code, nil, d.howToRegainQuorum(code, q, startable), "%s", message).
		explaining(problem.CodeNotQuorate, problem.CodeUnreachable, problem.CodeAuth, problem.CodeHostKey,
			problem.CodeFacts, problem.CodeNotTheNode, problem.CodeInactive)
	c.addEvidence(fmt.Sprintf("corosync-quorumtool: Total votes: %d, Expected votes: %d, Quorum: %d, Flags: %s",
		q.Total, q.Expected, q.Quorum, strings.Join(q.Flags, " ")))
	if len(startable) > 0 {
		c.fixedByCommand(d.v, fix{verb: fixStart, nodes: startable})
		c.leadToCommand("To start " + problem.AndList(startable) + ", run the following command.")
	}
}

// findColdCluster finds that corosync runs nowhere, and that a start is all that is needed.
func (d *diagnosis) findColdCluster() {
	_, startable := d.offlineNodes()
	if len(startable) == 0 || len(d.failed[finding.Sync]) > 0 { // first it must be settled which files are right
		return
	}
	c := d.add(problem.CodeNotQuorate, nil, howto.Step("Start all nodes together"),
		"corosync is not running on any reachable node").
		explaining(problem.CodeNotQuorate, problem.CodeInactive)
	c.fixedByCommand(d.v, fix{verb: fixStart, nodes: startable})
}

// offlineNodes lists the nodes that are not in the first partition. startable are those of
// them that a start may bring back.
func (d *diagnosis) offlineNodes() (away, startable []string) {
	for i := range d.v.Nodes {
		n := &d.v.Nodes[i]
		if n.Conf == nil || len(d.parts) > 0 && slices.Contains(d.parts[0].IDs, n.Conf.ID) {
			continue
		}
		away = append(away, n.Name)
		if d.v.StateOf(n) == view.Stopped && !n.Facts.Units["corosync"].Running() && !n.Facts.Units["corosync"].Masked &&
			!d.hasOutdatedClusterFile() && !d.isHalfDone(n.Name) &&
			d.v.HasClusterFile(n.Facts) && !d.fails(n, finding.Disks, finding.Files, finding.Key) {
			startable = append(startable, n.Name)
		}
	}
	return away, startable
}

// howToRegainQuorum says how to get quorum back, and warns of the dangers.
func (d *diagnosis) howToRegainQuorum(code problem.Code, q quorum.Status, startable []string) howto.Remedy {
	// Beside a node that is up, lowering the expected votes could make two clusters.
	if apart := view.NamesOf(d.v.NodesIn(view.Apart)); len(apart) > 0 {
		return howto.Step("Restore communication with " + problem.AndList(apart) + ", where corosync is running in a separate partition")
	}
	if up := d.v.NodesIn(view.Unreadable); len(up) > 0 {
		return howToPlace(up)
	}

	lost := view.NamesOf(d.v.NodesIn(view.Unreachable))
	remedy := howto.Step("Bring the offline nodes back online")
	if len(startable) > 0 {
		remedy = howto.Step("Start " + problem.AndList(startable))
	} else if len(lost) > 0 {
		remedy = howto.Step("Bring " + problem.OrList(lost) + " back online")
	}
	if d.v.HasDevice() && !node.HasDeviceVote(q) {
		remedy = howto.Join(remedy, howto.If("Alternatively, find out why the quorum device is not voting"))
	}
	if q.Total == 0 { // no number of expected votes gives it quorum
		return remedy
	}
	last := d.howToForceQuorum(q)
	if code == problem.CodeWaiting {
		last = howto.If("Only after that, cancel wait_for_all",
			view.CommandOnNode(d.parts[0].Seen[0], "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1"))
	}
	gone := lost
	if len(gone) == 0 {
		gone, _ = d.offlineNodes()
	}
	powerOff := fmt.Sprintf("If that is impossible, make sure that %s %s powered off, or you risk split brain and data loss",
		problem.AndList(gone), text.SingularOrPlural(len(gone), "is", "are"))
	return howto.Join(remedy, howto.If(powerOff), last)
}

// howToPlace says what to do about nodes that are up, but whose partition is unknown.
func howToPlace(up []*view.Node) howto.Remedy {
	names := problem.AndList(view.NamesOf(up))
	isStarting := func(n *view.Node) bool {
		return n.IsRead() && n.Facts.Runtime == nil && n.Facts.Units["corosync"].Active == "activating"
	}
	if len(lists.Filter(up, isStarting)) == len(up) {
		return howto.Join(howToAwaitJoin(view.NamesOf(up)),
			howto.If("If corosync is still starting then, read its log", view.CommandOnNode(up[0], "journalctl -u corosync -n 50")))
	}

	var steps []howto.Remedy
	steps = append(steps, howto.Step(fmt.Sprintf("Fix the problem on %s, which %s up and may be in another partition",
		names, text.SingularOrPlural(len(up), "is", "are"))))
	if !up[0].IsRead() {
		steps = append(steps, problem.OfNode(up[0].Name, up[0].Err).Remedy)
	}
	return howto.Join(append(steps, howto.If("If that is impossible, power off "+names+" and run doctor again"))...)
}

func howToAwaitJoin(names []string) howto.Remedy {
	return howto.Step("Run doctor again in a few seconds: corosync has just started on " + problem.AndList(names) + " and may still be joining")
}

// howToForceQuorum returns the steps that give the main partition quorum. corosync expects the votes of a quorum device
// even while it does not vote.
func (d *diagnosis) howToForceQuorum(q quorum.Status) howto.Remedy {
	host, least := d.parts[0].Seen[0].Name, q.Total
	expect := func(votes int) howto.Command { return howto.Tool("-H", host, "expected", strconv.Itoa(votes)) }
	if d.v.HasDevice() && !node.HasDeviceVote(q) {
		least += d.conf.DeviceVotes()
	}
	if least == q.Total || votequorum.IsMajority(q.Total, least) {
		return howto.If("Only after that, force quorum by lowering the expected votes", expect(least))
	}
	return howto.Join(
		howto.If("Power off the arbiter too, and only then remove the quorum device",
			howto.Tool("-H", host, "qdevice", "remove", "--host-gone")),
		howto.If("If the cluster still has no quorum, lower the expected votes", expect(q.Total)))
}

// findExpectedVotes finds expected votes at run time that differ from the file's. corosync
// never expects fewer votes than are present.
func (d *diagnosis) findExpectedVotes() {
	_, isAtRisk := advice.ReloadRisk(d.v)                                                         // status has the warning
	if !d.v.IsQuorate() || isAtRisk || d.status.Problems.HasCode(problem.CodeConfigPending, "") { // loading the file resets them
		return
	}
	q := d.parts[0].QuorumStatus()
	least, want := view.ExpectedRange(d.conf, q)
	// A member that has restarted has forgotten that the expected votes were raised.
	if highest := d.parts[0].HighestExpected(); highest > want {
		q.Expected = highest
	}
	agreesWithFile := least <= q.Expected && q.Expected <= want
	if d.conf.ExpectedVotes() == 0 || agreesWithFile || d.status.Cluster.ConfigVersion != d.v.Conf.ConfigVersion() {
		return
	}
	c := d.add(problem.CodeExpected, nil,
		howto.Step("Reset the expected votes to the configured value. The next corosync reload would also reset them"),
		"corosync currently expects %d votes, but corosync.conf specifies %d", q.Expected, want).
		addEvidence(fmt.Sprintf("corosync-quorumtool: Expected votes: %d", q.Expected)).explaining(problem.CodeExpected).asWarning()
	now := d.v.MainInModel()
	if then, isAccepted := now.Expecting(want); isAccepted && then.Tally().Quorate && then.CountSurvivable() >= now.CountSurvivable() {
		c.fixedByCommand(d.v, fix{verb: fixExpect, votes: want})
	} else {
		c.Remedy = howto.Join(
			howto.Step("Wait until the other nodes are back. Resetting the expected votes now would cause loss of quorum or reduce fault tolerance"),
			howto.If("Then reset the expected votes", howto.Tool("expected", fmt.Sprint(want))))
	}
}

// addWhereCut adds evidence to a cause: the nodes between which packets do not arrive. For a
// split it also sets the remedy.
func (d *diagnosis) addWhereCut(c *RootCause) {
	for _, s := range d.status.Nodes {
		for _, l := range s.Links {
			if down := d.lostPeers(l.Peers); len(down) > 0 {
				c.addEvidence(fmt.Sprintf("corosync-cfgtool on %s: link %d (%s) cannot reach %s",
					s.Name, l.Number, l.Address, problem.AndList(down)))
			}
		}
	}
	if c.Code != problem.CodePartition {
		return
	}
	c.Remedy = howto.Step("No cause was found on the nodes, so check the switches and any firewalls between them")
	if names := d.justStarted(); len(names) > 0 {
		c.Remedy = howto.Join(
			howToAwaitJoin(names),
			howto.If("If the cluster is still split, check the switches and any firewalls between the nodes"))
	}
	if small := d.status.Partitions[len(d.status.Partitions)-1]; len(small) == 1 {
		c.Node, c.Nodes = small[0], small
	}
	if d.v.QuorumState() == view.SplitBrain {
		c.Remedy = howto.Join(howto.Step("End the split brain first"), c.Remedy)
	}
	c.Remedy = advice.WithStopOfDiverged(d.v, c.Remedy)
}

// findAheadApart finds a partition that must stop before the cause of the split is repaired.
func (d *diagnosis) findAheadApart() {
	if remedy := advice.HowToStopAhead(d.v); remedy != howto.None && advice.HowToRejoin(d.v) == howto.None {
		d.add(problem.CodeVersionDrift, nil, remedy, "a partition without quorum is running a higher config_version than the cluster")
	}
}

// justStarted returns the nodes on which corosync may not have had the time to join.
func (d *diagnosis) justStarted() []string {
	return d.namesWhere(func(n *view.Node, s *node.Symptoms) bool {
		return !s.Started.IsZero() && n.Facts.Clock.Sub(s.Started) < view.JoinTime
	})
}

// findVoteRisks finds votes with which one failure causes a split brain, or resets the nodes
// that survive. It is silent about what clusterctl cannot know or the vendor recommends: two_node
// without Pacemaker, two nodes of Proxmox VE without two_node, and auto_tie_breaker beside sbd.
func (d *diagnosis) findVoteRisks() {
	conf := d.conf
	isIgnored := planner.IgnoresTieBreaker(d.v)
	if isIgnored {
		conf.Quorum.AutoTieBreaker = false
	}
	setup := planner.VoterSetup(d.v, conf)
	risk := setup.RiskOf(conf)
	severity := problem.Warning
	switch risk {
	case planner.NoVoteRisk, planner.RiskBothNeeded, planner.RiskHAReset, planner.RiskWinnerNeeded:
		return
	case planner.RiskSplitBrain:
		if !setup.FencingOff {
			return
		}
	case planner.RiskGuestsTwice:
		if slices.ContainsFunc(d.v.ReachedFacts(), func(f *node.Facts) bool { return f.PVE != nil && f.PVE.Watchdog }) { // HA is in use
			severity = problem.Error
		}
	case planner.RiskTwoNodeReset, planner.RiskLastReset:
		severity = problem.Error
	case planner.RiskHalvesReset:
	}
	p := risk.Problem()
	if survivor, missing := planner.LoneSurvivor(d.v, conf); survivor != nil && conf.Quorum.TwoNode {
		p.SetRemedy(planner.WhileAlone(d.v, survivor, missing))
	}
	c := d.add(problem.CodeTwoNode, nil, p.Remedy, "%s", p.Message)
	c.Severity = severity
	if isIgnored {
		c.addEvidence("auto_tie_breaker is set in corosync.conf, but corosync was started without it, and a reload does not enable it")
	}
}

// findNewHostKey finds that quorum depends on one node, which shows another host key than the cluster has for it.
func (d *diagnosis) findNewHostKey() {
	away, _ := d.offlineNodes()
	if !d.v.IsPVE() || len(d.parts) != 1 || d.v.IsQuorate() || len(away) != 1 || d.isHalfDone(away[0]) {
		return
	}
	n := d.v.Node(away[0])
	if own := d.parts[0].Seen[0].Facts.PVE; !n.ShowsOtherHostKey() || own == nil || own.CA == "" {
		return
	}
	p := problem.OfNode(n.Name, n.Err)
	addAgain := howto.If("If "+n.Name+" was reinstalled, restore quorum and add it again", d.expectPresentVotes(), howto.Tool("add", n.Name))
	d.add(p.Code, n, howto.Join(addAgain, p.Remedy.AsAlternative("Otherwise, ")),
		"%s; the cluster has no quorum without this node", p.Message).explaining(problem.CodeHostKey, problem.CodeNotQuorate)
}

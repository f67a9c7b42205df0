package planner

import (
	"context"
	"maps"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// Dial connects to a node, and closes the connection again.
type Dial func(context.Context, node.PlanNode) error

// ReadLostNodes returns what DrainOffline needs. It refuses unless the cluster has quorum, and none of the nodes shows a sign of life.
func ReadLostNodes(ctx context.Context, s ServiceSpec, v *view.View, nodes map[string]node.Node, dial Dial) (*guest.LostNodes, error) {
	names, err := chooseLostNodes(s, v)
	if err != nil {
		return nil, err
	}

	lost, err := guest.ReadLostNodes(ctx, v, nodes, names)
	if err != nil {
		return nil, err
	}
	if err := lost.Probe(ctx, nodes); err != nil {
		return nil, err
	}

	var ps problem.Problems
	for _, n := range lost.Nodes {
		isRemoved := v.Node(n.Name) == nil // so nobody has dialed it yet
		switch {
		case len(n.Answers) > 0:
			refuseLiveNode(&ps, n.Name, "the node responds at "+n.Answers[0])
		case isRemoved && remote.HasAnswered(dial(ctx, node.PlanNode{Name: n.Name, Addresses: loginsOf(v, n)})):
			refuseLiveNode(&ps, n.Name, "the node responds to SSH connections")
		}
	}
	return lost, ps.Err()
}

// chooseLostNodes returns the nodes of a request. They are in the nodelist, or have left guests in /etc/pve.
func chooseLostNodes(s ServiceSpec, v *view.View) ([]string, error) {
	var ps problem.Problems
	if !checkAnswers(&ps, v) {
		return nil, ps
	}
	if !v.IsPVE() {
		ps.Add(problem.CodeBadOption, "", howto.Step("Pacemaker recovers the resources of a failed node by itself, once the node has been fenced"),
			"drain --offline is only supported on Proxmox VE")
		return nil, ps
	}
	if len(s.Nodes) == 0 {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify the node that has failed"), "no node specified")
	}

	names := lists.AppendNew(nil, v.Named(s.Nodes)...)
	for _, name := range names {
		if n := v.Node(name); n != nil {
			checkLost(&ps, v, n)
		} else if v.FindParked(name) != nil || !guest.AnyOn(v, name) {
			advice.RefuseUnknownNode(&ps, v, name)
		}
	}
	for _, name := range s.To {
		if v.FindNode(name) < 0 {
			advice.RefuseUnknownNode(&ps, v, name)
		}
	}
	if ps.Err() == nil {
		checkMembersCanRecover(&ps, v)
	}
	return names, ps.Err()
}

func checkLost(ps *problem.Problems, v *view.View, n *view.Node) {
	switch v.StateOf(n) {
	case view.Member:
		remedy := howto.Step("To migrate the guests of a running node, omit --offline", howto.Tool("drain", n.Name))
		if !n.IsRead() {
			remedy = howto.Join(howto.If("If the node has only just failed, wait for corosync to notice, and run the command again"),
				advice.HowToReach(v, n, howto.None))
		}
		ps.Add(problem.CodeOnline, n.Name, remedy, "the node is a cluster member, so its guests may be running")
	case view.Apart, view.Stopped, view.Unreadable:
		refuseLiveNode(ps, n.Name, "the node has left the quorate partition, but is still up")
	case view.Unreachable:
		if remote.HasAnswered(n.Err) {
			refuseLiveNode(ps, n.Name, "a machine responds at the node's address ("+problem.OfNode(n.Name, n.Err).Message+")")
		}
	}
}

func refuseLiveNode(ps *problem.Problems, name, evidence string) {
	ps.Add(problem.CodeOnline, name,
		howto.Join(howto.Step("Power off the node, and run the command again"),
			howto.Or("Alternatively, find out why the node has left the cluster", howto.Tool("doctor"))),
		"%s, so its guests may be running", evidence)
}

// checkMembersCanRecover requires every member, because any of them may be the only one that still reaches a lost node.
func checkMembersCanRecover(ps *problem.Problems, v *view.View) {
	if !v.IsQuorate() {
		ps.Add(problem.CodeNotQuorate, "", howto.Step("Restore quorum first. To see how, run", howto.Tool("doctor")),
			"cannot recover guests: the cluster is not quorate")
		return
	}

	for _, n := range v.NodesIn(view.Member) {
		if !advice.CheckUsable(n, ps) || n.Facts.PVE == nil {
			continue
		}
		if n.Facts.PVE.CheckPmxcfs(ps, n.Name) && n.Facts.CheckJoined(ps, n.Name) && !n.Facts.PVE.Writable {
			ps.Add(problem.CodePmxcfs, n.Name, howto.Step("Wait a few seconds, and run the command again"), "/etc/pve is read-only")
		}
	}
	if ps.Err() == nil && v.PVEMember() == nil {
		ps.Add(problem.CodePmxcfs, "", howToSeeStatus(), "cannot read /etc/pve on any member")
	}
	if err := ha.Read(v).Err; err != nil {
		ps.Add(problem.CodeHAGuest, "", howto.Step("Check HA on any member", howto.OnAny("ha-manager status")),
			"cannot tell which guests are managed by HA: %v", err)
	}
}

// loginsOf returns the addresses at which clusterctl itself looks for a lost node.
func loginsOf(v *view.View, lost guest.LostNode) []string {
	logins := []string{lost.Name}
	if n := v.Node(lost.Name); n != nil {
		logins = slices.Clone(n.Reach.Addresses)
	}
	return lists.AppendNew(logins, lost.Addresses...)
}

// DrainOffline plans to recover the guests of lost nodes, which stay in the cluster. The steps are:
//
//  1. Check again that the nodes are down.
//  2. Move the configurations. The undo moves them back.
//  3. Remove their replication jobs to the nodes, and the volumes that they leave there. From here on nothing is undone.
//  4. Start the guests.
//  5. Wait for HA to recover its own guests.
func DrainOffline(s ServiceSpec, v *view.View, lost *guest.LostNodes) (*node.Plan, error) {
	var ps problem.Problems
	fates := lost.PlaceGuests(guest.RecoveryOptions{To: s.To, FromReplica: s.FromReplica})
	guest.WarnOfRecovery(&ps, fates, s.NoOutage)
	if err := ps.Err(); err != nil {
		return nil, err
	}
	lost.WarnOfHarm(&ps, fates)

	p := v.NewPlan()
	p.Quorum = v.UnchangedQuorum(v.EffectiveConfig())
	for _, g := range fates {
		p.Recoveries = append(p.Recoveries, g.Recovery)
	}

	if moved := lists.Filter(fates, guest.Recovered.IsMoved); len(moved) > 0 {
		for _, n := range lost.Nodes {
			warnOfLostNode(&ps, v, n, guestsFrom(moved, n.Name))
		}
		warnOfReturnWithQuorum(&ps, v)
		p.Steps = slices.Concat([]node.Step{planDownCheck(v, lost, moved), planGuestMoves(v, moved)},
			planDetachment(v, moved), planGuestStarts(moved), planRelease(v, moved))
	}
	p.Steps = append(p.Steps, planWaitForHA(v, fates)...)
	p.Notes = ps
	if s.FromReplica {
		p.Accept(string(problem.CodeNoReplica))
	}
	return p, nil
}

func guestsFrom(guests []guest.Recovered, name string) []guest.Recovered {
	return lists.Filter(guests, func(g guest.Recovered) bool { return g.From == name })
}

func warnOfLostNode(ps *problem.Problems, v *view.View, lost guest.LostNode, moved []guest.Recovered) {
	if len(moved) == 0 {
		return
	}
	if len(lost.Addresses) == 0 {
		ps.AddNote(problem.Harmless("the node is no member, --offline declares it dead, and the command always asks"),
			problem.CodeNotKnown, lost.Name, howto.Step("Make sure that the node is powered off"),
			"the members cannot check that the node is down, because its addresses are unknown")
	}

	for _, g := range moved {
		warnOfLeftVolumes(ps, v, g)
	}

	replicated := guest.RecoveredIDs(lists.Filter(moved, func(g guest.Recovered) bool { return g.Way == risk.FromReplica }))
	if len(replicated) == 0 {
		return
	}
	remedy := howto.Step("The newer data remains on the disks of the removed node")
	if v.Node(lost.Name) != nil {
		remedy = howto.Join(
			howto.Step("Replication to "+lost.Name+" will be removed, so that nothing overwrites the newer data on its disks"),
			howto.If("When the node is back, save those disks under new names, move the guests back and resume replication",
				howto.Tool("undrain", lost.Name)))
	}
	ps.AddHarm(problem.LostData, problem.CodeNoReplica, replicated, lost.Name, remedy,
		"%s will lose all changes made since the last replication", problem.AndList(replicated))
}

func warnOfLeftVolumes(ps *problem.Problems, v *view.View, g guest.Recovered) {
	if len(g.LeftVolumes) == 0 {
		return
	}
	remedy := howto.None
	if homeID(v, g) != 0 {
		remedy = howto.If("When the node is back, move the guest back and restore them", howto.Tool("undrain", g.From))
	}
	ps.AddNote(problem.Harmless("the volumes stay untouched on the node, and are unreachable already"),
		problem.CodeGuests, g.From, remedy,
		"%s does not need these volumes to start, and will leave them on the node: %s", g.ID, problem.AndList(g.LeftVolumes))
}

// warnOfReturnWithQuorum warns if the absent nodes need nobody else to start guests, as after clusterctl expected.
func warnOfReturnWithQuorum(ps *problem.Problems, v *view.View) {
	absent := view.NamesOf(v.NodesIn(view.Unreachable))
	switch {
	case len(absent) == 0 || !v.QuorumModel().HasQuorumAfterColdStart(absent, false):
	case len(absent) == 1:
		ps.AddHarm(problem.RunsTwice, problem.CodeGuests, absent, absent[0],
			howto.Step("Keep the node powered off until you are sure that it can reach the other nodes"),
			"the node has quorum on its own when it boots, and would start the same guests if it cannot reach the other nodes")
	default:
		ps.AddHarm(problem.RunsTwice, problem.CodeGuests, absent, "",
			howto.Step("Keep all of these nodes powered off. Later, boot one at a time, and wait for it to join"),
			"%s have enough votes for a quorum of their own, and would start the same guests if they cannot reach the other nodes",
			problem.AndList(absent))
	}
}

func planDownCheck(v *view.View, lost *guest.LostNodes, moved []guest.Recovered) node.Step {
	var names []string
	check := node.Act{Nodes: v.WritableMembers()}
	for _, n := range lost.Nodes {
		names = append(names, n.Name)
		check.Ops = append(check.Ops, op.CheckNodeDown(op.LostNode{
			Name: n.Name, Addresses: n.Addresses, Logins: loginsOf(v, n), Guests: guest.RecoveredIDs(guestsFrom(moved, n.Name)),
		}))
	}
	return node.Step{ID: "down", What: "check that there is still no response from " + problem.AndList(names), Class: node.ClassPrepare, Do: check}
}

func planGuestMoves(v *view.View, moved []guest.Recovered) node.Step {
	targets := slices.Sorted(maps.Keys(idsByTarget(moved)))
	move := node.Act{Nodes: targets}
	// Without quorum the guests cannot be moved back, and an open operation would block the commands that restore it.
	revert := node.Act{Nodes: targets, Soft: true}
	for _, g := range moved {
		r := recoveryOf(v, g)
		move.Ops = append(move.Ops, op.RecoverGuest(r).On(g.To))
		revert.Ops = append(revert.Ops, op.RevertRecovery(r).On(g.To))
	}
	return node.Step{
		ID: "recover", What: "move the guests to " + problem.AndList(targets), Class: node.ClassPrepare,
		Do: move, Undo: []node.Act{revert},
		CommitPoint: "the guests have been moved to " + problem.AndList(targets) + ", but may not have been started",
	}
}

func recoveryOf(v *view.View, g guest.Recovered) op.GuestRecovery {
	return op.GuestRecovery{Guest: g.ID, From: g.From, HomeID: homeID(v, g), Starts: g.Starts, Job: g.Job, Datasets: g.Datasets}
}

func planDetachment(v *view.View, moved []guest.Recovered) []node.Step {
	tied := lists.Filter(moved, func(g guest.Recovered) bool { return g.RemovedJob != "" || len(g.LeftVolumes) > 0 })
	if len(tied) == 0 {
		return nil
	}

	detach := node.Act{Nodes: slices.Sorted(maps.Keys(idsByTarget(tied))), Soft: true} // a failure must not keep the guests down
	for _, g := range tied {
		detach.Ops = append(detach.Ops, op.DetachGuest(recoveryOf(v, g), g.RemovedJob, g.LeftVolumes).On(g.To))
	}
	return []node.Step{{
		ID: "detach", Class: node.ClassPrepare, Do: detach,
		What: "set aside the replication jobs and volumes that tie " + text.ShortList(guest.RecoveredIDs(tied)) + " to a failed node",
	}}
}

// homeID returns the id of a guest's lost node, or 0 if that has been removed.
func homeID(v *view.View, g guest.Recovered) node.ID {
	if n := v.Node(g.From); n != nil && n.Conf != nil {
		return n.Conf.ID
	}
	return 0
}

func idsByTarget(guests []guest.Recovered) map[string][]string {
	ids := map[string][]string{}
	for _, g := range guests {
		ids[g.To] = append(ids[g.To], g.ID)
	}
	return ids
}

func planGuestStarts(moved []guest.Recovered) []node.Step {
	ids := idsByTarget(lists.Filter(moved, func(g guest.Recovered) bool { return g.Starts }))
	if len(ids) == 0 {
		return nil
	}

	start := node.Act{Nodes: slices.Sorted(maps.Keys(ids))}
	for _, name := range start.Nodes {
		start.Ops = append(start.Ops, op.RunAllGuests(ids[name]).On(name))
	}
	return []node.Step{{ID: "run", What: "start the guests on " + problem.AndList(start.Nodes), Class: node.ClassPrepare, Do: start}}
}

// planRelease drops the receipts of guests that have no node to return to.
func planRelease(v *view.View, moved []guest.Recovered) []node.Step {
	if !slices.ContainsFunc(moved, func(g guest.Recovered) bool { return homeID(v, g) == 0 }) {
		return nil
	}
	return []node.Step{{
		ID: "release", What: "stop tracking the recovered guests", Class: node.ClassPrepare,
		Do: node.Act{Nodes: []string{moved[0].To}, Ops: []op.Op{op.ForgetHomes([]node.ID{0}, nil)}, Soft: true},
	}}
}

func planWaitForHA(v *view.View, fates []guest.Recovered) []node.Step {
	ids := guest.RecoveredIDs(lists.Filter(fates, func(g guest.Recovered) bool { return g.Way == risk.ByHA && g.Starts }))
	if len(ids) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "ha", What: "wait for HA to recover " + text.ShortList(ids), Class: node.ClassPrepare,
		Do: node.ActOn(v.WritableMembers()[:1], op.AwaitHARecovery(ids)),
	}}
}

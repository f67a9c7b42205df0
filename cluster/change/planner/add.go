package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/change/outofservice"

	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// AddSpec is everything that add, or join, was asked for.
type AddSpec struct {
	Nodes []machine.NodeSpec
	Links []machine.LinkSpec
	Force bool // set the files of another cluster aside
	Wait  bool // wait until pacemaker has joined on the nodes, too

	KeepGuests bool     // the machines bring their guests of Proxmox VE, with their storage and backup jobs
	GuestIDs   []string // with KeepGuests, new ids for guests whose ids are taken: each is "OLD=NEW" or "auto"

	Databases transfer.Databases // of pmxcfs, which the Client reads for Add to compare
}

// Names returns the names that the nodes have to resolve before Add.
func (s AddSpec) Names() []string { return CreateSpec{Nodes: s.Nodes, Links: s.Links}.Names() }

// Add plans that nodes join a running cluster. The facts are those of
// s.Nodes, in that order. The key is the cluster's authkey, or nil if it has
// none. The error, if any, is Problems.
//
// A first reload lists the new nodes without votes. They start and become
// members before a second reload gives them their votes. So quorum never
// depends on a node that is not there. With last_man_standing all votes must be
// equal at all times, so there the nodes are listed with their votes. Either
// way, one reload adds only as many votes as the cluster can take without
// losing quorum (see planVotes).
//
// These are the usual steps for one new node. A rollback undoes them from the last one up:
//
//	step     does                                                its undo
//	stage    the members test a file that lists the node         remove the staged file
//	prepare  the new node gets that file and the key             restore its files and units
//	swap     the members replace their corosync.conf             reload the old file, under a higher version
//	reload   the members load it
//	start    corosync starts on the new node                     stop it
//	         stage, swap and reload again give the node its vote
//
// planListing plans the first five, and undoListing the undo of swap and start. None of them is a commit point.
// testdata/plans.txt shows the plan with all its Ops.
//
// A listed node that was reinstalled keeps its node id and its votes. If its
// addresses are the same, no other node changes.
//
// The nodes also get handover, which is what the members have for Pacemaker and sbd.
func Add(s AddSpec, v *view.View, facts []*node.Facts, key []byte, handover pacemaker.Handover) (*node.Plan, error) {
	checked, notes, err := checkAdd(s, v.WithNodeIDs(), facts, handover)
	if err != nil {
		return nil, err
	}

	return planTwice(func(rollouts int) (*rollout, error) {
		a := checked
		a.key = key
		a.beginPlan(s, notes, rollouts)

		return a.roll, planPhases(
			a.clearMachines,
			a.startReturningNodes,
			a.listNewNodes,
			a.roll.dropTwoNode(),
			a.startCompanions,
		)
	})
}

// beginPlan creates the plan, still without steps, and the rollout.
func (a *adding) beginPlan(s AddSpec, notes problem.Problems, rollouts int) {
	a.plan = a.v.NewPlan()
	a.plan.Notes = slices.Clone(notes)
	a.plan.RecordPreconditions(a.facts...)
	a.plan.Nodes = append(a.plan.Nodes, newNodeTargets(s.Nodes, a.nodes)...)

	a.join.Added = nil // both passes of planTwice share join
	a.join.AddTransfers(a.plan)

	a.roll = newRollout(a.v, a.plan, rollouts)
	a.roll.joining = a.handoverFiles.WithoutOwnSBD(a.facts)

	for _, link := range view.MonitoredLinks(a.v.EffectiveConfig()) {
		if len(a.roll.members) > 1 && !slices.Contains(a.roll.linksAfter, link) {
			a.plan.Notes.AddNote(problem.Harmless("the link was down before, and another one connects the members"),
				problem.CodeLinkDown, "", howto.Step("Check where the link is down", howto.Tool("status")),
				"link %d is down between some members, so clusterctl will not wait for it to come up", link)
		}
	}
}

// newNodeTargets returns how to reach the new nodes: first as the admin named them, then by
// their ring addresses, because an undo from another machine may not be able to resolve the names.
func newNodeTargets(specs []machine.NodeSpec, nodes []corosyncconf.Node) []node.PlanNode {
	targets := machine.Targets(specs)
	for i := range targets {
		targets[i].Addresses = lists.AppendNew(targets[i].Addresses, view.MemberTarget(nodes[i]).Addresses...)
	}
	return targets
}

// adding is the state of Add while it plans.
type adding struct {
	v             *view.View
	plan          *node.Plan
	roll          *rollout
	nodes         []corosyncconf.Node // the entries of the machines in the nodelist
	facts         []*node.Facts
	key           []byte
	join          *view.Joining // what the companions have to know
	handoverFiles pacemaker.HandoverFiles

	returning []*corosyncconf.Node // for each node its entry in the nodelist if the node returns; nil for a new node
	voting    []string             // those of them that are members already; corosync keeps running there

	withoutPings *corosyncconf.File // the configuration planned last, before pingQuickly changed it; nil if it has not

	// The next configuration is tested while the new nodes are still joining, so the wait for them
	// is deferred to the end of that step.
	deferredPostcondition *node.Postcondition
	deferredText          string // describes the wait
	deferredPhase         string // the phase to which it belongs
}

// clearMachines stops what runs on the new nodes, and sets aside their files from another cluster.
func (a *adding) clearMachines() error {
	var running []string
	for i, n := range a.nodes {
		if slices.Contains(a.voting, n.Name) {
			continue
		}

		units := append(companion.Units(a.v), "corosync")
		if slices.ContainsFunc(units, func(unit string) bool { return a.facts[i].Units[unit].Running() }) {
			running = append(running, n.Name)
		}
	}

	a.roll.addSteps(a.handoverFiles.FirstSteps()...)
	a.roll.addSteps(pve.DissolveSteps(a.join)...)
	a.roll.addSteps(planDefaultStop(running)...)
	a.roll.addSteps(companion.BeforeJoin(&a.plan.Notes, a.join)...)
	return nil
}

// startReturningNodes starts the reinstalled nodes whose entries stay as they are.
func (a *adding) startReturningNodes() error {
	a.planReturning(listedAsBefore(a.nodes, a.returning))
	return nil
}

// listNewNodes adds the other nodes to the nodelist, starts them, and gives them their votes.
func (a *adding) listNewNodes() error {
	unchanged := listedAsBefore(a.nodes, a.returning)
	toList := lists.Filter(a.nodes, func(n corosyncconf.Node) bool { return !view.HasNodeID(unchanged, n.ID) })

	// A returning node whose entry changes is removed from the nodelist first.
	if err := a.planUnlisting(lists.Filter(toList, a.isReturning)); err != nil {
		return err
	}
	return a.listInBatches(toList)
}

// listInBatches plans that nodes which are not in the nodelist join, as many at a time as quorum allows.
func (a *adding) listInBatches(toList []corosyncconf.Node) error {
	for rest := toList; len(rest) > 0; {
		equalVotes := view.NeedsEqualVotes(a.v.Conf.Config()) || a.startsWithVote(rest[0])
		size := a.nextBatchSize(rest, equalVotes)
		if err := a.planBatch(rest[:size], equalVotes); err != nil {
			return err
		}
		rest = rest[size:]
	}
	return nil
}

// nextBatchSize returns how many of the nodes join together.
func (a *adding) nextBatchSize(nodes []corosyncconf.Node, equalVotes bool) int {
	switch {
	case a.v.HasDevice(), breaksTiesOfMany(a.roll.conf.Config()):
		return 1
	case equalVotes:
		return max(1, largestBatch(len(nodes), func(count int) bool {
			listed, err := a.roll.edited(func(f *corosyncconf.File) error { return a.addEntries(f, nodes[:count], true) })
			return err == nil && a.roll.keepsQuorumAtOnce(listed)
		}))
	case a.roll.conf.Config().CountVoters() <= 2:
		// two_node lets one of two nodes continue alone only while there are at most two members.
		return 1
	default:
		return len(nodes)
	}
}

// planBatch lists nodes without votes, starts them, and waits until they are members. Then they
// get their votes, in as many reloads as it takes to keep quorum. With equalVotes, they have their
// votes from the start.
func (a *adding) planBatch(nodes []corosyncconf.Node, equalVotes bool) error {
	if err := a.planListing(nodes, equalVotes); err != nil {
		return err
	}
	if equalVotes {
		return nil
	}

	for rest := nodes; hasVotes(rest); {
		count := max(1, largestBatch(min(len(rest), maxVoteBatch), func(count int) bool {
			voting, err := a.withVotes(rest[:count])
			return err == nil && a.roll.keepsQuorumAtOnce(voting) && !a.roll.movesMajority(voting)
		}))
		if err := a.planVotes(rest[:count]); err != nil {
			return err
		}
		rest = rest[count:]
	}
	return nil
}

// planListing lists nodes, gives them the files, starts them, and waits until they are members.
// With equalVotes they have their votes from the start, otherwise none.
func (a *adding) planListing(nodes []corosyncconf.Node, equalVotes bool) error {
	what := fmt.Sprintf("add %s to the nodelist", problem.AndList(view.LabelsOf(nodes)))
	c, err := a.roll.beginEdit(what, func(f *corosyncconf.File) error { return a.addEntries(f, nodes, equalVotes) })
	if err != nil {
		return err
	}

	files := a.filesStep(nodes)
	handover := a.handoverSteps(nodes)
	c.stagePhase = files.Phase

	undoSwap, undoStart := a.undoListing(c, nodes)
	swap := a.roll.swapStep(c)
	swap.Undo = undoSwap

	// The files are copied after the members have tested the new configuration and recorded its version.
	a.roll.addSteps(a.roll.stageStep(c), files)
	a.roll.addSteps(handover...)
	a.roll.addSteps(swap)
	a.roll.addSteps(a.roll.reloadSteps(c, reloadTitle(what))...)

	votesFollow := !equalVotes && hasVotes(nodes)
	a.planStart(nodes, undoStart, votesFollow)
	return nil
}

// addEntries adds nodes to the nodelist of f: with their votes if equalVotes is set, otherwise with none.
func (a *adding) addEntries(f *corosyncconf.File, nodes []corosyncconf.Node, equalVotes bool) error {
	for _, n := range nodes {
		if !equalVotes {
			n.Votes = 0
		}
		if old := findEntry(a.returning, n.ID); old != nil && old.Name == "" && n.Name == n.Addrs[0] {
			n.Name = "" // it only stands for the address
		}
		if err := view.AddToNodelist(f, n); err != nil {
			return err
		}
	}

	if equalVotes {
		return a.settleVotes(f, nodes, a.roll.conf.Config())
	}
	if hasVotes(nodes) {
		return a.pingQuickly(f)
	}
	return nil
}

// planStart plans that nodes which have the files start and become members. votesFollow is set
// if planVotes comes next.
func (a *adding) planStart(nodes []corosyncconf.Node, undo []node.Act, votesFollow bool) {
	names := view.LabelsOf(nodes)
	for _, n := range nodes {
		member := node.Member{Name: n.Label(), ID: n.ID}
		a.roll.nodes = append(slices.Clone(a.roll.nodes), member.Name)
		a.roll.members = append(slices.Clone(a.roll.members), member)
		a.join.Added = append(a.join.Added, member)
	}

	companions := companion.JoinCluster(a.join, names, fmt.Sprint(a.roll.count), a.plan.ConfFile(a.roll.conf))
	what := "start corosync on " + problem.AndList(names)
	start := node.Step{
		ID: a.roll.stepID("start"), What: what, Class: node.ClassStart, Phase: what,
		// corosync already searches for the other nodes while systemd enables the unit.
		Do:   node.ActOn(names, op.StartUnit("corosync"), a.join.BootOp("corosync")),
		Undo: undo,
	}
	if a.join.IsUnparking {
		start.Do.Ops = start.Do.Ops[:1] // what starts at boot has not changed
		companions = append(companions, a.expectInPacemaker(nodes)...)
	}

	// The next change can do the waiting, unless a companion needs the membership first.
	joined := a.roll.confIsLoaded(a.roll.conf)
	a.deferQuorumToDevice(joined, companions)
	joinedText := fmt.Sprintf("wait for %s to join", problem.AndList(names))
	if votesFollow && len(companions) == 0 {
		a.deferredPostcondition = joined
		a.deferredText = joinedText
		a.deferredPhase = start.Phase
	} else {
		start.Do.Postcondition = joined
		start.What = fmt.Sprintf("start corosync and wait for %s to join", problem.AndList(names))
	}

	a.roll.addSteps(start)
	a.roll.addSteps(companions...)
}

// startCompanions plans that the companions start on the new nodes, now and at boot, as on the members.
func (a *adding) startCompanions() error {
	a.roll.addSteps(companion.AfterJoin(&a.plan.Notes, a.join)...)
	a.plan.Steps = transfer.ThenArrive(a.join, a.plan.Steps)
	if a.v.HasDevice() && slices.Contains(a.join.OffAtBoot, companion.QdeviceUnit) {
		warnOfDisabledDevice(&a.plan.Notes, node.MemberNames(a.join.Added))
	}
	if len(pacemaker.NewNodesToStart(a.join)) == 0 {
		a.planIdlePacemaker()
	}
	return nil
}

// deferQuorumToDevice moves the wait for quorum to the step that starts corosync-qdevice, if the new nodes need its votes.
func (a *adding) deferQuorumToDevice(joined *node.Postcondition, companions []node.Step) {
	i := slices.IndexFunc(companions, func(s node.Step) bool { return s.Do.Postcondition != nil && s.Do.Postcondition.Device })
	if i >= 0 && joined.Quorate && view.NeedsDeviceVotes(a.roll.conf.Config(), joined.Members) {
		voted := companions[i].Do.Postcondition
		voted.Members, voted.Quorate = joined.Members, true
		joined.Quorate = false
	}
}

// handoverSteps returns the steps that give nodes what Pacemaker and sbd need. They follow filesStep.
// Parked nodes have all that, and only have to be allowed to start.
func (a *adding) handoverSteps(nodes []corosyncconf.Node) []node.Step {
	if a.join.IsUnparking {
		return []node.Step{outofservice.ReleaseCorosyncStep(a.join.All, a.roll.stepID("release"), view.LabelsOf(nodes))}
	}
	return a.handoverFiles.Steps(a.plan, a.roll.stepID("handover"), view.LabelsOf(nodes))
}

// filesStep returns the step that gives nodes the key and the configuration. Its undo restores both files.
// corosync then runs, and starts at boot, only if it did so before.
func (a *adding) filesStep(nodes []corosyncconf.Node) node.Step {
	conf := a.plan.ConfFile(a.roll.conf)
	if a.roll.count == 0 { // the members keep their file
		conf = a.plan.ConfFile(fileOnDisk(a.v))
	}
	names := view.LabelsOf(nodes)
	withoutDatabase := lists.Filter(names, func(name string) bool { return !pve.HasOldDatabase(a.join, name) })
	undo := slices.Concat(
		ha.StopFirstOps(a.join, names), // a node that restarts meanwhile starts corosync on its own
		pacemaker.DropReceivedCIB(a.join, names),
		[]op.Op{op.RestoreFile(node.KeyPath), op.RestoreFile(node.ConfPath), op.ResetUnit("corosync")},
	)
	step := node.Step{ID: a.roll.stepID("prepare"),
		What: "copy the cluster configuration to " + problem.AndList(names) + " and validate it", Class: node.ClassPrepare,
		Do:    node.Act{Nodes: names},
		Undo:  append([]node.Act{node.ActOn(names, undo...)}, ha.RestartActs(a.join, withoutDatabase)...),
		Phase: "copy the cluster configuration to " + problem.AndList(names),
	}
	if a.key != nil {
		step.Do.Ops = append(step.Do.Ops, a.plan.KeyFile(a.key).Put())
	} else { // a key on the node belongs to another cluster
		step.Do.Ops = append(step.Do.Ops, op.MoveAside(node.KeyPath))
	}

	step.Do.Ops = append(step.Do.Ops, conf.Stage(""), conf.Swap(""))
	return step
}

// undoListing returns the undo of the swap that lists nodes, and the undo of their start. A rollback runs the
// second one first. Usually it stops the nodes, then unlists them, and then makes Pacemaker forget them.
func (a *adding) undoListing(c confChange, nodes []corosyncconf.Node) (undoSwap, undoStart []node.Act) {
	stop := a.stopActs(nodes)
	forget := a.forgetActs(nodes)

	quorum := a.v.Conf.Config().Quorum
	// With ffsplit and an odd number of nodes, a member that fails would take quorum with it once the new node has stopped.
	if quorum.Device != nil && quorum.Device.Algorithm != "lms" && len(c.conf.Config().Nodes)%2 == 1 {
		return slices.Concat(a.unlistWhileRunning(c, nodes), stop, forget), nil
	}
	if quorum.Device == nil && quorum.LastManStanding {
		stop = a.guardedStop(nodes, stop)
	}

	unlist := a.roll.undoSwap(c) // the members install and reload the old file, under a higher version
	return slices.Concat(unlist, forget), stop
}

// stopActs returns the acts that undo the start of nodes that are not members yet. They wait until the
// nodes have left: a rollback must not unlist a member.
func (a *adding) stopActs(nodes []corosyncconf.Node) []node.Act {
	names := view.LabelsOf(nodes)
	gone := a.roll.confIsLoaded(a.roll.conf)
	gone.Version = 0
	gone.Gone = idsOf(nodes)
	return []node.Act{{Nodes: names, Ops: append(ha.StopFirstOps(a.join, names), outofservice.StopUnitsOps(a.v)...), Postcondition: gone}}
}

// guardedStop returns stop for nodes that have votes, as with last_man_standing. The rollback starts
// members that have stopped, and waits while quorum needs the votes of the new nodes. Lowering the
// expected votes instead could give quorum to both sides of a split.
func (a *adding) guardedStop(nodes []corosyncconf.Node, stop []node.Act) []node.Act {
	acts := []node.Act{node.ActOn(node.MemberNames(a.roll.before), op.StartUnit("corosync"))}
	for _, act := range stop {
		act.Leave = idsOf(nodes)
		acts = append(acts, act)
	}
	return acts
}

// unlistWhileRunning returns the acts that unlist new nodes before they are stopped. Until they are
// unlisted, a single member that is left may need their votes. After the reload, the members and
// the new nodes are separate partitions. But the members may still expect the votes of the new
// nodes, until an operation corrects that.
func (a *adding) unlistWhileRunning(c confChange, nodes []corosyncconf.Node) []node.Act {
	c.reloadBack.Postcondition.Gone = idsOf(nodes)
	if !a.v.HasDeviceVotes() && view.NeedsDeviceVotes(c.conf.Config(), a.roll.members) {
		c.reloadBack.Postcondition.Quorate = false // it returns with the next act
		a.plan.Notes.AddHarm(problem.Outage, problem.CodeQuorum, c.stayed, "",
			howto.Step("To find out why it is not voting, run", howto.Tool("qdevice", "status")),
			"a rollback would cause a brief loss of quorum, because the quorum device is not voting on all members")
	}
	// Reload from the last member. That delays the exchange of expected votes until the new nodes have left.
	slices.Reverse(c.reloadBack.Nodes)

	expect := op.TryExpectVotes(a.v.Conf.Config().ExpectedVotes())
	c.undoAfterReload = []node.Act{{Nodes: node.MemberNames(a.roll.before), One: true, Ops: []op.Op{expect}}}
	return a.roll.undoSwap(c)
}

// forgetActs returns the acts that make Pacemaker forget the nodes, except for those that it knew before.
func (a *adding) forgetActs(nodes []corosyncconf.Node) []node.Act {
	newNodes := lists.Filter(nodes, func(n corosyncconf.Node) bool { return !a.isReturning(n) })
	if len(newNodes) == 0 {
		return nil
	}

	var acts []node.Act
	for _, step := range pacemaker.Forget(a.v, newNodes) {
		acts = append(acts, step.Do)
	}
	return acts
}

func idsOf(nodes []corosyncconf.Node) []node.ID {
	return lists.Map(nodes, func(n corosyncconf.Node) node.ID { return n.ID })
}

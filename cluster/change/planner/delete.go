package planner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// DeleteSpec is what delnode was asked for.
type DeleteSpec struct {
	Nodes   []string // names or node ids
	Offline bool     // the nodes are dead, and nothing waits for them
	Force   bool     // accept the harms of risk.Leave.Overrides
	Purge   bool     // remove what /etc/pve of Proxmox VE has of the nodes, except guests
	NewKey  []byte   // the authkey that the remaining nodes change to in the end; nil: Client.Delete makes one
	KeepKey bool     // Client.Delete leaves the remaining nodes their key, as the planner does without a NewKey

	NoOutage bool // refuse if a resource or guest would stay down

	// MayRiskQuorum makes a lack or loss of quorum, and a second one, harms instead of refusals. Force implies it. It is for
	// a removal that the admin has typed: remedies and apply must not propose such a plan.
	MayRiskQuorum bool
}

func (s DeleteSpec) mayRiskQuorum() bool { return s.MayRiskQuorum || s.Force }

// stopOf returns the stop of those of the leaving nodes that answer.
func (s DeleteSpec) stopOf(leaving []*view.Node) risk.Stop {
	reached := lists.Filter(leaving, func(n *view.Node) bool { return n.Facts != nil })
	return risk.Stop{
		Purpose: risk.Leave,
		Nodes:   view.NamesOf(reached),
		Options: risk.Options{NoOutage: s.NoOutage, Force: s.Force},
	}
}

// Delete plans that nodes leave a running cluster. The error, if any, is
// Problems.
//
// A first reload takes the votes of the nodes. Then they are stopped and locked
// out, and a second reload takes them off the list. So quorum never depends on
// a node that is leaving. Nodes that run no corosync are taken off the list at
// once, by the first reload.
//
// With last_man_standing all votes must be equal at all times. There the nodes
// keep their votes until they are off the list. Only as many leave at a time as
// the remaining votes allow.
//
// If any step follows the removal, that is a commit point: a later failure
// leaves the nodes out. An earlier one brings them back.
func Delete(s DeleteSpec, v *view.View) (*node.Plan, error) { return planRemoval(s, v, false) }

// planRemoval is Delete. If separates is set, the nodes' cluster state is set aside too.
// A refusal that advises adding or omitting --offline also lists what would be refused then.
func planRemoval(s DeleteSpec, v *view.View, separates bool) (*node.Plan, error) {
	v = v.WithNodeIDs()
	p, err := planRemovalAsAsked(s, v, separates)
	refusals, isRefused := errors.AsType[problem.Problems](err)
	if !isRefused || separates || !hasWrongOfflineFlag(s, v) {
		return p, err
	}

	s.Offline, s.MayRiskQuorum = !s.Offline, false
	_, err = planRemovalAsAsked(s, v, separates)
	for _, next := range problem.ProblemsOf(err).Errors() {
		if !slices.ContainsFunc(refusals, func(p problem.Problem) bool { return p.Code == next.Code && p.Node == next.Node }) {
			refusals = append(refusals, next)
		}
	}
	return nil, refusals
}

func planRemovalAsAsked(s DeleteSpec, v *view.View, separates bool) (*node.Plan, error) {
	former := pve.FormerNodes(v, s.Nodes)
	onlyPurges := s.Purge && !separates && len(former) > 0
	if onlyPurges {
		return planPurge(former, s, v)
	}

	leaving, notes, err := checkRemoval(s, v)
	if err != nil {
		return nil, err
	}

	var sides pve.Sides
	var remains *pve.Leftovers
	if separates {
		sides = pve.SidesOfSeparation(v, leaving[0])
		remains = warnOfSeparation(&notes, s, v, leaving[0], sides)
	} else {
		sides = pve.SidesOfRemoval(v, leaving)
		remains = warnOfRemoval(&notes, s, v, leaving, sides)
	}

	plan := func(ignoresQuorum bool) (*node.Plan, error) {
		return planTwice(func(rollouts int) (*rollout, error) {
			p := v.NewPlan()
			p.Notes = slices.Clone(notes)
			p.Stops = []risk.Stop{s.stopOf(leaving)}

			d := newDeleting(s, v, p, leaving, rollouts)
			d.roll.force = ignoresQuorum
			d.separates = separates
			d.sides = sides
			d.remains = remains

			return d.roll, planPhases(
				d.moveWorkAway,
				d.leaveCsync2,
				d.removeStoppedNodes,
				d.removeRunningNodes,
				d.roll.unpinVotes,
				d.roll.dropTwoNode(d.withKeyNote),
				d.cleanUp,
				d.changeKey,
			)
		})
	}

	p, err := plan(notes.HasCode(problem.CodeNotQuorate, ""))
	if refusals := problem.ProblemsOf(err).Errors(); s.mayRiskQuorum() && slices.ContainsFunc(refusals, isQuorumLoss) {
		if p, err = plan(true); err == nil {
			err = addQuorumLoss(v, p, stayingMembers(v, leaving), lists.Filter(refusals, isQuorumLoss))
		}
		if err != nil {
			return nil, append(refusals, lists.Without(problem.ProblemsOf(err).Errors(), refusals)...)
		}
	}
	if err != nil {
		return nil, err
	}

	p.Accept()
	return p, nil
}

func isQuorumLoss(p problem.Problem) bool { return p.Code == problem.CodeQuorum }

// addQuorumLoss adds the refusals for a loss of quorum to a plan that ignores them, as harms. It returns an error instead
// if a node that stays would be fenced or reset.
func addQuorumLoss(v *view.View, p *node.Plan, staying []*view.Node, refusals problem.Problems) error {
	var resets problem.Problems
	if v.IsQuorate() && quorumcheck.RunsOutOfVotes(p) {
		verdict.CheckQuorumLoss(&resets, staying)
	}
	for _, r := range refusals {
		p.Notes.AddHarm(problem.Outage, problem.CodeQuorum, view.NamesOf(staying), r.Node, r.Remedy, "%s", r.Message)
	}
	return resets.Err()
}

// planPurge plans to delete the data of nodes that left earlier from /etc/pve.
func planPurge(left []string, s DeleteSpec, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	CheckReadyForChange(v, &ps, false)
	if len(left) < len(s.Nodes) {
		ps.Add(problem.CodeBadOption, "", howto.Step("Run delnode separately for current nodes and for nodes that were already removed"),
			"cannot purge former nodes (%s) and remove other nodes in the same command", problem.AndList(left))
	}

	remains := pve.FindLeftovers(v, left)
	remains.WarnOfRemains(&ps, true)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	p := v.NewPlan()
	p.Notes = ps
	p.Quorum = v.UnchangedQuorum(v.Conf.Config())
	p.Steps = remains.PlanLatePurge(p)
	return p, nil
}

// deleting is the state of Delete while it plans.
type deleting struct {
	spec  DeleteSpec
	v     *view.View
	plan  *node.Plan
	roll  *rollout
	down  []*view.Node // leaving nodes that run no corosync, or do not answer
	alive []*view.Node // leaving nodes that run corosync

	key       keyAfterRemoval
	separates bool // the state of corosync and its companions is set aside too
	sides     pve.Sides
	remains   *pve.Leftovers
	parking   *parking // nil: the nodes leave for good
}

// leaving returns all nodes that leave.
func (d *deleting) leaving() []*view.Node { return slices.Concat(d.down, d.alive) }

func newDeleting(s DeleteSpec, v *view.View, p *node.Plan, leaving []*view.Node, rollouts int) *deleting {
	d := &deleting{spec: s, v: v, plan: p, roll: newRollout(v, p, rollouts)}
	for _, n := range leaving {
		if view.IsActive(n) {
			d.alive = append(d.alive, n)
		} else {
			d.down = append(d.down, n)
		}
	}

	// A leaving node that does not run corosync needs no new file.
	d.roll.leaveOut(func(name string) bool { return view.IsAmong(d.down, name) })
	d.roll.leaving = view.NamesOf(leaving)
	if s.NewKey != nil {
		d.key = checkRekey(v, &p.Notes, d.leaving())
	}
	return d
}

// moveWorkAway stops HA and Pacemaker on the leaving nodes before anything else changes.
// If that gets one of them fenced, there is nothing to roll back.
func (d *deleting) moveWorkAway() error {
	steps := outofservice.For(d.v, outofservice.Request{Stop: d.spec.stopOf(d.leaving()), ID: "leaving"})
	d.roll.addSteps(slices.Concat(steps.Tasks, steps.StopHA, steps.StopPacemaker)...)
	return nil
}

// removeStoppedNodes comes before the running nodes leave, because it lowers the expected votes.
func (d *deleting) removeStoppedNodes() error {
	if len(d.down) == 0 {
		return nil
	}
	d.lockOut(lists.Filter(d.down, func(n *view.Node) bool { return n.Facts != nil }))
	return d.planUnlistingOfDown()
}

// removeRunningNodes removes the nodes that run corosync, normally all at once.
func (d *deleting) removeRunningNodes() error {
	staying := lists.Filter(d.roll.members, func(m node.Member) bool { return !view.IsAmong(d.alive, m.Name) })
	final := d.roll.tallyWith(d.finalConf(), staying)
	losesQuorum := d.v.IsQuorate() && !final.Quorate
	if losesQuorum && !d.roll.force {
		return d.refuseForQuorum(final)
	}

	for rest := d.alive; len(rest) > 0; {
		size, err := d.nextBatchSize(rest)
		if err != nil {
			return err
		}

		isLast := size == len(rest)
		if err := d.planBatch(rest[:size], isLast); err != nil {
			return err
		}
		rest = rest[size:]
	}
	return nil
}

// nextBatchSize returns how many of the nodes leave together.
//
// If only one or two voters remain, one of the nodes leaves after the others.
// two_node keeps the remaining voters quorate only while there are at most
// two members. With two voters and three other nodes that are leaving, a voter
// that dies would take quorum with it.
func (d *deleting) nextBatchSize(nodes []*view.Node) (int, error) {
	size := len(nodes)
	if size > 1 && d.finalConf().CountVoters() <= 2 {
		size--
	}
	if d.v.HasDevice() || breaksTiesOfMany(d.roll.conf.Config()) {
		size = 1
	}
	if !view.NeedsEqualVotes(d.v.Conf.Config()) {
		return size, nil
	}

	// The nodes stop while they still have their votes.
	size = largestBatch(size, func(count int) bool { return d.roll.tallyWithout(view.IDsOf(nodes[:count])...).Quorate })
	switch {
	case size > 0:
		return size, nil
	case d.roll.force:
		return len(nodes), nil
	default:
		return 0, d.refuseForQuorum(d.roll.tallyWithout(nodes[0].Conf.ID))
	}
}

// cleanUp makes Pacemaker forget the nodes, takes away their access and secrets, drops their receipts, and purges them from /etc/pve.
// A commit point precedes these steps and a change of the key, because a node that was brought back
// after them would lack its attributes in Pacemaker.
func (d *deleting) cleanUp() error {
	var gone []corosyncconf.Node
	for _, n := range d.leaving() {
		gone = append(gone, *n.Conf)
	}

	steps := pacemaker.ForgetRemoved(d.v, gone)
	isQuorate := len(d.roll.members) > 0 && d.roll.plannedTally().Quorate
	steps = append(steps, pve.PlanRevocation(d.v, d.plan, view.NamesOf(d.leaving()), isQuorate)...)
	if isQuorate {
		steps = append(steps, guest.ForgetReceipts(d.v, d.leaving(), d.roll.members[0].Name)...)
	}
	steps = slices.Concat(steps, d.sides.ClusterSteps(), d.sides.EndReplicationSteps(d.plan),
		d.sides.SecretsSteps(), pacemaker.SecretsSteps(d.leaving()))
	if d.spec.Purge {
		steps = append(steps, d.remains.PlanPurgeStep(d.plan)...)
	}

	if d.key.isRekeyable || len(steps) > 0 {
		d.roll.addCommitPoint(d.commitText())
	}

	d.roll.addSteps(steps...)
	return nil
}

// changeKey gives the remaining nodes a new authkey, which the removed nodes do not know. It would lock out the nodes that
// are offline, which only key rotate does.
func (d *deleting) changeKey() error {
	if !d.key.changes {
		return nil
	}

	absent := view.NamesOf(d.roll.absentNodes())
	if len(absent) == 0 {
		return d.roll.planRekey(d.spec.NewKey)
	}
	d.plan.Notes.AddUndone(problem.CodeKeyOwed, "", howto.Step("Rotate the authkey once all nodes are reachable", howto.Tool("key", "rotate")),
		"the authkey known to %s will not be rotated, because %s %s unreachable",
		problem.AndList(d.roll.leaving), problem.AndList(absent), text.SingularOrPlural(len(absent), "is", "are"))
	return nil
}

// commitText describes the commit point that is reached once the nodes have left.
func (d *deleting) commitText() string {
	leaving := view.NamesOf(d.leaving())
	format := text.SingularOrPlural(len(leaving), "%s is no longer in the cluster", "%s are no longer in the cluster")
	if d.parking != nil {
		format = text.SingularOrPlural(len(leaving), "%s is parked", "%s are parked")
	}
	return fmt.Sprintf(format, problem.AndList(leaving))
}

// finalConf returns the configuration as it will be once all nodes have left.
func (d *deleting) finalConf() corosyncconf.Config {
	conf := d.roll.conf.Config()
	conf.Nodes = lists.Filter(conf.Nodes, func(n corosyncconf.Node) bool { return !view.IsAmong(d.alive, n.Label()) })
	if conf.Quorum.ExpectedVotes > 0 {
		for _, n := range d.alive {
			conf.Quorum.ExpectedVotes -= n.Conf.Votes
		}
	}
	keepsTwoNode := len(conf.Nodes) <= 2 && conf.Quorum.TwoNode && !d.roll.dropsTwoNode(d.roll.conf.Config())
	conf.Quorum.TwoNode = keepsTwoNode || voteChange(d.alive) < 0 && d.roll.setupAfter(conf).wantsTwoNode(conf)
	return conf
}

// planBatch plans that nodes which run corosync leave together. isLast is set if no others follow.
func (d *deleting) planBatch(nodes []*view.Node, isLast bool) error {
	if !view.NeedsEqualVotes(d.v.Conf.Config()) {
		if err := d.takeVotes(nodes); err != nil {
			return err
		}
	}

	membersBefore := slices.Clone(d.roll.members)
	d.roll.leaveOut(func(name string) bool { return view.IsAmong(nodes, name) })
	d.planStop(nodes, membersBefore)
	d.lockOut(nodes)
	c, err := d.beginUnlisting(nodes)
	if err != nil {
		return err
	}
	if isLast {
		c = d.withKeyNote(c)
	}

	// The rollback starts the stopped nodes again. Their file must not be behind the one that
	// the others run by then.
	if len(d.roll.members) > 0 {
		c.undoLast = []node.Act{node.ActOn(view.NamesOf(nodes), c.back.Put())}
	}

	d.roll.planChange(c)
	return nil
}

// withKeyNote makes the last change of a removal record that the nodes still know the key, before
// the commit point. It is not the last change if two_node has to go after it.
func (d *deleting) withKeyNote(c confChange) confChange {
	if d.key.isPending && !d.roll.dropsTwoNode(c.conf.Config()) {
		key := cmp.Or(view.MarkOfOtherKey(d.v.Conf), d.roll.keyHash())
		c.stageOps = []op.Op{op.NoteOldKey(key, view.NamesOf(d.leaving()))}
		c.stageUndo = []op.Op{op.RestoreFile(node.OwedPath)}
	}
	return c
}

// planUnlistingOfDown plans that the nodes which are down are taken off the list.
//
// One of two nodes may have quorum only by auto_tie_breaker, which the reload suspends. So it
// expects fewer votes first. And it could not return to the old file, so an undo finishes the removal.
func (d *deleting) planUnlistingOfDown() error {
	r := d.roll
	conf := d.roll.conf.Config()
	t := r.plannedTally()
	needsTieBreaker := conf.Quorum.AutoTieBreaker && len(conf.Nodes) == 2 && r.quorate && !votequorum.HasEnoughVotes(t)
	if needsTieBreaker {
		r.planExpected(t.Expected, t.Votes)
		r.commitPoint = d.commitText()
	}

	c, err := d.beginUnlisting(d.down)
	if err != nil {
		return err
	}
	if len(d.alive) == 0 {
		c = d.withKeyNote(c)
	}

	r.planChange(c)
	if needsTieBreaker {
		r.addCommitPoint(d.commitText())
		r.commitPoint = ""
	}
	return nil
}

// beginUnlisting begins the change that unlists nodes, and records them if they are parked.
func (d *deleting) beginUnlisting(nodes []*view.Node) (confChange, error) {
	if d.parking == nil {
		return d.roll.beginUnlisting(nodes)
	}
	what := fmt.Sprintf("mark %s as parked", problem.AndList(view.NamesOf(nodes)))
	return d.roll.beginEdit(what, func(f *corosyncconf.File) error {
		return errors.Join(d.roll.unlist(f, nodes), d.parking.record(f, nodes))
	})
}

// beginUnlisting begins the change that unlists nodes.
func (r *rollout) beginUnlisting(nodes []*view.Node) (confChange, error) {
	what := fmt.Sprintf("remove %s from the nodelist", problem.AndList(view.NamesOf(nodes)))
	return r.beginEdit(what, func(f *corosyncconf.File) error { return r.unlist(f, nodes) })
}

// unlist takes nodes off the nodelist, or off the list of parked nodes. If they still had
// votes, the expected votes are lowered too. two_node is set or removed as the
// remaining voters need it.
func (r *rollout) unlist(f *corosyncconf.File, nodes []*view.Node) error {
	var voting []*view.Node
	for _, n := range nodes {
		if wasParked := n.Conf.Index < 0; wasParked {
			view.DropParked(f, n.Name)
			continue
		}

		stillVotes := func(c corosyncconf.Node) bool { return c.ID == n.Conf.ID && c.Votes > 0 }
		if slices.ContainsFunc(f.Config().Nodes, stillVotes) {
			voting = append(voting, n)
		}
		if err := f.RemoveNode(n.Conf.ID); err != nil {
			return err
		}
	}

	if err := errors.Join(addExpectedVotes(f, voteChange(voting)), keepDeviceVote(f)); err != nil {
		return err
	}

	var err error
	now := f.Config()
	switch n := now.CountVoters(); {
	case n == 2 && r.view.Conf.Config().CountVoters() > 2:
		err = r.setTwoNodeIfWanted(f)
	case n != 2 && now.Quorum.TwoNode:
		err = f.SetTwoNode(false)
	}
	if err != nil {
		return err
	}
	return r.outlastStaleEntries(f, len(nodes))
}

// keepDeviceVote gives an lms device one vote beside a single node. By default it would have none, and the node would lose
// quorum during the reload. The next add removes the setting.
func keepDeviceVote(f *corosyncconf.File) error {
	conf := f.Config()
	if !isLMSBesideOneNode(conf) || conf.DeviceVotes() > 0 {
		return nil
	}
	return setPath(f, "1", "quorum.device.votes")
}

func isLMSBesideOneNode(conf corosyncconf.Config) bool {
	return len(conf.Nodes) == 1 && conf.Quorum.Device != nil && conf.Quorum.Device.Algorithm == "lms"
}

func hasID(nodes []*view.Node, id node.ID) bool {
	return slices.ContainsFunc(nodes, func(n *view.Node) bool { return n.Conf.ID == id })
}

// planStop stops nodes, and waits until the remaining members have seen them leave.
func (d *deleting) planStop(nodes []*view.Node, membersBefore []node.Member) {
	gone := d.roll.membersAreTogether()
	gone.Gone = view.IDsOf(nodes)

	returned := *gone
	returned.Members = membersBefore
	returned.Gone = nil

	left := d.roll.tallyWithout(gone.Gone...)
	view.NoteLowest(d.plan, left)
	if d.roll.force && !left.Quorate {
		gone.Quorate = false
	}

	request := outofservice.Request{Stop: d.spec.stopOf(nodes), ID: fmt.Sprint(d.roll.count)}
	if d.parking != nil {
		request = d.parking.request(request.ID, nodes)
	}

	request.Gone = gone
	request.Undone = &returned

	// With last_man_standing the nodes keep their votes until they are off the nodelist.
	isVoting := func(n corosyncconf.Node) bool { return n.Votes > 0 && slices.Contains(gone.Gone, n.ID) }
	request.KeepsVotes = !d.roll.force && slices.ContainsFunc(d.roll.conf.Config().Nodes, isVoting)

	steps := outofservice.For(d.v, request)
	d.roll.addSteps(slices.Concat(steps.LateTasks, steps.StopCorosync)...)
}

// lockOut plans that the nodes cannot return on their own. Nothing is started
// at boot, and the configuration and the key are set aside.
func (d *deleting) lockOut(nodes []*view.Node) {
	if len(nodes) == 0 || d.parking != nil {
		return
	}

	format := "rename corosync.conf and the authkey to .bak on %s"
	var moveState, restoreState []op.Op
	var paths []string
	switch {
	case d.separates:
		format = "rename corosync.conf, the authkey and the cluster state files to .bak on %s"
		paths = statePaths(nodes[0])
	case slices.ContainsFunc(nodes, func(n *view.Node) bool { return n.Facts.CIB }): // pcs refuses to add a machine that has one
		format = "rename corosync.conf, the authkey and the CIB to .bak on %s"
		paths = []string{node.CIBPath}
	}
	for _, path := range paths {
		moveState = append(moveState, op.MoveAside(path))
		restoreState = append(restoreState, op.RestoreFile(path))
	}

	names := view.NamesOf(nodes)
	step := node.Step{
		ID:    d.roll.stepID("aside"),
		What:  fmt.Sprintf(format, problem.AndList(names)),
		Class: node.ClassSwitch,
		Do:    node.ActOn(names, append(lockOutOps(d.v), moveState...)...),
	}
	if d.v.IsPVE() {
		step.What = fmt.Sprintf("disable HA and "+format, problem.AndList(names))
	}

	for _, n := range nodes {
		undo := append(undoLockOutOps(d.v, d.restoreConfOp(n)), restoreState...)

		if guest.AnyWantedBack(n) { // it would claim them if it joined again
			step.Do.Ops = append(step.Do.Ops, op.MoveAside(op.DisplacedPath).On(n.Name))
			undo = append(undo, op.RestoreFile(op.DisplacedPath))
		}
		if n.Facts.IsParked {
			step.Do.Ops = append(step.Do.Ops, op.ReleaseAllUnits().On(n.Name))
			undo = append([]op.Op{outofservice.HoldOp(d.v, []string{n.Name})}, undo...)
		}

		step.Undo = append(step.Undo, node.ActOn([]string{n.Name}, undo...))
	}
	d.roll.addSteps(step)
	id := standaloneStepID
	if !d.separates { // several batches may leave
		id = d.roll.stepID(id)
	}
	d.roll.addSteps(d.sides.StandaloneSteps(id, names)...)
}

// restoreConfOp returns the Op that gives a locked-out node a corosync.conf again. A node that ran
// corosync gets the file of the last rollout. Any other node gets its own file back.
func (d *deleting) restoreConfOp(n *view.Node) op.Op {
	if !view.IsActive(n) {
		return op.RestoreFile(node.ConfPath)
	}

	absent := op.File{Path: node.ConfPath, Hash: node.Absent}
	return absent.TakeBack(d.plan.ConfFile(d.roll.conf).Hash)
}

package planner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"clusterctl/cluster/internal/assess/verdict"
	"clusterctl/cluster/internal/change/outofservice"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/risk"
	"clusterctl/internal/text"
)

// DeleteSpec is what delnode was asked for.
type DeleteSpec struct {
	Nodes   []string // names or node ids
	Offline bool     // the nodes are dead, and nothing waits for them
	Force   bool     // even if the remaining nodes have no quorum, or will lose it, or a promoted resource has no successor
	Purge   bool     // remove what /etc/pve of Proxmox VE has of the nodes, except guests
	NewKey  []byte   // the authkey that the remaining nodes change to in the end; nil: Client.Delete makes one
	KeepKey bool     // Client.Delete leaves the remaining nodes their key, as the planner does without a NewKey

	NoOutage bool // refuse if a resource or guest would stay down
}

// stopOf returns the stop of those of the leaving nodes that answer.
func (s DeleteSpec) stopOf(leaving []*view.Node) risk.Stop {
	reached := lists.Filter(leaving, func(n *view.Node) bool { return n.Facts != nil })
	return risk.Stop{Purpose: risk.Leave, Nodes: view.NamesOf(reached), Options: risk.Options{NoOutage: s.NoOutage, Force: s.Force}}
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

// planRemoval is Delete. If separates is set, the nodes' state of the cluster is set aside too.
func planRemoval(s DeleteSpec, v *view.View, separates bool) (*node.Plan, error) {
	var ps problem.Problems
	if s.Purge && !v.IsPVE() {
		ps.Add(problem.CodeBadOption, "", "leave it out", "--purge has nothing to remove: no service of this cluster remembers nodes that have left")
	}
	if left := pve.FormerNodes(v, s.Nodes); s.Purge && !separates && len(left) > 0 {
		return planPurge(left, s, v)
	}
	leaving := findLeaving(v, &ps, s)
	verdict.Check(&ps, v, s.stopOf(leaving))
	checkReadyWithout(v, &ps, s, leaving)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	if separates {
		pve.WarnOfSharedStorage(&ps, leaving[0])
	}
	warnNotStopped(v, &ps, leaving)
	remains := pve.FindLeftovers(v, view.NamesOf(leaving))
	if remains != nil {
		remains.WarnOfRemains(&ps, s.Purge)
	}
	if remains != nil && !separates {
		remains.WarnOfStranded(&ps, v)
	}
	p, err := planTwice(func(rollouts int) (*rollout, error) {
		p := v.NewPlan()
		p.Notes, p.Stops = slices.Clone(ps), []risk.Stop{s.stopOf(leaving)}
		d := newDeleting(s, v, p, leaving, rollouts)
		d.separates, d.remains = separates, remains
		return d.roll, planPhases(
			d.moveWorkAway,
			d.leaveCsync2,
			d.removeStoppedNodes,
			d.removeRunningNodes,
			d.roll.dropTwoNode(d.withKeyNote),
			d.cleanUp,
			d.changeKey,
		)
	})
	if err != nil {
		return nil, err
	}
	if low := p.Quorum.Lowest; s.Force && v.IsQuorate() && low.Votes < low.Quorum {
		var staying []*view.Node
		for _, m := range v.RunningMembers(view.NamesOf(leaving)) {
			staying = append(staying, v.Node(m.Name))
		}
		if verdict.CheckQuorumLoss(&ps, staying); ps.Err() != nil {
			return nil, ps.Err()
		}
	}
	return p, nil
}

// planPurge plans to delete the data of nodes that left earlier from /etc/pve.
func planPurge(left []string, s DeleteSpec, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	CheckReadyForChange(v, &ps, false)
	if len(left) < len(s.Nodes) {
		ps.Add(problem.CodeBadOption, "", "name them in two commands",
			"%s %s left already, and not all of the others", problem.AndList(left), text.SingularOrPlural(len(left), "has", "have"))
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
	d.roll.leaveOut(func(name string) bool { return view.IsAmong(d.down, name) }) // a node that leaves and runs no corosync needs no new file
	d.roll.force = s.Force
	if s.NewKey != nil {
		d.key = checkRekey(v, &p.Notes, d.leaving())
	}
	return d
}

// moveWorkAway stops HA and Pacemaker on the leaving nodes before anything else is changed. If one of them is fenced
// at that, there is nothing to roll back.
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

// removeRunningNodes plans that the nodes which run corosync leave, normally all at once.
//
// If only one or two voters remain, one of the nodes goes after the others.
// two_node keeps the remaining voters quorate only while there are no more than
// two members. With two voters and three other nodes that are leaving, a voter
// that dies would take quorum with it.
func (d *deleting) removeRunningNodes() error {
	force := d.spec.Force
	rest := slices.Clone(d.roll.members)
	rest = slices.DeleteFunc(rest, func(m node.Member) bool { return view.IsAmong(d.alive, m.Name) })
	if t := d.roll.votesAfter(d.finalConf(), rest).Tally(); !force && d.v.IsQuorate() && !t.Quorate {
		return d.refuseForQuorum(t.Votes, t.Expected, t.Quorum)
	}
	equal := view.NeedsEqualVotes(d.v.Conf.Config())
	for left := d.alive; len(left) > 0; {
		n := len(left)
		if n > 1 && view.CountVoters(d.finalConf()) <= 2 {
			n--
		}
		if d.v.HasDevice() {
			n = 1
		}
		if equal {
			n = min(n, d.maxStoppable(left))
			if t := d.roll.votesAfter(d.roll.conf.Config(), d.roll.members).Tally(); n == 0 && !force {
				return d.refuseForQuorum(t.Votes-left[0].Conf.Votes, t.Expected, quorumOf(t.Expected))
			} else if n == 0 {
				n = len(left)
			}
		}
		if err := d.planBatch(left[:n], force, n == len(left)); err != nil {
			return err
		}
		left = left[n:]
	}
	return nil
}

// cleanUp has Pacemaker forget the nodes, drops their receipts, and purges them from /etc/pve. The removal is a commit point
// before all that, and before a change of the key: a node that came back then would lack its attributes in Pacemaker.
func (d *deleting) cleanUp() error {
	var gone []corosyncconf.Node
	for _, n := range d.leaving() {
		gone = append(gone, *n.Conf)
	}
	steps := pacemaker.Forget(d.v, gone)
	if r := d.roll; len(r.members) > 0 && r.votesAfter(r.conf.Config(), r.members).Tally().Quorate {
		steps = append(steps, pve.ForgetReceipts(d.v, d.leaving(), r.members[0].Name)...)
	}
	if d.spec.Purge {
		steps = append(steps, d.remains.PlanPurgeStep(d.plan)...)
	}
	if d.key.isRekeyable || len(steps) > 0 {
		d.roll.addCommitPoint(d.whatIsReached())
	}
	d.roll.addSteps(steps...)
	return nil
}

func (d *deleting) changeKey() error {
	if !d.key.changesNow {
		return nil
	}
	return d.roll.planRekey(d.spec.NewKey)
}

// whatIsReached describes what is achieved once the nodes have left.
func (d *deleting) whatIsReached() string {
	leaving, state := view.NamesOf(d.leaving()), " out of the cluster"
	if d.parking != nil {
		state = " parked"
	}
	return problem.AndList(leaving) + " " + text.SingularOrPlural(len(leaving), "is", "are") + state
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
	conf.Quorum.TwoNode = len(conf.Nodes) <= 2 && conf.Quorum.TwoNode && !d.roll.dropsTwoNode(d.roll.conf.Config())
	return conf
}

// planBatch plans that nodes which run corosync leave together. isLast is set if no others follow.
func (d *deleting) planBatch(nodes []*view.Node, force, isLast bool) error {
	if !view.NeedsEqualVotes(d.v.Conf.Config()) {
		if err := d.takeVotes(nodes, force); err != nil {
			return err
		}
	}
	with := slices.Clone(d.roll.members)
	d.roll.leaveOut(func(name string) bool { return view.IsAmong(nodes, name) })
	d.planStop(nodes, with, force)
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
	if d.key.isOwed && !d.roll.dropsTwoNode(c.conf.Config()) {
		key := cmp.Or(view.MarkOfOtherKey(d.v.Conf), d.roll.keyHash())
		c.stageOps = []node.Op{op.NoteOldKey(key, view.NamesOf(d.leaving()))}
		c.stageUndo = []node.Op{op.RestoreFile(node.OwedPath)}
	}
	return c
}

// planUnlistingOfDown plans that the nodes which are down are taken off the list.
//
// One of two nodes may have quorum only by auto_tie_breaker, which the reload suspends. So it
// expects fewer votes first. And it could not return to the old file, so an undo finishes the removal.
func (d *deleting) planUnlistingOfDown() error {
	r, conf := d.roll, d.roll.conf.Config()
	t := r.votesAfter(conf, r.members).Tally()
	needsTieBreaker := conf.Quorum.AutoTieBreaker && len(conf.Nodes) == 2 && r.quorate && t.Votes < t.Quorum
	if needsTieBreaker {
		r.planExpected(t.Votes)
		r.noRollback = d.whatIsReached()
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
		r.addCommitPoint(d.whatIsReached())
		r.noRollback = ""
	}
	return nil
}

// beginUnlisting begins the change that unlists nodes, and records them if they are parked.
func (d *deleting) beginUnlisting(nodes []*view.Node) (confChange, error) {
	if d.parking == nil {
		return d.roll.beginUnlisting(nodes)
	}
	return d.roll.beginEdit("list "+problem.AndList(view.NamesOf(nodes))+" as parked", func(f *corosyncconf.File) error {
		return errors.Join(d.roll.unlist(f, nodes), d.parking.record(f, nodes))
	})
}

// beginUnlisting begins the change that unlists nodes.
func (r *rollout) beginUnlisting(nodes []*view.Node) (confChange, error) {
	what := "remove " + problem.AndList(view.NamesOf(nodes)) + " from the nodelist"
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
		if slices.ContainsFunc(f.Config().Nodes, func(c corosyncconf.Node) bool { return c.ID == n.Conf.ID && c.Votes > 0 }) {
			voting = append(voting, n)
		}
		if err := f.RemoveNode(n.Conf.ID); err != nil {
			return err
		}
	}
	if err := addExpectedVotes(f, voteChange(voting)); err != nil {
		return err
	}
	now := f.Config()
	switch n := view.CountVoters(now); {
	case n == 2 && len(voting) > 0:
		return r.setTwoNodeIfWanted(f)
	case n != 2 && now.Quorum.TwoNode:
		return f.SetTwoNode(false)
	}
	return nil
}

func hasID(nodes []*view.Node, id node.ID) bool {
	return slices.ContainsFunc(nodes, func(n *view.Node) bool { return n.Conf.ID == id })
}

// planStop plans that nodes are stopped, and that the remaining members see
// them gone. with are all members before the stop.
func (d *deleting) planStop(nodes []*view.Node, with []node.Member, force bool) {
	gone := d.roll.wantMembers()
	for _, n := range nodes {
		gone.Gone = append(gone.Gone, n.Conf.ID)
	}
	back := *gone
	back.Members, back.Gone = with, nil
	// With last_man_standing the nodes keep their votes until they are off the nodelist.
	isVoting := func(n corosyncconf.Node) bool { return n.Votes > 0 && slices.Contains(gone.Gone, n.ID) }
	view.NoteLowest(d.plan, d.roll.votesAfter(d.roll.conf.Config(), d.roll.members).Tally())
	request := outofservice.Request{Stop: d.spec.stopOf(nodes), ID: fmt.Sprint(d.roll.count)}
	if d.parking != nil {
		request = d.parking.request(request.ID, nodes)
	}
	request.Gone, request.Undone = gone, &back
	request.KeepsVotes = !force && slices.ContainsFunc(d.roll.conf.Config().Nodes, isVoting)
	steps := outofservice.For(d.v, request)
	d.roll.addSteps(slices.Concat(steps.LateTasks, steps.StopCorosync)...)
}

// lockOut plans that the nodes cannot return on their own. Nothing is started
// at boot, and the configuration and the key are set aside.
func (d *deleting) lockOut(nodes []*view.Node) {
	if len(nodes) == 0 || d.parking != nil {
		return
	}
	names := view.NamesOf(nodes)
	what := "configuration and key"
	var stateAside, stateBack []node.Op
	if d.separates {
		what = "configuration, key and state"
		for _, path := range statePaths(nodes[0]) {
			stateAside, stateBack = append(stateAside, op.MoveAside(path)), append(stateBack, op.RestoreFile(path))
		}
	}
	step := node.Step{
		ID: d.roll.stepID("aside"), What: "set " + what + " of " + problem.AndList(names) + " aside", Class: node.ClassSwitch,
		Do: node.ActOn(names, append(lockOutOps(d.v), stateAside...)...),
	}
	if d.v.IsPVE() {
		step.What += ", and disable HA there"
	}
	// If this is undone, a node that ran corosync gets the configuration that
	// the rollouts left. Any other node gets its own back.
	for _, n := range nodes {
		conf := op.RestoreFile(node.ConfPath)
		if view.IsActive(n) {
			conf = node.PlannedFile{Path: node.ConfPath, Hash: node.Absent}.TakeBack(d.plan.ConfFile(d.roll.conf).Hash)
		}
		undo := append(undoLockOutOps(d.v, conf), stateBack...)
		if pve.WantsGuestsBack(n) { // or it would claim them if it joined again
			aside := op.MoveAside(op.DisplacedPath)
			aside.Node = n.Name
			step.Do.Ops, undo = append(step.Do.Ops, aside), append(undo, op.RestoreFile(op.DisplacedPath))
		}
		if n.Facts.IsParked {
			release := outofservice.ReleaseOp()
			release.Node = n.Name
			step.Do.Ops, undo = append(step.Do.Ops, release), append([]node.Op{outofservice.HoldOp(d.v, []string{n.Name})}, undo...)
		}
		step.Undo = append(step.Undo, node.ActOn([]string{n.Name}, undo...))
	}
	d.roll.addSteps(step)
}

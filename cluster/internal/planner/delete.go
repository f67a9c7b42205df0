package planner

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/internal/pacemaker"
	"clusterctl/cluster/internal/phrase"
	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// DeleteSpec is what delnode was asked for.
type DeleteSpec struct {
	Nodes   []string // names or node ids
	Offline bool     // the nodes are dead, and nothing waits for them
	Force   bool     // even if the remaining nodes have no quorum, or will lose it
	Purge   bool     // remove what /etc/pve of Proxmox VE has of the nodes, except guests
	NewKey  []byte   // the authkey that the remaining nodes change to in the end; nil: Client.Delete makes one
	KeepKey bool     // Client.Delete leaves the remaining nodes their key, as the planner does without a NewKey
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
// If a purge or a change of the key follows, the removal is a commit point: a later failure
// leaves the nodes out. An earlier one brings them back.
func Delete(s DeleteSpec, v *view.View) (*node.Plan, error) { return planRemoval(s, v, false) }

// planRemoval is Delete. If separates is set, the nodes' state of the cluster is set aside too.
func planRemoval(s DeleteSpec, v *view.View, separates bool) (*node.Plan, error) {
	var ps problem.Problems
	if s.Purge && !v.IsPVE() {
		ps.Add(problem.CodeBadOption, "", "leave it out", "--purge has nothing to remove: no service of this cluster remembers nodes that have left")
	}
	if left := pve.FormerNodes(v, s.Nodes); s.Purge && len(left) > 0 {
		return planPurge(left, s, v)
	}
	leaving := findLeaving(v, &ps, s)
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
	p, err := planTwice(func(rollouts int) (*rollout, error) {
		p := v.NewPlan()
		p.Notes = slices.Clone(ps)
		d := newDeleting(v, p, leaving, rollouts)
		d.roll.force, d.separates = s.Force, separates
		if s.NewKey != nil {
			d.key = checkRekey(v, &p.Notes, d.leaving())
		}
		if err := d.planAll(s.Force); err != nil {
			return d.roll, err
		}
		var purge []node.Step
		if s.Purge {
			purge = remains.PlanPurgeStep(p)
		}
		if d.key.isRekeyable || len(purge) > 0 {
			d.roll.addCommitPoint(d.whatIsReached())
		}
		d.roll.addSteps(purge...)
		if d.key.changesNow {
			return d.roll, d.roll.planRekey(s.NewKey)
		}
		return d.roll, nil
	})
	if err != nil {
		return nil, err
	}
	if low := p.Quorum.Lowest; s.Force && v.IsQuorate() && low.Votes < low.Quorum { // without quorum the remaining nodes may be fenced
		for i := range v.Nodes {
			if n := &v.Nodes[i]; n.Conf != nil && view.IsActive(n) && !slices.Contains(leaving, n) {
				companion.CheckFencingWithoutQuorum(n, &ps)
			}
		}
		if err := ps.Err(); err != nil {
			return nil, err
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
			"%s %s left already, and not all of the others", problem.AndList(left), phrase.SingularOrPlural(len(left), "has", "have"))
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
	v     *view.View
	plan  *node.Plan
	roll  *rollout
	down  []*view.Node // leaving nodes that run no corosync, or do not answer
	alive []*view.Node // leaving nodes that run corosync

	key       keyAfterRemoval
	separates bool // the state of corosync and its companions is set aside too
}

// leaving returns all nodes that leave.
func (d *deleting) leaving() []*view.Node { return slices.Concat(d.down, d.alive) }

func newDeleting(v *view.View, p *node.Plan, leaving []*view.Node, rollouts int) *deleting {
	d := &deleting{v: v, plan: p, roll: newRollout(v, p, rollouts)}
	for _, n := range leaving {
		if view.IsActive(n) {
			d.alive = append(d.alive, n)
		} else {
			d.down = append(d.down, n)
		}
	}
	d.roll.leaveOut(func(name string) bool { return view.IsAmong(d.down, name) }) // a node that leaves and runs no corosync needs no new file
	return d
}

// planAll plans that the nodes leave. Nodes that are down go first, which
// lowers the expected votes. Then those that are alive go, normally all at
// once.
//
// If only one or two voters remain, one of the nodes goes after the others.
// two_node keeps the remaining voters quorate only while there are no more than
// two members. With two voters and three other nodes that are leaving, a voter
// that dies would take quorum with it.
func (d *deleting) planAll(force bool) error {
	stopHA, _ := pve.AroundHA(d.v, view.NamesOf(d.leaving()))
	d.roll.addSteps(stopHA...) // nothing starts again: see lockOut
	d.roll.addSteps(pacemaker.BeforeLeaving(d.v, view.NamesOf(d.alive))...)
	if len(d.down) > 0 {
		d.lockOut(slices.DeleteFunc(slices.Clone(d.down), func(n *view.Node) bool { return n.Facts == nil }))
		if err := d.planUnlistingOfDown(); err != nil {
			return err
		}
	}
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
	if d.roll.dropsTwoNode(d.roll.conf.Config()) {
		c, err := d.roll.beginTwoNodeDrop()
		if err != nil {
			return err
		}
		d.roll.planChange(d.withKeyNote(c))
	}
	var gone []corosyncconf.Node
	for _, n := range d.leaving() {
		gone = append(gone, *n.Conf)
	}
	d.roll.addSteps(pacemaker.Forget(d.v, gone)...)
	return nil
}

// whatIsReached describes what is achieved once the nodes have left.
func (d *deleting) whatIsReached() string {
	leaving := view.NamesOf(d.leaving())
	return problem.AndList(leaving) + " " + phrase.SingularOrPlural(len(leaving), "is", "are") + " out of the cluster"
}

// finalConf returns the configuration as it will be once all nodes have left.
func (d *deleting) finalConf() corosyncconf.Config {
	conf := d.roll.conf.Config()
	conf.Nodes = slices.DeleteFunc(slices.Clone(conf.Nodes), func(n corosyncconf.Node) bool { return view.IsAmong(d.alive, n.Label()) })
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
	c, err := d.roll.beginUnlisting(nodes)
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
		c.stageOps = []node.Op{node.NoteOldKey(key, view.NamesOf(d.leaving()))}
		c.stageUndo = []node.Op{node.RestoreFile(node.OwedPath)}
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
	c, err := r.beginUnlisting(d.down)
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

// beginUnlisting begins the change that unlists nodes. If they still had
// votes, the expected votes are lowered too. two_node is set or removed as the
// remaining voters need it.
func (r *rollout) beginUnlisting(nodes []*view.Node) (confChange, error) {
	return r.beginEdit("remove "+problem.AndList(view.NamesOf(nodes))+" from the nodelist", func(f *corosyncconf.File) error {
		var voting []*view.Node
		for _, n := range nodes {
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
	})
}

func hasID(nodes []*view.Node, id node.ID) bool {
	return slices.ContainsFunc(nodes, func(n *view.Node) bool { return n.Conf.ID == id })
}

// planStop plans that nodes are stopped, and that the remaining members see
// them gone. with are all members before the stop.
func (d *deleting) planStop(nodes []*view.Node, with []node.Member, force bool) {
	names := view.NamesOf(nodes)
	gone := d.roll.wantMembers()
	for _, n := range nodes {
		gone.Gone = append(gone.Gone, n.Conf.ID)
	}
	back := *gone
	back.Members, back.Gone = with, nil
	var voting []node.ID // with last_man_standing the nodes keep their votes until they are off the list
	for _, n := range d.roll.conf.Config().Nodes {
		if n.Votes > 0 && !force && slices.Contains(gone.Gone, n.ID) {
			voting = append(voting, n.ID)
		}
	}
	d.roll.noteVotes(d.roll.votesAfter(d.roll.conf.Config(), d.roll.members).Tally())
	if len(voting) > 0 && pacemaker.Contact(d.v) == nil { // resources can take minutes to move, so the votes are counted after that
		before, _ := companion.AroundStop(d.v, companion.CorosyncStop{Nodes: names, ID: fmt.Sprint(d.roll.count)})
		d.roll.addSteps(before...)
	}
	stop := append(companion.OnUnits(d.v, node.StopUnit), node.StopAndDisableWith("corosync", companion.Units(d.v)))
	revive := slices.Concat(companion.OnUnits(d.v, node.ResetBoot), []node.Op{node.ResetBoot("corosync"), node.ReviveUnit("corosync")},
		companion.OnUnits(d.v, node.ReviveUnit))
	step := node.Step{
		ID: d.roll.stepID("stop"), What: "stop corosync on " + problem.AndList(names), Class: node.ClassStop,
		Do:   node.Act{Nodes: names, Ops: stop, Want: gone, Leave: voting},
		Undo: []node.Act{{Nodes: names, Ops: revive, Want: &back}},
	}
	companion.CheckBeforeStop(d.v, &step)
	pve.CheckVacant(d.v, &step)
	d.roll.addSteps(step)
}

// lockOut plans that the nodes cannot return on their own. Nothing is started
// at boot, and the configuration and the key are set aside.
func (d *deleting) lockOut(nodes []*view.Node) {
	if len(nodes) == 0 {
		return
	}
	names := view.NamesOf(nodes)
	what := "configuration and key"
	var stateAside, stateBack []node.Op
	if d.separates {
		what = "configuration, key and state"
		for _, path := range statePaths(nodes[0]) {
			stateAside, stateBack = append(stateAside, node.MoveAside(path)), append(stateBack, node.RestoreFile(path))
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
		conf := node.RestoreFile(node.ConfPath)
		if view.IsActive(n) {
			conf = node.PlannedFile{Path: node.ConfPath, Hash: node.Absent}.TakeBack(d.plan.ConfFile(d.roll.conf).Hash)
		}
		step.Undo = append(step.Undo, node.ActOn([]string{n.Name}, append(undoLockOutOps(d.v, conf), stateBack...)...))
	}
	d.roll.addSteps(step)
}

package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/internal/phrase"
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
// At the end the remaining nodes change their key. If that fails, only the change of the
// key is rolled back (Step.Stands): the nodes stay out.
func Delete(s DeleteSpec, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	if s.Purge && !v.IsPVE() {
		ps.Add(problem.CodeBadOption, "", "leave it out", "--purge has nothing to remove: no service of this cluster remembers nodes that have left")
	}
	if left := companion.FormerPVENodes(v, s.Nodes); s.Purge && len(left) > 0 {
		return planPurge(left, s, v)
	}
	leaving := findLeaving(v, &ps, s)
	checkSettledWithout(v, &ps, s, leaving)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	warnNotStopped(v, &ps, leaving)
	remains := companion.FindPVELeftovers(v, view.NamesOf(leaving))
	if remains != nil {
		remains.WarnOfRemains(&ps, s.Purge)
	}
	p, err := planTwice(func(rollouts int) (*rollout, error) {
		p := v.NewPlan()
		p.Notes = slices.Clone(ps)
		d := newDeleting(v, p, leaving, rollouts)
		d.roll.force = s.Force
		if err := d.planAll(s.Force); err != nil {
			return d.roll, err
		}
		if s.NewKey != nil {
			if err := d.lockOutByKey(s.NewKey); err != nil {
				return d.roll, err
			}
		}
		if s.Purge {
			d.planPurge(remains)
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

// warnNotStopped warns of leaving nodes that cannot be reached, and so are not stopped.
func warnNotStopped(v *view.View, ps *problem.Problems, leaving []*view.Node) {
	for _, n := range leaving {
		if n.Facts == nil {
			remedy := fmt.Sprintf("remove %s and %s on it before it is connected to this network again", node.ConfPath, node.KeyPath)
			if commands := companion.LeavePVEByHand(v); commands != "" {
				remedy = "before it is connected to this network again, on it: " + commands
			}
			ps.Warn(problem.CodeOffline, n.Name, remedy, "it is taken off the list without being stopped; it must not come back with its old files")
		}
	}
}

// planPurge adds the steps that delete the removed nodes' data from /etc/pve. That comes after the
// nodes are out for good, whether or not the key can be changed.
func (d *deleting) planPurge(remains *companion.Leftovers) {
	p := d.plan
	steps := remains.PlanPurgeStep(p)
	at := slices.IndexFunc(p.Steps, func(s node.Step) bool { return s.Stands != "" && !s.Do.HasOp(node.OpStage) })
	if at < 0 {
		if at = len(p.Steps) - 1; len(steps) > 0 {
			p.Steps[at].Stands = d.whatIsReached()
		}
	}
	p.Steps = slices.Insert(p.Steps, at+1, steps...)
}

// planPurge plans to delete the data of nodes that left earlier from /etc/pve.
func planPurge(left []string, s DeleteSpec, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	CheckReadyForChange(v, &ps, false)
	if len(left) < len(s.Nodes) {
		ps.Add(problem.CodeBadOption, "", "name them in two commands",
			"%s %s left already, and not all of the others", problem.AndList(left), phrase.SingularOrPlural(len(left), "has", "have"))
	}
	remains := companion.FindPVELeftovers(v, left)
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

// findLeaving returns the nodes that are to leave, and reports what prevents
// it.
func findLeaving(v *view.View, ps *problem.Problems, s DeleteSpec) []*view.Node {
	var leaving []*view.Node
	for _, name := range s.Nodes {
		i := v.FindNode(name)
		if i < 0 {
			remedy := "the cluster has " + problem.AndList(v.Names())
			if len(companion.FormerPVENodes(v, []string{name})) > 0 {
				remedy = "it has left; what the cluster still has of it goes with: " + problem.ToolCommand("delnode", "--purge", name)
			}
			ps.Add(problem.CodeNoSuchNode, name, remedy, "no such node")
			continue
		}
		n := &v.Nodes[i]
		if slices.Contains(leaving, n) {
			ps.Add(problem.CodeDuplicate, name, "name each node once", "given twice")
			continue
		}
		leaving = append(leaving, n)
		isMember := slices.ContainsFunc(view.Partitions(v), func(p *view.Partition) bool { return slices.Contains(p.Ids, n.Conf.ID) })
		switch {
		case n.Facts == nil && !s.Offline:
			p := view.NodeProblem(n.Name, n.Err)
			if isMember {
				p.Message += " (the other nodes count it as a member)"
			} else {
				p.SetRemedy("bring it back, or, if it is dead: " + problem.ToolCommand("delnode", "--offline", n.Name))
			}
			*ps = append(*ps, p)
		case n.Facts == nil && isMember:
			ps.Add(problem.CodeLiveMember, n.Name, "stop it, or cut it off, first",
				"it cannot be reached, but the other nodes count it as a member: it is not dead")
		case n.Facts != nil && s.Offline:
			ps.Add(problem.CodeOnline, n.Name, "leave out --offline", "it answers: it can be stopped and locked out properly")
		case n.Facts != nil:
			companion.CheckFencingAtStop(v, ps, n)
			companion.CheckNoHAGuests(ps, v, n)
		}
	}
	switch {
	case len(leaving) == 0:
	case len(leaving) == len(v.Names()):
		ps.Add(problem.CodeLast, "", "to end the whole cluster: "+problem.ToolCommand("stop", "--all")+", then remove "+node.ConfPath+" on each node",
			"a cluster cannot lose its last node")
	case !slices.ContainsFunc(v.Nodes, func(n view.Node) bool { return n.Conf != nil && n.Facts != nil && !hasID(leaving, n.Conf.ID) }):
		ps.Add(problem.CodeLast, "", "bring one of those that stay back first", "no node that stays can be reached, and would hear of it")
	}
	return leaving
}

// checkSettledWithout makes the checks of CheckReadyForChange, except for leaving nodes
// that run no corosync. Those need not be in order.
func checkSettledWithout(v *view.View, ps *problem.Problems, s DeleteSpec, leaving []*view.Node) {
	rest := &view.View{Conf: v.Conf}
	parts := view.Partitions(v)
	for _, n := range v.Nodes {
		leaves := n.Conf != nil && hasID(leaving, n.Conf.ID)
		counted := slices.ContainsFunc(parts, func(p *view.Partition) bool { return n.Conf != nil && slices.Contains(p.Ids, n.Conf.ID) })
		switch {
		case leaves && n.Facts == nil: // findLeaving has reported it already
		case leaves && !counted && !n.Facts.Units["corosync"].Running():
			view.CheckUsable(&n, ps)
		default:
			rest.Nodes = append(rest.Nodes, n)
		}
	}
	leave := func(p *view.Partition) bool {
		return !slices.ContainsFunc(p.Ids, func(id node.ID) bool { return !hasID(leaving, id) })
	}
	var found problem.Problems
	CheckReadyForChange(rest, &found, s.Force)
	for _, p := range found {
		switch {
		case p.Code == problem.CodeNotQuorate && len(parts) > 0:
			p.SetRemedy(p.Advice() + "; --force continues without quorum")
		case p.Code == problem.CodePartition && !slices.ContainsFunc(parts[1:], func(p *view.Partition) bool { return !leave(p) }):
			p.SetRemedy("fix the network between them, or stop corosync on the nodes that leave: " +
				problem.ToolCommand(append([]string{"stop"}, view.NamesOf(leaving)...)...))
		}
		*ps = append(*ps, p)
	}
	companion.CheckDeviceLeave(v, ps, leaving)
}

// deleting is the state of PlanDelete while it plans.
type deleting struct {
	v     *view.View
	plan  *node.Plan
	roll  *rollout
	down  []*view.Node // leaving nodes that run no corosync, or do not answer
	alive []*view.Node // leaving nodes that run corosync
}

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
	before, _ := companion.AroundHA(d.v, view.NamesOf(append(slices.Clone(d.down), d.alive...))) // nothing starts again: see lockOut
	d.plan.Steps = append(d.plan.Steps, before...)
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
		if err := d.planBatch(left[:n], force); err != nil {
			return err
		}
		left = left[n:]
	}
	if err := d.roll.dropTwoNode(); err != nil {
		return err
	}
	var gone []corosyncconf.Node
	for _, n := range append(slices.Clone(d.down), d.alive...) {
		gone = append(gone, *n.Conf)
	}
	d.plan.Steps = append(d.plan.Steps, companion.ForgetInPacemaker(d.v, gone)...)
	return nil
}

// whatIsReached describes what is achieved once the nodes have left.
func (d *deleting) whatIsReached() string {
	leaving := append(view.NamesOf(d.down), view.NamesOf(d.alive)...)
	return problem.AndList(leaving) + " " + phrase.SingularOrPlural(len(leaving), "is", "are") + " out of the cluster"
}

// maxStoppable returns how many of the nodes can be stopped at once, with their
// votes, while the others keep quorum.
func (d *deleting) maxStoppable(nodes []*view.Node) int {
	voting := d.roll.votesAfter(d.roll.conf.Config(), d.roll.members)
	var ids []node.ID
	for i, n := range nodes {
		if ids = append(ids, n.Conf.ID); !voting.Without(ids...).Tally().Quorate {
			return i
		}
	}
	return len(nodes)
}

// maxVoteless returns how many of the nodes can lose their votes in one reload. That is no
// stop: they stay members, and the reload may suspend auto_tie_breaker.
func (d *deleting) maxVoteless(nodes []*view.Node) int {
	conf := d.roll.conf.Config()
	t := d.roll.votesAfter(conf, d.roll.members).Tally()
	n, left := 0, t.Votes-quorumOf(t.Expected)
	for n < len(nodes) && left >= nodes[n].Conf.Votes {
		left -= nodes[n].Conf.Votes
		n++
	}
	if n == 0 && view.CountVoters(conf) == 2 && len(d.roll.members) == 2 && (conf.Quorum.TwoNode || conf.Quorum.AutoTieBreaker) {
		return 1
	}
	return n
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
	conf.Quorum.TwoNode = len(conf.Nodes) <= 2 && conf.Quorum.TwoNode && !d.roll.dropsTwoNode()
	return conf
}

// planBatch plans that nodes which run corosync leave together.
func (d *deleting) planBatch(nodes []*view.Node, force bool) error {
	if !view.NeedsEqualVotes(d.v.Conf.Config()) {
		if err := d.takeVotes(nodes, force); err != nil {
			return err
		}
	}
	with := slices.Clone(d.roll.members)
	d.roll.leaveOut(func(name string) bool { return view.IsAmong(nodes, name) })
	d.planStop(nodes, with, force)
	d.lockOut(nodes)
	if err := d.planUnlisting(nodes); err != nil {
		return err
	}
	// Undoing this starts the stopped nodes again. Their file must not be
	// behind the one that the others run by then.
	if len(d.roll.members) > 0 {
		swap := d.roll.lastStep("swap")
		swap.Undo = append(swap.Undo, node.Act{Nodes: view.NamesOf(nodes), Ops: swap.Undo[0].Ops})
	}
	return nil
}

// takeVotes plans that the leaving nodes lose their votes. One reload takes
// only as many votes as leave quorum by the old expected votes. The reason is
// that a member hears that votes are gone before it hears that the others
// expect fewer.
//
// When one of two voters loses its vote, two_node keeps the other one quorate.
// two_node is removed when the node is off the list.
func (d *deleting) takeVotes(nodes []*view.Node, force bool) error {
	var rest []*view.Node
	for _, n := range nodes {
		if n.Conf.Votes > 0 {
			rest = append(rest, n)
		}
	}
	for len(rest) > 0 {
		conf := d.roll.conf.Config()
		t := d.roll.votesAfter(conf, d.roll.members).Tally()
		n := d.maxVoteless(rest)
		switch {
		case conf.Quorum.AutoTieBreaker && view.CountVoters(conf) == 2 && t.Votes-rest[0].Conf.Votes < t.Quorum && !force:
			return refuseBesideTieBreaker(rest[0].Name)
		case n > 0:
		case view.CountVoters(conf) == 2 && len(d.roll.members) == 2:
			err := d.roll.planEdit("let one of two nodes continue alone", func(f *corosyncconf.File) error { return f.SetTwoNode(true) })
			if err != nil {
				return err
			}
			continue
		case force:
			n = len(rest)
		default:
			return d.refuseForQuorum(t.Votes-rest[0].Conf.Votes, t.Expected, quorumOf(t.Expected))
		}
		batch := rest[:n]
		rest = rest[n:]
		what := "take the " + phrase.SingularOrPlural(n, "vote", "votes") + " of " + problem.AndList(view.NamesOf(batch))
		err := d.roll.planEdit(what, func(f *corosyncconf.File) error {
			for _, n := range batch {
				if err := f.SetNodeVotes(n.Conf.ID, 0); err != nil {
					return err
				}
			}
			if err := addExpectedVotes(f, voteChange(batch)); err != nil {
				return err
			}
			return d.roll.setTwoNodeIfWanted(f)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// refuseBesideTieBreaker returns the error that one of two nodes cannot lose its vote while it
// runs. corosync ignores two_node there, and suspends auto_tie_breaker when one vote is left.
func refuseBesideTieBreaker(name string) error {
	var ps problem.Problems
	ps.Add(problem.CodeQuorum, name, "stop it first: "+problem.ToolCommand("stop", name)+"; --force accepts a moment without quorum",
		"with auto_tie_breaker, the last node would lose quorum while this one gives up its vote")
	return ps
}

// quorumOf returns the votes that are needed for quorum: floor(expected/2)+1.
func quorumOf(expected int) int { return expected/2 + 1 }

// planUnlistingOfDown plans that the nodes which are down are taken off the list.
//
// One of two nodes may have quorum only by auto_tie_breaker, which the reload suspends. So it
// expects fewer votes first. And it could not return to the old file, so an undo finishes the removal.
func (d *deleting) planUnlistingOfDown() error {
	r, conf := d.roll, d.roll.conf.Config()
	t := r.votesAfter(conf, r.members).Tally()
	if !conf.Quorum.AutoTieBreaker || len(conf.Nodes) != 2 || !r.quorate || t.Votes >= t.Quorum {
		return d.planUnlisting(d.down)
	}
	r.planExpected(t.Votes)
	r.noRollback = d.whatIsReached()
	err := d.planUnlisting(d.down)
	d.plan.Steps[len(d.plan.Steps)-1].Stands, r.noRollback = r.noRollback, ""
	return err
}

// planUnlisting plans that nodes are taken off the list. If they still had
// votes, the expected votes are lowered too. two_node is set or removed as the
// remaining voters need it.
func (d *deleting) planUnlisting(nodes []*view.Node) error {
	return d.roll.planEdit("take "+problem.AndList(view.NamesOf(nodes))+" off the list", func(f *corosyncconf.File) error {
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
			return d.roll.setTwoNodeIfWanted(f)
		case n != 2 && now.Quorum.TwoNode:
			return f.SetTwoNode(false)
		}
		return nil
	})
}

func hasID(nodes []*view.Node, id node.ID) bool {
	return slices.ContainsFunc(nodes, func(n *view.Node) bool { return n.Conf.ID == id })
}

// voteChange returns by how much the expected votes change when the nodes
// leave: 0 or less.
func voteChange(nodes []*view.Node) int {
	votes := 0
	for _, n := range nodes {
		votes -= n.Conf.Votes
	}
	return votes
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
	if len(voting) > 0 { // resources can take minutes to move, so the votes are counted after that
		before, _ := companion.AroundStop(d.v, companion.CorosyncStop{Nodes: names, ID: fmt.Sprint(d.roll.count)})
		d.plan.Steps = append(d.plan.Steps, before...)
	}
	step := node.Step{
		ID: d.roll.stepID("stop"), What: "stop corosync on " + problem.AndList(names), Class: node.ClassStop,
		Do: node.Act{Nodes: names, Ops: append(companion.OnUnits(d.v, node.StopUnit), node.StopAndDisable("corosync")), Want: gone, Leave: voting},
		Undo: []node.Act{{
			Nodes: names, Ops: append([]node.Op{node.ResetBoot("corosync"), node.ReviveUnit("corosync")},
				companion.OnUnits(d.v, node.ReviveUnit)...), Want: &back,
		}},
	}
	companion.CheckBeforeStop(d.v, &step)
	d.plan.Steps = append(d.plan.Steps, step)
}

// lockOut plans that the nodes cannot return on their own. Nothing is started
// at boot, and the configuration and the key are set aside.
func (d *deleting) lockOut(nodes []*view.Node) {
	if len(nodes) == 0 {
		return
	}
	names := view.NamesOf(nodes)
	stop, off, undo := companion.LeaveOps(d.v)
	step := node.Step{
		ID: d.roll.stepID("aside"), What: "set configuration and key of " + problem.AndList(names) + " aside", Class: node.ClassSwitch,
		Do: node.ActOn(names, slices.Concat(
			companion.OnUnits(d.v, node.DisableUnit), []node.Op{node.DisableUnit("corosync")},
			stop, companion.OnUnits(d.v, node.StopUnit), []node.Op{node.StopUnit("corosync")}, // the node may have rebooted since
			[]node.Op{node.MoveAside(node.ConfPath), node.MoveAside(node.KeyPath)}, off)...),
	}
	// If this is undone, a node that ran corosync gets the configuration that
	// the rollouts left. Any other node gets its own back.
	for _, n := range nodes {
		conf := node.RestoreFile(node.ConfPath)
		if view.IsActive(n) {
			conf = node.PlannedFile{Path: node.ConfPath, Hash: node.Absent}.TakeBack(d.plan.ConfFile(d.roll.conf).Hash)
		}
		step.Undo = append(step.Undo, node.ActOn([]string{n.Name}, slices.Concat(
			[]node.Op{node.ResetBoot("corosync")}, companion.OnUnits(d.v, node.ResetBoot), []node.Op{node.RestoreFile(node.KeyPath), conf}, undo)...))
	}
	d.plan.Steps = append(d.plan.Steps, step)
}

// refuseForQuorum returns the error that the remaining nodes would lose quorum,
// and says what to do first.
func (d *deleting) refuseForQuorum(votes, expected, needed int) error {
	leaving := append(view.NamesOf(d.down), view.NamesOf(d.alive)...)
	away := slices.DeleteFunc(d.v.NodesWithout(newRollout(d.v, &node.Plan{}, 0).members), func(n string) bool { return slices.Contains(leaving, n) })
	remedy := "remove fewer nodes at once"
	if len(leaving) == 1 {
		remedy = "move votes to other nodes first"
	}
	if len(away) > 0 {
		remedy = "bring " + problem.AndList(away) + " back first, or, if dead: " +
			problem.ToolCommand(append([]string{"delnode", "--offline"}, away...)...)
	}
	var ps problem.Problems
	ps.Add(problem.CodeQuorum, "", remedy+"; --force does it all the same, and the rest may be without quorum until more nodes are there",
		"without %s the rest would lose quorum: %s of %d left, %d needed", problem.AndList(leaving), problem.CountOf(votes, "vote"), expected, needed)
	return ps
}

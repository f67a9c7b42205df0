package cluster

import (
	"fmt"
	"slices"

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
	NewKey  []byte   // the authkey that the remaining nodes change to in the end; nil: they keep theirs
}

// PlanDelete plans that nodes leave a running cluster. The error, if any, is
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
func PlanDelete(s DeleteSpec, v *View) (*Plan, error) {
	var ps Problems
	if s.Purge && !v.isPVE() {
		ps.Add(CodeBadOption, "", "leave it out", "--purge has nothing to remove: no service of this cluster remembers nodes that have left")
	}
	if left := formerPVENodes(v, s.Nodes); s.Purge && len(left) > 0 {
		return planPurge(left, s, v)
	}
	leaving := v.findLeaving(&ps, s)
	v.checkSettledWithout(&ps, s, leaving)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	v.warnNotStopped(&ps, leaving)
	remains := findPVELeftovers(v, viewNames(leaving))
	if remains != nil {
		remains.warnOfRemains(&ps, s.Purge)
	}
	p, err := planTwice(func(rollouts int) (*rollout, error) {
		p := v.plan()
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
	if low := p.Quorum.Lowest; s.Force && v.isQuorate() && low.Votes < low.Quorum { // without quorum the remaining nodes may be fenced
		for i := range v.Nodes {
			if n := &v.Nodes[i]; n.Conf != nil && n.isActive() && !slices.Contains(leaving, n) {
				n.checkFencingWithoutQuorum(&ps)
			}
		}
		if err := ps.Err(); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// warnNotStopped warns of leaving nodes that cannot be reached, and so are not stopped.
func (v *View) warnNotStopped(ps *Problems, leaving []*ViewNode) {
	for _, n := range leaving {
		if n.Facts == nil {
			remedy := fmt.Sprintf("remove %s and %s on it before it is connected to this network again", ConfPath, KeyPath)
			if commands := leavePVEByHand(v); commands != "" {
				remedy = "before it is connected to this network again, on it: " + commands
			}
			ps.Warn(CodeOffline, n.Name, remedy, "it is taken off the list without being stopped; it must not come back with its old files")
		}
	}
}

// planPurge adds the steps that delete the removed nodes' data from /etc/pve. That comes after the
// nodes are out for good, whether or not the key can be changed.
func (d *deleting) planPurge(remains *pveLeftovers) {
	p := d.plan
	steps := remains.planPurgeStep(p)
	at := slices.IndexFunc(p.Steps, func(s Step) bool { return s.Stands != "" && !s.Do.HasOp(OpStage) })
	if at < 0 {
		if at = len(p.Steps) - 1; len(steps) > 0 {
			p.Steps[at].Stands = d.whatIsReached()
		}
	}
	p.Steps = slices.Insert(p.Steps, at+1, steps...)
}

// planPurge plans to delete the data of nodes that left earlier from /etc/pve.
func planPurge(left []string, s DeleteSpec, v *View) (*Plan, error) {
	var ps Problems
	v.checkSettled(&ps, false)
	if len(left) < len(s.Nodes) {
		ps.Add(CodeBadOption, "", "name them in two commands", "%s %s left already, and not all of the others", problem.AndList(left), singularOrPlural(len(left), "has", "have"))
	}
	remains := findPVELeftovers(v, left)
	remains.warnOfRemains(&ps, true)
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p := v.plan()
	p.Notes = ps
	p.Quorum = v.unchangedQuorum(v.Conf.Config())
	p.Steps = remains.planLatePurge(p)
	return p, nil
}

// findLeaving returns the nodes that are to leave, and reports what prevents
// it.
func (v *View) findLeaving(ps *Problems, s DeleteSpec) []*ViewNode {
	var leaving []*ViewNode
	for _, name := range s.Nodes {
		i := v.findNode(name)
		if i < 0 {
			remedy := "the cluster has " + problem.AndList(v.names())
			if len(formerPVENodes(v, []string{name})) > 0 {
				remedy = "it has left; what the cluster still has of it goes with: " + problem.ToolCommand("delnode", "--purge", name)
			}
			ps.Add(CodeNoSuchNode, name, remedy, "no such node")
			continue
		}
		n := &v.Nodes[i]
		if slices.Contains(leaving, n) {
			ps.Add(CodeDuplicate, name, "name each node once", "given twice")
			continue
		}
		leaving = append(leaving, n)
		isMember := slices.ContainsFunc(partitions(v), func(p *partition) bool { return slices.Contains(p.ids, n.Conf.ID) })
		switch {
		case n.Facts == nil && !s.Offline:
			p := NodeProblem(n.Name, n.Err)
			if isMember {
				p.Message += " (the other nodes count it as a member)"
			} else {
				p.SetRemedy("bring it back, or, if it is dead: " + problem.ToolCommand("delnode", "--offline", n.Name))
			}
			*ps = append(*ps, p)
		case n.Facts == nil && isMember:
			ps.Add(CodeLiveMember, n.Name, "stop it, or cut it off, first", "it cannot be reached, but the other nodes count it as a member: it is not dead")
		case n.Facts != nil && s.Offline:
			ps.Add(CodeOnline, n.Name, "leave out --offline", "it answers: it can be stopped and locked out properly")
		case n.Facts != nil:
			v.checkFencingAtStop(ps, n)
			checkNoHAGuests(ps, v, n)
		}
	}
	switch {
	case len(leaving) == 0:
	case len(leaving) == len(v.names()):
		ps.Add(CodeLast, "", "to end the whole cluster: "+problem.ToolCommand("stop", "--all")+", then remove "+ConfPath+" on each node",
			"a cluster cannot lose its last node")
	case !slices.ContainsFunc(v.Nodes, func(n ViewNode) bool { return n.Conf != nil && n.Facts != nil && !hasID(leaving, n.Conf.ID) }):
		ps.Add(CodeLast, "", "bring one of those that stay back first", "no node that stays can be reached, and would hear of it")
	}
	return leaving
}

// checkSettledWithout makes the checks of checkSettled, except for leaving nodes
// that run no corosync. Those need not be in order.
func (v *View) checkSettledWithout(ps *Problems, s DeleteSpec, leaving []*ViewNode) {
	rest := &View{Conf: v.Conf}
	parts := partitions(v)
	for _, n := range v.Nodes {
		leaves := n.Conf != nil && hasID(leaving, n.Conf.ID)
		counted := slices.ContainsFunc(parts, func(p *partition) bool { return n.Conf != nil && slices.Contains(p.ids, n.Conf.ID) })
		switch {
		case leaves && n.Facts == nil: // findLeaving has reported it already
		case leaves && !counted && !n.Facts.Units["corosync"].Running():
			n.checkUsable(ps)
		default:
			rest.Nodes = append(rest.Nodes, n)
		}
	}
	leave := func(p *partition) bool {
		return !slices.ContainsFunc(p.ids, func(id ID) bool { return !hasID(leaving, id) })
	}
	var found Problems
	rest.checkSettled(&found, s.Force)
	for _, p := range found {
		switch {
		case p.Code == CodeNotQuorate && len(parts) > 0:
			p.SetRemedy(p.Advice() + "; --force continues without quorum")
		case p.Code == CodePartition && !slices.ContainsFunc(parts[1:], func(p *partition) bool { return !leave(p) }):
			p.SetRemedy("fix the network between them, or stop corosync on the nodes that leave: " + problem.ToolCommand(append([]string{"stop"}, viewNames(leaving)...)...))
		}
		*ps = append(*ps, p)
	}
	v.checkDeviceLeave(ps, leaving)
}

// deleting is the state of PlanDelete while it plans.
type deleting struct {
	v     *View
	plan  *Plan
	roll  *rollout
	down  []*ViewNode // leaving nodes that run no corosync, or do not answer
	alive []*ViewNode // leaving nodes that run corosync
}

func newDeleting(v *View, p *Plan, leaving []*ViewNode, rollouts int) *deleting {
	d := &deleting{v: v, plan: p, roll: newRollout(v, p, rollouts)}
	for _, n := range leaving {
		if n.isActive() {
			d.alive = append(d.alive, n)
		} else {
			d.down = append(d.down, n)
		}
	}
	d.roll.leaveOut(func(name string) bool { return isAmong(d.down, name) }) // a node that leaves and runs no corosync needs no new file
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
	before, _ := aroundHA(d.v, viewNames(append(slices.Clone(d.down), d.alive...))) // nothing starts again: see lockOut
	d.plan.Steps = append(d.plan.Steps, before...)
	if len(d.down) > 0 {
		d.lockOut(slices.DeleteFunc(slices.Clone(d.down), func(n *ViewNode) bool { return n.Facts == nil }))
		if err := d.planUnlistingOfDown(); err != nil {
			return err
		}
	}
	rest := slices.Clone(d.roll.members)
	rest = slices.DeleteFunc(rest, func(m Member) bool { return isAmong(d.alive, m.Name) })
	if t := d.roll.votesAfter(d.finalConf(), rest).Tally(); !force && d.v.isQuorate() && !t.Quorate {
		return d.refuseForQuorum(t.Votes, t.Expected, t.Quorum)
	}
	equal := needsEqualVotes(d.v.Conf.Config())
	for left := d.alive; len(left) > 0; {
		n := len(left)
		if n > 1 && countVoters(d.finalConf()) <= 2 {
			n--
		}
		if d.v.hasDevice() {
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
	d.plan.Steps = append(d.plan.Steps, forgetInPacemaker(d.v, gone)...)
	return nil
}

// whatIsReached describes what is achieved once the nodes have left.
func (d *deleting) whatIsReached() string {
	leaving := append(viewNames(d.down), viewNames(d.alive)...)
	return problem.AndList(leaving) + " " + singularOrPlural(len(leaving), "is", "are") + " out of the cluster"
}

// maxStoppable returns how many of the nodes can be stopped at once, with their
// votes, while the others keep quorum.
func (d *deleting) maxStoppable(nodes []*ViewNode) int {
	voting := d.roll.votesAfter(d.roll.conf.Config(), d.roll.members)
	var ids []ID
	for i, n := range nodes {
		if ids = append(ids, n.Conf.ID); !voting.Without(ids...).Tally().Quorate {
			return i
		}
	}
	return len(nodes)
}

// maxVoteless returns how many of the nodes can lose their votes in one reload. That is no
// stop: they stay members, and the reload may suspend auto_tie_breaker.
func (d *deleting) maxVoteless(nodes []*ViewNode) int {
	conf := d.roll.conf.Config()
	t := d.roll.votesAfter(conf, d.roll.members).Tally()
	n, left := 0, t.Votes-quorumOf(t.Expected)
	for n < len(nodes) && left >= nodes[n].Conf.Votes {
		left -= nodes[n].Conf.Votes
		n++
	}
	if n == 0 && countVoters(conf) == 2 && len(d.roll.members) == 2 && (conf.Quorum.TwoNode || conf.Quorum.AutoTieBreaker) {
		return 1
	}
	return n
}

// finalConf returns the configuration as it will be once all nodes have left.
func (d *deleting) finalConf() corosyncconf.Config {
	conf := d.roll.conf.Config()
	conf.Nodes = slices.DeleteFunc(slices.Clone(conf.Nodes), func(n corosyncconf.Node) bool { return isAmong(d.alive, n.Label()) })
	if conf.Quorum.ExpectedVotes > 0 {
		for _, n := range d.alive {
			conf.Quorum.ExpectedVotes -= n.Conf.Votes
		}
	}
	conf.Quorum.TwoNode = len(conf.Nodes) <= 2 && conf.Quorum.TwoNode && !d.roll.dropsTwoNode()
	return conf
}

// planBatch plans that nodes which run corosync leave together.
func (d *deleting) planBatch(nodes []*ViewNode, force bool) error {
	if !needsEqualVotes(d.v.Conf.Config()) {
		if err := d.takeVotes(nodes, force); err != nil {
			return err
		}
	}
	with := slices.Clone(d.roll.members)
	d.roll.leaveOut(func(name string) bool { return isAmong(nodes, name) })
	d.planStop(nodes, with, force)
	d.lockOut(nodes)
	if err := d.planUnlisting(nodes); err != nil {
		return err
	}
	// Undoing this starts the stopped nodes again. Their file must not be
	// behind the one that the others run by then.
	if len(d.roll.members) > 0 {
		swap := d.roll.lastStep("swap")
		swap.Undo = append(swap.Undo, Act{Nodes: viewNames(nodes), Ops: swap.Undo[0].Ops})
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
func (d *deleting) takeVotes(nodes []*ViewNode, force bool) error {
	var rest []*ViewNode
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
		case conf.Quorum.AutoTieBreaker && countVoters(conf) == 2 && t.Votes-rest[0].Conf.Votes < t.Quorum && !force:
			return refuseBesideTieBreaker(rest[0].Name)
		case n > 0:
		case countVoters(conf) == 2 && len(d.roll.members) == 2:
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
		what := "take the " + singularOrPlural(n, "vote", "votes") + " of " + problem.AndList(viewNames(batch))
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
	var ps Problems
	ps.Add(CodeQuorum, name, "stop it first: "+problem.ToolCommand("stop", name)+"; --force accepts a moment without quorum",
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
	r.forward = d.whatIsReached()
	err := d.planUnlisting(d.down)
	d.plan.Steps[len(d.plan.Steps)-1].Stands, r.forward = r.forward, ""
	return err
}

// planUnlisting plans that nodes are taken off the list. If they still had
// votes, the expected votes are lowered too. two_node is set or removed as the
// remaining voters need it.
func (d *deleting) planUnlisting(nodes []*ViewNode) error {
	return d.roll.planEdit("take "+problem.AndList(viewNames(nodes))+" off the list", func(f *corosyncconf.File) error {
		var voting []*ViewNode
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
		switch n := countVoters(now); {
		case n == 2 && len(voting) > 0:
			return d.roll.setTwoNodeIfWanted(f)
		case n != 2 && now.Quorum.TwoNode:
			return f.SetTwoNode(false)
		}
		return nil
	})
}

func viewNames(nodes []*ViewNode) []string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Name
	}
	return names
}

func hasID(nodes []*ViewNode, id ID) bool {
	return slices.ContainsFunc(nodes, func(n *ViewNode) bool { return n.Conf.ID == id })
}

func isAmong(nodes []*ViewNode, name string) bool { return slices.Contains(viewNames(nodes), name) }

// voteChange returns by how much the expected votes change when the nodes
// leave: 0 or less.
func voteChange(nodes []*ViewNode) int {
	votes := 0
	for _, n := range nodes {
		votes -= n.Conf.Votes
	}
	return votes
}

// planStop plans that nodes are stopped, and that the remaining members see
// them gone. with are all members before the stop.
func (d *deleting) planStop(nodes []*ViewNode, with []Member, force bool) {
	names := viewNames(nodes)
	gone := d.roll.wantMembers()
	for _, n := range nodes {
		gone.Gone = append(gone.Gone, n.Conf.ID)
	}
	back := *gone
	back.Members, back.Gone = with, nil
	var voting []ID // with last_man_standing the nodes keep their votes until they are off the list
	for _, n := range d.roll.conf.Config().Nodes {
		if n.Votes > 0 && !force && slices.Contains(gone.Gone, n.ID) {
			voting = append(voting, n.ID)
		}
	}
	d.roll.noteVotes(d.roll.votesAfter(d.roll.conf.Config(), d.roll.members).Tally())
	if len(voting) > 0 { // resources can take minutes to move, so the votes are counted after that
		before, _ := d.v.aroundStop(serviceStop{nodes: names, id: fmt.Sprint(d.roll.count)})
		d.plan.Steps = append(d.plan.Steps, before...)
	}
	step := Step{
		ID: d.roll.stepID("stop"), What: "stop corosync on " + problem.AndList(names), Class: ClassStop,
		Do:   Act{Nodes: names, Ops: append(d.v.onCompanions(node.StopUnit), node.StopAndDisable("corosync")), Want: gone, Leave: voting},
		Undo: []Act{{Nodes: names, Ops: append([]Op{node.ResetBoot("corosync"), node.ReviveUnit("corosync")}, d.v.onCompanions(node.ReviveUnit)...), Want: &back}},
	}
	d.v.checkBeforeStop(&step)
	d.plan.Steps = append(d.plan.Steps, step)
}

// lockOut plans that the nodes cannot return on their own. Nothing is started
// at boot, and the configuration and the key are set aside.
func (d *deleting) lockOut(nodes []*ViewNode) {
	if len(nodes) == 0 {
		return
	}
	names := viewNames(nodes)
	stop, off, undo := d.v.leaveOps()
	step := Step{
		ID: d.roll.stepID("aside"), What: "set configuration and key of " + problem.AndList(names) + " aside", Class: ClassSwitch,
		Do: node.ActOn(names, slices.Concat(
			d.v.onCompanions(node.DisableUnit), []Op{node.DisableUnit("corosync")},
			stop, d.v.onCompanions(node.StopUnit), []Op{node.StopUnit("corosync")}, // the node may have rebooted since
			[]Op{node.MoveAside(ConfPath), node.MoveAside(KeyPath)}, off)...),
	}
	// If this is undone, a node that ran corosync gets the configuration that
	// the rollouts left. Any other node gets its own back.
	for _, n := range nodes {
		conf := node.RestoreFile(ConfPath)
		if n.isActive() {
			conf = node.PlannedFile{Path: ConfPath, Hash: Absent}.TakeBack(d.plan.ConfFile(d.roll.conf).Hash)
		}
		step.Undo = append(step.Undo, node.ActOn([]string{n.Name}, slices.Concat(
			[]Op{node.ResetBoot("corosync")}, d.v.onCompanions(node.ResetBoot), []Op{node.RestoreFile(KeyPath), conf}, undo)...))
	}
	d.plan.Steps = append(d.plan.Steps, step)
}

// refuseForQuorum returns the error that the remaining nodes would lose quorum,
// and says what to do first.
func (d *deleting) refuseForQuorum(votes, expected, needed int) error {
	leaving := append(viewNames(d.down), viewNames(d.alive)...)
	away := slices.DeleteFunc(d.v.nodesWithout(newRollout(d.v, &Plan{}, 0).members), func(n string) bool { return slices.Contains(leaving, n) })
	remedy := "remove fewer nodes at once"
	if len(leaving) == 1 {
		remedy = "move votes to other nodes first"
	}
	if len(away) > 0 {
		remedy = "bring " + problem.AndList(away) + " back first, or, if dead: " + problem.ToolCommand(append([]string{"delnode", "--offline"}, away...)...)
	}
	var ps Problems
	ps.Add(CodeQuorum, "", remedy+"; --force does it all the same, and the rest may be without quorum until more nodes are there",
		"without %s the rest would lose quorum: %s of %d left, %d needed", problem.AndList(leaving), problem.CountOf(votes, "vote"), expected, needed)
	return ps
}

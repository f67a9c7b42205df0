package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
)

// rollout plans how a running cluster gets new configurations, one after the
// other. Each is put on every node that was reached, and activated by one
// reload.
//
// Forward, the versions count up from the highest that exists. The way back
// counts up too, because corosync must never be asked to return to a lower
// version. So undoing the i-th of n rollouts installs the content from before
// it under a version that is higher than all that may have run by then.
type rollout struct {
	view    *View
	plan    *Plan
	nodes   []string // nodes that get the file: all that were reached
	members []Member // those of nodes on which corosync runs
	before  []Member // the members before the operation; an undo returns to them
	links   []int    // links that have to connect all members after the next configuration
	linked  []int    // the same for the configuration planned last
	quorate bool     // whether the cluster is quorate, and so has to stay quorate
	force   bool     // whether the admin accepts a loss of quorum
	device  bool     // whether the quorum device votes on all members, if there is one

	// forward is set if an undo must not return from the next configuration to the one before
	// it, because that could cost quorum. It describes what stands: as soon as a node has the
	// configuration, an undo brings it to all nodes.
	forward string
	conf    *corosyncconf.File
	version uint64 // the config_version planned last
	back    uint64 // the version under which the next rollout is undone
	top     uint64 // the highest version of all, including those for the way back
	count   int    // number of rollouts planned so far

	joining []*Facts // the machines that become nodes
}

// newRollout begins to plan for the cluster that v shows. steps is the number
// of configurations that the plan will have.
func newRollout(v *View, p *Plan, steps int) *rollout {
	r := &rollout{view: v, plan: p, conf: v.Conf, version: v.highestVersion(), quorate: v.isQuorate(), device: v.hasDeviceVotes()}
	p.Quorum.Lowest, _ = v.votingNow(v.Conf.Config())
	r.back = r.version + uint64(2*steps)
	r.top = r.back
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		r.nodes = append(r.nodes, n.Name)
		if n.isActive() {
			r.members = append(r.members, Member{Name: n.Name, ID: n.Conf.ID})
		}
	}
	r.before = r.members
	r.links = v.connectedLinks(r.members)
	r.linked = r.links
	return r
}

// stepID returns the id of a step in the rollout that was planned last.
func (r *rollout) stepID(kind string) string { return fmt.Sprintf("%s-%d", kind, r.count) }

// lastStep returns the step of that kind in the rollout that was planned last.
func (r *rollout) lastStep(kind string) *Step {
	return &r.plan.Steps[slices.IndexFunc(r.plan.Steps, func(s Step) bool { return s.ID == r.stepID(kind) })]
}

// planTwice calls plan twice, so plan must do the same each time. The first
// call shows how many rollouts there are. With that number, the second call
// gives each the right version for its way back. planTwice also fills in what
// all such plans have in common.
func planTwice(plan func(rollouts int) (*rollout, error)) (*Plan, error) {
	r, err := plan(0)
	if err != nil {
		return nil, err
	}
	if r, err = plan(r.count); err != nil {
		return nil, err
	}
	p, v := r.plan, r.view
	p.Diff = corosyncconf.UnifiedDiff(ConfPath, ConfPath+".new", v.Conf.Bytes(), r.conf.Bytes())
	p.Quorum.Before, _ = v.votingNow(v.Conf.Config())
	p.Quorum.After = quorumPoint(r.votesAfter(r.conf.Config(), r.members).Tally())
	v.warnMixedVersions(p)
	warnOfManagedConf(p, v.Conf)
	if err := r.checkVotes(); err != nil {
		return nil, err
	}
	if err := r.noteUnloaded(); err != nil {
		return nil, err
	}
	return p, nil
}

// highestVersion returns the highest config_version in any file, in any running
// corosync, or in any plan that was begun. An offline node may have the file of
// such a plan.
func (v *View) highestVersion() uint64 {
	h := max(v.Conf.ConfigVersion(), v.usedIDs().Version)
	for _, f := range v.ReachedFacts() {
		h = max(h, f.HighestVersion())
	}
	return h
}

func (v *View) isQuorate() bool {
	parts := partitions(v)
	return len(parts) > 0 && parts[0].isQuorate()
}

// connectedLinks returns the links on which corosync reports all members as
// connected to each other. A change must not disconnect them.
func (v *View) connectedLinks(members []Member) []int {
	var links []int
	for _, link := range monitoredLinks(v.effectiveConfig()) {
		if !slices.ContainsFunc(members, func(m Member) bool {
			n := v.Nodes[v.findNode(m.Name)]
			return Want{Members: members, Links: []int{link}}.MissingLinks(m, n.Facts.Runtime) != ""
		}) {
			links = append(links, link)
		}
	}
	return links
}

// planEdit edits the configuration and plans that the result takes effect.
func (r *rollout) planEdit(what string, edit func(*corosyncconf.File) error) error {
	conf := r.conf.Clone()
	if err := edit(conf); err != nil {
		return fmt.Errorf("edit corosync.conf: %w", err)
	}
	return r.planReplacement(what, conf)
}

// planReplacement plans that conf takes effect under the next version. conf
// becomes the rollout's configuration. what describes the change in the steps.
func (r *rollout) planReplacement(what string, conf *corosyncconf.File) error {
	c, err := r.nextConf(conf)
	if err != nil {
		return err
	}
	now := r.votesAfter(c.conf.Config(), r.members).Tally()
	if err := r.checkQuorumAfter(what, now); err != nil {
		return err
	}
	r.noteVotes(now)
	stage, swap := r.installSteps(what, c)
	if len(r.members) == 0 {
		swap.Undo = []Act{node.ActOn(r.nodes, c.is.TakeBack(c.was.Hash))}
		r.plan.Steps = append(r.plan.Steps, stage, swap)
	} else {
		// During the undo, nodes that were added may be leaving already.
		stayed := slices.DeleteFunc(slices.Clone(r.members), func(m Member) bool { return !slices.Contains(r.before, m) })
		seen := r.wantAfter(c.undo)
		seen.Members, seen.Links = stayed, r.linked
		back := r.reloadAct(stayed, c.back.Hash, seen, append(regainOps(c.conf.Config(), c.undo.Config()), expectFewer(c.conf.Config(), c.undo.Config())...)...)
		back.Carry = carryingLinks(stayed, r.links, r.linked)
		// From here on a node that restarts runs the new version, before any
		// reload. So the way back needs a higher version.
		swap.Undo = r.reloadBack(c.back, r.nodes, stayed, back)
		do := r.reloadAct(r.members, c.is.Hash, r.wantAfter(c.conf), expectFewer(c.old.Config(), c.conf.Config())...)
		do.Carry, do.Force = carryingLinks(r.members, r.linked, r.links), r.force
		r.plan.Steps = append(append(r.plan.Steps, stage, swap), r.withReload(Step{
			ID: r.stepID("reload"), What: "reload: " + what, Class: ClassReload, Do: do,
		}, c.is.Hash, c.was.Hash)...)
	}
	r.conf, r.linked = c.conf, r.links
	return nil
}

// confChange is one configuration of a rollout, and the one that an undo returns to.
type confChange struct {
	old, conf, undo *corosyncconf.File // undo is old under a higher version
	was, is, back   node.PlannedFile   // the same as files of the plan
}

// nextConf gives conf the next version and adds it to the plan.
func (r *rollout) nextConf(conf *corosyncconf.File) (c confChange, err error) {
	c.old = r.conf
	if c.conf, err = r.withNextVersion(conf); err != nil {
		return c, err
	}
	earlier := c.old
	if r.forward != "" {
		earlier = c.conf
	}
	if c.undo, err = r.wayBack(earlier); err != nil {
		return c, err
	}
	if old := c.old.Config(); r.count > 0 && countVoters(old) == 1 && c.conf.Config().Quorum.TwoNode && !old.Quorum.TwoNode {
		// Undoing this takes the vote of the second of two voters while it is
		// still a member. Meanwhile two_node keeps the first one quorate.
		// Undoing the rollout before this one removes two_node again.
		if err := c.undo.SetTwoNode(true); err != nil {
			return c, fmt.Errorf("edit corosync.conf: %w", err)
		}
	}
	r.back--
	r.count++
	c.was, c.is, c.back = r.plan.ConfFile(c.old), r.plan.ConfFile(c.conf), r.plan.ConfFile(c.undo)
	return c, nil
}

// installSteps returns the steps that install the configuration on all nodes. The first
// one writes it beside the old file and tests it. The second one puts it in place. What
// its undo does depends on what runs by then.
func (r *rollout) installSteps(what string, c confChange) (stage, swap Step) {
	ops := []Op{r.view.rememberIDs(c.old, r.top)}
	// Later ways back have been tested as the configuration before, but for their version.
	if r.count == 1 || c.undo.Config().Quorum.TwoNode != c.old.Config().Quorum.TwoNode {
		ops = append(ops, c.back.Test())
	}
	return Step{
			ID: r.stepID("stage"), What: "test the new corosync.conf: " + what, Class: ClassPrepare,
			Do:   node.ActOn(r.nodes, append(ops, c.is.Stage(c.was.Hash))...),
			Undo: []Act{node.ActOn(r.nodes, c.is.Unstage())}, Stands: r.forward,
		}, Step{
			ID: r.stepID("swap"), What: "put it in place", Class: ClassSwitch,
			Do: node.ActOn(r.nodes, c.is.Swap(c.was.Hash), r.view.rememberIDs(c.conf, r.top)),
		}
}

// reloadBack returns the acts that undo a reload: all nodes get the file, corosync runs on
// all members, and reload makes them read the file.
func (r *rollout) reloadBack(file node.PlannedFile, nodes []string, members []Member, reload Act) []Act {
	acts := []Act{node.ActOn(nodes, file.Put()), node.ActOn(node.MemberNames(members), node.StartUnit("corosync"))}
	return r.returnConf(append(acts, reload), file.Hash) // a companion may need the quorum that the reload brings back
}

// noteVotes notes the votes of a moment in the plan if they are closer to a
// loss of quorum than all before.
func (r *rollout) noteVotes(now quorum.Tally) {
	if low := r.plan.Quorum.Lowest; now.Votes-now.Quorum < low.Votes-low.Quorum {
		r.plan.Quorum.Lowest = quorumPoint(now)
	}
}

// carryingLinks returns the links that connect the members while a reload
// removes another link. It returns nil if no link is removed.
func carryingLinks(members []Member, before, after []int) []int {
	gone := func(n int) bool { return !slices.Contains(after, n) }
	if len(members) < 2 || !slices.ContainsFunc(before, gone) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(before), gone)
}

// checkQuorumAfter refuses a reload that would cost the cluster its quorum. now
// counts the votes that are present as the new configuration does.
func (r *rollout) checkQuorumAfter(what string, now quorum.Tally) error {
	var ps Problems
	version, waits := r.view.findWaitForAll()
	switch {
	case !r.quorate || r.force:
	case !now.Quorate:
		ps.Add(CodeQuorum, "", "bring nodes that are offline back first", "to %s would cost quorum: %s of %d, %d needed", what, problem.CountOf(now.Votes, "vote"), now.Expected, now.Quorum)
	case waits && now.Votes < now.Expected:
		remedy := "bring nodes that are offline back first, or take them out, or update corosync"
		if len(r.members) == len(r.conf.Config().Nodes) { // it is the quorum device that does not vote yet
			remedy = "update corosync, or first: " + problem.ToolCommand("conf", "set", "quorum.wait_for_all", "0", "--restart")
		}
		ps.Add(CodeQuorum, "", remedy,
			"to %s would cost quorum: with wait_for_all a reload of corosync %s needs all votes, and there are %d of %d", what, version, now.Votes, now.Expected)
	}
	return ps.Err()
}

// votesAfter returns the votes right after conf takes effect. A quorum device keeps its
// vote in a reload.
func (r *rollout) votesAfter(conf corosyncconf.Config, members []Member) quorum.Votes {
	v := votesAfter(conf, members)
	for i := range v.Nodes {
		v.Nodes[i].Device = r.device
	}
	return v
}

// reloadAct returns the act that makes members load the configuration with the
// hash conf. The operations in first come before the reload.
func (r *rollout) reloadAct(members []Member, conf string, want *Want, first ...Op) Act {
	_, waits := r.view.findWaitForAll()
	return Act{Nodes: node.MemberNames(members), One: true, Ops: append(first, Op{Kind: OpReload}), Conf: conf, Waits: waits, Want: want}
}

// addExpectedVotes adds votes, which may be negative, to quorum.expected_votes.
// If f does not set that key, corosync takes the sum over the nodelist, and
// nothing has to change.
func addExpectedVotes(f *corosyncconf.File, votes int) error {
	q := f.Root().Section("quorum")
	text, set := q.Get("expected_votes")
	if !set {
		return nil
	}
	expected, err := strconv.Atoi(text)
	if err != nil {
		return fmt.Errorf("quorum.expected_votes: %w", err)
	}
	return q.Set("expected_votes", strconv.Itoa(max(1, expected+votes)))
}

// regainOps returns the operations that give nodes their votes back, right
// before a reload makes that permanent. Without them, each member would expect
// these votes a moment before it counts them. If another member has died
// meanwhile, that could cost quorum.
func regainOps(from, to corosyncconf.Config) []Op {
	var ops []Op
	for _, n := range to.Nodes {
		for _, old := range from.Nodes {
			if old.ID == n.ID && n.Votes > old.Votes {
				ops = append(ops, node.GiveVotes(n.ID, n.Votes))
			}
		}
	}
	return ops
}

// expectFewer returns the operation that makes members expect fewer votes, right before a
// reload takes votes from the quorum device. Without it, each member would stop to count
// these a moment before it expects fewer. Corosync refuses if all votes are present. Then
// they are enough for quorum in any case.
func expectFewer(from, to corosyncconf.Config) []Op {
	if to.DeviceVotes() == 0 || to.DeviceVotes() >= from.DeviceVotes() {
		return nil
	}
	return []Op{node.TryExpectVotes(to.ExpectedVotes())}
}

// findReload returns the index of the act that reloads.
func findReload(acts []Act) int {
	return slices.IndexFunc(acts, func(act Act) bool { return act.HasOp(OpReload) })
}

// withNextVersion returns conf with the next version.
func (r *rollout) withNextVersion(conf *corosyncconf.File) (*corosyncconf.File, error) {
	r.version++
	if err := conf.SetConfigVersion(r.version); err != nil {
		return nil, fmt.Errorf("edit corosync.conf: %w", err)
	}
	conf, err := corosyncconf.Parse(ConfPath, conf.Bytes())
	if err != nil {
		return nil, fmt.Errorf("edit corosync.conf: %w", err)
	}
	return conf, nil
}

// wayBack returns a copy of conf with the version for the way back.
func (r *rollout) wayBack(conf *corosyncconf.File) (*corosyncconf.File, error) {
	conf = conf.Clone()
	if err := conf.SetConfigVersion(r.back); err != nil {
		return nil, fmt.Errorf("edit corosync.conf: %w", err)
	}
	return conf, nil
}

// dropTwoNode plans that two_node is off again when nodes have joined or left. It was set
// while one vote became two, or two became one. There it kept the cluster quorate.
func (r *rollout) dropTwoNode() error {
	if !r.conf.Config().Quorum.TwoNode || !r.dropsTwoNode() {
		return nil
	}
	return r.planEdit("remove two_node again", func(f *corosyncconf.File) error { return f.SetTwoNode(false) })
}

// leaveOut leaves nodes out of all rollouts that are planned from now on.
func (r *rollout) leaveOut(goes func(name string) bool) {
	r.nodes = slices.DeleteFunc(slices.Clone(r.nodes), goes)
	r.members = slices.DeleteFunc(slices.Clone(r.members), func(m Member) bool { return goes(m.Name) })
}

// wantAfter returns what must be seen once conf has taken effect. Every member
// runs its version, and the cluster has lost neither links nor quorum.
func (r *rollout) wantAfter(conf *corosyncconf.File) *Want {
	return &Want{
		Members: slices.Clone(r.members), Links: r.links, Version: conf.ConfigVersion(),
		Quorate:  r.quorate && r.votesAfter(conf.Config(), r.members).Tally().Quorate,
		Deadline: formTime(len(r.members)),
	}
}

// wantMembers returns what must be seen after a step that changes no configuration: the members
// are together, and have not lost quorum.
func (r *rollout) wantMembers() *Want {
	want := r.wantAfter(r.conf)
	want.Links, want.Version = nil, 0
	return want
}

// checkSettled makes the checks of checkUnchanged, and checks that the ring
// addresses are still right. Changes of links do without the second part,
// because they can fix such addresses.
func (v *View) checkSettled(ps *Problems, force bool) {
	var found Problems
	v.checkUnchanged(&found, force)
	if found.HasCode(CodePartition, "") { // lost addresses may explain the partition, and come with a remedy
		found = append(found, v.lostAddresses()...)
	}
	v.checkRingNames(&found)
	*ps = append(*ps, found...)
}

// checkUnchanged checks that the cluster can take a new configuration. Every
// member must be reachable, and all must have the same configuration now.
func (v *View) checkUnchanged(ps *Problems, force bool) {
	if !v.checkAsked(ps) || !checkAnswered(ps, v) || !v.checkProvider(ps) {
		return
	}
	if parts := partitions(v); checkOnePartition(ps, parts) && !parts[0].isQuorate() && !force {
		ps.Add(CodeNotQuorate, "", "bring nodes back first", "the cluster is not quorate")
	}
	if !v.checkNodelist(ps) {
		return
	}
	checkPVEWritable(ps, v)
	v.checkNodeIDs(ps)
	files := v.newFileJudge()
	for i := range v.Nodes {
		switch n := &v.Nodes[i]; {
		case n.Conf == nil:
		case n.Facts == nil:
			v.checkAway(ps, n)
		case n.checkUsable(ps) && n.Facts.UID == 0:
			v.checkInSync(ps, n, files)
		}
	}
	v.checkSameKey(ps, v.effectiveConfig())
}

// checkNodeIDs checks that corosync.conf has the node id of every node and of every member.
func (v *View) checkNodeIDs(ps *Problems) {
	for _, n := range v.Conf.Config().Nodes {
		if n.ID == 0 {
			ps.Add(CodeConfigInvalid, n.Label(), "write the nodeid that "+problem.ToolCommand("status")+" shows into the file of every node, and reload", "it has no nodeid in corosync.conf")
		}
	}
	listed := v.effectiveConfig().Nodes
	for _, p := range partitions(v) {
		for _, id := range p.ids {
			if !hasNodeID(listed, id) {
				ps.Add(CodeUnknownMember, "", "stop corosync there first", "node id %d is a member, but corosync.conf does not list it", id)
			}
		}
	}
}

// checkOnePartition checks that corosync runs, and that all its members are together.
func checkOnePartition(ps *Problems, parts []*partition) bool {
	switch len(parts) {
	case 0:
		ps.Add(CodeNotQuorate, "", problem.ToolCommand("start", "--all"), "corosync runs on no node that answers")
	case 1:
		return true
	default:
		ps.Add(CodePartition, "", howToEndSplit(parts), "the cluster is split into %d partitions", len(parts))
	}
	return false
}

// checkAway checks that the cluster can get a new configuration while the node cannot be
// reached.
func (v *View) checkAway(ps *Problems, n *ViewNode) {
	switch {
	case v.countsMember(n.Conf.ID):
		p := NodeProblem(n.Name, n.Err)
		p.Message = "a member, but it cannot be reached, and would reload its old file: " + p.Message
		*ps = append(*ps, p)
	case v.Conf.ConfigVersion() == 0:
		ps.Add(CodeOwed, n.Name, "bring it back first, or write config_version: 1 into the file of every node and reload",
			"it is offline, and without a config_version in corosync.conf it could come back with its old file unnoticed")
	default:
		v.warnOffline(ps, n.Name)
	}
}

// checkInSync checks that the node has the configuration of the cluster, and runs it if
// corosync runs there.
func (v *View) checkInSync(ps *Problems, n *ViewNode, files fileJudge) {
	if v.isNewMachine(n) {
		ps.Report(false, v.newMachine(n))
		return
	}
	checkCorosync(ps, n.Facts, n.Name)
	if !n.isActive() && (n.Facts.Units["corosync"].Running() || v.countsMember(n.Conf.ID)) {
		ps.Add(CodeCorosync, n.Name, "wait until it has started, or stop it", "corosync is neither up nor down there")
	}
	if p := n.Facts.NoAnswer(); p != nil {
		*ps = append(*ps, *p)
		return
	}
	if n.isActive() && n.Facts.Runtime.Err != nil {
		ps.Add(CodeCorosync, n.Name, problem.ToolCommand("doctor")+" says why", "corosync runs there, but does not answer: %v", n.Facts.Runtime.Err)
		return
	}
	files.checkLoaded(ps, n)
}

// checkNodelist checks that corosync.conf lists the nodes of the cluster. With
// multicast corosync does not need such a list.
func (v *View) checkNodelist(ps *Problems) bool {
	if len(v.Conf.Config().Nodes) > 0 {
		return true
	}
	ps.Add(CodeConfigInvalid, "", "write one, with a nodeid and a ring0_addr for each node, into the file of every node",
		"corosync.conf has no nodelist, and so does not say who belongs to the cluster")
	return false
}

// checkSameKey refuses a cluster whose nodes have different keys. A reload reads the
// key file again, and cuts off every node that has another key
// (exec/totemconfig.c).
func (v *View) checkSameKey(ps *Problems, conf corosyncconf.Config) {
	if !conf.Totem.Encrypted() {
		return
	}
	keys := v.namesByKey()
	if len(keys) < 2 {
		return
	}
	var texts []string
	for _, names := range keys {
		texts = append(texts, problem.AndList(names))
	}
	slices.Sort(texts)
	remedy := "stop those whose key is wrong, then: " + problem.ToolCommand("conf", "sync")
	if !slices.ContainsFunc(v.Nodes, func(n ViewNode) bool { return n.isActive() }) {
		remedy = v.syncFromMost()
	}
	ps.Add(CodeKeyDrift, "", remedy, "not all nodes have the same authkey: %s", strings.Join(texts, " | "))
}

// namesByKey are the nodes that were reached by the hash of their authkey, but for
// machines that were installed anew.
func (v *View) namesByKey() map[string][]string {
	keys := map[string][]string{}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && n.Facts != nil && n.Facts.UID == 0 && !v.isNewMachine(n) {
			keys[n.Facts.Key.Hash] = append(keys[n.Facts.Key.Hash], n.Name)
		}
	}
	return keys
}

// syncFromMost is the command that gives all nodes the files of one that has the key
// which most nodes have. Where corosync runs nowhere, nothing else says which is right.
func (v *View) syncFromMost() string {
	var most []string
	keys := v.namesByKey()
	for _, hash := range slices.Sorted(maps.Keys(keys)) {
		if names := keys[hash]; hash != Absent && len(names) > len(most) {
			most = names
		}
	}
	if len(most) == 0 {
		return problem.ToolCommand("status") + " shows what is wrong"
	}
	return problem.ToolCommand("conf", "sync", "--from", most[0]) + " gives all nodes its key"
}

// findWaitForAll looks for a member that waits for all votes after a reload. It
// returns that member's version of corosync, or false if there is none.
//
// Up to 2.4.5 and 3.0.3, every reload sets the state of wait_for_all again.
// Quorum is then lost unless all expected votes are present. Since 2.4.6, 3.0.4
// and 3.1.0, only a start does that (votequorum_readconfig). What counts is
// whether wait_for_all was in force when corosync was started.
func (v *View) findWaitForAll() (Version, bool) {
	listed := v.Conf.Config().Quorum.WaitForAll // then it is also in force on nodes that are added
	for _, n := range v.Nodes {
		if !n.isActive() || !listed && !slices.Contains(n.Facts.Runtime.Quorum.Flags, "WaitForAll") {
			continue
		}
		if c := n.Facts.Corosync; c.Compare(Version{Major: 2, Minor: 4, Patch: 6}) < 0 || c.Major == 3 && c.Compare(Version{Major: 3, Minor: 0, Patch: 4}) < 0 {
			return c, true
		}
	}
	return Version{}, false
}

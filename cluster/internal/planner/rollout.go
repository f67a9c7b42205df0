package planner

import (
	"fmt"
	"slices"
	"strconv"

	"clusterctl/cluster/internal/view"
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
	view        *view.View
	plan        *node.Plan
	nodes       []string      // nodes that get the file: all that were reached
	members     []node.Member // those of nodes on which corosync runs
	before      []node.Member // the members before the operation; an undo returns to them
	linksAfter  []int         // links that have to connect all members after the next configuration
	linksBefore []int         // the same for the configuration planned last
	quorate     bool          // whether the cluster is quorate, and so has to stay quorate
	force       bool          // whether the admin accepts a loss of quorum
	device      bool          // whether the quorum device votes on all members, if there is one

	// noRollback is set if an undo must not return from the next configuration to the one before
	// it, because that could cost quorum. It describes what stands: as soon as a node has the
	// configuration, an undo brings it to all nodes.
	noRollback string
	conf       *corosyncconf.File
	version    uint64 // the config_version planned last
	back       uint64 // the version under which the next rollout is undone
	top        uint64 // the highest version of all, including those for the way back
	count      int    // number of rollouts planned so far

	joining []*node.Facts // the machines that become nodes
}

// newRollout begins to plan for the cluster that v shows. steps is the number
// of configurations that the plan will have.
func newRollout(v *view.View, p *node.Plan, steps int) *rollout {
	r := &rollout{view: v, plan: p, conf: v.Conf, version: v.HighestVersion(), quorate: v.IsQuorate(), device: v.HasDeviceVotes()}
	p.Quorum.Lowest, _ = v.VotingNow(v.Conf.Config())
	r.back = r.version + uint64(2*steps)
	r.top = r.back
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		r.nodes = append(r.nodes, n.Name)
		if view.IsActive(&n) {
			r.members = append(r.members, node.Member{Name: n.Name, ID: n.Conf.ID})
		}
	}
	r.before = r.members
	r.linksAfter = v.ConnectedLinks(r.members)
	r.linksBefore = r.linksAfter
	return r
}

// stepID returns the id of a step in the rollout that was planned last.
func (r *rollout) stepID(kind string) string { return fmt.Sprintf("%s-%d", kind, r.count) }

// lastStep returns the step of that kind in the rollout that was planned last.
func (r *rollout) lastStep(kind string) *node.Step {
	return &r.plan.Steps[slices.IndexFunc(r.plan.Steps, func(s node.Step) bool { return s.ID == r.stepID(kind) })]
}

// planTwice calls plan twice, so plan must do the same each time. The first
// call shows how many rollouts there are. With that number, the second call
// gives each the right version for its way back. planTwice also fills in what
// all such plans have in common.
func planTwice(plan func(rollouts int) (*rollout, error)) (*node.Plan, error) {
	r, err := plan(0)
	if err != nil {
		return nil, err
	}
	if r, err = plan(r.count); err != nil {
		return nil, err
	}
	p, v := r.plan, r.view
	p.Diff = corosyncconf.UnifiedDiff(node.ConfPath, node.ConfPath+".new", v.Conf.Bytes(), r.conf.Bytes())
	p.Quorum.Before, _ = v.VotingNow(v.Conf.Config())
	p.Quorum.After = view.QuorumPoint(r.votesAfter(r.conf.Config(), r.members).Tally())
	v.WarnMixedVersions(p)
	WarnOfManagedConf(p, v.Conf)
	if err := r.checkVotes(); err != nil {
		return nil, err
	}
	if err := r.noteUnloaded(); err != nil {
		return nil, err
	}
	return p, nil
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
		swap.Undo = []node.Act{node.ActOn(r.nodes, c.is.TakeBack(c.was.Hash))}
		r.plan.Steps = append(r.plan.Steps, stage, swap)
	} else {
		// During the undo, nodes that were added may be leaving already.
		stayed := slices.DeleteFunc(slices.Clone(r.members), func(m node.Member) bool { return !slices.Contains(r.before, m) })
		seen := r.wantAfter(c.undo)
		seen.Members, seen.Links = stayed, r.linksBefore
		back := r.reloadAct(stayed, c.back.Hash, seen,
			append(regainOps(c.conf.Config(), c.undo.Config()), expectFewer(c.conf.Config(), c.undo.Config())...)...)
		back.Carry = carryingLinks(stayed, r.linksAfter, r.linksBefore)
		// From here on a node that restarts runs the new version, before any
		// reload. So the way back needs a higher version.
		swap.Undo = r.reloadBack(c.back, r.nodes, stayed, back)
		do := r.reloadAct(r.members, c.is.Hash, r.wantAfter(c.conf), expectFewer(c.old.Config(), c.conf.Config())...)
		do.Carry, do.Force = carryingLinks(r.members, r.linksBefore, r.linksAfter), r.force
		r.plan.Steps = append(append(r.plan.Steps, stage, swap), r.withReload(node.Step{
			ID: r.stepID("reload"), What: "reload: " + what, Class: node.ClassReload, Do: do,
		}, c.is.Hash, c.was.Hash)...)
	}
	r.conf, r.linksBefore = c.conf, r.linksAfter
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
	if r.noRollback != "" {
		earlier = c.conf
	}
	if c.undo, err = r.wayBack(earlier); err != nil {
		return c, err
	}
	if old := c.old.Config(); r.count > 0 && view.CountVoters(old) == 1 && c.conf.Config().Quorum.TwoNode && !old.Quorum.TwoNode {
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
func (r *rollout) installSteps(what string, c confChange) (stage, swap node.Step) {
	ops := []node.Op{r.view.RememberIDs(c.old, r.top)}
	// Later ways back have been tested as the configuration before, but for their version.
	if r.count == 1 || c.undo.Config().Quorum.TwoNode != c.old.Config().Quorum.TwoNode {
		ops = append(ops, c.back.Test())
	}
	return node.Step{
			ID: r.stepID("stage"), What: "test the new corosync.conf: " + what, Class: node.ClassPrepare,
			Do:   node.ActOn(r.nodes, append(ops, c.is.Stage(c.was.Hash))...),
			Undo: []node.Act{node.ActOn(r.nodes, c.is.Unstage())}, Stands: r.noRollback,
		}, node.Step{
			ID: r.stepID("swap"), What: "put it in place", Class: node.ClassSwitch,
			Do: node.ActOn(r.nodes, c.is.Swap(c.was.Hash), r.view.RememberIDs(c.conf, r.top)),
		}
}

// reloadBack returns the acts that undo a reload: all nodes get the file, corosync runs on
// all members, and reload makes them read the file.
func (r *rollout) reloadBack(file node.PlannedFile, nodes []string, members []node.Member, reload node.Act) []node.Act {
	acts := []node.Act{node.ActOn(nodes, file.Put()), node.ActOn(node.MemberNames(members), node.StartUnit("corosync"))}
	return r.returnConf(append(acts, reload), file.Hash) // a companion may need the quorum that the reload brings back
}

// noteVotes notes the votes of a moment in the plan if they are closer to a
// loss of quorum than all before.
func (r *rollout) noteVotes(now quorum.Tally) {
	if low := r.plan.Quorum.Lowest; now.Votes-now.Quorum < low.Votes-low.Quorum {
		r.plan.Quorum.Lowest = view.QuorumPoint(now)
	}
}

// carryingLinks returns the links that connect the members while a reload
// removes another link. It returns nil if no link is removed.
func carryingLinks(members []node.Member, before, after []int) []int {
	gone := func(n int) bool { return !slices.Contains(after, n) }
	if len(members) < 2 || !slices.ContainsFunc(before, gone) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(before), gone)
}

// checkQuorumAfter refuses a reload that would cost the cluster its quorum. now
// counts the votes that are present as the new configuration does.
func (r *rollout) checkQuorumAfter(what string, now quorum.Tally) error {
	var ps problem.Problems
	version, waits := findWaitForAll(r.view)
	switch {
	case !r.quorate || r.force:
	case !now.Quorate:
		ps.Add(problem.CodeQuorum, "", "bring nodes that are offline back first",
			"to %s would cost quorum: %s of %d, %d needed", what, problem.CountOf(now.Votes, "vote"), now.Expected, now.Quorum)
	case waits && now.Votes < now.Expected:
		remedy := "bring nodes that are offline back first, or take them out, or update corosync"
		if len(r.members) == len(r.conf.Config().Nodes) { // it is the quorum device that does not vote yet
			remedy = "update corosync, or first: " + problem.ToolCommand("conf", "set", "quorum.wait_for_all", "0", "--restart")
		}
		ps.Add(problem.CodeQuorum, "", remedy,
			"to %s would cost quorum: with wait_for_all a reload of corosync %s needs all votes, and there are %d of %d",
			what, version, now.Votes, now.Expected)
	}
	return ps.Err()
}

// VotesAfter returns the votes right after conf takes effect. A quorum device keeps its
// vote in a reload.
func (r *rollout) votesAfter(conf corosyncconf.Config, members []node.Member) quorum.Votes {
	v := view.VotesAfter(conf, members)
	for i := range v.Nodes {
		v.Nodes[i].Device = r.device
	}
	return v
}

// reloadAct returns the act that makes members load the configuration with the
// hash conf. The operations in first come before the reload.
func (r *rollout) reloadAct(members []node.Member, conf string, want *node.Want, first ...node.Op) node.Act {
	_, waits := findWaitForAll(r.view)
	return node.Act{
		Nodes: node.MemberNames(members), One: true, Ops: append(first, node.Op{Kind: node.OpReload}), Conf: conf, Waits: waits, Want: want,
	}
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
func regainOps(from, to corosyncconf.Config) []node.Op {
	var ops []node.Op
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
func expectFewer(from, to corosyncconf.Config) []node.Op {
	if to.DeviceVotes() == 0 || to.DeviceVotes() >= from.DeviceVotes() {
		return nil
	}
	return []node.Op{node.TryExpectVotes(to.ExpectedVotes())}
}

// findReload returns the index of the act that reloads.
func findReload(acts []node.Act) int {
	return slices.IndexFunc(acts, func(act node.Act) bool { return act.HasOp(node.OpReload) })
}

// withNextVersion returns conf with the next version.
func (r *rollout) withNextVersion(conf *corosyncconf.File) (*corosyncconf.File, error) {
	r.version++
	if err := conf.SetConfigVersion(r.version); err != nil {
		return nil, fmt.Errorf("edit corosync.conf: %w", err)
	}
	conf, err := corosyncconf.Parse(node.ConfPath, conf.Bytes())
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
	r.members = slices.DeleteFunc(slices.Clone(r.members), func(m node.Member) bool { return goes(m.Name) })
}

// wantAfter returns what must be seen once conf has taken effect. Every member
// runs its version, and the cluster has lost neither links nor quorum.
func (r *rollout) wantAfter(conf *corosyncconf.File) *node.Want {
	return &node.Want{
		Members: slices.Clone(r.members), Links: r.linksAfter, Version: conf.ConfigVersion(),
		Quorate:  r.quorate && r.votesAfter(conf.Config(), r.members).Tally().Quorate,
		Deadline: view.FormTime(len(r.members)),
	}
}

// wantMembers returns what must be seen after a step that changes no configuration: the members
// are together, and have not lost quorum.
func (r *rollout) wantMembers() *node.Want {
	want := r.wantAfter(r.conf)
	want.Links, want.Version = nil, 0
	return want
}

// findWaitForAll looks for a member that waits for all votes after a reload. It
// returns that member's version of corosync, or false if there is none.
//
// Up to 2.4.5 and 3.0.3, every reload sets the state of wait_for_all again.
// Quorum is then lost unless all expected votes are present. Since 2.4.6, 3.0.4
// and 3.1.0, only a start does that (votequorum_readconfig). What counts is
// whether wait_for_all was in force when corosync was started.
func findWaitForAll(v *view.View) (node.Version, bool) {
	listed := v.Conf.Config().Quorum.WaitForAll // then it is also in force on nodes that are added
	for _, n := range v.Nodes {
		if !view.IsActive(&n) || !listed && !slices.Contains(n.Facts.Runtime.Quorum.Flags, "WaitForAll") {
			continue
		}
		if c := n.Facts.Corosync; c.Compare(node.Version{Major: 2, Minor: 4, Patch: 6}) < 0 ||
			c.Major == 3 && c.Compare(node.Version{Major: 3, Minor: 0, Patch: 4}) < 0 {
			return c, true
		}
	}
	return node.Version{}, false
}

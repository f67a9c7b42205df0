package planner

import (
	"fmt"
	"slices"
	"strconv"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// rollout plans how a running cluster gets new configurations, one after the
// other. Each is put on every node that was reached, and activated by one
// reload.
//
// Forward, the versions count up from the highest that exists. The rollback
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

	// If commitPoint is set, the next file cannot be rolled back, because that could cost quorum.
	// An undo finishes installing it. The text is shown to the user.
	commitPoint string
	conf        *corosyncconf.File
	version     uint64 // the config_version planned last
	back        uint64 // the version under which the next rollout is undone
	top         uint64 // the highest version of all, including those for the rollback
	count       int    // number of rollouts planned so far
	extraUndos  int    // how many of them are undone in two reloads: see undoVotesFirst

	joining []*node.Facts // the machines that become nodes
	leaving []string      // the nodes that are removed or parked

	// See forecast.
	model  *quorumcheck.Cluster
	states []votequorum.State
	played int // the number of steps that have led to states

	values         []node.CmapValue // what members must run with after each reload and start, except in a rollback
	reloads        int              // how often each reload is done, forward and back; 0: once
	hasPinnedVotes bool             // see outlastStaleEntries
	keepsResources bool             // pacemaker is in maintenance mode during restarts
	stopOptions    risk.Options     // of restarts
	isRolling      bool             // the nodes restart one after the other
	newIDs         newIDs           // the node ids that change in a full restart
	restarted      []string         // the nodes on which the steps so far restart corosync
}

// newRollout begins to plan for the cluster that v shows. steps is the number
// of configurations that the plan will have.
func newRollout(v *view.View, p *node.Plan, steps int) *rollout {
	r := &rollout{
		view:    v,
		plan:    p,
		conf:    v.Conf,
		version: v.HighestVersion(),
		quorate: v.IsQuorate(),
		device:  v.HasDeviceVotes(),
	}
	p.Quorum.Lowest = v.VotingNow(v.Conf.Config())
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

// addSteps adds steps to the end of the plan.
func (r *rollout) addSteps(steps ...node.Step) { r.plan.Steps = append(r.plan.Steps, steps...) }

// addCommitPoint makes the steps so far final: a later failure rolls back to here and no further.
// reached says what is achieved by then.
func (r *rollout) addCommitPoint(reached string) {
	r.plan.Steps = view.ThenCommit(reached, r.plan.Steps...)
}

// planTwice calls plan twice, so plan must do the same each time. The first
// call shows how many rollouts there are. With that number, the second call
// gives each the right version for its rollback. planTwice also fills in what
// all such plans have in common.
func planTwice(plan func(rollouts int) (*rollout, error)) (*node.Plan, error) {
	trial, err := plan(0)
	if err != nil {
		return nil, err
	}

	r, err := plan(trial.count + trial.extraUndos)
	if err != nil {
		return nil, err
	}

	if err := r.finishPlan(); err != nil {
		return nil, err
	}
	return r.plan, nil
}

// finishPlan adds the diff, the quorum figures and the common warnings, and checks the final configuration.
func (r *rollout) finishPlan() error {
	p, v := r.plan, r.view
	r.planDiff()
	p.Quorum.Before = v.VotingNow(v.Conf.Config())
	p.Quorum.After = view.QuorumPoint(r.plannedTally())

	advice.WarnMixedVersions(v, p)
	WarnOfManagedConf(p, v.Conf)

	var ps problem.Problems
	checkWatchdogs(&ps, v, r.conf, r.joining)
	if err := ps.Err(); err != nil {
		return err
	}

	p.Notes = append(p.Notes, ps...)
	r.noteAbsentNodes()

	pacemaker.WarnOfDLMAddresses(p, v, r.conf.Config())
	r.warnOfSharedNICs()
	if err := r.checkVotes(); err != nil {
		return err
	}
	return r.noteUnloaded()
}

// plannedTally counts the votes at this point of the plan.
func (r *rollout) plannedTally() quorum.Tally { return r.tallyWith(r.conf.Config(), r.members) }

// tallyWith returns the votes that members count right after they have loaded conf.
func (r *rollout) tallyWith(conf corosyncconf.Config, members []node.Member) quorum.Tally {
	if !r.device {
		return view.TallyWith(conf, members)
	}
	return quorumcheck.AssumePartition(conf, members).Tally()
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
		return fmt.Errorf("invalid quorum.expected_votes: %w", err)
	}
	return q.Set("expected_votes", strconv.Itoa(max(1, expected+votes)))
}

// leaveOut leaves nodes out of all rollouts that are planned from now on.
func (r *rollout) leaveOut(goes func(name string) bool) {
	r.nodes = lists.Filter(r.nodes, func(name string) bool { return !goes(name) })
	r.members = lists.Filter(r.members, func(m node.Member) bool { return !goes(m.Name) })
}

// confIsLoaded returns what must be seen once conf has taken effect. Every member
// runs its version, and the cluster has lost neither links nor quorum.
func (r *rollout) confIsLoaded(conf *corosyncconf.File) *node.Postcondition {
	return &node.Postcondition{
		Members: slices.Clone(r.members), Links: r.linksAfter, Version: conf.ConfigVersion(),
		Quorate:  r.quorate && r.tallyWith(conf.Config(), r.members).Quorate,
		Deadline: view.FormTime(len(r.members)),
	}
}

// membersAreTogether returns what must be seen after a step that changes no configuration: the members
// are together, and have not lost quorum.
func (r *rollout) membersAreTogether() *node.Postcondition {
	post := r.confIsLoaded(r.conf)
	post.Links = nil
	post.Version = 0
	return post
}

// findWaitForAll searches for a member that waits for all votes after a reload. It
// returns that member's version of corosync, or false if there is none.
//
// Up to 2.4.5 and 3.0.3, every reload sets the state of wait_for_all again.
// Quorum is then lost unless all expected votes are present. Since 2.4.6, 3.0.4
// and 3.1.0, only a start does that (votequorum_readconfig). What counts is
// whether wait_for_all was in force when corosync was started.
func findWaitForAll(v *view.View) (node.Version, bool) {
	isConfigured := v.Conf.Config().Quorum.WaitForAll // then it is also in force on nodes that are added

	for _, n := range v.Nodes {
		if !view.IsActive(&n) {
			continue
		}

		isInForce := isConfigured || slices.Contains(n.Facts.Runtime.Quorum.Flags, "WaitForAll")
		if isInForce && reloadRearmsWaitForAll(n.Facts.Corosync) {
			return n.Facts.Corosync, true
		}
	}
	return node.Version{}, false
}

func reloadRearmsWaitForAll(corosync node.Version) bool {
	if corosync.Major == 3 {
		return corosync.Compare(node.Version{Major: 3, Minor: 0, Patch: 4}) < 0
	}
	return corosync.Compare(node.Version{Major: 2, Minor: 4, Patch: 6}) < 0
}

// planPhases plans the phases of a command in order, up to the first that refuses it.
func planPhases(phases ...func() error) error {
	for _, plan := range phases {
		if err := plan(); err != nil {
			return err
		}
	}
	return nil
}

// dropTwoNode returns the phase that removes two_node if the remaining voters must not have it.
// The functions in extend can add to that change.
func (r *rollout) dropTwoNode(extend ...func(confChange) confChange) func() error {
	return func() error {
		if !r.dropsTwoNode(r.conf.Config()) {
			return nil
		}
		return r.planEdit("disable two_node again", func(f *corosyncconf.File) error { return f.SetTwoNode(false) }, extend...)
	}
}

// publishSteps returns the step that puts a new corosync.conf into /etc/pve, if there is one.
func (r *rollout) publishSteps(conf, old string) []node.Step {
	if !r.view.IsPVE() {
		return nil
	}
	return []node.Step{pve.PublishStep(r.stepID("publish"), conf, old, r.writableMembers())}
}

// publishActs returns the acts of an undo that put an earlier corosync.conf into /etc/pve.
func (r *rollout) publishActs(conf string) []node.Act {
	return lists.Map(r.publishSteps(conf, ""), func(s node.Step) node.Act { return s.Do })
}

// withPublish returns the reload and the step that puts the new corosync.conf into /etc/pve. That
// comes first, but /etc/pve can be written only with quorum. Without it, the reload comes first.
func (r *rollout) withPublish(reload node.Step, conf, old string) []node.Step {
	if r.quorate {
		return append(r.publishSteps(conf, old), reload)
	}
	steps := []node.Step{reload}
	for _, s := range r.publishSteps(conf, "") {
		s.Do.Soft = true
		steps = append(steps, s)
	}
	return steps
}

// writableMembers returns those of the view's WritableMembers that are members
// of the rollout now.
func (r *rollout) writableMembers() []string {
	members := node.MemberNames(r.members)
	return lists.Filter(r.view.WritableMembers(), func(name string) bool { return slices.Contains(members, name) })
}

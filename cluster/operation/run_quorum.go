package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/quorum"
)

// Before an act changes votes or membership, the executor reads the nodes and lets package quorumcheck play the act. It does so
// in a first run, in a resume and in a rollback. This file has what these share.
// run_guard.go applies it to steps, and rollback_quorum.go to undo acts.

const bringMembersBack = "Bring the offline members back online."

// forecast is what an act would do to the cluster as it is now.
type forecast struct {
	*quorumcheck.Cluster
	plan      *node.Plan
	act       node.Act
	seen      session.Snapshot
	witnesses func() quorumcheck.Witnesses // plays the act at its first call
}

// forecastOf plays an act on what the nodes have answered. others are nodes outside the plan.
func forecastOf(plan *node.Plan, act node.Act, seen session.Snapshot, others []*node.Facts) forecast {
	ids := map[string]node.ID{}
	for _, m := range plan.AwaitedMembers() {
		ids[m.Name] = m.ID
	}

	planned, _ := corosyncconf.Parse(node.ConfPath, plan.Blobs[act.Conf]) // the journal has checked its hash
	var conf *corosyncconf.File
	var nodes []quorumcheck.Node
	for _, name := range plan.NodeNames() {
		reply, isAsked := seen[name]
		n := quorumcheck.Node{Name: name, ID: ids[name], Runtime: reply.Runtime, IsStopped: seen.IsStopped(name)}
		if was := plan.Seen[name].Baseline; n.ID == 0 && was != nil && was.IsInCluster {
			n.ID = was.ID
		}

		switch {
		case reply.Conf != nil:
			n.Conf, n.ConfHash = reply.Conf, reply.ConfHash
		case act.Conf != "" && isAsked:
			n.Conf, n.ConfHash = planned, act.Conf
		}
		if conf == nil && reply.Runtime != nil {
			conf = quorumcheck.LoadedConf(reply.Runtime)
		}
		nodes = append(nodes, n)
	}

	for _, n := range nodes {
		if text, isPlanned := plan.Blobs[plan.Seen[n.Name].Conf]; conf == nil && isPlanned && act.Conf != "" { // only votes were read
			conf, _ = corosyncconf.Parse(node.ConfPath, text)
		}
		conf = cmp.Or(conf, n.Conf)
	}
	for _, f := range others {
		nodes = append(nodes, quorumcheck.NodeOf(f.Node, f))
	}

	c := quorumcheck.Observe(cmp.Or(conf, planned), nodes)
	return forecast{c, plan, act, seen, sync.OnceValue(func() quorumcheck.Witnesses { return c.Check(plan, act) })}
}

// quorumGuard makes the forecasts for one act, which may be checked several times.
type quorumGuard struct {
	run       *run
	earlier   []node.Step // the steps that are done; nil in a rollback
	others    []*node.Facts
	hasLooked bool // for nodes outside the plan
}

// forecast plays an act. If a second quorum depends on nodes outside the plan, it looks whether they have returned.
func (g *quorumGuard) forecast(ctx context.Context, act node.Act, seen session.Snapshot) forecast {
	r, plan := g.run, g.run.Entry.Plan
	if op.HasEffect(act.Ops, op.BeginsCorosync, op.RestartsCorosync) {
		g.addConfs(ctx, seen, act.Nodes)
	}

	f := forecastOf(plan, act, seen, g.others)
	isOutside := func(name string) bool { return !slices.Contains(r.Names(), name) }
	if g.hasLooked || r.executor.LookAround == nil || !f.dependsOnUnread() || !slices.ContainsFunc(f.Unread(), isOutside) {
		return f
	}

	g.hasLooked = true
	g.others = lists.Filter(r.executor.LookAround(ctx, plan), func(f *node.Facts) bool { return isOutside(f.Node) })
	return forecastOf(plan, act, seen, g.others)
}

// addConfs adds the corosync.conf of nodes to a snapshot. It reads those that no earlier step has installed.
func (g *quorumGuard) addConfs(ctx context.Context, seen session.Snapshot, names []string) {
	installed := map[string]string{} // the hash, by node
	for _, s := range g.earlier {
		for _, o := range s.Do.Ops {
			if op.EffectOf(o, true) == op.ReplacesConf && o.Node == "" {
				for _, name := range s.Do.Nodes {
					installed[name] = o.Blob
				}
			}
		}
	}

	for _, same := range lists.GroupBy(names, func(name string) string { return installed[name] }) {
		hash := installed[same[0]]
		if text, isPlanned := g.run.Entry.Plan.Blobs[hash]; isPlanned && !g.run.IsReopened() {
			seen.SetConf(same, hash, text)
		} else {
			g.run.AddConfs(ctx, seen, same)
		}
	}
}

// dependsOnUnread reports whether a second quorum follows if the unread nodes are running.
func (f forecast) dependsOnUnread() bool {
	return slices.ContainsFunc(f.witnesses().Needing(quorumcheck.Warn), quorumcheck.Witness.NeedsUnread)
}

// checkSecondQuorum refuses an act that would give a second partition quorum. The admin has been warned of the nodes that
// could not be read when the command began. A node that has fallen silent since is probably running.
func (r *run) checkSecondQuorum(ctx context.Context, f forecast) error {
	refusals := f.witnesses().Needing(quorumcheck.Refuse)
	hasFallenSilent := func(name string) bool { return r.Entry.Plan.Seen[name].Active }
	if !r.IsReopened() && slices.ContainsFunc(f.Unread(), hasFallenSilent) {
		refusals = append(refusals, lists.Filter(f.witnesses().Needing(quorumcheck.Warn), quorumcheck.Witness.NeedsUnread)...)
	}
	if len(refusals) > 0 {
		return problem.Problems{refusals[0].Refusal(describeChange(f.act) + " now")}
	}

	for _, s := range f.witnesses().LoneStarts() {
		id := f.IDsOf([]string{s.Node})[0]
		if f.seen.IsStopped(s.Node) && remote.IsCutOff(ctx, f.State.FileOf(id).Config(), r.Connection(s.Rival), id) {
			return problem.Problems{s.Refusal()}
		}
	}
	return nil
}

// describeChange says what an act does to corosync.
func describeChange(act node.Act) string {
	switch {
	case op.HasEffect(act.Ops, op.Reloads):
		return "reloading corosync"
	case act.StopsVoters(), op.HasEffect(act.Ops, op.EndsCorosync):
		return "stopping corosync"
	case op.HasEffect(act.Ops, op.BeginsCorosync, op.RestartsCorosync):
		return "starting corosync"
	case op.HasEffect(act.Ops, op.EndsDevice):
		return "stopping corosync-qdevice"
	}
	return "changing the votes"
}

// keepersOf returns the nodes that must have quorum all through an act.
func keepersOf(act node.Act) []string {
	switch {
	case act.StopsVoters():
		return node.MemberNames(lists.Filter(act.Postcondition.Members, func(m node.Member) bool { return !slices.Contains(act.Leave, m.ID) }))
	case act.NeedsQuorum(), quorumcheck.StopsDeviceAlone(act):
		return act.Nodes
	}
	return nil
}

// worstCase returns what the act may do to the votes. Before a stop, the members that have not answered count as gone,
// because corosync takes a while to notice that a member has died. The nodes of Act.Leave may stop only in a later act.
func (f forecast) worstCase() []node.Act {
	if !f.act.StopsVoters() && !quorumcheck.StopsDeviceAlone(f.act) {
		return []node.Act{f.act}
	}

	silent := lists.Filter(f.Running(), func(name string) bool { return !f.seen.IsRunning(name) })
	acts := []node.Act{node.ActOn(silent, op.StopUnit("corosync")), f.act}
	if f.act.StopsVoters() {
		acts[1] = node.ActOn(f.NamesOf(f.act.Leave), op.StopUnit("corosync"))
	}
	return acts
}

// losses returns the witnesses in which any of these nodes loses quorum, even for a moment.
func (f forecast) losses(names []string) quorumcheck.Witnesses {
	all := f.Check(f.plan, f.worstCase()...).Of(quorumcheck.LosesQuorum).Assuming(quorumcheck.Certain)
	return lists.Filter(all, func(w quorumcheck.Witness) bool {
		return !w.IsUnavoidable && len(lists.Without(w.Nodes, names)) < len(w.Nodes)
	})
}

// checkQuorumKept refuses an act in which one of its keepers would lose quorum, or after which none would have it.
func (f forecast) checkQuorumKept() error {
	keepers := lists.Filter(keepersOf(f.act), f.seen.IsRunning)
	if losses := f.losses(keepers); len(losses) > 0 {
		return f.lossRefusal(losses[0].Nodes[0], losses[0].Tally)
	}
	if quorumcheck.StopsDeviceAlone(f.act) || len(keepers) == 0 {
		return nil
	}

	ids := f.IDsOf(keepers)
	for _, after := range f.After(f.plan, f.worstCase()...) {
		if len(ids) > 0 && !after.HasQuorum(ids) {
			return f.lossRefusal(keepers[0], after.Tally(ids[0]))
		}
	}
	return nil
}

func (f forecast) lossRefusal(name string, left quorum.Tally) error {
	remedy := bringMembersBack
	votes := fmt.Sprintf("%d of %d votes would remain, %d required", left.Votes, left.Expected, left.Quorum)
	switch {
	case votequorum.HasEnoughVotes(left) && f.act.Waits:
		votes = fmt.Sprintf("%d of %d votes present, %d required", left.Votes, left.Expected, left.Expected)
	case votequorum.HasEnoughVotes(left):
		votes = fmt.Sprintf("%d of %d votes would remain, but wait_for_all still requires all of them", left.Votes, left.Expected)
	case f.act.Conf != "":
		votes = fmt.Sprintf("%d of %d votes present, %d required", left.Votes, left.Expected, left.Quorum)
	case quorumcheck.StopsDeviceAlone(f.act):
		remedy = "Bring the offline members back online before restarting corosync-qdevice on this node."
	}
	if f.act.StopsVoters() {
		name = "" // it concerns the whole cluster
	}
	return problem.Problems{problem.New(problem.CodeQuorum, name, howto.Say(remedy),
		"%s now would cause a loss of quorum: %s", describeChange(f.act), votes)}
}

// withSplitBrain puts a split brain before the cause of a failure.
func (r *run) withSplitBrain(ctx context.Context, cause error) error {
	if problem.ProblemsOf(cause).HasCode(problem.CodeSplitBrain, "") {
		return cause
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	if err := r.checkOneQuorum(ctx, r.Names()); err != nil {
		return node.JoinErrors(err, cause)
	}
	return cause
}

// checkOneQuorum returns an error if the nodes have quorum in several partitions.
func (r *run) checkOneQuorum(ctx context.Context, names []string) error {
	seen := r.AskNodes(ctx, lists.Filter(names, func(name string) bool { return r.Connection(name) != nil }))
	var sides []string
	for _, names := range forecastOf(r.Entry.Plan, node.Act{}, seen, nil).QuoratePartitions() {
		sides = append(sides, text.PlusList(names))
	}
	if len(sides) < 2 {
		return nil
	}

	return problem.Problems{problem.New(problem.CodeSplitBrain, "",
		howto.Step("To see how to end it, run", howto.Tool("status")), "split brain: %s each have quorum", problem.AndList(sides))}
}

// watchedDuring returns the members among which a split brain ends the wait for an act. A node that the act starts may have
// quorum alone until it has joined. And a plan that was made during a split brain waits for the sides to merge.
func (r *run) watchedDuring(act node.Act) []string {
	seen := r.Entry.Plan.Seen
	names := node.MemberNames(act.Postcondition.Members)
	quorate := lists.Filter(names, func(name string) bool { return seen[name].Quorate && seen[name].Conf == seen[names[0]].Conf })
	if slices.ContainsFunc(quorate, func(name string) bool { return !slices.Equal(seen[name].Members, seen[quorate[0]].Members) }) {
		return nil
	}
	if op.HasEffect(act.Ops, op.BeginsCorosync, op.RestartsCorosync) || op.Means(op.Reboots, act.Ops...) {
		return lists.Without(quorate, act.Nodes)
	}
	return quorate
}

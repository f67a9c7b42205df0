package operation

import (
	"context"
	"errors"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/quorum"
)

// A rollback waits for a node that does not answer, and then leaves it out. The others are rolled back
// without it, unless it may still run as a member. In that case the rollback stops, and op undo
// continues when the node is back.

// takeSnapshot asks all nodes that take part. It waits for those that do not answer, and leaves
// them out of the rollback if they stay silent.
func (rb *rollback) takeSnapshot(ctx context.Context) snapshot {
	for {
		var seen snapshot
		_ = retryIfSlow(len(rb.plan.Nodes), func() error {
			seen = rb.run.askNodes(ctx, rb.presentNodes())
			return nil
		})

		silent := seen.silentNodes()
		if len(silent) == 0 || ctx.Err() != nil {
			return seen
		}

		err := node.Each(silent, func(name string) error {
			return node.WrapStepError(name, "undo", rb.awaitAnswer(ctx, name, seen[name].err))
		})
		rb.leaveOut(err)
	}
}

// awaitAnswer waits until a node answers again. err is why it has not answered.
func (rb *rollback) awaitAnswer(ctx context.Context, name string, err error) error {
	began := time.Now()
	for time.Since(began) < rb.grace {
		if !pauseFor(ctx, 500*time.Millisecond) {
			break
		}
		if node.LostConnection(err) {
			rb.run.dropNode(name)
		}

		_, err = rb.run.readRuntime(ctx, name)
		if err == nil || node.IsNotRunning(err) {
			return nil
		}
	}
	return err
}

// leaveOut leaves the nodes that err names out of the rollback.
func (rb *rollback) leaveOut(err error) {
	for _, name := range node.NamedNodes(err) {
		rb.run.dropNode(name)
		rb.leftOut[name] = true
	}
	if err != nil {
		rb.lost = append(rb.lost, err)
	}
}

// presentNodes returns the nodes that take part in the rollback.
func (rb *rollbackState) presentNodes() []string {
	return lists.Filter(rb.plan.NodeNames(), rb.takesPart)
}

func (rb *rollbackState) takesPart(name string) bool { return !rb.leftOut[name] }

// leftOutIDs returns the node ids of the nodes that are left out, as far as the plan
// names them.
func (rb *rollbackState) leftOutIDs() []node.ID {
	var ids []node.ID
	for _, m := range rb.plan.AwaitedMembers() {
		if rb.leftOut[m.Name] {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// withSafeStarts removes all starts from an act while a lost node may still run as a member.
func (rb *rollbackState) withSafeStarts(act node.Act, seen snapshot) node.Act {
	if rb.mayLostNodeRun(seen) {
		act.Ops = withoutStart(act.Ops)
	}

	// If corosync dies on a running node after this snapshot, it must stay down. That node may have
	// been the only one that knew what became of a lost node.
	onlyStartsCorosync := slices.Equal(act.Ops, []node.Op{op.StartUnit("corosync")})
	if onlyStartsCorosync {
		act.Nodes = lists.Filter(act.Nodes, func(name string) bool { return !seen.isRunning(name) })
	}
	return act
}

// checkLostNodes refuses to continue if a node that is left out may still run as a member.
func (rb *rollbackState) checkLostNodes(seen snapshot) error {
	if !rb.mayLostNodeRun(seen) {
		return nil
	}
	names := rb.plan.NodeNames()
	lost := names[slices.IndexFunc(names, func(name string) bool { return rb.leftOut[name] })]
	remedy := howto.Join(howto.Step("Either bring the node back online or shut it down"), thenUndo())
	if !seen.seesMember(rb.leftOutIDs()) {
		remedy = adviceIfHolder(rb.plan, rb.last, lost, "undo", lostQuorumRemedy)
	}
	return (&problem.NodeError{Node: lost, Code: problem.CodeUnreachable,
		Err: errors.New("the node is unreachable, but may still be running as a member with the changes that are being rolled back"),
	}).With(remedy)
}

// lostQuorumRemedy is the remedy for a lost node that may have quorum while the others have none.
var lostQuorumRemedy = howto.Join(
	howto.Step("Bring the node back online, then retry the rollback"),
	howto.OrIf("If the node has failed permanently, the other nodes need quorum first. Start corosync on each of them",
		howto.OnEvery("systemctl start corosync")),
	howto.Step("Then check what else is needed", howto.Tool("doctor")))

// mayLostNodeRun reports whether a node that is left out may still run as a member of the cluster.
func (rb *rollbackState) mayLostNodeRun(seen snapshot) bool {
	if len(rb.leftOut) == 0 {
		return false
	}
	if seen.seesMember(rb.leftOutIDs()) {
		return true
	}

	// No node sees it, but it may be in another partition, and have quorum there.
	othersLackQuorum := rb.plan.ChangesRunningCluster() && !seen.hasQuorum(rb.presentNodes()...)
	return othersLackQuorum && rb.mayHaveQuorumElsewhere()
}

// mayHaveQuorumElsewhere reports whether the nodes that are left out could have quorum on their own,
// with any of the plan's configurations. If the plan has none, it assumes that they could.
func (rb *rollbackState) mayHaveQuorumElsewhere() bool {
	for _, s := range shiftsUpTo(rb.plan, rb.last) {
		if rb.leftOut[s.holder] {
			return true // it may have a spare vote, which no configuration shows
		}
	}

	hasConf := false
	for _, text := range rb.plan.Blobs {
		f, err := corosyncconf.Parse(node.ConfPath, text)
		if err != nil || len(f.Config().Nodes) == 0 {
			continue
		}

		hasConf = true
		if rb.leftOutMayHaveQuorum(f.Config()) {
			return true
		}
	}
	return !hasConf
}

// leftOutMayHaveQuorum is mayHaveQuorumElsewhere for one configuration. A quorum device may vote for
// the nodes that are left out.
func (rb *rollbackState) leftOutMayHaveQuorum(conf corosyncconf.Config) bool {
	var votes, nodes int
	for _, n := range conf.Nodes {
		if rb.leftOut[n.Label()] {
			votes += n.Votes
			nodes++
		}
	}
	if nodes > 0 && !rb.plan.StopsAll() { // otherwise one dead node would keep the whole cluster stopped
		votes += conf.DeviceVotes()
	}

	needed := quorum.Needed(conf.ExpectedVotes(), votes, nodes, conf.Quorum.TwoNode)
	mayWinTie := conf.Quorum.AutoTieBreaker && 2*votes >= conf.ExpectedVotes()
	return votes > 0 && (votes >= needed || mayWinTie)
}

// areMembersLeftOut reports whether all of these nodes are left out, while a node that answers still
// sees a left-out node as a member.
func (rb *rollbackState) areMembersLeftOut(nodes []string, seen snapshot) bool {
	areAllLeftOut := len(nodes) > 0 && !slices.ContainsFunc(nodes, rb.takesPart)
	return areAllLeftOut && seen.seesMember(rb.leftOutIDs())
}

// changesConfOrKey reports whether ops give members another configuration or key. A
// member that does not answer would not get it.
func changesConfOrKey(ops []node.Op) bool {
	return op.TraitsOf(ops...).Has(op.InstallsConf | op.ChangesKey)
}

// withLostNodes adds to err the nodes that were lost during the rollback.
func (rb *rollback) withLostNodes(err error) error {
	return node.JoinErrors(append([]error{err}, rb.lost...)...)
}

// describeLeftOut returns a suffix for the description of a step, which names the nodes that do not answer.
func (rb *rollback) describeLeftOut(step node.Step) string {
	absent := lists.Without(step.Do.Nodes, rb.presentNodes())
	if len(absent) == 0 || rb.isLate() {
		return ""
	}
	return " (skipped on " + problem.AndList(absent) + ": unreachable)"
}

func (rb *rollback) howToRollBackLater(name string) howto.Remedy {
	remedy := howto.If("When the node is back online, finish the rollback", howto.Tool("op", "undo", rb.run.entry.ID))
	was := rb.plan.Seen[name]
	wasMember := was.Version > 0 || was.Baseline != nil && was.Baseline.IsInCluster
	if wasMember {
		remove := howto.Tool("delnode", "--offline", name)
		remedy = howto.Join(remedy, howto.OrIf("If the node has failed permanently, remove it from the cluster", remove))
	}
	return remedy
}

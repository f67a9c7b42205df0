package operation

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// guardAct refuses an act of a step that would cause a split brain, or cost quorum or the last link right now. Members may
// have died or returned since the plan was made.
func (r *run) guardAct(ctx context.Context, step node.Step) error {
	steps, a := r.Entry.Plan.Steps, step.Do
	guard := &quorumGuard{run: r, earlier: steps[:max(0, slices.IndexFunc(steps, func(s node.Step) bool { return s.ID == step.ID }))]}
	err := retryIfSlow(len(a.Nodes), func() error {
		if err := guard.checkStep(ctx, a); err != nil {
			return err
		}
		return r.guardLinks(ctx, a)
	})
	r.hasChangedVotes = r.hasChangedVotes || err == nil && quorumcheck.ChangesVotes(a)
	return err
}

// retryIfSlow calls ask, and repeats it if it took long: a member may have been lost since the first
// answers arrived. ask runs at most three times. It is given more time for many members, because only
// node.MaxAnswers of them are asked at once.
func retryIfSlow(members int, ask func() error) error {
	patience := 500 * time.Millisecond * time.Duration(1+members/node.MaxAnswers)
	for range 3 {
		began := time.Now()
		if err := ask(); err != nil {
			return err
		}
		if time.Since(began) < patience {
			break
		}
	}
	return nil
}

// checkStep asks every node of the plan, because corosync takes a second or more to notice that a member has died.
func (g *quorumGuard) checkStep(ctx context.Context, a node.Act) error {
	r := g.run
	if !needsQuorumCheck(r.Entry.Plan, a) {
		return nil
	}

	read := session.RuntimeOf
	if a.Conf != "" { // the plan has the file
		read = r.VotesOf
	}
	seen := r.AskWith(ctx, r.Names(), read)
	f := g.forecast(ctx, a, seen)
	if err := checkKeepersAnswer(a, seen); err != nil {
		return node.JoinErrors(f.checkQuorumKept(), err)
	}
	if err := cmp.Or(r.checkSecondQuorum(ctx, f), f.checkQuorumKept(), checkStillTogether(a, seen), r.checkConsent(f.loneStarts())); err != nil {
		return err
	}
	if a.StopsVoters() && r.Entry.Plan.Pauses {
		return r.checkOthersUp(a.Postcondition.Members, seen)
	}
	return nil
}

// needsQuorumCheck reports whether the nodes must be read before a step. A stop of the whole cluster must not wait for a node that
// hangs. A change of the key loads the same votes again, and must follow the new key file without delay. A power-off
// must follow the verdict of the workloads without delay.
func needsQuorumCheck(plan *node.Plan, a node.Act) bool {
	stopsWholeCluster := plan.StopsAll() && op.HasEffect(a.Ops, op.EndsCorosync)
	isExempt := stopsWholeCluster || op.Means(op.ChangesKey, a.Ops...) || a.HasOp(op.KindPowerOff) || createsCluster(plan)
	return quorumcheck.IsGuarded(a) || quorumcheck.ChangesVotes(a) && !isExempt
}

// createsCluster reports whether no node of a plan was in the cluster, so that there is no quorum to protect.
func createsCluster(plan *node.Plan) bool {
	for _, was := range plan.Seen {
		if was.Baseline == nil || was.Baseline.IsInCluster {
			return false
		}
	}
	return len(plan.Seen) > 0
}

// checkKeepersAnswer refuses an act unless the nodes that must keep quorum have reported their votes. For a stop, one is enough.
func checkKeepersAnswer(a node.Act, seen session.Snapshot) error {
	if !a.StopsVoters() {
		return node.Each(keepersOf(a), func(name string) error {
			if !seen.IsRunning(name) && (a.NeedsQuorum() || !seen.IsStopped(name)) {
				return node.WrapError(name, seen[name].Err)
			}
			return seen.CheckAnswered([]string{name})
		})
	}

	members := node.MemberNames(a.Postcondition.Members)
	hasAnswered := func(name string) bool { return len(seen.QuorumStatus(name).Members) > 0 }
	areAllStopped := len(members) > 0 && len(lists.Filter(members, seen.IsStopped)) == len(members)
	if areAllStopped || slices.ContainsFunc(members, hasAnswered) {
		return nil
	}
	return problem.Problems{problem.New(problem.CodeQuorum, "", howto.Step("Bring the other members back online"),
		"stopping corosync now could cause a loss of quorum: no other member is responding")}
}

// checkStillTogether refuses a reload that is meant for one quorate partition, if a node has dropped out of that. The node would
// miss the reload. If it got one of its own, two_node could give it quorum.
func checkStillTogether(a node.Act, seen session.Snapshot) error {
	if !a.NeedsQuorum() {
		return nil
	}
	return node.Each(a.Nodes, func(name string) error {
		if status := seen.QuorumStatus(name); status.Quorate || len(status.Members) >= len(a.Nodes) {
			return nil
		}
		return &problem.NodeError{Node: name, Code: problem.CodeQuorum, Remedy: howto.Say(bringMembersBack),
			Err: errors.New("cannot reload corosync now: the node has lost contact with the other members")}
	})
}

// guardLinks refuses to remove or interrupt a link unless one of the links in a.Carry connects
// all members right now.
func (r *run) guardLinks(ctx context.Context, a node.Act) error {
	if len(a.Carry) == 0 || a.Postcondition == nil {
		return nil
	}

	seen := r.AskNodes(ctx, node.MemberNames(a.Postcondition.Members))
	return checkLinkRemoval(a.Carry, a.Postcondition.Members, seen)
}

// checkLinkRemoval returns the reason why no link may be removed or interrupted now,
// or nil. One of the links that stay must connect all members. The members must have been asked.
func checkLinkRemoval(stay []int, members []node.Member, seen session.Snapshot) error {
	missing := ""
	for _, link := range stay {
		missing = seen.MissingLink(link, members)
		if missing == "" {
			return nil
		}
	}
	if err := seen.CheckAnswered(node.MemberNames(members)); err != nil { // then the links may be fine
		return err
	}

	return problem.Refusal(problem.CodeLinkDown, "", howto.Step("Repair the other links first"),
		"no other link currently connects all members: %s", missing)
}

package watch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/poll"
	"clusterctl/ssh"
)

// A drained node's copy of a promotable resource falls behind. This file keeps such a node in standby
// while Pacemaker could still promote that copy, which would lose data.

// awaitSafeUndrain waits until the drain of a node may end. If it may not because of an outdated copy,
// it records the refusal, which also prevents a rollback.
func (p *pacemaker) awaitSafeUndrain(ctx context.Context, name string, snap status) (isSafe bool) {
	if snap.pacemaker == nil {
		return true
	}

	member := p.memberIn(snap.pacemaker, name)
	isHealthy := member.Online && !member.Unclean && !member.Shutdown
	if !isHealthy || p.isFenced(name) {
		return false
	}

	refusal := p.awaitCurrentScores(ctx, name, snap)
	if len(refusal) > 0 {
		p.recovery.findings = append(p.recovery.findings, refusal...)
		p.recovery.keepsNodeDrained = true
		return false
	}
	return true
}

// guardUndrain refuses to end a drain while an outdated copy on the node could be promoted.
func (p *pacemaker) guardUndrain(ctx context.Context, act node.Act, present []string) error {
	if !p.hasPromoted() || !act.HasOp(op.KindUndrain) {
		return nil
	}

	var ps problem.Problems
	for _, name := range act.Nodes {
		snap := p.readAndTrack(ctx, status{})
		if snap.state() != stateUnknown && slices.Contains(present, name) {
			ps = append(ps, p.awaitCurrentScores(ctx, name, snap)...)
		}
	}
	return ps.Err()
}

// memberIn returns a node of the plan as Pacemaker has it, or the zero Node.
func (p *pacemaker) memberIn(s *crm.State, name string) crm.Node {
	if was := p.Entry.Plan.Seen[name].Baseline; was != nil {
		return s.Member(was.ID)
	}
	return crm.Node{}
}

// awaitCurrentScores waits until the agents have lowered the promotion scores of the outdated copies on
// a drained node. After a timeout it refuses only if a service is down, because only then does Pacemaker
// have a reason to move the promoted role.
func (p *pacemaker) awaitCurrentScores(ctx context.Context, name string, snap status) problem.Problems {
	explain := p.ExplainChanges()
	var refusal problem.Problems
	for attempt := range poll.Attempts(ctx, min(promotionLimit, p.recovery.limit), poll.Every(time.Second)) {
		if attempt > 0 {
			if next := p.readAndTrack(ctx, snap); next.state() != stateUnknown {
				snap = next
			}
		}

		member := p.memberIn(snap.pacemaker, name)
		stale := p.services.staleCopiesOn(member.Name, snap.pacemaker)
		if len(stale) == 0 || !member.Standby {
			return nil
		}
		explain(fmt.Sprintf("until the outdated instance of %s on %s can no longer be promoted", stale[0], name))
		refusal = staleCopyRefusal(name, member, stale)
	}

	if snap.state() == stateRunning {
		return nil
	}
	return refusal
}

func staleCopyRefusal(name string, member crm.Node, stale []string) (ps problem.Problems) {
	ps.Add(problem.CodeResource, name,
		howto.Join(howto.Step("Repair the service on the other nodes"),
			howto.Or("Alternatively, take this node out of standby, but only if you are certain that it has all the data"),
			howto.Step("To do so, run this on any member",
				howto.OnAny(ssh.Quote("crm_standby", "--node", member.Name, "--delete")))),
		"leaving the node in standby: its instance of %s may be missing recent writes, "+
			"and Pacemaker could still promote that instance because its promotion score is outdated",
		problem.AndList(stale))
	return ps
}

// staleCopiesOn returns the resources that Pacemaker could promote on a drained node, although another
// node may have accepted writes since. A copy is not stale if the node was the last primary, or if the
// primary has not moved.
func (w *resources) staleCopiesOn(name string, s *crm.State) (stale []string) {
	serving := w.before.ServingNodes(s)
	for _, stopped := range s.StoppedCandidates {
		id := stopped.Resource
		couldBePromoted := stopped.Node == name && stopped.IsPromotable()
		if !couldBePromoted || !slices.Contains(w.before.Promoted, id) {
			continue
		}

		hasPrimaryStayed := slices.ContainsFunc(serving[id], func(on string) bool { return slices.Contains(w.ranOn[id], on) })
		if !hasPrimaryStayed && !w.wasLastPrimary(id, name, s) {
			stale = append(stale, id)
		}
	}
	return stale
}

// wasLastPrimary reports whether it is certain that no other node has served a resource after this one.
func (w *resources) wasLastPrimary(id, name string, s *crm.State) bool {
	mayHaveServedElsewhere := slices.ContainsFunc(w.before.NewFailures(s), func(f crm.Failure) bool {
		hasNeverServed := f.Action == "start" || f.Action == "promote" && !f.HasTimedOut()
		return f.Resource == id && f.Node != name && !hasNeverServed
	})
	isPromoting := slices.ContainsFunc(s.Resources, func(r crm.Resource) bool {
		return r.ID == id && r.Pending == "Promoting"
	})
	return slices.Equal(w.lastOn[id], []string{name}) && !mayHaveServedElsewhere && !isPromoting
}

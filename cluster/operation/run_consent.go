package operation

import (
	"context"
	"slices"
	"strings"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// The admin has consented to the harms of a plan, but not to those of its rollback, nor to those that arise because the
// cluster has changed since. The executor therefore forecasts the harms of each act, and checks that they are accepted.

// checkConsent refuses a step with harms that the admin has not accepted.
func (r *run) checkConsent(harms problem.Problems) error {
	return r.refuseHarms(harms, func(words string) howto.Remedy {
		if r.Entry.Plan.Pauses {
			return howto.If("To continue anyway, run", howto.Tool("op", "resume", r.Entry.ID, "--accept", words))
		}
		if r.IsReopened() { // the rollback closes the operation, so op resume would find nothing
			return howto.If("To continue anyway, repeat the command that began this operation with --accept " + ssh.Quote(words))
		}
		return howto.If("To continue anyway, run the command again with --accept " + ssh.Quote(words))
	})
}

// checkConsent refuses an undo act with harms that the admin has not accepted. The operation then stays open.
func (rb *rollback) checkConsent(f forecast) error {
	harms := f.loneStarts()
	if losers := rb.losersOf(f); len(losers) > 0 {
		harms.AddHarm(problem.Outage, problem.CodeQuorum, losers, "", howto.None,
			"the rollback would take quorum away from %s", problem.NamesOrCount(losers))
	}

	return rb.run.refuseHarms(harms, func(words string) howto.Remedy {
		return howto.If("To finish the rollback anyway, run", howto.Tool("op", "undo", rb.run.Entry.ID, "--accept", words))
	})
}

// refuseHarms returns the harms that no accepted word covers, followed by the remedy that accepts them.
func (r *run) refuseHarms(harms problem.Problems, howToAccept func(words string) howto.Remedy) error {
	accepted := risk.NewAccepted(slices.Concat(r.Entry.Plan.Accepted, r.executor.Accept)...)
	refusal := lists.Filter(harms, func(p problem.Problem) bool { return !accepted.CoversHarm(p.Harm) })
	if len(refusal) == 0 {
		return nil
	}

	for i := range refusal {
		refusal[i] = refusal[i].AsRefusal()
	}
	refusal.Add(problem.CodeNeedsAccept, "", howToAccept(strings.Join(refusal.AcceptWords(), ",")),
		"the operation has stopped before a risk that has not been accepted")
	return refusal
}

// loneStarts returns the harm of an act that starts nodes with a quorum of their own, if it does.
func (f forecast) loneStarts() problem.Problems {
	if starts := f.witnesses().LoneStarts(); len(starts) > 0 {
		return problem.Problems{quorumcheck.LoneStartWarning(starts, howto.None)}
	}
	return nil
}

// losersOf returns the nodes that an undo act leaves without quorum. It ignores a quorum that the command itself has
// caused: that of a node which had none before, and those of a split brain.
func (rb *rollback) losersOf(f forecast) []string {
	if rb.plan.StopsAll() || rb.run.hasChangedVotes && len(f.QuoratePartitions()) > 1 {
		return nil
	}

	wasRunning := func(name string) bool { return rb.plan.Seen[name].Active } // the others may leave again, unless quorum ends with them
	losers := lists.Filter(f.witnesses().Assuming(quorumcheck.Certain).Lasting().Nodes(), wasRunning)
	losers = append(losers, f.LastQuorumStopped(rb.plan, f.act)...)
	return lists.Filter(lists.SortedSet(losers), func(name string) bool {
		return !rb.plan.IsNew(name) && (rb.plan.Seen[name].Quorate || rb.run.IsReopened())
	})
}

// checkUnjoined refuses to start Pacemaker if nodes that the plan has started have not joined, because Pacemaker
// would fence them.
func (r *run) checkUnjoined(ctx context.Context, missing []string) error {
	if len(missing) == 0 || !r.work.MayFenceAtStart(ctx) {
		return nil
	}

	var harms problem.Problems
	harms.AddHarm(problem.Reset, problem.CodeFence, missing, "", session.HowToFindCause(),
		"if fencing is enabled, starting Pacemaker now would fence %s for not having joined (startup-fencing)", problem.AndList(missing))
	return r.checkConsent(harms)
}

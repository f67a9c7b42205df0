package planner

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// A node that misses a rotation of the key is locked out: it reaches no other node, and so cannot disturb them. But it also
// never learns that they are running. If somebody forces quorum on it, that split brain lasts. So no command locks a node out
// on its own, and key rotate does so only with consent.

// checkLockOut adds the harm of a new key for each offline node. It refuses if such a node could act on its own.
func (r *rollout) checkLockOut() error {
	absent := view.NamesOf(r.absentNodes())
	if len(absent) == 0 {
		return nil
	}

	if obstacle := r.findLockOutObstacle(absent); obstacle != "" {
		return problem.Refusal(problem.CodeUnreachable, absent[0], howToBringBack(r.view, absent...),
			"the node is unreachable, and cannot be locked out with a new authkey: %s", obstacle)
	}
	for _, name := range absent {
		r.plan.Notes.AddHarm(problem.SecondQuorum, problem.CodeSecondQuorum, []string{name}, name,
			howto.Join(howto.Step("If possible, bring the node back online first"), advice.HowToUpdateLater(name)),
			"the node is offline and will be locked out; if anybody then forces quorum on it, the split brain will not end by itself")
	}
	return nil
}

// findLockOutObstacle says why nodes must not be locked out, or returns "".
func (r *rollout) findLockOutObstacle(absent []string) string {
	v := r.view
	model, who := v.QuorumModel(), problem.NamesOrCount(absent)
	switch {
	case r.mayLeakKey():
		return "csync2 could copy the new key to a removed node"
	case model.MayKeepQuorumAlone(v.Conf, absent, true):
		return who + " may still be running with quorum in a separate partition"
	case len(model.Unmodelled()) > 0:
		return fmt.Sprintf("%s might get quorum with %s", who, problem.AndList(model.Unmodelled()))
	}
	return cmp.Or(findOwnQuorum(v, v.Conf, absent), findActingPacemaker(v, absent))
}

// mayLeakKey reports whether csync2 is in use, and nodes have left with the key. The absent nodes may still list those as hosts.
func (r *rollout) mayLeakKey() bool {
	usesCsync2 := func(f *node.Facts) bool {
		hosts, err := r.view.Csync2Hosts(f)
		return len(hosts) > 0 || err != nil
	}
	return len(formerKeyHolders(r.view)) > 0 && slices.ContainsFunc(r.view.ReachedFacts(), usesCsync2)
}

// findOwnQuorum says how nodes could get quorum if they boot with the file conf and meet no other node, or returns "".
func findOwnQuorum(v *view.View, conf *corosyncconf.File, names []string) string {
	model, who := v.QuorumModel(), problem.NamesOrCount(names)
	switch {
	case model.MayGainQuorumAlone(conf, names, false):
		return fmt.Sprintf("%s would have quorum on %s", who, text.SingularOrPlural(len(names), "its own", "their own"))
	case model.MayGainQuorumAlone(conf, names, true):
		return who + " could get quorum from the quorum device"
	}
	return ""
}

// findActingPacemaker says how Pacemaker on nodes could act without quorum, or returns "". It would start every resource, and
// fence the members, which it has never seen.
func findActingPacemaker(v *view.View, names []string) string {
	who := problem.NamesOrCount(names)
	mayStartPacemaker := func(f *node.Facts) bool { return pacemaker.Runs(f) || f.CIB && f.Units[pacemaker.Unit].Enabled }
	switch contact := pacemaker.Contact(v); {
	case contact != nil && contact.Facts.Pacemaker.ActsWithoutQuorum:
		return fmt.Sprintf("Pacemaker on %s would act without quorum (no-quorum-policy=%s)", who, contact.Facts.Pacemaker.NoQuorumPolicy)
	case contact == nil && slices.ContainsFunc(v.ReachedFacts(), mayStartPacemaker):
		return fmt.Sprintf("Pacemaker on %s might act without quorum, and no member reports its no-quorum-policy", who)
	}
	return ""
}

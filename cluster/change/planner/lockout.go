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

	if obstacle := findLockOutObstacle(r.view, absent); obstacle != "" {
		return problem.Refusal(problem.CodeUnreachable, absent[0], howToBringBack(r.view, absent...),
			"the node is unreachable, and cannot be locked out with a new authkey: %s", obstacle)
	}
	for _, n := range r.absentNodes() {
		cause := "anybody then forces quorum on it"
		if last := r.view.LastVersion(n.Conf.ID); last < runningVersion(r.plan) { // that file is not known
			cause = "an older corosync.conf gives it quorum, or anybody forces quorum on it"
		}
		r.plan.Notes.AddHarm(problem.SecondQuorum, problem.CodeSecondQuorum, []string{n.Name}, n.Name,
			howto.Join(howToBringBack(r.view, n.Name), advice.HowToUpdateLater(n.Name)),
			"the node is offline and will be locked out; if %s, the split brain will not end by itself", cause)
	}
	return nil
}

// howToLockOut returns the alternative to advice.SyncFirst for a node that may boot at any time. It is howto.None if the key
// cannot be rotated.
func howToLockOut(v *view.View, name string) howto.Remedy {
	var ps problem.Problems
	if advice.CheckRekeyable(&ps, v, nil); len(ps) > 0 {
		return howto.None
	}
	return howto.OrIf("If "+name+" may boot before that, lock it out with a new authkey, which has a risk of its own", howto.Tool("key", "rotate"))
}

// findLockOutObstacle says why nodes must not be locked out, or returns "".
func findLockOutObstacle(v *view.View, absent []string) string {
	model, who := v.QuorumModel(), problem.NamesOrCount(absent)
	switch {
	case mayLeakKey(v):
		return "csync2 could copy the new key to a removed node"
	case model.MayKeepQuorumAlone(v.Conf, absent, true):
		return who + " may still be running with quorum in a separate partition"
	case len(model.Unmodelled()) > 0:
		return fmt.Sprintf("%s might get quorum with %s", who, problem.AndList(model.Unmodelled()))
	}
	return cmp.Or(findOwnQuorum(v, v.Conf, absent), findActingPacemaker(v, absent))
}

// mayLeakKey reports whether csync2 is in use, and nodes have left with the key. The absent nodes may still list those as hosts.
func mayLeakKey(v *view.View) bool {
	usesCsync2 := func(f *node.Facts) bool {
		hosts, err := v.Csync2Hosts(f)
		return len(hosts) > 0 || err != nil
	}
	return len(formerKeyHolders(v)) > 0 && slices.ContainsFunc(v.ReachedFacts(), usesCsync2)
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

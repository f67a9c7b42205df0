package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// noteUnloaded warns of the earlier edits that a rollout activates along with its own change.
// It refuses those that need a restart: after a reload, corosync shows some of them without
// using them, and a node that starts later would not fit the others. For nodes that leave, that is a harm instead,
// because a restart may have to wait for their removal.
func (r *rollout) noteUnloaded() error {
	v, p := r.view, r.plan
	if len(p.Steps) == 0 {
		return nil
	}

	var ps problem.Problems
	for _, u := range view.FindUnloaded(v, view.SyncedMembers(v), v.Conf) {
		own := corosyncconf.Compare(v.Conf, r.conf, v.Release())
		u.Changes = slices.DeleteFunc(u.Changes, func(c corosyncconf.Change) bool {
			isOverwritten := slices.ContainsFunc(own, func(o corosyncconf.Change) bool { return o.Path == c.Path })
			return isOverwritten || c.Path == node.KeyPath && p.Rekeys()
		})
		switch {
		case len(u.Changes) == 0:
		case u.IsReloadable() || p.StopsAll():
			ps.AddNote(problem.Harmless("the edit is the admin's own, and the plan is checked with it"),
				problem.CodeConfigPending, "", howto.If("If you do not want that edit, revert it first"),
				"this will also apply an earlier edit that corosync has not loaded yet (%s)", u.Describe())
		case !u.SplitsCluster() || u.IsOnlyKey() && !p.Starts(): // only a node that starts reads the key
			ps = append(ps, beyondReloadProblem(v, u).AsNote(problem.Harmless("the edit stays pending, and the nodes still fit each other")))
		case len(r.leaving) > 0:
			p := beyondReloadProblem(v, u)
			ps.AddHarm(problem.Outage, problem.CodeConfigPending, nil, "", p.Remedy, "%s", p.Message)
		default:
			ps = append(ps, beyondReloadProblem(v, u))
		}
	}

	p.Notes = append(p.Notes, ps...)
	return ps.Err()
}

// beyondReloadProblem is the problem of an earlier edit that a reload does not activate.
func beyondReloadProblem(v *view.View, u view.Unloaded) problem.Problem {
	p := advice.AsProblem(u, v, "")
	p.Message = fmt.Sprintf("corosync on %s has not loaded an earlier configuration change (%s), and a reload is not enough to apply it",
		problem.NamesOrCount(u.Nodes), u.Describe())
	return p
}

// warnOfSharedNICs warns of links that share a NIC in the final configuration, on the nodes that get a new address.
// The other nodes are left to doctor.
func (r *rollout) warnOfSharedNICs() {
	for _, n := range r.conf.Config().Nodes {
		if i := slices.IndexFunc(r.joining, func(f *node.Facts) bool { return f.Node == n.Label() }); i >= 0 {
			machine.WarnOfSharedNICs(&r.plan.Notes, n, r.joining[i])
			continue
		}
		for _, listed := range r.view.Nodes {
			if listed.Conf != nil && listed.Conf.ID == n.ID && listed.Facts != nil && hasNewAddress(n, *listed.Conf) {
				machine.WarnOfSharedNICs(&r.plan.Notes, n, listed.Facts)
			}
		}
	}
}

func hasNewAddress(n, before corosyncconf.Node) bool {
	for link, address := range n.Addrs {
		if address != before.Addrs[link] {
			return true
		}
	}
	return false
}

// checkWatchdogs checks that the watchdogs give corosync the time to form a new membership with conf.
func checkWatchdogs(ps *problem.Problems, v *view.View, conf *corosyncconf.File, joining []*node.Facts) {
	ha.CheckTokenChange(ps, v, conf, joining)
	pacemaker.WarnOfLongerToken(ps, v, conf)
}

package planner

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// noteUnloaded warns of the earlier edits that a rollout activates along with its own change.
// It refuses those that need a restart: after a reload, corosync shows some of them without
// using them, and a node that starts later would not fit the others.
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
			ps.Warn(problem.CodeConfigPending, "", "",
				"this will also apply an earlier edit that corosync has not loaded yet (%s)", u.Describe())
		default:
			isHarmless := !u.SplitsCluster() || u.IsOnlyKey() && !p.Starts() // only a node that starts reads the key
			ps.Report(r.force || isHarmless, u.AsProblem(v, "; the reload in this operation cannot apply the edit"))
		}
	}

	p.Notes = append(p.Notes, ps...)
	return ps.Err()
}

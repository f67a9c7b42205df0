package planner

import (
	"slices"

	"clusterctl/cluster/node"
)

// isOffAtBoot reports whether most of the members that have a unit do not start it at boot. Admins
// choose that so that a fenced node stays out until somebody has looked at it.
func isOffAtBoot(members []*node.Facts, unit string) bool {
	off := 0
	for _, f := range members {
		switch u := f.Units[unit]; {
		case u.Enabled:
			off--
		case u.Loaded:
			off++
		}
	}
	return off > 0
}

// bootLikeMembers changes the plan so that the new nodes start at boot only what the members do.
// Debian enables corosync and pacemaker when it installs them, so it is not enough to leave them alone.
func (a *adding) bootLikeMembers() {
	members := a.v.ReachedFacts()
	if !isOffAtBoot(members, "corosync") && !isOffAtBoot(members, "pacemaker") {
		return
	}
	for _, step := range a.plan.Steps {
		for i, op := range step.Do.Ops {
			if op.Kind == node.OpEnable && isOffAtBoot(members, op.Unit) {
				step.Do.Ops[i] = node.DisableUnit(op.Unit)
			}
		}
	}
	// Pacemaker would start corosync, also where the members do not run it now.
	var names []string
	for _, f := range a.facts {
		if f.Units["pacemaker"].Enabled {
			names = append(names, f.Node)
		}
	}
	isPlanned := slices.ContainsFunc(a.plan.Steps, func(s node.Step) bool { return s.ID == "pacemaker" })
	isEnabled := slices.ContainsFunc(members, func(f *node.Facts) bool { return f.Units["pacemaker"].Enabled })
	if len(names) > 0 && !isPlanned && !isEnabled && isOffAtBoot(members, "corosync") {
		a.plan.Steps = append(a.plan.Steps, node.Step{
			ID: "boot", What: "do not start pacemaker at boot, as on the members", Class: node.ClassStart,
			Do:   node.ActOn(names, node.DisableUnit("pacemaker")),
			Undo: []node.Act{node.ActOn(names, node.ResetBoot("pacemaker"))},
		})
	}
}

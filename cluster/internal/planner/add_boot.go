package planner

import (
	"slices"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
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

// startsCorosyncAtBoot reports whether corosync starts at boot, directly or through pacemaker.
// crmsh enables only pacemaker.
func startsCorosyncAtBoot(f *node.Facts) bool {
	return f.Units["corosync"].Enabled || f.Units["pacemaker"].Enabled
}

// stayOutAtBoot reports whether corosync does not start at boot on most of the members.
func stayOutAtBoot(members []*node.Facts) bool {
	out := slices.DeleteFunc(slices.Clone(members), startsCorosyncAtBoot)
	return 2*len(out) > len(members)
}

// warnOfDisabledDevice warns of nodes on which corosync-qdevice does not start at boot.
func warnOfDisabledDevice(notes *problem.Problems, nodes []string) {
	if len(nodes) == 0 {
		return
	}
	remedy := "start both with " + problem.ToolCommand(append([]string{"start"}, nodes...)...) +
		"; or start them at boot: " + problem.ToolCommand(append([]string{"enable"}, nodes...)...)
	notes.Warn(problem.CodeDevice, "", remedy,
		"corosync-qdevice is not enabled on %s, because corosync is not: after a reboot, the quorum device votes there only if both are started",
		problem.AndList(nodes))
}

// staysDisabled reports whether the new nodes do not start a unit at boot.
func (a *adding) staysDisabled(unit string) bool {
	members := a.v.ReachedFacts()
	if unit == companion.QdeviceUnit {
		return stayOutAtBoot(members) && isOffAtBoot(members, unit)
	}
	return isOffAtBoot(members, unit) && (isOffAtBoot(members, "corosync") || isOffAtBoot(members, "pacemaker"))
}

// bootLikeMembers changes the plan so that the new nodes start at boot only what the members do.
// Debian enables corosync and pacemaker when it installs them, so it is not enough to leave them alone.
func (a *adding) bootLikeMembers() {
	members := a.v.ReachedFacts()
	if a.v.HasDevice() && a.staysDisabled(companion.QdeviceUnit) {
		warnOfDisabledDevice(&a.plan.Notes, node.MemberNames(a.join.Added))
	}
	for _, step := range a.plan.Steps {
		for i, op := range step.Do.Ops {
			if op.Kind == node.OpEnable && a.staysDisabled(op.Unit) {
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
	if len(names) > 0 && !isPlanned && stayOutAtBoot(members) {
		a.plan.Steps = append(a.plan.Steps, node.Step{
			ID: "boot", What: "do not start pacemaker at boot, as on the members", Class: node.ClassStart,
			Do:   node.ActOn(names, node.DisableUnit("pacemaker")),
			Undo: []node.Act{node.ActOn(names, node.ResetBoot("pacemaker"))},
		})
	}
}

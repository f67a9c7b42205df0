package planner

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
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

// stayOutAtBoot reports whether most of the members do not start corosync at boot.
func stayOutAtBoot(members []*node.Facts) bool {
	starting := lists.Filter(members, startsCorosyncAtBoot)
	return 2*len(starting) < len(members)
}

// warnOfDisabledDevice warns of nodes on which corosync-qdevice does not start at boot.
func warnOfDisabledDevice(notes *problem.Problems, nodes []string) {
	if len(nodes) == 0 {
		return
	}
	remedy := howto.Join(
		howto.Step("After a reboot, start both services", howto.Tool(append([]string{"start"}, nodes...)...)),
		howto.Or("Alternatively, enable both services at boot", howto.Tool(append([]string{"enable"}, nodes...)...)),
	)
	notes.AddNote(problem.Harmless("the admin has chosen not to start corosync at boot, and the device follows that choice"),
		problem.CodeDevice, "", remedy,
		"corosync and corosync-qdevice are not enabled at boot on %s, and both must be running for the quorum device to vote",
		problem.AndList(nodes))
}

// unitsOffAtBoot returns the units that new nodes do not start at boot, like the members.
func unitsOffAtBoot(members []*node.Facts) []string {
	var units []string
	for _, unit := range []string{"corosync", pacemaker.Unit} {
		if isOffAtBoot(members, unit) {
			units = append(units, unit)
		}
	}
	if stayOutAtBoot(members) && isOffAtBoot(members, companion.QdeviceUnit) {
		units = append(units, companion.QdeviceUnit)
	}
	return units
}

// planIdlePacemaker enables or disables Pacemaker on the new nodes to match the members, which do not run it now.
func (a *adding) planIdlePacemaker() {
	members := a.v.ReachedFacts()
	bootOp := op.EnableUnit("pacemaker")
	what := "enable Pacemaker at boot to match the existing members"

	switch {
	case stayOutAtBoot(members) || isOffAtBoot(members, "pacemaker"): // it would also start corosync
		bootOp = op.DisableUnit("pacemaker")
		what = "disable Pacemaker at boot to match the existing members"
	case !slices.ContainsFunc(members, func(f *node.Facts) bool { return f.Units["pacemaker"].Enabled }):
		return
	}

	wantEnabled := bootOp.Kind == op.KindEnableUnit
	var names []string
	for _, f := range a.facts {
		unit := f.Units["pacemaker"]
		if unit.Loaded && unit.Enabled != wantEnabled {
			names = append(names, f.Node)
		}
	}

	if len(names) == 0 {
		return
	}

	a.roll.addSteps(node.Step{
		ID: "boot", What: what, Class: node.ClassStart,
		Do:   node.ActOn(names, bootOp),
		Undo: []node.Act{node.ActOn(names, op.ResetBoot("pacemaker"))},
	})
}

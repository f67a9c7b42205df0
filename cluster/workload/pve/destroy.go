package pve

import (
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
)

// CheckDestroy refuses to take a cluster apart if HA cannot stop for good, and warns of what
// becomes of its guests.
func CheckDestroy(v *view.View, ps *problem.Problems) {
	if !v.IsPVE() {
		return
	}
	haState := ha.Read(v)
	var guests []string
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil || n.Facts.PVE == nil {
			continue
		}
		guests = append(guests, ha.RequestedOn(n.Facts.PVE, n.Name)...)
		if haState.IgnoresGuestsOf(n.Name) && n.Facts.Units[ha.LrmUnit].Running() {
			ps.Add(problem.CodeHADisarmed, n.Name, howto.Step("Arm HA first", view.CommandOnNode(&n, "ha-manager crm-command arm-ha")),
				"pve-ha-lrm cannot be stopped because HA is disarmed and has not frozen the guests on this node")
		}
	}
	if len(guests) > 0 {
		ps.AddNote(problem.Harmless("the guests keep running, and HA cannot exist without the cluster that the admin destroys"),
			problem.CodeUnmanaged, "", howto.Step("Set onboot for the guests that should start when their node boots"),
			"HA will be disabled; these guests will stay on their nodes without HA protection: %s", problem.AndList(guests))
	}
}

// LeftAfterDestroy is LeftAfterSeparation for all nodes at once.
func LeftAfterDestroy(v *view.View, names []string) []howto.Remedy {
	s := SidesOfDestroy(v, names)
	storage := howToEnableStorage(s.allLostStorage(),
		"The shared storage is disabled on all nodes. To keep using it, enable each storage on one node only", howto.Manual)
	return append(storage, s.leftToDo()...)
}

package upgrade

import (
	"slices"

	"clusterctl/cluster/internal/change/outofservice"
	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/ceph"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/risk"
)

// PowerOff plans to switch the chosen nodes off. Their work moves away first. With s.All there is
// nowhere to move it, so it stops.
func PowerOff(s planner.ServiceSpec, v *view.View, chosen []*view.Node, surveys Surveys) (*node.Plan, error) {
	plan, request, err := planner.BeginStop(s, v, risk.PowerOff)
	if err != nil {
		return nil, err
	}
	names := view.NamesOf(lists.Filter(chosen, func(n *view.Node) bool { return n.Facts != nil }))
	if !s.All {
		plan.Stops[0] = pve.NewSite(v, surveys.inventory()).Place(plan.Stops[0], nil)
		request.Guests, request.Parallel = plan.Stops[0].Guests, plan.Stops[0].Parallel
		warnOfGuestsWithoutQuorum(&plan.Notes, v, names, request)
	}
	var down outofservice.Steps
	if len(request.Nodes) > 0 {
		down = outofservice.For(v, request)
	}
	lastChecks := outofservice.GuestSteps(v, request)
	request.Nodes = names
	off := outofservice.MachineStep(v, request, "power off %s", op.PowerOff())
	plan.Steps = append(down.Down(), lastChecks...)
	if s.All && v.IsPVE() {
		var migrations []node.Step
		if s.Within == 0 && pve.HasGuests(v) {
			migrations = outofservice.MigrationSteps(v, names)
			plan.Notes.Warn(problem.CodeGuests, "", "Shut down slow guests manually first.",
				"Proxmox VE always force-stops guests after a timeout (60s for HA guests; 180s or the down= setting for other guests)")
		}
		plan.Steps = slices.Concat(migrations, shutDownGuests(v, names, surveys), down.StopHA, shutDownHAGuests(&plan.Notes, v, names),
			down.StopHAAgain, down.StopPacemaker, down.StopCorosync)
	}
	if s.All {
		order := NewOrder(s, v, chosen, surveys)
		off.What, off.Do.Ops[len(off.Do.Ops)-1] = "power off "+order.describe(), op.PowerOffInOrder(order.Machines())
		plan.Steps = append(plan.Steps, ceph.HoldSteps(surveys.cephHosts())...)
	}
	plan.Steps = append(plan.Steps, view.ThenCommit("the machines are being powered off", off)...)
	return plan, nil
}

// warnOfGuestsWithoutQuorum says where guests are left to the machine's own shutdown. The steps for guests need quorum.
func warnOfGuestsWithoutQuorum(ps *problem.Problems, v *view.View, names []string, r outofservice.Request) {
	for _, name := range names {
		switch {
		case !slices.ContainsFunc(r.Guests, func(g risk.Guest) bool { return g.From == name }):
		case !slices.Contains(r.Nodes, name):
			ps.WarnWith(problem.CodeGuests, name, howto.Step("Start the node first", howto.Tool("start", name)),
				"corosync is not running, so the node's guests may be force-stopped, and clusterctl will not restart them")
		case !v.IsQuorate():
			ps.Warn(problem.CodeGuests, name, "Restore quorum first.",
				"the cluster has no quorum, so the node's guests may be force-stopped, and clusterctl will not restart them")
		}
	}
}

// shutDownGuests returns the step that shuts the guests outside HA down while quorum holds. A failure
// must not keep the machines on while a UPS runs empty: their own shutdown tries again.
//
// All nodes take part, because one that has just booted may be about to start guests.
func shutDownGuests(v *view.View, names []string, surveys Surveys) []node.Step {
	if !pve.HasGuests(v) && !slices.ContainsFunc(names, func(name string) bool { return len(surveys[name].Guests) > 0 }) {
		return nil
	}
	return []node.Step{{
		ID: "guests", What: "shut down the non-HA guests on " + problem.AndList(names), Class: node.ClassStop,
		Do:     node.Act{Nodes: names, Ops: []node.Op{op.StopAllGuests()}, Soft: true},
		Stands: "guests that were shut down stay off",
	}}
}

// shutDownHAGuests returns the step that shuts the HA guests down in a full stop. It comes
// when HA has frozen them and has stopped everywhere, and before quorum is lost. So none of them
// moves, whatever the shutdown_policy is. HA still wants them started, and starts them after the boot.
//
// All nodes take part, because a guest may move until HA has stopped.
func shutDownHAGuests(ps *problem.Problems, v *view.View, names []string) []node.Step {
	ha := pve.ReadHA(v)
	if !ha.MayHaveGuests() {
		return nil
	}
	if ha.Disarm != "" {
		ps.WarnWith(problem.CodeHADisarmed, "",
			howto.Step("On any node, re-arm HA once all nodes are back", howto.OnAny("ha-manager crm-command arm-ha")),
			"HA is disarmed, so it will not start any guests after the nodes boot")
	}
	return []node.Step{{
		ID: "ha-guests", What: "shut down the HA guests (HA will start them again after boot)", Class: node.ClassStop,
		// HA runs again on a node that has rebooted.
		Do:     node.Act{Nodes: names, Ops: []node.Op{op.CheckWatchdogReleased(), op.StopFrozenGuests()}, Soft: true},
		Stands: "HA is stopped, and its guests stay off until HA is started again",
	}}
}

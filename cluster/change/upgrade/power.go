package upgrade

import (
	"cmp"
	"slices"
	"time"

	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/ceph"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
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
		plan.Stops[0] = guest.NewSite(v, surveys.inventory()).Place(plan.Stops[0], nil)
		request.Guests, request.Parallel = plan.Stops[0].Guests, plan.Stops[0].Parallel
		warnOfGuestsWithoutQuorum(&plan.Notes, v, names, request)
		warnOfStrandedHAGuests(&plan.Notes, v, names, surveys)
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
		guests := guestShutdown{v: v, nodes: names, surveys: surveys}
		var tasks []node.Step
		if s.Within == 0 {
			if err := guests.forbidForce(cmp.Or(s.GuestTimeout, risk.DefaultGuestTimeout)); err != nil {
				return nil, err
			}
			tasks = outofservice.TaskSteps(v, risk.Stop{Purpose: risk.StayOff, Nodes: names, IsWholeCluster: true})
		}
		plan.Steps = slices.Concat(tasks, guests.outsideHA(), down.StopHA, guests.ofHA(&plan.Notes),
			down.StopHAAgain, down.StopPacemaker, down.StopCorosync)
	}
	if s.All {
		order := NewOrder(s, v, chosen, surveys)
		off.What, off.Do.Ops[len(off.Do.Ops)-1] = "power off "+order.describe(), op.PowerOffInOrder(order.Machines())
		plan.Steps = append(plan.Steps, ceph.HoldSteps(surveys.cephHosts())...)
		plan.Notes = slices.Concat(plan.Notes, order.Notes, membersLeftOn(v, chosen))
	}
	plan.Steps = append(plan.Steps, view.ThenCommit("the machines are being powered off", off)...)
	return plan, nil
}

// warnOfGuestsWithoutQuorum says where guests are left to the machine's own shutdown. The steps for guests need quorum.
func warnOfGuestsWithoutQuorum(ps *problem.Problems, v *view.View, names []string, r outofservice.Request) {
	for _, name := range names {
		own := lists.Filter(r.Guests, func(g risk.Guest) bool { return g.From == name })
		switch ids := lists.Map(own, func(g risk.Guest) string { return g.ID }); {
		case len(ids) == 0:
		case !slices.Contains(r.Nodes, name):
			ps.AddHarm(problem.LostData, problem.CodeGuests, ids, name, howto.Step("Start the node first", howto.Tool("start", name)),
				"corosync is not running, so the node's guests may be force-stopped, and clusterctl will not restart them")
		case !v.IsQuorate():
			ps.AddHarm(problem.LostData, problem.CodeGuests, ids, name, howto.Step("Restore quorum first"),
				"the cluster has no quorum, so the node's guests may be force-stopped, and clusterctl will not restart them")
		}
	}
}

// warnOfStrandedHAGuests adds the harm of HA guests that keep running without quorum, as after a stop of the whole cluster.
// The verdict forecasts only the guests for which HA has another node.
func warnOfStrandedHAGuests(ps *problem.Problems, v *view.View, names []string, surveys Surveys) {
	if !v.IsPVE() || v.IsQuorate() {
		return
	}
	state := ha.Read(v)
	isKnown := ha.Contact(v) != nil && state.Err == nil
	for _, name := range names {
		mayBeOfHA := func(id string) bool { return !isKnown || slices.Contains(ha.GuestIDs(state.GuestsOn(name)), id) }
		if ids := lists.Filter(surveys[name].Guests, mayBeOfHA); len(ids) > 0 {
			ps.AddHarm(problem.Outage, problem.CodeGuests, ids, name,
				howto.If("To let the guests migrate, start the cluster first", howto.Tool("start", "--all")),
				"HA cannot move guests without quorum, so %s will go down with the node", problem.AndList(ids))
		}
	}
}

// guestShutdown makes the steps that shut down the guests of a whole cluster. Unless forbidForce was called, slow guests
// are forced off, and a failure is only a warning: it must not keep the machines on while a UPS runs empty.
type guestShutdown struct {
	v       *view.View
	nodes   []string
	surveys Surveys
	timeout time.Duration // after which a guest that still runs pauses the operation
}

// forbidForce makes a slow guest pause the operation. It refuses guests on a node without quorum, which can only be forced off.
func (g *guestShutdown) forbidForce(timeout time.Duration) error {
	hasQuorum := func(name string) bool {
		own := g.v.Node(name).Facts.PVE
		return own != nil && own.Writable
	}

	var ps problem.Problems
	for _, name := range g.nodes {
		if running := g.surveys[name].Guests; len(running) > 0 && !hasQuorum(name) {
			ps.Add(problem.CodeNotQuorate, name,
				howto.Join(howto.Step("To find out how to restore quorum, run", howto.Tool("doctor")),
					howto.OrIf("If the guests may be forced off, set a deadline", howto.Tool("stop", "--all", "--poweroff", "--within", "5m"))),
				"cannot shut down %s cleanly, because the node has no quorum", text.ShortList(running))
		}
	}

	g.nodes, g.timeout = lists.Filter(g.nodes, hasQuorum), timeout
	return ps.Err()
}

func (g *guestShutdown) act(ops ...op.Op) node.Act {
	return node.Act{Nodes: g.nodes, Ops: ops, Soft: g.timeout == 0}
}

// outsideHA returns the step that shuts the guests outside HA down while quorum holds.
//
// All nodes take part, because one that has just booted may be about to start guests.
func (g *guestShutdown) outsideHA() []node.Step {
	hasGuests := guest.AnyIn(g.v) || slices.ContainsFunc(g.nodes, func(name string) bool { return len(g.surveys[name].Guests) > 0 })
	if !hasGuests || len(g.nodes) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "guests", What: "shut down the non-HA guests on " + problem.AndList(g.nodes), Class: node.ClassStop,
		Do:          g.act(op.WithoutForce(op.StopAllGuests(), g.timeout)),
		CommitPoint: "guests that were shut down stay off",
	}}
}

// ofHA returns the step that shuts the HA guests down. It comes
// when HA has frozen them and has stopped everywhere, and before quorum is lost. So none of them
// moves, whatever the shutdown_policy is. HA still wants them started, and starts them after the boot.
//
// All nodes take part, because a guest may move until HA has stopped.
func (g *guestShutdown) ofHA(ps *problem.Problems) []node.Step {
	ha := ha.Read(g.v)
	if !ha.MayHaveGuests() || len(g.nodes) == 0 {
		return nil
	}
	if ha.Disarm != "" {
		ps.AddNote(problem.Harmless("the admin has disarmed HA, and has asked for all guests to stop"),
			problem.CodeHADisarmed, "",
			howto.Step("On any node, re-arm HA once all nodes are back", howto.OnAny("ha-manager crm-command arm-ha")),
			"HA is disarmed, so it will not start any guests after the nodes boot")
	}
	return []node.Step{{
		ID: "ha-guests", What: "shut down the HA guests (HA will start them again after boot)", Class: node.ClassStop,
		// HA runs again on a node that has rebooted.
		Do:          g.act(op.CheckWatchdogReleased(), op.WithoutForce(op.StopFrozenGuests(), g.timeout)),
		CommitPoint: "HA is stopped, and its guests stay off until HA is started again",
	}}
}

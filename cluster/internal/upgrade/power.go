package upgrade

import (
	"slices"

	"clusterctl/cluster/internal/planner"
	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// PowerOff plans to switch the chosen nodes off. Their work moves away first. With s.All there is
// nowhere to move it, so it stops.
func PowerOff(s planner.ServiceSpec, v *view.View, chosen []*view.Node, surveys Surveys) (*node.Plan, error) {
	plan, err := planner.Stop(s, v)
	ps := problemsOf(plan, err)
	chosen = slices.DeleteFunc(slices.Clone(chosen), func(n *view.Node) bool { return n.Facts == nil })
	var drain []node.Step
	if !s.All {
		drain = planDrain(&ps, v, chosen, surveys)
	}
	if ps.Err() != nil {
		return nil, ps.Err()
	}
	names := view.NamesOf(chosen)
	if v.IsPVE() { // HA starts at boot, and leaves no guest running meanwhile
		ps = slices.DeleteFunc(ps, func(p problem.Problem) bool { return p.Code == problem.CodeUnmanaged })
	}
	if s.All && v.IsPVE() {
		drain = shutDownGuests(names, surveys)
		plan.Steps = withHAGuestsShutDown(&ps, v, names, plan.Steps)
	}
	off := node.Step{
		ID: "poweroff", What: "power off " + problem.AndList(names), Class: node.ClassStop,
		Do: node.ActOn(names, node.Op{Kind: node.OpPoweroff}), Stands: "the machines power off",
	}
	if v.IsPVE() && !s.All && v.IsQuorate() { // its guests need quorum to shut down, so systemd stops corosync after them
		plan.Steps = nil
		for _, n := range chosen {
			off.Do.Leave = append(off.Do.Leave, n.Conf.ID)
		}
		off.Do.Want = &node.Want{Members: v.RunningMembers(names), Quorate: true, Deadline: view.FormTime(len(v.Nodes))}
	}
	plan.Notes, plan.Steps = ps, slices.Concat(drain, plan.Steps, []node.Step{off})
	return plan, nil
}

// planDrain returns the steps that move the work away from the chosen nodes.
func planDrain(ps *problem.Problems, v *view.View, chosen []*view.Node, surveys Surveys) []node.Step {
	var drain []node.Step
	for _, n := range chosen {
		checkDrain(ps, v, n, surveys[n.Name])
		reportGuests(ps, true, n.Name, guestsOutsideHA(v, surveys[n.Name]))
		t := turn{v, n, surveys[n.Name]}
		if steps := t.drain(); len(steps) > 0 && v.IsQuorate() {
			steps[0].Undo = []node.Act{node.ActOn([]string{n.Name}, node.Op{Kind: node.OpUndrain})}
			drain = append(drain, steps...)
		}
	}
	return drain
}

// shutDownGuests returns the step that shuts the guests outside HA down while quorum holds. A failure
// must not keep the machines on while a UPS runs empty: their own shutdown tries again.
func shutDownGuests(names []string, surveys Surveys) []node.Step {
	hosts := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return len(surveys[name].Guests) == 0 })
	if len(hosts) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "guests", What: "shut down the guests outside HA on " + problem.AndList(hosts), Class: node.ClassStop,
		Do:     node.Act{Nodes: hosts, Ops: []node.Op{{Kind: node.OpStopAll}}, Soft: true},
		Stands: "guests that were shut down stay off",
	}}
}

// withHAGuestsShutDown adds a step that shuts the HA guests down to the steps of a full stop. It comes
// when HA has frozen them and has stopped everywhere, and before quorum is lost. So none of them
// moves, whatever the shutdown_policy is. HA still wants them started, and starts them after the boot.
//
// All nodes take part, because a guest may move until HA has stopped.
func withHAGuestsShutDown(ps *problem.Problems, v *view.View, names []string, stop []node.Step) []node.Step {
	ha := pve.ReadHA(v)
	if len(ha.Guests) == 0 && ha.Err == nil {
		return stop
	}
	if ha.Disarm != "" {
		ps.Warn(problem.CodeHADisarmed, "", "when all nodes are back: ha-manager crm-command arm-ha",
			"HA is disarmed, so it starts no guests after the boot")
	}
	afterHA := 0
	for i, step := range stop {
		if step.Do.HasOp(node.OpQuiet) {
			afterHA = i + 1
		}
	}
	return slices.Insert(stop, afterHA, node.Step{
		ID: "ha-guests", What: "shut down the HA guests; HA starts them again after the boot", Class: node.ClassStop,
		// HA runs again if the nodes have booted before an op resume.
		Do:     node.Act{Nodes: names, Ops: []node.Op{{Kind: node.OpDisarmed}, {Kind: node.OpStopHA}}, Soft: true},
		Stands: "HA is stopped, and its guests stay off until it is started again",
	})
}

// EndDrain adds a step to a plan of start. It ends the standby or the maintenance mode that
// clusterctl has left on the nodes of the request.
func EndDrain(s planner.ServiceSpec, v *view.View, plan *node.Plan) {
	var ignored problem.Problems // the plan has reported them
	var names []string
	for _, n := range planner.ChooseNodes(s, &ignored, v, "start") {
		if n.Facts != nil && n.Facts.IsDrained {
			names = append(names, n.Name)
		}
	}
	if after := plan.Quorum.After; len(names) == 0 || after.Votes < after.Quorum {
		return
	}
	mode, ops := "standby", []node.Op{{Kind: node.OpUndrain, Name: "any"}}
	if v.IsPVE() {
		mode, ops = "maintenance mode", append([]node.Op{{Kind: node.OpWritable}}, ops...)
	}
	if len(plan.Steps) > 0 {
		plan.Steps[len(plan.Steps)-1].Stands = "what was started runs"
	}
	plan.Steps = append(plan.Steps, node.Step{
		ID: "undrain", What: "take " + problem.AndList(names) + " out of " + mode, Class: node.ClassStart,
		Do: node.ActOn(names, ops...),
	})
}

// ReasonsToStay returns why the cluster, or what it runs, cannot do without the chosen nodes.
// plan and err are the result of planning their stop.
func ReasonsToStay(v *view.View, chosen []*view.Node, surveys Surveys, plan *node.Plan, err error) problem.Problems {
	ps := problemsOf(plan, err).Errors()
	if plan != nil {
		for _, m := range plan.Resources {
			if m.Stranded {
				ps.Add(problem.CodeResource, "", "crm_mon -1 shows the other nodes", "no other node can run %s", m.Resource)
			}
		}
	}
	if !v.IsQuorate() && !ps.HasCode(problem.CodeNotQuorate, "") {
		ps.Add(problem.CodeNotQuorate, "", problem.ToolCommand("status"), "the cluster has no quorum")
	}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Facts != nil && !view.IsAmong(chosen, n.Name) && len(ps) == 0 {
			view.CheckIdle(&ps, n.Facts, n.Name)
		}
	}
	for _, n := range chosen {
		checkDrain(&ps, v, n, surveys[n.Name])
		reportGuests(&ps, false, n.Name, guestsOutsideHA(v, surveys[n.Name]))
	}
	if moving := pve.ReadHA(v).Moving(); len(moving) > 0 {
		ps.Add(problem.CodeHAGuest, "", "wait until they have arrived", "HA is moving %s",
			problem.AndList(pve.GuestIDs(moving)))
	}
	for _, f := range v.ReachedFacts() {
		if f.Pacemaker != nil && f.Pacemaker.Activity() != "" {
			ps.Add(problem.CodePacemaker, "", "wait until it is idle", "pacemaker is busy with %s", f.Pacemaker.Activity())
			break
		}
	}
	return ps
}

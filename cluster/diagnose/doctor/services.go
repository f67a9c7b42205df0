package doctor

import (
	"slices"

	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/rehearsal"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// addServiceFaults makes causes of the services that status has found down. The rules may then add to what is known of them.
func (d *diagnosis) addServiceFaults() {
	isService := func(f finding.Finding) bool { return f.Unit != "" }
	for _, f := range lists.Filter(d.symptoms, isService) {
		d.causes = append(d.causes, d.asRoot(f))
	}
	d.symptoms = slices.DeleteFunc(d.symptoms, isService)
}

// fixService lets --fix take the ordinary way to make a service run, if that is all that the remedy has.
func (d *diagnosis) fixService(c *RootCause) {
	commands := c.Remedy.Commands()
	if c.Unit == "corosync" {
		c.explaining(notThere...).explaining(problem.CodeNoAnswer)
	}
	if len(commands) != 1 || len(c.Remedy.Items()) != 1 || c.Unit != "" && len(c.Remedy.UsualWay()) == 0 {
		return
	}

	switch args := commands[0].ToolArgs(); {
	case slices.Equal(args, []string{"doctor", "--fix"}) && d.isMasked(c):
		c.fixedBy(fix{verb: fixUnmask, nodes: c.Nodes}, commands[0])
	case slices.Equal(args, []string{"doctor", "--fix"}):
		c.fixedBy(fix{verb: fixServices, nodes: c.Nodes}, commands[0])
	case c.Unit != "":
		c.fixedBy(fix{verb: fixRelease, nodes: c.Nodes, unit: c.Unit}, commands[0])
	case len(args) > 1 && args[0] == "start" && !slices.Contains(args, "--wait"):
		c.fixedBy(fix{verb: fixStart, nodes: args[1:]}, commands[0])
	default:
		return
	}
	c.Remedy, _ = c.Remedy.WithoutLast(c.command)
}

func (d *diagnosis) isMasked(c *RootCause) bool {
	return c.Unit != "" && slices.ContainsFunc(c.Nodes, func(name string) bool { return hasServiceFault(d.v.Node(name), c.Unit, node.ServiceMasked) })
}

func hasServiceFault(n *view.Node, unit string, state node.ServiceState) bool {
	return slices.Contains(n.Facts.ServiceFaults, node.ServiceFault{Unit: unit, State: state})
}

// planServices plans to restore the services of nodes for which that is all that doctor --fix has to do.
// Masked services have a plan of their own, so that the others are restored without consent.
func planServices(f fix, v *view.View) *node.Plan {
	p := newPlan(v)
	for _, name := range f.nodes {
		for _, fault := range status.FindServiceFaults(v, v.Node(name)) {
			isMasked := fault.State == node.ServiceMasked
			isForFix := rehearsal.FirstCommand(status.HowToRestore(v, v.Node(name), fault)) == howto.Tool("doctor", "--fix")
			if !isForFix || isMasked != (f.verb == fixUnmask) {
				continue
			}
			p.Steps = append(p.Steps, restoreStep(name, fault))
			if isMasked {
				addUnmaskingHarm(p, name, fault.Unit)
			}
		}
	}
	return p
}

// planRelease plans to unmask or resume a unit. If it is stopped then, the next examination plans its start, with all checks.
func planRelease(f fix, v *view.View) *node.Plan {
	p := newPlan(v)
	for _, name := range f.nodes {
		step := restoreStep(name, node.ServiceFault{Unit: f.unit, State: node.ServiceSuspended})
		if !hasServiceFault(v.Node(name), f.unit, node.ServiceSuspended) { // the Op resumes a unit that is both suspended and masked
			step.What = "unmask " + f.unit + " on " + name
			addUnmaskingHarm(p, name, f.unit)
		} else if members := view.NamesOf(lists.Filter(v.NodesIn(view.Member), view.IsActive)); v.IsQuorate() {
			step.Do.Postcondition = &node.Postcondition{
				Members: v.AsMembers(lists.AppendNew(members, name)), Quorate: true, Deadline: view.FormTime(len(v.Nodes)),
			}
		}
		p.Steps = append(p.Steps, step)
	}
	return p
}

// addUnmaskingHarm asks for consent, because no fault masks a unit. An admin has done that, for a reason that clusterctl cannot see.
func addUnmaskingHarm(p *node.Plan, name, unit string) {
	kind := problem.Outage
	if slices.Contains([]string{"pcsd", "pveproxy", "spiceproxy"}, unit) { // they accept logins from the network
		kind = problem.ExposedAccess
	}
	p.Notes.AddHarm(kind, problem.CodeMasked, []string{unit + "@" + name}, name,
		howto.Step("Find out why the unit was masked first"),
		"somebody has masked %s.service to keep it from running, and the repair will undo that", unit)
}

func restoreStep(name string, fault node.ServiceFault) node.Step {
	what := "start " + fault.Unit + " on " + name
	if fault.State == node.ServiceSuspended {
		what = "resume " + fault.Unit + " on " + name
	} else if fault.Unit == "pve-guests" {
		what += ", which starts the guests that have onboot set"
	}
	if fault.State == node.ServiceMasked {
		what = "unmask and " + what
	}
	return node.Step{
		ID: "service-" + name + "-" + fault.Unit, What: what, Class: node.ClassStart,
		Do:          node.ActOn([]string{name}, op.RestoreService(fault.Unit)),
		CommitPoint: "the restored services keep running",
	}
}

// findUnitFaults finds a corosync that has failed or hangs, unless a lower check says why.
func (d *diagnosis) findUnitFaults() {
	d.eachPartlyExamined(func(n *view.Node, s *node.Symptoms) {
		u := n.Facts.Units["corosync"]
		deeper := d.fails(n, finding.Disks, finding.Files, finding.Key, finding.Sync) || d.hasWrongName(n)
		switch {
		case n.Facts.IsUnmanaged: // status reports it; the unit fails as long as that process runs
		case d.fails(n, finding.Corosync): // it is masked or suspended
		case u.Active == "failed" && !deeper:
			end := "failed (" + s.Result + text.OrNothing(", ", s.Exit) + ")"
			if s.IsCleanExit && s.Result == "exit-code" { // only the unit's stop command has failed, because corosync was gone
				end = "was shut down by another program, not by systemd"
			}
			c := d.add(problem.CodeCorosync, n, howto.Step("Start corosync again, and check its log if it fails to start"),
				"corosync %s", end).explaining(notThere...)
			d.fixByStart(c, n)
		case d.lacksSharedMemory(n): // that is why it does not answer, and a restart would fail
		case n.Facts.HasBrokenTools():
		case view.IsActive(n) && n.Facts.Runtime.Err != nil && s.Exit != "": // the symptoms are read after the facts
			d.add(problem.CodeCorosync, n, howto.Step("Run doctor again to find out why"),
				"corosync exited while the node was being checked (%s)", s.Exit).
				explaining(notThere...).explaining(problem.CodeNoAnswer)
		case n.Facts.NoAnswer() != nil && (!d.v.IsQuorate() || d.v.CountsMember(n.Conf.ID)):
			// It may only be slow: no quorate members have dropped it. The problem that status finds becomes the cause.
		case view.IsActive(n) && n.Facts.Runtime.Err != nil && !view.LacksProvider(n):
			remedy := howto.Join(howto.Step("On the node, check the corosync log for the cause",
				howto.Shell("journalctl -n 50 _COMM=corosync")),
				howto.If("Restart corosync only if the other nodes have quorum without this one",
					view.CommandOnNode(n, "systemctl restart corosync")))
			if deeper {
				remedy = howto.Join(howto.Step("Fix the other problems on this node first, or corosync may not start again"), remedy)
			}
			d.add(problem.CodeHung, n, remedy, "corosync is running but not responding").
				addEvidence(n.Facts.Runtime.Err.Error()).explaining(notThere...).explaining(problem.CodeNoAnswer)
		}
	})
}

// fixByStart makes --fix start a node, if the node has the cluster's file.
func (d *diagnosis) fixByStart(c *RootCause, n *view.Node) {
	if d.v.HasClusterFile(n.Facts) && !d.hasOutdatedClusterFile() {
		c.fixedByCommand(d.v, fix{verb: fixStart, nodes: []string{n.Name}})
	}
}

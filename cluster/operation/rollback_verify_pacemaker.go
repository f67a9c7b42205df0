package operation

import (
	"context"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
	"clusterctl/internal/op"
)

// comparesPacemaker reports whether a rollback is responsible for resources and fencing. That of a paused
// run promises only to end standby, and a late one only restores files on single nodes.
func (rb *rollbackState) comparesPacemaker() bool {
	return rb.plan.Pacemaker != nil && !rb.plan.Pauses && len(rb.earlier.lateNodes) == 0
}

// readPacemaker returns what Pacemaker reports on a node. After a new failure it also asks the DC
// whether it is idle, because until then it may still recover the resource.
func (rb *rollback) readPacemaker(
	ctx context.Context, n node.Node, f *node.Facts, id node.ID,
) (s *crm.State, isIdle bool) {
	s = f.Pacemaker
	hasJoined := s != nil && s.HasJoined(id)
	if !hasJoined || !rb.comparesPacemaker() {
		return nil, false
	}

	reader, canAsk := n.(node.PacemakerReader)
	canAskDC := canAsk && s.Member(id).Name == s.DC
	if !canAskDC || len(rb.plan.Pacemaker.NewFailures(s)) == 0 {
		return s, false
	}

	snap, err := reader.LookAtPacemaker(ctx, s.DC)
	hasSameDC := err == nil && snap.State != nil && snap.State.DC == s.DC
	if !hasSameDC {
		return s, false
	}
	return snap.State, snap.IsIdle
}

// comparePacemaker finds nodes that are newly fenced, and resources that a new failure has left down.
func (c *comparison) comparePacemaker() {
	s, isSettled := c.pacemakerState()
	c.findUnjoinedPacemakers(s != nil)
	if s == nil {
		return
	}
	damage := c.plan.Pacemaker.DamageIn(s)
	for _, f := range damage.Fencings {
		c.found = append(c.found, difference{what: f.Text, remedy: c.howToRecoverFenced(f), mayHeal: !f.IsOver})
	}
	add := c.addTransient
	if isSettled {
		add = c.add
	}
	const cleanup = "fix the cause, then run on a node: crm_resource --cleanup"
	for _, o := range damage.Outages {
		add("", cleanup, "%s", describeOutage(o))
	}

	// A stopped resource may only be waiting for its turn to start, or its stop may be committed.
	isCaused := isSettled || len(damage.Fencings)+len(damage.Outages) > 0
	mustRun := isCaused && !c.hasCommitPoint
	if ids := damage.Stopped; len(ids) > 0 && mustRun {
		add("", "bring fenced nodes back; after a failed action, "+cleanup,
			"in pacemaker, %s ran before, and no longer %s", problem.AndList(ids), runOrRuns(ids))
	}
}

// findUnjoinedPacemakers finds the quorate members whose Pacemaker runs, but takes no resources. If
// isKnown is set, another node has reported the resources, and a silent Pacemaker is ignored.
func (c *comparison) findUnjoinedPacemakers(isKnown bool) {
	for _, name := range c.plan.NodeNames() {
		is := c.states[name]
		if !c.isQuorateMember(name) || is.isSuperseded {
			continue
		}

		if is.isPacemakerSilent {
			if !isKnown {
				c.addTransient(name, problem.ToolCommand("doctor"),
					"pacemaker does not answer there, so the state of its resources is unknown")
			}
		} else if is.pacemaker == nil && slices.Contains(is.Baseline.Running, "pacemaker") {
			c.addTransient(name, "wait for it: "+problem.ToolCommand("start", "--all", "--wait"),
				"pacemaker runs, but has not joined the cluster")
		}
	}
}

// isQuorateMember reports whether a node was a member before, is meant to stay one, and has quorum.
func (c *comparison) isQuorateMember(name string) bool {
	return c.wasMember(name) && !c.departed[name] && c.states[name].Quorate
}

// findMaintenanceMode detects that maintenance mode is still on after the plan has enabled it. A node
// that was cut off may bring it back after the others were rolled back. The rollback does not end it
// again, because an admin may have set it since.
func (c *comparison) findMaintenanceMode() {
	isOwn := slices.ContainsFunc(c.plan.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindSetMaintenance) })
	isOn := func(name string) bool { return c.states[name].isMaintained && !c.states[name].isSuperseded }
	if isOwn && slices.ContainsFunc(c.plan.NodeNames(), isOn) {
		c.addTransient("", "unless that is wanted, run on a node: crm_attribute -n maintenance-mode -D",
			"pacemaker is still in maintenance mode")
	}
}

// findStandby finds the nodes whose standby the rollback has failed to end. Such a node may be down,
// so the report of any member counts.
func (c *comparison) findStandby() {
	names := c.plan.NodeNames()
	for _, name := range names {
		was, is := c.plan.Seen[name].Baseline, c.states[name]

		// A rollback cannot end the standby of a node that is down. The node may have returned since.
		hasReturnedDrained := !c.hasCommitPoint && is.drainedBy == c.id && is.reportedPacemaker != nil
		isSuspect := hasReturnedDrained || slices.Contains(c.mayBeInStandby, name)
		if was == nil || !isSuspect {
			continue
		}

		showsStandby := func(member string) bool {
			s := c.states[member].reportedPacemaker
			return s != nil && s.Member(was.ID).Standby
		}
		if slices.ContainsFunc(names, showsStandby) {
			c.add(name, problem.ToolCommand("undrain", c.nameNow(name)), "it is still in standby")
		}
	}
}

// pacemakerState returns the state that a quorate member reports, or nil if none has a DC.
// It is settled if pacemaker is idle, and has joined wherever it runs.
func (c *comparison) pacemakerState() (s *crm.State, isSettled bool) {
	var running []node.ID
	for _, name := range c.plan.NodeNames() {
		is := c.states[name]
		if is.isSuperseded {
			return nil, false
		}
		if !c.isQuorateMember(name) {
			continue
		}
		if slices.Contains(is.Baseline.Running, "pacemaker") {
			running = append(running, is.Baseline.ID)
		}
		if is.pacemaker != nil && (s == nil || is.isPacemakerIdle) {
			s, isSettled = is.pacemaker, is.isPacemakerIdle
		}
	}
	return s, isSettled && !slices.ContainsFunc(running, func(id node.ID) bool { return !s.HasJoined(id) })
}

func (c *comparison) wasMember(name string) bool {
	was := c.plan.Seen[name].Baseline
	return was != nil && was.IsInCluster
}

func (c *comparison) howToRecoverFenced(f crm.Fencing) string {
	remedy := "journalctl -u pacemaker on the DC shows why"
	if !f.IsOver {
		remedy += ", and " + problem.ToolCommand("status") + " whether the fencing succeeds"
	}

	isBack := f.IsOver && f.Node.Online
	isMember := c.wasMember(f.Node.Name) && !c.departed[f.Node.Name]
	if isMember && !isBack {
		remedy += "; when the node is back and repaired: " + problem.ToolCommand("start", f.Node.Name)
	}
	return remedy
}

func describeOutage(o crm.Outage) string {
	var causes []string
	for _, f := range o.Failures {
		causes = append(causes, f.String())
	}
	text := "the resource " + o.Resource + " ran before, and has not recovered: " + strings.Join(causes, "; ")
	if len(o.RunsOn) > 0 {
		text += "; it still runs on " + problem.NamesOrCount(o.RunsOn)
	}
	return text
}

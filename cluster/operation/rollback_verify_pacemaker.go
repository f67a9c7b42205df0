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

// comparesPacemaker reports whether a rollback answers for resources and fencing. The undo of a
// paused run promises only to end standby, and a late one only returns files to single nodes.
func (rb *rollbackState) comparesPacemaker() bool {
	return rb.plan.Pacemaker != nil && !rb.plan.Pauses && len(rb.late) == 0
}

// readPacemaker returns what pacemaker on a node reports. After a new failure the DC is also
// asked whether it is idle: until then it may still recover the resource.
func (rb *rollback) readPacemaker(ctx context.Context, n node.Node, f *node.Facts, id node.ID) (s *crm.State, isIdle bool) {
	if s = f.Pacemaker; s == nil || !rb.comparesPacemaker() || !s.HasJoined(id) {
		return nil, false
	}
	reader, canAsk := n.(node.PacemakerReader)
	if !canAsk || s.Member(id).Name != s.DC || len(rb.plan.Pacemaker.NewFailures(s)) == 0 {
		return s, false
	}
	snap, err := reader.LookAtPacemaker(ctx, s.DC)
	if err != nil || snap.State == nil || snap.State.DC != s.DC {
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
	// These may only wait for their turn to start, and a commit point may include that they stop.
	isCaused := isSettled || len(damage.Fencings)+len(damage.Outages) > 0
	if ids := damage.Stopped; len(ids) > 0 && isCaused && !c.hasCommitPoint {
		add("", "bring fenced nodes back; after a failed action, "+cleanup,
			"in pacemaker, %s ran before, and no longer %s", problem.AndList(ids), runOrRuns(ids))
	}
}

// findUnjoinedPacemakers finds the quorate members whose pacemaker runs, but takes no resources. One
// that does not answer is left out if isKnown is set: then another one has said what has become of the resources.
func (c *comparison) findUnjoinedPacemakers(isKnown bool) {
	for _, name := range c.plan.NodeNames() {
		switch is := c.states[name]; {
		case !is.Quorate || is.isSuperseded || !c.wasMember(name) || c.departed[name]:
		case is.isPacemakerSilent && !isKnown:
			c.addTransient(name, problem.ToolCommand("doctor"), "pacemaker does not answer there, so the state of its resources is unknown")
		case !is.isPacemakerSilent && is.pacemaker == nil && slices.Contains(is.Baseline.Running, "pacemaker"):
			c.addTransient(name, "wait for it: "+problem.ToolCommand("start", "--all", "--wait"), "pacemaker runs, but has not joined the cluster")
		}
	}
}

// findMaintenanceMode finds that the mode is still on, which the plan has switched on. A node that was cut off
// may bring it back after the others were rolled back. It is not ended then, because an admin may have set it since.
func (c *comparison) findMaintenanceMode() {
	isOwn := slices.ContainsFunc(c.plan.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindSetMaintenance) })
	isOn := func(name string) bool { return c.states[name].isMaintained && !c.states[name].isSuperseded }
	if isOwn && slices.ContainsFunc(c.plan.NodeNames(), isOn) {
		c.addTransient("", "unless that is wanted, run on a node: crm_attribute -n maintenance-mode -D",
			"pacemaker is still in maintenance mode")
	}
}

// findStandby finds the nodes whose standby the rollback has failed to end. Such a node may be down, so every member counts.
func (c *comparison) findStandby() {
	names := c.plan.NodeNames()
	for _, name := range names {
		was := c.plan.Seen[name].Baseline
		showsStandby := func(member string) bool {
			s := c.states[member].reportedPacemaker
			return s != nil && s.Member(was.ID).Standby
		}
		// A rollback leaves the standby of a node that is down, which may have come back since.
		isBackDrained := !c.hasCommitPoint && c.states[name].drainedBy == c.id && c.states[name].reportedPacemaker != nil
		if was != nil && (isBackDrained || slices.Contains(c.mayBeInStandby, name)) && slices.ContainsFunc(names, showsStandby) {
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
		if !c.wasMember(name) || c.departed[name] || !is.Quorate {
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
	if isBack := f.IsOver && f.Node.Online; !isBack && c.wasMember(f.Node.Name) && !c.departed[f.Node.Name] {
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

package operation

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
	"clusterctl/internal/howto"
	"clusterctl/internal/op"
	"clusterctl/internal/text"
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
	for _, o := range damage.Outages {
		add("", howToCleanUp(), "%s", describeOutage(o))
	}

	// A stopped resource may only be waiting for its turn to start, or its stop may be committed.
	isCaused := isSettled || len(damage.Fencings)+len(damage.Outages) > 0
	mustRun := isCaused && !c.hasCommitPoint
	if ids := damage.Stopped; len(ids) > 0 && mustRun {
		remedy := howto.Join(howto.Step("Bring any fenced nodes back online"),
			howto.If("If a resource action failed, fix the cause and clear the failure on any node", howto.OnAny("crm_resource --cleanup")))
		format := text.SingularOrPlural(len(ids),
			"Pacemaker resource %s is no longer running", "Pacemaker resources %s are no longer running")
		add("", remedy, format, problem.AndList(ids))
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
				c.addTransient(name, howToFindCause(), "Pacemaker is not responding, so the state of the resources is unknown")
			}
		} else if is.pacemaker == nil && slices.Contains(is.Baseline.Running, "pacemaker") {
			c.addTransient(name, howto.Step("Wait for Pacemaker to join", howto.Tool("start", "--all", "--wait")),
				"Pacemaker is running but has not joined the cluster")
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
		remedy := howto.If("If this is not intended, turn off maintenance mode on any node",
			howto.OnAny("crm_attribute -n maintenance-mode -D"))
		c.addTransient("", remedy, "Pacemaker is still in maintenance mode")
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
			c.add(name, howToUndrain(c.nameNow(name)), "the node is still in standby")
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

func (c *comparison) howToRecoverFenced(f crm.Fencing) howto.Remedy {
	remedy := howto.Step("To find out why the node was fenced, check the log on the DC", howto.Manual("journalctl -u pacemaker"))
	if !f.IsOver {
		remedy = howto.Join(remedy, howto.Step("Check whether fencing succeeds", howto.Tool("status")))
	}

	isBack := f.IsOver && f.Node.Online
	isMember := c.wasMember(f.Node.Name) && !c.departed[f.Node.Name]
	if isMember && !isBack {
		remedy = howto.Join(remedy, howToStartRepaired(f.Node.Name))
	}
	return remedy
}

func describeOutage(o crm.Outage) string {
	var causes []string
	for _, f := range o.Failures {
		causes = append(causes, f.String())
	}
	failures := strings.Join(causes, "; ")
	if len(o.RunsOn) > 0 {
		return fmt.Sprintf("resource %s has not fully recovered and is running only on %s: %s",
			o.Resource, problem.NamesOrCount(o.RunsOn), failures)
	}
	return fmt.Sprintf("resource %s was running before and has not recovered: %s", o.Resource, failures)
}

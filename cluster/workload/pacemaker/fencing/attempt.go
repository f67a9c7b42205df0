package fencing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

const (
	// AgentTime is assumed for a fence agent. Nothing short of fencing a node would reveal the real time.
	AgentTime = 2 * time.Second
	// silenceTime is assumed until an agent gives up on a device that does not answer.
	silenceTime = 20 * time.Second
)

// tryDevice uses one device. action is reboot or off.
func (t trial) tryDevice(id, action string) attempt {
	d := t.device(id)
	howToCorrect := "Correct the fencing levels for " + t.Target + " using pcs stonith level or crm configure."
	switch {
	case d == nil && id == watchdogID, d != nil && d.kind == watchdog:
		return t.tryWatchdog()
	case d == nil:
		return attempt{finding: found(fails, howto.Say(howToCorrect), "fence device %s does not exist", id)}
	case !d.isFor(t.Target):
		return attempt{finding: found(fails, howto.Say(howToCorrect), "fence device %s is not configured to fence %s", id, t.Target)}
	}
	a := attempt{
		cuts:     d.kind != heuristic && !slices.Contains(idleActions, d.actionFor(action)),
		staysOff: d.kind != heuristic && d.kind != reservation && strings.HasSuffix(d.actionFor(cmp.Or(t.property("action"), "reboot")), "off"),
	}
	takes := AgentTime + timeOf(d.get("power_wait")) + t.messageWait(d)
	switch {
	case d.kind == crashDump:
		takes = cmp.Or(timeOf(d.get("timeout")), time.Minute)
		a.finding = found(fails, t.howToAddDevice(), "%s only waits for a crash dump and cannot power off the node", id)
	case d.kind == unreliable:
		a.finding = found(fails, t.howToAddDevice(), "%s uses the %s agent, which cannot fence an unresponsive node on its own", id, d.Agent)
	case d.kind == bmc && t.IsUnpowered:
		takes = silenceTime
		a.finding = found(fails, howto.Step("Add a second fencing level that works when the node has no power, such as a PDU or sbd"),
			"the node's BMC would lose power as well")
	default:
		a.finding = worst(t.checkSettings(d, action, takes), t.checkAccess(d))
		if a.outcome != fails {
			a.finding = worst(a.finding, t.checkWiring(d), t.checkPlugs(d), t.checkPoisonPill(d))
		}
	}
	if d.kind == other {
		t.basis.AddUntested("fence devices that depend on the failed node")
	}
	least, most, _ := d.Delay(t.Target) // d.unread reports a delay that is unknown
	a.least, a.most = least+takes, most+takes
	return a
}

// checkSettings finds what lets a login succeed, and fencing fail. The fencer adds its own delays to the timeout, but not the agent's.
func (t trial) checkSettings(d *device, action string, takes time.Duration) finding {
	name := "pcmk_" + action + "_timeout"
	timeout := cmp.Or(timeOf(d.get(name)), timeOf(t.property("timeout")), time.Minute)
	switch takes += timeOf(d.get("delay")); {
	case takes > timeout:
		return found(fails, howto.Step(fmt.Sprintf("Increase stonith-timeout, or increase %s for %s", name, d.ID)),
			"%s takes at least %.0f s, but times out after %.0f s", d.ID, takes.Seconds(), timeout.Seconds())
	case containsFold([]string{"user", "callback"}, d.get("privlvl")):
		return found(fails, howto.Step("Set privlvl=operator for "+d.ID),
			"%s logs in with privlvl=%s, which does not permit power control", d.ID, d.get("privlvl"))
	case d.kind == reservation && !t.config.HasUnfencing:
		return found(isUnknown, howto.Step("Set the meta-attribute provides=unfencing on "+d.ID),
			"unfencing is not configured, so %s may have no SCSI key to remove", d.ID)
	}
	return finding{}
}

// checkAccess looks for a survivor that can use the device.
func (t trial) checkAccess(d *device) finding {
	if t.hasFailed(d) {
		cleanUp := howto.Step("Then clear the failure by running this on any node",
			howto.OnAny(ssh.Quote("crm_resource", "--cleanup", "--resource", d.ID)))
		return found(fails, howto.Join(howto.Say(howToRepair(d)), cleanUp), "fence device %s has failed", d.ID)
	}
	for _, member := range t.members {
		if r := t.routeTo(d, member, t.Target); r.isLocal && !slices.Contains(t.Survivors, member) {
			return found(fails, howto.Step("Configure "+d.ID+" with the address of a device outside the cluster"),
				"%s connects to %s, which belongs to cluster node %s", d.ID, d.addressFor(t.Target), member)
		}
	}
	var able []string
	var obstacle finding
	for _, user := range d.users {
		if !slices.Contains(t.Survivors, user) {
			continue
		}
		if f := t.checkUser(d, user, t.Target, t.CutAddresses); f.outcome == works {
			able = append(able, user)
		} else if obstacle.outcome == works || f.outcome == isUnknown {
			obstacle = f
		}
	}
	if len(able) == 0 {
		return cmp.Or(obstacle, found(fails, howto.Step("Enable "+d.ID+" and allow it to run on the other nodes"),
			"none of the surviving nodes is allowed to use %s", d.ID))
	}
	return t.checkLogin(d, able)
}

func howToRepair(d *device) string {
	return fmt.Sprintf("Correct the address, user name and password for %s using pcs stonith update or crm configure, or fix the device.",
		d.ID)
}

// checkUser checks that a member has what the device needs, and a route to it.
func (s *Survey) checkUser(d *device, member, target string, cutAddresses []string) finding {
	if _, err := s.answers[member]["registered"].Text(); err != nil {
		return found(isUnknown,
			howto.Step("Check that stonith_admin works on "+member, howto.On(member, "stonith_admin --list-registered")),
			"stonith_admin failed on %s: %v", member, err)
	}
	for _, need := range d.needs() {
		answer := s.answers[member][need]
		what, name, _ := strings.Cut(string(need), "\n")
		switch _, err := answer.Text(); {
		case err == nil:
		case !exitedWith(answer, 1, 126, 127):
			return found(isUnknown, howto.Step(fmt.Sprintf("Check %s manually on %s", name, member)),
				"failed to check for %s %s on %s: %v", what, name, member, err)
		case what == "metadata":
			return found(fails, howto.Step("Install the dependencies of "+name+" on all nodes"),
				"fence agent %s fails to run on %s", name, member)
		default:
			return found(fails, howto.Step(fmt.Sprintf("Make sure that %s is present on all nodes", name)),
				"fence device %s requires the %s %s, which is missing on %s", d.ID, what, name, member)
		}
	}
	failedToStart := func(f crm.Failure) bool { return f.Resource == d.ID && f.Node == member && f.Action == "start" }
	l := d.logins[target]
	switch r := s.routeTo(d, member, target); {
	case r.isMissing:
		return found(fails, howto.Step("Make sure that all nodes can resolve and reach the address of "+d.ID),
			"%s has no route to %s (fence device %s)", member, d.addressFor(target), d.ID)
	case r.source != "" && slices.Contains(cutAddresses, r.source):
		return found(fails, howto.Step("Move the fence devices to a network that corosync does not depend on"),
			"%s is accessed over the failed network", d.ID)
	case l != nil && l.member != member && slices.ContainsFunc(s.state.Failures, failedToStart):
		return found(fails, howto.Say(howToRepair(d)), "%s failed to start on %s", d.ID, member)
	}
	return s.checkDisks(d, member)
}

// checkLogin weighs the evidence that one of the members can log in.
func (t trial) checkLogin(d *device, members []string) finding {
	const checked = "fence device logins"
	l := d.logins[t.Target]
	monitors := func(member string) bool { return t.isMonitoredOn(d, member) }
	switch {
	case d.kind == heuristic:
		t.basis.AddUntested("fence heuristics")
	case l != nil && l.result == wasRefused && l.action != "status" && slices.ContainsFunc(members, monitors):
		return found(isUnknown, howto.Say(howToRepair(d)), "the %s action of %s failed on %s, although its last monitor succeeded",
			l.action, d.ID, l.member)
	case l != nil && l.result == wasRefused:
		return t.explainRefusal(d, l)
	case d.kind == reservation:
		for _, member := range members {
			if f := t.checkKeys(d, member); f.outcome != works {
				return f
			}
		}
		t.basis.AddChecked("SCSI keys")
	case l != nil && (l.result == succeeded || l.result == foundOff), slices.ContainsFunc(members, monitors):
		t.basis.AddChecked(checked)
		if l != nil && !slices.Contains(members, l.member) && !slices.ContainsFunc(members, monitors) {
			t.basis.AddUntested(checked + " from every node")
		}
	case !t.testsLogins:
		t.basis.AddUntested(checked)
	case t.checkIdle().outcome != works:
		return t.checkIdle()
	case l == nil && slices.ContainsFunc(d.users, monitors):
		t.basis.AddUntested(checked + " from every node")
	case l == nil:
		return found(isUnknown, howto.Step("Add a recurring monitor operation to "+d.ID+" with an interval of about one minute"),
			"clusterctl cannot test the login for fence device %s", d.ID)
	case l.result == wasNotRun:
		return found(isUnknown,
			howto.Step("Make sure that cibadmin --query works on "+l.member+", and try again when no fencing action is pending"),
			"could not test the login for fence device %s from %s", d.ID, l.member)
	case l.result == wasSpared:
		return found(isUnknown, howto.Step("Fix the rejected login first"),
			"skipped the login test for %s because another login to the same address was rejected", d.ID)
	default:
		f := found(isUnknown, howto.Join(howto.Say(howToRepair(d)), howto.If("If the device is just slow, increase --tool-timeout")),
			"login to fence device %s from %s timed out", d.ID, l.member)
		if d.isQuick() {
			f.outcome = fails
		}
		return f
	}
	return finding{}
}

// explainRefusal is for a login that has failed. The action status also fails if the plug does not exist.
func (t trial) explainRefusal(d *device, l *login) finding {
	if l.action != "status" || d.kind == bmc {
		return found(fails, howto.Say(howToRepair(d)), "cannot log in to fence device %s from %s", d.ID, l.member)
	}
	return found(fails, howto.Say(howToRepair(d)), "cannot log in to fence device %s from %s, or plug %s does not exist",
		d.ID, l.member, d.plugOf(t.Target))
}

package fencing

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"clusterctl/internal/crm"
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
	howToCorrect := "correct the fencing levels of " + t.Target + ", with pcs stonith level or crm configure"
	switch {
	case d == nil && id == watchdogID, d != nil && d.kind == watchdog:
		return t.tryWatchdog()
	case d == nil:
		return attempt{finding: found(fails, howToCorrect, "the device %s does not exist", id)}
	case !d.isFor(t.Target):
		return attempt{finding: found(fails, howToCorrect, "the device %s is not for %s", id, t.Target)}
	}
	a := attempt{
		cuts:     d.kind != heuristic && !slices.Contains(idleActions, d.actionFor(action)),
		staysOff: d.kind != heuristic && d.kind != reservation && strings.HasSuffix(d.actionFor(cmp.Or(t.property("action"), "reboot")), "off"),
	}
	takes := AgentTime + crm.ParseTime(d.get("power_wait")) + t.messageWait(d)
	switch {
	case d.kind == crashDump:
		takes = cmp.Or(crm.ParseTime(d.get("timeout")), time.Minute)
		a.finding = found(fails, t.howToAddDevice(), "%s only waits for a crash dump", id)
	case d.kind == unreliable:
		a.finding = found(fails, t.howToAddDevice(), "%s has the agent %s, which cannot fence a dead node by itself", id, d.Agent)
	case d.kind == bmc && t.IsUnpowered:
		takes = silenceTime
		a.finding = found(fails, "add a second fencing level that does not need the node's power, such as a PDU or sbd",
			"its BMC loses power with it")
	default:
		a.finding = worst(t.checkSettings(d, action, takes), t.checkAccess(d))
		if a.outcome != fails {
			a.finding = worst(a.finding, t.checkWiring(d), t.checkPlugs(d), t.checkPoisonPill(d))
		}
	}
	if d.kind == other {
		t.basis.AddUntested("fence devices that fail with their node")
	}
	least, most := d.Delay(t.Target)
	a.least, a.most = least+takes, most+takes
	return a
}

// checkSettings finds what lets a login succeed, and fencing fail. The fencer adds its own delays to the timeout, but not the agent's.
func (t trial) checkSettings(d *device, action string, takes time.Duration) finding {
	name := "pcmk_" + action + "_timeout"
	timeout := cmp.Or(crm.ParseTime(d.get(name)), crm.ParseTime(t.property("timeout")), time.Minute)
	switch takes += crm.ParseTime(d.get("delay")); {
	case takes > timeout:
		return found(fails, "raise stonith-timeout, or "+name+" of "+d.ID,
			"%s needs %.0f s or more, and times out after %.0f s", d.ID, takes.Seconds(), timeout.Seconds())
	case containsFold([]string{"user", "callback"}, d.get("privlvl")):
		return found(fails, "set privlvl=operator in "+d.ID, "%s logs in with privlvl=%s, which may not switch the power", d.ID, d.get("privlvl"))
	case d.kind == reservation && !t.config.HasUnfencing:
		return found(isUnknown, "give "+d.ID+" the meta attribute provides=unfencing", "without unfencing, %s may have no key to remove", d.ID)
	}
	return finding{}
}

// checkAccess looks for a survivor that can use the device.
func (t trial) checkAccess(d *device) finding {
	if t.hasFailed(d) {
		return found(fails, howToRepair(d)+"; then run on a node: "+ssh.Quote("crm_resource", "--cleanup", "--resource", d.ID),
			"the fence device %s has failed", d.ID)
	}
	for _, member := range t.members {
		if r := t.routeTo(d, member, t.Target); r.isLocal && !slices.Contains(t.Survivors, member) {
			return found(fails, "give "+d.ID+" the address of a device outside the cluster",
				"%s connects to %s, which is an address of %s", d.ID, d.addressFor(t.Target), member)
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
		return cmp.Or(obstacle, found(fails, "enable "+d.ID+", and let the other nodes run it", "no surviving node may use %s", d.ID))
	}
	return t.checkLogin(d, able)
}

func howToRepair(d *device) string {
	return "correct the address, user and password of " + d.ID + " with pcs stonith update or crm configure, or repair the device"
}

// checkUser checks that a member has what the device needs, and a route to it.
func (s *Survey) checkUser(d *device, member, target string, cutAddresses []string) finding {
	if _, err := s.answers[member]["registered"].Text(); err != nil {
		return found(isUnknown, "make sure that stonith_admin --list-registered works there", "stonith_admin on %s: %v", member, err)
	}
	for _, need := range d.needs() {
		answer := s.answers[member][need]
		what, name, _ := strings.Cut(string(need), "\n")
		switch _, err := answer.Text(); {
		case err == nil:
		case !exitedWith(answer, 1, 126, 127):
			return found(isUnknown, "check it there", "the %s %s on %s: %v", what, name, member, err)
		case what == "metadata":
			return found(fails, "install what "+name+" needs on all nodes", "the agent %s does not run on %s", name, member)
		default:
			return found(fails, "install the "+what+" "+name+" on all nodes", "%s lacks the %s %s, which %s needs", member, what, name, d.ID)
		}
	}
	failedToStart := func(f crm.Failure) bool { return f.Resource == d.ID && f.Node == member && f.Action == "start" }
	l := d.logins[target]
	switch r := s.routeTo(d, member, target); {
	case r.isMissing:
		return found(fails, "connect all nodes to the network of "+d.ID+", and let them resolve its name",
			"%s has no route to %s, the address of %s", member, d.addressFor(target), d.ID)
	case r.source != "" && slices.Contains(cutAddresses, r.source):
		return found(fails, "put the fence devices on a network that corosync does not depend on", "%s is reached over the failed network", d.ID)
	case l != nil && l.member != member && slices.ContainsFunc(s.state.Failures, failedToStart):
		return found(fails, howToRepair(d), "%s has failed to start on %s", d.ID, member)
	}
	return s.checkDisks(d, member)
}

// checkLogin weighs the evidence that one of the members can log in.
func (t trial) checkLogin(d *device, members []string) finding {
	const checked = "fence logins"
	l := d.logins[t.Target]
	monitors := func(member string) bool { return t.isMonitoredOn(d, member) }
	switch {
	case d.kind == heuristic:
		t.basis.AddUntested("fence heuristics")
	case l != nil && l.result == wasRefused && l.action != "status" && slices.ContainsFunc(members, monitors):
		return found(isUnknown, howToRepair(d), "the action %s of %s fails on %s, though its last monitor succeeded", l.action, d.ID, l.member)
	case l != nil && l.result == wasRefused:
		return found(fails, howToRepair(d), "the fence device %s cannot log in from %s%s", d.ID, l.member, t.orMissesPlug(d, l))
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
		return found(isUnknown, "give "+d.ID+" a recurring monitor of a minute or so", "clusterctl cannot test the login of %s", d.ID)
	case l.result == wasNotRun:
		return found(isUnknown, "ask again when no fencing is pending; cibadmin --query must work there", "the login of %s could not be tried on %s", d.ID, l.member)
	case l.result == wasSpared:
		return found(isUnknown, "repair that one first", "%s has not logged in, because another login at its address was refused", d.ID)
	default:
		f := found(isUnknown, howToRepair(d)+"; if it is only slow, raise --tool-timeout",
			"the fence device %s cannot log in from %s: it does not answer", d.ID, l.member)
		if d.isQuick() {
			f.outcome = fails
		}
		return f
	}
	return finding{}
}

// orMissesPlug names the other cause for which the action status fails.
func (t trial) orMissesPlug(d *device, l *login) string {
	if l.action != "status" || d.kind == bmc {
		return ""
	}
	return ", or has no plug " + d.plugOf(t.Target)
}

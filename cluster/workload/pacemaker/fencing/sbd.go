package fencing

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/internal/howto"
)

func (s *Survey) runsSBD(member string) bool {
	facts := s.cluster.Members[member]
	return facts != nil && facts.Units["sbd"].Running()
}

// sbdOf returns no settings if sbd does not run on the member.
func (s *Survey) sbdOf(member string) node.SBDSettings {
	if !s.runsSBD(member) {
		return node.SBDSettings{}
	}
	return s.cluster.Members[member].SBDSettings
}

// header is that of a disk of sbd.
type header struct {
	uuid                  string
	watchdog, messageWait time.Duration
}

var headerLine = regexp.MustCompile(`(UUID|\(watchdog\)|\(msgwait\)) *: *(\S+)`)

func parseHeader(text string) header {
	values := map[string]string{}
	for _, line := range headerLine.FindAllStringSubmatch(text, -1) {
		values[line[1]] = line[2]
	}
	return header{values["UUID"], timeOf(values["(watchdog)"]), timeOf(values["(msgwait)"])}
}

// headersOn returns the headers of those disks that a member can read.
func (s *Survey) headersOn(member string, disks []string) []header {
	var all []header
	for _, disk := range disks {
		if text, err := s.answers[member][ask("header", disk)].Text(); err == nil {
			all = append(all, parseHeader(text))
		}
	}
	return all
}

// disksOf returns the disks to which a member would write a device's poison pill.
func (s *Survey) disksOf(d *device, member string) []string {
	if d.kind != poisonPill {
		return nil
	}
	if disks := splitList(d.get("devices", "sbd_device")); len(disks) > 0 {
		return disks
	}
	return s.sbdOf(member).Disks
}

// checkDisks checks that a member can deliver a poison pill, which takes a majority of the disks.
func (s *Survey) checkDisks(d *device, member string) finding {
	disks := s.disksOf(d, member)
	if readable := len(s.headersOn(member, disks)); d.kind == poisonPill && 2*readable <= len(disks) {
		return found(fails,
			howto.Step("Attach the sbd disks to "+member+", then test each disk from that node", howto.On(member, "sbd -d DISK dump")),
			"%s can read only %d of the %d sbd disks used by %s", member, readable, len(disks), d.ID)
	}
	return finding{}
}

// writtenHeaders returns the headers of the disks to which the survivors would write.
func (t trial) writtenHeaders(d *device) []header {
	var all []header
	for _, member := range t.Survivors {
		all = append(all, t.headersOn(member, t.disksOf(d, member))...)
	}
	return all
}

func (t trial) messageWait(d *device) (longest time.Duration) {
	for _, h := range t.writtenHeaders(d) {
		longest = max(longest, h.messageWait)
	}
	return longest
}

// checkPoisonPill checks that the target reads the disks of a device.
func (t trial) checkPoisonPill(d *device) finding {
	written := t.writtenHeaders(d)
	if len(written) == 0 {
		return finding{}
	}
	if f := t.checkReset("the sbd msgwait timeout", t.messageWait(d)); f.outcome != works {
		return f
	}
	if !slices.ContainsFunc(t.headersOn(t.Target, t.sbdOf(t.Target).Disks), func(h header) bool { return slices.Contains(written, h) }) {
		return found(misfires, howto.Step("Set SBD_DEVICE on all nodes to the disks that "+d.ID+" uses"),
			"sbd on %s is not watching any of the disks that %s uses", t.Target, d.ID)
	}
	return finding{}
}

// checkReset checks that the target's watchdog resets it before the others stop waiting.
func (t trial) checkReset(setting string, wait time.Duration) finding {
	sbd := t.sbdOf(t.Target)
	for _, h := range t.headersOn(t.Target, sbd.Disks) {
		sbd.WatchdogTimeout = h.watchdog
	}
	switch {
	case t.cluster.Members[t.Target] == nil:
		return found(isUnknown, howto.None, "could not check sbd on the node")
	case !t.runsSBD(t.Target):
		return found(misfires, howto.Step("Enable sbd on "+t.Target+", then restart corosync on that node"),
			"sbd is not running on %s", t.Target)
	case sbd.Watchdog == "/dev/null":
		return found(misfires, howto.Step("Set SBD_WATCHDOG_DEV on "+t.Target), "sbd on %s has no watchdog device", t.Target)
	case wait < sbd.WatchdogTimeout:
		return found(misfires, howto.Step("Set "+setting+" to twice the watchdog timeout"),
			"the node's watchdog timeout is %.0f s, but %s is only %.0f s", sbd.WatchdogTimeout.Seconds(), setting, wait.Seconds())
	}
	t.basis.AddChecked("sbd")
	return finding{}
}

// reliesOnWatchdog reports whether Pacemaker waits for sbd to reset the target. A fence_watchdog device limits that to some nodes.
func (t trial) reliesOnWatchdog() bool {
	excludesTarget := func(d *device) bool {
		isDisabled := slices.ContainsFunc(t.instancesOf(d), func(r crm.Resource) bool { return r.Disabled })
		return d.kind == watchdog && (isDisabled || !d.isFor(t.Target))
	}
	relies := func(member string) bool { return t.runsSBD(member) && !t.cluster.Members[member].NoWatchdogFencing }
	return slices.ContainsFunc(t.Survivors, relies) && !slices.ContainsFunc(t.devices, excludesTarget)
}

func (t trial) tryWatchdog() attempt {
	const property = "stonith-watchdog-timeout"
	if !t.reliesOnWatchdog() {
		return attempt{finding: found(fails, howto.Step("Run sbd on all nodes and set "+property),
			"watchdog fencing is not enabled for the node")}
	}
	wait := cmp.Or(timeOf(t.property("watchdog-timeout")), 2*t.sbdOf(t.Survivors[0]).WatchdogTimeout) // if it is negative
	return attempt{finding: t.checkReset(cmp.Or(t.state.WatchdogProperty, property), wait), least: wait, most: wait, cuts: true}
}

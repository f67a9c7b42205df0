package events

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/diagnose/logfile"
	"clusterctl/internal/howto"
)

const whatWatchdog = "{nodes} {was} reset by the watchdog{when}"

// ReasonBreaksOff is the reason of a Gap that is also an Incident, since the machine has booted in it.
const ReasonBreaksOff = "the log ends abruptly and resumes at the next boot"

// logEnd follows the last line of a boot.
func (o *outages) logEnd(e *entry) {
	warning, armed := o.watchdogWarning(e), o.armedWatchdog(e)
	switch {
	case o.isShutdown && o.latest != nil:
	case warning != nil:
		o.begin(e, Watchdog, whatWatchdog).evidence = []*entry{warning, e}
	case o.endsInOrder(e, armed):
		o.shutdown(e)
	default:
		o.reset(e, armed)
	}
	o.latest.cite(o.own(o.node, kindBoot, e.Time, never).first())
	o.isShutdown, o.started = false, nil
}

// endsInOrder reports whether a log without a line about a shutdown ends with one all the same. A syslog file ends when
// its daemon is stopped, and corosync's own when corosync is.
func (o *outages) endsInOrder(end, armed *entry) bool {
	isStopped := len(o.down) > 0 && o.latest.cause == Stopped && end.Time.Sub(o.latest.start) < shutdownTime
	if o.has(o.node, end.Time.Add(-2*slack), end.Time, kindLoggerEnd) || isStopped && o.poweroffBefore(end.Time) != nil {
		return true
	}
	return isStopped && strings.HasPrefix(end.Message, logfile.TextFileEnd) && armed == nil && !o.isFencedByDevice(o.latest.start, end)
}

// reset follows a log that ends without a shutdown and without a last warning.
func (o *outages) reset(end, armed *entry) {
	symptom, sentence := o.watchdogSymptom(end)
	isByDevice := o.isFencedByDevice(cmp.Or(symptom, end).Time, end)
	var f *finding
	switch {
	case armed != nil && symptom != nil && !isByDevice:
		f = o.begin(end, Watchdog, whatWatchdog)
		f.addEffect(sentence)
	case symptom == nil && o.mayLackLines(end):
		f = o.begin(end, Unknown, "The log on {nodes} ends abruptly and resumes at the next boot")
		f.addEffect("Log entries may be missing, so it is unclear whether this was a reboot, a reset or a power failure.")
		f.advice = howto.Step("Provide the complete logs for that period from all nodes")
		boot := o.firstOf(o.node, end.Time, never, kindBoot)
		o.gaps[o.node] = append(o.gaps[o.node], Gap{From: end.Time, To: cmp.Or(boot, o.now), Reason: ReasonBreaksOff})
	case armed != nil:
		f = o.begin(end, Unknown, "{nodes} went down{when} without logging a shutdown, while the watchdog was armed")
		f.addEffect("Possible causes: a watchdog reset (the final warning rarely reaches the disk), a kernel panic, or a power failure.")
	case symptom != nil && !isByDevice && len(o.down) == 0:
		f = o.begin(end, Unknown, "{nodes} went down{when} without logging a shutdown, shortly after a cluster problem")
		f.addEffect(sentence)
		f.addEffect("If sbd or Proxmox VE HA was in use, the likely cause is a watchdog reset.")
	default:
		f, symptom = o.begin(end, PowerOrReset,
			"{nodes} went down{when} without logging a shutdown, which indicates a power failure, reset or hang"), nil
	}
	if f.cause == Unknown && f.advice == howto.None {
		f.advice = howto.Join(howto.Step("Check the BMC or hypervisor event log, and look in /var/crash on {nodes}"),
			howto.Step("To capture the final log messages next time, set up remote syslog or netconsole"))
	}
	f.cite(armed, symptom, o.own(o.node, kindStall, end.Time.Add(-watchdogTime), end.Time).last())
}

// longSilence is a time before a boot that a filter or a missing file explains as well as a machine that was off.
const longSilence = 15 * time.Minute

// mayLackLines reports whether a boot may have gone on after its last line, and no other node saw it end.
func (o *outages) mayLackLines(end *entry) bool {
	until := o.own(o.node, kindBoot, end.Time, never).first().at()
	// A program has seen corosync end, but the log does not have that end.
	isFiltered := len(o.down) == 0 && o.own(o.node, kindClientLost, end.Time.Add(-shutdownTime), end.Time).first() != nil
	if end.Message == logfile.TextCutOff {
		until = earlier(until, end.Time.Add(longSilence))
	} else if !o.isFromFiles || until.Sub(end.Time) < longSilence && !isFiltered {
		return false
	}
	return !slices.ContainsFunc([]Kind{kindLeft, kindFenced}, func(kind Kind) bool {
		return o.find(anyone, kind, o.node, end.Time.Add(-o.detection()), until.Add(o.detection())).first() != nil
	})
}

// watchdogSymptom returns a line about something for which a watchdog resets a node, shortly before its log ends.
// The sentence says what that is.
func (o *outages) watchdogSymptom(end *entry) (*entry, string) {
	from := later(end.Time.Add(-watchdogTime), o.bootBefore(end))
	if lost := o.own(o.node, kindQuorumLost, from, end.Time).last(); lost != nil && !o.isQuorate(o.node, end.Time) {
		return lost, ""
	}
	if hang := o.own(o.node, kindSyncHang, from, end.Time).last(); hang != nil {
		if lasted := hang.Time.Add(hang.length); end.Time.Sub(lasted) < joinTime && o.own(o.node, kindMembers, lasted, end.Time).first() == nil {
			return hang, "Just before that, corosync hung while synchronizing a new membership, and pmxcfs could not send messages."
		}
	}
	lost := o.own(o.node, kindTokenLost, from, end.Time).last()
	if lost != nil && o.own(o.node, kindMembers, lost.Time, end.Time).first() == nil {
		return lost, "Just before that, the token was lost and no new membership was formed."
	}
	if len(o.down) > 0 && o.latest.start.After(from) && len(o.latest.evidence) > 0 {
		return o.latest.evidence[0], "corosync was not running at the time."
	}
	if slow := o.own(o.node, kindSlowDisk, from, end.Time).last(); slow != nil {
		return slow, "Just before that, the sbd disk was responding slowly."
	}
	return nil, ""
}

// armedWatchdog returns the line with which a program armed the watchdog, if it was still armed at the end of a boot.
func (o *outages) armedWatchdog(end *entry) *entry {
	const maxExamined = 8
	armed := o.own(o.node, kindArmed, o.bootBefore(end), end.Time)
	return armed[max(len(armed)-maxExamined, 0):].where(func(e *entry) bool {
		return !slices.ContainsFunc(o.own(o.node, kindDisarmed, e.Time, end.Time), func(d *entry) bool { return d.program == e.program })
	}).last()
}

// watchdogWarning returns the line that shows that the watchdog has ended a boot, or nil. Often the last line that
// reaches the disk only says that sbd finds the node unhealthy. That counts if it lasted, and no device has fenced the node.
func (o *outages) watchdogWarning(end *entry) *entry {
	from := later(end.Time.Add(-watchdogTime), o.bootBefore(end))
	if poisonPill := o.find(o.node, kindFenced, "", from, end.Time).last(); poisonPill != nil {
		return nil
	}
	if warning := o.own(o.node, kindWatchdog, from, end.Time).last(); warning != nil {
		return warning
	}
	hint := o.own(o.node, kindSBDUnhealthy, from, end.Time).last()
	isRecovery := func(e *entry) bool { return e.detail == hint.detail }
	if hint == nil || len(o.own(o.node, kindSBDHealthy, hint.Time, end.Time).where(isRecovery)) > 0 || o.isFencedByDevice(hint.Time, end) {
		return nil
	}
	return hint
}

// isFencedByDevice reports whether Pacemaker fenced the node at about the end of its log, and did not leave that to the watchdog.
func (o *outages) isFencedByDevice(from time.Time, end *entry) bool {
	fenced := o.find(anyone, kindFenced, o.node, from, end.Time.Add(fenceTime)).first()
	return fenced != nil && !slices.Contains(pveHA, fenced.program) &&
		o.find(anyone, kindSelfFence, o.node, end.Time.Add(-watchdogTime), fenced.Time).first() == nil
}

func (o *outages) bootBefore(e *entry) time.Time {
	return o.own(o.node, kindBoot, never, justBefore(e.Time)).last().at()
}

var (
	// unfedWarnings are logged while the reset can still be averted.
	unfedWarnings = []string{textNoLiveness, textAboutToExpire, textNotTickling}

	// finalWarnings are logged when the reset is certain.
	finalWarnings = []string{"watchdog expired", "update failed", "with active connections", textRebooting, "softdog", textNotStopped}
)

// lastWords follows a line that may announce a reset. In a file that counts even if the next boot is missing.
func (o *outages) lastWords(e *entry) {
	isKnown := o.latest != nil && o.latest.isReset() && e.Time.Sub(o.latest.start) < watchdogTime && len(o.down) > 0
	if !o.isFromFiles || o.isShutdown || isKnown || o.own(o.node, kindLogEnd, e.Time, e.Time.Add(watchdogTime)).first() != nil {
		return
	}
	switch {
	case strings.Contains(e.Message, textPanic):
		o.begin(e, PowerOrReset, "{nodes} had a kernel panic{when}").advice =
			howto.Step("Check the log messages that follow the panic, and look in /var/crash on " + o.node)
	case strings.Contains(e.Message, textRebooting) && !o.has(o.node, e.Time.Add(-watchdogTime), justBefore(e.Time), anyone):
		// sbd says the same when another node has fenced this one.
	case containsAny(e.Message, finalWarnings...) && o.watchdogWarning(e) != nil:
		o.begin(e, Watchdog, whatWatchdog)
	}
}

// isReset reports whether the finding begins with the end of a log. The machine may have run on for long after that.
func (f *finding) isReset() bool {
	return f.isOutage && f.what != whatAlone && (f.cause == PowerOrReset || f.cause == Watchdog || f.cause == Unknown)
}

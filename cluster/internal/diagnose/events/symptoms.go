package events

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/internal/diagnose/logfile"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// troubleSymptoms are the events that an admin would ask about, the most significant first. A serious one is an incident unless
// another incident is near. The others count only in logs that have no incident at all.
var troubleSymptoms = []struct {
	kind      Kind
	name      string
	isSerious bool
}{
	{kindWatchdog, "a watchdog warning", true}, {kindSBDUnhealthy, "an sbd health warning", false},
	{kindStopFailed, "a resource that failed to stop", true}, {kindFenceRequest, "a fencing request", true},
	{kindClientLost, "lost connections to corosync", true}, {kindBadConfig, "a configuration error", true},
	{kindResourceFailed, "a resource failure", true}, {kindQuorumLost, "a loss of quorum", false},
	{kindSyncHang, "pmxcfs retries", false}, {kindTokenLate, "a delayed token", false}, {kindRetransmit, "retransmits", false},
	{kindMTUUnknown, "failed path MTU discovery", false}, {kindUnreachable, "an unreachable node", false},
	{kindNoLinks, "a node with no active links", false}, {kindCarrierDown, "a NIC that lost its link", false},
	{kindSelfFence, "Pacemaker waiting for a node to self-fence", false}, {kindRecovered, "an HA guest recovery", false},
	{kindOutOfMemory, "an OOM kill", false}, {kindStall, "a kernel stall", false},
	{kindNoCorosync, "failed attempts to connect to corosync", true}, {kindDeviceFailed, "a fence device failure", true},
	{kindWaiting, "corosync waiting for all nodes to join", false}, {kindError, "errors", true}, {kindWarning, "warnings", false},
}

// withSymptoms adds what log files show of trouble, but no rule explains.
func (a *analysis) withSymptoms(all []*finding) []*finding {
	sortByStart(all)
	for _, f := range all {
		isBetweenLists := len(a.own(anyone, kindMembers, never, f.start)) > 0 && len(a.own(anyone, kindMembers, f.start, never)) > 0
		if f.what == whatTokenLost && !isBetweenLists {
			f.what = "The token was lost{when}, but the logs do not show any node leaving"
			f.effects = []string{"Possible causes: a failed or stalled node, packet loss, network congestion, or an MTU mismatch."}
		}
	}
	var serious []*entry
	for _, symptom := range troubleSymptoms {
		if symptom.isSerious {
			serious = append(serious, a.symptomsOfKind(symptom.kind, Span{})...)
		}
	}
	var added []*finding
	for _, ep := range episodesOf(logfile.FloodPause, serious) {
		// Errors also lead up to a failure, and come with the recovery from it.
		if len(a.findingsNear(all, Span{ep.Start.Add(-recoveryTime), ep.End.Add(joinTime)})) == 0 {
			added = append(added, a.symptomsWithin(Span{ep.Start.Add(-joinTime), ep.End.Add(joinTime)}))
		}
	}
	if len(all)+len(added) > 0 {
		return append(all, added...)
	}
	f := a.symptomsWithin(Span{})
	if joined := a.all(kindJoined).last(); joined != nil && a.own(anyone, kindMembers, joined.Time.Add(-slack), never).first() == nil {
		f.start, f.end = earlier(f.start, joined.Time), later(f.end, joined.Time)
		f.addEffect("The logs end before the new membership finished synchronizing.")
		f.cite(joined)
	}
	if f.start.IsZero() {
		return nil
	}
	return []*finding{f}
}

// symptomsWithin returns a finding with the symptoms within a time span. Its start is zero if there are none.
func (a *analysis) symptomsWithin(s Span) *finding {
	f := &finding{cause: Unknown, what: "The logs show signs of trouble{when}, but not enough to determine what happened"}
	var names []string
	for _, symptom := range troubleSymptoms {
		if list := a.symptomsOfKind(symptom.kind, s); len(list) > 0 {
			names = append(names, symptom.name)
			f.start, f.end = earlier(f.start, list.first().Time), later(f.end, list.last().Time)
			f.affected = lists.SortedSet(append(f.affected, list.loggers()...))
			f.cite(list.first())
		}
	}
	f.advice = a.adviceMoreLogs(cmp.Or(f.start, a.now))
	switch first := found(f.evidence).first(); {
	case first == nil:
	case first.Kind == kindResourceFailed && first.detail != "":
		where := cmp.Or(first.Peer, first.Node)
		f.what = "The resource " + first.detail + " failed on " + where + "{when}"
		f.advice = howto.Join(howto.Step(fmt.Sprintf("Check the log for resource %s on %s", first.detail, where)),
			howto.Step("After fixing the problem, clear the failure on any cluster node", howto.OnAny("crm_resource --cleanup")))
		f.addRecovery(a.startsBeside(where, first.Time, f.end.Add(recoveryTime)))
	case first.Kind == kindNoCorosync:
		client := "Pacemaker"
		if first.program == pmxcfs[0] {
			client = pmxcfs[0]
		}
		f.what = client + " on {nodes} could not connect to corosync{when}"
		f.nodes = a.symptomsOfKind(first.Kind, s).loggers()
		f.evidence = found(f.evidence).where(func(e *entry) bool { return e.Kind != kindWarning })
		f.advice = howto.Step("Check the log on {nodes} to see whether corosync was running", howto.Shell("journalctl -u corosync"))
	default:
		f.addEffect("The symptoms include " + problem.AndList(names) + ".")
		names = nil
	}
	if names = slices.DeleteFunc(names, func(name string) bool { return name == "warnings" }); len(names) > 1 {
		f.addEffect("The logs also show " + problem.AndList(names[1:]) + ".")
	}
	if len(a.symptomsOfKind(kindRetransmit, s)) > 0 {
		f.addEffect("Occasional retransmits are normal, but frequent ones indicate packet loss, network congestion or an overloaded node.")
	}
	return f
}

// symptomsOfKind returns the events of a kind within a time, without those that a successful start brings with it.
func (a *analysis) symptomsOfKind(kind Kind, s Span) found {
	return lists.Filter(a.own(anyone, kind, s.Start, s.End), func(e *entry) bool {
		isUsual := slices.Contains([]Kind{kindNoLinks, kindQuorumLost, kindWaiting, kindNoCorosync, kindWarning}, kind) ||
			kind == kindError && e.program == pmxcfs[0]
		return !isUsual || !a.isJoining(e.Node, e.Time)
	})
}

// isJoining reports whether corosync was starting on a node at about a time, and then met other nodes.
func (a *analysis) isJoining(node string, t time.Time) bool {
	started := a.own(node, kindStart, t.Add(-joinTime), t.Add(restartTime)).last().at()
	members := a.own(node, kindMembers, started, started.Add(joinTime)).last()
	return members != nil && members.count > 1
}

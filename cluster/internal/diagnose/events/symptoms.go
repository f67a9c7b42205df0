package events

import (
	"cmp"
	"slices"
	"time"

	"clusterctl/cluster/internal/diagnose/logfile"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// troubleSymptoms are the events that an admin would ask about, the most significant first. A serious one is an incident unless
// another incident is near. The others count only in logs that have no incident at all.
var troubleSymptoms = []struct {
	kind      Kind
	name      string
	isSerious bool
}{
	{kindWatchdog, "a warning of the watchdog", true}, {kindSBDUnhealthy, "a complaint of sbd", false},
	{kindStopFailed, "a failed stop", true}, {kindFenceRequest, "a request for fencing", true},
	{kindClientLost, "programs that lost their connection to corosync", true}, {kindBadConfig, "an error in the configuration", true},
	{kindResourceFailed, "a resource that failed", true}, {kindQuorumLost, "a loss of quorum", false},
	{kindSyncHang, "retries of pmxcfs", false}, {kindTokenLate, "a late token", false}, {kindRetransmit, "retransmits", false},
	{kindMTUUnknown, "a failed search for the MTU", false}, {kindUnreachable, "a node that did not answer", false},
	{kindNoLinks, "a node without links", false}, {kindCarrierDown, "a NIC that lost its link", false},
	{kindSelfFence, "a wait for a node to fence itself", false}, {kindRecovered, "a guest that was recovered", false},
	{kindOutOfMemory, "an OOM kill", false}, {kindStall, "a stall of the kernel", false},
	{kindNoCorosync, "programs that could not connect to corosync", true}, {kindDeviceFailed, "a fence device that failed", true},
	{kindWaiting, "a wait for all nodes", false}, {kindError, "errors", true}, {kindWarning, "warnings", false},
}

// withSymptoms adds what log files show of trouble, but no rule explains.
func (a *analysis) withSymptoms(all []*finding) []*finding {
	sortByStart(all)
	for _, f := range all {
		isBetweenLists := len(a.own(anyone, kindMembers, never, f.start)) > 0 && len(a.own(anyone, kindMembers, f.start, never)) > 0
		if f.what == whatTokenLost && !isBetweenLists {
			f.what = "The token was lost{when}, and the logs name no node that left"
			f.effects = []string{"Possible causes: a node that failed or paused, packet loss, a congested network, or a wrong MTU."}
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
		f.addEffect("They end before a new membership is synchronized.")
		f.cite(joined)
	}
	if f.start.IsZero() {
		return nil
	}
	return []*finding{f}
}

const adviceMoreLogs = "add the logs of all nodes, from some minutes before to some minutes after"

// symptomsWithin returns a finding with the symptoms within a time span. Its start is zero if there are none.
func (a *analysis) symptomsWithin(s Span) *finding {
	f := &finding{cause: Unknown, what: "The logs show signs of trouble{when}, but too little to tell what happened",
		advice: adviceMoreLogs}
	var names []string
	for _, symptom := range troubleSymptoms {
		if list := a.symptomsOfKind(symptom.kind, s); len(list) > 0 {
			names = append(names, symptom.name)
			f.start, f.end = earlier(f.start, list.first().Time), later(f.end, list.last().Time)
			f.affected = lists.SortedSet(append(f.affected, list.loggers()...))
			f.cite(list.first())
		}
	}
	switch first := found(f.evidence).first(); {
	case first == nil:
	case first.Kind == kindResourceFailed && first.detail != "":
		where := cmp.Or(first.Peer, first.Node)
		f.what = "The resource " + first.detail + " failed on " + where + "{when}"
		f.advice = "see the log of " + first.detail + " on " + where + "; after the repair, run crm_resource --cleanup"
		f.addRecovery(a.startsBeside(where, first.Time, f.end.Add(recoveryTime)))
	case first.Kind == kindNoCorosync:
		client := "Pacemaker"
		if first.program == pmxcfs[0] {
			client = pmxcfs[0]
		}
		f.what = client + " on {nodes} could not connect to corosync{when}"
		f.nodes = a.symptomsOfKind(first.Kind, s).loggers()
		f.evidence = found(f.evidence).where(func(e *entry) bool { return e.Kind != kindWarning })
		f.advice = "see whether corosync runs; on {nodes}: journalctl -u corosync"
	default:
		f.addEffect("They have " + problem.AndList(names) + ".")
		names = nil
	}
	if names = slices.DeleteFunc(names, func(name string) bool { return name == "warnings" }); len(names) > 1 {
		f.addEffect("The logs also have " + problem.AndList(names[1:]) + ".")
	}
	if len(a.symptomsOfKind(kindRetransmit, s)) > 0 {
		f.addEffect("A few retransmits are normal; many mean packet loss, a congested network or an overloaded node.")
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

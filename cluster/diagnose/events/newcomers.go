package events

import (
	"slices"
	"time"

	"clusterctl/internal/lists"
)

// forgetSingleMachines removes the events that machines logged before they became nodes. entries are those of the timeline.
func (a *analysis) forgetSingleMachines(entries []*entry) {
	admitted := map[string]time.Time{}
	var others []string
	for _, node := range a.nodes {
		if admitted[node] = a.admissionOf(node); admitted[node].IsZero() {
			others = append(others, node)
		}
	}
	// pvecm create logs nothing. Its node has quorum as soon as it starts, and all others are added.
	if len(others) == 1 && len(a.nodes) > 1 {
		founder := others[0]
		started := a.own(founder, kindStart, never, never).first().at()
		if a.has(founder, started, started.Add(2*slack), kindQuorumGained) && !a.wasNodeBefore(founder, started) {
			admitted[founder] = started
		}
	}
	kept := lists.Filter(entries, func(e *entry) bool { return e.op != "" || !e.Time.Before(admitted[e.Node]) })
	if len(kept) < len(entries) {
		a.timeline = newTimeline(kept)
	}
}

// admissionOf returns when a machine first became a node, or zero if the logs do not show that.
func (a *analysis) admissionOf(node string) time.Time {
	started := a.own(node, kindStart, never, never).first()
	if started == nil {
		return never
	}
	admitted := a.find(anyone, kindNodeAdded, node, never, started.Time).first().at()
	if op := a.operationAt(started.Time); op != nil && takesInNodes(op.command) {
		admitted = earlier(admitted, op.start)
	}
	if admitted.IsZero() || a.wasNodeBefore(node, started.Time) {
		return never
	}
	return admitted
}

// wasNodeBefore reports whether corosync ran on a machine before it was started at t, or another node has missed it.
func (a *analysis) wasNodeBefore(node string, t time.Time) bool {
	until := justBefore(t)
	isOfCorosync := func(e *entry) bool {
		return e.program == corosync[0] || e.Kind == kindExit || e.Kind == kindStartFailed
	}
	isLogged := func(kind Kind) bool { return len(a.find(anyone, kind, node, never, until)) > 0 }
	return slices.ContainsFunc(a.own(node, anyone, never, until), isOfCorosync) ||
		slices.ContainsFunc([]Kind{kindLeft, kindLinkDown, kindFenced, kindNodeRemoved}, isLogged)
}

package events

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// fenceTime is how long fencing may take from the request on.
const fenceTime = 5 * time.Minute

// explainFencing adds fencing to the findings. It is an effect if the node had failed before it was requested.
func (a *analysis) explainFencing() {
	lastFenced := map[string]time.Time{}
	for _, e := range a.all(kindFenced) {
		target := cmp.Or(e.Peer, e.Node)
		before := lastFenced[target]
		request := a.find(anyone, kindFenceRequest, target, later(e.Time.Add(-fenceTime), before), e.Time).first()
		if request == nil && e.Time.Sub(before) < joinTime { // each node reports it
			continue
		}
		lastFenced[target] = e.Time
		a.explainFence(target, request, e)
	}
	for _, e := range a.all(kindFenceFailed) {
		f := a.troubleOf(e.Peer, e.Time, 0, restartTime)
		if f == nil {
			f = a.add(&finding{cause: Fenced, nodes: []string{e.Peer}, what: "{nodes} {was} to be fenced{when}", start: e.Time, end: e.Time})
		}
		f.addEffect("An attempt to fence " + e.Peer + " failed.")
		f.cite(e)
	}
	a.addWatchdogEffects()
}

func (a *analysis) explainFence(target string, request, done *entry) {
	requested := cmp.Or(request, done).Time
	failure := a.ofNode[target].latest(requested.Add(slack), func(f *finding) bool {
		known := f.noticed
		if known.IsZero() && f.isOutage && !f.isReset() {
			known = f.start
		}
		return !f.isDropped && !known.IsZero() && known.Before(requested.Add(slack/2)) && f.lastsAt(requested.Add(-2*slack))
	})
	// What the fence device did to the node looks like a reset or a shutdown, or like nothing if its log is missing.
	result := a.ofNode[target].latest(done.Time.Add(a.detection()), func(f *finding) bool {
		isResult := f.isOutage && f.cause != Config || f.cause == Unknown
		return f != failure && isResult && !f.isDropped && !f.isFenced && f.lastsAt(requested)
	})
	if failure != nil {
		failure.isFenced = true
		if failure.cause == PowerOrReset && a.own(target, kindBoot, failure.start, requested).first() == nil {
			failure.widenToFreeze()
		}
		failure.fencing = append(failure.fencing, fmt.Sprintf("%s was fenced at %s.", target, done.Time.Format(time.TimeOnly)))
		failure.evidence = failure.evidence[:min(len(failure.evidence), maxEvidence-1)]
		failure.cite(done)
		if result != nil && result.cause != Watchdog {
			result.isDropped = true
			failure.extendTo(result.end) // the node may have been back when the fencing hit it
		}
		return
	}
	f := &finding{cause: Fenced, nodes: []string{target}, what: "{nodes} {was} fenced{when}", start: requested, end: done.Time, isFenced: true}
	f.cite(request, done)
	if request != nil && request.detail != "" {
		f.addEffect(fmt.Sprintf("It had not left the cluster before; %s gives the reason: %s.", request.Node, request.detail))
	}
	if op := a.operationAt(requested); op != nil {
		f.addEffect("At that time, " + op.what + ".")
	}
	if result != nil {
		result.isDropped = true
		f.end, f.noticed, f.witnesses, f.isOutage = result.end, result.noticed, result.witnesses, true
		f.cite(result.evidence...)
	}
	a.add(f)
}

// widenToFreeze rewords the finding of a node that was silent until it was fenced. The fencing alone would end its log
// like that, and corosync logs a pause only when it runs again.
func (f *finding) widenToFreeze() {
	f.what = "{nodes} fell silent{when}: the log ends without a shutdown"
	f.addEffect("Possible causes: a power failure, a kernel panic, a freeze that lasted until the fencing, " +
		"or a network failure whose log lines did not reach the disk.")
	f.advice = remedyFor(f) + "; if they show nothing, " + remedyFor(&finding{cause: Frozen, nodes: f.nodes})
}

// addWatchdogEffects connects a reset by the watchdog with the trouble that the node was in.
func (a *analysis) addWatchdogEffects() {
	for name, list := range a.ofNode {
		for _, reset := range slices.Clone(list) {
			if reset.cause != Watchdog || reset.isDropped {
				continue
			}
			before := list.latest(reset.start, func(f *finding) bool { return f != reset && !f.noticed.IsZero() && f.lastsAt(reset.start) })
			if before != nil {
				sentence := fmt.Sprintf("The watchdog reset %s after %s.", name, reset.start.Format(time.TimeOnly))
				before.fencing = slices.Insert(before.fencing, 0, sentence)
			}
			if !a.isQuorate(name, reset.start) {
				reset.addEffect(name + " had lost quorum, and fenced itself.")
			}
		}
	}
}

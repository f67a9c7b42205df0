package events

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"clusterctl/cluster/diagnose/logfile"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

const (
	leastRetransmits = 4               // a healthy cluster retransmits a message now and then
	briefFailure     = 5 * time.Second // a link that only lost some pings is back by then
	stuckTime        = 2 * time.Second // a message that is retransmitted for so long was not lost by chance
)

// withPacketLoss adds the times in which packets were lost. Short splits and link failures of such a time become part of it.
func (a *analysis) withPacketLoss(all []*finding) []*finding {
	sortByStart(all)
	symptoms := a.all(kindTokenLost).withText(textFailedToReceive)
	for _, f := range all {
		if f.isBriefLinkFailure() {
			symptoms = append(symptoms, f.evidence[0])
		}
	}
	var losses []*finding
	for _, ep := range episodesOf(logfile.FloodPause, a.all(kindRetransmit), a.all(kindMTU), symptoms) {
		if f := a.packetLoss(ep, a.findingsNear(all, ep.Span)); f != nil {
			losses = append(losses, f)
		}
	}
	return append(slices.DeleteFunc(all, func(f *finding) bool { return f.isDropped }), losses...)
}

func (f *finding) isBriefLinkFailure() bool {
	return f.cause == LinkDown && !f.end.IsZero() && f.length < briefFailure
}

var adviceMTU = howto.Join(howto.Step("Set the same MTU on all NICs, bonds, bridges and switch ports that a link uses"), adviceMeasure)

// packetLoss explains an episode. near has the findings of that time. It returns nil if the episode is no incident of its own.
func (a *analysis) packetLoss(ep *episode, near []*finding) *finding {
	deaf := ep.entries.withText(textFailedToReceive).loggers()
	probes, retransmits := a.own(anyone, kindMTU, ep.Start, ep.End), a.own(anyone, kindRetransmit, ep.Start, ep.End)
	isSevere := len(deaf)+len(probes) > 0
	if !isSevere && !losesPings(near) && !a.isFlood(retransmits, near) {
		return nil
	}
	f := a.newTrouble(ep, Network, "corosync had to retransmit messages{when}")
	f.affected, f.advice = a.nodes,
		howto.Join(adviceMeasure, howto.Step("Keep storage, backup and migration traffic off the corosync links"))
	switch f.nodes = a.lossyNodes(ep, retransmits.loggers()); {
	case len(probes) > 0:
		f.what, f.nodes, f.advice = "Large packets to or from {nodes} were lost{when} because of an MTU mismatch", commonEnds(probes), adviceMTU
	case len(deaf) > 0:
		f.what, f.nodes = "{nodes} received the token but missed some messages{when}", deaf
	case len(f.nodes) == 0 && slices.ContainsFunc(near, func(o *finding) bool { return o.cause == Frozen }):
		f.cause = Unknown
		f.addEffect("A node stalled at the same time, which may be the cause. Packet loss is also possible.")
	case len(f.nodes) > 0 && len(retransmits) > 0:
		f.what = "Packets to or from {nodes} were lost{when}, and corosync had to retransmit messages"
	case len(f.nodes) > 0:
		f.what = "Packets to or from {nodes} were lost{when}"
	case len(retransmits) == 0:
		f.what = "Packets were lost{when}"
	case !isStuck(retransmits):
		f.addEffect("This indicates packet loss, network congestion or an overloaded node. " +
			"The nodes that log the retransmits are not necessarily at fault.")
	}
	if len(probes) == 0 && f.cause == Network && (len(deaf) > 0 || isStuck(retransmits)) {
		f.addEffect("The usual cause is an MTU mismatch that drops large packets. Heavy packet loss or blocked multicast is also possible.")
		f.advice = adviceMTU
	}
	f.includeParts(lists.Filter(near, func(o *finding) bool {
		isPart := isOfNetwork(o) || o.what == whatTokenLost
		isLong := cmp.Or(o.end, a.now).Sub(o.start) > joinTime
		return isPart && !o.isFenced && !o.isOutage && (!isLong || isSevere) && !o.start.Before(ep.Start.Add(-a.detection()))
	}))
	return f
}

// losesPings reports whether several paths of one node went down for a moment, each at its own times. A bad cable
// takes all paths of a link down together.
func losesPings(near []*finding) bool {
	var downs []*entry
	paths := map[string]bool{}
	for _, f := range near {
		if f.isBriefLinkFailure() && len(f.nodes) == 2 {
			downs, paths[fmt.Sprint(f.nodes, *f.link)] = append(downs, f.evidence[0]), true
		}
	}
	return len(downs) > 2 && len(paths) > 1 && len(commonEnds(downs)) <= 2
}

// isFlood reports whether there are many retransmits, and more than came with other findings or with a node that joined.
func (a *analysis) isFlood(retransmits found, near []*finding) bool {
	lines, span := 0, Span{retransmits.first().at(), never}
	for _, e := range retransmits {
		end := e.Time.Add(e.length)
		span.End = later(span.End, end)
		if !slices.ContainsFunc(near[:min(len(near), mostNear)], func(f *finding) bool { return a.accompanies(Span{e.Time, end}, f) }) {
			lines += 1 + e.repeats
		}
	}
	return lines >= leastRetransmits && !a.isDuringJoin(span) &&
		!slices.ContainsFunc(near, func(f *finding) bool { return a.accompanies(span, f) })
}

// mostNear is how many findings are searched for the one that a line belongs to.
const mostNear = 100

// accompanies reports whether a span began and ended with the moments of a finding.
func (a *analysis) accompanies(s Span, f *finding) bool {
	isNear := func(t time.Time) bool {
		return slices.ContainsFunc([]time.Time{f.start, f.noticed, f.end}, func(moment time.Time) bool {
			return Span{moment.Add(-a.token - slack), moment.Add(a.detection())}.has(t)
		})
	}
	isStillDown := f.end.IsZero() && f.cause == LinkDown
	return f.what != whatTokenLost && isNear(s.Start) && (isNear(s.End) || isStillDown)
}

// isStuck reports whether a node was asked for the same message for a long time.
func isStuck(retransmits found) bool {
	since := map[string]time.Time{}
	return slices.ContainsFunc(retransmits, func(e *entry) bool {
		key := e.Node + " " + e.detail
		since[key] = cmp.Or(since[key], e.Time)
		waited := e.Time.Sub(since[key])
		return waited >= stuckTime && waited < logfile.FloodPause // the numbers begin again with each membership
	})
}

// lossyNodes returns the node whose packets were lost, if the logs convict one. That is the node to which all links
// lead that went down. Or else it is the only one that asked for retransmits, which loggers have logged.
func (a *analysis) lossyNodes(ep *episode, loggers []string) []string {
	downs := a.own(anyone, kindLinkDown, ep.Start.Add(-a.token), ep.End.Add(a.detection()))
	if ends := commonEnds(downs.where(func(e *entry) bool { return e.Peer != "" })); len(ends) == 1 { // a faulty ring has no ends
		return ends
	}
	// A node writes the messages that it misses into the token. The next node in the ring logs them, and sends them again.
	if len(loggers) != 1 || a.has(loggers[0], ep.Start, ep.End, kindLeft) {
		return nil
	}
	ring := a.ringOf(loggers[0], ep.Span)
	at := slices.Index(ring, loggers[0])
	if at < 0 || len(ring) < 3 || slices.ContainsFunc(ring, func(node string) bool { return !a.isCovered(node, ep.Start) }) {
		return nil
	}
	return []string{ring[(at+len(ring)-1)%len(ring)]}
}

// ringOf returns the members in the order in which the token goes round at the end of a span.
func (a *analysis) ringOf(node string, s Span) []string {
	var ids []string
	if members := a.own(node, kindMembers, never, s.End).last(); members != nil {
		ids = members.ids
	} else if a.isRingByID {
		ids = slices.SortedFunc(maps.Keys(a.names), compareIDs)
	}
	var ring []string
	for _, id := range ids {
		if name := a.names.ofID(id); slices.Contains(a.nodes, name) {
			ring = append(ring, name)
		}
	}
	return ring
}

func compareIDs(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// isDuringJoin reports whether a span was at about the time that a node joined. Its links come up one after the other.
func (a *analysis) isDuringJoin(s Span) bool {
	return a.own(anyone, kindJoined, s.End.Add(-a.detection()), s.Start.Add(a.detection())).first() != nil
}

// commonEnds returns the node that all events lead to or from. If there is none, it returns all their nodes.
func commonEnds(entries found) []string {
	isMissing := func(node string) bool {
		return slices.ContainsFunc(entries, func(e *entry) bool { return e.Node != node && e.Peer != node })
	}
	if common := slices.DeleteFunc(entries.nodesAndPeers(), isMissing); len(common) > 0 {
		return common
	}
	return entries.nodesAndPeers()
}

func (f found) nodesAndPeers() (nodes []string) {
	for _, e := range f {
		nodes = append(nodes, e.Node, cmp.Or(e.Peer, e.Node))
	}
	return lists.SortedSet(nodes)
}

// includeParts makes the failures that trouble has led to a part of it.
func (f *finding) includeParts(parts []*finding) {
	var left []string
	counts := map[Cause]int{}
	for _, o := range parts {
		o.isDropped = true
		f.start, f.noticed, f.witnesses = earlier(f.start, o.start), earlier(f.noticed, o.noticed), append(f.witnesses, o.witnesses...)
		f.extendTo(o.end)
		f.cite(o.evidence...)
		if counts[o.cause]++; o.cause == Network {
			left = append(left, o.nodes...)
		}
	}
	if counts[LinkDown] > 0 {
		f.addEffect("A link went down " + text.Times(counts[LinkDown]) + ".")
	}
	if counts[Network] > 0 {
		f.addEffect(fmt.Sprintf("The cluster split %s, and %s dropped out.",
			text.Times(counts[Network]), problem.AndList(lists.SortedSet(left))))
	}
}

package events

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

const whatPathCut = "The network path between {nodes} was down{when}"

// byBrokenPath explains a departure by two nodes that do not reach each other, while a third reaches both. corosync needs
// all paths, so it drops some node. That may be any of them.
func (a *analysis) byBrokenPath(d departure) bool {
	const maxExamined = 8
	during := Span{a.windowBefore(d), d.Time.Add(slack)}
	downs := a.find(anyone, kindLinkDown, anyone, never, during.End)
	downs = downs[max(len(downs)-maxExamined, 0):]
	if direct := cmp.Or(a.cutBy(d.Node, d.Peer, during), a.cutBy(d.Peer, d.Node, during)); direct != nil {
		downs = found{direct}
	}
	for _, down := range slices.Backward(downs) {
		there, back := a.cutBy(down.Node, down.Peer, during), a.cutBy(down.Peer, down.Node, during)
		if there == nil || back == nil || there == back || !a.isUnharmed(d, down.Node, down.Peer, d.Peer) {
			continue
		}
		if third := a.reachesBoth(d, down.Node, down.Peer, during); third != "" {
			a.addDrop(a.pathCut(there, back, third), d)
			return true
		}
	}
	return false
}

// cutBy returns the line in which a node lost the last of its links to a peer, if all were down during a time. Otherwise it is nil.
func (a *analysis) cutBy(node, peer string, during Span) *entry {
	const maxExamined = 16
	downs := a.find(node, kindLinkDown, peer, never, during.End)
	links := map[int]bool{}
	var last *entry
	for _, e := range downs[max(len(downs)-maxExamined, 0):] {
		if up := a.linkUpAfter(e); up.IsZero() || up.After(during.Start) {
			links[*e.Link], last = true, e
		}
	}
	if len(links) < len(a.links) {
		return nil
	}
	return last
}

// isUnharmed reports whether the logs of nodes show that nothing happened to themselves at the time of a departure.
func (a *analysis) isUnharmed(d departure, nodes ...string) bool {
	return !slices.ContainsFunc(nodes, func(node string) bool {
		f := a.troubleOf(node, d.Time, 0, 0)
		return !a.hasLog(node, d.Time) || f != nil && f.what != whatPathCut
	})
}

// reachesBoth returns a node whose links to two others stayed up, or "".
func (a *analysis) reachesBoth(d departure, one, other string, during Span) string {
	const maxExamined = 5
	for _, third := range append([]string{d.Node, d.Peer}, a.nodes[:min(len(a.nodes), maxExamined)]...) {
		isLost := func(end string) bool {
			return end == third || a.cutBy(end, third, during) != nil || a.cutBy(third, end, during) != nil
		}
		if !isLost(one) && !isLost(other) && a.isUnharmed(d, third) {
			return third
		}
	}
	return ""
}

// pathCut returns the finding in which two nodes lost each other.
func (a *analysis) pathCut(there, back *entry, third string) *finding {
	ends, start := lists.SortedSet([]string{there.Node, back.Node}), earlier(there.Time, back.Time)
	f := a.ofNode[ends[0]].latest(start, func(f *finding) bool {
		return f.what == whatPathCut && slices.Equal(f.nodes, ends) && f.lastsAt(start)
	})
	if f != nil {
		return f
	}
	f = &finding{cause: Network, nodes: ends, affected: a.nodes, what: whatPathCut, start: start, end: a.linkUpAfter(there),
		advice: howto.Join(howto.Step(fmt.Sprintf("Check the firewalls, routes and switches between %s and %s", ends[0], ends[1])), adviceMeasure)}
	f.setLength()
	f.addEffect(third + " could reach both nodes, but corosync requires every member to reach every other member.")
	f.cite(there, back)
	a.addTo(ends[0], f)
	a.addTo(ends[1], f)
	return f
}

// addDrop notes that a cut has led to a departure.
func (a *analysis) addDrop(f *finding, d departure) {
	if f.noticed.IsZero() {
		f.noticed = d.Time
		f.cite(d.entry)
	}
	if d.rejoined.Sub(f.end) < joinTime && !f.end.IsZero() {
		f.end = later(f.end, d.rejoined)
	}
	if members := a.own(d.Node, kindMembers, d.Time, d.Time.Add(slack)).first(); members != nil && 2*members.count > len(a.nodes) {
		f.addEffect(d.Peer + " was dropped from the cluster.")
		a.addTo(d.Peer, f) // it may be fenced for that
	}
}

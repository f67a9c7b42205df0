package report

import (
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/diagnose/events"
	"clusterctl/internal/lists"
)

// Sizes in the picture, in its own units.
const (
	pictureWidth = 960
	axisHeight   = 22
	laneHeight   = 22
	markWidth    = 4.  // of the shortest incident
	letterWidth  = 6.6 // about the average
)

const (
	longestLaneName = 24 // letters
	mostEmptyLanes  = 32 // a cluster with more nodes gets lanes only for those with incidents
	mostCloseUps    = 3
	wholeCluster    = "whole cluster"
)

// toneOf tells failures of nodes from lesser faults, from what someone has asked for, and from a log that only breaks off.
func (p *page) toneOf(i Incident) tone {
	isItsGap := func(g events.Gap) bool {
		isAtStart := g.From.Equal(i.Start) || g.From.Equal(p.Since) && i.Start.Before(p.Since)
		return isAtStart && g.Reason == events.ReasonBreaksOff && slices.Contains(i.Nodes, g.Node)
	}
	if slices.ContainsFunc(p.Gaps, isItsGap) {
		return neutral
	}
	switch i.Cause {
	case events.Stopped, events.Reboot, events.Operation:
		return planned
	case events.LinkDown, events.Arbiter:
		return warning
	}
	return bad
}

// lane is a row of the timeline: the whole cluster, a node or a link.
type lane struct {
	name   string
	isNode bool
	marks  []mark // oldest first
}

// mark is one occurrence of an incident in a lane.
type mark struct {
	events.Span
	incident int // its number on the page
	label    string
	tone     tone
}

// nodeNames returns the nodes of the cluster. Without a status, they are those whose logs the page quotes.
func (p *page) nodeNames() []string {
	var names []string
	if p.Status != nil {
		for _, n := range p.Status.Nodes {
			names = append(names, n.Name)
		}
		return names
	}
	for _, i := range p.Incidents {
		for _, l := range i.Log {
			names = append(names, l.Node)
		}
	}
	for _, g := range p.Gaps {
		names = append(names, g.Node)
	}
	return lists.SortedSet(names)
}

// lanes returns the lanes of the whole period. A node that has left the cluster has one if it had an incident.
func (p *page) lanes() []*lane {
	var all []*lane
	laneOf := func(name string, isNode bool) *lane {
		i := slices.IndexFunc(all, func(l *lane) bool { return l.name == name && l.isNode == isNode })
		if i < 0 {
			i, all = len(all), append(all, &lane{name: name, isNode: isNode})
		}
		return all[i]
	}
	linkLane := func(number int) *lane { return laneOf(fmt.Sprintf("link %d", number), false) }
	cluster := laneOf(wholeCluster, false)
	for _, name := range p.nodeNames() {
		laneOf(name, true)
	}
	for _, l := range p.Links {
		linkLane(l.Number)
	}
	for index, i := range p.Incidents {
		add := func(l *lane, label string, t tone) {
			for _, span := range i.Times {
				l.marks = append(l.marks, mark{span, index + 1, label, t})
			}
		}
		switch {
		case p.toneOf(i) == neutral:
			continue // it is drawn as a gap
		case i.Link != nil:
			add(linkLane(*i.Link), string(i.Cause), p.toneOf(i))
		case len(i.Nodes) == 0 && !i.QuorumLost:
			add(cluster, string(i.Cause), p.toneOf(i))
		default:
			for _, name := range i.Nodes {
				add(laneOf(name, true), string(i.Cause), p.toneOf(i))
			}
		}
		if i.QuorumLost {
			add(cluster, "quorum lost", bad)
		}
	}
	for _, l := range all {
		slices.SortStableFunc(l.marks, func(a, b mark) int { return a.Start.Compare(b.Start) })
	}
	return all
}

// addTimelines adds a picture of the period, and close-ups where it is too coarse.
func (p *page) addTimelines() {
	lanes, whole := p.lanes(), events.Span{Start: p.firstLogged(), End: p.Until}
	if !whole.End.After(whole.Start) {
		return
	}
	if len(p.nodeNames()) > mostEmptyLanes {
		lanes = lanesWithMarks(lanes, whole)
	}
	p.add(`<figure>`)
	p.addTimeline(lanes, whole)
	p.add(`<figcaption>%s %s %s %s Numbers refer to the incidents below.</figcaption></figure>`,
		badge(bad, "failure"), badge(warning, "link or quorum device down"), badge(planned, "planned"), badge(neutral, "no log"))
	for _, span := range closeUps(p.Incidents, whole) {
		p.add(`<figure><h3>Close-up: %s to %s</h3>`, p.clock(span.Start), p.clock(span.End))
		p.addTimeline(lanesWithMarks(lanes, span), span)
		p.add(`</figure>`)
	}
}

// firstLogged returns where the picture begins: it leaves out a time at the beginning for which no node has a log.
func (p *page) firstLogged() time.Time {
	first := p.Until
	for _, name := range p.nodeNames() {
		i := slices.IndexFunc(p.Gaps, func(g events.Gap) bool { return g.Node == name && !g.From.After(p.Since) })
		if i < 0 {
			return p.Since
		}
		if p.Gaps[i].To.Before(first) {
			first = p.Gaps[i].To
		}
	}
	// corosync's log file may go back further than the journal.
	if !first.Before(p.Until) || len(p.Incidents) > 0 && p.Incidents[0].Start.Before(first) {
		return p.Since
	}
	return first
}

func overlaps(a, b events.Span) bool { return !a.End.Before(b.Start) && !b.End.Before(a.Start) }

func lanesWithMarks(lanes []*lane, span events.Span) []*lane {
	return lists.Filter(lanes, func(l *lane) bool {
		return slices.ContainsFunc(l.marks, func(m mark) bool { return overlaps(m.Span, span) })
	})
}

// closeUps returns the last stretches in which incidents begin too close together to be told apart.
func closeUps(incidents []Incident, whole events.Span) []events.Span {
	period := whole.End.Sub(whole.Start)
	near := period / 50
	var spans []events.Span
	for first, next := 0, 0; first < len(incidents); first = next {
		span := events.Span{Start: incidents[first].Start, End: incidents[first].Start}
		for ; next < len(incidents) && incidents[next].Start.Sub(incidents[max(first, next-1)].Start) <= near; next++ {
			end := incidents[next].End
			if incidents[next].Ongoing || end.Sub(incidents[next].Start) > near { // its beginning is enough
				end = incidents[next].Start
			}
			if end.After(span.End) {
				span.End = end
			}
		}
		if length := span.End.Sub(span.Start); next-first > 1 && length < period/4 {
			margin := max(length/10, 2*time.Second)
			spans = append(spans, events.Span{Start: span.Start.Add(-margin), End: span.End.Add(margin)})
		}
	}
	return spans[max(0, len(spans)-mostCloseUps):]
}

// scale places the times of a picture between its lanes' names and its right edge.
type scale struct {
	events.Span
	left float64
}

func (s scale) x(t time.Time) float64 {
	share := float64(t.Sub(s.Start)) / float64(s.End.Sub(s.Start))
	return s.left + (pictureWidth-markWidth-s.left)*min(max(share, 0), 1)
}

func textWidth(text string) float64 { return letterWidth * float64(len([]rune(text))) }

func shortened(name string) string {
	if letters := []rune(name); len(letters) > longestLaneName {
		return string(letters[:longestLaneName-1]) + "…"
	}
	return name
}

func (p *page) addTimeline(lanes []*lane, span events.Span) {
	s := scale{span, textWidth(wholeCluster) + 16}
	for _, l := range lanes {
		s.left = max(s.left, textWidth(shortened(l.name))+24)
	}
	height := axisHeight + laneHeight*len(lanes)
	p.add(`<svg viewBox="0 0 %d %d" role="group" aria-label="Incident timeline">`, pictureWidth, height)
	for i, l := range lanes {
		top := axisHeight + laneHeight*i
		p.add(`<text class="name" x="%.1f" y="%d">%s</text>`, s.left-8, top+15, shortened(l.name))
		p.add(`<rect class="lane" x="%.1f" y="%d" width="%.1f" height="%d"/>`, s.left, top+1, pictureWidth-s.left, laneHeight-2)
		for _, g := range p.Gaps {
			if l.isNode && g.Node == l.name && overlaps(events.Span{Start: g.From, End: g.To}, span) {
				p.add(`<rect class="gap" x="%.1f" y="%d" width="%.1f" height="%d"><title>no log: %s</title></rect>`,
					s.x(g.From), top+1, s.x(g.To)-s.x(g.From), laneHeight-2, g.Reason)
			}
		}
	}
	p.addAxis(s, height)
	for i, l := range lanes {
		p.addMarks(l.marks, s, axisHeight+laneHeight*i)
	}
	p.add(`</svg>`)
}

// tickSteps are the distances of the lines on the time axis.
var tickSteps = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute,
	time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour,
}

// ticks returns up to ten round times of a span, on the clocks of a zone.
func ticks(span events.Span, zone *time.Location) []time.Time {
	const most = 10
	length := span.End.Sub(span.Start)
	days, step := int(length/(most*24*time.Hour))+1, time.Duration(0)
	if i := slices.IndexFunc(tickSteps, func(step time.Duration) bool { return length/step < most }); i >= 0 {
		days, step = 0, tickSteps[i]
	}
	year, month, day := span.Start.In(zone).Date()
	var all []time.Time
	for n := 0; ; n++ {
		t := time.Date(year, month, day+n*days, 0, 0, n*int(step.Seconds()), 0, zone)
		if t.After(span.End) {
			return all
		}
		if !t.Before(span.Start) {
			all = append(all, t)
		}
	}
}

func (p *page) addAxis(s scale, height int) {
	layout := "15:04"
	if s.End.Sub(s.Start) < 5*time.Minute {
		layout = time.TimeOnly
	}
	for _, t := range ticks(s.Span, p.zone) {
		label := t.Format(layout)
		if t.Format(time.TimeOnly) == "00:00:00" {
			label = t.Format("Mon Jan 2")
		}
		p.add(`<path class="tick" d="M%.1f %dV%d"/>`, s.x(t), axisHeight-4, height)
		p.add(`<text class="time" x="%.1f" y="13">%s</text>`, min(s.x(t), pictureWidth-textWidth(label)/2), label)
	}
}

// addMarks draws the marks of a lane. An incident is labelled once, where there is room.
func (p *page) addMarks(marks []mark, s scale, top int) {
	type box struct {
		mark
		left, right float64
	}
	var boxes []box
	for _, m := range marks {
		if !overlaps(m.Span, s.Span) {
			continue
		}
		b := box{m, s.x(m.Start), max(s.x(m.End), s.x(m.Start)+markWidth)}
		if last := len(boxes) - 1; last >= 0 && boxes[last].incident == m.incident && b.left <= boxes[last].right {
			boxes[last].right = max(boxes[last].right, b.right)
		} else {
			boxes = append(boxes, b)
		}
	}
	isLabelled := map[int]bool{}
	taken := s.left // by boxes and labels so far
	for i, b := range boxes {
		p.add(`<a href="#incident-%d" class="%s"><title>#%d %s, %s</title>`, b.incident, b.tone, b.incident, b.label, p.clock(b.Start))
		p.add(`<rect x="%.1f" y="%d" width="%.1f" height="%d" rx="1.5"/>`, b.left, top+3, b.right-b.left, laneHeight-6)
		next := float64(pictureWidth)
		if i+1 < len(boxes) {
			next = boxes[i+1].left
		}
		for _, label := range []string{fmt.Sprintf("#%d %s", b.incident, b.label), fmt.Sprintf("#%d", b.incident)} {
			x, class, width := 0., "", textWidth(label)+6
			switch {
			case isLabelled[b.incident]:
				continue
			case b.left >= taken && b.left+width <= min(b.right, next):
				x, class = b.left+4, "inside"
			case b.right >= taken && b.right+width <= next:
				x, taken = b.right+3, b.right+width
			case b.left-width >= taken:
				x, class = b.left-3, "before"
			default:
				continue
			}
			isLabelled[b.incident] = true
			p.add(`<text class="%s" x="%.1f" y="%d">%s</text>`, class, x, top+15, label)
		}
		taken = max(taken, b.right)
		p.add(`</a>`)
	}
}

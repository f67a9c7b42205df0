package events

import (
	"slices"
	"sort"
	"time"

	"clusterctl/internal/lists"
)

// anyone stands for any node, kind or peer in a lookup.
const anyone = "\x00"

// timeline finds events by node, kind, peer and time. Lookups take logarithmic time, so that the rules take about
// linear time however dense the events are.
type timeline map[lookup]found

type lookup struct {
	node string
	kind Kind
	peer string
}

func newTimeline(entries []*entry) timeline {
	t := timeline{}
	for _, e := range entries {
		for _, k := range []lookup{{e.Node, e.Kind, e.Peer}, {e.Node, e.Kind, anyone}, {e.Node, anyone, anyone},
			{anyone, e.Kind, e.Peer}, {anyone, e.Kind, anyone}} {
			t[k] = append(t[k], e)
		}
	}
	return t
}

// all returns the events of a kind, on all nodes.
func (t timeline) all(kind Kind) found { return t[lookup{anyone, kind, anyone}] }

// find returns the events between two times, both included. A zero time sets no limit.
func (t timeline) find(node string, kind Kind, peer string, from, to time.Time) found {
	list := t[lookup{node, kind, peer}]
	list = list[sort.Search(len(list), func(i int) bool { return !list[i].Time.Before(from) }):]
	if to.IsZero() {
		return list
	}
	return list[:sort.Search(len(list), func(i int) bool { return list[i].Time.After(to) })]
}

// own returns events of a node, whatever their peer.
func (t timeline) own(node string, kind Kind, from, to time.Time) found {
	return t.find(node, kind, anyone, from, to)
}

// firstOf returns the time of a node's first event of one of the kinds between two times, or zero.
func (t timeline) firstOf(node string, from, to time.Time, kinds ...Kind) (first time.Time) {
	for _, kind := range kinds {
		first = earlier(first, t.own(node, kind, from, to).first().at())
	}
	return first
}

// has reports whether a node has logged an event of one of the kinds between two times.
func (t timeline) has(node string, from, to time.Time, kinds ...Kind) bool {
	return !t.firstOf(node, from, to, kinds...).IsZero()
}

// found is a list of events, oldest first.
type found []*entry

// first returns nil if there is none.
func (f found) first() *entry {
	if len(f) == 0 {
		return nil
	}
	return f[0]
}

// last returns nil if there is none.
func (f found) last() *entry {
	if len(f) == 0 {
		return nil
	}
	return f[len(f)-1]
}

// where returns the events that fit.
func (f found) where(fits func(*entry) bool) found {
	return lists.Filter(f, fits)
}

// withText returns the events whose message contains one of the texts.
func (f found) withText(texts ...string) found {
	return f.where(func(e *entry) bool { return containsAny(e.Message, texts...) })
}

// at returns the time of an event, or zero for nil.
func (e *entry) at() time.Time {
	if e == nil {
		return never
	}
	return e.Time
}

// never is the zero time.
var never time.Time

// justBefore and justAfter make a limit of find exclusive.
func justBefore(t time.Time) time.Time { return t.Add(-time.Nanosecond) }
func justAfter(t time.Time) time.Time  { return t.Add(time.Nanosecond) }

// byStart is a list of findings that is sorted by their start.
type byStart []*finding

// searchDepth is how many findings that began before a time are searched for one that still lasts.
const searchDepth = 8

// countUntil returns how many findings began at or before t.
func (list byStart) countUntil(t time.Time) int {
	return sort.Search(len(list), func(i int) bool { return list[i].start.After(t) })
}

// latest returns the last finding that began at or before t and fits, or nil.
func (list byStart) latest(t time.Time, fits func(*finding) bool) *finding {
	end := list.countUntil(t)
	for _, f := range slices.Backward(list[max(end-searchDepth, 0):end]) {
		if fits(f) {
			return f
		}
	}
	return nil
}

func sortByStart(list []*finding) {
	slices.SortStableFunc(list, func(a, b *finding) int { return a.start.Compare(b.start) })
}

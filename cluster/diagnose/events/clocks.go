package events

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// A node's clock may have been set since it wrote its log, so today's offset may not apply to the log. But all members
// log a new membership at the same moment, with the same ring id. That shows the offsets of that time.

// Smaller offsets are noise. With larger ones, two rings only have the same id.
const (
	leastOffset = 500 * time.Millisecond
	mostOffset  = margin
)

// clock is the log of a node, whose times may be off.
type clock struct {
	skew    time.Duration // what has been corrected already
	entries []*entry
	rings   map[string]time.Time // when it logged each ring
	odd     int                  // how often it disagrees with most nodes
}

// parseAll returns the events of all logs with corrected times, oldest first.
func parseAll(cl *cluster, logs []*nodeLog) []*entry {
	logged := map[string][]time.Time{}
	var clocks []*clock
	eras := findEras(logs, cl.names)
	for _, l := range logs {
		c := &clock{skew: l.skew, entries: parseByEra(eras, l)}
		clocks = append(clocks, c)
		c.findRings()
		for ring, t := range c.rings {
			logged[ring] = append(logged[ring], t)
		}
	}
	for _, times := range logged {
		slices.SortFunc(times, time.Time.Compare)
	}
	for _, c := range clocks {
		for ring, t := range c.rings {
			if times := logged[ring]; len(times) > 2 && t.Sub(times[len(times)/2]).Abs() > leastOffset {
				c.odd++
			}
		}
	}
	byTrust := slices.SortedStableFunc(slices.Values(clocks), func(a, b *clock) int {
		return cmp.Or(cmp.Compare(a.odd, b.odd), cmp.Compare(a.skew.Abs(), b.skew.Abs()))
	})
	agreed := map[string]time.Time{}
	var all []*entry
	for _, c := range byTrust {
		c.shiftTo(agreed)
		c.findRings()
		for ring, t := range c.rings {
			agreed[ring] = cmp.Or(agreed[ring], t)
		}
		all = append(all, c.entries...)
	}
	slices.SortStableFunc(all, func(a, b *entry) int { return a.Time.Compare(b.Time) })
	return all
}

func (c *clock) findRings() {
	c.rings = map[string]time.Time{}
	hasJustStarted := false
	for _, e := range c.entries {
		// corosync begins with a ring of its own. With the package's default file, that has the same id on every machine.
		if e.Kind == kindStart || e.Kind == kindMembers {
			hasJustStarted = e.Kind == kindStart
		}
		if hasJustStarted && len(e.ids) == 1 && strings.HasPrefix(e.ring, e.ids[0]+".") {
			continue
		}

		if t, ok := c.rings[e.ring]; ok && !t.Equal(e.Time) {
			c.rings[e.ring] = never // the cluster was created again
		} else if e.ring != "" {
			c.rings[e.ring] = e.Time
		}
	}
	maps.DeleteFunc(c.rings, func(_ string, t time.Time) bool { return t.IsZero() })
}

// shiftTo moves each entry by the offset that the nearest ring shows.
func (c *clock) shiftTo(agreed map[string]time.Time) {
	type anchor struct {
		time   time.Time
		offset time.Duration
	}
	var anchors []anchor
	for ring, t := range c.rings {
		offset := t.Sub(agreed[ring])
		if offset.Abs() <= time.Second { // a log file may have whole seconds
			offset = 0
		}
		if offset.Abs() < mostOffset || (offset+c.skew).Abs() <= 2*time.Second {
			anchors = append(anchors, anchor{t, offset})
		}
	}
	if len(anchors) == 0 {
		return
	}
	slices.SortFunc(anchors, func(a, b anchor) int { return cmp.Or(a.time.Compare(b.time), cmp.Compare(a.offset, b.offset)) })
	for _, e := range c.entries {
		for len(anchors) > 1 && anchors[1].time.Sub(e.Time) <= e.Time.Sub(anchors[0].time) {
			anchors = anchors[1:]
		}
		e.Time = e.Time.Add(-anchors[0].offset)
	}
}

package logfile

import (
	"slices"
	"time"

	"clusterctl/internal/lists"
)

// Collection holds what was read from log files. If that becomes too much, it drops the oldest lines: first
// those of the messages that take most of the room.
type Collection struct {
	DroppedUntil    time.Time // zero: no line of the period was dropped
	AllDroppedUntil time.Time // after that, only lines of frequent messages were dropped

	filter  Filter
	zone    *time.Location
	period  Span
	sources []*Source
	damage  map[string][]string // the paths of files, by the note on them
	madeUp  Span                // the times that were given to lines without one

	cost       int  // of the lines, in bytes
	isNarrowed bool // lines outside the period are dropped
	tallies    map[tallyKey]*tally
}

const (
	maxSources = 20_000
	maxCost    = 32 << 20
	lineCost   = 300 // what the caller needs for a line, beside its text
)

// NewCollection returns an empty Collection. zone is that of times without one. Lines outside the period are dropped first.
func NewCollection(filter Filter, zone *time.Location, period Span) *Collection {
	return &Collection{filter: filter, zone: zone, period: period, damage: map[string][]string{}, tallies: map[tallyKey]*tally{}}
}

// sourcesFrom returns the sources from an index on: those without times, or the others.
func (c *Collection) sourcesFrom(first int, isUndated bool) []*Source {
	return lists.Filter(c.sources[first:], func(s *Source) bool { return s.isMadeUp == isUndated })
}

// tally is the room that the lines of one message take.
type tally struct {
	cost       int
	isFrequent bool
}

type tallyKey struct {
	*Class
	text string // only with IsDistinct
}

// keepLine adds a line to a source, and makes room if that is used up.
func (c *Collection) keepLine(s *Source, class *Class, l Line) {
	const mostTallies = 2000
	key := tallyKey{class, l.Text}
	if !class.IsDistinct || len(c.tallies) >= mostTallies && c.tallies[key] == nil {
		key.text = ""
	}
	if l.tally = c.tallies[key]; l.tally == nil {
		l.tally = &tally{}
		c.tallies[key] = l.tally
	}
	s.isCluster = s.isCluster || class.IsOfCluster
	if l.Time = s.timeOfNext(l.Time); c.isDropped(l) {
		s.floods = s.floods[:0]
		return
	}
	s.Lines = append(s.Lines, l)
	if c.addCost(l); c.cost > maxCost {
		c.makeRoom()
	}
}

func (c *Collection) addCost(l Line) {
	c.cost += lineCost + len(l.Text)
	l.tally.cost += lineCost + len(l.Text)
}

func (c *Collection) isDropped(l Line) bool {
	return c.isNarrowed && (!l.Time.After(c.AllDroppedUntil) || l.tally.isFrequent && !l.Time.After(c.DroppedUntil) || !c.period.has(l.Time))
}

func (c *Collection) makeRoom() {
	if !c.isNarrowed {
		c.isNarrowed = true
		c.dropLines()
	}
	for c.cost > maxCost*3/4 {
		onlyFrequent := c.markFrequent()
		median := c.medianTime(onlyFrequent)
		if c.DroppedUntil = Later(c.DroppedUntil, median); !onlyFrequent {
			c.AllDroppedUntil = median
		}
		c.dropLines()
	}
}

// markFrequent marks the messages that take much of the room. It reports whether it is enough to drop lines of those.
func (c *Collection) markFrequent() bool {
	cost, isNeeded := 0, false
	for key, t := range c.tallies {
		if t.cost > maxCost/32 {
			t.isFrequent, cost = true, cost+t.cost
			isNeeded = isNeeded || key.IsNeeded
		}
	}
	return cost > maxCost/8 && !isNeeded
}

// medianTime returns the median of a sample of the times of lines. There must be some.
func (c *Collection) medianTime(onlyFrequent bool) time.Time {
	const step = 64
	var times []time.Time
	count := 0
	for _, s := range c.sources {
		for _, l := range s.Lines {
			if onlyFrequent && !l.tally.isFrequent {
				continue
			}
			if count++; count%step == 1 {
				times = append(times, l.Time)
			}
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[len(times)/2]
}

// dropLines removes the lines for which isDropped holds.
func (c *Collection) dropLines() {
	c.cost = 0
	for _, t := range c.tallies {
		t.cost = 0
	}
	for _, s := range c.sources {
		s.Lines, s.floods = slices.DeleteFunc(s.Lines, c.isDropped), nil
		if cap(s.Lines) > 4*len(s.Lines) { // free the memory
			s.Lines = append([]Line(nil), s.Lines...)
		}
		for _, l := range s.Lines {
			c.addCost(l)
		}
	}
}

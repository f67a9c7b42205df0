package report

import (
	"maps"
	"slices"
	"sort"
	"time"

	"clusterctl/cluster/diagnose/events"
)

// Incident is an incident with the log around it.
type Incident struct {
	events.Incident
	Log     []LogLine `json:"log"`          // of all nodes, oldest first
	LeftOut int       `json:"log_left_out"` // how many lines are missing in the middle of Log
}

// LogLine is a line of a node's log that matters to the cluster.
type LogLine struct {
	Time    time.Time `json:"time"`
	Node    string    `json:"node"`
	Message string    `json:"message"`
}

const (
	logMargin = time.Minute // before and after an incident

	// Each incident gets its share of mostLogLines, within the limits for one.
	mostLogLines    = 10_000
	mostLinesOfOne  = 200
	leastLinesOfOne = 10
)

func incidentsOf(h *events.History) []Incident {
	var log []LogLine
	for _, e := range h.Events {
		log = append(log, LogLine{e.Time, e.Node, e.Message})
	}
	log = slices.Compact(log) // a line about several nodes is an event for each
	limit := min(max(mostLogLines/max(len(h.Incidents), 1), leastLinesOfOne), mostLinesOfOne)
	firstAfter := func(t time.Time) int { return sort.Search(len(log), func(i int) bool { return log[i].Time.After(t) }) }
	all := []Incident{}
	for _, i := range h.Incidents {
		from := firstAfter(i.Start.Add(-logMargin))
		lines := log[from:max(from, firstAfter(i.End.Add(logMargin)))]
		leftOut := max(len(lines)-limit, 0)
		if leftOut > 0 {
			lines = slices.Concat(lines[:limit/2], lines[limit/2+leftOut:])
		}
		all = append(all, Incident{i, orEmpty(lines), leftOut})
	}
	return all
}

// nodesIn returns the nodes that a history names, sorted.
func nodesIn(h *events.History) []string {
	names := map[string]bool{}
	for _, i := range h.Incidents {
		for _, name := range i.Nodes {
			names[name] = true
		}
	}
	for _, e := range h.Events {
		names[e.Node], names[e.Peer] = true, true
	}
	for _, g := range h.Gaps {
		names[g.Node] = true
	}
	return slices.Sorted(maps.Keys(names))
}

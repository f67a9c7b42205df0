package events

import (
	"maps"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

// pvecm gives a new node the lowest free id, which may be that of a removed one. corosync logs only ids, so what it has
// logged before the node was added is about another node.

// arrival is the time at which pvecm has added a new node.
type arrival struct {
	name string
	at   time.Time
}

// findArrivals returns the arrivals in the logs, oldest first. A node that was removed and added again keeps its history.
func findArrivals(logs []*nodeLog, names nodeNames) []arrival {
	var changes []*entry
	for _, l := range logs {
		lines := lists.Filter(l.lines, func(one line) bool { return slices.Contains(pvecm, one.Program) })
		changes = append(changes, parse(l.node, lines, names)...)
	}
	slices.SortStableFunc(changes, func(a, b *entry) int { return a.Time.Compare(b.Time) })
	var arrivals []arrival
	isKnown := map[string]bool{}
	for _, e := range changes {
		if e.Kind == kindNodeAdded && !isKnown[e.Peer] {
			arrivals = append(arrivals, arrival{e.Peer, e.Time})
		}
		isKnown[e.Peer] = true
	}
	return arrivals
}

// parseAround is parse, but does not give an id the name of a node that had not arrived yet.
func parseAround(arrivals []arrival, l *nodeLog, names nodeNames) []*entry {
	var entries []*entry
	rest := l.lines
	for i, next := range arrivals {
		earlierNames := maps.Clone(names)
		maps.DeleteFunc(earlierNames, func(_, name string) bool {
			return slices.ContainsFunc(arrivals[i:], func(a arrival) bool { return node.SameHost(a.name, name) })
		})
		end := slices.IndexFunc(rest, func(one line) bool { return !one.Time.Before(next.at) })
		if end < 0 {
			end = len(rest)
		}
		entries, rest = append(entries, parse(l.node, rest[:end], earlierNames)...), rest[end:]
	}
	return append(entries, parse(l.node, rest, names)...)
}

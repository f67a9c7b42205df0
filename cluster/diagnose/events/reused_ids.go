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
	ps := newParser(names)
	for _, l := range logs {
		lines := lists.Filter(l.lines, func(one line) bool { return slices.Contains(pvecm, one.Program) })
		changes = append(changes, ps.parse(l.node, lines)...)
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

// era is the time until an arrival. Its parser does not give an id the name of a node that had not arrived yet.
type era struct {
	*parser
	end time.Time // zero: it is the last
}

// findEras returns the eras of the logs, oldest first.
func findEras(logs []*nodeLog, names nodeNames) []era {
	eras := []era{{parser: newParser(names)}}
	for _, next := range slices.Backward(findArrivals(logs, names)) {
		names = maps.Clone(names)
		maps.DeleteFunc(names, func(_, name string) bool { return node.SameHost(next.name, name) })
		eras = append(eras, era{newParser(names), next.at})
	}
	slices.Reverse(eras)
	return eras
}

// parseByEra returns the events in the log of a node.
func parseByEra(eras []era, l *nodeLog) []*entry {
	var entries []*entry
	rest := l.lines
	for _, era := range eras {
		end := slices.IndexFunc(rest, func(one line) bool { return !era.end.IsZero() && !one.Time.Before(era.end) })
		if end < 0 {
			end = len(rest)
		}
		entries, rest = append(entries, era.parse(l.node, rest[:end])...), rest[end:]
	}
	return entries
}

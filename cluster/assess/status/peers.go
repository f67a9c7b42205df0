package status

import (
	"maps"
	"slices"

	"clusterctl/internal/lists"
)

// Peers has the state of a node's link to each of the other nodes, by name: connected, disconnected or unknown.
type Peers map[string]string

// In returns the names that have a certain state, sorted.
func (p Peers) In(state string) []string {
	return lists.Filter(slices.Sorted(maps.Keys(p)), func(name string) bool { return p[name] == state })
}

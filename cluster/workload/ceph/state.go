package ceph

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"

	"clusterctl/cluster/node"
)

// State is what Ceph says before a rolling run, as far as it concerns one node. A turn waits until it is no worse than this.
// The zero value expects the node to have a key, all its daemons to come back, and all placement groups to be clean.
type State struct {
	Askers   []string // the nodes that can ask Ceph about it, the node itself first
	Down     []string // its daemons that are down already
	Degraded uint32   // how many placement groups are not active, or lack copies
}

// ReadStates asks Ceph about the nodes that have daemons. If it gets no answer, AskToStop reports that.
func ReadStates(ctx context.Context, hosts Hosts, nodes map[string]node.Node) (map[string]State, error) {
	// Unchecked: these are what a run does not wait for. Without an answer it waits for every daemon and placement group.
	names := hosts.withDaemons()
	if len(names) == 0 {
		return nil, nil
	}
	cs := findClients(ctx, nodes)
	var mu sync.Mutex
	states := map[string]State{}
	err := node.Each(names, func(name string) error {
		s := State{Askers: cs.askers(name, hosts[name])}
		if len(s.Askers) == 0 {
			return nil
		}
		sec, err := cs[s.Askers[0]].readSections(ctx, "look_at_health", hosts[name].Daemons...)
		if err != nil {
			return node.WrapError(s.Askers[0], err)
		}
		s.Down = slices.Concat(parseDaemons([]byte(sec["down-osds"].Unchecked())), parseDaemons([]byte(sec["down-monitors"].Unchecked())))
		s.Degraded = countGroups(textOf(sec["degraded"]))
		mu.Lock()
		defer mu.Unlock()
		states[name] = s
		return nil
	})
	return states, err
}

// countGroups adds up lines such as "12 active+undersized".
func countGroups(text string) uint32 {
	var total uint32
	for line := range strings.Lines(text) {
		word, _, _ := strings.Cut(line, " ")
		if count, err := strconv.ParseUint(word, 10, 24); err == nil {
			total += uint32(count)
		}
	}
	return total
}

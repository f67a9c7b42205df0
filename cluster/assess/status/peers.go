package status

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"

	"clusterctl/quorum"
)

// Peers holds the state of a node's link to each of the other nodes, by name:
// connected, disconnected or unknown. Its JSON is an object.
type Peers struct{ states map[string]quorum.PeerState }

// PeersOf makes Peers from states by name.
func PeersOf(states map[string]string) Peers {
	p := Peers{map[string]quorum.PeerState{}}
	for name, text := range states {
		p.states[name] = quorum.Unknown
		for _, s := range []quorum.PeerState{quorum.Localhost, quorum.Connected, quorum.Disconnected} {
			if s.String() == text {
				p.states[name] = s
			}
		}
	}
	return p
}

// State returns the state of the link to a node, or "" if there is none.
func (p Peers) State(name string) string {
	if s, ok := p.states[name]; ok {
		return s.String()
	}
	return ""
}

// All returns the names, sorted, with the state of each.
func (p Peers) All() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, name := range slices.Sorted(maps.Keys(p.states)) {
			if !yield(name, p.states[name].String()) {
				return
			}
		}
	}
}

// In returns the names that have a certain state, sorted.
func (p Peers) In(state string) []string {
	var names []string
	for name, s := range p.All() {
		if s == state {
			names = append(names, name)
		}
	}
	return names
}

// Len returns the number of names that have a state.
func (p Peers) Len() int { return len(p.states) }

// MarshalJSON returns an object with the state of each name.
func (p Peers) MarshalJSON() ([]byte, error) {
	b, err := json.Marshal(maps.Collect(p.All()))
	if err != nil {
		return nil, fmt.Errorf("cannot encode the peers: %w", err)
	}
	return b, nil
}

// UnmarshalJSON reads what MarshalJSON writes.
func (p *Peers) UnmarshalJSON(b []byte) error {
	var states map[string]string
	if err := json.Unmarshal(b, &states); err != nil {
		return fmt.Errorf("cannot decode the peers: %w", err)
	}
	*p = PeersOf(states)
	return nil
}

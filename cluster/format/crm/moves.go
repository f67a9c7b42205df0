package crm

import (
	"slices"
	"strings"
)

// Move is what happens to one resource between two states.
type Move struct {
	Resource string   `json:"resource"`
	Role     string   `json:"role,omitempty"`     // Promoted if only that role moves
	From     []string `json:"from"`               // the nodes on which it stops
	To       []string `json:"to"`                 // the nodes on which it starts
	Stays    []string `json:"stays"`              // the nodes on which it runs before and after
	Restarts []string `json:"restarts,omitempty"` // the nodes on which it stops and starts again
	Stranded bool     `json:"stranded"`           // it stops because no other node can run it
	When     string   `json:"when"`               // such as "when n3 stops"

	Reason   string `json:"reason,omitempty"` // why it is stranded
	IsLocked bool   `json:"-"`                // that reason is shutdown-lock
}

// String is "app: n3 -> n1".
func (m Move) String() string {
	name, from, to := m.Resource, strings.Join(m.From, ", "), strings.Join(m.To, ", ")
	if m.Role != "" {
		name += " (" + strings.ToLower(m.Role) + ")"
	}
	switch {
	case m.IsLocked:
		return name + ": stops (locked to " + from + " by shutdown-lock)"
	case m.Stranded:
		return name + ": stops (no other node can run it)"
	case len(m.Restarts) > 0:
		return name + ": restarts on " + strings.Join(m.Restarts, ", ")
	case from == "":
		return name + ": starts on " + to
	case to != "":
		return name + ": " + from + " -> " + to
	case len(m.Stays) > 0:
		return name + ": stops on " + from + ", keeps running on " + strings.Join(m.Stays, ", ")
	}
	return name + ": stops on " + from
}

// Moves compares where the resources run in two states.
func Moves(before, after *State) []Move {
	var moves []Move
	was, is := before.placement(), after.placement()
	seen := map[string]bool{}
	for _, r := range before.Resources {
		if seen[r.ID] {
			continue
		}
		seen[r.ID] = true
		for _, role := range []string{"", Promoted} {
			from, to := was[placed{r.ID, role}], is[placed{r.ID, role}]
			m := Move{Resource: r.ID, Role: role, From: without(from, to), To: without(to, from)}
			m.Stays, m.Stranded = without(from, m.From), len(to) == 0 && !r.IsFenceDevice() && !r.Disabled
			if role == "" && r.IsInBundle && after.hasReplica(r.Parent) { // each replica has resources with ids of their own
				m.Stranded = false
			}
			stays := without(m.Stays, after.Stops[r.ID])
			if len(m.From)+len(m.To) > 0 {
				moves = append(moves, m)
			}
			if restarts := without(m.Stays, stays); role == "" && len(restarts) > 0 {
				moves = append(moves, Move{Resource: r.ID, From: []string{}, To: []string{}, Stays: m.Stays, Restarts: restarts})
			}
		}
	}
	return moves
}

// hasReplica reports whether a replica of a bundle runs.
func (s *State) hasReplica(bundle string) bool {
	return slices.ContainsFunc(s.Resources, func(r Resource) bool { return r.Parent == bundle && r.IsActive() })
}

// placed is a resource in any role (""), or in the role Promoted.
type placed struct{ id, role string }

func (s *State) placement() map[placed][]string {
	nodes := map[placed][]string{}
	for _, r := range s.Resources {
		nodes[placed{r.ID, ""}] = append(nodes[placed{r.ID, ""}], r.Nodes...)
		if r.Role == Promoted {
			nodes[placed{r.ID, Promoted}] = append(nodes[placed{r.ID, Promoted}], r.Nodes...)
		}
	}
	return nodes
}

// without returns the names that are not in drop, sorted. It never returns nil.
func without(names, drop []string) []string {
	left := slices.DeleteFunc(append([]string{}, names...), func(name string) bool { return slices.Contains(drop, name) })
	slices.Sort(left)
	return left
}

// Phase is an orderly stop of Pacemaker on some nodes, or its start there.
type Phase struct {
	Starts    bool
	IsStandby bool     // the nodes go into standby, or leave it, and Pacemaker keeps running
	IsNew     bool     // the nodes start for the first time, so the CIB may lack them
	Nodes     []string // as Pacemaker names them
	IDs       []uint32 // corosync's ids of the Nodes
	Bans      []Ban    // where resources cannot start. Those of the first phase hold for all
}

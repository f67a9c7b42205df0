package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// This file finds the classes of states that two and three nodes can get into without clusterctl.

// SweepClusters names the clusters of the sweep.
func SweepClusters() []string {
	return []string{"two", "two-nowait", "two-device", "two-pve", "two-pve-unequal", "three", "three-lms"}
}

// FindStates returns a shortest walk to each class of states of a cluster. Two states are in the same class if the machines,
// the network and votequorum differ only in the order of nodes that have the same votes.
func FindStates(t *testing.T, cluster string) []Walk {
	var found []Walk
	isKnown := map[string]bool{}
	for queue := []Walk{{Cluster: cluster, Seed: 1}}; len(queue) > 0; queue = queue[1:] {
		var class string
		var moves []Move
		inspect(t, queue[0], func(w *walker) { class, moves = w.stateClass(), w.possibleEvents() })
		if isKnown[class] {
			continue
		}

		isKnown[class] = true
		found = append(found, queue[0])
		for _, move := range moves {
			queue = append(queue, queue[0].then(move))
		}
	}
	return found
}

// inspect runs a walk, and looks at its world afterwards.
func inspect(t *testing.T, walk Walk, look func(*walker)) {
	runWalk(t, Walk{Cluster: walk.Cluster, Seed: walk.Seed}, WalkOptions{}, func(w *walker) Move {
		if done := len(w.o.Steps); done < len(walk.Moves) {
			return walk.Moves[done]
		}
		look(w)
		return nil
	})
}

// then returns a longer walk.
func (w Walk) then(moves ...Move) Walk {
	w.Moves = slices.Concat(w.Moves, moves)
	return w
}

// founders returns the machines that were in the cluster when the walk began.
func (w *walker) founders() []*Machine { return w.all[:w.sc.Members] }

// possibleEvents returns the events that lead to other states.
func (w *walker) possibleEvents() []Move {
	moves := []Move{{"heal"}}
	if w.sc.Device != "" {
		moves = append(moves, Move{"arbiter-down"}, Move{"arbiter-up"})
	}
	for _, m := range w.founders() {
		moves = append(moves, Move{"split", m.name})
		switch c := m.corosync; {
		case !m.up:
			moves = append(moves, Move{"boot", m.name})
		case c == nil:
			moves = append(moves, Move{"crash", m.name}, Move{"systemctl-start", m.name})
		default:
			moves = append(moves, Move{"crash", m.name}, Move{"systemctl-stop", m.name})
			for votes := 1; votes <= c.conf.ExpectedVotes(); votes++ {
				moves = append(moves, Move{"quorumtool-e", m.name, fmt.Sprint(votes)})
			}
		}
	}
	return moves
}

// stateClass describes the state without the names of nodes.
func (w *walker) stateClass() string {
	bySide := map[int][]string{}
	for _, m := range w.founders() {
		state := fmt.Sprint(m.up, m.name == w.sc.twoVotes)
		if c := m.corosync; c != nil {
			state += fmt.Sprint(" ", len(c.members), c.shown, c.waiting, c.hasDeviceVote, c.us.expected, c.quorum)
		}
		bySide[m.side] = append(bySide[m.side], state)
	}

	var sides []string
	for _, states := range bySide {
		slices.Sort(states)
		sides = append(sides, strings.Join(states, ", "))
	}
	slices.Sort(sides)
	return fmt.Sprint(w.ArbiterDead, " ", strings.Join(sides, " | "))
}

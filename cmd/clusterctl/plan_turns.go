package main

import (
	"slices"
	"strings"

	"clusterctl/cluster/node"
)

// turn is the phases of one node in a rolling plan.
type turn struct {
	first, end int      // indexes of phases; end is that of the next one
	node       string   // "" if no step is for one node alone
	words      []string // what the plan prints for the turn, without the node's name
}

// repetition is a series of turns that read like the one before them.
type repetition struct {
	model turn
	end   int // the index of the next phase
	nodes []string
}

func turnsOf(phases [][]node.Step) []turn {
	var turns []turn
	for first, end := 0, 0; first < len(phases); first = end {
		label := phases[first][0].Turn
		for end < len(phases) && phases[end][0].Turn == label {
			end++
		}
		if label != "" {
			turns = append(turns, newTurn(phases, first, end))
		}
	}
	return turns
}

func newTurn(phases [][]node.Step, first, end int) turn {
	t := turn{first: first, end: end}
	for _, steps := range phases[first:end] {
		t.words = append(t.words, wordsOf(withNodes(steps[0].PhaseName(), steps...))...)
		for _, s := range steps {
			t.words = append(t.words, wordsOf(s.Stands)...)
			if t.node == "" && len(s.Do.Nodes) == 1 && slices.Contains(t.words, s.Do.Nodes[0]) {
				t.node = s.Do.Nodes[0]
			}
		}
	}
	for i, word := range t.words {
		if strings.TrimSuffix(word, "'s") == t.node {
			t.words[i] = ""
		}
	}
	return t
}

// repetitionsOf returns the repetitions in the plan of a large cluster, by the index of their first phase.
func (a *app) repetitionsOf(phases [][]node.Step) map[int]repetition {
	turns := turnsOf(phases)
	if !a.streams.Folds(len(turns)) {
		return nil
	}
	found := map[int]repetition{}
	var r repetition
	for _, t := range turns {
		if isRepeated := t.node != "" && t.first == r.end && slices.Equal(t.words, r.model.words); !isRepeated {
			r = repetition{model: t, end: t.end}
			continue
		}
		if r.end, r.nodes = t.end, append(r.nodes, t.node); len(r.nodes) > 1 {
			found[r.model.end] = r
		}
	}
	return found
}

package votequorum

import (
	"math"
	"slices"

	"clusterctl/internal/lists"
)

// AsInFile is the mostExpected of nodes whose expected votes have not been lowered.
const AsInFile = math.MaxInt

// AssumeSplitOff returns the states in which nodes that are not running form a partition of their own, as if the network had
// separated them from a quorate cluster. They expect the votes of their files, but at most mostExpected.
func (s State) AssumeSplitOff(ids []ID, mostExpected int) []State {
	s = s.Start(ids...)
	ids = lists.SortedSet(lists.Filter(ids, s.IsRunning))
	if len(ids) == 0 {
		return nil
	}

	if s.isArbiterDown { // it may be down only for the known nodes
		s.isArbiterDown = false
		for _, m := range s.machines {
			s.edit(m.id).client = client{}
		}
	}

	// A tie is decided by the members of the last majority. Unless another node remembers them, these nodes may win it.
	lowest, highest := ids[0], ids[len(ids)-1]
	for i := range s.machines {
		if m := &s.machines[i]; m.lowest != 0 && !slices.Contains(ids, m.id) {
			lowest, highest = m.lowest, m.highest
		}
	}
	for _, id := range ids {
		m := s.edit(id)
		m.expected = min(m.expected, mostExpected)
		m.waitForAll, m.needed, m.isQuorate = false, 0, false
		m.lowest, m.highest = lowest, highest
		m.recalculate(count{votes: m.votes, nodes: 1, lowest: m.lowest, highest: m.highest, membership: []ID{id}}, true)
		if s.canStartDevice(id) {
			m.client = m.loaded.newClient()
			m.standing = m.topStanding()
		}
	}

	states := s.Join(ids...)
	for i := range states {
		states[i] = states[i].clone()
		for _, id := range ids {
			m := states[i].edit(id)
			m.waitForAll = m.loaded.conf.Quorum.WaitForAll
			m.isWaiting = m.waitForAll && !m.isQuorate
		}
	}
	return states
}

// LowestExpected returns the fewest votes that any running node expects, or 0 if none is running.
func (s State) LowestExpected() int {
	lowest := 0
	for i := range s.machines {
		if m := &s.machines[i]; m.partition != 0 && (lowest == 0 || m.expected < lowest) {
			lowest = m.expected
		}
	}
	return lowest
}

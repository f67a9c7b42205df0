package votequorum

import (
	"slices"

	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// This file has the events that change who is a member with whom.

// Start starts corosync on those of the nodes that have a file and are not running. Each is alone until Join.
func (s State) Start(ids ...ID) State {
	if !slices.ContainsFunc(ids, s.canStart) {
		return s
	}

	s = s.clone()
	for _, id := range ids {
		if !s.canStart(id) {
			continue
		}

		m := s.edit(id)
		m.partition = id
		m.readAtStart(m.file)
		m.read(m.file, id, false)
		alone := count{votes: m.votes, nodes: 1, lowest: id, highest: id, membership: []ID{id}}
		m.recalculate(alone, false)
		m.beginMembership(nil, alone.membership, false)
		m.recalculate(alone, false)
	}
	return s
}

func (s State) canStart(id ID) bool {
	m := s.machine(id)
	return m.partition == 0 && m.file != nil && m.file.Lists(id)
}

// Stop stops corosync on nodes, all in one change of the membership.
func (s State) Stop(ids ...ID) []State { return s.regroup(ids, nil) }

// Join makes those of the nodes that are running one partition. They leave their other members, so it also splits partitions.
func (s State) Join(ids ...ID) []State {
	ids = lists.Filter(ids, s.IsRunning)
	slices.Sort(ids)
	return s.regroup(nil, slices.Compact(ids))
}

// regroup stops some nodes, and puts others into one partition. The members that they leave stay together.
func (s State) regroup(stopping, joining []ID) []State {
	moving := slices.Concat(stopping, joining)
	slices.Sort(moving)

	var groups [][]ID
	if len(joining) > 0 {
		groups = append(groups, joining)
	}
	previous := map[ID][]ID{} // by partition
	for _, members := range s.Partitions() {
		previous[members[0]] = members
		if rest := withoutSorted(members, moving); len(rest) > 0 {
			groups = append(groups, rest)
		}
	}

	if len(stopping) > 0 {
		s = s.clone()
	}
	for _, id := range stopping {
		m := s.entry(id)
		m.partition, m.daemon = 0, &daemon{}
	}

	isNew := func(members []ID) bool { return !slices.Equal(members, previous[s.machine(members[0]).partition]) }

	var results []State
	for _, decided := range s.arbitrate(groups, isNew) {
		states := []State{decided}
		for _, members := range groups {
			states = Then(states, func(next State) []State {
				if !isNew(members) {
					return next.announceDevice(members)
				}
				return next.synchronize(members, previous)
			})
		}
		results = append(results, states...)
	}
	return Distinct(results)
}

// withoutSorted is lists.Without for sorted lists, in linear time.
func withoutSorted(ids, drop []ID) []ID {
	return lists.Filter(ids, func(id ID) bool {
		for len(drop) > 0 && drop[0] < id {
			drop = drop[1:]
		}
		return len(drop) == 0 || drop[0] != id
	})
}

// synchronize forms a new membership: votequorum_sync_init, votequorum_sync_process and votequorum_sync_activate.
func (s State) synchronize(members []ID, previous map[ID][]ID) []State {
	r := s.newRound(members, func(m *machine) actorState {
		a := m.actorState()
		if len(previous[m.partition]) == 1 { // nodes that were alone can be equal, although their partitions differ
			a.partition = 0
			a.beginMembership(previous[m.partition], members, false)
		}
		return a
	}, always)
	r.isSync = true

	staying := map[ID]int{} // by partition
	for i := range r.actors {
		staying[r.actors[i].partition] += len(r.actors[i].ids)
	}
	for i := range r.actors {
		if a := &r.actors[i]; a.partition != 0 {
			a.beginMembership(previous[a.partition], members, staying[a.partition] < len(previous[a.partition]))
		}
	}

	activate := func(rc *receiver) {
		rc.recount(false)
		if r.actors[rc.self].isQuorate && !rc.isQuorate && rc.dip == (quorum.Tally{}) {
			rc.dip = rc.tally(rc.count())
		}
	}
	return s.afterEach(r, r.playInEveryOrder((*receiver).receiveState, activate))
}

// unlistedAmong returns the members that one of their loaded files no longer lists.
func (s State) unlistedAmong(members []ID) []ID {
	var files []*File
	for _, id := range members {
		files = lists.AppendNew(files, s.machine(id).loaded)
	}

	isUnlisted := func(id ID) bool { return slices.ContainsFunc(files, func(f *File) bool { return !f.Lists(id) }) }
	return lists.Filter(members, isUnlisted)
}

// EndWindow lets the window of last_man_standing pass on every node.
func (s State) EndWindow() State {
	if !slices.ContainsFunc(s.machines, func(m machine) bool { return m.hasOpenWindow }) {
		return s
	}

	for _, members := range s.Partitions() {
		r := s.roundOf(members)
		s = s.after(r, r.play(func(rc *receiver) {
			if rc.endWindow(rc.count()) {
				rc.expectOfAll(rc.expected)
			}
		}))
	}
	return s
}

package votequorum

import (
	"slices"

	"clusterctl/internal/lists"
)

// This file has the events that change the votes of a membership.

// Install gives nodes another corosync.conf, or none. A start or a reload reads it.
func (s State) Install(f *File, ids ...ID) State {
	s = s.clone()
	for _, id := range ids {
		s.entry(id).file = f
	}
	return s
}

// Reload makes every member in the partition of a node read its own file. rearms is set for versions of corosync in which
// that makes wait_for_all apply again.
func (s State) Reload(via ID, rearms bool) []State {
	members := s.Members(via)
	if members == nil {
		return []State{s}
	}

	states := s.exchangeFiles(members, rearms, (*receiver).receiveReload)
	unlisted := states[0].unlistedAmong(members)
	if len(unlisted) == 0 || len(unlisted) == len(members) {
		return Then(states, func(s State) []State { return s.regroup(nil, nil) }) // the arbiter may decide anew
	}

	// The members drop their links to an unlisted node. Their messages may arrive before that, only on their own side, or
	// when the new memberships have formed.
	states = append(states, s.exchangeFiles(members, rearms, func(rc *receiver, sender int) {
		isUnlisted := func(actor int) bool { return slices.Contains(unlisted, rc.round.actors[actor].ids[0]) }
		if isUnlisted(sender) == isUnlisted(rc.self) {
			rc.receiveReload(sender)
		}
	})...)
	states = Then(states, func(s State) []State { return s.Join(unlisted...) })

	late := s.Join(unlisted...)
	for _, side := range [][]ID{unlisted, lists.Without(members, unlisted)} {
		late = Then(late, func(s State) []State { return s.Reload(side[0], rearms) })
	}
	return Distinct(append(states, late...))
}

// exchangeFiles lets members read their files, and tell each other what has changed.
func (s State) exchangeFiles(members []ID, rearms bool, receive func(rc *receiver, sender int)) []State {
	r := s.newRound(members, func(m *machine) actorState {
		if m.file == nil { // the reload fails there
			return m.actorState()
		}
		a := m.reading(m.file, rearms)
		a.isSingledOut = !m.file.Lists(m.id)
		return a
	}, readSameVotes)
	return s.afterEach(r, r.playInEveryOrder(receive, func(*receiver) {}))
}

// readSameVotes reports whether two nodes have the same file, which lists both with the same votes.
func readSameVotes(a, b *machine) bool {
	if a.file == nil || a.file != b.file {
		return false
	}
	votesOfA, listsA := a.file.votes[a.id]
	votesOfB, listsB := a.file.votes[b.id]
	return listsA && listsB && votesOfA == votesOfB
}

// Expect is corosync-quorumtool -e. It reports false if corosync refuses: the votes must cover those that are present, and
// must not cost quorum (message_handler_req_lib_votequorum_setexpected).
func (s State) Expect(via ID, votes int) (State, bool) {
	if !s.IsRunning(via) {
		return s, false
	}

	asked := s.receiverAt(via)
	needed, total := asked.quorumFor(asked.count(), votes)
	if votes < total || asked.isQuorate && needed > total {
		return s, false
	}
	return s.after(asked.round, asked.round.play(func(rc *receiver) { rc.receiveExpected(votes) })), true
}

// CancelWait sets quorum.cancel_wait_for_all on a node, which ends the wait in its partition. corosync resets the key, and
// takes that for a change of its configuration. So the node first returns to the votes of the file that it has loaded
// (votequorum_refresh_config).
func (s State) CancelWait(via ID) State {
	members := s.Members(via)
	if members == nil {
		return s
	}

	r := s.newRound(members, func(m *machine) actorState {
		if m.id != via {
			return m.actorState()
		}
		a := m.reading(m.loaded, false)
		a.isSingledOut = true
		return a
	}, except(via))
	return s.after(r, r.play(func(rc *receiver) {
		rc.receiveReload(r.actorOf(via))
		rc.isWaiting = false
		rc.recount(false)
	}))
}

// reading returns a member that has just read a file.
func (m *machine) reading(f *File, rearms bool) actorState {
	a := m.actorState()
	a.read(f, m.id, rearms)
	a.hasNewVotes, a.hasNewExpected = a.votes != m.votes, a.expected != m.expected
	return a
}

// SetVotes is corosync-quorumtool -n MEMBER -v VOTES. It reports false if corosync refuses, because the partition would have
// no majority afterwards (message_handler_req_lib_votequorum_setvotes).
func (s State) SetVotes(via, member ID, votes int) (State, bool) {
	members := s.Members(via)
	if !slices.Contains(members, member) {
		return s, false
	}

	asked := s.receiverAt(via)
	c := asked.count()
	c.votes += votes - s.machine(member).votes
	needed, total := asked.quorumFor(c, max(asked.expected, c.highestExpected))
	if needed < total/2 || needed > total {
		return s, false
	}

	r := s.newRound(members, func(m *machine) actorState {
		a := m.actorState()
		a.isSingledOut = m.id == member
		return a
	}, except(member))
	return s.after(r, r.play(func(rc *receiver) { rc.receiveVotes(r.actorOf(member), votes) })), true
}

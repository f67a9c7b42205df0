package votequorum

import (
	"slices"

	"clusterctl/internal/lists"
)

// This file has corosync-qnetd 3.0, which decides which nodes get the votes of the quorum device.

// standing is what an arbiter with lms knows of a client.
type standing int

const (
	unconnected standing = iota
	newcomer             // it has only been turned away in favor of a partition that had the vote
	contender
)

// topStanding returns the standing of a client that has been connected for long.
func (c client) topStanding() standing {
	if c.isLMS {
		return contender
	}
	return unconnected
}

// SetArbiter makes the arbiter reachable for all nodes, or for none.
func (s State) SetArbiter(isUp bool) []State {
	s.isArbiterDown = !isUp
	return s.regroup(nil, nil)
}

// ballot is a partition as the arbiter sees it.
type ballot struct {
	members, clients []ID
	isNew            bool // its members have just changed
	hasVote          bool // one of its clients has the vote so far
}

// arbitrate returns a state for each decision that the arbiter can make between these partitions. The nodes have not told
// their members yet.
func (s State) arbitrate(partitions [][]ID, isNew func(members []ID) bool) []State {
	ballots := s.ballots(partitions, isNew)
	switch {
	case len(ballots) == 0:
		return []State{s}
	case s.isArbiterDown:
		return []State{s.withoutArbiter(ballots)}
	case s.usesLMS(ballots):
		return s.arbitrateLMS(ballots)
	}

	winners := s.ffsplitWinners(ballots)
	if len(winners) == 0 {
		winners = []ballot{{}}
	}

	var states []State
	for _, winner := range winners {
		states = append(states, s.withClients(ballots, func(b ballot, m *machine) { m.hasDeviceVote = b.is(winner) }))
	}
	return states
}

// ballots returns the partitions in which corosync-qdevice runs.
func (s State) ballots(partitions [][]ID, isNew func(members []ID) bool) []ballot {
	if !slices.ContainsFunc(s.machines, func(m machine) bool { return m.runsDevice }) {
		return nil
	}

	var ballots []ballot
	for _, members := range partitions {
		if clients := lists.Filter(members, s.RunsDevice); len(clients) > 0 {
			hasVote := slices.ContainsFunc(clients, func(id ID) bool { return s.machine(id).hasDeviceVote })
			ballots = append(ballots, ballot{members, clients, isNew(members), hasVote})
		}
	}
	return ballots
}

// usesLMS reports the algorithm. The arbiter admits only clients that agree on it.
func (s State) usesLMS(ballots []ballot) bool { return s.machine(ballots[0].clients[0]).isLMS }

func (b ballot) is(other ballot) bool {
	return len(other.members) > 0 && b.members[0] == other.members[0]
}

func (b ballot) isOutnumberedIn(ballots []ballot) bool {
	return slices.ContainsFunc(ballots, func(other ballot) bool { return len(other.clients) > len(b.clients) })
}

// withClients returns the state after a change to each node that runs corosync-qdevice.
func (s State) withClients(ballots []ballot, change func(ballot, *machine)) State {
	s = s.clone()
	for _, b := range ballots {
		for _, id := range b.clients {
			change(b, s.edit(id))
		}
	}
	return s
}

// withoutArbiter returns the state in which only those nodes have the device's vote that can keep it by themselves.
func (s State) withoutArbiter(ballots []ballot) State {
	return s.withClients(ballots, func(b ballot, m *machine) {
		m.hasDeviceVote = m.hasDeviceVote && m.outlastsArbiter && m.isQuorate && !b.isNew
		m.standing = unconnected
	})
}

// ffsplitWinners returns the partitions that may get the vote (qnetd-algo-ffsplit.c). They need at least half of the listed
// nodes. Which of several wins depends on heuristics and timing. But a partition that has the vote keeps it as long as it
// neither splits nor grows, unless another one has more connected nodes.
func (s State) ffsplitWinners(ballots []ballot) []ballot {
	eligible := lists.Filter(ballots, func(b ballot) bool {
		return MayWinFFSplit(len(b.members), len(s.machine(b.clients[0]).loaded.conf.Nodes))
	})
	for _, b := range eligible {
		if b.hasVote && slices.Equal(b.members, s.Members(b.members[0])) && !b.isOutnumberedIn(eligible) {
			return []ballot{b}
		}
	}
	return eligible
}

// arbitrateLMS is do_lms_algorithm. Unlike ffsplit, it answers only the clients that ask, which they do when they connect, and
// when their members or their quorum change. So a partition keeps the vote even if a better one forms and gets it too, and
// a partition may stay without the vote although its rival has gone.
func (s State) arbitrateLMS(ballots []ballot) []State {
	isSettled := func(b ballot) bool {
		return !b.isNew && slices.ContainsFunc(b.clients, func(id ID) bool { return s.machine(id).standing != unconnected })
	}
	isHolder := func(b ballot) bool { return b.hasVote && isSettled(b) }
	if slices.ContainsFunc(ballots, isHolder) {
		return s.challenge(ballots, isHolder)
	}

	var states []State
	for _, winner := range ballots {
		if isSettled(winner) && winner.isOutnumberedIn(ballots) {
			continue
		}
		for _, allAsk := range []bool{true, false} { // the model does not remember whose quorum has changed
			states = append(states, s.withClients(ballots, func(b ballot, m *machine) {
				if allAsk || b.isNew || m.standing == unconnected {
					m.hasDeviceVote, m.standing = b.is(winner), contender
				}
			}))
		}
	}
	return Distinct(states)
}

// challenge is arbitrateLMS beside a partition that keeps the vote.
func (s State) challenge(ballots []ballot, isHolder func(ballot) bool) []State {
	winners := []ballot{{}}
	for _, b := range ballots {
		if b.isNew && !b.isOutnumberedIn(ballots) {
			winners = append(winners, b)
		}
	}

	var states []State
	for _, winner := range winners {
		states = append(states, s.withClients(ballots, func(b ballot, m *machine) {
			switch {
			case !isHolder(b):
				m.hasDeviceVote, m.standing = b.is(winner) && m.standing == contender, max(m.standing, newcomer)
			case m.standing == unconnected:
				m.hasDeviceVote, m.standing = true, contender
			}
		}))
	}
	return Distinct(states)
}

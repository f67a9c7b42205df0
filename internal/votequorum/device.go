package votequorum

import (
	"slices"

	"clusterctl/internal/lists"
)

// This file has the quorum device. Each node counts the device's votes only if its own corosync-qdevice has got them from
// the arbiter.

// SetDevice starts or stops corosync-qdevice on nodes. It starts only where corosync runs with a device.
func (s State) SetDevice(isRunning bool, ids ...ID) []State {
	s = s.clone()
	for _, id := range ids {
		m := s.edit(id)
		m.runsDevice = isRunning && m.canUseDevice()
	}
	return s.regroup(nil, nil)
}

// SetArbiter makes the arbiter reachable for all nodes, or for none.
func (s State) SetArbiter(isUp bool) []State {
	s.isArbiterDown = !isUp
	return s.regroup(nil, nil)
}

// canUseDevice is qdevice_can_operate.
func (m *machine) canUseDevice() bool {
	return m.partition != 0 && m.loaded.conf.Quorum.Device != nil && !m.twoNode && !m.lastManStanding && m.tieBreaker == ""
}

// arbitrate returns a state for each decision that the arbiter can make between these partitions. The nodes have not told
// their members yet.
func (s State) arbitrate(partitions [][]ID) []State {
	if !slices.ContainsFunc(s.machines, func(m machine) bool { return m.runsDevice || m.hasDeviceVote }) {
		return []State{s}
	}

	winners := s.possibleWinners(partitions)
	if len(winners) == 0 || s.isArbiterDown {
		winners = [][]ID{nil}
	}

	var states []State
	for _, winner := range winners {
		next := s.clone()
		for i := range next.machines {
			m := &next.machines[i]
			_, isWinner := slices.BinarySearch(winner, m.id)
			m.hasDeviceVote = isWinner && m.runsDevice
		}
		states = append(states, next)
	}
	return states
}

// possibleWinners returns the partitions that may get the vote (qnetd-algo-ffsplit.c and qnetd-algo-lms.c). With ffsplit, a
// partition needs at least half of the listed nodes. Which of several wins depends on heuristics and timing. But a partition
// that has the vote keeps it as long as its members stay the same, unless ffsplit finds one with more connected nodes.
func (s State) possibleWinners(partitions [][]ID) [][]ID {
	clientsOf := func(members []ID) []ID {
		return lists.Filter(members, func(id ID) bool { return s.machine(id).runsDevice })
	}
	isFFSplit := func(client ID) bool { return s.machine(client).loaded.conf.Quorum.Device.Algorithm == "ffsplit" }
	eligible := lists.Filter(partitions, func(members []ID) bool {
		clients := clientsOf(members)
		return len(clients) > 0 && (!isFFSplit(clients[0]) || 2*len(members) >= len(s.machine(clients[0]).loaded.conf.Nodes))
	})

	for _, members := range eligible {
		clients := clientsOf(members)
		hasVote := slices.ContainsFunc(clients, func(id ID) bool { return s.machine(id).hasDeviceVote })
		isOutnumbered := slices.ContainsFunc(eligible, func(other []ID) bool { return len(clientsOf(other)) > len(clients) })
		if hasVote && slices.Equal(members, s.Members(members[0])) && !(isOutnumbered && isFFSplit(clients[0])) {
			return [][]ID{members}
		}
	}
	return eligible
}

// announceDevice lets the members of a partition tell each other that they have got or lost the device's vote.
func (s State) announceDevice(members []ID) []State {
	hasNews := func(d *daemon) bool { return d.hasDeviceVote != d.told.hasDeviceVote }
	if !slices.ContainsFunc(members, func(id ID) bool { return hasNews(&s.machine(id).daemon) }) {
		return []State{s}
	}

	r := s.roundOf(members)
	receive := func(rc *receiver, sender int) {
		if hasNews(&r.actors[sender].daemon) {
			rc.receiveInfo(sender)
		}
	}
	return s.afterEach(r, r.playInEveryOrder(receive, func(*receiver) {}))
}

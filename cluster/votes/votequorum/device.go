package votequorum

import "slices"

// This file has corosync-qdevice 3.0. Each node counts the device's votes only if its own corosync-qdevice has got them from
// the arbiter.

// client is corosync-qdevice on one node. A reload does not change its settings.
type client struct {
	runsDevice    bool
	hasDeviceVote bool

	isLMS    bool // otherwise the algorithm is ffsplit
	standing standing

	// With lms and wait_for_all, it keeps its vote without the arbiter, until the node loses quorum or its members change
	// (qdevice_net_algo_lms_disconnected).
	outlastsArbiter bool
}

// SetDevice starts or stops corosync-qdevice on nodes. It starts only where corosync runs with a device.
func (s State) SetDevice(isRunning bool, ids ...ID) []State {
	s = s.clone()
	for _, id := range ids {
		switch m := s.edit(id); {
		case !isRunning:
			m.client = client{}
		case !m.runsDevice && s.canStartDevice(id):
			m.client = m.loaded.newClient()
		}
	}
	return s.regroup(nil, nil)
}

// canStartDevice is qdevice_can_operate, and qdevice_net_algo_ffsplit_init.
func (s State) canStartDevice(id ID) bool {
	m := s.machine(id)
	if m.partition == 0 || m.loaded.conf.Quorum.Device == nil || m.twoNode || m.lastManStanding || m.tieBreaker != "" {
		return false
	}
	return m.loaded.newClient().isLMS || s.hasSingleVotes(id)
}

// hasSingleVotes reports whether the device and each listed member of a node have one vote. Otherwise corosync-qdevice exits if
// it uses ffsplit (check_vqinfo_validity). It also checks the votes that absent nodes had last, which the model forgets.
func (s State) hasSingleVotes(id ID) bool {
	own := s.machine(id)
	for i := range s.machines {
		if m := &s.machines[i]; m.votes != 1 && m.partition == own.partition && own.loaded.Lists(m.id) {
			return false
		}
	}
	return own.deviceVotes == 1
}

// checkClient is hasSingleVotes during a round, after corosync-qdevice has been told of new expected votes.
func (rc *receiver) checkClient() {
	if !rc.runsDevice || rc.isLMS {
		return
	}

	isValid := rc.deviceVotes == 1
	for i, row := range rc.rows {
		isValid = isValid && (row.votes == 1 || !row.isMember || !slices.ContainsFunc(rc.round.actors[i].ids, rc.loaded.Lists))
	}
	if !isValid {
		rc.client = client{}
		rc.recount(false)
	}
}

// announceDevice lets the members of a partition tell each other that they have got or lost the device's vote.
func (s State) announceDevice(members []ID) []State {
	hasNews := func(d *daemon) bool { return d.hasDeviceVote != d.told.hasDeviceVote }
	if !slices.ContainsFunc(members, func(id ID) bool { return hasNews(s.machine(id).daemon) }) {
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

package votequorum

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/quorum"
)

// Report is what corosync's tools say on one node.
type Report struct {
	Status quorum.Status
	File   *File // what corosync has loaded, as far as that is known

	// Cmap returns the value of a key, or "". The model falls back on File for keys that were not read.
	Cmap       func(key string) string
	RunsDevice bool // corosync-qdevice is running, although Status may not show it

	// ReachesArbiter is set if corosync-qdevice is known to be connected. Otherwise a device that votes for nobody,
	// although it could, is taken to have lost the arbiter.
	ReachesArbiter bool
}

// Observe returns the state that nodes report. A member that has not reported is taken to be like one that has.
// Nodes answer at different moments, so their memberships may overlap. A node's own report then counts first.
// The nodes' files are those of the reports; Install gives them others.
func Observe(reports []Report) State {
	var s State
	groups := groupByMembership(reports)
	for _, group := range groups {
		for _, r := range group {
			s.addReported(r, r.Status.NodeID, group[0].Status.NodeID)
		}
	}

	hasReported := s.clone()
	for _, group := range groups {
		r := group[max(0, slices.IndexFunc(group, func(r Report) bool { return r.Status.Quorate }))]
		for _, m := range r.Status.Members {
			if !hasReported.IsRunning(m.NodeID) && !s.IsRunning(m.NodeID) {
				s.addReported(r, m.NodeID, group[0].Status.NodeID)
			}
		}
	}

	lowest := map[ID]ID{} // by the node that stands for the partition so far
	for i := range s.machines {
		m := &s.machines[i]
		lowest[m.partition] = cmp.Or(lowest[m.partition], m.id)
		m.partition = lowest[m.partition]
	}

	s.isArbiterDown = s.missesDeviceVote() && !slices.ContainsFunc(reports, func(r Report) bool { return r.ReachesArbiter })
	return s
}

// missesDeviceVote reports whether no partition has the device's vote, although the arbiter could give it to one.
func (s State) missesDeviceVote() bool {
	ballots := s.ballots(s.Partitions(), func([]ID) bool { return false })
	if len(ballots) == 0 || slices.ContainsFunc(ballots, func(b ballot) bool { return b.hasVote }) {
		return false
	}
	return s.usesLMS(ballots) || len(s.ffsplitWinners(ballots)) > 0
}

// groupByMembership puts the reports together that have the same members.
func groupByMembership(reports []Report) [][]Report {
	var groups [][]Report
	for _, r := range reports {
		i := slices.IndexFunc(groups, func(group []Report) bool { return haveSameMembers(group[0].Status, r.Status) })
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], r)
	}
	return groups
}

// haveSameMembers sorts only if it must, because 384 nodes report 384 members each.
func haveSameMembers(a, b quorum.Status) bool {
	if len(a.Members) != len(b.Members) {
		return false
	}
	for i := range a.Members {
		if a.Members[i].NodeID != b.Members[i].NodeID {
			return slices.Equal(memberIDs(a), memberIDs(b))
		}
	}
	return true
}

func memberIDs(status quorum.Status) []ID {
	ids := make([]ID, len(status.Members))
	for i, m := range status.Members {
		ids[i] = m.NodeID
	}
	slices.Sort(ids)
	return ids
}

// addReported adds a member of the node that has made the report.
func (s *State) addReported(r Report, id, partition ID) {
	status := r.Status
	i := slices.IndexFunc(status.Members, func(m quorum.Member) bool { return m.NodeID == id })
	if i < 0 {
		return
	}

	row := status.Members[i]
	d := daemon{
		rules: r.rules(), votes: row.Votes, expected: status.Expected, needed: status.Quorum, isQuorate: status.Quorate,
		client: r.client(row),
	}
	d.isWaiting = d.waitForAll && !d.isQuorate && r.Cmap("runtime.votequorum.wait_for_all_status") != "0"
	d.told = d.info()
	if !d.isQuorate {
		d.told.expected, d.assumed = 0, status.Highest
	}
	if d.firstTieBreaker != "" {
		r.recallTies(&d)
	}

	*s.entry(id) = machine{id: id, file: r.File, partition: partition, daemon: &d}
}

// client returns the corosync-qdevice of a member.
func (r Report) client(member quorum.Member) client {
	var c client
	isKnownToRun := r.RunsDevice && member.NodeID == r.Status.NodeID
	switch hasDevice := r.File.conf.Quorum.Device != nil; {
	case hasDevice && (isKnownToRun || strings.HasPrefix(member.Qdevice, "A,")):
		c = r.File.newClient()
	case isKnownToRun: // it has outlasted the removal of the device, which it rarely does with ffsplit
		c = client{runsDevice: true, isLMS: true}
	default:
		return client{}
	}

	c.hasDeviceVote = strings.HasPrefix(member.Qdevice, "A,V")
	c.standing = c.topStanding()
	return c
}

func (r Report) rules() rules {
	hasFlag := func(flag string) bool { return slices.Contains(r.Status.Flags, flag) }
	inForce := rules{
		loaded: r.File, twoNode: hasFlag("2Node"), waitForAll: hasFlag("WaitForAll"), lastManStanding: hasFlag("LastManStanding"),
		deviceVotes: r.File.conf.DeviceVotes(),
	}
	inForce.followsTwoNode = !r.File.setsWaitForAll && inForce.waitForAll == inForce.twoNode
	if r.Status.Device != nil {
		inForce.deviceVotes = r.Status.Device.Votes
	}

	isSuspended := r.File.nodeVotes%2 == 1 && !inForce.waitForAll
	switch {
	case hasFlag("AutoTieBreaker"):
		inForce.tieBreaker = cmp.Or(r.Cmap("quorum.auto_tie_breaker_node"), r.File.tieBreaker(), "lowest")
		inForce.firstTieBreaker = inForce.tieBreaker
	case isSuspended:
		inForce.firstTieBreaker = r.File.tieBreaker()
	}
	return inForce
}

// recallTies fills in what auto_tie_breaker remembers. corosync does not show the previous membership, so a node that
// waits for all is taken to win the tie once its wait is canceled, although it may have lost it already.
func (r Report) recallTies(d *daemon) {
	members := memberIDs(r.Status)
	remembered := func(key string, ifQuorate ID) ID {
		if id, err := strconv.ParseUint(r.Cmap("runtime.votequorum."+key), 10, 32); err == nil {
			return ID(id)
		}
		if wasRead := r.Cmap("runtime.votequorum.this_node_id") != ""; wasRead { // so it has never had a majority
			return 0
		}
		if d.isQuorate || r.Status.Total != d.expected/2 { // then nothing shows that it would lose a tie
			return ifQuorate
		}
		return 0
	}

	d.lowest, d.highest = remembered("lowest_node_id", members[0]), remembered("highest_node_id", members[len(members)-1])
	d.before = history{members: len(members), rank: d.rankOf(members)}
	if hasLostTie := !d.isQuorate && !d.isWaiting && r.Status.Total == d.expected/2; hasLostTie {
		d.before.rank = -1
	}
}

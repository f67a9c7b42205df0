package votequorum

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"clusterctl/quorum"
)

// daemon is what votequorum knows on one node. It has no node id, so that nodes in the same situation are equal.
type daemon struct {
	rules

	votes     int
	expected  int
	needed    int // the votes that quorum requires; they fall only when a message allows it
	isQuorate bool
	isWaiting bool // wait_for_all withholds quorum until all expected votes are present

	told    nodeInfo // what it has last told the other members
	assumed int      // the most votes that it takes a member without quorum to expect

	lowest, highest ID // of the members when they last had a majority
	before          history
	hasOpenWindow   bool // the timer of last_man_standing is running

	client

	dip       quorum.Tally // the first moment without quorum since State.Settled
	hasGained bool         // see State.HasGained
}

// rules are the settings in force. A reload changes only some of them.
type rules struct {
	loaded *File

	twoNode         bool
	waitForAll      bool
	followsTwoNode  bool // wait_for_all was not set at the start, so a reload changes it together with two_node
	lastManStanding bool
	tieBreaker      string // "lowest", "highest" or node ids; "": off
	firstTieBreaker string // the one at the start, which a reload can only suspend
	deviceVotes     int
}

// history is what auto_tie_breaker remembers of the previous membership.
type history struct {
	members int
	rank    int // see rankOf
}

// nodeInfo is the message by which a node tells the others its state.
type nodeInfo struct {
	votes, expected      int
	isQuorate, isWaiting bool
	hasDeviceVote        bool
}

func (d *daemon) info() nodeInfo {
	return nodeInfo{d.votes, d.expected, d.isQuorate, d.isWaiting, d.hasDeviceVote}
}

// readAtStart is the part of votequorum_readconfig that only a start runs.
func (d *daemon) readAtStart(f *File) {
	q := f.conf.Quorum
	d.waitForAll, d.isWaiting = q.WaitForAll, q.WaitForAll
	d.followsTwoNode = !f.setsWaitForAll
	d.lastManStanding = q.LastManStanding
	d.firstTieBreaker = f.tieBreaker()
}

// read is votequorum_readconfig. Before 2.4.6 and 3.0.4, wait_for_all applies again after every reload (rearms).
func (d *daemon) read(f *File, id ID, rearms bool) {
	q := f.conf.Quorum
	d.loaded = f

	d.twoNode, d.tieBreaker = q.TwoNode, d.firstTieBreaker
	votes, nodeVotes, expected := f.votes[id], f.nodeVotes, f.expected
	if !f.Lists(id) { // corosync then ignores the nodelist
		if q.ExpectedVotes == 0 { // it keeps its votes, but it has already read two_node
			return
		}
		votes, nodeVotes, expected = 1, 0, q.ExpectedVotes
	}

	d.twoNode = d.twoNode && (q.Device == nil || !d.runsDevice)
	switch {
	case rearms:
		d.isWaiting = d.waitForAll
	case d.followsTwoNode:
		d.waitForAll = d.twoNode
		d.isWaiting = d.isWaiting && d.waitForAll
	}

	d.twoNode = d.twoNode && d.tieBreaker == ""
	if d.tieBreaker != "" && nodeVotes%2 == 1 && !d.waitForAll {
		if d.lastManStanding { // corosync rejects that combination, and keeps its votes
			return
		}
		d.tieBreaker = ""
	}
	d.votes, d.expected, d.deviceVotes = votes, expected, f.conf.DeviceVotes()
}

// count is what a daemon has heard of its members at one moment.
type count struct {
	votes, nodes    int // without the quorum device
	highestExpected int // of the other members
	lowest, highest ID
	membership      []ID // sorted; it includes the members that it has not heard yet
}

// quorumFor is calculate_quorum. It returns the votes that quorum requires, and those that are present.
func (d *daemon) quorumFor(c count, expected int) (needed, total int) {
	total, voters := c.votes, c.nodes
	if d.hasDeviceVote {
		total += d.deviceVotes
		voters++
	}
	return Needed(expected, total, voters, d.twoNode), total
}

// recalculate is recalculate_quorum.
func (d *daemon) recalculate(c count, mayDecrease bool) {
	d.expected = max(d.expected, c.votes+d.deviceVotes) // the device is expected whether or not it votes
	d.decide(c, max(d.expected, c.highestExpected), mayDecrease)
}

// decide is the rest of calculate_quorum, and are_we_quorate.
func (d *daemon) decide(c count, expected int, mayDecrease bool) {
	needed, total := d.quorumFor(c, expected)
	isTwoNode := d.twoNode && needed == 1
	if mayDecrease || isTwoNode || needed > d.needed {
		d.needed = needed
	}

	if d.waitForAll && d.isWaiting && total != d.expected {
		d.isQuorate = false
		return
	}

	d.isQuorate = total >= d.needed
	if d.isQuorate {
		d.lowest, d.highest = c.lowest, c.highest
	}
	d.isQuorate = d.isQuorate || d.winsTie(c, total)
	d.isWaiting = d.waitForAll && !d.isQuorate
}

// winsTie is the part of are_we_quorate for auto_tie_breaker, and check_auto_tie_breaker.
func (d *daemon) winsTie(c count, total int) bool {
	leaversMayHaveQuorum := d.before.members-len(c.membership) >= d.needed
	if d.tieBreaker == "" || total != d.expected/2 || leaversMayHaveQuorum {
		return false
	}

	switch d.tieBreaker {
	case "lowest":
		return slices.Contains(c.membership, d.lowest)
	case "highest":
		return slices.Contains(c.membership, d.highest)
	}
	rank := d.rankOf(c.membership)
	return rank != math.MaxInt && rank <= d.before.rank
}

// rankOf returns the first position in auto_tie_breaker_node that names one of the members, or math.MaxInt.
func (d *daemon) rankOf(members []ID) int {
	for rank, field := range strings.Fields(d.firstTieBreaker) {
		if id, err := strconv.ParseUint(field, 10, 32); err == nil && slices.Contains(members, ID(id)) {
			return rank
		}
	}
	return math.MaxInt
}

// beginMembership is votequorum_sync_init.
func (d *daemon) beginMembership(before, now []ID, hasLostMember bool) {
	keepsTieBreaker := len(now) <= d.needed && d.tieBreaker != "" && slices.Contains(now, d.lowest)
	if d.lastManStanding && (len(now) >= d.needed && hasLostMember || keepsTieBreaker) {
		d.hasOpenWindow = true
	}
	if d.firstTieBreaker != "" {
		d.before = history{members: len(before), rank: d.rankOf(before)}
	}
}

// endWindow is votequorum_last_man_standing_timer_fn. It reports whether the daemon now expects one vote for each member.
func (d *daemon) endWindow(c count) bool {
	isDue := d.hasOpenWindow && d.lastManStanding && d.isQuorate
	d.hasOpenWindow = false
	if isDue {
		d.expected = c.nodes
		d.decide(c, c.nodes, true)
	}
	return isDue
}

func (d *daemon) tally(c count) quorum.Tally {
	_, total := d.quorumFor(c, 0)
	return quorum.Tally{Votes: total, Expected: max(d.expected, c.highestExpected), Quorum: d.needed, Quorate: d.isQuorate}
}

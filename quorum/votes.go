// Package quorum does votequorum's arithmetic and reads what corosync's tools
// say about votes, members and links: corosync-quorumtool, corosync-cfgtool and
// corosync-cmapctl, versions 2.4 to 3.1.
//
// The rules are those of exec/votequorum.c in corosync 3.1.10; the arithmetic is
// the same since 2.4.0. Everything here takes values and returns values.
package quorum

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Needed returns the number of votes that a partition needs to be quorate. expected is the
// number of votes that the cluster expects. The partition has total votes in so many
// voters. The quorum device counts as a voter while it votes. With two_node, up to two
// voters need a single vote.
//
// Source: calculate_quorum in exec/votequorum.c. corosync keeps the result in eight bits,
// so it is wrong there from 510 votes on.
func Needed(expected, total, nodes int, twoNode bool) int {
	if twoNode && nodes <= 2 {
		return 1
	}
	return max((expected+2)/2, (total+2)/2)
}

// Votes is a voting situation: the nodes of a cluster, the rules they vote by,
// and which of them are together now. It is a value: With and Without return
// the situation after a change and leave the receiver as it is. What a reload
// will do is the Tally of the present nodes with the votes and rules of the new
// file.
type Votes struct {
	Nodes []Voter
	// Expected is the number of expected votes in force: corosync's own figure,
	// or quorum.expected_votes. 0 stands for the sum of the votes of all Nodes
	// and of the device, which is what corosync takes from a nodelist.
	Expected int
	// Quorate says whether the present nodes are quorate now. It decides what
	// history decides in votequorum: who may win a tie, and whether
	// wait_for_all still waits.
	Quorate bool
	// TwoNode is quorum.two_node. Corosync ignores it beside AutoTieBreaker.
	TwoNode bool
	// WaitForAll is quorum.wait_for_all; where that is not set, quorum.two_node.
	WaitForAll bool
	// LastManStanding is quorum.last_man_standing.
	LastManStanding bool
	// AutoTieBreaker is empty without quorum.auto_tie_breaker, else the value
	// of quorum.auto_tie_breaker_node: "lowest", "highest", or node ids
	// separated by blanks. Corosync ignores it when the sum of the nodes' votes
	// is odd and WaitForAll is not set.
	AutoTieBreaker string
	// Device is the number of votes of the quorum device, 0 without one.
	Device int

	// previous are the members before the last change; nil: those present.
	previous []uint32
	// reported is the number of votes that corosync says it needs; 0: it is calculated. If it
	// is set, the rules are those in force, and Nodes has only the members.
	reported int
}

// Voter is one node of a Votes.
type Voter struct {
	ID      uint32
	Votes   int
	Present bool // a member of the partition that is looked at
	Device  bool // the quorum device gives this node its votes ("A,V,.." in its row)
}

// Tally is what votequorum makes of a partition: the votes it holds, those
// expected, those needed, and whether it is quorate.
type Tally struct {
	Votes, Expected, Quorum int
	Quorate                 bool
}

// Tally counts the votes of the present nodes. The device is counted when it
// votes on every one of them, since each node counts only its own device.
//
// Source: calculate_quorum, recalculate_quorum and are_we_quorate in
// exec/votequorum.c.
func (v Votes) Tally() Tally {
	t := Tally{Expected: v.effectiveExpected()}
	voters, device := 0, v.Device > 0
	for _, n := range v.Nodes {
		if n.Present {
			voters++
			t.Votes += n.Votes
			device = device && n.Device
		}
	}
	members := voters
	if members > 0 && device {
		voters++
		t.Votes += v.Device
	}
	twoNode := v.TwoNode && v.AutoTieBreaker == ""
	t.Quorum = Needed(t.Expected, t.Votes, voters, twoNode)
	if v.reported > 0 && (!twoNode || voters > 2) { // members that leave do not lower it
		t.Quorum = v.reported
	}

	waiting := v.WaitForAll && !v.Quorate && t.Votes != t.Expected
	if members > 0 && !waiting {
		t.Quorate = t.Votes >= t.Quorum || v.winsTie(t)
	}
	return t
}

// Without returns the situation after the nodes with these ids have left at once. May
// these nodes be stopped? The Tally of the result says whether the others keep quorum.
func (v Votes) Without(ids ...uint32) Votes { return v.withPresence(ids, false) }

// Without returns the votes of a running partition after the members with these ids have left
// at once. It goes by the rules that corosync reports, which may not be those of its file.
// tieBreakerNode is quorum.auto_tie_breaker_node, or empty if that is not set.
func (s Status) Without(tieBreakerNode string, ids ...uint32) Tally {
	v := Votes{
		Expected: s.Expected, Quorate: s.Quorate, Device: s.Total, reported: s.Quorum,
		TwoNode: slices.Contains(s.Flags, "2Node"), WaitForAll: slices.Contains(s.Flags, "WaitForAll"),
	}
	if slices.Contains(s.Flags, "AutoTieBreaker") {
		v.AutoTieBreaker = cmp.Or(tieBreakerNode, "lowest")
	}
	for _, m := range s.Members {
		v.Nodes = append(v.Nodes, Voter{ID: m.NodeID, Votes: m.Votes, Present: true, Device: strings.HasPrefix(m.Qdevice, "A,V")})
		v.Device -= m.Votes // what remains of the total is the device's
	}
	return v.Without(ids...).Tally()
}

// With returns the situation after the nodes with these ids have started and joined. It is
// not for partitions that meet again, each with its own history.
func (v Votes) With(ids ...uint32) Votes { return v.withPresence(ids, true) }

func (v Votes) withPresence(ids []uint32, present bool) Votes {
	// Expected votes that were raised by votes present do not fall again.
	next := v
	next.Expected = v.effectiveExpected()
	next.Quorate = v.Tally().Quorate
	next.previous = v.presentMembers()
	next.Nodes = slices.Clone(v.Nodes)
	for i, n := range next.Nodes {
		if slices.Contains(ids, n.ID) {
			next.Nodes[i].Present = present
		}
	}
	return next
}

// Survives returns how many more single failures the partition survives with quorum. They
// come one after the other, and each is the worst that can happen: a node, or the quorum
// device. Between two failures, last_man_standing has time to act. The result is 0 if the
// partition is not quorate.
func (v Votes) Survives() int {
	for failures := 0; ; failures++ {
		after := v.worstFailure()
		if !after.Tally().Quorate {
			return failures
		}
		v = after.afterWindow()
	}
}

// Room returns how many votes a reload may add to the expected votes while the votes
// present still suffice. The new nodes are not there yet. If each has one vote, Room is
// the number of nodes that can be added at once. The tie breaker and two_node are not
// considered.
func (v Votes) Room() int {
	t := v.Tally()
	return max(0, 2*t.Votes-1-t.Expected)
}

// effectiveExpected returns the expected votes that corosync uses: Expected, or else the
// sum of all votes. It is never less than the votes present. There the votes of the device
// count even if the device does not cast them (recalculate_quorum).
func (v Votes) effectiveExpected() int {
	sum, present := v.Device, v.Device
	for _, n := range v.Nodes {
		sum += n.Votes
		if n.Present {
			present += n.Votes
		}
	}
	if v.Expected == 0 {
		return sum
	}
	return max(v.Expected, present)
}

func (v Votes) presentMembers() []uint32 {
	var ids []uint32
	for _, n := range v.Nodes {
		if n.Present {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// winsTie reports whether auto_tie_breaker makes the partition quorate. Three things are
// needed. The partition has exactly half of the expected votes. Fewer nodes left it at
// once than would be a quorum. The node that breaks the tie is in it.
//
// Source: are_we_quorate and check_auto_tie_breaker. The lowest and the highest id are
// those of the members when the partition was last quorate. A partition that lost quorum
// together with that node could regain it when the node returns. This case is left out.
func (v Votes) winsTie(t Tally) bool {
	if !v.tieBreaker() {
		return false
	}
	now, before := v.presentMembers(), v.previous
	if before == nil {
		before = now
	}
	if t.Votes != t.Expected/2 || len(before)-len(now) >= t.Quorum {
		return false
	}
	switch v.AutoTieBreaker {
	case "lowest":
		return v.Quorate && slices.Contains(now, slices.Min(before))
	case "highest":
		return v.Quorate && slices.Contains(now, slices.Max(before))
	}
	// The first listed node that is here wins, unless one listed before it was
	// here a moment ago and may now be on the other side. This holds after a
	// cold start too, where lowest and highest are not known yet.
	for _, field := range strings.Fields(v.AutoTieBreaker) {
		id, err := strconv.ParseUint(field, 10, 32)
		switch {
		case err != nil:
			return false
		case slices.Contains(now, uint32(id)):
			return true
		case slices.Contains(before, uint32(id)):
			return false
		}
	}
	return false
}

// tieBreaker reports whether auto_tie_breaker is in force (votequorum_readconfig).
func (v Votes) tieBreaker() bool {
	sum := 0
	for _, n := range v.Nodes {
		sum += n.Votes
	}
	return v.AutoTieBreaker != "" && (v.reported > 0 || v.WaitForAll || sum%2 == 0)
}

// worstFailure returns the situation after the worst single failure. That is one that
// costs quorum, or else the one that costs the most votes.
func (v Votes) worstFailure() Votes {
	deviceless := v.withPresence(nil, false)
	for i := range deviceless.Nodes {
		deviceless.Nodes[i].Device = false
	}
	worst := deviceless
	tried := map[Voter]bool{}
	for _, n := range v.Nodes {
		// Which node it is counts for the tie breaker alone; there may be hundreds.
		kind := Voter{Votes: n.Votes, Device: n.Device}
		if !n.Present || v.AutoTieBreaker == "" && tried[kind] {
			continue
		}
		tried[kind] = true
		after := v.Without(n.ID)
		a, w := after.Tally(), worst.Tally()
		if !w.Quorate {
			break
		}
		if !a.Quorate || a.Votes < w.Votes {
			worst = after
		}
	}
	return worst
}

// afterWindow returns the situation when the window of last_man_standing has passed since
// the last change. Then one vote is expected for each member. If a node has more than one
// vote, last_man_standing is off.
//
// Source: votequorum_sync_init and votequorum_last_man_standing_timer_fn.
func (v Votes) afterWindow() Votes {
	heavy := slices.ContainsFunc(v.Nodes, func(n Voter) bool { return n.Present && n.Votes > 1 })
	if !v.LastManStanding || heavy {
		return v
	}
	t, now := v.Tally(), v.presentMembers()
	lowestHere := slices.Contains(now, slices.Min(v.previous))
	if t.Quorate && (len(now) >= t.Quorum || v.tieBreaker() && lowestHere) {
		v.Expected = len(now)
	}
	return v
}

package sim

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/corosyncconf"
)

// auto_tie_breaker and last_man_standing, by the rules of exec/votequorum.c.

// standingWindow is the default of last_man_standing_window.
const standingWindow = 10 * time.Second

func hasID(members []*corosync, id uint32) bool {
	return slices.ContainsFunc(members, func(o *corosync) bool { return o.id == id })
}

// listedIDs returns the node ids in a value of auto_tie_breaker_node.
func listedIDs(value string) []uint32 {
	var ids []uint32
	for _, field := range strings.Fields(value) {
		if id, err := strconv.ParseUint(field, 10, 32); err == nil {
			ids = append(ids, uint32(id))
		}
	}
	return ids
}

// winsTie is the condition in are_we_quorate, and check_auto_tie_breaker.
func (c *corosync) winsTie(total int) bool {
	if c.tieBreaker == "" || total != c.us.expected/2 || c.haveTooManyLeft() {
		return false
	}
	switch c.tieBreaker {
	case "lowest":
		return hasID(c.members, c.lowest)
	case "highest":
		return hasID(c.members, c.highest)
	}
	for _, id := range listedIDs(c.tieBreaker) {
		if hasID(c.members, id) || hasID(c.previous, id) {
			return hasID(c.members, id)
		}
	}
	return false
}

// haveTooManyLeft reports whether the members that left at once could have quorum. votequorum
// counts them as one vote each.
func (c *corosync) haveTooManyLeft() bool { return len(c.previous)-len(c.members) >= c.quorum }

// startWindow starts the timer of last_man_standing before the members become group
// (votequorum_sync_init). When it fires, one vote is expected for each member.
func (c *corosync) startWindow(group []*corosync) {
	hasLeft := slices.ContainsFunc(c.members, func(o *corosync) bool { return !hasID(group, o.id) })
	hasLowest := c.tieBreaker != "" && hasID(group, c.lowest)
	isDue := len(group) >= c.quorum && hasLeft || len(group) <= c.quorum && hasLowest
	if !c.lastManStanding || !isDue {
		return
	}
	c.window++
	window := c.window
	c.m.w.runAfter(standingWindow, func() {
		if c.isAlive() && c.lastManStanding && c.window == window && c.quorate {
			c.expectAll(len(c.members))
		}
	})
}

// quorumFlags returns the flags of the voting rules, as corosync-quorumtool prints them.
func (c *corosync) quorumFlags() []string {
	var flags []string
	for _, flag := range []struct {
		name  string
		isSet bool
	}{
		{"2Node", c.twoNode}, {"WaitForAll", c.waitForAll}, {"LastManStanding", c.lastManStanding}, {"AutoTieBreaker", c.tieBreaker != ""},
	} {
		if flag.isSet {
			flags = append(flags, flag.name)
		}
	}
	return flags
}

func (c *config) hasOddVotes() bool {
	votes := 0
	for _, n := range c.Nodes {
		votes += n.Votes
	}
	return votes%2 == 1
}

// tieWinner returns the name of the node whose half wins every tie, or "". With
// last_man_standing the file does not say how many votes are a tie.
func (c *config) tieWinner() string {
	if !c.Quorum.AutoTieBreaker || c.Quorum.LastManStanding || len(c.Nodes) == 0 {
		return ""
	}
	byID := func(a, b corosyncconf.Node) int { return cmp.Compare(a.ID, b.ID) }
	switch value := c.Quorum.AutoTieBreakerNode; value {
	case "", "lowest":
		return slices.MinFunc(c.Nodes, byID).Name
	case "highest":
		return slices.MaxFunc(c.Nodes, byID).Name
	default:
		for _, n := range c.Nodes {
			if slices.Index(listedIDs(value), n.ID) == 0 {
				return n.Name
			}
		}
	}
	return ""
}

package events

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/internal/diagnose/logfile"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// corosync logs node ids, and syslog host names. Without a corosync.conf, the logs have to show which belong together.

// idClues is what the log of one host says about its own id.
type idClues struct {
	log      *nodeLog
	score    map[string]int // by id; the highest is the most likely
	lists    int            // how many lists of members it has logged. It is in each of them
	lowestID int            // a ring is named after its lowest member
	proven   []string       // the ids with which it was alone and then met others. It may have been added again with a new one
	events   timeline
	id       string // "": it is not known yet
}

// identifyNodes names the logs after their nodes, and returns the names of all ids that are known. It also returns what was guessed.
func identifyNodes(logs []*nodeLog, listed []corosyncconf.Node) (nodeNames, []string) {
	names, ids := nodeNames{}, map[string]bool{}
	var open []*idClues
	for _, n := range listed {
		if n.ID != 0 {
			names[strconv.FormatUint(uint64(n.ID), 10)] = printable(n.Label())
		}
	}
	for _, l := range logs {
		c := cluesOf(l, parse(l.node, l.lines, nil), ids)
		open = append(open, c)
		learnNames(c.events, l.node, names)
	}
	for _, c := range open {
		for _, id := range c.proven {
			names[id] = cmp.Or(names[id], names.ofHost(c.log.node))
		}
	}
	all, taken := slices.Clone(open), map[string]bool{}
	open = slices.DeleteFunc(open, func(c *idClues) bool {
		for _, id := range slices.Sorted(maps.Keys(names)) {
			if !taken[id] && node.SameHost(names[id], c.log.node) {
				c.log.node, c.id, taken[id] = names[id], id, true
			}
		}
		return c.id != ""
	})
	var guesses, undecided, notes []string
	for len(open) > 0 {
		best := map[*idClues][]string{}
		for _, c := range open {
			best[c] = c.likelyIDs(ids, taken, names)
		}
		next := slices.MinFunc(open, func(a, b *idClues) int { return cmp.Compare(len(best[a]), len(best[b])) })
		if len(best[next]) > 1 {
			if c, id := byLostLinks(open, all, best); c != nil {
				next, best[c] = c, []string{id}
			}
		}
		open = slices.DeleteFunc(open, func(c *idClues) bool { return c == next })
		if len(best[next]) == 0 {
			continue
		}
		byNumber := slices.Index(best[next], trailingNumber(next.log.node))
		if byNumber < 0 && !areInterchangeable(best[next], all) {
			undecided = append(undecided, next.log.node)
			continue
		}
		id := best[next][max(byNumber, 0)]
		if len(best[next]) > 1 || names[id] != "" {
			guesses = append(guesses, fmt.Sprintf("%s is assumed to be node %s", next.log.node, id))
		}
		if next.log.node == logfile.UnnamedHost && len(best[next]) == 1 {
			next.log.node = cmp.Or(names[id], logfile.UnnamedHost)
		}
		names[id], next.id, taken[id] = next.log.node, id, true
	}
	if len(guesses) > 0 {
		notes = append(notes, problem.AndList(guesses)+". The log files do not confirm this.")
	}
	if len(undecided) > 0 {
		notes = append(notes, fmt.Sprintf("The log files do not show the node id of %s, so a node may appear under both its name and its id. "+
			"Provide corosync.conf to avoid this.", problem.AndList(undecided)))
	}
	return names, notes
}

// byLostLinks returns a host and its id, if the other end of a link shows it: node 3 loses host 1 while zeus loses host 3.
// Otherwise it returns nil. best has the likely ids of the open hosts.
func byLostLinks(open, all []*idClues, best map[*idClues][]string) (*idClues, string) {
	fitting, claims := map[*idClues][]string{}, map[string]int{}
	for _, c := range open {
		fitting[c] = slices.DeleteFunc(c.idsAtOtherEnds(all), func(id string) bool { return !slices.Contains(best[c], id) })
		for _, id := range fitting[c] {
			claims[id]++
		}
	}
	for _, c := range open {
		if len(fitting[c]) == 1 && claims[fitting[c][0]] == 1 {
			return c, fitting[c][0]
		}
	}
	return nil, ""
}

// idsAtOtherEnds returns the ids to which known nodes lost a link, while the host lost its link to those nodes.
func (c *idClues) idsAtOtherEnds(all []*idClues) []string {
	const maxExamined, bothEndsNotice = 16, 5 * time.Second
	var ids []string
	for _, peer := range all {
		downs := c.events.find(anyone, kindLinkDown, idPrefix+peer.id, never, never)
		for _, down := range downs[:min(len(downs), maxExamined)] {
			for _, back := range peer.events.own(anyone, kindLinkDown, down.Time.Add(-bothEndsNotice), down.Time.Add(bothEndsNotice)) {
				if *back.Link == *down.Link {
					ids = append(ids, strings.TrimPrefix(back.Peer, idPrefix))
				}
			}
		}
	}
	return lists.SortedSet(ids)
}

// areInterchangeable reports whether no log shows more trouble with one of the ids than with another. Then a guess
// among them blames nobody.
func areInterchangeable(ids []string, all []*idClues) bool {
	for _, c := range all {
		for _, kind := range []Kind{kindLeft, kindLost, kindSyncLeft, kindLeaving, kindLinkDown, kindMTU, kindUnreachable, kindReload} {
			count := func(id string) int { return len(c.events.find(anyone, kind, idPrefix+id, never, never)) }
			if slices.ContainsFunc(ids[1:], func(id string) bool { return count(id) != count(ids[0]) }) {
				return false
			}
		}
	}
	return true
}

// cluesOf reads the events of a host, whose peers are still called "node 2". It adds the ids that occur to ids.
func cluesOf(l *nodeLog, entries []*entry, ids map[string]bool) *idClues {
	const sure, unlikely = 100, -10
	c := &idClues{log: l, score: map[string]int{}, events: newTimeline(entries)}
	isStarting, alone := false, ""
	for _, e := range entries {
		lowest, _, _ := strings.Cut(e.ring, ".")
		if n, err := strconv.Atoi(lowest); err == nil && !strings.Contains(e.ring, ":") {
			c.lowestID = max(c.lowestID, n)
		}
		id, hasID := strings.CutPrefix(e.Peer, idPrefix)
		switch {
		case e.Kind == kindStart:
			isStarting, alone = true, ""
		case e.Kind == kindMembers:
			if c.lists++; e.count == 1 {
				alone = strings.TrimSpace(e.idList)
			} else if slices.Contains(e.ids(), alone) && !slices.Contains(c.proven, alone) {
				c.proven = append(c.proven, alone)
			}
			for _, member := range e.ids() {
				ids[member] = true
				c.score[member]++
			}
		case !hasID, e.Kind == kindNoLinks, e.Kind == kindBestLink: // knet also logs these of the node itself
		case e.Kind == kindJoined && isStarting && len(e.ids()) == 1: // the first membership has only the node itself
			c.score[id] += sure
			ids[id], isStarting = true, false
		case e.Kind == kindJoined && len(e.ids()) == 1 && id == lowest, strings.Contains(e.Message, textResetMTU),
			e.Kind == kindLeaving, e.Kind == kindReload: // these also name the node itself
			ids[id] = true
		default:
			c.score[id] += unlikely
			ids[id], isStarting = true, isStarting && e.Kind != kindJoined
		}
	}
	return c
}

// likelyIDs returns the ids that fit the host best, the lowest first. An id that has another name needs a clue in its favour.
func (c *idClues) likelyIDs(ids, taken map[string]bool, names nodeNames) []string {
	var best []string
	for id := range ids {
		number, _ := strconv.Atoi(id)
		score := c.score[id]
		switch {
		case taken[id] || number < c.lowestID || score < (c.lists+1)/2 || names[id] != "" && score == 0:
		case len(best) == 0 || score > c.score[best[0]]:
			best = []string{id}
		case score == c.score[best[0]]:
			best = append(best, id)
		}
	}
	if unnamed := lists.Filter(best, func(id string) bool { return names[id] == "" }); len(unnamed) > 0 {
		best = unnamed
	}
	slices.SortFunc(best, compareIDs)
	return best
}

// trailingNumber returns the 2 of pve02.example.com.
func trailingNumber(host string) string {
	label, _, _ := strings.Cut(host, ".")
	return strings.TrimLeft(label[len(strings.TrimRight(label, "0123456789")):], "0")
}

// learnNames adds the names that a cluster manager has logged: with their ids, or just after corosync dropped a single node.
func learnNames(t timeline, host string, names nodeNames) {
	for _, e := range t.own(host, anyone, never, never) {
		if e.Kind != kindPeerLost && e.Kind != kindPeerMember && e.Kind != kindFenceRequest {
			continue
		}
		id := e.peerID()
		if id == "" && e.Kind != kindPeerMember && !slices.Contains(slices.Collect(maps.Values(names)), e.Peer) {
			id = onlyMissingID(t, e)
		}
		if id != "" && names[id] == "" && e.Peer != names.ofID(id) && len(names) < logfile.MaxHosts {
			names[id] = e.Peer
		}
	}
}

// onlyMissingID returns the id of the only node that corosync has lost at about the time of an event, or "".
func onlyMissingID(t timeline, e *entry) string {
	for _, kind := range []Kind{kindLeft, kindLost, kindSyncLeft, kindLinkDown} {
		missing := t.own(e.Node, kind, e.Time.Add(-noticeTime), e.Time.Add(2*slack))
		if slices.ContainsFunc(missing, func(o *entry) bool { return o.Peer != missing[0].Peer }) {
			break
		} else if len(missing) > 0 {
			return strings.TrimPrefix(missing[0].Peer, idPrefix)
		}
	}
	return ""
}

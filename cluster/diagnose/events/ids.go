package events

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/diagnose/logfile"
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

	rating    int      // of the free ids that fit the host best
	choices   int      // how many have that rating
	otherEnds []string // see noteLostLinks
}

// idSearch gives ids to hosts, one host at a time. Each step changes only what depends on the id that was taken.
type idSearch struct {
	names nodeNames
	ids   []string // all that occur, the lowest first
	taken map[string]bool
	open  []*idClues
}

// identifyNodes names the logs after their nodes, and returns the names of all ids that are known. It also returns what was guessed.
func identifyNodes(logs []*nodeLog, listed []corosyncconf.Node) (nodeNames, []string) {
	names, isNamed, ids := nodeNames{}, map[string]bool{}, map[string]bool{}
	var all []*idClues
	for _, n := range listed {
		if n.ID != 0 {
			name := printable(n.Label())
			names[strconv.FormatUint(uint64(n.ID), 10)], isNamed[name] = name, true
		}
	}
	ps := newParser(nil)
	for _, l := range logs {
		c := cluesOf(l, ps.parse(l.node, l.lines), ids)
		all = append(all, c)
		learnNames(c.events, l.node, names, isNamed)
	}
	for _, c := range all {
		for _, id := range c.proven {
			if names[id] == "" {
				names[id] = names.ofHost(c.log.node)
			}
		}
	}
	s, troubles := newIDSearch(all, names, ids), troublesByID(all)
	var guesses, undecided, notes []string
	for len(s.open) > 0 {
		next, best := s.takeNextHost()
		if len(best) == 0 {
			continue
		}
		// If no log shows more trouble with one of the ids than with another, a guess among them blames nobody.
		isDifferent := func(id string) bool { return !slices.Equal(troubles[id], troubles[best[0]]) }
		byNumber := slices.Index(best, trailingNumber(next.log.node))
		if byNumber < 0 && slices.ContainsFunc(best, isDifferent) {
			undecided = append(undecided, next.log.node)
			continue
		}
		id := best[max(byNumber, 0)]
		if len(best) > 1 || names[id] != "" {
			guesses = append(guesses, fmt.Sprintf("%s is assumed to be node %s", next.log.node, id))
		}
		if next.log.node == logfile.UnnamedHost && len(best) == 1 {
			next.log.node = cmp.Or(names[id], logfile.UnnamedHost)
		}
		s.assign(next, id)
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

// newIDSearch begins with the hosts whose name already has an id.
func newIDSearch(all []*idClues, names nodeNames, ids map[string]bool) *idSearch {
	s := &idSearch{names: names, ids: slices.SortedFunc(maps.Keys(ids), compareIDs), taken: map[string]bool{}}
	named := slices.Sorted(maps.Keys(names))
	for _, c := range all {
		for _, id := range named {
			if !s.taken[id] && node.SameHost(names[id], c.log.node) {
				c.log.node, c.id, s.taken[id] = names[id], id, true
			}
		}
	}
	s.open = lists.Filter(all, func(c *idClues) bool { return c.id == "" })
	for _, c := range all {
		if c.id == "" {
			s.rank(c)
		} else {
			s.noteLostLinks(c)
		}
	}
	return s
}

// rate returns how well an id fits a host, or 0 if it does not. An id that has another name needs a clue in its favour.
func (s *idSearch) rate(c *idClues, id string) int {
	number, _ := strconv.Atoi(id)
	switch score := c.score[id]; {
	case s.taken[id] || number < c.lowestID || score < (c.lists+1)/2:
		return 0
	case s.names[id] == "":
		return 2*score + 1
	default:
		return 2 * score
	}
}

// rank finds out how well the best ids fit a host, and how many they are.
func (s *idSearch) rank(c *idClues) {
	c.rating, c.choices = 0, 0
	for _, id := range s.ids {
		if rating := s.rate(c, id); rating > c.rating {
			c.rating, c.choices = rating, 1
		} else if rating > 0 && rating == c.rating {
			c.choices++
		}
	}
}

func (s *idSearch) isLikely(c *idClues, id string) bool {
	return c.rating > 0 && s.rate(c, id) == c.rating
}

// takeNextHost removes the open host that has the fewest likely ids. It returns that host and those ids, the lowest first.
func (s *idSearch) takeNextHost() (next *idClues, best []string) {
	next = slices.MinFunc(s.open, func(a, b *idClues) int { return cmp.Compare(a.choices, b.choices) })
	if next.choices > 1 {
		if c, id := s.byLostLinks(); c != nil {
			next, best = c, []string{id}
		}
	}
	if best == nil {
		best = lists.Filter(s.ids, func(id string) bool { return s.isLikely(next, id) })
	}
	s.open = slices.DeleteFunc(s.open, func(c *idClues) bool { return c == next })
	return next, best
}

// assign gives an id to a host that is no longer open.
func (s *idSearch) assign(host *idClues, id string) {
	for _, c := range s.open {
		if s.isLikely(c, id) {
			c.choices--
		}
	}
	s.names[id], host.id, s.taken[id] = host.log.node, id, true
	for _, c := range s.open {
		if c.choices == 0 && c.rating > 0 {
			s.rank(c)
		}
	}
	s.noteLostLinks(host)
}

// noteLostLinks gives each open host the ids to which a known node lost a link, while the host lost its link to that node.
func (s *idSearch) noteLostLinks(known *idClues) {
	const maxExamined, bothEndsNotice = 16, 5 * time.Second
	peer := idPrefix + known.id
	for _, c := range s.open {
		downs := c.events.find(anyone, kindLinkDown, peer, never, never)
		for _, down := range downs[:min(len(downs), maxExamined)] {
			backs := known.events.own(anyone, kindLinkDown, down.Time.Add(-bothEndsNotice), down.Time.Add(bothEndsNotice))
			if len(backs) > maxExamined { // so many failures point to no single node
				continue
			}
			for _, back := range backs {
				if id, hasID := strings.CutPrefix(back.Peer, idPrefix); hasID && *back.Link == *down.Link {
					c.otherEnds = lists.AppendNew(c.otherEnds, id)
				}
			}
		}
	}
}

// byLostLinks returns a host and its id, if the other end of a link shows it: node 3 loses host 1 while zeus loses host 3.
// Otherwise it returns nil.
func (s *idSearch) byLostLinks() (*idClues, string) {
	claims := map[string]int{}
	for _, c := range s.open {
		for _, id := range c.otherEnds {
			if s.isLikely(c, id) {
				claims[id]++
			}
		}
	}
	for _, c := range s.open {
		fitting := lists.Filter(c.otherEnds, func(id string) bool { return s.isLikely(c, id) })
		if len(fitting) == 1 && claims[fitting[0]] == 1 {
			return c, fitting[0]
		}
	}
	return nil, ""
}

// mention is a line in which a host has logged trouble with another node.
type mention struct {
	host *idClues
	kind Kind
}

// troublesByID returns the mentions of each id, always in the same order.
func troublesByID(all []*idClues) map[string][]mention {
	troubles := map[string][]mention{}
	for _, c := range all {
		for _, kind := range []Kind{kindLeft, kindLost, kindSyncLeft, kindLeaving, kindLinkDown, kindMTU, kindUnreachable, kindReload} {
			for _, e := range c.events.all(kind) {
				if id, hasID := strings.CutPrefix(e.Peer, idPrefix); hasID {
					troubles[id] = append(troubles[id], mention{c, kind})
				}
			}
		}
	}
	return troubles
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
				alone = strings.Join(e.ids, " ")
			} else if slices.Contains(e.ids, alone) && !slices.Contains(c.proven, alone) {
				c.proven = append(c.proven, alone)
			}
			for _, member := range e.ids {
				ids[member] = true
				c.score[member]++
			}
		case !hasID, e.Kind == kindNoLinks, e.Kind == kindBestLink: // knet also logs these of the node itself
		case e.Kind == kindLeaving, e.Kind == kindReload: // every member logs these
		case e.Kind == kindJoined && isStarting && len(e.ids) == 1: // the first membership has only the node itself
			c.score[id] += sure
			ids[id], isStarting = true, false
		case e.Kind == kindJoined && len(e.ids) == 1 && id == lowest, e.Kind == kindLinkUp && strings.Contains(e.Message, textResetMTU):
			ids[id] = true // these also name the node itself
		default:
			c.score[id] += unlikely
			ids[id], isStarting = true, isStarting && e.Kind != kindJoined
		}
	}
	return c
}

// trailingNumber returns the 2 of pve02.example.com.
func trailingNumber(host string) string {
	label, _, _ := strings.Cut(host, ".")
	return strings.TrimLeft(label[len(strings.TrimRight(label, "0123456789")):], "0")
}

// learnNames adds the names that a cluster manager has logged: with their ids, or just after corosync dropped a single node.
// isNamed has the values of names.
func learnNames(t timeline, host string, names nodeNames, isNamed map[string]bool) {
	for _, e := range t.own(host, anyone, never, never) {
		if e.Kind != kindPeerLost && e.Kind != kindPeerMember && e.Kind != kindFenceRequest {
			continue
		}
		id := e.peerID()
		if id == "" && e.Kind != kindPeerMember && !isNamed[e.Peer] {
			id = onlyMissingID(t, e)
		}
		if id != "" && names[id] == "" && e.Peer != names.ofID(id) && len(names) < logfile.MaxHosts {
			names[id], isNamed[e.Peer] = e.Peer, true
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

//go:build linux && node

package site

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// QuorumWatch knows when each node had quorum, and with whom. It reads that from the nodes' journals, where corosync logs
// every change, however brief. All nodes share one clock.
type QuorumWatch struct {
	Site      *Site
	Since     time.Time
	PowerCuts []QuorumChange
	byHand    []Period // in these, the test itself may cause a second quorum

	mayLackQuorum bool // corosync does not start by itself on the nodes, so one may never have had quorum
}

// Period is a span of time.
type Period struct{ from, to time.Time }

func (p Period) has(t time.Time) bool { return !t.Before(p.from) && !t.After(p.to) }

// QuorumChange is the state of a node from a moment on.
type QuorumChange struct {
	At      time.Time
	Node    string
	Members []string // the ids in its partition; nil if it has no quorum
}

// SecondQuorum is a period in which two nodes had quorum, in partitions without a common member.
type SecondQuorum struct {
	Period
	a, b QuorumChange
}

func (q SecondQuorum) String() string {
	return fmt.Sprintf("%s had quorum with the members %v, and %s with %v, for %s from %s", q.a.Node, q.a.Members, q.b.Node, q.b.Members,
		q.to.Sub(q.from).Round(time.Millisecond), q.from.Format(time.StampMicro))
}

// WatchQuorum begins to watch all nodes.
func (s *Site) WatchQuorum() *QuorumWatch {
	return &QuorumWatch{Site: s, Since: time.Now()}
}

// Allowing runs work that may cause a second quorum. That quorum may outlast the work.
func (w *QuorumWatch) Allowing(work func()) {
	from := time.Now()
	defer func() { w.byHand = append(w.byHand, Period{from, time.Now()}) }()
	work()
}

// Check fails the test for each second quorum that began outside of Allowing. It returns the other ones.
func (w *QuorumWatch) Check() (allowed []SecondQuorum) {
	w.Site.T.Helper()
	for _, q := range w.SecondQuorums() {
		if slices.ContainsFunc(w.byHand, func(p Period) bool { return p.has(q.from) }) {
			allowed = append(allowed, q)
		} else {
			w.Site.T.Errorf("a second quorum: %s", q)
		}
	}
	return allowed
}

// SecondQuorums returns those that began during the watch, one for each pair of nodes. A node that has not yet noticed
// a split still lists the other side, and does not count: it delivers no messages.
func (w *QuorumWatch) SecondQuorums() []SecondQuorum {
	changes := slices.Clone(w.PowerCuts)
	for _, node := range w.Site.Names() {
		changes = append(changes, w.ChangesOn(node)...)
	}
	slices.SortStableFunc(changes, func(a, b QuorumChange) int { return a.At.Compare(b.At) })

	var all []SecondQuorum
	latest := map[string]QuorumChange{}
	lasting := map[[2]string]int{} // indexes into all
	for _, c := range changes {
		latest[c.Node] = c
		for _, name := range slices.Sorted(maps.Keys(latest)) {
			other, pair := latest[name], [2]string{min(name, c.Node), max(name, c.Node)}
			isShared := func(id string) bool { return slices.Contains(other.Members, id) }
			areRivals := c.Members != nil && other.Members != nil && !slices.ContainsFunc(c.Members, isShared)

			switch i, wereRivals := lasting[pair]; {
			case areRivals && !wereRivals:
				lasting[pair] = len(all)
				all = append(all, SecondQuorum{Period{c.At, time.Now()}, c, other})
			case wereRivals && !areRivals:
				all[i].to = c.At
				delete(lasting, pair)
			}
		}
	}
	return slices.DeleteFunc(all, func(q SecondQuorum) bool { return q.from.Before(w.Since) })
}

// corosync logs whether it has quorum whenever that changes, and then its members (exec/vsf_quorum.c).
var (
	logsQuorum  = regexp.MustCompile(`\[QUORUM\] This node is within the (non-)?primary component`)
	logsMembers = regexp.MustCompile(`\[QUORUM\] Members\[\d+\]:(.*)`)
	logsEnd     = regexp.MustCompile(`Unloading all Corosync service engines|corosync\.service: Main process exited|Corosync Cluster Engine .*starting up`)
)

// ChangesOn returns the changes in the journal of a node, of all its boots.
func (w *QuorumWatch) ChangesOn(node string) []QuorumChange {
	t := w.Site.T
	t.Helper()
	journal, err := w.Site.Node(node).Journal(t.Context())
	w.Site.Try(err)

	var changes []QuorumChange
	isQuorate := false
	for line := range strings.Lines(journal) {
		var members []string
		quorum, list := logsQuorum.FindStringSubmatch(line), logsMembers.FindStringSubmatch(line)
		switch {
		case quorum != nil:
			isQuorate = quorum[1] == ""
			continue
		case logsEnd.MatchString(line):
			isQuorate = false
		case list == nil:
			continue
		case isQuorate && strings.TrimSpace(list[1]) == "": // it has quorum before its first membership
			members = []string{node}
		case isQuorate:
			members = strings.Fields(list[1])
		}

		at, err := time.ParseInLocation(time.StampMicro, line[:len(time.StampMicro)], time.UTC)
		w.Site.Try(err)
		changes = append(changes, QuorumChange{at.AddDate(w.Since.UTC().Year(), 0, 0), node, members})
	}

	// Each node starts with Debian's corosync.conf, and has quorum by itself.
	if !w.mayLackQuorum && !slices.ContainsFunc(changes, func(c QuorumChange) bool { return c.Members != nil }) {
		t.Fatalf("%s: the journal has no quorum at all:\n%s", node, journal)
	}
	return changes
}

//go:build linux && node

package test

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// quorumWatch knows when each node had quorum, and with whom. It reads that from the nodes' journals, where corosync logs
// every change, however brief. All nodes share one clock.
type quorumWatch struct {
	s         *site
	since     time.Time
	powerCuts []quorumChange
	byHand    []period // in these, the test itself may cause a second quorum

	mayLackQuorum bool // corosync does not start by itself on the nodes, so one may never have had quorum
}

type period struct{ from, to time.Time }

func (p period) has(t time.Time) bool { return !t.Before(p.from) && !t.After(p.to) }

// quorumChange is the state of a node from a moment on.
type quorumChange struct {
	at      time.Time
	node    string
	members []string // the ids in its partition; nil if it has no quorum
}

// secondQuorum is a period in which two nodes had quorum, in partitions without a common member.
type secondQuorum struct {
	period
	a, b quorumChange
}

func (q secondQuorum) String() string {
	return fmt.Sprintf("%s had quorum with the members %v, and %s with %v, for %s from %s", q.a.node, q.a.members, q.b.node, q.b.members,
		q.to.Sub(q.from).Round(time.Millisecond), q.from.Format(time.StampMicro))
}

// watchQuorum begins to watch all nodes.
func (s *site) watchQuorum() *quorumWatch {
	return &quorumWatch{s: s, since: time.Now()}
}

// allowing runs work that may cause a second quorum. That quorum may outlast the work.
func (w *quorumWatch) allowing(work func()) {
	from := time.Now()
	defer func() { w.byHand = append(w.byHand, period{from, time.Now()}) }()
	work()
}

// cutPower cuts the power of a node, which corosync cannot log.
func (w *quorumWatch) cutPower(node string) {
	w.s.try(w.s.Node(node).Kill(w.s.t.Context()))
	w.powerCuts = append(w.powerCuts, quorumChange{at: time.Now(), node: node})
}

// check fails the test for each second quorum that began outside of allowing. It returns the other ones.
func (w *quorumWatch) check() (allowed []secondQuorum) {
	w.s.t.Helper()
	for _, q := range w.secondQuorums() {
		if slices.ContainsFunc(w.byHand, func(p period) bool { return p.has(q.from) }) {
			allowed = append(allowed, q)
		} else {
			w.s.t.Errorf("a second quorum: %s", q)
		}
	}
	return allowed
}

// checkN1KeptQuorum fails the test if n1 was without quorum at any moment of the watch.
func (w *quorumWatch) checkN1KeptQuorum() {
	w.s.t.Helper()
	changes := w.changesOn("n1")
	for i, c := range changes {
		isOver := i+1 < len(changes) && changes[i+1].at.Before(w.since)
		if !isOver && c.members == nil {
			w.s.t.Errorf("n1 had no quorum from %s", c.at.Format(time.StampMicro))
		}
	}
}

// secondQuorums returns those that began during the watch, one for each pair of nodes. A node that has not yet noticed
// a split still lists the other side, and does not count: it delivers no messages.
func (w *quorumWatch) secondQuorums() []secondQuorum {
	changes := slices.Clone(w.powerCuts)
	for _, node := range w.s.names() {
		changes = append(changes, w.changesOn(node)...)
	}
	slices.SortStableFunc(changes, func(a, b quorumChange) int { return a.at.Compare(b.at) })

	var all []secondQuorum
	latest := map[string]quorumChange{}
	lasting := map[[2]string]int{} // indexes into all
	for _, c := range changes {
		latest[c.node] = c
		for _, name := range slices.Sorted(maps.Keys(latest)) {
			other, pair := latest[name], [2]string{min(name, c.node), max(name, c.node)}
			isShared := func(id string) bool { return slices.Contains(other.members, id) }
			areRivals := c.members != nil && other.members != nil && !slices.ContainsFunc(c.members, isShared)

			switch i, wereRivals := lasting[pair]; {
			case areRivals && !wereRivals:
				lasting[pair] = len(all)
				all = append(all, secondQuorum{period{c.at, time.Now()}, c, other})
			case wereRivals && !areRivals:
				all[i].to = c.at
				delete(lasting, pair)
			}
		}
	}
	return slices.DeleteFunc(all, func(q secondQuorum) bool { return q.from.Before(w.since) })
}

// corosync logs whether it has quorum whenever that changes, and then its members (exec/vsf_quorum.c).
var (
	logsQuorum  = regexp.MustCompile(`\[QUORUM\] This node is within the (non-)?primary component`)
	logsMembers = regexp.MustCompile(`\[QUORUM\] Members\[\d+\]:(.*)`)
	logsEnd     = regexp.MustCompile(`Unloading all Corosync service engines|corosync\.service: Main process exited|Corosync Cluster Engine .*starting up`)
)

// changesOn returns the changes in the journal of a node, of all its boots.
func (w *quorumWatch) changesOn(node string) []quorumChange {
	t := w.s.t
	t.Helper()
	journal, err := w.s.Node(node).Journal(t.Context())
	w.s.try(err)

	var changes []quorumChange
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
		w.s.try(err)
		changes = append(changes, quorumChange{at.AddDate(w.since.UTC().Year(), 0, 0), node, members})
	}

	// Each node starts with Debian's corosync.conf, and has quorum by itself.
	if !w.mayLackQuorum && !slices.ContainsFunc(changes, func(c quorumChange) bool { return c.members != nil }) {
		t.Fatalf("%s: the journal has no quorum at all:\n%s", node, journal)
	}
	return changes
}

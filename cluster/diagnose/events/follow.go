package events

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/diagnose/logfile"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

const (
	overlap       = time.Minute // is read again each time, since lines reach the journal late
	followTimeout = 15 * time.Second
)

// Follower reads the logs repeatedly, and reports what is new.
type Follower struct {
	spec     Spec
	logs     map[string]*nodeLog  // all that was read, by node
	readTo   map[string]time.Time // by node
	reported map[string]bool      // the keys of what was known after the last call
}

// NewFollower returns a Follower that begins at s.Since. It ignores s.Until.
func NewFollower(s Spec) *Follower {
	s.Until = never
	return &Follower{spec: s.withDefaults(time.Now()), logs: map[string]*nodeLog{}, readTo: map[string]time.Time{}}
}

// Next reads what the connected nodes of v have logged since the last call, and returns what is new. The first call
// fails as Read does. An incident is reported once its cause is clear, a few seconds after it began. It is reported
// again when it has ended or more is known.
func (f *Follower) Next(ctx context.Context, v *view.View, nodes map[string]node.Node) (*History, error) {
	now := time.Now().Round(0)
	logs := fetchAll(v, func(n *view.Node) *nodeLog { return f.fetch(ctx, v, n, nodes[n.Name], now) })
	if err := checkLogs(ctx, logs); err != nil && (f.reported == nil || ctx.Err() != nil) {
		return nil, err
	}
	for _, l := range logs {
		if f.logs[l.node] = l; l.err == nil {
			f.readTo[l.node] = now
		}
	}
	c := newCluster(v, logs, now)
	if f.reported == nil {
		var err error
		if f.spec.Nodes, err = c.resolve(v, f.spec.Nodes); err != nil {
			return nil, err
		}
	}
	return f.news(c, logs), nil
}

// fetch returns the log of a node with its new lines.
func (f *Follower) fetch(ctx context.Context, v *view.View, n *view.Node, conn node.Node, now time.Time) *nodeLog {
	old, readTo := f.logs[n.Name], f.readTo[n.Name]
	if readTo.IsZero() {
		return newQuery(v, Span{f.spec.Since.Add(-margin), now}, readTimeout).fetch(ctx, n, conn, skewOf(n))
	}
	ctx, cancel := context.WithTimeout(ctx, followTimeout)
	defer cancel()
	skew := skewOf(n)
	if n.Facts == nil || (skew-old.skew).Abs() < 2*time.Second { // the same line must get the same time again
		skew = old.skew
	}
	q := newQuery(v, Span{readTo.Add(-overlap), now}, followTimeout)
	l := q.fetch(ctx, n, conn, skew)
	l.continueFrom(old, readTo, q.limit)
	return l
}

// continueFrom puts the log that was read until readTo before l.
func (l *nodeLog) continueFrom(old *nodeLog, readTo time.Time, limit int) {
	// What was read again replaces the old lines. So do those of an operation, since it may have gone on.
	isFresh := map[line]bool{}
	for _, x := range l.lines {
		isFresh[identityOf(x)] = true
	}
	lines := append(lists.Filter(old.lines, func(x line) bool { return !isFresh[identityOf(x)] }), l.lines...)
	logfile.Sort(lines)
	l.lines = lines[max(len(lines)-limit, 0):]
	gaps := lists.Filter(old.gaps, func(g Gap) bool { return g.From.Before(readTo) })
	for _, g := range l.gaps {
		if g.From = readTo; g.To.After(readTo) {
			gaps = append(gaps, g)
		}
	}
	l.gaps = gaps[max(len(gaps)-limit, 0):]
	maps.Copy(l.names, old.names)
}

// identityOf returns what is equal if a line is read twice. Of a line of parseOperation, that is only the id.
func identityOf(l line) line {
	if rest, isOperation := strings.CutPrefix(l.Text, operationPrefix); isOperation && l.Program == logfile.OwnProgram {
		id, _, _ := strings.Cut(rest, " ")
		return line{Text: id}
	}
	return line{Time: l.Time, Program: l.Program, Text: l.Text}
}

// news explains the logs, and returns what has not been reported yet.
// On the first call, it merges repeated incidents into series.
func (f *Follower) news(c *cluster, logs []*nodeLog) *History {
	s := f.spec
	s.Until = c.now
	known := map[string]bool{}
	wasReported := func(key ...any) bool {
		text := fmt.Sprintln(key...)
		known[text] = true
		return f.reported[text]
	}
	entries := parseAll(c, logs)
	findings := slices.DeleteFunc(s.findings(explain(c, entries)), func(x *finding) bool {
		isSettled := c.now.Sub(x.start) > c.detection()
		return !isSettled || wasReported(x.start.UnixMicro(), x.cause, x.nodes, x.end.IsZero(), x.isFenced)
	})
	if f.reported == nil {
		findings = asSeries(findings)
	}
	h := &History{Since: s.Since, Until: s.Until, Incidents: c.incidents(findings)}
	h.Events = slices.DeleteFunc(s.events(entries), func(e Event) bool { return wasReported(e.Time.UnixMicro(), e.Node, e.Peer, e.Message) })
	h.Gaps = slices.DeleteFunc(s.gaps(c), func(g Gap) bool { return wasReported(g.Node, g.To.Equal(c.now)) })
	f.reported = known
	return h
}

//go:build linux && node

package site

import (
	"bytes"
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Watcher has a node's corosync report each change of quorum and votes, and looks at
// its journal.
type Watcher struct {
	s       *Site
	Node    string
	cursor  string
	Reports bytes.Buffer
	Stop    func()
}

// monitor tells what quorum and votes are now, and again after each change. Asked ten
// times a second instead, corosync would need half a processor.
const monitor = `while :; do
	corosync-quorumtool -s
	stdbuf -oL corosync-quorumtool -m
	sleep 0.1
done 2>/dev/null | grep --line-buffered -E "Quorate:|Total votes:"`

// Watch begins to watch nodes that are members now.
func (s *Site) Watch(nodes ...string) []*Watcher { s.T.Helper(); return s.watchWith(monitor, nodes) }

// watchWith is Watch with a script that prints what monitor prints.
func (s *Site) watchWith(script string, nodes []string) []*Watcher {
	s.T.Helper()
	var all []*Watcher
	for _, node := range nodes {
		w := &Watcher{s: s, Node: node}
		w.cursor = strings.TrimPrefix(strings.TrimSpace(s.On(node, "journalctl -q -u corosync -n 0 --show-cursor")), "-- cursor: ")
		ctx, cancel := context.WithCancel(s.T.Context())
		cmd := s.Node(node).Command(ctx, "bash", "-c", script)
		cmd.Stdout = &w.Reports
		if err := cmd.Start(); err != nil {
			s.T.Fatal(err)
		}
		w.Stop = sync.OnceFunc(func() {
			cancel()
			_ = cmd.Wait() // it was killed
		})
		s.T.Cleanup(w.Stop)
		all = append(all, w)
	}
	return all
}

// Unbroken checks that the node was never without quorum, by what it reported and by
// its journal.
func (w *Watcher) Unbroken(t *testing.T) {
	t.Helper()
	w.Stop()
	if reports := w.Reports.String(); strings.Contains(reports, "No") || !strings.Contains(reports, "Yes") {
		t.Errorf("%s was not quorate all the time:\n%s", w.Node, reports)
	}
	journal := w.Journal()
	if strings.Contains(journal, "non-primary component") {
		t.Errorf("%s lost quorum:\n%s", w.Node, journal)
	}
}

// Journal is what corosync wrote since the watch began.
func (w *Watcher) Journal() string {
	w.s.T.Helper()
	return w.s.On(w.Node, "journalctl -q -u corosync -o short-precise --after-cursor='"+w.cursor+"'")
}

// Whole checks that there were never fewer votes than these: no member was missing
// at any time.
func (w *Watcher) Whole(t *testing.T, votes int) {
	t.Helper()
	w.Unbroken(t)
	seen := 0
	for line := range strings.Lines(w.Reports.String()) {
		text, ok := strings.CutPrefix(line, "Total votes:")
		if !ok {
			continue
		}
		if seen++; strings.TrimSpace(text) != strconv.Itoa(votes) {
			t.Errorf("%s reported %s votes of %d", w.Node, strings.TrimSpace(text), votes)
		}
	}
	if seen == 0 {
		t.Errorf("%s reported no votes", w.Node)
	}
	if journal := w.Journal(); strings.Contains(journal, "Members left") {
		t.Errorf("%s missed a member:\n%s", w.Node, journal)
	}
}

// Poll is Watch, but asks corosync every 100 ms.
func (s *Site) Poll(nodes ...string) []*Watcher {
	s.T.Helper()
	return s.watchWith(`while :; do sleep 0.1 & corosync-quorumtool -si; wait; done 2>/dev/null | grep --line-buffered -E "Quorate:|Total votes:"`, nodes)
}

// KeepQuorum does something, and checks that the nodes are quorate all the time. In the end,
// status and the tools of each node must say the same of the votes.
func (s *Site) KeepQuorum(do func(), nodes ...string) {
	s.T.Helper()
	watchers := s.Watch(nodes...)
	do()
	s.SameQuorum(nodes...)
	for _, w := range watchers {
		w.Unbroken(s.T)
	}
}

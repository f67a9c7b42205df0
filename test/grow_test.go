//go:build linux && node

package test

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// watcher has a node's corosync report each change of quorum and votes, and looks at
// its journal.
type watcher struct {
	s       *site
	node    string
	cursor  string
	reports bytes.Buffer
	stop    func()
}

// monitor tells what quorum and votes are now, and again after each change. Asked ten
// times a second instead, corosync would need half a processor.
const monitor = `while :; do
	corosync-quorumtool -s
	stdbuf -oL corosync-quorumtool -m
	sleep 0.1
done 2>/dev/null | grep --line-buffered -E "Quorate:|Total votes:"`

// watch begins to watch nodes that are members now.
func (s *site) watch(nodes ...string) []*watcher { s.t.Helper(); return s.watchWith(monitor, nodes) }

// watchWith is watch with a script that prints what monitor prints.
func (s *site) watchWith(script string, nodes []string) []*watcher {
	s.t.Helper()
	var all []*watcher
	for _, node := range nodes {
		w := &watcher{s: s, node: node}
		w.cursor = strings.TrimPrefix(strings.TrimSpace(s.on(node, "journalctl -q -u corosync -n 0 --show-cursor")), "-- cursor: ")
		ctx, cancel := context.WithCancel(s.t.Context())
		cmd := s.Node(node).Command(ctx, "bash", "-c", script)
		cmd.Stdout = &w.reports
		if err := cmd.Start(); err != nil {
			s.t.Fatal(err)
		}
		w.stop = sync.OnceFunc(func() {
			cancel()
			_ = cmd.Wait() // it was killed
		})
		s.t.Cleanup(w.stop)
		all = append(all, w)
	}
	return all
}

// unbroken checks that the node was never without quorum, by what it reported and by
// its journal.
func (w *watcher) unbroken(t *testing.T) {
	t.Helper()
	w.stop()
	if reports := w.reports.String(); strings.Contains(reports, "No") || !strings.Contains(reports, "Yes") {
		t.Errorf("%s was not quorate all the time:\n%s", w.node, reports)
	}
	journal := w.journal()
	if strings.Contains(journal, "non-primary component") {
		t.Errorf("%s lost quorum:\n%s", w.node, journal)
	}
}

// journal is what corosync wrote since the watch began.
func (w *watcher) journal() string {
	w.s.t.Helper()
	return w.s.on(w.node, "journalctl -q -u corosync -o short-precise --after-cursor='"+w.cursor+"'")
}

// whole checks that there were never fewer votes than these: no member was missing
// at any time.
func (w *watcher) whole(t *testing.T, votes int) {
	t.Helper()
	w.unbroken(t)
	seen := 0
	for line := range strings.Lines(w.reports.String()) {
		text, ok := strings.CutPrefix(line, "Total votes:")
		if !ok {
			continue
		}
		if seen++; strings.TrimSpace(text) != strconv.Itoa(votes) {
			t.Errorf("%s reported %s votes of %d", w.node, strings.TrimSpace(text), votes)
		}
	}
	if seen == 0 {
		t.Errorf("%s reported no votes", w.node)
	}
	if journal := w.journal(); strings.Contains(journal, "Members left") {
		t.Errorf("%s missed a member:\n%s", w.node, journal)
	}
}

// together checks that exactly these nodes are one cluster, by status and by
// each node's own tools: one file, one version, all connected. These nodes have no fencing, so not even a pair gets two_node.
func (s *site) together(t *testing.T, names ...string) {
	t.Helper()
	s = s.in(t)
	st := s.goodStatus("-H", names[0])
	if len(st.Nodes) != len(names) || len(st.Partitions) != 1 || len(st.Partitions[0]) != len(names) || st.Quorum.TotalVotes != len(names) || st.Quorum.ExpectedVotes != len(names) {
		t.Errorf("status: %+v", st)
	}
	hashes := map[string]bool{}
	versions := map[uint64]bool{}
	own := s.ownViews(names...)
	for _, n := range st.Nodes {
		if !slices.Contains(names, n.Name) {
			t.Errorf("%s is still there", n.Name)
			continue
		}
		hashes[n.ConfigSHA256], versions[n.ConfigVersionRunning] = true, true
		s.agrees(n, st, own[n.Name])
	}
	if len(hashes) != 1 || len(versions) != 1 {
		t.Errorf("files %v, versions %v", hashes, versions)
	}
	f, err := corosyncconf.Parse("", []byte(s.on(names[0], "cat /etc/corosync/corosync.conf")))
	if err != nil {
		t.Fatal(err)
	}
	if f.Config().Quorum.TwoNode {
		t.Errorf("two_node is set with %d nodes", len(names))
	}
}

// growth is an add or a delnode, and the members after it.
type growth struct {
	args []string
	rest []string
}

// The life of a cluster, with a file that an admin's hand has been in: after
// each step every node agrees, and no member was without quorum at any time.
//
//suite:containers 30s short both
//suite:runs add, delnode
func TestNodeGrowAndShrink(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 4, Links: 2})
	s.must(cli.ExitOK, s.createOf(three...)...)
	comments := s.byHand(three...)
	old := s.key(three...)
	s.on("n3", "cp -p /etc/corosync/corosync.conf /etc/corosync/authkey /root")

	rest := []string{"n1", "n2"}
	s.growsAndShrinks(comments, growth{[]string{"delnode", "n3"}, rest})
	t.Run("a removed node comes back with its old files", func(t *testing.T) {
		s := s.in(t)
		s.comesBackAlone("n3", old, rest...)
	})
	s.growsAndShrinks(comments, growth{[]string{"add", "n4"}, []string{"n1", "n2", "n4"}})
}

// growsAndShrinks takes a cluster through these steps. These comments stay in its file.
func (s *site) growsAndShrinks(comments []string, steps ...growth) {
	before := configOf(s.t, s.conf("n1"))
	var members []string
	highest := uint32(3) // n1, n2 and n3 were the first nodes
	for _, n := range before.Nodes {
		members, highest = append(members, n.Name), max(highest, n.ID)
	}
	for _, step := range steps {
		s.t.Run(strings.Join(step.args, " "), func(t *testing.T) {
			s := s.in(t)
			watchers := s.watch(members...)
			s.must(cli.ExitOK, append([]string{"-H", "n1"}, step.args...)...)
			for _, w := range watchers {
				w.unbroken(t)
			}
			s.together(t, step.rest...)
			for _, n := range members {
				if slices.Contains(step.rest, n) {
					continue
				}
				if left := s.on(n, "ls /etc/corosync; systemctl is-active corosync; systemctl is-enabled corosync; true"); strings.Contains(left, "corosync.conf\n") || !strings.Contains(left, "inactive") || !strings.Contains(left, "disabled") {
					t.Errorf("%s could come back: %s", n, left)
				}
			}
			conf := s.conf("n1")
			before := highest
			for _, n := range configOf(t, conf).Nodes {
				if !slices.Contains(members, n.Name) && n.ID <= before {
					t.Errorf("%s has got the node id %d, which another node had", n.Name, n.ID)
				}
				highest = max(highest, n.ID)
			}
			for _, c := range comments {
				if !strings.Contains(conf, c) {
					t.Errorf("%q is gone from the file:\n%s", c, conf)
				}
			}
		})
		members = step.rest
	}
}

// byHand edits corosync.conf on all nodes as an admin would: comments, tabs, odd
// blank lines. It returns what has to survive.
func (s *site) byHand(nodes ...string) []string {
	s.t.Helper()
	for _, n := range nodes {
		s.on(n, `sed -i -e 's/^    config_version: .*/    config_version: 7/' -e 's/^nodelist {/# Rack 7, ask Eve before touching.\n\n\nnodelist {/' \
  -e 's/^    transport: knet/\ttransport:\tknet\n    # longer because of the stretched cluster/' /etc/corosync/corosync.conf
printf '\n# the end\n\n' >>/etc/corosync/corosync.conf`)
	}
	s.on(nodes[0], "corosync-cfgtool -R")
	s.await("the edited file runs", func() bool { return s.ctl("-H", nodes[0], "status").code == cli.ExitOK })
	return []string{"# Rack 7, ask Eve before touching.\n\n\nnodelist {", "\ttransport:\tknet\n    # longer because of the stretched cluster\n", "\n# the end\n\n"}
}

func configOf(t *testing.T, text string) corosyncconf.Config {
	t.Helper()
	f, err := corosyncconf.Parse("", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return f.Config()
}

func versionOf(t *testing.T, text string) uint64 {
	t.Helper()
	f, err := corosyncconf.Parse("", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return f.ConfigVersion()
}

// rounds is how often a random fault is tried: CLUSTERCTL_ROUNDS, or a few.
func rounds(t *testing.T, few int) int {
	t.Helper()
	text := os.Getenv("CLUSTERCTL_ROUNDS")
	if text == "" {
		return few
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

//go:build linux && node

package corosync

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// together checks that exactly these nodes are one cluster, by status and by
// each node's own tools: one file, one version, all connected. These nodes have no fencing, so not even a pair gets two_node.
func together(s *site.Site, t *testing.T, names ...string) {
	t.Helper()
	s = s.In(t)
	st := s.GoodStatus("-H", names[0])
	if len(st.Nodes) != len(names) || len(st.Partitions) != 1 || len(st.Partitions[0]) != len(names) || st.Quorum.TotalVotes != len(names) || st.Quorum.ExpectedVotes != len(names) {
		t.Errorf("status: %+v", st)
	}
	hashes := map[string]bool{}
	versions := map[uint64]bool{}
	own := s.OwnViews(names...)
	for _, n := range st.Nodes {
		if !slices.Contains(names, n.Name) {
			t.Errorf("%s is still there", n.Name)
			continue
		}
		hashes[n.ConfigSHA256], versions[n.ConfigVersionRunning] = true, true
		s.Agrees(n, st, own[n.Name])
	}
	if len(hashes) != 1 || len(versions) != 1 {
		t.Errorf("files %v, versions %v", hashes, versions)
	}
	f, err := corosyncconf.Parse("", []byte(s.On(names[0], "cat /etc/corosync/corosync.conf")))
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
	s := site.New(t, lab.Options{Nodes: 4, Links: 2})
	s.Must(cli.ExitOK, s.CreateOf(site.ThreeNodes...)...)
	comments := byHand(s, site.ThreeNodes...)
	old := key(s, site.ThreeNodes...)
	s.On("n3", "cp -p /etc/corosync/corosync.conf /etc/corosync/authkey /root")

	rest := []string{"n1", "n2"}
	growsAndShrinks(s, comments, growth{[]string{"delnode", "n3"}, rest})
	t.Run("a removed node comes back with its old files", func(t *testing.T) {
		s := s.In(t)
		comesBackAlone(s, "n3", old, rest...)
	})
	growsAndShrinks(s, comments, growth{[]string{"add", "n4"}, []string{"n1", "n2", "n4"}})
}

// growsAndShrinks takes a cluster through these steps. These comments stay in its file.
func growsAndShrinks(s *site.Site, comments []string, steps ...growth) {
	before := configOf(s.T, conf(s, "n1"))
	var members []string
	highest := uint32(3) // n1, n2 and n3 were the first nodes
	for _, n := range before.Nodes {
		members, highest = append(members, n.Name), max(highest, n.ID)
	}
	for _, step := range steps {
		s.T.Run(strings.Join(step.args, " "), func(t *testing.T) {
			s := s.In(t)
			watchers := s.Watch(members...)
			s.Must(cli.ExitOK, append([]string{"-H", "n1"}, step.args...)...)
			for _, w := range watchers {
				w.Unbroken(t)
			}
			together(s, t, step.rest...)
			for _, n := range members {
				if slices.Contains(step.rest, n) {
					continue
				}
				if left := s.On(n, "ls /etc/corosync; systemctl is-active corosync; systemctl is-enabled corosync; true"); strings.Contains(left, "corosync.conf\n") || !strings.Contains(left, "inactive") || !strings.Contains(left, "disabled") {
					t.Errorf("%s could come back: %s", n, left)
				}
			}
			conf := conf(s, "n1")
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
func byHand(s *site.Site, nodes ...string) []string {
	s.T.Helper()
	for _, n := range nodes {
		s.On(n, `sed -i -e 's/^    config_version: .*/    config_version: 7/' -e 's/^nodelist {/# Rack 7, ask Eve before touching.\n\n\nnodelist {/' \
  -e 's/^    transport: knet/\ttransport:\tknet\n    # longer because of the stretched cluster/' /etc/corosync/corosync.conf
printf '\n# the end\n\n' >>/etc/corosync/corosync.conf`)
	}
	s.On(nodes[0], "corosync-cfgtool -R")
	s.Await("the edited file runs", func() bool { return s.Ctl("-H", nodes[0], "status").Code == cli.ExitOK })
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

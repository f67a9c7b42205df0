//go:build linux && node

package corosync

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// A cluster grows to five nodes and shrinks to one, after an add that fails twice. No member is without quorum.
//
//suite:containers 155s
func TestNodeGrowToFiveAndShrinkToOne(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 5, Links: 2})
	s.Must(cli.ExitOK, s.CreateOf(site.ThreeNodes...)...)
	comments := byHand(s, site.ThreeNodes...)
	failedAdds(s)
	growsAndShrinks(s, comments,
		growth{[]string{"add", "n4", "n5"}, []string{"n1", "n2", "n3", "n4", "n5"}},
		growth{[]string{"delnode", "n2", "n3"}, []string{"n1", "n4", "n5"}},
	)
	nodes := configOf(t, conf(s, "n1")).Nodes
	n4 := nodes[slices.IndexFunc(nodes, func(n corosyncconf.Node) bool { return n.Name == "n4" })].ID // the failed adds have used up some ids
	growsAndShrinks(s, comments,
		growth{[]string{"rm", "--keep-key", "n5", fmt.Sprint(n4)}, []string{"n1"}},
		growth{[]string{"add", "n2"}, []string{"n1", "n2"}},
	)
	t.Run("expected", func(t *testing.T) {
		s := s.In(t)
		s.Must(cli.ExitOK, "-H", "n1", "conf", "set", "quorum.two_node", "1", "--accept", "second-quorum:two_node")
		s.Must(cli.ExitUsage, "-H", "n1", "expected", "3")           // nobody to ask
		s.Must(cli.ExitFailed, "-H", "n1", "expected", "1", "--yes") // fewer than there are
		s.Must(cli.ExitOK, "-H", "n1", "expected", "4", "--yes")     // two_node still needs only one vote
		if st := s.Status("-H", "n1"); st.Quorum.ExpectedVotes != 4 || !st.Quorum.Quorate {
			t.Errorf("quorum: %+v", st.Quorum)
		}
		s.Must(cli.ExitOK, "-H", "n1", "expected", "2", "--yes")
	})
	t.Run("a removed node is not mistaken for a member", func(t *testing.T) {
		s := s.In(t)
		s.Must(cli.ExitFailed, "-H", "n3", "status") // it is in no cluster
		s.Must(cli.ExitOK, "-H", "n1", "add", "n3", "--if-missing")
		before := conf(s, "n1")
		s.Must(cli.ExitOK, "-H", "n1", "add", "n3", "--if-missing")
		if conf(s, "n1") != before {
			t.Error("--if-missing changed the file")
		}
		s.Must(cli.ExitFailed, "-H", "n1", "add", "n3")
	})
	s.RefusesWith(problem.CodeQuorum, "-H", "n1", "expected", "6")
}

// failedAdds checks that an add of n4 that fails leaves the old nodes with their old bytes
// under a higher version and quorate, and the new node as it was.
func failedAdds(s *site.Site) {
	t, n4 := s.T, s.Node("n4")
	s.DropIn("n4", site.SlowStop)
	for _, tt := range []struct {
		name     string
		do, mend func() error
		code     int
	}{
		{"it is cut off altogether", func() error { return n4.CutAll(t.Context()) }, func() error { return n4.HealAll(t.Context()) }, cli.ExitPartial},
		{"its cluster networks go", func() error { return errors.Join(n4.Cut(t.Context(), 0), n4.Cut(t.Context(), 1)) },
			func() error { return errors.Join(n4.Heal(t.Context(), 0), n4.Heal(t.Context(), 1)) }, cli.ExitFailed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := s.In(t)
			fresh := s.State()["n4"]
			before := s.On("n1", "cat /etc/corosync/corosync.conf")
			watchers := s.Watch(site.ThreeNodes...)
			if r := s.Midway("n4", tt.do, nil, "-H", "n1", "add", "n4"); r.Code != tt.code {
				t.Errorf("want exit code %d, got %v", tt.code, r)
			}
			if err := tt.mend(); err != nil {
				t.Fatal(err)
			}
			if tt.code == cli.ExitPartial {
				s.Await("n4 answers", func() bool { return s.Ctl("-H", "n4", "op", "list").Code == cli.ExitOK })
				s.Elsewhere().Must(cli.ExitOK, "-H", "n1", "op", "undo", "--yes")
			}
			for _, w := range watchers {
				w.Unbroken(t)
			}
			together(s, t, site.ThreeNodes...)
			after := s.On("n1", "cat /etc/corosync/corosync.conf")
			if a, b := versionOf(t, before), versionOf(t, after); b < a || strings.ReplaceAll(after, fmt.Sprintf("config_version: %d", b), fmt.Sprintf("config_version: %d", a)) != before {
				t.Errorf("the old nodes' file is not as before under a higher version:\n%s", corosyncconf.UnifiedDiff("before", "after", []byte(before), []byte(after)))
			}
			if now := s.State()["n4"]; now != fresh {
				t.Errorf("n4 is not as before:\n%s\nwas:\n%s", now, fresh)
			}
		})
	}
	s.DropIn("n4", "[Service]")
}

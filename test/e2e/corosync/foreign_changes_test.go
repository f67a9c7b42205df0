//go:build linux && node

package corosync

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// setTokenByHand edits corosync.conf on nodes, and raises its version as an admin would.
func setTokenByHand(s *site.Site, token, version int, nodes ...string) {
	s.T.Helper()
	for _, name := range nodes {
		s.On(name, fmt.Sprintf(`sed -i 's/token: .*/token: %d/; s/config_version: .*/config_version: %d/' /etc/corosync/corosync.conf`,
			token, version))
	}
}

// runsToken checks that exactly these nodes are a healthy cluster with this token, and a version of at least that.
func runsToken(s *site.Site, token, version int, nodes ...string) {
	s.T.Helper()
	if st := s.GoodStatus("-H", "n1"); len(st.Nodes) != len(nodes) || st.Cluster.ConfigVersion < uint64(version) {
		s.T.Errorf("%d nodes run version %d", len(st.Nodes), st.Cluster.ConfigVersion)
	}
	for _, name := range nodes {
		s.HasOutput(name, "corosync-cmapctl -g totem.token", "totem.token (u32) = "+strconv.Itoa(token))
	}
}

//suite:containers 30s ci
func TestNodeOtherPeoplesChangesAreKept(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	s.Must(cli.ExitOK, s.CreateOf("n1", "n2")...)

	t.Log("op undo keeps a setting that the members run with")
	s.KillAt("n3", "do start-1", "add", "n3")
	setTokenByHand(s, 1500, 9, site.ThreeNodes...)
	s.On("n1", "corosync-cfgtool -R")
	r := s.Shows(cli.ExitOK, "op", "undo", "--yes")
	runsToken(s, 1500, 9, "n1", "n2")
	s.Mentions(r, "the change will be preserved")

	t.Log("an edit on one node is shown, and the way out keeps it")
	s.KillAt("n3", "do start-1", "add", "n3")
	setTokenByHand(s, 1600, 30, "n2")
	before := s.On("n2", "cat /etc/corosync/corosync.conf")
	s.Mentions(s.Must(cli.ExitFailed, "op", "resume"), "+ token: 1600", "op resume --force")
	r = s.Shows(cli.ExitFailed, "op", "undo", "--yes")
	s.Mentions(r, "+ token: 1600", "op undo --force", "conf set totem.token 1600")
	s.Shows(cli.ExitOK, "op", "undo", "--force", "--yes")
	runsToken(s, 1500, 31, "n1", "n2")
	s.HasOutput("n2", "cat "+regexp.MustCompile(`/var/lib/\S+\.conf`).FindString(r.Err), strings.Join(strings.Fields(before), " "))

	t.Log("op resume keeps it too, and gives it to the new node")
	s.KillAt("n3", "do start-1", "add", "n3")
	s.AwaitOn("corosync-quorumtool -l | grep -w n3")
	setTokenByHand(s, 1700, 60, "n1", "n2")
	s.On("n1", "corosync-cfgtool -R")
	s.Shows(cli.ExitOK, "op", "resume")
	runsToken(s, 1700, 61, site.ThreeNodes...)

	t.Log("only the operation's own line leaves /etc/hosts")
	hosts := s.On("n1", "cat /etc/hosts")
	s.KillAt("n3", "do hostname", "--yes", "rename", "n3", "db3")
	s.On("n1", "echo '192.0.2.7 backup' >>/etc/hosts")
	s.Shows(cli.ExitOK, "op", "undo", "--yes")
	s.HasOutput("n1", "cat /etc/hosts", strings.Join(strings.Fields(hosts+"192.0.2.7 backup"), " "))
}

//go:build linux && node

package test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// setTokenByHand edits corosync.conf on nodes, and raises its version as an admin would.
func (s *site) setTokenByHand(token, version int, nodes ...string) {
	s.t.Helper()
	for _, name := range nodes {
		s.on(name, fmt.Sprintf(`sed -i 's/token: .*/token: %d/; s/config_version: .*/config_version: %d/' /etc/corosync/corosync.conf`,
			token, version))
	}
}

// runsToken checks that exactly these nodes are a healthy cluster with this token, and a version of at least that.
func (s *site) runsToken(token, version int, nodes ...string) {
	s.t.Helper()
	if st := s.goodStatus("-H", "n1"); len(st.Nodes) != len(nodes) || st.Cluster.ConfigVersion < uint64(version) {
		s.t.Errorf("%d nodes run version %d", len(st.Nodes), st.Cluster.ConfigVersion)
	}
	for _, name := range nodes {
		s.hasOutput(name, "corosync-cmapctl -g totem.token", "totem.token (u32) = "+strconv.Itoa(token))
	}
}

//suite:containers 30s ci
func TestNodeOtherPeoplesChangesAreKept(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1})
	s.must(cli.ExitOK, s.createOf("n1", "n2")...)

	t.Log("op undo keeps a setting that the members run with")
	s.killAt("n3", "do start-1", "add", "n3")
	s.setTokenByHand(1500, 9, three...)
	s.on("n1", "corosync-cfgtool -R")
	r := s.shows(cli.ExitOK, "op", "undo", "--yes")
	s.runsToken(1500, 9, "n1", "n2")
	s.mentions(r, "the change will be preserved")

	t.Log("an edit on one node is shown, and the way out keeps it")
	s.killAt("n3", "do start-1", "add", "n3")
	s.setTokenByHand(1600, 30, "n2")
	before := s.on("n2", "cat /etc/corosync/corosync.conf")
	s.mentions(s.must(cli.ExitFailed, "op", "resume"), "+ token: 1600", "op resume --force")
	r = s.shows(cli.ExitFailed, "op", "undo", "--yes")
	s.mentions(r, "+ token: 1600", "op undo --force", "conf set totem.token 1600")
	s.shows(cli.ExitOK, "op", "undo", "--force", "--yes")
	s.runsToken(1500, 31, "n1", "n2")
	s.hasOutput("n2", "cat "+regexp.MustCompile(`/var/lib/\S+\.conf`).FindString(r.err), strings.Join(strings.Fields(before), " "))

	t.Log("op resume keeps it too, and gives it to the new node")
	s.killAt("n3", "do start-1", "add", "n3")
	s.awaitOn("corosync-quorumtool -l | grep -w n3")
	s.setTokenByHand(1700, 60, "n1", "n2")
	s.on("n1", "corosync-cfgtool -R")
	s.shows(cli.ExitOK, "op", "resume")
	s.runsToken(1700, 61, three...)

	t.Log("only the operation's own line leaves /etc/hosts")
	hosts := s.on("n1", "cat /etc/hosts")
	s.killAt("n3", "do hostname", "--yes", "rename", "n3", "db3")
	s.on("n1", "echo '192.0.2.7 backup' >>/etc/hosts")
	s.shows(cli.ExitOK, "op", "undo", "--yes")
	s.hasOutput("n1", "cat /etc/hosts", strings.Join(strings.Fields(hosts+"192.0.2.7 backup"), " "))
}

//go:build linux && node

package corosync

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// twoSites are two clusters whose machines have the same names: west on n1 and n2 of
// the lab, east on n3 and n4, which are called n1 and n2 as well. The names of the
// admin who is returned lead to east.
func twoSites(t *testing.T) (admin *site.Site, east []string) {
	t.Helper()
	west := site.New(t, lab.Options{Nodes: 4, Links: 2})
	east = []string{"n3", "n4"}
	admin = west.Elsewhere()
	var config strings.Builder
	for i, node := range east {
		name := fmt.Sprintf("n%d", i+1)
		west.On(node, fmt.Sprintf("hostnamectl set-hostname %s && sed -i 's/\\<%s\\>/%s/' /etc/hosts", name, node, name))
		fmt.Fprintf(&config, "Host %s\n\tHostName %s\n", name, west.Node(node).Addr(lab.Mgmt))
	}
	file := filepath.Join(admin.AdminHome, ".ssh", "config")
	was, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, append([]byte(config.String()), was...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	links := []string{"--link", west.Net(0).String(), "--link", west.Net(1).String(), "--token", "1000"}
	west.Must(cli.ExitOK, append([]string{"create", "west", "n1", "n2", "--two-node", "yes", "--accept", "second-quorum:two_node"}, links...)...)
	admin.Must(cli.ExitOK, append([]string{"create", "east", "n1", "n2", "--two-node", "yes", "--accept", "second-quorum:two_node"}, links...)...)
	return admin, east
}

// untouched is what no command for another cluster may change: files, journals,
// units and processes.
func untouched(s *site.Site, nodes []string) map[string]string {
	s.T.Helper()
	all := map[string]string{}
	for _, n := range nodes {
		all[n] = s.On(n, `find /etc/corosync /var/lib/clusterctl -type f -exec stat -c '%n %a %Y' {} + -exec sha256sum {} + | sort
systemctl show -p ActiveState,UnitFileState,MainPID,ExecMainStartTimestampMonotonic corosync`)
	}
	return all
}

//suite:containers 20s short
func TestNodeNamesakesOfAnotherClusterAreNotTouched(t *testing.T) {
	t.Parallel()
	admin, east := twoSites(t)
	before := untouched(admin, east)
	n1 := admin.Node("n1").Addr(lab.Mgmt).String()
	t.Run("a node that no address leads to is named", func(t *testing.T) {
		s := admin.In(t)
		s.Try(s.Node("n2").Firewall(t.Context(), "tcp dport 22 reject with tcp reset")) // or it is reached through n1
		defer func() { s.Try(s.Node("n2").Firewall(t.Context())) }()
		r := s.Must(cli.ExitUnreachable, "-H", "root@"+n1, "stop", "n2")
		if !strings.Contains(r.Err, "points to host n2 (in cluster east)") {
			t.Error(r)
		}
		if diff := cmp.Diff(before, untouched(s, east)); diff != "" {
			t.Errorf("the other cluster was changed:\n%s", diff)
		}
	})
	admin.GoodStatus("-H", "root@"+n1)
	changesWestOnly(admin, east, "stop n2", "conf sync", "start n2")
}

// changesWestOnly runs commands for west, whose machines have the names of those of east.
func changesWestOnly(s *site.Site, east []string, commands ...string) {
	before := untouched(s, east)
	// From n1 the ring addresses of the others are reached, which their names are not.
	west := []string{"-J", "root@" + s.Node("n1").Addr(lab.Mgmt).String(), "-H", "root@" + s.Node("n1").Addr(0).String(), "--yes"}
	for _, command := range commands {
		s.T.Run(command, func(t *testing.T) {
			s := s.In(t)
			s.Must(cli.ExitOK, append(west, strings.Fields(command)...)...)
			after := untouched(s, east)
			if diff := cmp.Diff(before, after); diff != "" {
				t.Errorf("the other cluster was changed:\n%s", diff)
			}
			before = after
		})
	}
}

//go:build linux && node

package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// twoSites are two clusters whose machines have the same names: west on n1 and n2 of
// the lab, east on n3 and n4, which are called n1 and n2 as well. The names of the
// admin who is returned lead to east.
func twoSites(t *testing.T) (admin *site, east []string) {
	t.Helper()
	west := newSite(t, lab.Options{Nodes: 4, Links: 2})
	east = []string{"n3", "n4"}
	admin = west.elsewhere()
	var config strings.Builder
	for i, node := range east {
		name := fmt.Sprintf("n%d", i+1)
		west.on(node, fmt.Sprintf("hostnamectl set-hostname %s && sed -i 's/\\<%s\\>/%s/' /etc/hosts", name, node, name))
		fmt.Fprintf(&config, "Host %s\n\tHostName %s\n", name, west.Node(node).Addr(lab.Mgmt))
	}
	file := filepath.Join(admin.home, ".ssh", "config")
	was, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, append([]byte(config.String()), was...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	links := []string{"--link", west.Net(0).String(), "--link", west.Net(1).String(), "--token", "1000"}
	west.must(cli.ExitOK, append([]string{"create", "west", "n1", "n2", "--two-node", "yes"}, links...)...)
	admin.must(cli.ExitOK, append([]string{"create", "east", "n1", "n2", "--two-node", "yes"}, links...)...)
	return admin, east
}

// untouched is what no command for another cluster may change: files, journals,
// units and processes.
func (s *site) untouched(nodes []string) map[string]string {
	s.t.Helper()
	all := map[string]string{}
	for _, n := range nodes {
		all[n] = s.on(n, `find /etc/corosync /var/lib/clusterctl -type f -exec stat -c '%n %a %Y' {} + -exec sha256sum {} + | sort
systemctl show -p ActiveState,UnitFileState,MainPID,ExecMainStartTimestampMonotonic corosync`)
	}
	return all
}

//suite:containers 20s short
func TestNodeNamesakesOfAnotherClusterAreNotTouched(t *testing.T) {
	t.Parallel()
	admin, east := twoSites(t)
	before := admin.untouched(east)
	n1 := admin.Node("n1").Addr(lab.Mgmt).String()
	t.Run("a node that no address leads to is named", func(t *testing.T) {
		s := admin.in(t)
		s.try(s.Node("n2").Firewall(t.Context(), "tcp dport 22 reject with tcp reset")) // or it is reached through n1
		defer func() { s.try(s.Node("n2").Firewall(t.Context())) }()
		r := s.must(cli.ExitUnreachable, "-H", "root@"+n1, "stop", "n2")
		if !strings.Contains(r.err, "points to host n2 (in cluster east)") {
			t.Error(r)
		}
		if diff := cmp.Diff(before, s.untouched(east)); diff != "" {
			t.Errorf("the other cluster was changed:\n%s", diff)
		}
	})
	admin.goodStatus("-H", "root@"+n1)
	admin.changesWestOnly(east, "stop n2", "conf sync", "start n2")
}

// changesWestOnly runs commands for west, whose machines have the names of those of east.
func (s *site) changesWestOnly(east []string, commands ...string) {
	before := s.untouched(east)
	// From n1 the ring addresses of the others are reached, which their names are not.
	west := []string{"-J", "root@" + s.Node("n1").Addr(lab.Mgmt).String(), "-H", "root@" + s.Node("n1").Addr(0).String(), "--yes"}
	for _, command := range commands {
		s.t.Run(command, func(t *testing.T) {
			s := s.in(t)
			s.must(cli.ExitOK, append(west, strings.Fields(command)...)...)
			after := s.untouched(east)
			if diff := cmp.Diff(before, after); diff != "" {
				t.Errorf("the other cluster was changed:\n%s", diff)
			}
			before = after
		})
	}
}

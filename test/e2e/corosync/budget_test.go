//go:build linux && node

package corosync

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// What -v says that a run has asked of a node is what docs/dev/performance.md allows,
// on real nodes too: one connection, one session, and so many round trips. How
// often it looks depends on how fast they are. The simulator has more commands.
//
//suite:containers 35s ci
func TestNodeBudgets(t *testing.T) {
	t.Parallel()
	section, _, _ := strings.Cut(site.ReadFile(t, site.Root+"docs/dev/performance.md"), "\n## Scale")
	allowed := map[string]int{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z -]+)` \\| (\\d+) \\|").FindAllStringSubmatch(section, -1) {
		allowed[row[1]], _ = strconv.Atoi(row[2])
	}
	s := site.New(t, lab.Options{Nodes: 4, Links: 1})
	asked := regexp.MustCompile(`msg="SSH traffic for node" node=(\S+) connections=(\d+) sessions=(\d+) round_trips=(\d+) looks=`)
	for _, op := range []struct{ name, args string }{
		{"create", "create prod n1 n2 n3 --link " + s.Net(0).String() + " --token 1000"},
		{"status", "status"},
		{"add", "add n4"},
		{"delnode --keep-key", "delnode n4 --keep-key"},
		{"add", "add n4"},
		{"delnode", "delnode n4"},
	} {
		r := s.Must(0, append(strings.Fields(op.args), "-v")...)
		most := 0
		nodes := asked.FindAllStringSubmatch(r.Err, -1)
		for _, n := range nodes {
			if n[2] != "1" || n[3] != "1" {
				t.Errorf("%s: %s connections to %s and %s sessions, not one of each", op.name, n[2], n[1], n[3])
			}
			trips, _ := strconv.Atoi(n[4])
			most = max(most, trips)
		}
		if want, ok := allowed[op.name]; len(nodes) < 3 || !ok || most != want {
			t.Errorf("%s: %d round trips on a node, of %d nodes, docs/dev/performance.md says %d\n%s", op.name, most, len(nodes), want, r.Err)
		}
	}
}

//go:build linux && node

package corosync

import (
	"fmt"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

//suite:containers 15s
func TestNodeWhatIfFindsASharedNIC(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	args := []string{"create", "prod", "--token", "1000"}
	for i, n := range s.Nodes() {
		s.On(n.Name(), fmt.Sprintf("ip address add 10.98.0.%d/24 dev link0", i+1))
		args = append(args, fmt.Sprintf("%s,link0=%s,link1=10.98.0.%d", n.Name(), n.Addr(0), i+1))
	}
	s.Must(cli.ExitOK, args...)
	s.Mentions(s.Must(cli.ExitOK, "whatif"), "NIC link0 of n1, n2 or n3 yes the others", "Move one of the links to another NIC")
}

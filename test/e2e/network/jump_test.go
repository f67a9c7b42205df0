//go:build linux && node

package network

import (
	"os"
	"path/filepath"
	"testing"

	"clusterctl/internal/cli"
)

// The jump host gets a new address, and clusterctl is killed before the nodes behind it have theirs.
//
//suite:containers 50s
func TestNodeNetworkOfTheJumpHostMoves(t *testing.T) {
	t.Parallel()
	s := newNetSite(t)
	s.Try(os.RemoveAll(filepath.Join(s.Home(), ".config")))
	s.KnowOnlyAddresses()
	s.Beside("ip addr add 10.99.1.1/24 dev mgmt0")
	s.Must(cli.ExitOK, "-H", "10.99.0.11", "net", "set", "mgmt0", "10.99.1.0/24")
	s.OnEach("ip -o -4 addr show dev mgmt0 | grep -F 10.99.1.")

	run := s.Background("-H", "10.99.1.11", "--accept-new-host-keys", "net", "set", "mgmt0", "10.99.0.0/24")
	awaitTrial(s, "kept")
	run.Kill()
	s.Must(cli.ExitOK, "-H", "10.99.0.11", "op", "resume")
	s.OnEach("ip -o -4 addr show dev mgmt0 | grep -F 10.99.0.")
	s.Must(cli.ExitOK, "-H", "10.99.0.11", "--ssh", "ssh", "net", "set", "mgmt0", "10.99.1.0/24")
	s.GoodStatus("-H", "10.99.1.11")
}

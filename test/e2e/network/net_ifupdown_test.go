//go:build linux && node

package network

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

// hasSetUp checks that all nodes have an interface with an address: in the kernel, in the file,
// and in what ifupdown remembers. Without an address the interface must be nowhere.
func hasSetUp(s *site.Site, device, address string) {
	s.T.Helper()
	const show = `cd /sys/class/net; echo $(ls -d $i; ip -o -4 addr show dev $i | awk '{print $4}'; ifquery $i | awk '/^address/{print $2}'; ifquery --state $i)`
	want := ""
	if address != "" {
		want = fmt.Sprintf("%s %s/24 %s %s=%s", device, address, address, device, device)
	}
	for _, n := range s.Names() {
		if now := strings.TrimSpace(s.On(n, "i="+device+"; "+show)); now != want {
			s.T.Errorf("%s: there is %q, want %q", n, now, want)
		}
	}
}

// Classic ifupdown changes what nobody uses. Afterwards its own commands work as before.
//
//suite:containers 120s
func TestNodeNetworksOfIfupdown(t *testing.T) {
	t.Parallel()
	s := newNetSiteWith(t, "for i in mgmt0 link0 link1; do ip addr flush dev $i; done; ifup -a", "ifupdown", "bridge-utils")
	watchers := s.Watch(s.Names()...)
	s.Must(cli.ExitOK, "net", "add", "vmbr1", "10.10.10.1/24", "--run", "post-up touch /run/came", "--run", "post-down touch /run/went")
	hasSetUp(s, "vmbr1", "10.10.10.1")
	s.OnEach("rm /run/came && ifdown vmbr1 && test ! -e /sys/class/net/vmbr1 && ifup vmbr1 && rm /run/came /run/went")
	hasSetUp(s, "vmbr1", "10.10.10.1")
	s.Must(cli.ExitOK, "net", "add", "link2", s.Net(2).String())
	for _, n := range s.Names() {
		has(s, n, "link2", 2)
	}

	// The node returns by itself if a command fails, or a port is missing.
	s.Must(cli.ExitFailed, "net", "add", "vmbr2", "10.10.20.1/24", "--run", "post-up exit 1")
	hasSetUp(s, "vmbr2", "")
	s.OnEach("printf '\\niface eth9 inet manual\\n' >>" + node.InterfacesPath)
	r := s.Must(cli.ExitFailed, "net", "add", "vmbr2", "--port", "eth9")
	if !strings.Contains(r.Err, "eth9 was not added as a port of vmbr2") {
		t.Errorf("it is not said that the port is missing: %s", r.Err)
	}
	hasSetUp(s, "vmbr2", "")

	// n3 fails, and the others have kept their new network already.
	s.On("n3", "touch /run/broken")
	s.Must(cli.ExitFailed, "net", "set", "vmbr1", "10.10.30.1/24", "--run", "post-up test ! -e /run/broken")
	hasSetUp(s, "vmbr1", "10.10.10.1")

	// clusterctl is killed when n1 has kept its new network.
	run := s.Background("net", "set", "vmbr1", "10.10.40.1/24")
	awaitTrial(s, "kept")
	run.Kill()
	s.Must(cli.ExitOK, "op", "undo", "--yes")
	hasSetUp(s, "vmbr1", "10.10.10.1")

	if r := s.Must(cli.ExitFailed, "net", "add", "vmbr0", "--take", "link0"); !strings.Contains(r.Err, "Install ifupdown2") {
		t.Errorf("there is no remedy: %s", r.Err)
	}
	s.Must(cli.ExitOK, "net", "remove", "vmbr1")
	hasSetUp(s, "vmbr1", "")
	s.OnEach("test -e /run/went")
	for _, w := range watchers {
		w.Unbroken(t)
	}
}

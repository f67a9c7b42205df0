//go:build linux && node

package network

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// newNetSite is a cluster whose nodes have ifupdown2, and a file that describes their
// interfaces. link2 is free.
func newNetSite(t *testing.T) *site.Site {
	t.Helper()
	return newNetSiteWith(t, "ifreload -a", "ifupdown2", "iptables")
}

// newNetSiteWith is newNetSite with other packages. They read the file with a command.
func newNetSiteWith(t *testing.T, read string, packages ...string) *site.Site {
	t.Helper()
	s := site.New(t, lab.Options{Nodes: 3, Links: 3, Packages: packages})
	for _, n := range s.Nodes() {
		file := "auto lo\niface lo inet loopback\n"
		for name, link := range map[string]int{"mgmt0": lab.Mgmt, "link0": 0, "link1": 1} {
			file += fmt.Sprintf("\nauto %s\niface %s inet static\n\taddress %s/24\n", name, name, n.Addr(link))
		}
		if err := n.WriteFile(node.InterfacesPath, []byte(file), 0o644); err != nil {
			t.Fatal(err)
		}
		s.On(n.Name(), "ip addr flush dev link2 && "+read)
	}
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--link", s.Net(1).String(), "--token", "1000")
	return s
}

// has checks which interface of a node has an address, in the kernel and in the file.
func has(s *site.Site, name, device string, link int) {
	s.T.Helper()
	address := s.Node(name).Addr(link).String() + "/24"
	if now := s.On(name, "ip -o -4 addr show dev "+device); !strings.Contains(now, address) {
		s.T.Errorf("%s: %s does not have %s: %s", name, device, address, now)
	}
	_, stanza, _ := strings.Cut(s.On(name, "cat "+node.InterfacesPath), "iface "+device+" ")
	if stanza, _, _ = strings.Cut(stanza, "\n\n"); !strings.Contains(stanza, address) {
		s.T.Errorf("%s: the file does not give %s to %s", name, address, device)
	}
}

// networks returns the network of each node: in the kernel, and in the file.
func networks(s *site.Site) map[string]string {
	s.T.Helper()
	return s.ReadEach(`ip -o addr show scope global | awk '{print $2, $4}' | sort; ip route | sort; ls /sys/class/net
ls -d /sys/class/net/*/brif/*; cat /proc/sys/net/ipv4/ip_forward ` + node.InterfacesPath)
}

// hasNetworks checks that the nodes have the networks that they had.
func hasNetworks(s *site.Site, before map[string]string) {
	s.T.Helper()
	if diff := cmp.Diff(before, networks(s)); diff != "" {
		s.T.Fatalf("the networks are not as before (-before +now):\n%s", diff)
	}
}

// hasReverted is printed when a node has tried a new network and has returned to the old one.
const hasReverted = "the node reverted to its old network configuration"

// failsAndReturns checks that a change fails with a message, and leaves all networks as they were.
func failsAndReturns(s *site.Site, message string, args ...string) {
	s.T.Helper()
	before := networks(s)
	if r := s.Must(cli.ExitFailed, append(args, "--confirm", "15s")...); !strings.Contains(r.Err, message) {
		s.T.Errorf("the message lacks %q: %v", message, r)
	}
	hasNetworks(s, before)
}

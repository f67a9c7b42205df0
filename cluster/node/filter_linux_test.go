package node_test

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

// nft does not list the rules of the legacy iptables. They count too, each for its IP version, and
// nftables.service cannot open them.
func TestLegacyIptablesAreSeenBesideNft(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"ip_tables_names", "ip6_tables_names"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("raw\nfilter\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out := nodetest.RunScript(t, strings.ReplaceAll(node.SectionsScript, "/proc/net", dir)+"filter", map[string]string{
		"nft":              "echo 'table inet filter {'; echo '}'",
		"iptables-legacy":  `printf '%s\n' '-P INPUT ACCEPT' '-N PVEFW-INPUT' '-A INPUT -j PVEFW-INPUT' '-A PVEFW-INPUT -j DROP'`,
		"ip6tables-legacy": "echo '-P INPUT DROP'",
	})
	rest := nodetest.Section("os", 0, "ID=debian") + nodetest.Section("nftables", 0, "") + nodetest.Section("end", 0, "")
	e, err := node.ParseEquipment(append(out, rest...))
	if err != nil {
		t.Fatal(err)
	}
	for network, want := range map[string]string{"10.0.0.0/24": "/etc/pve/local/host.fw", "fd00::/64": "ip6tables-legacy -I INPUT -p udp"} {
		ports := node.Ports{Network: netip.MustParsePrefix(network), Protocol: "udp", From: 5405, To: 5412}
		if f := e.BlockedBy(ports); f == nil || !strings.Contains(f.OpeningFor(5405, 5412, "").HowTo().String(), want) {
			t.Errorf("%s: want a remedy with %q for %v", network, want, f)
		}
		if c := e.OpenPorts(ports); c != nil {
			t.Errorf("%s: %v", network, c.Ops)
		}
	}
}

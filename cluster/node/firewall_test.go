package node_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
)

// blocksOf traces udpu's packets between a node with these filters and one of its peers, 10.0.0.1.
func blocksOf(filters []node.Filter, port, peerCount int) []machine.Block {
	own := machine.Endpoint{Address: netip.MustParseAddr("10.0.0.3"), Filters: filters}
	peer := machine.Endpoint{Name: "n1", Address: netip.MustParseAddr("10.0.0.1")}
	return machine.Traffic{Port: port, Transport: "udpu", PeerCount: peerCount}.BlockedBy(own, []machine.Endpoint{peer})
}

func TestAnOpeningIsLimitedToTheBlockedPeers(t *testing.T) {
	nft := func(table, hook string) string {
		return "table inet " + table + " {\nchain c {\ntype filter hook " + hook + " priority 0;\ndrop\n}\n}"
	}
	for _, tt := range []struct{ rules, want string }{
		{nft("fw", "input"), "nft insert rule inet fw c ip saddr 10.0.0.1 udp dport 5405 accept"},
		{nft("fw", "output"), "nft insert rule inet fw c ip daddr 10.0.0.1 udp dport 5405 accept"},
		{nft("firewalld", "input"), "--add-rich-rule='rule priority=-32768 family=ipv4 source address=10.0.0.1 port port=5405 protocol=udp accept'"},
		{nft("firewalld", "output"), "5405/udp to 10.0.0.1"},
		{"-P OUTPUT DROP", "iptables -I OUTPUT -d 10.0.0.1 -p udp"},
		{"-A INPUT -j ufw-user-input\n-A ufw-user-input -j DROP", "ufw prepend allow in from 10.0.0.1 to any port 5405"},
		{"-A INPUT -j ufw6-user-input\n-A ufw6-user-input -j DROP", "ufw prepend allow in from"},
		{"-A OUTPUT -j ufw-user-output\n-A ufw-user-output -j DROP", "ufw prepend allow out to 10.0.0.1 port 5405"},
		{"-A INPUT -j PVEFW-INPUT\n-A PVEFW-INPUT -j DROP", "IN ACCEPT -source 10.0.0.1 -p udp"},
	} {
		block := blocksOf(node.ParseFilter(tt.rules), 5405, 2)[0]
		if got := block.Filter.Open(5405, 5405, ""); !strings.Contains(got, tt.want) {
			t.Errorf("want %q in\n%s", tt.want, got)
		}
	}
}

// What opens ports has them open after the next boot too, and says by what.
func TestPortsAreOpenedForGood(t *testing.T) {
	firewalld := func(zones string) string {
		return `table inet firewalld {
	chain filter_INPUT {
		type filter hook input priority filter + 10; policy accept;
		jump filter_INPUT_ZONES
		reject with icmpx admin-prohibited
	}
	chain filter_INPUT_ZONES {
		` + zones + `
	}
	chain filter_IN_public {
		tcp dport 22 accept
	}
	chain filter_IN_internal {
		tcp dport 22 accept
	}
}`
	}
	const open = "Open the ports in the firewall on the node:\n  "
	tests := []struct {
		name, rules string
		from, to    int
		device      string
		want        string
	}{
		{"firewalld", firewalld("goto filter_IN_public"), 5405, 5412, "eth1",
			open + "firewall-cmd --zone=public --add-service=high-availability\n" +
				"  firewall-cmd --permanent --zone=public --add-service=high-availability"},
		{"firewalld, where the interface has a zone", firewalld("iifname \"eth1\" goto filter_IN_internal\n\t\tgoto filter_IN_public"), 5405, 5412, "eth1",
			open + "firewall-cmd --zone=internal --add-service=high-availability\n" +
				"  firewall-cmd --permanent --zone=internal --add-service=high-availability"},
		{"firewalld, and a port that the service does not have", firewalld("goto filter_IN_public"), 5500, 5500, "",
			open + "firewall-cmd --zone=public --add-port=5500/udp\n" +
				"  firewall-cmd --permanent --zone=public --add-port=5500/udp"},
		{"ufw", "-P INPUT DROP\n-N ufw-user-input\n-A INPUT -j ufw-user-input\n-A ufw-user-input -p tcp -m tcp --dport 22 -j ACCEPT\n", 5405, 5412, "eth1",
			open + "ufw allow in on eth1 to any port 5405:5412 proto udp"},
		{"ufw with a rule that denies", "-A OUTPUT -j ufw-user-output\n-A ufw-user-output -p udp -j DROP\n", 5405, 5412, "",
			open + "ufw prepend allow out to any port 5405:5412 proto udp"},
		{"firewalld, outgoing", "table inet firewalld {\nchain c {\ntype filter hook output priority 10;\ndrop\n}\n}", 5405, 5412, "",
			"Allow 5405-5412/udp in the firewalld policy whose ingress zone is HOST."},
		{"iptables", "-P INPUT DROP\n", 5405, 5412, "eth1",
			open + "iptables -I INPUT -p udp --dport 5405:5412 -j ACCEPT\n" +
				"To make the new firewall rule persistent on Debian, run this on the node:\n  netfilter-persistent save\n" +
				"On Red Hat, run this instead:\n  service iptables save"},
		{"nftables", "table inet fw {\n\tchain c {\n\t\ttype filter hook input priority filter; policy drop;\n\t}\n}\n", 5500, 5500, "",
			open + "nft insert rule inet fw c udp dport 5500 accept\n" +
				`If table inet fw is loaded at boot, also add "udp dport 5500 accept" at the top of chain c in the file that defines it.`},
		{"Proxmox VE's firewall for nftables", "table inet proxmox-firewall {\nchain output {\ntype filter hook output priority 0;\ndrop\n}\n}",
			5405, 5412, "",
			`Add the line "OUT ACCEPT -p udp -dport 5405:5412" as the first rule under [RULES] in /etc/pve/local/host.fw on the node.` +
				"\nIf /etc/pve is read-only there, turn the firewall off with `systemctl stop proxmox-firewall` first, and start it again after the edit."},
		{"Proxmox VE's firewall", "-P INPUT ACCEPT\n-N PVEFW-INPUT\n-A INPUT -j PVEFW-INPUT\n-A PVEFW-INPUT -j DROP\n", 5405, 5412, "",
			`Add the line "IN ACCEPT -p udp -dport 5405:5412" as the first rule under [RULES] in /etc/pve/local/host.fw on the node.` +
				"\nIf /etc/pve is read-only there, turn the firewall off with `pve-firewall stop` first, and start it again after the edit."},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			filters := examined(t, "filter", tt.rules).Filter
			i := slices.IndexFunc(filters, func(f node.Filter) bool { return f.Blocks(tt.from) })
			if i < 0 {
				t.Fatalf("nothing blocks port %d: %+v", tt.from, filters)
			}
			if got := blocksOf(filters, tt.from, 1); len(got) != 1 || got[0].Filter.Open(tt.from, tt.to, tt.device) != tt.want {
				t.Errorf("the trace finds %v", got)
			}
			if got := filters[i].Open(tt.from, tt.to, tt.device); got != tt.want {
				t.Errorf("got\n%s\nwant\n%s", got, tt.want)
			}
		})
	}
}

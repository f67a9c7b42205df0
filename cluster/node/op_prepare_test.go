package node_test

import (
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

func planWith(ops ...op.Op) *node.Plan {
	return &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}, Steps: []node.Step{{ID: "one", Do: node.ActOn([]string{"n1"}, ops...)}}}
}

func TestAJournalCanNameOnlyCorosyncsPackagesAndPorts(t *testing.T) {
	packages := map[string]bool{
		"apt-get corosync":        true,
		"zypper corosync-qnetd":   true,
		"dnf corosync-qdevice":    true,
		"apt-get":                 false,
		"bash corosync":           false,
		"apt-get corosync telnet": false,
		"apt-get -y corosync":     false,
	}
	rules := map[string]bool{
		"ufw 10.0.0.0/24 udp 5404-5412":                                   true,
		"firewalld-permanent fd00::/64 tcp 5403 public":                   true,
		"nft 10.0.0.7 udp 6999-7000 ip filter INPUT":                      true,
		"nft-file 10.0.0.7 tcp 5403 inet filter input /etc/nftables.conf": true,
		"nft-file 10.0.0.7 tcp 5403 inet filter input /etc/profile":       false,
		"nft 10.0.0.7 tcp 5403 inet filter input;flush":                   false,
		"nft 10.0.0.7 tcp 5403 inet filter":                               false,
		"ufw any udp 5404-5412":                                           false,
		"ufw 10.0.0.0/24 tcp 22":                                          false,
		"ufw 10.0.0.0/24 udp 1-65535":                                     false,
		"iptables 10.0.0.0/24 udp 5404-5412":                              false,
		"":                                                                false,
	}
	for kind, names := range map[op.Kind]map[string]bool{
		op.KindDownloadPackages: packages, op.KindInstallPackages: packages, op.KindOpenPorts: rules, op.KindClosePorts: rules,
	} {
		for name, isAllowed := range names {
			if err := planWith(op.Op{Kind: kind, Name: name}).Check(); (err == nil) != isAllowed {
				t.Errorf("%s %q: %v", kind, name, err)
			}
		}
	}
}

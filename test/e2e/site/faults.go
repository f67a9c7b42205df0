//go:build linux && node

package site

import (
	"fmt"
	"net/netip"
	"strings"
)

// Sh is a plant or mend that runs a script on a node.
func Sh(node, script string) func(*Site) { return func(s *Site) { s.On(node, script) } }

// OnAll is Sh on every node.
func OnAll(script string) func(*Site) {
	return func(s *Site) { s.OnEach(script) }
}

// Both is a plant or mend that does several things in order.
func Both(fs ...func(*Site)) func(*Site) {
	return func(s *Site) {
		for _, f := range fs {
			f(s)
		}
	}
}

// Parts of scripts that plant faults.
const (
	ConfFile = "/etc/corosync/corosync.conf"
	// BumpVersion raises config_version by one.
	BumpVersion  = "v=$(sed -n 's/^[[:space:]]*config_version: *//p' " + ConfFile + "); sed -i \"s/config_version: $v/config_version: $((v+1))/\" " + ConfFile + "; "
	StopCorosync = "systemctl stop corosync; "
)

// Parts of scripts that change a node by hand.
const (
	NewKey      = "head -c 256 /dev/urandom >/etc/corosync/authkey; "
	AddSetting  = "sed -i '/^totem {/a max_messages: 16' " + ConfFile + "; "
	StopCleanly = "systemctl stop pacemaker corosync; "
)

// Awaiting is a plant or mend that calls Until.
func Awaiting(what string) func(*Site) { return func(s *Site) { s.Until(what) } }

// Readdress gives a node another address on a link, in place of the one it has.
func (s *Site) Readdress(node string, link int, from, to string) {
	s.T.Helper()
	s.On(node, fmt.Sprintf("ip addr del %s/24 dev link%d && ip addr add %s/24 dev link%d", from, link, to, link))
}

// NewAddress is an address in the network of a link that no node has.
func (s *Site) NewAddress(node string, link int) string {
	a := s.Node(node).Addr(link).As4()
	a[3] += 100
	return netip.AddrFrom4(a).String()
}

// Reinstall makes a node what it is after a new installation, and then runs a
// script there.
func (s *Site) Reinstall(node, then string) {
	s.T.Helper()
	s.On(node, `systemctl stop corosync
rm -rf /etc/corosync/* /var/lib/corosync/* /var/lib/clusterctl
cat >/etc/corosync/corosync.conf <<'END'
totem {
  version: 2
  cluster_name: debian
  crypto_cipher: none
  crypto_hash: none
}
quorum {
  provider: corosync_votequorum
}
nodelist {
  node {
    name: node1
    nodeid: 1
    ring0_addr: 127.0.0.1
  }
}
END
`+then)
}

// SSHOnly are rules for nftables that let only SSH in.
const SSHOnly = `#!/usr/sbin/nft -f
flush ruleset
table inet filter {
	chain input {
		type filter hook input priority filter; policy drop;
		ct state established,related accept
		iifname "lo" accept
		tcp dport 22 accept
	}
}
`

// Scripts that show what a drill has left on a node.
const (
	ListRules = "nft list ruleset"
	ListDrill = ListRules + "; systemctl list-units --all --no-legend 'clusterctl-drill*'"
)

// AwaitNoTraceOfADrill waits until no rule or unit of a drill is left, and status finds no problem.
func (s *Site) AwaitNoTraceOfADrill() {
	s.T.Helper()
	s.Await("no rule and no unit is left", func() bool { return !strings.Contains(fmt.Sprint(s.ReadEach(ListDrill)), "drill") })
	s.GoodStatus()
}

//go:build linux

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
)

// ManagerPackages are the Options.Packages that UseNetworkManager and UseNetplan need, and a DHCP server.
func ManagerPackages() []string { return []string{"dnsmasq-base", "netplan.io", "network-manager"} }

func (o *Options) hasManager() bool {
	return slices.Contains(o.Packages, "netplan.io") || slices.Contains(o.Packages, "network-manager")
}

// resetNICs installs a unit that leaves the NICs as a new kernel finds them. A container's network namespace outlives a reboot.
const resetNICs = `set -e
cat >/etc/systemd/system/reset-nics.service <<'END'
[Unit]
DefaultDependencies=no
Before=sysinit.target systemd-networkd.service
[Service]
Type=oneshot
RemainAfterExit=yes
WorkingDirectory=/sys/class/net
ExecStart=/bin/sh -ec 'for nic in mgmt* link*; do ip addr flush dev $$nic; ip link set $$nic down; done'
[Install]
WantedBy=sysinit.target
END
systemctl -q --no-reload enable reset-nics
`

// UseNetworkManager boots the container again, with addresses that come only from NetworkManager. mgmt0 and link0 have
// profiles, and the other NICs have none. gateway is the default gateway, on link0.
func (n *Node) UseNetworkManager(ctx context.Context, gateway netip.Addr) error {
	const script = `systemctl -q --no-reload disable systemd-networkd
printf '[main]\nno-auto-default=*\n' >/etc/NetworkManager/conf.d/server.conf
umask 077
add() {
	nmcli --offline connection add type ethernet con-name "Wired $1" ifname "$1" ipv6.method ignore ipv4.method manual \
		ipv4.addresses "$2" ipv4.gateway "$3" >"/etc/NetworkManager/system-connections/$1.nmconnection"
}
add mgmt0 %s/24 ''
add link0 %s/24 %s
`
	return n.bootWithManager(ctx, fmt.Sprintf(script, n.Addr(Mgmt), n.Addr(0), gateway))
}

// UseNetplan is UseNetworkManager for /etc/netplan/50-lab.yaml and systemd-networkd.
func (n *Node) UseNetplan(ctx context.Context, gateway netip.Addr) error {
	const text = `network:
  version: 2
  ethernets:
    mgmt0: {link-local: [], addresses: [%s/24]}
    link0: {link-local: [], addresses: [%s/24], routes: [{to: default, via: %s}]}
`
	if err := n.WriteFile("/etc/netplan/50-lab.yaml", fmt.Appendf(nil, text, n.Addr(Mgmt), n.Addr(0), gateway), 0o600); err != nil {
		return err
	}
	return n.bootWithManager(ctx, "systemctl -q --no-reload disable NetworkManager")
}

func (n *Node) bootWithManager(ctx context.Context, script string) error {
	if _, err := n.Run(ctx, resetNICs+script); err != nil {
		return err
	}
	if err := n.Kill(ctx); err != nil {
		return err
	}
	if err := n.Boot(ctx); err != nil {
		return err
	}
	_, err := n.Run(ctx, "systemctl start network-online.target")
	return err
}

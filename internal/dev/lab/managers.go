//go:build linux

package lab

import (
	"context"
	"fmt"
	"slices"
)

// ManagerPackages are the Options.Packages that UseNetworkManager and UseNetplan need.
func ManagerPackages() []string { return []string{"netplan.io", "network-manager"} }

func (o *Options) hasManager() bool {
	return slices.ContainsFunc(ManagerPackages(), func(p string) bool { return slices.Contains(o.Packages, p) })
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

// UseNetworkManager boots the container again, with addresses that come only from NetworkManager. The profile of link0 is
// called "Wired link0".
func (n *Node) UseNetworkManager(ctx context.Context) error {
	script := "systemctl -q --no-reload disable systemd-networkd\numask 077\n"
	for link := Mgmt; link < n.lab.options.Links; link++ {
		script += fmt.Sprintf("nmcli --offline connection add type ethernet con-name 'Wired %[1]s' ifname %[1]s ipv6.method ignore "+
			"ipv4.method manual ipv4.addresses %[2]s/24 >/etc/NetworkManager/system-connections/%[1]s.nmconnection\n",
			linkDevice(link), n.Addr(link))
	}
	return n.bootWithManager(ctx, script)
}

// UseNetplan boots the container again, with addresses that come only from /etc/netplan/50-lab.yaml and systemd-networkd.
func (n *Node) UseNetplan(ctx context.Context) error {
	text := "network:\n  version: 2\n  ethernets:\n"
	for link := Mgmt; link < n.lab.options.Links; link++ {
		text += fmt.Sprintf("    %s:\n      link-local: []\n      addresses: [%s/24]\n", linkDevice(link), n.Addr(link))
	}
	if err := n.WriteFile("/etc/netplan/50-lab.yaml", []byte(text), 0o600); err != nil {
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

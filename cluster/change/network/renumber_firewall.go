package network

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// checkFirewall refuses a change during or after which Proxmox VE's firewall would lock out a node or this computer.
func (r *renumbering) checkFirewall() {
	var closed, missing []string
	for i := range r.Networks {
		n := &r.Networks[i]
		if sources := r.lockedOutOf(n); len(sources) > 0 {
			closed, missing = append(closed, n.Node), append(missing, sources...)
		}
	}
	if len(closed) == 0 {
		return
	}
	missing = lists.SortedSet(missing)
	commands := r.Uses[closed[0]].firewall.AllowCommands(missing)
	remedy := howto.Join(howto.Step("First allow these addresses by running this on any one node",
		howto.OnAny(strings.Join(commands, " && "))),
		howto.Step("Also check that no firewall rule drops their traffic"))
	r.ps.AddHarm(problem.Outage, problem.CodeLockout, nil, "", remedy,
		"the Proxmox VE firewall on %s would lock out %s during or after the change", problem.NamesOrCount(closed), shortList(missing))
}

// lockedOutOf returns the networks and addresses that a node's firewall has to allow first.
func (r *renumbering) lockedOutOf(n *Host) (missing []string) {
	const sshPort, apiPort = 22, 8006
	firewall, own := r.Uses[n.Node].firewall, r.managementMove(n)
	if !firewall.IsOn() || !own.old.IsValid() {
		return nil
	}
	allows := func(from netip.Addr, to netip.Prefix, port int) bool {
		return firewall.Allows(pveconf.Connection{From: from, To: to, Device: own.device, Port: port})
	}
	for i := range r.Networks {
		peer := r.managementMove(&r.Networks[i])
		for _, port := range []int{sshPort, apiPort} {
			if peer == own || !allows(peer.old.Addr(), own.old, port) && peer.old.Masked() == peer.new.Masked() {
				continue
			}
			for _, from := range []netip.Prefix{peer.old, peer.new} {
				if !allows(from.Addr(), own.old, port) || !allows(from.Addr(), own.new, port) {
					missing = append(missing, from.Masked().String())
				}
			}
		}
	}
	// If no known rule lets this computer in, it is not known whether that depends on the subnet.
	mayChange := own.old.Masked() != own.new.Masked() || allows(n.Client, own.old, sshPort)
	isListed := own.old.Contains(n.Client) && slices.Contains(missing, own.old.Masked().String())
	if n.Client.IsGlobalUnicast() && mayChange && !isListed && !allows(n.Client, own.new, sshPort) {
		missing = append(missing, n.Client.String())
	}
	return missing
}

// managementMove returns the address that Proxmox VE uses for a node. Its old and new are equal if it stays.
func (r *renumbering) managementMove(n *Host) (move addressMove) {
	f := r.v.Node(n.Node).Facts
	if f == nil || f.PVE == nil {
		return move
	}
	name, _, _ := strings.Cut(f.Hostname, ".")
	a, _ := netip.ParseAddr(f.PVE.Addresses[name])
	a = cmp.Or(a, n.Login)
	for _, moved := range r.nodes {
		if i := slices.IndexFunc(moved.moves, func(m addressMove) bool { return m.old.Addr() == a }); i >= 0 {
			return moved.moves[i]
		}
	}
	for _, d := range n.Devices {
		if i := slices.IndexFunc(d.Addresses, func(p netip.Prefix) bool { return p.Addr() == a }); i >= 0 {
			return addressMove{device: d.Name, old: d.Addresses[i], new: d.Addresses[i]}
		}
	}
	return move
}

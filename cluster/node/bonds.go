package node

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/problem"
)

// BondFault says why a bond has less redundancy or bandwidth than its ports promise.
type BondFault struct {
	Bond    string
	Message string
	Remedy  string
}

// FindBondFaults reads the sections of script/bonds.sh, and returns the faults in the order of the bonds.
// With the sections of script/doctor.sh, it also finds the ports of the interfaces file that a bond lacks.
func FindBondFaults(sec map[string]Section) []BondFault {
	// Unchecked: these are files of the kernel. Reading fails only for a bond that is gone, or a port that the bond calls down.
	var faults []BondFault
	configured := configuredBondPorts(sec)
	for _, section := range slices.Sorted(maps.Keys(sec)) {
		name, isBond := strings.CutPrefix(section, "bond:")
		if !isBond {
			continue
		}
		b := parseBond(name, sec[section].Unchecked())
		b.configured = configured[name]
		for i, port := range b.ports {
			if strings.TrimSpace(sec["carrier:"+port.name].Unchecked()) == "0" {
				b.ports[i].isUp = false
			}
		}
		faults = append(faults, b.faults()...)
	}
	return faults
}

// configuredBondPorts returns the ports of each bond that the interfaces file brings up.
func configuredBondPorts(sec map[string]Section) map[string][]string {
	// Unchecked: a node without ifupdown or its file has no configured ports.
	program := ifupdown.Ifupdown
	if sec["ifreload"].Unchecked() != "" {
		program = ifupdown.Ifupdown2
	}
	all := ifupdown.Parse(sec["interfacesfile"].uncheckedBytes()).Read(program).Interfaces()
	isUsed := map[string]bool{}
	for _, i := range all {
		for _, lower := range append(i.NamedPorts(), i.Parent) {
			device, _, _ := strings.Cut(lower, ".")
			isUsed[device] = true
		}
	}
	ports := map[string][]string{}
	for _, i := range all {
		if i.Kind == ifupdown.Bond && (i.Auto || isUsed[i.Name]) {
			ports[i.Name] = slices.Compact(slices.Sorted(slices.Values(i.NamedPorts())))
		}
	}
	return ports
}

// bond is what a file in /proc/net/bonding says. Linux shows aggregator and partner only for
// 802.3ad, and only to root.
type bond struct {
	name       string
	aggregator string // the id of the group of ports that carries the traffic
	partner    string // the MAC address of the switch at that group
	ports      []bondPort
	configured []string // its ports in the interfaces file
}

type bondPort struct {
	name       string
	isUp       bool
	aggregator string
}

// noPartner is the partner of a bond that receives no LACP packets.
const noPartner = "00:00:00:00:00:00"

// parseBond reads what bond_procfs.c of Linux writes.
func parseBond(name, text string) bond {
	b := bond{name: name}
	var port *bondPort // nil above the first port
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		switch {
		case key == "Slave Interface":
			b.ports = append(b.ports, bondPort{name: value})
			port = &b.ports[len(b.ports)-1]
		case key == "Partner Mac Address":
			b.partner = value
		case key == "Aggregator ID" && port == nil:
			b.aggregator = value
		case key == "Aggregator ID":
			port.aggregator = value
		case key == "MII Status" && port != nil:
			port.isUp = value == "up"
		}
	}
	return b
}

func (b bond) faults() []BondFault {
	var faults []BondFault
	add := func(remedy, format string, args ...any) {
		faults = append(faults, BondFault{b.name, fmt.Sprintf(format, args...), remedy})
	}
	if len(b.ports) < len(b.configured) { // the names prove nothing, since the file may use alternative ones
		add("Check the kernel log on the node. A NIC may have been renamed.",
			"bond %s has only %d of the ports configured in %s (%s)",
			b.name, len(b.ports), InterfacesPath, problem.AndList(b.configured))
	}
	var down, idle []string
	for _, port := range b.ports {
		switch {
		case !port.isUp:
			down = append(down, port.name)
		case b.aggregator != "" && port.aggregator != b.aggregator:
			idle = append(idle, port.name)
		}
	}
	working := len(b.ports) - len(down)
	if len(down) > 0 {
		add("Check the cable, the NIC and the switch port.", "bond %s has no link on %s (%d of %d ports up)",
			b.name, problem.AndList(down), working, len(b.ports))
	}
	switch {
	case working > 0 && b.partner == noPartner:
		add("Enable LACP on the switch ports, or use active-backup mode.",
			"bond %s is in 802.3ad mode but has no LACP partner, so it can use only one port", b.name)
	case len(idle) > 0:
		add("Put all of the bond's switch ports into one LACP group. If they are on two switches, this requires MLAG.",
			"bond %s is not sending traffic over %s (not in the active LACP group)", b.name, problem.AndList(idle))
	}
	return faults
}

package node

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
)

// BondsScript reads the bonds of a node for FindBondFaults. It follows SectionsScript.
//
//go:embed script/bonds.sh
var BondsScript string

// BondFault says why a bond has less redundancy or bandwidth than its ports promise.
type BondFault struct {
	Bond    string
	Message string
	Remedy  string
}

// FindBondFaults reads the sections of BondsScript, and returns the faults in the order of the bonds.
func FindBondFaults(sec map[string]Section) []BondFault {
	var faults []BondFault
	for _, section := range slices.Sorted(maps.Keys(sec)) {
		name, isBond := strings.CutPrefix(section, "bond:")
		if !isBond {
			continue
		}
		b := parseBond(name, string(sec[section].Out))
		for i, port := range b.ports {
			if strings.TrimSpace(string(sec["carrier:"+port.name].Out)) == "0" {
				b.ports[i].isUp = false
			}
		}
		faults = append(faults, b.faults()...)
	}
	return faults
}

// bond is what a file in /proc/net/bonding says. Linux shows aggregator and partner only for
// 802.3ad, and only to root.
type bond struct {
	name       string
	aggregator string // the id of the group of ports that carries the traffic
	partner    string // the MAC address of the switch at that group
	ports      []bondPort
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
		add("check the cable, the NIC and the switch port", "the bond %s has no link on %s: %d of %d ports are up",
			b.name, problem.AndList(down), working, len(b.ports))
	}
	switch {
	case working > 0 && b.partner == noPartner:
		add("enable LACP on the switch ports, or use the mode active-backup",
			"the bond %s is in mode 802.3ad and has no LACP partner, so it uses one port at most", b.name)
	case len(idle) > 0:
		add("put all its switch ports into one LACP group, which needs MLAG across two switches",
			"the bond %s sends no traffic over %s, outside its active LACP group", b.name, problem.AndList(idle))
	}
	return faults
}

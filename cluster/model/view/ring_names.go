package view

import (
	"net/netip"

	"clusterctl/cluster/node"
)

// A ring address may be a name. corosync resolves it at the start, and again in every
// reload. If the name then resolves to another address, corosync refuses the reload,
// whatever else the reload is for (seen on 3.1.7). It also refuses the reload that would
// roll a change back. The way out is to replace the name by the address that corosync uses.

// MovedName is a ring address that is a name, if the name no longer resolves to the address
// that corosync uses.
type MovedName struct {
	Node node.ID
	Link int
	Name string
	Used netip.Addr
}

// MovedNames finds the MovedNames in the configuration.
func (v *View) MovedNames() []MovedName {
	var all []MovedName
	for _, n := range v.EffectiveConfig().Nodes {
		for link, name := range n.Addrs {
			for _, f := range v.ReachedFacts() {
				used, isOld := f.OldAddress(n.ID, link, name)
				found, wasAsked := f.Resolved[name]
				isLost := used.IsValid() && wasAsked && len(found) == 0 && f.Knows(node.PartNames)
				if isOld || isLost {
					all = append(all, MovedName{n.ID, link, name, used})
					break
				}
			}
		}
	}
	return all
}

// UsedNames returns all ring addresses of a link that are names, as far as a member shows the address behind them.
func (v *View) UsedNames(link int) []MovedName {
	var all []MovedName
	for _, n := range v.EffectiveConfig().Nodes {
		name := n.Addrs[link]
		for _, f := range v.ReachedFacts() {
			if used, _ := f.OldAddress(n.ID, link, name); name != "" && !IsIP(name) && used.IsValid() && !used.IsLoopback() {
				all = append(all, MovedName{n.ID, link, name, used})
				break
			}
		}
	}
	return all
}

package packetfilter

import "slices"

// MayBeDroppedBy reports whether a rule drops the packet for some of the addresses and interfaces that it leaves open.
// A rule with a condition that is not modelled is no suspect, and neither is one that follows a rule which may accept the packet.
func (p Packet) MayBeDroppedBy(e *Entry, rule Drop) bool {
	// A caller asks about each rule in turn, and there can be thousands.
	f, isKnown := e.fates.Load(p)
	if !isKnown {
		f = p.fateAt(e)
		e.fates.Store(p, f)
	}
	return f.(fate).suspects[rule]
}

// SingleRule returns the entry of a chain that has only one rule, or PolicyDrop.
func SingleRule(family, hook string, rule Drop) *Entry {
	c := &Chain{Family: family, Name: rule.Chain, Hook: hook, Rules: []string{rule.Rule}}
	if rule.Rule == PolicyDrop {
		c.Policy, c.Rules = "drop", nil
	}
	return NewEntry(c, []*Chain{c})
}

// Reachable returns the chain of an entry, and then those that its jumps lead to.
func Reachable(e *Entry) []*Chain {
	found, seen := []*Chain{e.hooked}, map[*Chain]bool{e.hooked: true}
	for i := 0; i < len(found); i++ {
		for _, line := range found[i].Rules {
			for _, rule := range Expand(line) {
				_, to := Verdict(rule)
				if next := findTarget(e.chains, found[i], to); next != nil && !seen[next] {
					found, seen[next] = append(found, next), true
				}
			}
		}
	}
	return found
}

// Drops returns the rules behind an entry that drop or reject any packets.
func Drops(e *Entry) []Drop {
	drops := func(rule string) bool {
		does, _ := Verdict(rule)
		return does == "drop" || does == "reject"
	}

	var all []Drop
	for _, c := range Reachable(e) {
		for _, line := range c.Rules {
			if slices.ContainsFunc(Expand(line), drops) {
				all = append(all, Drop{c.Name, line})
			}
		}
	}
	if e.hooked != nil && e.hooked.Policy == "drop" {
		all = append(all, Drop{e.hooked.Name, PolicyDrop})
	}
	return all
}

// findTarget returns the chain that a jump leads to, or nil if its target is no chain, such as LOG.
func findTarget(chains []*Chain, from *Chain, target string) *Chain {
	for _, c := range chains {
		if c.Name == target && c.Program == from.Program && c.Family == from.Family && c.Table == from.Table {
			return c
		}
	}
	return nil
}

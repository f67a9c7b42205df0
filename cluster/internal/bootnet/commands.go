package bootnet

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
)

// Change is a change of a device's addresses. A zero field changes nothing.
type Change struct {
	Device      string
	Add, Remove netip.Prefix
	Gateway     netip.Addr // the new default gateway
}

// HowTo returns a remedy that ends with the command which makes changes, now and for the next boot. task says in words what
// that does. It returns "" if there is no such command.
func (c Config) HowTo(n *view.Node, task string, changes ...Change) string {
	var saving, activating, dropped []string
	left := len(changes)
	for _, d := range c.devices {
		own := slices.DeleteFunc(slices.Clone(changes), func(change Change) bool { return change.Device != d.Name })
		m := c.managerOf(d)
		if len(own) == 0 || m == nil {
			continue
		}
		commands := m.save(d, own)
		if len(commands) == 0 || slices.ContainsFunc(own, c.removesForeign) {
			return ""
		}
		command, affectsAll := m.activate(d)
		saving, activating, left = append(saving, commands...), append(activating, command), left-len(own)
		for _, other := range c.devices {
			if other.Name == d.Name || affectsAll && isInCharge(m, other) {
				dropped = append(dropped, c.foreignAddresses(other)...)
			}
		}
	}
	if left > 0 {
		return ""
	}
	if len(dropped) > 0 {
		slices.Sort(dropped)
		task += fmt.Sprintf(" (this also removes %s, so first move floating addresses to another node, and make others permanent)",
			problem.AndList(slices.Compact(dropped)))
	}
	return task + ": " + commandOn(n, append(saving, slices.Compact(activating)...))
}

// removesForeign reports whether a change removes an address that DHCP or a script would bring back.
func (c Config) removesForeign(change Change) bool {
	_, a := c.find(change.Remove.Addr())
	return change.Remove.IsValid() && !c.IsStatic(a.Local) && (a.Dynamic || slices.Contains(c.others, a.Local))
}

// foreignAddresses returns those that a manager removes when it applies its settings, because they are not its own.
func (c Config) foreignAddresses(d device) (all []string) {
	for _, a := range d.Addresses {
		if a.Local.IsGlobalUnicast() && !a.Dynamic && !c.IsStatic(a.Local) {
			all = append(all, a.Local.String())
		}
	}
	return all
}

func commandOn(n *view.Node, commands []string) string {
	if len(commands) == 0 {
		return ""
	}
	return view.CommandOnNode(n, strings.Join(commands, " && "))
}

var safeInDoubleQuotes = regexp.MustCompile(`^[\w .,:/=+\[\]{}-]+$`)

// quote is ssh.Quote, but prefers double quotes. They stay readable inside the single quotes of an ssh command.
func quote(word string) string {
	if ssh.Quote(word) != word && safeInDoubleQuotes.MatchString(word) {
		return `"` + word + `"`
	}
	return ssh.Quote(word)
}

// familyOf returns "4" or "6", as in ipv4.method and gateway6.
func familyOf(a netip.Addr) string {
	if a.Is4() {
		return "4"
	}
	return "6"
}

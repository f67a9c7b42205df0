package network

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// hostParameter matches the parameters in which a word is taken for a host name.
var hostParameter = regexp.MustCompile(`^ip$|addr|^host(name|_list)?$|server|portal|^device$|url|gateway`)

// checkResources refuses the parameters of resources that the change would break, and names other values of the CIB.
func (r *renumbering) checkResources() {
	for _, s := range r.Found.CIB.Settings {
		if isFloatingAddress(s) {
			r.checkFloatingAddress(s)
			continue
		}
		switch f, place := r.judgeSetting(s), (search.Setting{Setting: s}); {
		case f.breaks() && s.Resource.ID != "" && !r.pingsNewNetwork(s):
			r.refuse(s.Resource.ID, "", settingRemedy(s, f),
				"%s refers to %s and would stop working after renumbering", place, shortList(f.words))
		case len(f.words) > 0:
			r.ps.AddNote(problem.Harmless("the value is only a mention; a parameter that a resource needs is a harm"),
				problem.CodeLeftToDo, "", howto.Step("Check whether the value needs to be updated"),
				"%s refers to %s", place, shortList(f.words))
		}
	}
}

func (r *renumbering) judgeSetting(s crm.Setting) (f finding) {
	cib, own := r.Found.CIB, referencesIn(s.Value)
	list, isExport := slices.Clone(own), s.Name == "clientspec"
	for _, d := range cib.Definitions {
		if isExport && cib.Parameter(d.ID, "directory") == cib.Parameter(s.Resource.ID, "directory") {
			list = append(list, referencesIn(cib.Parameter(d.ID, s.Name))...)
		}
	}
	for _, n := range r.nodes {
		refs := own
		if hostParameter.MatchString(s.Name) {
			refs = slices.Concat(own, r.namesIn(n.Node, s.Value))
		}
		for _, ref := range refs {
			r.judge(&f, n.Node, ref, list, isExport)
		}
	}
	return f
}

func isPingList(s crm.Setting) bool {
	return s.Name == "host_list" && strings.HasPrefix(s.Resource.Type, "ping")
}

// pingsNewNetwork reports whether a setting has a ping target in a new network of each node.
func (r *renumbering) pingsNewNetwork(s crm.Setting) bool {
	lacksTarget := func(n *renumberedNode) bool {
		return !slices.ContainsFunc(referencesIn(s.Value), func(ref reference) bool {
			return !r.isLost(n.Node, ref.host) && slices.ContainsFunc(n.moves, func(m addressMove) bool { return m.new.Contains(ref.host) })
		})
	}
	return isPingList(s) && !slices.ContainsFunc(r.nodes, lacksTarget)
}

// settingRemedy never shows the value, which may have a password.
func settingRemedy(s crm.Setting, f finding) howto.Remedy {
	command := setParameter(s.Resource, s.Name, "VALUE")
	switch {
	case isPingList(s):
		return howto.Join(howto.Step("First add a ping target in the new network, such as the router. Run this on any node",
			howto.OnAny(command)),
			howto.Step("After renumbering, remove the old target"))
	case s.Resource.Class == "stonith":
		return howto.Join(howto.Step("First give the fence device an address that the nodes can reach both before and after renumbering"),
			howto.Step("Then set that address in the resource by running this on any node", howto.OnAny(command)))
	case s.Name == "clientspec":
		return howto.Join(howto.Step("First add a second resource that exports the directory to "+shortList(f.missing)),
			howto.Step("After renumbering, remove the old resource"))
	case len(f.changes) == 0:
		return whileStopped(s.Resource, howto.Step("Change the parameter to use "+shortList(f.missing), howto.OnAny(command)))
	}
	return whileStopped(s.Resource, howto.Step("In the parameter, change "+shortList(f.changes), howto.OnAny(command)))
}

func setParameter(d crm.Definition, name, value string) string {
	return ssh.Quote("crm_resource", "--resource", d.ID, "--set-parameter", name, "--parameter-value", value)
}

const renumberAgain = "Then run clusterctl renumber again."

// whileStopped returns the remedy for a resource that cannot have the old and the new addresses at once.
func whileStopped(d crm.Definition, change howto.Remedy) howto.Remedy {
	role := ssh.Quote("crm_resource", "--resource", d.Top, "--meta", "--set-parameter", "target-role", "--parameter-value")
	return howto.Join(
		howto.Step("First stop the resource by running this on any node", howto.OnAny(role+" Stopped && crm_resource --wait")),
		change,
		howto.Say(renumberAgain),
		howto.Step("Finally, start the resource", howto.OnAny(role+" Started")))
}

func isFloatingAddress(s crm.Setting) bool {
	return s.Name == "ip" && strings.HasPrefix(s.Resource.Type, "IPaddr") || s.Name == "ipv6addr" && s.Resource.Type == "IPv6addr"
}

// checkFloatingAddress refuses an address that could no longer start. Unless its agent is given the interface and the
// prefix length, it takes them from the node's own address in that network (findif.sh in resource-agents).
func (r *renumbering) checkFloatingAddress(s crm.Setting) {
	a, _ := netip.ParseAddr(s.Value)
	var leaving, devices []string
	var move addressMove
	for _, n := range r.nodes {
		if slices.ContainsFunc(n.moves, func(m addressMove) bool { return m.new.Addr() == a }) {
			r.ps.Add(problem.CodeAddress, n.Node, howto.Step("Choose an unused address"),
				"the new address %s is already used by resource %s", a, s.Resource.ID)
		}
		if m, isLeft := n.leaves(a); isLeft {
			leaving, devices, move = append(leaving, n.Node), append(devices, m.device), m
		}
	}
	if len(leaving) == 0 {
		return
	}
	var pins []string
	for _, p := range [][2]string{{"nic", move.device}, {"cidr_netmask", fmt.Sprint(move.old.Bits())}} {
		if r.Found.CIB.Parameter(s.Resource.ID, p[0]) == "" {
			pins = append(pins, setParameter(s.Resource, p[0], p[1]))
		}
	}
	change := setParameter(s.Resource, s.Name, r.proposeAddress(a))
	if move.new.Bits() != move.old.Bits() {
		change += " && " + setParameter(s.Resource, "cidr_netmask", fmt.Sprint(move.new.Bits()))
	}
	nodes := problem.NamesOrCount(leaving)
	remedy := whileStopped(s.Resource, howto.Step("Move the floating address and its clients to the new network", howto.OnAny(change)))
	moveLater := howto.Step("After renumbering, move the floating address and its clients to the new network. Run this on any node",
		howto.OnAny(change))
	if s.Resource.Type == "IPaddr2" && a.Is4() && len(slices.Compact(devices)) == 1 {
		if len(pins) == 0 {
			r.ps.AddUndone(problem.CodeLeftToDo, "", moveLater, "resource %s has the floating address %s, but %s will leave the network %s",
				s.Resource.ID, a, nodes, move.old.Masked())
			return
		}
		remedy = howto.Join(
			howto.Step("First pin the address to its interface, which restarts the resource. Run this on any node",
				howto.OnAny(strings.Join(pins, " && ")+" && crm_resource --wait")),
			howto.Say(renumberAgain),
			moveLater)
	}
	r.refuse(s.Resource.ID, "", remedy, "resource %s could no longer start on %s because its floating address %s is in the old network %s",
		s.Resource.ID, nodes, a, move.old.Masked())
}

// proposeAddress returns the address with the same host part in the new network, or a placeholder.
func (r *renumbering) proposeAddress(a netip.Addr) string {
	for _, rule := range r.rules {
		if !rule.old.Contains(a) {
			continue
		}
		if next, err := rule.replace(netip.PrefixFrom(a, rule.old.Bits())); err == nil {
			return next.Addr().String()
		}
	}
	return "ADDRESS"
}

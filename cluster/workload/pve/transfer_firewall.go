package pve

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

const clusterFirewall = "firewall/cluster.fw"

// checkFirewall refuses guests whose rules would not protect them in the cluster as they do now.
func (t *transfer) checkFirewall() {
	own, theirs := ParseFirewallFile(t.own[clusterFirewall]), ParseFirewallFile(t.cluster[clusterFirewall])
	var enabled []string
	for _, g := range t.guests {
		rules := ParseFirewallFile(t.own[g.Firewall()])
		needed := own.DefinitionsFor(rules)
		if rules.IsEnabled() {
			enabled = append(enabled, t.asNow(g).ID)
		}
		if rules.IsEnabled() && own.IsEnabled() && len(own[blacklist]) > 0 {
			needed = own.WithDefinition(needed, blacklist)
		}
		for _, name := range needed {
			if !own.DefinesLike(theirs, name) {
				t.refuseReference(g, "firewall "+name, clusterFirewall)
			}
		}
	}

	const setOption = "pvesh set /cluster/firewall/options --enable"
	switch guests := problem.AndList(enabled); {
	case len(enabled) == 0:
	case own.IsEnabled() && !theirs.IsEnabled():
		t.refuse(howto.Join(
			howto.Step("On "+t.member+", check that the cluster's rules do not lock you out, then enable the firewall",
				howto.On(t.member, setOption+" 1")),
			howto.OrIf("If the guests do not need a firewall, disable it on "+t.machine.Node+" instead",
				howto.On(t.machine.Node, setOption+" 0"))),
			"the firewall protects %s now, but would stop doing so after the join because the cluster's firewall is disabled", guests)
	case own.IsEnabled() && t.usesNftables(t.own) != t.usesNftables(t.cluster): // running guests are wired for one of the two
		t.refuse(howto.Join(
			howto.Step(fmt.Sprintf("On %s, create the directory /etc/pve/nodes/%s and copy the joining node's host.fw into it", t.member, t.home)),
			howto.If("If the joining node has no host.fw, make sure that there is no host.fw in that directory")),
			"the nftables option in %s would change, so the firewall might not protect %s until after a restart", t.hostFirewall(), guests)
	case own.IsEnabled():
		t.warn(howto.None, "the firewall for %s may be inactive for a few seconds while pmxcfs restarts", guests)
	case theirs.IsEnabled():
		t.addHarm(problem.CodeGuests, enabled, howto.Step("Review the guest firewall rules first"),
			"the firewall is enabled in the cluster, so the rules for %s will take effect, and may block traffic that passes now", guests)
	}
}

func (t *transfer) hostFirewall() string { return "nodes/" + t.home + "/host.fw" }

func (t *transfer) usesNftables(db Database) bool {
	return IsTrue(ParseFirewallFile(db[t.hostFirewall()]).Value("options", "nftables"))
}

// blacklist is the IP set that applies to all guests without a rule.
const blacklist = "ipset blacklist"

// IsEnabled reports whether the file's options switch the firewall on.
func (f firewallFile) IsEnabled() bool { return cmp.Or(f.Value("options", "enable"), "0") != "0" }

// definition returns the lines of "group NAME", "ipset NAME" or "alias NAME"; nil if the file has no such thing.
func (f firewallFile) definition(name string) [][]string {
	alias, isAlias := strings.CutPrefix(name, "alias ")
	if !isAlias {
		return f[name]
	}
	if address := f.Value("aliases", alias); address != "" {
		return [][]string{{address}}
	}
	return nil
}

func (f firewallFile) defines(name string) bool { return f.definition(name) != nil }

// DefinesLike reports whether other defines a name in the same way.
func (f firewallFile) DefinesLike(other firewallFile, name string) bool {
	return other.defines(name) && slices.EqualFunc(f.definition(name), other.definition(name), slices.Equal)
}

// DefinitionsFor returns the definitions in cluster.fw that a guest's file needs, directly or through others.
func (f firewallFile) DefinitionsFor(guest firewallFile) []string {
	var needed []string
	for _, section := range slices.Sorted(maps.Keys(guest)) {
		for _, name := range guest.namesIn(section) {
			if !guest.defines(name) { // its own definitions come first, unless the name begins with dc/
				needed = f.WithDefinition(needed, name)
			}
		}
	}
	return needed
}

// WithDefinition adds a name to needed if the file defines it, and then all that the definition uses.
func (f firewallFile) WithDefinition(needed []string, name string) []string {
	name = strings.Replace(name, " dc/", " ", 1)
	if !f.defines(name) || slices.Contains(needed, name) {
		return needed
	}
	needed = append(needed, name)
	for _, used := range f.namesIn(name) {
		needed = f.WithDefinition(needed, used)
	}
	return needed
}

// namesIn returns what a section may refer to, such as "group web" or "ipset dc/admins". Disabled rules are left out.
func (f firewallFile) namesIn(section string) []string {
	var names []string
	for _, words := range f[section] {
		switch {
		case strings.HasPrefix(section, "ipset "):
			names = append(names, "alias "+strings.TrimPrefix(words[0], "!"))
		case words[0] == "group" && len(words) > 1:
			names = append(names, "group "+words[1])
		case words[0] == "in" || words[0] == "out":
			names = append(names, namesInRule(words)...)
		}
	}
	return names
}

func namesInRule(words []string) []string {
	var names []string
	for i, word := range words[1:] {
		if flag := strings.TrimLeft(words[i], "-"); flag != "source" && flag != "dest" {
			continue
		}
		if set, isSet := strings.CutPrefix(word, "+"); isSet {
			names = append(names, "ipset "+set)
		} else {
			names = append(names, "alias "+word)
		}
	}
	return names
}

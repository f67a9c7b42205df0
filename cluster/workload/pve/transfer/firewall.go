package transfer

import (
	"fmt"

	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
)

const clusterFirewall = "firewall/cluster.fw"

// checkFirewall refuses guests whose rules would not protect them in the cluster as they do now.
func (t *transfer) checkFirewall() {
	own, theirs := pveconf.ParseFirewallFile(t.own[clusterFirewall]), pveconf.ParseFirewallFile(t.cluster[clusterFirewall])
	var enabled []string
	for _, g := range t.guests {
		rules := pveconf.ParseFirewallFile(t.own[g.Firewall()])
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
		t.addHarm(problem.ExposedAccess, problem.CodeGuests, []string{"firewall"},
			howto.If("If these guests must never be unprotected, shut them down for the join"),
			"the firewall for %s may be inactive for a few seconds while pmxcfs restarts", guests)
	case theirs.IsEnabled():
		t.addHarm(problem.Outage, problem.CodeGuests, enabled, howto.Step("Review the guest firewall rules first"),
			"the firewall is enabled in the cluster, so the rules for %s will take effect, and may block traffic that passes now", guests)
	}
}

func (t *transfer) hostFirewall() string { return "nodes/" + t.home + "/host.fw" }

func (t *transfer) usesNftables(db pmxcfs.Database) bool {
	return pveconf.IsTrue(pveconf.ParseFirewallFile(db[t.hostFirewall()]).Value("options", "nftables"))
}

// blacklist is the IP set that applies to all guests without a rule.
const blacklist = "ipset blacklist"

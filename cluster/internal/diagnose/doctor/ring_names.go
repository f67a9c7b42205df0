package doctor

import (
	"fmt"
	"net/netip"
	"strconv"

	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// findOldAddresses finds nodes whose corosync uses an address that a name in the nodelist no
// longer resolves to. corosync resolves names when it starts.
func (d *diagnosis) findOldAddresses() {
	for _, c := range d.conf.Nodes {
		for _, link := range d.conf.Links() {
			d.oldAddress(c, link)
		}
	}
}

// oldAddress checks the name that one node has on one link. It finds the nodes whose
// corosync still uses an old address for it.
func (d *diagnosis) oldAddress(of corosyncconf.Node, link int) {
	name := of.Addrs[link]
	var users, evidence []string
	var address netip.Addr
	d.eachExamined(func(n *view.Node, _ *node.Signs) {
		if used, isOld := n.Facts.OldAddress(of.ID, link, name); isOld && view.IsActive(n) && !d.hasWrongName(n) {
			users, address = append(users, n.Name), n.Facts.Resolved[name][0].Unmap()
			evidence = append(evidence, fmt.Sprintf("corosync on %s is using %s", n.Name, used))
		}
	})
	if len(users) == 0 {
		return
	}
	cause := d.add(rankNetwork, problem.CodeOldAddress, nil, howto.Step("Restart corosync on the affected nodes, one at a time"),
		"%s now resolves to %s, but corosync is still using the old address", name, address).
		addEvidence(evidence...).explaining(notThere...).explaining(problem.CodeNotQuorate)
	if cause.nodes = users; len(users) == 1 {
		cause.Node = users[0]
	}
	if _, err := planner.Restart(planner.ServiceSpec{Nodes: users}, d.v); err == nil {
		cause.fixedByCommand(d.v, fix{verb: fixRestart, nodes: users})
		return
	}
	cause.remedy = howto.Join(howto.Step("Do not restart these nodes, because the cluster would lose quorum"),
		howto.Step("Instead, replace the name with the IP address in corosync.conf, which does not require a restart"))
	cause.command = howto.Tool("link", "set", strconv.Itoa(link), "--address", of.Label()+"="+address.String())
}

package status

import (
	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// diagnoseDelivery finds members whose firewall drops the messages of the others on every link, although the token passes.
// It reports whether there are any.
func diagnoseDelivery(ps *problem.Problems, v *view.View, conf corosyncconf.Config) (isStalled bool) {
	if machine.MembershipProvesDelivery(conf.Totem.Transport) {
		return false
	}

	members := v.NodesIn(view.Member)
	for _, n := range members {
		if !n.IsRead() || len(n.Facts.Filter) == 0 {
			continue
		}

		var blocks []string
		for _, link := range conf.Links() {
			if found := machine.BlocksBetween(conf, link, n, members); len(found) > 0 {
				blocks = append(blocks, found[0].Describe(node.LinkPort(conf, link)))
			}
		}
		if len(blocks) > 0 && len(blocks) == len(conf.Links()) {
			ps.AddWith(problem.CodeUndelivered, n.Name, runDoctor(), "the node is a member, but messages are not delivered: %s", blocks[0])
			isStalled = true
		}
	}
	return isStalled
}

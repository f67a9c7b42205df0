package machine

import (
	"context"
	"net/netip"
	"slices"

	"clusterctl/cluster/internal/model/bootnet"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// warnOfUnsavedAddresses notes in a plan which of its new ring addresses will be gone after the next boot.
func warnOfUnsavedAddresses(ctx context.Context, p *node.Plan, machines []view.Node, nodes map[string]node.Node) {
	if !slices.ContainsFunc(machines, func(n view.Node) bool { return n.Facts.HasNetworkManager }) {
		return
	}
	entries := plannedEntries(p)
	gained := map[string][]netip.Addr{}
	for _, n := range machines {
		present := bootnet.RingAddresses(&n)
		n.Conf = entries[n.Name]
		for _, a := range bootnet.RingAddresses(&n) {
			if !slices.Contains(present, a) && node.HasAddress(n.Facts, a) && !p.Notes.HasCode(problem.CodeAddressAtBoot, n.Name) {
				gained[n.Name] = append(gained[n.Name], a)
			}
		}
	}
	gaining := lists.Filter(machines, func(n view.Node) bool { return len(gained[n.Name]) != 0 })
	configs := bootnet.Read(ctx, gaining, nodes)
	for _, n := range gaining {
		configs[n.Name].Warn(&p.Notes, &n, gained[n.Name]...)
	}
}

// plannedEntries returns the nodelist of the last corosync.conf that a plan writes, by name.
func plannedEntries(p *node.Plan) map[string]*corosyncconf.Node {
	entries := map[string]*corosyncconf.Node{}
	if f := PlannedConf(p); f != nil {
		for _, n := range f.Config().Nodes {
			entries[n.Label()] = &n
		}
	}
	return entries
}

package transfer

import (
	"context"
	"maps"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// releases has the major release of Proxmox VE by node. A node whose release is not known is missing.
type releases map[string]int

// readReleases asks the machines that join, and the members. members may be nil.
func readReleases(ctx context.Context, members *view.View, machines []*node.Facts, nodes map[string]node.Node) releases {
	if members != nil {
		machines = slices.Concat(members.ReachedFacts(), machines)
	}
	machines = lists.Filter(machines, func(f *node.Facts) bool { return f.PVE != nil && nodes[f.Node] != nil })
	all := readEach(machines, func(f *node.Facts) int {
		sections, err := lookAtJoining(ctx, nodes[f.Node], "look_at_vzdump")
		if err != nil {
			return 0
		}
		return pmxcfs.ParseRelease(sections)
	})
	maps.DeleteFunc(all, func(_ string, release int) bool { return release == 0 })
	return all
}

// oldest returns 0 if no release is known.
func (r releases) oldest() int {
	if len(r) == 0 {
		return 0
	}
	return slices.Min(slices.Collect(maps.Values(r)))
}

// checkMix warns of machines that join nodes of another release. storage is the cluster's storage.cfg after the join.
func (r releases) checkMix(ps *problem.Problems, joining []*node.Facts, storage string) {
	const chains = "snapshot-as-volume-chain" // since release 9; without it, the existing snapshots are not found
	hasChains := slices.ContainsFunc(pveconf.ParseEntries(storage), func(e pveconf.Entry) bool { return pveconf.StorageOptions(e)[chains] == "1" })
	remedy := howto.Step("Upgrade the older side first")

	cluster := maps.Clone(r)
	for _, f := range joining {
		delete(cluster, f.Node)
	}
	for _, f := range joining {
		own := r[f.Node]
		others := lists.Filter(slices.Sorted(maps.Keys(cluster)), func(name string) bool { return cluster[name] != own })
		if own == 0 || len(others) == 0 {
			continue
		}

		theirs := cluster[others[0]]
		if hasChains && min(own, theirs) < 9 {
			ps.AddHarm(problem.CodeVersion, []string{f.Node}, f.Node, remedy,
				"the node runs Proxmox VE %d and %s runs %d; when the older one rewrites storage.cfg, it drops %s, and guests lose their snapshots",
				own, others[0], theirs, chains)
			continue
		}
		ps.Warn(problem.CodeVersion, f.Node, remedy,
			"the node runs Proxmox VE %d and %s runs %d; each drops the storage and job options that it does not know", own, others[0], theirs)
	}
}

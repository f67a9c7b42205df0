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

// releases has the version of Proxmox VE by node. A node whose version is not known is missing.
type releases map[string]node.Version

// readReleases asks the machines that join, and the members. members may be nil.
func readReleases(ctx context.Context, members *view.View, machines []*node.Facts, nodes map[string]node.Node) releases {
	if members != nil {
		machines = slices.Concat(members.ReachedFacts(), machines)
	}
	machines = lists.Filter(machines, func(f *node.Facts) bool { return f.PVE != nil && nodes[f.Node] != nil })
	all := readEach(machines, func(f *node.Facts) node.Version {
		sections, err := lookAtJoining(ctx, nodes[f.Node], "look_at_vzdump")
		if err != nil {
			return node.Version{}
		}
		return pmxcfs.ParseRelease(sections)
	})
	maps.DeleteFunc(all, func(_ string, release node.Version) bool { return release.Major == 0 })
	return all
}

// oldest returns the oldest major release, or 0 if none is known.
func (r releases) oldest() int {
	if len(r) == 0 {
		return 0
	}
	return slices.MinFunc(slices.Collect(maps.Values(r)), node.Version.Compare).Major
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
		own := r[f.Node].Major
		others := lists.Filter(slices.Sorted(maps.Keys(cluster)), func(name string) bool { return cluster[name].Major != own })
		if own == 0 || len(others) == 0 {
			continue
		}

		theirs := cluster[others[0]].Major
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

// checkContentTypes finds the nodes that cannot read a list of content types in the cluster's storage.cfg after the join.
// Proxmox VE's API has the same check (API2/Storage/Config.pm), but the join writes the file directly.
func (r releases) checkContentTypes(ps *problem.Problems, storage string) {
	var restricted []string
	for _, e := range pveconf.ParseEntries(storage) {
		if slices.ContainsFunc(pveconf.SplitList(e.Text("content")), func(c string) bool { return pveconf.GenericContent(c) != c }) {
			restricted = append(restricted, e.ID)
		}
	}
	if len(restricted) == 0 {
		return
	}

	needed := node.Version{Major: 9, Minor: 2, Patch: 29}
	for _, name := range slices.Sorted(maps.Keys(r)) {
		if r[name].Compare(needed) < 0 {
			ps.AddHarm(problem.CodeVersion, []string{name}, name, howto.Step("Upgrade the node to Proxmox VE "+needed.String()+" or later first"),
				"the node does not know the content types of storage %s, and would reset them to the defaults for the whole cluster",
				problem.AndList(restricted))
		}
	}
}

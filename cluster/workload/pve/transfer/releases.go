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
			ps.AddHarm(problem.LostData, problem.CodeVersion, []string{f.Node}, f.Node, remedy,
				"the node runs Proxmox VE %d and %s runs %d; when the older one rewrites storage.cfg, it drops %s, and guests lose their snapshots",
				own, others[0], theirs, chains)
			continue
		}
		ps.AddHarm(problem.LostData, problem.CodeVersion, []string{f.Node}, f.Node, remedy,
			"the node runs Proxmox VE %d and %s runs %d; each drops the storage and job options that it does not know", own, others[0], theirs)
	}
}

// checkContentTypes finds the nodes that could not read a list of content types in the cluster's storage.cfg after the join.
// Proxmox VE's API has the same check (API2/Storage/Config.pm), but the join writes the file directly.
func (r releases) checkContentTypes(ps *problem.Problems, j *view.Joining, before, after string) {
	restricted := restrictedStorage(after)
	for _, f := range j.Facts {
		r.checkKnowsNarrowTypes(ps, f.Node, restricted)
	}
	if j.Members != nil {
		for _, name := range view.NamesWithParked(j.Members) {
			r.checkKnowsNarrowTypes(ps, name, lists.Without(restricted, restrictedStorage(before)))
		}
	}
}

// restrictedStorage returns the entries of storage.cfg that have a narrow content type.
func restrictedStorage(file string) (ids []string) {
	for _, e := range pveconf.ParseEntries(file) {
		if slices.ContainsFunc(pveconf.SplitList(e.Text("content")), func(c string) bool { return pveconf.GenericContent(c) != c }) {
			ids = append(ids, e.ID)
		}
	}
	return ids
}

func (r releases) checkKnowsNarrowTypes(ps *problem.Problems, name string, storage []string) {
	needed := node.Version{Major: 9, Minor: 2, Patch: 29}
	if len(storage) == 0 || r[name].Compare(needed) >= 0 {
		return
	}

	runs := "runs Proxmox VE " + r[name].String()
	if r[name].Major == 0 {
		runs = "runs an unknown version of Proxmox VE"
	}
	ps.AddHarm(problem.LostData, problem.CodeVersion, []string{name}, name,
		howto.Step("Make sure that the node is online and runs "+needed.String()+" or later"),
		"the node %s; versions before %s reset the content types of storage %s to the defaults for the whole cluster",
		runs, needed, problem.AndList(storage))
}

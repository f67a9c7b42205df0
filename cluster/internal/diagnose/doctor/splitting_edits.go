package doctor

import (
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// findSplittingEdits finds that nodes lose each other because they run different settings under one config_version.
// That happens if somebody edits corosync.conf by hand, and then only some nodes restart. The network is fine then.
func (d *diagnosis) findSplittingEdits() {
	isCut := func(p problem.Problem) bool { return p.Code == problem.CodePartition || p.Code == problem.CodeLinkDown }
	if !slices.ContainsFunc(d.status.Problems, isCut) || len(d.v.Operations()) > 0 || len(d.overwritten) > 0 {
		return
	}
	var running []*view.Node
	for _, p := range d.parts {
		for _, n := range p.Seen {
			if n.Conf != nil && n.Facts.SeenState().Version == d.v.Conf.ConfigVersion() {
				running = append(running, n)
			}
		}
	}
	for _, u := range view.FindUnloaded(d.v, running, d.v.Conf) {
		others := lists.Without(view.NamesOf(running), u.Nodes)
		if len(others) > 0 && slices.ContainsFunc(u.Changes, cutsNodesOff) {
			d.addSplittingEdit(u, others)
		}
	}
}

// cutsNodesOff reports whether two nodes cannot talk, at least on one link, if only one of them has a change.
func cutsNodesOff(c corosyncconf.Change) bool {
	key := c.Path[strings.LastIndex(c.Path, ".")+1:]
	return c.Node || strings.HasSuffix(key, "_addr") || slices.Contains([]string{
		"nodeid", "cluster_name", "transport", "knet_transport", "mcastaddr", "mcastport", "secauth", "crypto_cipher", "crypto_hash",
	}, key)
}

// addSplittingEdit adds the cause that some nodes do not run the cluster's file, while others do.
func (d *diagnosis) addSplittingEdit(u view.Unloaded, others []string) {
	remedy, code := u.AsProblem(d.v, "").HowTo(), problem.CodeConfigPending
	first := d.v.Node(u.Nodes[0])
	if !d.v.HasClusterFile(first.Facts) { // the edit is in the files of these nodes only
		code = problem.CodeConfigDrift
		sync := howto.Tool("conf", "sync")
		if !d.v.IsQuorate() {
			sync = howto.Tool("conf", "sync", "--from", others[0])
		}
		remedy = howto.Step("To undo the edit, stop the affected nodes, restore the cluster's file, and start them again",
			howto.Tool(append([]string{"stop"}, u.Nodes...)...),
			sync,
			howto.Tool(append([]string{"start"}, u.Nodes...)...))
	} else if d.v.IsQuorate() && !slices.ContainsFunc(u.Nodes, func(name string) bool { return d.parts[0].Has(d.v.Node(name)) }) {
		remedy = howto.Step("Stop the affected nodes, and start them again with the cluster's file",
			howto.Tool(append([]string{"stop"}, u.Nodes...)...),
			howto.Tool(append([]string{"start"}, u.Nodes...)...))
	}
	c := d.add(rankFile, code, nil, remedy,
		"corosync.conf was edited without increasing config_version, so corosync is using different settings on %s than on %s (%s)",
		problem.NamesOrCount(u.Nodes), problem.NamesOrCount(others), u.Describe())
	d.isSplitByEdit = true
	c.explaining(problem.CodePartition, problem.CodeLinkDown, problem.CodeNotQuorate, code)
}

package advice

import (
	"fmt"
	"slices"
	"sync"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// FileChecker is a FileJudge that also says what to do about a file.
type FileChecker struct {
	view.FileJudge
	howTo func() howto.Remedy // the remedy that gives a node the cluster's file
}

// NewFileChecker returns a FileChecker for the cluster's corosync.conf.
func NewFileChecker(v *view.View) FileChecker {
	return FileChecker{v.NewFileJudge(), sync.OnceValue(func() howto.Remedy { return howToGiveFile(v) })}
}

// Problem returns what is wrong with the file of a node, or nil.
func (j FileChecker) Problem(n *view.Node) *problem.Problem {
	newFault := func(code problem.Code, remedy howto.Remedy, format string, args ...any) *problem.Problem {
		p := problem.New(code, n.Name, remedy, format, args...)
		return &p
	}
	c := n.Facts.Conf
	switch j.Verdict(n.Facts) {
	case view.FileMissing:
		return newFault(problem.CodeConfigInvalid, j.howTo(), "%s does not exist", node.ConfPath)
	case view.FileDefault:
		return newFault(problem.CodeEditedConfig, j.howTo(), "%s is the distribution's default file, not the cluster's", node.ConfPath)
	case view.FileInvalid:
		return newFault(problem.CodeConfigInvalid, j.howTo(), "%v", c.Err)
	case view.FileForeign:
		return newFault(problem.CodeEditedConfig,
			howto.Join(howto.Step("First make sure that the node belongs to this cluster"), j.howTo()),
			"%s belongs to a different cluster (%s)", node.ConfPath, c.ClusterName())
	case view.FileDiffers:
		if c.File.ConfigVersion() == j.Version { // or neither has one
			return newFault(problem.CodeConfigDrift, j.howTo(), "corosync.conf differs from the cluster's file, but not in config_version")
		}
		return newFault(problem.CodeConfigDrift, j.howTo(),
			"corosync.conf (version %d) differs from the cluster's file (version %d)", c.File.ConfigVersion(), j.Version)
	case view.FilePending:
		remedy := howto.Step("Apply this file on all members", howto.Tool("conf", "sync", "--from", n.Name))
		return newFault(problem.CodeConfigPending, remedy,
			"corosync.conf is at version %d, but corosync is running with version %d", j.Version, n.Facts.SeenState().Version)
	}
	return nil
}

// Check refuses a node whose file is not the cluster's. Started with it, the node could
// exit, or stop others from starting.
func (j FileChecker) Check(ps *problem.Problems, n *view.Node) {
	if j.Verdict(n.Facts) != view.FilePending {
		j.CheckLoaded(ps, n)
	}
}

// CheckLoaded is Check, and also refuses a node that runs another version than
// its file has.
func (j FileChecker) CheckLoaded(ps *problem.Problems, n *view.Node) {
	if p := j.Problem(n); p != nil {
		*ps = append(*ps, *p)
	}
}

// howToGiveFile returns the remedy that gives nodes the cluster's corosync.conf. Without
// quorum, it has to name a node whose file is right.
func howToGiveFile(v *view.View) howto.Remedy {
	if v.IsQuorate() {
		return HowToSync(v, "corosync.conf")
	}
	if n := nodeWithNewestFile(v); n != nil && (len(view.Partitions(v)) == 0 || runsWithoutRival(v, n)) {
		return howto.Step("Copy corosync.conf from "+n.Name+" to all nodes", howto.Tool("conf", "sync", "--from", n.Name))
	}
	if rivals := nodesWithRivalFiles(v); len(rivals) > 1 {
		return howToChooseFile(view.NamesOf(rivals))
	}
	if v.NewestGoodNode() == nil {
		return howto.Step("No reachable node has a usable corosync.conf. To see what is wrong with it, run", howto.Tool("doctor"))
	}
	return howto.Step("Copy corosync.conf from a node that has the correct file", howto.Tool("conf", "sync", "--from", "NODE"))
}

// howToChooseFile offers the file of each node. No choice is the usual way, so doctor says what blocks one instead of hiding it.
func howToChooseFile(names []string) howto.Remedy {
	syncFrom := func(name string) howto.Command { return howto.Tool("conf", "sync", "--from", name) }
	first := fmt.Sprintf("Compare corosync.conf on %s. To keep the file of %s, run", problem.AndList(names), names[0])
	choices := []howto.Remedy{howto.If(first, syncFrom(names[0]))}
	for _, name := range names[1:] {
		choices = append(choices, howto.OrIf("To keep the file of "+name+", run", syncFrom(name)))
	}
	return howto.Join(choices...)
}

// nodesWithRivalFiles returns one node for each usable corosync.conf that has the newest config_version.
func nodesWithRivalFiles(v *view.View) []*view.Node {
	var rivals []*view.Node
	newest := v.NewestVersion()
	for i := range v.Nodes {
		n := &v.Nodes[i]
		hasSameFile := func(other *view.Node) bool { return view.FileID(other.Facts) == view.FileID(n.Facts) }
		if n.IsRead() && !slices.ContainsFunc(rivals, hasSameFile) && v.HasGoodFile(n, newest) {
			rivals = append(rivals, n)
		}
	}
	return rivals
}

// runsWithoutRival reports whether the file of a node runs in the only partition, and all other nodes are known to be stopped.
func runsWithoutRival(v *view.View, n *view.Node) bool {
	runsFile := func(m *view.Node) bool {
		return view.IsActive(m) && view.IsRunningOwnFile(m.Facts) && view.FileID(m.Facts) == view.FileID(n.Facts)
	}
	return slices.ContainsFunc(v.NodesIn(view.Member), runsFile) && len(v.NodesIn(view.Apart, view.Unreadable, view.Unreachable)) == 0
}

// nodeWithNewestFile is NewestGoodNode. If another node has a different file of the same
// version, it is a node whose file most nodes have, or nil.
func nodeWithNewestFile(v *view.View) *view.Node {
	newest := v.NewestGoodNode()
	if newest == nil {
		return nil
	}
	if slices.ContainsFunc(v.Nodes, func(n view.Node) bool {
		return n.Conf != nil && n.Facts != nil && n.Facts.Conf.File != nil &&
			view.FileID(n.Facts) != view.FileID(newest.Facts) && n.Facts.Conf.File.ConfigVersion() == newest.Facts.Conf.File.ConfigVersion()
	}) {
		return nodeWithFileOfMost(v, newest.Facts.Conf.File.ConfigVersion())
	}
	return newest
}

// nodeWithFileOfMost returns a node with a usable file of this version that more than half of the nodes have, or nil.
func nodeWithFileOfMost(v *view.View, version uint64) *view.Node {
	owners := lists.Filter(v.NodesIn(view.Member, view.Apart, view.Stopped), func(n *view.Node) bool { return n.IsRead() && v.HasClusterFile(n.Facts) })
	if 2*len(owners) <= len(v.Names()) || v.Conf.ConfigVersion() != version || view.FirstRefusal(v.Conf, owners[0].Facts) != nil {
		return nil
	}
	return owners[0]
}

// HowToStartAll returns the remedy for a cluster in which corosync runs nowhere. start refuses nodes with different files,
// unless they are only outdated.
func HowToStartAll(v *view.View) howto.Remedy {
	v = v.AsIfUpdated()
	start := howto.Step("Start the cluster", howto.Tool("start", "--all"))
	mayHaveFiles := func(n view.Node) bool { return n.Conf != nil && !v.IsNewMachine(&n) }
	switch up := v.NodesIn(view.Unreadable); {
	case len(up) > 0: // the cluster may be running there
		return HowToBringBack(v, view.NamesOf(up)...)
	case len(v.Names()) > 0 && !slices.ContainsFunc(v.Nodes, mayHaveFiles):
		return howto.If("No member has the cluster's files any more. If you have a backup, restore it", howto.Tool("restore", "FILE"))
	case !v.HaveOneFile():
		return WhoseFile(v)
	case v.NeedsKeyFile(v.Conf) && len(v.NamesByKey()) > 1:
		return howto.Join(SyncFromMost(v), start)
	}

	conf := v.Conf.Config()
	away := lists.Filter(conf.Nodes, func(entry corosyncconf.Node) bool {
		n := v.Node(entry.Label())
		return n == nil || !n.IsRead() // a removal leaves its dead nodes out of the view
	})
	if conf.Quorum.TwoNode && !conf.Quorum.WaitForAll && len(away) == 1 { // each node has quorum by itself
		return howto.Join(howto.Step("First restore SSH access to "+away[0].Label()+", because the cluster may be running there"),
			howto.OrIf("If that node is powered off, start the cluster without it", howto.Tool("start", "--all")))
	}
	return start
}

// WhoseFile returns a remedy for a cluster in which corosync runs nowhere and the
// files differ: how to decide which node's file counts.
func WhoseFile(v *view.View) howto.Remedy {
	const choose = "Compare corosync.conf on the nodes and decide which version to keep."
	start := howto.If("Then start the cluster", howto.Tool("start", "--all"))
	newest := nodeWithNewestFile(v)
	if newest == nil {
		copyFile := howto.Step("Copy the file from the node that you chose", howto.Tool("conf", "sync", "--from", "NODE"))
		return howto.Join(howto.Say(choose), copyFile, start)
	}
	sentence := fmt.Sprintf("The highest version is usually the latest. To keep version %d, copy it from %s",
		newest.Facts.Conf.File.ConfigVersion(), newest.Name)
	return howto.Join(howto.Say(choose), howto.If(sentence, howto.Tool("conf", "sync", "--from", newest.Name)), start)
}

package view

import (
	"fmt"
	"slices"
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// fileVerdict says how a node's corosync.conf compares with the cluster's. Status,
// doctor, planners and guards all decide by it.
type fileVerdict int

// The verdicts.
const (
	fileInSync  fileVerdict = iota // the file is the cluster's, and corosync does not run anything else
	FileMissing                    // there is no file
	FileDefault                    // the file is empty, or the distribution's: it belongs to no cluster
	FileInvalid                    // corosync would not accept the file
	FileForeign                    // the file has the name of another cluster
	FileDiffers                    // the file is an older or a newer one of this cluster
	FilePending                    // the file is the cluster's, but corosync runs another version
	fileUnknown                    // the file could not be read
)

// FileJudge compares the nodes' corosync.conf with the cluster's.
type FileJudge struct {
	Cluster string // the cluster's name
	Hash    string // of the cluster's file
	Version uint64 // its config_version
}

// NewFileJudge returns a FileJudge for the cluster's corosync.conf.
func (v *View) NewFileJudge() FileJudge {
	return FileJudge{
		Cluster: v.Conf.Config().Totem.ClusterName, Hash: node.Hash(v.Conf.Bytes()), Version: v.Conf.ConfigVersion(),
	}
}

// HasClusterFile reports whether a node has the cluster's corosync.conf, whatever runs there.
func (v *View) HasClusterFile(f *node.Facts) bool {
	return FileID(f) == node.Hash(v.Conf.Bytes()) && f.Conf.Err == nil
}

// IsRunningOwnFile reports whether corosync runs the version of the node's own corosync.conf, which
// need not be the cluster's.
func IsRunningOwnFile(f *node.Facts) bool {
	return f.Conf.File != nil && f.Conf.Err == nil && f.Conf.File.ConfigVersion() == f.SeenState().Version
}

// Verdict judges the file of one node.
func (j FileJudge) Verdict(f *node.Facts) fileVerdict {
	switch c := f.Conf; {
	case !f.Knows(node.PartConf):
		return fileUnknown
	case FileID(f) == j.Hash && c.Err == nil:
		if seen := f.SeenState(); seen.Active && !f.RunsDefault() && seen.Version != j.Version {
			return FilePending
		}
		return fileInSync
	case !c.Exists:
		return FileMissing
	case c.IsDefault():
		return FileDefault
	case c.Err != nil:
		return FileInvalid
	case j.Cluster != "" && c.ClusterName() != j.Cluster:
		return FileForeign
	}
	return FileDiffers
}

// FileChecker is a FileJudge that also says what to do about a file.
type FileChecker struct {
	FileJudge
	howTo func() howto.Remedy // the remedy that gives a node the cluster's file
}

// NewFileChecker returns a FileChecker for the cluster's corosync.conf.
func (v *View) NewFileChecker() FileChecker {
	return FileChecker{v.NewFileJudge(), sync.OnceValue(v.howToSync)}
}

// Problem returns what is wrong with the file of a node, or nil.
func (j FileChecker) Problem(n *Node) *problem.Problem {
	newFault := func(code problem.Code, remedy howto.Remedy, format string, args ...any) *problem.Problem {
		p := problem.New(problem.Error, code, n.Name, remedy, format, args...)
		return &p
	}
	c := n.Facts.Conf
	switch j.Verdict(n.Facts) {
	case FileMissing:
		return newFault(problem.CodeConfigInvalid, j.howTo(), "%s does not exist", node.ConfPath)
	case FileDefault:
		return newFault(problem.CodeEditedConfig, j.howTo(), "%s is the distribution's default file, not the cluster's", node.ConfPath)
	case FileInvalid:
		return newFault(problem.CodeConfigInvalid, j.howTo(), "%v", c.Err)
	case FileForeign:
		return newFault(problem.CodeEditedConfig,
			howto.Join(howto.Step("First make sure that the node belongs to this cluster"), j.howTo()),
			"%s belongs to a different cluster (%s)", node.ConfPath, c.ClusterName())
	case FileDiffers:
		if c.File.ConfigVersion() == j.Version { // or neither has one
			return newFault(problem.CodeConfigDrift, j.howTo(), "corosync.conf differs from the cluster's file, but not in config_version")
		}
		return newFault(problem.CodeConfigDrift, j.howTo(),
			"corosync.conf (version %d) differs from the cluster's file (version %d)", c.File.ConfigVersion(), j.Version)
	case FilePending:
		remedy := howto.Step("Apply this file on all members", howto.Tool("conf", "sync", "--from", n.Name))
		return newFault(problem.CodeConfigPending, remedy,
			"corosync.conf is at version %d, but corosync is running with version %d", j.Version, n.Facts.SeenState().Version)
	}
	return nil
}

// Check refuses a node whose file is not the cluster's. Started with it, the node could
// exit, or stop others from starting.
func (j FileChecker) Check(ps *problem.Problems, n *Node) {
	if j.Verdict(n.Facts) != FilePending {
		j.CheckLoaded(ps, n)
	}
}

// CheckLoaded is Check, and also refuses a node that runs another version than
// its file has.
func (j FileChecker) CheckLoaded(ps *problem.Problems, n *Node) {
	if p := j.Problem(n); p != nil {
		*ps = append(*ps, *p)
	}
}

// howToSync returns the remedy that gives nodes the cluster's corosync.conf. Without
// quorum, it has to name a node whose file is right.
func (v *View) howToSync() howto.Remedy {
	if v.IsQuorate() {
		return v.HowToSync("corosync.conf")
	}
	if n := v.nodeWithNewestFile(); n != nil && (len(Partitions(v)) == 0 || v.runsWithoutRival(n)) {
		return howto.Step("Copy corosync.conf from "+n.Name+" to all nodes", howto.Tool("conf", "sync", "--from", n.Name))
	}
	if rivals := v.nodesWithRivalFiles(); len(rivals) > 1 {
		return howToChooseFile(NamesOf(rivals))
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
func (v *View) nodesWithRivalFiles() []*Node {
	var rivals []*Node
	newest := v.newestVersion()
	for i := range v.Nodes {
		n := &v.Nodes[i]
		hasSameFile := func(other *Node) bool { return FileID(other.Facts) == FileID(n.Facts) }
		if n.IsRead() && !slices.ContainsFunc(rivals, hasSameFile) && v.hasGoodFile(n, newest) {
			rivals = append(rivals, n)
		}
	}
	return rivals
}

// runsWithoutRival reports whether the file of a node runs in the only partition, and all other nodes are known to be stopped.
func (v *View) runsWithoutRival(n *Node) bool {
	runsFile := func(m *Node) bool {
		return IsActive(m) && IsRunningOwnFile(m.Facts) && FileID(m.Facts) == FileID(n.Facts)
	}
	return slices.ContainsFunc(v.NodesIn(Member), runsFile) && len(v.NodesIn(Apart, Unreadable, Unreachable)) == 0
}

// NewestGoodNode returns a node with a corosync.conf that corosync accepts, if no
// other node has a newer one. An older file would return the cluster to a former
// state. If there is no such node, NewestGoodNode returns nil.
func (v *View) NewestGoodNode() *Node {
	newest := v.newestVersion()
	for i := range v.Nodes {
		if n := &v.Nodes[i]; v.hasGoodFile(n, newest) {
			return n
		}
	}
	return nil
}

// hasGoodFile reports whether a node has a corosync.conf of this cluster that corosync accepts, with at least this version.
func (v *View) hasGoodFile(n *Node, version uint64) bool {
	if n.Conf == nil || n.Facts == nil || n.Facts.Conf.Err != nil || !n.Facts.Conf.IsOfCluster() {
		return false
	}
	file := n.Facts.Conf.File
	return file.Config().Totem.ClusterName == v.Conf.Config().Totem.ClusterName &&
		file.ConfigVersion() >= version && FirstRefusal(file, n.Facts) == nil
}

// nodeWithNewestFile is NewestGoodNode. If another node has a different file of the same
// version, it is a node whose file most nodes have, or nil.
func (v *View) nodeWithNewestFile() *Node {
	newest := v.NewestGoodNode()
	if newest == nil {
		return nil
	}
	if slices.ContainsFunc(v.Nodes, func(n Node) bool {
		return n.Conf != nil && n.Facts != nil && n.Facts.Conf.File != nil &&
			FileID(n.Facts) != FileID(newest.Facts) && n.Facts.Conf.File.ConfigVersion() == newest.Facts.Conf.File.ConfigVersion()
	}) {
		return v.nodeWithFileOfMost(newest.Facts.Conf.File.ConfigVersion())
	}
	return newest
}

// nodeWithFileOfMost returns a node with a usable file of this version that more than half of the nodes have, or nil.
func (v *View) nodeWithFileOfMost(version uint64) *Node {
	owners := lists.Filter(v.NodesIn(Member, Apart, Stopped), func(n *Node) bool { return n.IsRead() && v.HasClusterFile(n.Facts) })
	if 2*len(owners) <= len(v.Names()) || v.Conf.ConfigVersion() != version || FirstRefusal(v.Conf, owners[0].Facts) != nil {
		return nil
	}
	return owners[0]
}

// HowToStartAll returns the remedy for a cluster in which corosync runs nowhere. start refuses nodes with different files.
func (v *View) HowToStartAll() howto.Remedy {
	start := howto.Step("Start the cluster", howto.Tool("start", "--all"))
	mayHaveFiles := func(n Node) bool { return n.Conf != nil && !v.IsNewMachine(&n) }
	switch up := v.NodesIn(Unreadable); {
	case len(up) > 0: // the cluster may be running there
		return v.HowToBringBack(NamesOf(up)...)
	case len(v.Names()) > 0 && !slices.ContainsFunc(v.Nodes, mayHaveFiles):
		return howto.If("No member has the cluster's files any more. If you have a backup, restore it", howto.Tool("restore", "FILE"))
	case !v.HaveOneFile():
		return v.WhoseFile()
	case v.NeedsKeyFile(v.Conf) && len(v.NamesByKey()) > 1:
		return howto.Join(v.SyncFromMost(), start)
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
func (v *View) WhoseFile() howto.Remedy {
	const choose = "Compare corosync.conf on the nodes and decide which version to keep."
	start := howto.If("Then start the cluster", howto.Tool("start", "--all"))
	newest := v.nodeWithNewestFile()
	if newest == nil {
		copyFile := howto.Step("Copy the file from the node that you chose", howto.Tool("conf", "sync", "--from", "NODE"))
		return howto.Join(howto.Say(choose), copyFile, start)
	}
	sentence := fmt.Sprintf("The highest version is usually the latest. To keep version %d, copy it from %s",
		newest.Facts.Conf.File.ConfigVersion(), newest.Name)
	return howto.Join(howto.Say(choose), howto.If(sentence, howto.Tool("conf", "sync", "--from", newest.Name)), start)
}

// HaveOneFile reports whether all nodes that answer have the same corosync.conf.
// Nodes without the file do not count, nor do reinstalled machines.
func (v *View) HaveOneFile() bool {
	hashes := map[string]bool{}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && n.Facts != nil && n.Facts.Conf.Exists && !v.IsNewMachine(n) {
			hashes[FileID(n.Facts)] = true
		}
	}
	return len(hashes) <= 1
}

// newestVersion is the highest config_version of the cluster's files. If a node's file
// lists no nodes, because it was lost, the earlier files that the node keeps count instead.
func (v *View) newestVersion() uint64 {
	highest, name := uint64(0), v.Conf.Config().Totem.ClusterName
	see := func(file *corosyncconf.File) {
		if file.Config().Totem.ClusterName == name {
			highest = max(highest, file.ConfigVersion())
		}
	}
	for _, f := range v.ReachedFacts() {
		if f.Conf.File != nil && len(f.Conf.File.Config().Nodes) > 0 {
			see(f.Conf.File)
			continue
		}
		if f.Symptoms == nil {
			continue
		}
		for _, text := range f.Symptoms.Kept {
			kept, _ := corosyncconf.Parse(node.ConfPath, text)
			see(kept)
		}
	}
	return highest
}

// HighestVersion returns the highest config_version in any file, in any running
// corosync, or in any plan that was begun. An offline node may have the file of
// such a plan.
func (v *View) HighestVersion() uint64 {
	h := max(v.Conf.ConfigVersion(), v.UsedIDs().Version)
	for _, f := range v.ReachedFacts() {
		h = max(h, f.HighestVersion())
	}
	return h
}

// FirstRefusal is the first finding for which corosync on the node would not start with the
// file; nil if it would start. Findings of the parser come first, because others may follow
// from them.
func FirstRefusal(file *corosyncconf.File, f *node.Facts) *corosyncconf.Finding {
	found := f.CheckFile(file)
	for _, by := range []corosyncconf.Refusal{corosyncconf.ByParser, corosyncconf.ByTest, corosyncconf.ByStart} {
		if i := slices.IndexFunc(found, func(f corosyncconf.Finding) bool { return f.RefusedBy == by }); i >= 0 {
			return &found[i]
		}
	}
	return nil
}

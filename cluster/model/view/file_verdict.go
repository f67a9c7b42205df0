package view

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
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

// NewestGoodNode returns a node with a corosync.conf that corosync accepts, if no
// other node has a newer one. An older file would return the cluster to a former
// state. If there is no such node, NewestGoodNode returns nil.
func (v *View) NewestGoodNode() *Node {
	newest := v.NewestVersion()
	for i := range v.Nodes {
		if n := &v.Nodes[i]; v.HasGoodFile(n, newest) {
			return n
		}
	}
	return nil
}

// HasGoodFile reports whether a node has a corosync.conf of this cluster that corosync accepts, with at least this version.
func (v *View) HasGoodFile(n *Node, version uint64) bool {
	if n.Conf == nil || n.Facts == nil || n.Facts.Conf.Err != nil || !n.Facts.Conf.IsOfCluster() {
		return false
	}
	file := n.Facts.Conf.File
	return file.Config().Totem.ClusterName == v.Conf.Config().Totem.ClusterName &&
		file.ConfigVersion() >= version && FirstRefusal(file, n.Facts) == nil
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

// NewestVersion is the highest config_version of the cluster's files. If a node's file
// lists no nodes, because it was lost, the earlier files that the node keeps count instead.
func (v *View) NewestVersion() uint64 {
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

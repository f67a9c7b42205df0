package cluster

import (
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// fileVerdict says how a node's corosync.conf compares with the cluster's. Status,
// doctor, planners and guards all decide by it.
type fileVerdict int

const (
	fileInSync  fileVerdict = iota // the file is the cluster's, and corosync does not run anything else
	fileMissing                    // there is no file
	fileDefault                    // the file is empty, or the distribution's: it belongs to no cluster
	fileInvalid                    // corosync would not accept the file
	fileForeign                    // the file has the name of another cluster
	fileDiffers                    // the file is an older or a newer one of this cluster
	filePending                    // the file is the cluster's, but corosync runs another version
)

// fileJudge compares the nodes' corosync.conf with the cluster's.
type fileJudge struct {
	cluster string // the cluster's name
	hash    string // of the cluster's file
	version uint64
	howTo   func() string // the command that gives a node the cluster's file
}

func (v *View) newFileJudge() fileJudge {
	return fileJudge{
		cluster: v.Conf.Config().Totem.ClusterName, hash: node.Hash(v.Conf.Bytes()), version: v.Conf.ConfigVersion(),
		howTo: sync.OnceValue(v.howToSync),
	}
}

// hasClusterFile reports whether a node has the cluster's corosync.conf, whatever runs there.
func (v *View) hasClusterFile(f *Facts) bool {
	return f.Conf.Hash == node.Hash(v.Conf.Bytes()) && f.Conf.Err == nil
}

// isRunningOwnFile reports whether corosync runs the version of the node's own corosync.conf, which
// need not be the cluster's.
func isRunningOwnFile(f *Facts) bool {
	return f.Conf.File != nil && f.Conf.Err == nil && f.Conf.File.ConfigVersion() == f.SeenState().Version
}

// verdict judges the file of one node.
func (j fileJudge) verdict(f *Facts) fileVerdict {
	switch c := f.Conf; {
	case c.Hash == j.hash && c.Err == nil:
		if seen := f.SeenState(); seen.Active && !f.RunsDefault() && seen.Version != j.version {
			return filePending
		}
		return fileInSync
	case !c.Exists:
		return fileMissing
	case c.IsDefault():
		return fileDefault
	case c.Err != nil:
		return fileInvalid
	case j.cluster != "" && c.ClusterName() != j.cluster:
		return fileForeign
	}
	return fileDiffers
}

// problem returns what is wrong with the file of a node, or nil.
func (j fileJudge) problem(n *ViewNode) *Problem {
	newFault := func(code Code, remedy, format string, args ...any) *Problem {
		p := problem.New(Error, code, n.Name, remedy, format, args...)
		return &p
	}
	c := n.Facts.Conf
	switch j.verdict(n.Facts) {
	case fileMissing:
		return newFault(CodeConfigInvalid, j.howTo(), "there is no %s", ConfPath)
	case fileDefault:
		return newFault(CodeEditedConfig, j.howTo(), "its %s is the default one, of no cluster", ConfPath)
	case fileInvalid:
		return newFault(CodeConfigInvalid, j.howTo(), "%v", c.Err)
	case fileForeign:
		return newFault(CodeEditedConfig, "if it is a node of this cluster: "+j.howTo(), "its %s is not that of this cluster, but of %s", ConfPath, c.ClusterName())
	case fileDiffers:
		return newFault(CodeConfigDrift, "put the cluster's in its place: "+j.howTo(),
			"its corosync.conf (version %d) is not that of the cluster (version %d)", c.File.ConfigVersion(), j.version)
	case filePending:
		return newFault(CodeConfigPending, "to make every member use it: "+problem.ToolCommand("conf", "sync", "--from", n.Name),
			"its file is version %d, but version %d runs", j.version, n.Facts.SeenState().Version)
	}
	return nil
}

// check refuses a node whose file is not the cluster's. Started with it, the node could
// exit, or stop others from starting.
func (j fileJudge) check(ps *Problems, n *ViewNode) {
	if j.verdict(n.Facts) != filePending {
		j.checkLoaded(ps, n)
	}
}

// checkLoaded makes the check of check, and refuses a node that runs another version than
// its file has.
func (j fileJudge) checkLoaded(ps *Problems, n *ViewNode) {
	if p := j.problem(n); p != nil {
		*ps = append(*ps, *p)
	}
}

// howToSync returns the command that gives nodes the cluster's corosync.conf. Without
// quorum, it has to name a node whose file is right.
func (v *View) howToSync() string {
	if v.isQuorate() {
		return problem.ToolCommand("conf", "sync")
	}
	if n := v.nodeWithNewestFile(); n != nil && len(partitions(v)) == 0 {
		return problem.ToolCommand("conf", "sync", "--from", n.Name)
	}
	return problem.ToolCommand("conf", "sync", "--from", "NODE") + ", with the node whose file is right"
}

package foreign

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/linediff"
)

const (
	sameLines    = "the operation changes the same lines"
	lowerVersion = "the operation would not increase config_version"
)

// reconcileFile handles a file that may differ between nodes.
func (c *reconciling) reconcileFile(change Change) {
	var ops []op.Op
	for _, act := range c.acts(c.Plan) {
		ops = append(ops, opsOn(*act, change.Node, change.Path)...)
	}

	isConf := change.Path == node.ConfPath
	undoesConf := isConf && c.Undoes
	if undoesConf && !c.wasMember(change.Node) {
		c.skipLowerVersions(change)
	}
	if len(ops) == 0 {
		return
	}

	wouldLowerVersion := undoesConf && c.wasMember(change.Node) && versionOf(change.Now.Text) > 0
	hasNothingToUndo := c.Undoes && change.Base.Hash == change.Before.Hash && change.Path != node.PVEConfPath
	if wouldLowerVersion || hasNothingToUndo {
		c.rewriteFor(change.Node, change.Path, leaveAlone)
		c.result.Preserved = append(c.result.Preserved, change)
		return
	}
	if isConf && c.Plan.Blobs[change.Now.Hash] != nil { // an earlier attempt has written it
		return
	}

	merged, reason := c.mergeFile(change, ops)
	if reason != "" {
		c.result.Conflicts = append(c.result.Conflicts, Conflict{change, reason})
		c.rewriteFor(change.Node, change.Path, change.overwrite)
		return
	}

	c.rewriteFor(change.Node, change.Path, func(o op.Op) []op.Op { return []op.Op{change.withMerged(o, merged)} })
	c.result.Preserved = append(c.result.Preserved, change)
}

// withMerged returns an Op that installs the merged content instead. merged maps old hashes to new ones.
func (c Change) withMerged(o op.Op, merged map[string]string) op.Op {
	if o.Kind == op.KindRestoreFile || o.Kind == op.KindRollBackFile {
		o = op.NewFile(o.Path, c.Mode, c.resultOf(o)).Put()
	}

	o.Blob = merged[o.Blob]
	o.Base = ""
	if o.Kind == op.KindShareFile {
		return op.ShareFile(o.Path, c.Now.Hash, o.Blob).On(o.Node)
	}
	return o
}

// skipLowerVersions keeps the rollback's intermediate files off a new node that has a higher
// config_version. The node keeps its corosync.conf until the rollback stops it and restores its old file.
func (c *reconciling) skipLowerVersions(change Change) {
	c.rewriteFor(change.Node, change.Path, func(o op.Op) []op.Op {
		isIntermediate := installsConf(o) && o.Blob != change.Before.Hash
		if isIntermediate && versionOf(c.Plan.Blobs[o.Blob]) < versionOf(change.Now.Text) {
			return nil
		}
		return []op.Op{o}
	})
}

// resultOf returns the hash of the file after an Op.
func (c Change) resultOf(o op.Op) string {
	switch {
	case o.Kind == op.KindMoveAside:
		return node.Absent
	case o.Blob == "":
		return c.Before.Hash
	}
	return o.Blob
}

// mergeFile applies a change to each content that the Ops install. It returns the new hashes by the old
// ones, or why the merge fails.
func (c *reconciling) mergeFile(change Change, ops []op.Op) (merged map[string]string, reason string) {
	switch change.Path {
	case node.InterfacesPath, node.IPv6Path:
		return nil, "the merged network configuration would be untested"
	case node.ConfPath, node.PVEConfPath:
		isNotNewer := func(o op.Op) bool {
			return installsConf(o) && versionOf(c.Plan.Blobs[o.Blob]) <= versionOf(change.Now.Text)
		}
		if !c.Undoes && c.wasMember(change.Node) && slices.ContainsFunc(ops, isNotNewer) {
			return nil, lowerVersion
		}
		return nil, "the operation replaces the whole file"
	}
	merged = map[string]string{}
	for _, o := range ops {
		target := c.content(change.resultOf(o))
		if target.Hash == change.Before.Hash {
			target = change.Before
		}
		if !isText(target) || !isText(change.Now) || !isText(change.Base) {
			return nil, "the operation replaces or removes the whole file"
		}
		text, ok := linediff.Merge(change.Base.Text, change.Now.Text, target.Text)
		if !ok {
			return nil, sameLines
		}
		merged[target.Hash] = c.addBlob(text)
	}
	return merged, ""
}

// leaveAlone returns what remains of an Op of a rollback if its file stays as it is.
func leaveAlone(o op.Op) []op.Op {
	if o.Kind == op.KindRevertNetwork { // it ends a trial, and replaces only the file that was tried
		return []op.Op{o}
	}
	if o.WritesToPVE() {
		return nil
	}
	return []op.Op{op.RestorePendingFile(o.Path)}
}

// overwrite makes an Op accept the changed file as if the operation had written it.
func (c Change) overwrite(o op.Op) []op.Op {
	switch o.Kind {
	case op.KindRevertNetwork:
		if o.Blob == c.Base.Hash {
			o.Blob = c.Now.Hash
		}
	case op.KindSwapFile: // what was staged is gone if the swap was done before
		mode := c.Mode
		if o.Path == node.KeyPath || mode == "" {
			mode = "0400"
		}
		o.Base = ""
		return []op.Op{op.NewFile(o.Path, mode, o.Blob).Write(""), o}
	case op.KindRollBackFile:
		changed := o
		changed.Base = c.Now.Hash
		if o.Base == c.Base.Hash {
			return []op.Op{changed}
		}
		return []op.Op{changed, o} // the undo of a later step may have replaced the changed file by then
	case op.KindShareFile:
		o.Base = c.Now.Hash
	default:
		o.Base = ""
	}
	return []op.Op{o}
}

package foreign

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/corosyncconf"
	"clusterctl/internal/linediff"
	"clusterctl/internal/lists"
)

// corosync.conf has to be the same on all nodes, and its config_version must never go down. So a
// change of it is added to every file that the rest of the plan installs, and all their versions move
// up by the same amount.

func installsConf(o op.Op) bool { return o.Path == node.ConfPath && installs(o) }

// rollsOutConf reports whether the rest gives an existing cluster another corosync.conf, or waits until it runs one.
func (r Rest) rollsOutConf() bool {
	givesConf := func(a node.Act) bool { return slices.ContainsFunc(a.Ops, installsConf) }
	hasRollout := slices.ContainsFunc(r.Plan.UndoActs(), givesConf)
	return hasRollout && slices.ContainsFunc(r.acts(r.Plan), func(a *node.Act) bool {
		awaitsVersion := !r.Undoes && a.Postcondition != nil && a.Postcondition.Version > 0
		return givesConf(*a) || awaitsVersion
	})
}

// hasClusterConf is false for a machine that is about to join, and still has a file of its own.
func (r Rest) hasClusterConf(c Change) bool {
	return c.Base.Hash != c.Before.Hash || r.wasMember(c.Node)
}

// withVersion returns a corosync.conf with another config_version. A damaged one stays as it is.
func withVersion(text []byte, version uint64) []byte {
	f, err := corosyncconf.Parse(node.ConfPath, text)
	if err != nil || len(text) == 0 || f.SetConfigVersion(version) != nil {
		return text
	}
	return f.Bytes()
}

// withoutVersion returns a file in a form that does not show its config_version, if it has one.
func withoutVersion(path string, text []byte) []byte {
	if path != node.ConfPath && path != node.PVEConfPath {
		return text
	}
	return withVersion(text, 1)
}

func versionOf(text []byte) uint64 {
	f, err := corosyncconf.Parse(node.ConfPath, text)
	if err != nil {
		return 0
	}
	return f.ConfigVersion()
}

// settingsBetween returns the differences in meaning, apart from the version. ok is false if a file cannot be read.
func settingsBetween(old, new []byte) (changes []corosyncconf.Change, ok bool) {
	from, errOld := corosyncconf.Parse(node.ConfPath, withVersion(old, 1))
	to, errNew := corosyncconf.Parse(node.ConfPath, withVersion(new, 1))
	if errOld != nil || errNew != nil || len(new) == 0 {
		return nil, false
	}
	return corosyncconf.Compare(from, to, corosyncconf.V31), true
}

// reconcileConf rewrites the rest of the plan for these changes of the cluster's corosync.conf.
func (c *reconciling) reconcileConf(changes []Change) {
	confs := c.neededConfs()
	merged, reason := c.mergeConfs(changes, confs)
	for _, change := range changes {
		if reason == "" || change.isOnlyVersion() {
			c.result.Preserved = append(c.result.Preserved, change)
		} else {
			c.result.Conflicts = append(c.result.Conflicts, Conflict{change, reason})
		}
	}
	if reason != "" {
		merged = confs
	}

	hashes, shift := c.raiseVersions(changes, confs, merged)
	c.replaceRestores(hashes)
	c.notePublishedConf()
	if !c.Undoes {
		c.planCatchUp(hashes, shift)
	}

	for _, act := range c.acts(c.result.Plan) {
		*act = c.withConfs(*act, hashes, shift)
	}
}

// replaceRestores makes the Ops that restore a node's old corosync.conf install its merged form instead.
func (c *reconciling) replaceRestores(hashes map[string]string) {
	for _, name := range c.Plan.NodeNames() {
		merged := hashes[c.files[name][node.ConfPath].Before.Hash]
		c.rewriteFor(name, node.ConfPath, func(o op.Op) []op.Op {
			restores := o.Kind == op.KindRestoreFile && !op.RestoresOnlyPending(o)
			if restores && merged != "" {
				o = putConf(merged)
			}
			return []op.Op{o}
		})
	}
}

// notePublishedConf records the current hash of /etc/pve/corosync.conf, as a node with quorum has it.
func (c *reconciling) notePublishedConf() {
	for _, name := range c.Plan.NodeNames() {
		f := c.facts[name]
		hasQuorum := f != nil && f.PVE != nil && f.PVE.Writable
		if hasQuorum && f.PVE.Conf.Exists {
			c.published = f.PVE.Conf.Hash
		}
	}
}

func (c Change) isOnlyVersion() bool {
	return isText(c.Now) && bytes.Equal(withoutVersion(c.Path, c.Base.Text), withoutVersion(c.Path, c.Now.Text))
}

func putConf(hash string) op.Op {
	return op.NewFile(node.ConfPath, "0644", hash).Put()
}

// neededConfs returns the files that the nodes may get, by their hashes. A resume may have to install
// earlier ones again.
func (c *reconciling) neededConfs() map[string][]byte {
	confs := map[string][]byte{}
	whole := c.Rest
	if !c.Undoes {
		whole.First = 0
	}
	for _, act := range whole.acts(c.Plan) {
		for _, o := range act.Ops {
			if installsConf(o) && c.Plan.Blobs[o.Blob] != nil {
				confs[o.Blob] = c.Plan.Blobs[o.Blob]
			}
		}
		for name, files := range c.files {
			restores := func(o op.Op) bool { return o.Kind == op.KindRestoreFile }
			if c.Plan.Seen[name].Version > 0 && slices.ContainsFunc(opsOn(*act, name, node.ConfPath), restores) {
				confs[files[node.ConfPath].Before.Hash] = files[node.ConfPath].Before.Text
			}
		}
	}
	return confs
}

// mergeConfs applies the changes to each of the files, or returns why that is not safe.
func (c *reconciling) mergeConfs(changes []Change, confs map[string][]byte) (merged map[string][]byte, reason string) {
	merged = map[string][]byte{}
	for _, change := range changes {
		settings, ok := settingsBetween(change.Base.Text, change.Now.Text)
		if !ok || !isText(change.Now) {
			return nil, "the file is no longer a valid corosync.conf"
		}
		if reason := c.whyNotSafe(changes, settings); reason != "" {
			return nil, reason
		}

		for _, hash := range slices.Sorted(maps.Keys(confs)) {
			text, ok := change.applyTo(confs[hash], settings)
			if !ok {
				return nil, sameLines
			}
			if other := merged[hash]; other != nil && !bytes.Equal(other, text) {
				return nil, "the file was edited differently on different nodes"
			}
			merged[hash] = text
		}
	}
	return merged, ""
}

// applyTo merges the change into a corosync.conf. ok is true only if that changes exactly these settings.
func (c Change) applyTo(conf []byte, settings []corosyncconf.Change) (merged []byte, ok bool) {
	merged, ok = linediff.Merge(withVersion(c.Base.Text, 1), withVersion(c.Now.Text, 1), withVersion(conf, 1))
	if !ok {
		return nil, false
	}

	got, isReadable := settingsBetween(conf, merged)
	isSame := func(a, b corosyncconf.Change) bool { return a.Path == b.Path && a.Old == b.Old && a.New == b.New }
	return merged, isReadable && slices.EqualFunc(got, settings, isSame)
}

// whyNotSafe returns why the plan must not roll out these settings, or "". The plan's votes and links
// were calculated without them, and its reloads must not be the first to activate them.
func (c *reconciling) whyNotSafe(changes []Change, settings []corosyncconf.Change) string {
	sections := []string{"nodelist", "quorum", "clusterctl", "totem.interface", "totem.crypto", "totem.key"}
	for _, s := range settings {
		isBelow := func(section string) bool { return strings.HasPrefix(s.Path, section) }
		if slices.ContainsFunc(sections, isBelow) || s.Effect > corosyncconf.Reload {
			return "the operation depends on the setting " + s.Path
		}
	}

	wasMergedBefore := slices.ContainsFunc(changes, func(change Change) bool {
		return c.Plan.Blobs[change.Now.Hash] != nil
	})
	if len(settings) == 0 || wasMergedBefore {
		return ""
	}
	return c.whyNotActive(changes)
}

// whyNotActive returns "" if all running members already use the changed file, and there is at least one.
func (c *reconciling) whyNotActive(changes []Change) string {
	members := lists.Filter(c.Plan.NodeNames(), func(name string) bool { return c.isRunning(name) && c.wasMember(name) })
	if len(members) == 0 {
		return "no cluster member has loaded the change"
	}

	for _, name := range members {
		isChanged := slices.ContainsFunc(changes, func(change Change) bool { return change.Node == name })
		is := c.facts[name].Baseline()
		runsItsFile := is.IsLoaded && is.Unloaded == ""
		if !isChanged || !runsItsFile {
			return "corosync on " + name + " has not loaded the change"
		}
	}
	return ""
}

// isRunning reports whether a node has answered, and runs corosync.
func (c *reconciling) isRunning(name string) bool {
	return c.facts[name] != nil && c.facts[name].SeenState().Active
}

// raiseVersions gives the merged files versions above all that other people have used. It returns their
// hashes by those of the planned files, and how far the versions have moved. That distance is a multiple
// of the plan's range of versions, so a second attempt produces the same files as the first.
func (c *reconciling) raiseVersions(
	changes []Change, planned, merged map[string][]byte,
) (hashes map[string]string, shift uint64) {
	lowest, highest := c.versionRange()
	span := highest - lowest + 1

	// One version must never stand for two different files.
	used := map[uint64][]byte{}
	for _, text := range c.Plan.Blobs {
		used[versionOf(text)] = text
	}

	shift = c.leastShift(changes, lowest, span)
	raised := map[string][]byte{}
	for {
		isVersionTaken := false
		for hash, text := range merged {
			version := max(versionOf(planned[hash]), lowest) + shift
			raised[hash] = withVersion(text, version)
			if used[version] != nil && !bytes.Equal(used[version], raised[hash]) {
				isVersionTaken = true
			}
		}
		if !isVersionTaken {
			break
		}
		shift += span
	}

	hashes = map[string]string{}
	for hash, text := range raised {
		hashes[hash] = c.addBlob(text)
	}
	return hashes, shift
}

// leastShift returns the first shift to try, a multiple of span. It moves the plan's range of versions above
// those that other people have written or loaded. A file from an earlier merge may stay within the range.
func (c *reconciling) leastShift(changes []Change, lowest, span uint64) uint64 {
	spans := uint64(1)
	for _, change := range changes {
		version := versionOf(change.Now.Text)
		wasMergedBefore := c.Plan.Blobs[change.Now.Hash] != nil
		if !wasMergedBefore {
			loaded := c.facts[change.Node].SeenState().Version
			version = max(version, loaded) + span
		}

		distance := max(version, lowest) - lowest
		spans = max(spans, distance/span)
	}
	return spans * span
}

// versionRange returns the config_version from before the plan, and the highest one that it installs.
func (c *reconciling) versionRange() (before, highest uint64) {
	var lowest uint64
	for _, o := range node.OpsOf(c.Plan.AllActs()) {
		version := versionOf(c.Plan.Blobs[o.Blob])
		if installsConf(o) && version > 0 {
			lowest = min(cmp.Or(lowest, version), version)
			highest = max(highest, version)
		}
	}
	return max(lowest, 1) - 1, highest
}

// withConfs returns an act with the new files in place of the planned ones. Outside /etc/pve its Ops
// expect no particular old file, because the node refuses any that its journal does not know.
func (c *reconciling) withConfs(act node.Act, hashes map[string]string, shift uint64) node.Act {
	var ops []op.Op
	for _, o := range act.Ops {
		hash := hashes[o.Blob]
		switch {
		case o.Kind == op.KindNoteUsedIDs && o.Version > 0:
			o.Version += shift
		case hash == "": // it installs none of the files
		case o.Kind == op.KindPublishConf && o.Base != "":
			o.Blob = hash
			o.Base = c.published
			c.published = hash
		case o.Kind == op.KindSwapFile:
			ops = append(ops, op.NewFile(o.Path, "0644", hash).Stage("").On(o.Node))
			o.Blob = hash
			o.Base = ""
		case o.Kind == op.KindRollBackFile && o.Base == node.Absent:
			o.Blob = hash
		case o.Kind == op.KindRollBackFile:
			o = op.NewFile(o.Path, "0644", hash).Put().On(o.Node)
		default:
			o.Blob = hash
			o.Base = ""
		}
		ops = append(ops, o)
	}

	act.Ops = ops
	act.Postcondition = c.shiftedPostcondition(act, hashes, shift)
	act.Conf = cmp.Or(hashes[act.Conf], act.Conf)
	return act
}

// shiftedPostcondition returns the Postcondition of an act, adapted to the new versions.
func (c *reconciling) shiftedPostcondition(act node.Act, hashes map[string]string, shift uint64) *node.Postcondition {
	if act.Postcondition == nil || act.Postcondition.Version == 0 {
		return act.Postcondition
	}

	// A rollback accepts higher versions, and an earlier one may have installed the file that a start
	// waits for. So only its reloads wait for the new version.
	if c.Undoes && act.Conf == "" {
		return act.Postcondition
	}

	post := *act.Postcondition
	if c.Undoes || c.isPlannedVersion(post.Version, hashes) {
		post.Version += shift
	} else { // it waits for the old file, to which someone else has given a new version
		post.Later = true
	}
	return &post
}

// isPlannedVersion reports whether a config_version is that of a planned file which gets a new one.
func (c *reconciling) isPlannedVersion(version uint64, hashes map[string]string) bool {
	for hash := range hashes {
		if versionOf(c.Plan.Blobs[hash]) == version {
			return true
		}
	}

	return false
}

// planCatchUp installs the merged form of the files that earlier steps have installed. If such a step has
// made the members load its file, they load it again.
func (c *reconciling) planCatchUp(hashes map[string]string, shift uint64) {
	var install node.Act
	has := map[string]string{}
	for _, name := range c.Plan.NodeNames() {
		f := c.files[name][node.ConfPath]
		has[name] = c.changeOf(name, node.ConfPath, f).Base.Hash
		if hash := hashes[has[name]]; hash != "" && f.Now.Hash != node.Absent {
			put := putConf(hash)
			put.Node = name
			install.Nodes = append(install.Nodes, name)
			install.Ops = append(install.Ops, put)
		}
	}
	c.result.CatchUp = []node.Act{install}

	for _, s := range c.Plan.Steps[:c.First] {
		act := s.Do
		conf := act.Conf
		if act.HasOp(op.KindPublishConf) {
			conf = act.Ops[0].Blob
		}

		act.Nodes = lists.Filter(act.Nodes, c.isRunning)
		hasOtherConf := func(name string) bool { return has[name] != conf }
		if conf != "" && !slices.ContainsFunc(act.Nodes, hasOtherConf) {
			act.Carry = nil // that link is gone already
			c.result.CatchUp = append(c.result.CatchUp, c.withConfs(act, hashes, shift))
		}
	}

	isReloaded := slices.ContainsFunc(c.result.CatchUp, func(a node.Act) bool { return a.HasOp(op.KindReloadConf) })
	reload, isNeeded := c.reloadAfterStart(has)
	if isNeeded && !isReloaded {
		c.result.CatchUp = append(c.result.CatchUp, c.withConfs(reload, hashes, shift))
	}
}

// reloadAfterStart returns a reload for members that have loaded the planned file by starting with it.
// Repeating their start would not give them its new version. has lists the planned file of each node.
func (c *reconciling) reloadAfterStart(has map[string]string) (reload node.Act, isNeeded bool) {
	for _, s := range c.Plan.Steps[:c.Last+1] {
		post := s.Do.Postcondition
		if !s.Do.HasOp(op.KindStartUnit) || post == nil || len(post.Members) == 0 {
			continue
		}

		names := node.MemberNames(post.Members)
		conf := has[names[0]]
		isBehind := func(name string) bool {
			f := c.facts[name]
			if f == nil || has[name] != conf {
				return true
			}
			return f.SeenState().Version != versionOf(c.files[name][node.ConfPath].Now.Text)
		}

		awaitsConf := post.Version > 0 && post.Version == versionOf(c.Plan.Blobs[conf])
		if awaitsConf && !slices.ContainsFunc(names, isBehind) {
			return node.Act{Nodes: names, One: true, Ops: []op.Op{op.ReloadConf()}, Conf: conf}, true
		}
	}

	return node.Act{}, false
}

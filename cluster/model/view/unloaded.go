package view

import (
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/format/cmap"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// pcs, crmsh and admins edit corosync.conf without raising config_version. If nobody reloads,
// all nodes have the same file and version, and corosync runs something else. The next start
// or reload activates the edit.

// Unloaded is what some members have on disk and do not run.
type Unloaded struct {
	Nodes   []string
	Changes []corosyncconf.Change
}

// FindUnloaded compares what corosync runs on nodes with a file, and with the authkey on
// disk. Nodes that run the same are listed together.
func FindUnloaded(v *View, nodes []*Node, file *corosyncconf.File) []Unloaded {
	var all []Unloaded
	index := map[uint64]int{}
	keyChange := findUnloadedKey(v, nodes)
	for _, n := range nodes {
		if _, isWhole := n.Facts.Runtime.CmapValue("totem.version"); !isWhole {
			continue
		}
		release := node.OldestRelease([]*node.Facts{n.Facts})
		sum := cmap.Fingerprint(n.Facts.Runtime.CmapValues()) + uint64(release)
		if _, known := index[sum]; !known { // with hundreds of nodes, one comparison for each would take seconds
			index[sum] = len(all)
			db := cmap.Settings(n.Facts.Runtime.CmapValues())
			changes := slices.DeleteFunc(corosyncconf.Unloaded(db, file, release), func(c corosyncconf.Change) bool {
				if strings.HasSuffix(c.Path, "].nodeid") && c.Kind == corosyncconf.Added { // before 3.1.5, cmap lacks a derived id
					return v.isDerivedID(c.New)
				}
				// A name for the same address changes nothing.
				isOld := func(a netip.Addr) bool { return a.Unmap().String() == c.Old }
				return strings.HasSuffix(c.Path, "_addr") && slices.ContainsFunc(n.Facts.Resolved[c.New], isOld)
			})
			all = append(all, Unloaded{Changes: append(changes, keyChange...)})
		}
		all[index[sum]].Nodes = append(all[index[sum]].Nodes, n.Name)
	}
	var merged []Unloaded
	for _, u := range all {
		if i := slices.IndexFunc(merged, func(m Unloaded) bool { return slices.Equal(m.Changes, u.Changes) }); i >= 0 {
			merged[i].Nodes = append(merged[i].Nodes, u.Nodes...)
		} else if len(u.Changes) > 0 {
			merged = append(merged, u)
		}
	}
	return merged
}

// findUnloadedKey returns a change if the authkey was replaced on all members after they read
// it. If one member has read the key that all have, all run with it.
func findUnloadedKey(v *View, nodes []*Node) []corosyncconf.Change {
	if len(nodes) == 0 || !nodes[0].Facts.KeyUnloaded {
		return nil
	}
	parts, totem := Partitions(v), v.EffectiveConfig().Totem
	if !v.NeedsKeyFile(v.Conf) || totem.KeyFile != node.KeyPath || len(parts) == 0 || len(v.NamesByKey()) > 1 ||
		slices.ContainsFunc(parts[0].Seen, func(n *Node) bool { return !n.Facts.KeyUnloaded }) {
		return nil
	}
	change := corosyncconf.Change{Path: node.KeyPath, Kind: corosyncconf.Changed, Words: "authkey: modified since corosync loaded it"}
	if change.Effect = corosyncconf.Reload; v.Release() < corosyncconf.V31 {
		change.Effect = corosyncconf.FullRestart
	}
	return []corosyncconf.Change{change}
}

// SyncedMembers returns the members that have the cluster's file and run its config_version.
// The verdict on the files of the others says what is wrong there.
func SyncedMembers(v *View) []*Node {
	files := v.NewFileJudge()
	var nodes []*Node
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && IsActive(n) && n.Facts.Runtime.Err == nil && files.Verdict(n.Facts) == fileInSync {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Describe names the changes: "crypto_hash: sha256 -> sha512, token: 3000 ms -> 5000 ms".
func (u Unloaded) Describe() string {
	var words []string
	for _, c := range u.Changes {
		words = append(words, c.Words)
	}
	return strings.Join(words, ", ")
}

// IsReloadable reports whether a reload activates all changes.
func (u Unloaded) IsReloadable() bool { return corosyncconf.EffectOf(u.Changes) <= corosyncconf.Reload }

// IsOnlyKey reports whether the authkey is the only change. Nothing but its modification time
// shows that, so the same key may have been copied again.
func (u Unloaded) IsOnlyKey() bool { return len(u.Changes) == 1 && u.Changes[0].Path == node.KeyPath }

// SplitsCluster reports whether a node that starts with the changes would be cut off from
// members that run without them, or would count votes differently.
func (u Unloaded) SplitsCluster() bool {
	return slices.ContainsFunc(u.Changes, func(c corosyncconf.Change) bool {
		if c.Effect != corosyncconf.Reload {
			return c.Effect != corosyncconf.RollingRestart
		}
		return slices.ContainsFunc([]string{"totem.crypto_", "totem.secauth", "totem.key", node.KeyPath, "nodelist.", "quorum."},
			func(prefix string) bool { return strings.HasPrefix(c.Path, prefix) })
	})
}

// howToActivate returns the remedy: the least disruptive commands that activate all changes.
func (u Unloaded) howToActivate(v *View) howto.Remedy {
	undo := howto.If("If the change was not intended, revert it on every node")
	if u.IsOnlyKey() { // is_key_unloaded in script/files.sh compares the times of these files
		undo = howto.If("If the key has not actually changed, reset its timestamp on every node",
			howto.OnEvery("touch -r /run/corosync.pid "+node.KeyPath))
	}
	const reload = "Otherwise, apply the change with a reload"
	var activate howto.Remedy
	switch {
	case u.IsReloadable() && v.IsQuorate() && v.HaveOneFile():
		activate = howto.Or(reload, v.SyncCommand())
	case u.IsReloadable():
		activate = howto.Or(reload, howto.Tool("conf", "sync", "--from", u.Nodes[0]))
	case !u.SplitsCluster():
		activate = howto.Or("Otherwise, apply the change with a rolling restart", howto.Tool("restart", "--all"))
	default:
		activate = howto.Or("Otherwise, apply the change by stopping and restarting the whole cluster",
			howto.Tool("stop", "--all"), howto.Tool("start", "--all"))
	}
	return howto.Join(undo, activate)
}

// AsProblem says what the nodes do not run. more continues the message.
func (u Unloaded) AsProblem(v *View, more string) problem.Problem {
	return problem.New(problem.Error, problem.CodeConfigPending, "", u.howToActivate(v),
		"corosync on %s has not loaded a configuration change (%s)%s", problem.NamesOrCount(u.Nodes), u.Describe(), more)
}

// DiagnoseUnloaded finds edits that corosync has not loaded. Those that cannot split the
// cluster are warnings, and so is a key that may be the same.
func DiagnoseUnloaded(ps *problem.Problems, v *View) {
	if slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.Holder != nil }) {
		return // an operation may be between writing a file and loading it
	}
	for _, u := range FindUnloaded(v, SyncedMembers(v), v.Conf) {
		danger := ""
		if u.SplitsCluster() && len(v.Nodes) > 1 {
			danger = "a node that restarts or reboots now may be cut off from the cluster"
		}
		ps.Report(!u.SplitsCluster() || u.IsOnlyKey(), u.AsProblem(v, text.OrNothing("; ", danger)))
	}
}

// CheckStartBeside refuses to start nodes with an edit that the members they are to join have
// not loaded. If they can run side by side, it only warns.
func CheckStartBeside(ps *problem.Problems, v *View, starting []string) {
	parts := Partitions(v)
	if len(starting) == 0 || len(parts) == 0 {
		return
	}
	CheckNoMemberAhead(ps, v, starting)
	checkNoSilentNodeAhead(ps, v)
	checkNoLoneNodeBehind(ps, v, starting)

	members := slices.DeleteFunc(SyncedMembers(v), func(n *Node) bool { return !slices.Contains(parts[0].Seen, n) })
	for _, u := range FindUnloaded(v, members, v.Conf) {
		if u.SplitsCluster() && (len(u.Nodes) > 1 || !slices.Equal(u.Nodes, starting)) {
			const danger = "a node started with this change may be cut off from the cluster"
			*ps = append(*ps, u.AsProblem(v, "; "+danger))
		} else {
			ps.Warn(problem.CodeConfigPending, "", howto.None, "this will also apply a pending configuration change on %s (%s)",
				problem.NamesOrCount(starting), u.Describe())
		}
	}
}

// CheckNoMemberAhead refuses to start nodes beside a member that runs a higher config_version than the cluster's file has.
// corosync exits when it first meets such a member, unless its own file has no version (exec/cmap.c). Members that are
// about to restart do not count.
func CheckNoMemberAhead(ps *problem.Problems, v *View, restarting []string) {
	version := v.Conf.ConfigVersion()
	for _, n := range v.NodesIn(Member) {
		var running uint64
		if n.IsRead() && n.Facts.NoAnswer() == nil {
			running = n.Facts.SeenState().Version
		} else {
			running = v.LastVersion(n.Conf.ID)
		}

		if version > 0 && running > version && !slices.Contains(restarting, n.Name) && !ps.HasCode(problem.CodeConfigPending, n.Name) {
			remedy := v.howToSync()
			if !n.IsRead() {
				remedy = v.HowToReach(n, howto.None)
			}
			ps.Add(problem.CodeAhead, n.Name, remedy,
				"this member is running config_version %d, so corosync would exit on any node that joins with version %d", running, version)
		}
	}
}

// checkNoSilentNodeAhead is CheckNoMemberAhead for a node in no known partition, on which corosync runs but does not answer.
// It may have loaded its file, and a node that starts may reach it.
func checkNoSilentNodeAhead(ps *problem.Problems, v *View) {
	version := v.Conf.ConfigVersion()
	for _, n := range lists.Filter(v.NodesIn(Unreadable), (*Node).IsRead) {
		silence, file := n.Facts.NoAnswer(), n.Facts.Conf.File
		if silence != nil && file != nil && version > 0 && file.ConfigVersion() > version {
			ps.Add(silence.Code, n.Name, silence.Remedy,
				"%s; it may be running config_version %d, so corosync could exit on any node that joins with version %d",
				silence.Message, file.ConfigVersion(), version)
		}
	}
}

// checkNoLoneNodeBehind refuses to start nodes with a higher config_version than a node runs that has been alone since its
// own start. corosync would exit on that node, and sbd would reset it. An outdated node that has joined a removed one is in the way too.
func checkNoLoneNodeBehind(ps *problem.Problems, v *View, starting []string) {
	for _, n := range v.NodesIn(Member, Apart) {
		if !n.IsRead() || n.Facts.NoAnswer() != nil || slices.Contains(starting, n.Name) || v.HasClusterFile(n.Facts) {
			continue
		}

		hasMet := func(other Node) bool {
			return other.Conf != nil && other.Name != n.Name && HasMet(n.Facts, other.Conf.ID)
		}
		running, version := n.Facts.SeenState().Version, v.Conf.ConfigVersion()
		own := v.PartitionOf(n)
		stop := howto.Step("Stop "+n.Name+" first, so that it can be updated", howto.Tool("stop", n.Name))
		switch {
		case running == 0 || running >= version:
		case n.Facts.Runtime.Quorum.Nodes == 1 && !slices.ContainsFunc(v.Nodes, hasMet):
			ps.Add(problem.CodeVersionDrift, n.Name, stop,
				"corosync is running config_version %d, and would exit when a node joins with version %d", running, version)
		case !v.IsQuorate() && len(v.NamesIn(own)) < len(own.IDs):
			ps.Add(problem.CodeVersionDrift, n.Name, stop,
				"corosync is running config_version %d beside a member that is not in the nodelist, so a node with version %d cannot join",
				running, version)
		}
	}
}

package cluster

import (
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// pcs, crmsh and admins edit corosync.conf without raising config_version. If nobody reloads,
// all nodes have the same file and version, and corosync runs something else. The next start
// or reload activates the edit.

// unloaded is what some members have on disk and do not run.
type unloaded struct {
	nodes   []string
	changes []corosyncconf.Change
}

// findUnloaded compares what corosync runs on nodes with a file, and with the authkey on
// disk. Nodes that run the same are listed together.
func findUnloaded(v *View, nodes []*ViewNode, file *corosyncconf.File) []unloaded {
	var all []unloaded
	index, seed := map[uint64]int{}, maphash.MakeSeed()
	keyChange := findUnloadedKey(v, nodes)
	for _, n := range nodes {
		if _, isWhole := n.Facts.Runtime.CmapValue("totem.version"); !isWhole {
			continue
		}
		release := node.OldestRelease([]*Facts{n.Facts})
		db, sum := map[string]string{}, uint64(release)
		for key, value := range n.Facts.Runtime.CmapValues() {
			if strings.HasPrefix(key, "runtime.") || strings.HasPrefix(key, "resources.") {
				continue
			}
			db[key] = value.Text
			if key != "nodelist.local_node_pos" && !strings.HasSuffix(key, ".bindnetaddr") { // these differ on each node
				sum += maphash.Comparable(seed, [2]string{key, value.Text})
			}
		}
		if _, known := index[sum]; !known { // with hundreds of nodes, one comparison for each would take seconds
			index[sum] = len(all)
			changes := slices.DeleteFunc(corosyncconf.Unloaded(db, file, release), func(c corosyncconf.Change) bool {
				// A name for the same address changes nothing.
				isOld := func(a netip.Addr) bool { return a.Unmap().String() == c.Old }
				return strings.HasSuffix(c.Path, "_addr") && slices.ContainsFunc(n.Facts.Resolved[c.New], isOld)
			})
			all = append(all, unloaded{changes: append(changes, keyChange...)})
		}
		all[index[sum]].nodes = append(all[index[sum]].nodes, n.Name)
	}
	var merged []unloaded
	for _, u := range all {
		if i := slices.IndexFunc(merged, func(m unloaded) bool { return slices.Equal(m.changes, u.changes) }); i >= 0 {
			merged[i].nodes = append(merged[i].nodes, u.nodes...)
		} else if len(u.changes) > 0 {
			merged = append(merged, u)
		}
	}
	return merged
}

// findUnloadedKey returns a change if the authkey was replaced on all members after they read
// it. If one member has read the key that all have, all run with it.
func findUnloadedKey(v *View, nodes []*ViewNode) []corosyncconf.Change {
	if len(nodes) == 0 || !nodes[0].Facts.KeyUnloaded {
		return nil
	}
	parts, totem := partitions(v), v.effectiveConfig().Totem
	if !totem.Encrypted() || totem.KeyFile != KeyPath || len(parts) == 0 || len(v.namesByKey()) > 1 ||
		slices.ContainsFunc(parts[0].seen, func(n *ViewNode) bool { return !n.Facts.KeyUnloaded }) {
		return nil
	}
	change := corosyncconf.Change{Path: KeyPath, Kind: corosyncconf.Changed, Words: "authkey: written after corosync last read it"}
	if change.Effect = corosyncconf.Reload; v.Release() < corosyncconf.V31 {
		change.Effect = corosyncconf.FullRestart
	}
	return []corosyncconf.Change{change}
}

// syncedMembers returns the members that have the cluster's file and run its config_version.
// The verdict on the files of the others says what is wrong there.
func syncedMembers(v *View) []*ViewNode {
	files := v.newFileJudge()
	var nodes []*ViewNode
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && n.isActive() && n.Facts.Runtime.Err == nil && files.verdict(n.Facts) == fileInSync {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// describe names the changes: "crypto_hash: sha256 -> sha512, token: 3000 ms -> 5000 ms".
func (u unloaded) describe() string {
	var words []string
	for _, c := range u.changes {
		words = append(words, c.Words)
	}
	return strings.Join(words, ", ")
}

// isReloadable reports whether a reload activates all changes.
func (u unloaded) isReloadable() bool { return corosyncconf.EffectOf(u.changes) <= corosyncconf.Reload }

// splitsCluster reports whether a node that starts with the changes would be cut off from
// members that run without them, or would count votes differently.
func (u unloaded) splitsCluster() bool {
	return slices.ContainsFunc(u.changes, func(c corosyncconf.Change) bool {
		if c.Effect != corosyncconf.Reload {
			return c.Effect != corosyncconf.RollingRestart
		}
		return slices.ContainsFunc([]string{"totem.crypto_", "totem.secauth", "totem.key", KeyPath, "nodelist.", "quorum."},
			func(prefix string) bool { return strings.HasPrefix(c.Path, prefix) })
	})
}

// howToActivate returns the remedy: the least disruptive commands that activate all changes.
func (u unloaded) howToActivate(v *View) string {
	const undo = "undo the edit on every node; or "
	switch {
	case u.isReloadable() && v.isQuorate() && v.haveOneFile():
		return undo + "activate it with a reload: " + problem.ToolCommand("conf", "sync")
	case u.isReloadable():
		return undo + "activate it with a reload: " + problem.ToolCommand("conf", "sync", "--from", u.nodes[0])
	case !u.splitsCluster():
		return undo + "activate it with a rolling restart: " + problem.ToolCommand("restart", "--all")
	}
	return undo + "activate it, for which the whole cluster has to stop: " +
		problem.ToolCommand("stop", "--all") + "; then: " + problem.ToolCommand("start", "--all")
}

// asProblem says what the nodes do not run. more continues the message.
func (u unloaded) asProblem(v *View, more string) Problem {
	return problem.New(Error, CodeConfigPending, "", u.howToActivate(v),
		"corosync on %s has not loaded an edit of its files (%s)%s", problem.NamesOrCount(u.nodes), u.describe(), more)
}

// diagnoseUnloaded finds edits that corosync has not loaded. Those that cannot split the
// cluster are warnings.
func diagnoseUnloaded(ps *Problems, v *View) {
	if slices.ContainsFunc(v.ReachedFacts(), func(f *Facts) bool { return f.Holder != nil }) {
		return // an operation may be between writing a file and loading it
	}
	for _, u := range findUnloaded(v, syncedMembers(v), v.Conf) {
		more := ""
		if u.splitsCluster() && len(v.Nodes) > 1 {
			more = "; a node that restarts or reboots now may be cut off from the others"
		}
		ps.Report(!u.splitsCluster(), u.asProblem(v, more))
	}
}

// checkStartBeside refuses to start nodes with an edit that the members they are to join have
// not loaded. If they can run side by side, it only warns.
func checkStartBeside(ps *Problems, v *View, starting []string) {
	parts := partitions(v)
	if len(starting) == 0 || len(parts) == 0 {
		return
	}
	members := slices.DeleteFunc(syncedMembers(v), func(n *ViewNode) bool { return !slices.Contains(parts[0].seen, n) })
	for _, u := range findUnloaded(v, members, v.Conf) {
		if u.splitsCluster() && (len(u.nodes) > 1 || !slices.Equal(u.nodes, starting)) {
			*ps = append(*ps, u.asProblem(v, "; a node that starts with it may be cut off from the others"))
		} else {
			ps.Warn(CodeConfigPending, "", "", "this also activates an earlier edit on %s (%s)",
				problem.NamesOrCount(starting), u.describe())
		}
	}
}

// noteUnloaded warns of the earlier edits that a rollout activates along with its own change.
// It refuses those that need a restart: after a reload, corosync shows some of them without
// using them, and a node that starts later would not fit the others.
func (r *rollout) noteUnloaded() error {
	v, p := r.view, r.plan
	if len(p.Steps) == 0 {
		return nil
	}
	var ps Problems
	for _, u := range findUnloaded(v, syncedMembers(v), v.Conf) {
		own := corosyncconf.Compare(v.Conf, r.conf, v.Release())
		u.changes = slices.DeleteFunc(u.changes, func(c corosyncconf.Change) bool {
			isOverwritten := slices.ContainsFunc(own, func(o corosyncconf.Change) bool { return o.Path == c.Path })
			return isOverwritten || c.Path == KeyPath && p.Rekeys()
		})
		switch {
		case len(u.changes) == 0:
		case u.isReloadable() || p.StopsAll():
			ps.Warn(CodeConfigPending, "", "", "this also activates an earlier edit that corosync has not loaded (%s)", u.describe())
		default:
			ps.Report(r.force || !u.splitsCluster(), u.asProblem(v, "; the reload of this change is not enough for it"))
		}
	}
	p.Notes = append(p.Notes, ps...)
	return ps.Err()
}

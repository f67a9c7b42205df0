package advice

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// howToActivate returns the remedy: the least disruptive commands that activate all changes.
func howToActivate(u view.Unloaded, v *view.View) howto.Remedy {
	undo := howto.If("If the change was not intended, revert it on every node")
	if u.IsOnlyKey() { // is_key_unloaded in script/files.sh compares the times of these files
		undo = howto.If("If the key has not actually changed, reset its timestamp on every node",
			howto.OnEvery("touch -r /run/corosync.pid "+node.KeyPath))
	}
	const reload = "Otherwise, apply the change with a reload"
	var activate howto.Remedy
	switch {
	case u.IsReloadable() && v.IsQuorate() && v.HaveOneFile():
		activate = howto.Or(reload, SyncCommand(v))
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
func AsProblem(u view.Unloaded, v *view.View, more string) problem.Problem {
	return problem.New(problem.CodeConfigPending, "", howToActivate(u, v),
		"corosync on %s has not loaded a configuration change (%s)%s", problem.NamesOrCount(u.Nodes), u.Describe(), more)
}

// DiagnoseUnloaded finds edits that corosync has not loaded. Those that cannot split the
// cluster are warnings, and so is a key that may be the same.
func DiagnoseUnloaded(ps *problem.Findings, v *view.View) {
	if slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.Holder != nil }) {
		return // an operation may be between writing a file and loading it
	}
	for _, u := range view.FindUnloaded(v, view.SyncedMembers(v), v.Conf) {
		danger := ""
		if u.SplitsCluster() && len(v.Nodes) > 1 {
			danger = "a node that restarts or reboots now may be cut off from the cluster"
		}
		ps.Report(problem.WarningIf(!u.SplitsCluster() || u.IsOnlyKey()), AsProblem(u, v, text.OrNothing("; ", danger)))
	}
}

// CheckStartBeside refuses to start nodes with an edit that the members they are to join have
// not loaded. If they can run side by side, it only warns.
func CheckStartBeside(ps *problem.Problems, v *view.View, starting []string) {
	parts := view.Partitions(v)
	if len(starting) == 0 || len(parts) == 0 {
		return
	}
	CheckNoMemberAhead(ps, v, starting)
	checkNoSilentNodeAhead(ps, v)
	checkNoLoneNodeBehind(ps, v, starting)

	members := slices.DeleteFunc(view.SyncedMembers(v), func(n *view.Node) bool { return !slices.Contains(parts[0].Seen, n) })
	for _, u := range view.FindUnloaded(v, members, v.Conf) {
		if u.SplitsCluster() && (len(u.Nodes) > 1 || !slices.Equal(u.Nodes, starting)) {
			const danger = "a node started with this change may be cut off from the cluster"
			*ps = append(*ps, AsProblem(u, v, "; "+danger))
		} else {
			ps.AddNote(problem.Harmless("nodes with and without this change can run side by side"),
				problem.CodeConfigPending, "", howto.None, "this will also apply a pending configuration change on %s (%s)",
				problem.NamesOrCount(starting), u.Describe())
		}
	}
}

// CheckNoMemberAhead refuses to start nodes beside a member that runs a higher config_version than the cluster's file has.
// corosync exits when it first meets such a member, unless its own file has no version (exec/cmap.c). Members that are
// about to restart do not count.
func CheckNoMemberAhead(ps *problem.Problems, v *view.View, restarting []string) {
	version := v.Conf.ConfigVersion()
	for _, n := range v.NodesIn(view.Member) {
		var running uint64
		if n.IsRead() && n.Facts.NoAnswer() == nil {
			running = n.Facts.SeenState().Version
		} else {
			running = v.LastVersion(n.Conf.ID)
		}

		if version > 0 && running > version && !slices.Contains(restarting, n.Name) && !ps.HasCode(problem.CodeConfigPending, n.Name) {
			remedy := howToGiveFile(v)
			if !n.IsRead() {
				remedy = HowToReach(v, n, howto.None)
			}
			ps.Add(problem.CodeAhead, n.Name, remedy,
				"this member is running config_version %d, so corosync would exit on any node that joins with version %d", running, version)
		}
	}
}

// checkNoSilentNodeAhead is CheckNoMemberAhead for a node in no known partition, on which corosync runs but does not answer.
// It may have loaded its file, and a node that starts may reach it.
func checkNoSilentNodeAhead(ps *problem.Problems, v *view.View) {
	version := v.Conf.ConfigVersion()
	for _, n := range lists.Filter(v.NodesIn(view.Unreadable), (*view.Node).IsRead) {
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
func checkNoLoneNodeBehind(ps *problem.Problems, v *view.View, starting []string) {
	for _, n := range v.NodesIn(view.Member, view.Apart) {
		if !n.IsRead() || n.Facts.NoAnswer() != nil || slices.Contains(starting, n.Name) || v.HasClusterFile(n.Facts) {
			continue
		}

		hasMet := func(other view.Node) bool {
			return other.Conf != nil && other.Name != n.Name && view.HasMet(n.Facts, other.Conf.ID)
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

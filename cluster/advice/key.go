package advice

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// CheckSameKey refuses a cluster whose nodes have different keys. A reload reads the
// key file again, and cuts off every node that has another key
// (exec/totemconfig.c).
func CheckSameKey(ps *problem.Problems, v *view.View, conf *corosyncconf.File) {
	if !v.NeedsKeyFile(conf) {
		return
	}
	keys := v.NamesByKey()
	if len(keys) < 2 {
		return
	}
	var texts []string
	for _, names := range keys {
		texts = append(texts, problem.AndList(names))
	}
	slices.Sort(texts)
	ps.Add(problem.CodeKeyDrift, "", HowToSyncKey(v), "the authkey differs between nodes: %s", strings.Join(texts, " | "))
}

// HowToSyncKey returns the remedy for keys that differ. Without --from, conf sync copies only a key that a quorate
// partition uses.
func HowToSyncKey(v *view.View) howto.Remedy {
	if outdated := view.NamesOf(v.Outdated()); len(outdated) > 0 && len(v.AsIfUpdated().NamesByKey()) == 1 {
		return HowToUpdate(outdated...)
	}
	if v.IsQuorate() && v.NeedsKeyFile(v.Conf) {
		return HowToSync(v, "authkey")
	}
	return SyncFromMost(v)
}

// listsItself is false for a node whose own corosync.conf says that it is parked.
func listsItself(v *view.View, name string) bool {
	n := v.Node(name)
	isParked := func(e view.ParkedEntry) bool { return e.Label() == name }
	return n.Facts.Conf.File == nil || !slices.ContainsFunc(view.ParkedIn(n.Facts.Conf.File), isParked)
}

// SyncFromMost is the remedy for keys of which none is known to be the current one. Any of them will do, so it
// takes the one that most nodes with the cluster's corosync.conf have.
func SyncFromMost(v *view.View) howto.Remedy {
	var most []string
	keys, hash := v.NamesByKey(), node.Hash(v.Conf.Bytes())
	isSource := func(name string) bool { return listsItself(v, name) && view.FileID(v.Node(name).Facts) == hash }
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if names := lists.Filter(keys[key], isSource); key != node.Absent && len(names) > len(most) {
			most = names
		}
	}
	if len(most) == 0 {
		return howto.Step("Check the cluster status for details", howto.Tool("status"))
	}
	source := v.Node(most[0])
	return whileStopped(v, runningWithOtherKey(v, source),
		howto.Step("Copy the authkey and corosync.conf from "+source.Name+" to all nodes", syncFrom(source)))
}

// HowToReplaceKey returns the remedy for a key that a removed node still has.
func HowToReplaceKey(v *view.View) howto.Remedy {
	if file := v.EffectiveConfig().Totem.KeyFile; file != node.KeyPath {
		return howto.Join(howto.Step("Install a new key as "+file+" on all nodes and reload corosync"),
			howto.Step("Then clear this warning on each node", howto.OnEvery("rm "+node.OwedPath)))
	}
	if v.HasKeyInConf() {
		return howto.Step("Move the key to "+node.KeyPath+", then rotate it", howto.Tool("conf", "unset", "totem.key"), howto.Tool("key", "rotate"))
	}
	var ps problem.Problems
	if CheckRekeyable(&ps, v, nil); ps.HasCode(problem.CodeVersion, "") {
		return ps[len(ps)-1].Remedy
	}
	if len(v.NodesIn(view.Unreachable, view.Unreadable)) == 0 { // doctor withholds such a step if it would be refused
		return howto.Step("Rotate the key", howto.Tool("key", "rotate"))
	}
	return howto.If("When all nodes are online, rotate the key", howto.Tool("key", "rotate"))
}

// CheckRekeyable checks that the cluster can change its key while it runs. It
// ignores the nodes that are leaving. It returns the other nodes that are
// unreachable: they have to come back first.
func CheckRekeyable(ps *problem.Problems, v *view.View, leaving []*view.Node) (away []*view.Node) {
	conf := v.EffectiveConfig()
	switch {
	case !conf.Totem.Encrypted() || conf.Totem.Transport != "knet" && node.OldestRelease(v.ReachedFacts()) != corosyncconf.V24:
		ps.Add(problem.CodeKeyUnused, "", howto.Step("To enable encryption, use the knet transport and set totem.crypto_cipher and totem.crypto_hash"),
			"cluster traffic is not encrypted, so the authkey is not used")
		return nil
	case conf.Totem.KeyFile != node.KeyPath:
		ps.Add(problem.CodeKeyElsewhere, "", howto.Step("Replace the key manually on all nodes and reload corosync"),
			"totem.keyfile is set to %s, but clusterctl can only rotate %s", conf.Totem.KeyFile, node.KeyPath)
		return nil
	case v.HasKeyInConf():
		ps.Add(problem.CodeKeyElsewhere, "", HowToReplaceKey(v), "the key is stored inline in corosync.conf (totem.key)")
		return nil
	}
	var old node.Version // the oldest version that cannot change its key while it runs
	var first string
	for i := range v.Nodes {
		n := &v.Nodes[i]
		switch {
		case n.Conf == nil || view.IsAmong(leaving, n.Name):
		case n.Facts == nil:
			away = append(away, n)
		case n.Facts.Corosync.Compare(node.Version{Major: 3, Minor: 1, Patch: 0}) < 0:
			first = cmp.Or(first, n.Name)
			if old.Major == 0 || n.Facts.Corosync.Compare(old) < 0 {
				old = n.Facts.Corosync
			}
		case !n.Facts.Key.Exists:
			ps.Add(problem.CodeKeyDrift, n.Name, HowToSyncKey(v), "%s does not exist", node.KeyPath)
		}
	}
	if old.Major > 0 {
		remedy := howto.Join(
			howto.Step("To replace the key, first stop the whole cluster", howto.Tool("stop", "--all")),
			howto.If("Generate a new key on "+first, howto.On(first, "corosync-keygen")),
			howto.If("Then copy the key to all nodes and start the cluster",
				howto.Tool("conf", "sync", "--from", first), howto.Tool("start", "--all")))
		ps.Add(problem.CodeVersion, "", remedy, "corosync %s cannot load a new key without a restart", old)
	}
	return away
}

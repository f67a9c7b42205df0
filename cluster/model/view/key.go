package view

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// NamesByKey are the nodes that were reached by the hash of their authkey, but for
// machines that were reinstalled.
func (v *View) NamesByKey() map[string][]string {
	keys := map[string][]string{}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && n.Facts != nil && n.Facts.Knows(node.PartKey) && !v.IsNewMachine(n) {
			keys[n.Facts.Key.Hash] = append(keys[n.Facts.Key.Hash], n.Name)
		}
	}
	return keys
}

// NeedsKeyFile reports whether the nodes read a key file with this corosync.conf. They do not without encryption, or if it
// has totem.key and no totem.keyfile.
func (v *View) NeedsKeyFile(conf *corosyncconf.File) bool {
	withConf := View{Conf: conf, Nodes: v.Nodes}
	return !UsesInlineKey(conf) && withConf.EffectiveConfig().Totem.Encrypted()
}

// UsesInlineKey reports whether totem.key takes the place of a key file. conf may be nil.
func UsesInlineKey(conf *corosyncconf.File) bool {
	return conf != nil && hasTotemOption(conf, "key") && !hasTotemOption(conf, "keyfile")
}

func hasTotemOption(conf *corosyncconf.File, name string) bool {
	return slices.ContainsFunc(conf.Root().Sections("totem"), func(s *corosyncconf.Section) bool {
		_, isSet := s.Get(name)
		return isSet
	})
}

// CheckSameKey refuses a cluster whose nodes have different keys. A reload reads the
// key file again, and cuts off every node that has another key
// (exec/totemconfig.c).
func (v *View) CheckSameKey(ps *problem.Problems, conf *corosyncconf.File) {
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
	ps.Add(problem.CodeKeyDrift, "", v.HowToSyncKey(), "the authkey differs between nodes: %s", strings.Join(texts, " | "))
}

// HowToSyncKey returns the remedy for keys that differ. Without --from, conf sync copies only a key that a quorate
// partition uses.
func (v *View) HowToSyncKey() howto.Remedy {
	if lockedOut := NamesOf(v.LockedOut()); len(lockedOut) > 0 && len(v.AsIfLetIn().NamesByKey()) == 1 {
		return HowToLetIn(lockedOut...)
	}
	if v.IsQuorate() && v.NeedsKeyFile(v.Conf) {
		return v.HowToSync("authkey")
	}
	return v.SyncFromMost()
}

// listsItself is false for a node whose own corosync.conf says that it is parked.
func (v *View) listsItself(name string) bool {
	n := v.Node(name)
	isParked := func(e ParkedEntry) bool { return e.Label() == name }
	return n.Facts.Conf.File == nil || !slices.ContainsFunc(ParkedIn(n.Facts.Conf.File), isParked)
}

// SyncFromMost is the remedy that gives all nodes the files of one that has the key
// which most nodes have. Where no quorate partition uses a key, nothing else says which is right.
func (v *View) SyncFromMost() howto.Remedy {
	var most []string
	keys := v.NamesByKey()
	for _, hash := range slices.Sorted(maps.Keys(keys)) {
		if names := lists.Filter(keys[hash], v.listsItself); hash != node.Absent && len(names) > len(most) {
			most = names
		}
	}
	if len(most) == 0 {
		return howto.Step("Check the cluster status for details", howto.Tool("status"))
	}
	source := v.Node(most[max(0, slices.IndexFunc(most, func(name string) bool { return v.HasClusterFile(v.Node(name).Facts) }))])
	return v.whileStopped(v.runningWithOtherKey(source),
		howto.Step("Copy the authkey and corosync.conf from "+source.Name+" to all nodes", syncFrom(source)))
}

// NodesWithOldKey returns the nodes that left with the key that the cluster still has.
func NodesWithOldKey(v *View) []string {
	return slices.DeleteFunc(keyHolders(v), func(holder string) bool { return strings.HasPrefix(holder, usersPrefix) })
}

// usersPrefix marks a holder of the key that is not a removed node, but the other users of a node. The nodes store it.
const usersPrefix = "users@"

// UsersOf returns the holders of a key that was readable on some nodes, for op.NoteOldKey.
func UsersOf(nodes []string) []string {
	holders := make([]string, len(nodes))
	for i, name := range nodes {
		holders[i] = usersPrefix + name
	}
	return holders
}

// NodesWithExposedKey returns the nodes on which other users than root could read the key that the cluster still has.
func NodesWithExposedKey(v *View) []string {
	var nodes []string
	for _, holder := range keyHolders(v) {
		if name, isExposed := strings.CutPrefix(holder, usersPrefix); isExposed {
			nodes = append(nodes, name)
		}
	}
	return nodes
}

func keyHolders(v *View) []string {
	var gone []string
	other := MarkOfOtherKey(v.Conf)
	for _, f := range v.ReachedFacts() {
		if mark := cmp.Or(other, f.Key.Hash); mark != node.Absent && f.Owed.Hash == mark {
			gone = append(gone, f.Owed.Nodes...)
		}
	}
	slices.Sort(gone)
	return slices.Compact(gone)
}

// MarkOfOtherKey returns the hash that stands for the cluster's key if that is not in KeyPath, and
// else "". clusterctl does not read the file that totem.keyfile names, so its name stands for it.
func MarkOfOtherKey(conf *corosyncconf.File) string {
	if file := conf.Config().Totem.KeyFile; file != node.KeyPath {
		return node.Hash([]byte(file))
	}
	if key := InlineKey(conf); key != nil {
		return node.Hash(key)
	}
	return ""
}

// InlineKey returns the value of totem.key, or nil.
func InlineKey(conf *corosyncconf.File) []byte {
	for _, totem := range slices.Backward(conf.Root().Sections("totem")) {
		if key, isSet := totem.Get("key"); isSet {
			return []byte(key)
		}
	}
	return nil
}

// HasKeyInConf reports whether corosync.conf itself contains the key, as
// totem.key.
func (v *View) HasKeyInConf() bool {
	return hasTotemOption(v.Conf, "key")
}

// HowToReplaceKey returns the remedy for a key that a removed node still has.
func HowToReplaceKey(v *View) howto.Remedy {
	if file := v.EffectiveConfig().Totem.KeyFile; file != node.KeyPath {
		return howto.Join(howto.Step("Install a new key as "+file+" on all nodes and reload corosync"),
			howto.Step("Then clear this warning on each node", howto.OnEvery("rm "+node.OwedPath)))
	}
	if v.HasKeyInConf() {
		return howto.Step("Move the key to "+node.KeyPath+", then rotate it", howto.Tool("conf", "unset", "totem.key"), howto.Tool("key", "rotate"))
	}
	var ps problem.Problems
	if v.CheckRekeyable(&ps, nil); ps.HasCode(problem.CodeVersion, "") {
		return ps[len(ps)-1].Remedy
	}
	if len(v.NodesIn(Unreachable, Unreadable)) == 0 { // doctor withholds such a step if it would be refused
		return howto.Step("Rotate the key", howto.Tool("key", "rotate"))
	}
	return howto.If("When all nodes are online, rotate the key", howto.Tool("key", "rotate"))
}

// CheckRekeyable checks that the cluster can change its key while it runs. It
// ignores the nodes that are leaving. It returns the other nodes that are
// unreachable: they have to come back first.
func (v *View) CheckRekeyable(ps *problem.Problems, leaving []*Node) (away []*Node) {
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
		case n.Conf == nil || IsAmong(leaving, n.Name):
		case n.Facts == nil:
			away = append(away, n)
		case n.Facts.Corosync.Compare(node.Version{Major: 3, Minor: 1, Patch: 0}) < 0:
			first = cmp.Or(first, n.Name)
			if old.Major == 0 || n.Facts.Corosync.Compare(old) < 0 {
				old = n.Facts.Corosync
			}
		case !n.Facts.Key.Exists:
			ps.Add(problem.CodeKeyDrift, n.Name, v.HowToSyncKey(), "%s does not exist", node.KeyPath)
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

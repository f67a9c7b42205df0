package view

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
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
	_, isSet := conf.TotemValue(name)
	return isSet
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
	return lists.SortedSet(gone)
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
	if key, isSet := conf.TotemValue("key"); isSet {
		return []byte(key)
	}
	return nil
}

// HasKeyInConf reports whether corosync.conf itself contains the key, as
// totem.key.
func (v *View) HasKeyInConf() bool {
	return hasTotemOption(v.Conf, "key")
}

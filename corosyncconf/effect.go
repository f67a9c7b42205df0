package corosyncconf

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// linkChange is a change of a link. linkEffect is what brings it into effect, with a
// remark.
type (
	linkChange struct {
		link int
		kind ChangeKind
	}
	linkEffect struct {
		effect Effect
		remark string
	}
)

// linkEffect returns what it takes to add or remove a link, or to change its settings.
func (c *comparison) linkEffect(link int, kind ChangeKind) (Effect, string) {
	change := linkChange{link, kind}
	known, ok := c.byLink[change]
	if !ok {
		known.effect, known.remark = c.findLinkEffect(link, kind)
		c.byLink[change] = known
	}
	return known.effect, known.remark
}

func (c *comparison) findLinkEffect(link int, kind ChangeKind) (Effect, string) {
	if c.release == V24 || c.new.transport != "knet" {
		return FullRestart, "only knet supports changing links at runtime"
	}
	kept := func(other int) bool {
		return c.old.isOnAllNodes(other) && c.new.isOnAllNodes(other) && c.hasSameAddresses(other)
	}
	other := func(ok func(int) bool) bool {
		for l := range maxLinks {
			if l != link && ok(l) {
				return true
			}
		}
		return false
	}
	switch {
	case kind == Added || kind == Removed && other(kept):
		return Reload, ""
	case kind == Removed && other(c.new.isOnAllNodes):
		return LinkReplace, "the new link is added before this one is removed"
	case other(c.old.isOnAllNodes) || other(c.new.isOnAllNodes):
		return LinkReplace, ""
	}
	return FullRestart, "no other link can carry cluster traffic during the change"
}

// hasSameAddresses reports whether the link has the same addresses in both.
func (c *comparison) hasSameAddresses(link int) bool {
	was := map[string]string{}
	for _, n := range c.old.conf.Nodes {
		was[c.old.labels[n.Index]] = n.Addrs[link]
	}
	return !slices.ContainsFunc(c.new.conf.Nodes, func(n Node) bool {
		label, paired := c.new.labels[n.Index]
		return paired && canonicalValue(Key{Type: Address}, was[label]) != canonicalValue(Key{Type: Address}, n.Addrs[link])
	})
}

// isOnAllNodes reports whether all nodes are on the link.
func (s side) isOnAllNodes(link int) bool {
	return len(s.conf.Nodes) > 0 && !slices.ContainsFunc(s.conf.Nodes, func(n Node) bool { return n.Addrs[link] == "" })
}

// readOnly has the keys that a reload refuses to change. But if such a key is removed, a
// reload makes corosync forget it (cfg.c:remove_ro_entries and remove_deleted_entries).
var readOnly = []string{
	"totem.version", "totem.threads", "totem.ip_version", "totem.ip_dscp", "totem.netmtu", "totem.transport", "totem.cluster_name", "quorum.provider",
}

// readOnlyBefore31 has the keys that only releases before 3.1 treat as read-only.
var readOnlyBefore31 = []string{
	"totem.secauth", "totem.crypto_cipher", "totem.crypto_hash", "totem.keyfile", "totem.key", "totem.rrp_mode", "totem.vsftype",
}

// isReadOnly reports whether a reload refuses to change the key with the path.
func isReadOnly(path string, r Release) bool {
	return slices.Contains(readOnly, path) || r < V31 && slices.Contains(readOnlyBefore31, path)
}

// keyChange is the change of one key.
type keyChange struct {
	id       settingID
	key      Key  // the row in the table of keys
	isKnown  bool // whether the table has the key
	kind     ChangeKind
	old, new string
}

// path returns the path of the key without the node or link, as in the table of keys.
func (k keyChange) path() string { return joinPath(k.id.section, k.id.key) }

// keyEffect returns what brings the change of a key into effect, and a remark. Usually
// that is what the table of keys says. Each of the functions that it asks first knows one
// kind of exception.
func (c *comparison) keyEffect(k keyChange) (Effect, string) {
	switch k.kind {
	case Added:
		k.old = c.old.defaultValue(k.id, k.key, c.release)
	case Removed:
		k.new = c.new.defaultValue(k.id, k.key, c.release)
	}
	for _, exception := range []func(keyChange) (Effect, string, bool){
		c.effectOfLowerVersion, c.effectOfUnusedKey, c.effectOfSameValue, c.effectOnLink, c.effectOfMissingKey,
	} {
		if effect, remark, applies := exception(k); applies {
			return effect, remark
		}
	}
	return k.key.EffectIn(c.release), ""
}

// effectOfLowerVersion is about a config_version that gets lower. A node that is offline
// may still have the higher one (cmap.c:cmap_sync_activate).
func (c *comparison) effectOfLowerVersion(k keyChange) (effect Effect, remark string, applies bool) {
	if k.path() != "totem.config_version" || k.kind != Changed {
		return 0, "", false
	}
	was, _ := parseUnsigned(k.old)
	is, _ := parseUnsigned(k.new)
	return k.key.EffectIn(c.release), "the version is being lowered; a node exits if it starts with a lower version than its peers", is < was
}

// effectOfUnusedKey is about keys that corosync does not read.
func (c *comparison) effectOfUnusedKey(k keyChange) (effect Effect, remark string, applies bool) {
	switch {
	case !k.isKnown && strings.HasPrefix(k.id.section, "resources"): // programs may define resources of their own here
		return RollingRestart, "", true
	case !k.isKnown:
		return Reload, "corosync ignores this unknown key", true
	case !k.key.KnownIn(c.release):
		return Reload, fmt.Sprintf("corosync %s does not support this key and ignores it", c.release), true
	case k.key.Transports != nil && !slices.Contains(k.key.Transports, c.new.transport):
		return Reload, fmt.Sprintf("this key has no effect with the %s transport", c.new.transport), true
	case k.path() == "totem.interface.bindnetaddr" && len(c.new.conf.Links()) > 0 && len(c.new.conf.Nodes) > 0:
		return Reload, "this key is ignored because the addresses are taken from the nodelist", true
	}
	return 0, "", false
}

// remarkLostByReload is the remark on a read-only key that had its default value and is removed.
const remarkLostByReload = "the effective value is unchanged, but a reload would leave the key unset until corosync is restarted"

// effectOfSameValue is about keys that are added or removed, but leave corosync with the
// value that it has.
func (c *comparison) effectOfSameValue(k keyChange) (effect Effect, remark string, applies bool) {
	same := k.old != "" && canonicalValue(k.key, k.old) == canonicalValue(k.key, k.new)
	switch k.path() {
	case "totem.secauth", "totem.crypto_cipher", "totem.crypto_hash": // secauth stands for a cipher and a hash
		same = c.old.cipherAndHash(c.release) == c.new.cipherAndHash(c.release)
	}
	switch {
	case !same:
		return 0, "", false
	case !isReadOnly(k.path(), c.release):
		return NoEffect, "the effective value is unchanged", true
	case k.kind == Removed:
		return RollingRestart, remarkLostByReload, true
	}
	return NoEffect, "the effective value is unchanged, but corosync will log messages about this read-only key until it is restarted", true
}

// effectOnLink is about the address of a node on a link, and about the settings of a link.
func (c *comparison) effectOnLink(k keyChange) (effect Effect, remark string, applies bool) {
	link, isAddress := linkOfKey(k.id.key)
	if number, err := strconv.Atoi(k.id.item); err == nil && k.id.section == "totem.interface" {
		link = number
	}
	switch {
	case k.id.section == "totem.interface" && c.new.transport == "knet" && (c.old.onLink[link] == 0) != (c.new.onLink[link] == 0):
		return Reload, "", true // the setting is added or removed together with its link
	case isAddress && k.id.section == "nodelist.node" && k.kind != Changed:
		effect, _ = c.linkEffect(link, k.kind)
		return max(effect, LinkReplace), "corosync requires every node to have an address on the link", true
	case k.key.EffectIn(c.release) == LinkReplace:
		effect, remark = c.linkEffect(link, Changed) // also if the key was missing: the link itself exists
		return effect, remark, true
	}
	return 0, "", false
}

// effectOfMissingKey is about keys that are added or removed, where a reload does more or
// less than if they are changed (cfg.c, wd.c, mon.c).
func (c *comparison) effectOfMissingKey(k keyChange) (effect Effect, remark string, applies bool) {
	isReloaded := k.key.EffectIn(c.release) == Reload
	switch {
	case k.path() == "nodelist.node.name" && k.kind == Added:
		return Reload, "", true
	case isReloaded && k.id.section == "resources" && k.kind == Removed,
		isReloaded && strings.HasPrefix(k.id.section, "resources.") && k.kind != Changed:
		return RollingRestart, "a reload can change this setting, but cannot add or remove it", true
	case k.id.key == "logfile" && k.kind == Removed:
		return RollingRestart, "corosync keeps writing to the old log file after a reload", true
	}
	return 0, "", false
}

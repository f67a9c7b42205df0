package corosyncconf

import (
	"maps"
	"slices"
	"strings"
)

// Unloaded returns the changes that a file has and that a running corosync has not read. db
// has the keys and values of its database, as corosync-cmapctl prints them.
//
// Only differences that an edit of the file explains, and that matter to corosync, are
// returned. Left out are the keys that corosync adds by itself or does not use, keys that
// are set to their defaults, values that are changed at run time, and config_version.
func Unloaded(db map[string]string, f *File, r Release) []Change {
	values := f.buildCmap(r).values
	written, loaded := make(map[string]string, len(values)), make(map[string]string, len(values))
	for key, s := range values {
		if isFileKey(key) {
			written[key] = s.text
		}
	}
	for key, value := range db {
		if _, isWritten := written[key]; isWritten || isFileKey(key) && !isGenerated(db, key, r) {
			loaded[key] = value
		}
	}
	if maps.Equal(loaded, written) { // the usual case
		return nil
	}
	// Both sides take the same way from a database to a file, so they lose the same.
	keepAll := func(string) bool { return false }
	hasNodelist := len(f.Config().Nodes) > 0
	return slices.DeleteFunc(Compare(fileOfCmap(loaded, r, keepAll), fileOfCmap(written, r, keepAll), r), func(c Change) bool {
		_, isNumber := parseInteger(c.New)
		switch {
		case c.Effect == NoEffect, c.Remark == remarkLostByReload:
			return true
		case c.Effect == Reload && c.Remark != "" && !c.Twice && !c.Node: // see effectOfUnusedKey
			return true
		case c.Path == "totem.config_version", c.Path == "quorum.expected_votes":
			return true
		case c.Path == "totem.miss_count_const": // set to 1 at run time before a change of the key
			return c.Old == "1"
		case c.Path == "totem.ip_dscp": // the database has the number for a name
			return c.Kind == Changed && !isNumber
		}
		return hasNodelist && strings.HasSuffix(c.Path, "].bindnetaddr") // corosync overwrites it with the node's address
	})
}

// isGenerated reports whether corosync may have put a key into its database by itself
// (totemconfig.c, votequorum.c).
func isGenerated(db map[string]string, key string, r Release) bool {
	section, name := cutLastName(key)
	ofLink := strings.HasPrefix(key, "totem.interface.")
	multicast := ofLink && (r == V24 || db["totem.transport"] == "udp")
	switch name {
	case "local_node_pos", "cancel_wait_for_all":
		return true
	case "nodeid":
		return strings.HasPrefix(key, "nodelist.node.")
	case "bindnetaddr":
		return ofLink
	case "mcastaddr":
		return multicast
	case "mcastport":
		return multicast && (db[key] == "5405" || db[section+".broadcast"] == "yes")
	}
	return false
}

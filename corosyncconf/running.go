package corosyncconf

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Running returns the configuration that corosync uses, as a file. db has the keys and
// values of its database, as corosync-cmapctl prints them. Some settings are left out:
// uidgid and resources, which the database has in another form, and those that corosync
// adds by itself.
//
// After a reload, db may have values that are not in use yet. These are the values of keys
// for which Compare names a restart.
func Running(db map[string]string, r Release) *File {
	nodes := slices.ContainsFunc(slices.Collect(maps.Keys(db)), isNodeAddr)
	return fileOfCmap(db, r, func(key string) bool {
		ofLink := strings.HasPrefix(key, "totem.interface.")
		switch key[strings.LastIndex(key, ".")+1:] {
		case "bindnetaddr": // this node's address (totemconfig.c:config_convert_nodelist_to_interface)
			return ofLink && nodes
		case "mcastaddr", "mcastport": // may be made (totem_config_read)
			return ofLink && db["totem.transport"] == "udp"
		}
		return key == "nodelist.local_node_pos" || key == "quorum.cancel_wait_for_all"
	})
}

// fileOfCmap returns the settings in a database as a file, without the keys that skip names.
func fileOfCmap(db map[string]string, r Release, skip func(key string) bool) *File {
	top := &branch{}
	for _, key := range slices.SortedFunc(maps.Keys(db), byParts) {
		if !isFileKey(key) || skip(key) {
			continue
		}
		parts := strings.Split(key, ".")
		last := len(parts) - 1
		b, path := top, ""
		for i := 0; i < last; i++ {
			name := parts[i]
			path = joinPath(path, name)
			if by := numberedBy[path]; by != "" && i+1 < last { // interface.1.KEY
				i++
				b = b.subsection(name, parts[i])
				if by == "linknumber" {
					by = itemKey(r)
				}
				if by != "-" && b.keys == nil {
					b.keys = append(b.keys, by+": "+parts[i])
				}
				continue
			}
			b = b.subsection(name, "")
		}
		if value := db[key]; !strings.ContainsAny(value, "{\r\n\x00") { // no file can have such a value
			b.keys = append(b.keys, parts[last]+": "+value)
		}
	}
	var text strings.Builder
	top.writeTo(&text)
	f, _ := Parse("running configuration", []byte(text.String()))
	return f
}

// numberedBy has the sections of which the database numbers or names several, and
// the key that says so in a file; nodes are in the order of theirs.
var numberedBy = map[string]string{"totem.interface": "linknumber", "nodelist.node": "-", "logging.logger_subsys": "subsys"}

func isNodeAddr(key string) bool {
	rest, ok := strings.CutPrefix(key, "nodelist.node.")
	_, name, _ := strings.Cut(rest, ".")
	_, isLink := linkOfKey(name)
	return ok && isLink
}

// byParts compares keys part by part, and numbers by their value.
func byParts(a, b string) int {
	for {
		partA, restA, hasMoreA := strings.Cut(a, ".")
		partB, restB, hasMoreB := strings.Cut(b, ".")
		if order := comparePart(partA, partB); order != 0 {
			return order
		}
		if !hasMoreA || !hasMoreB {
			return (len(a) - len(partA)) - (len(b) - len(partB)) // the key that ends here comes first
		}
		a, b = restA, restB
	}
}

func comparePart(a, b string) int {
	const numeral = "+-0123456789"
	if a != b && strings.IndexAny(a, numeral) == 0 && strings.IndexAny(b, numeral) == 0 { // the errors of Atoi are costly
		m, errA := strconv.Atoi(a)
		n, errB := strconv.Atoi(b)
		if errA == nil && errB == nil {
			return m - n
		}
	}
	return strings.Compare(a, b)
}

// isFileKey reports whether a key of the database is in a section that fileOfCmap writes.
func isFileKey(key string) bool {
	section, _, isInSection := strings.Cut(key, ".")
	return isInSection && slices.Contains([]string{"totem", "nodelist", "quorum", "logging", "system"}, section)
}

// branch is a section while Running builds the file.
type branch struct {
	name, item string
	keys       []string  // "key: value"
	subs       []*branch // in order
}

// subsection returns the section with that name and item. It adds the section if there is
// none.
func (b *branch) subsection(name, item string) *branch {
	for _, sub := range b.subs {
		if sub.name == name && sub.item == item {
			return sub
		}
	}
	s := &branch{name: name, item: item}
	b.subs = append(b.subs, s)
	return s
}

func (b *branch) writeTo(to *strings.Builder) {
	for _, key := range b.keys {
		to.WriteString(key + "\n")
	}
	for _, sub := range b.subs {
		to.WriteString(sub.name + " {\n")
		sub.writeTo(to)
		to.WriteString("}\n")
	}
}

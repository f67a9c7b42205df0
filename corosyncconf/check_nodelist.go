package corosyncconf

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
)

// idFromAddress returns the id that corosync makes from an IPv4 address. ok is false if
// addr is no such address. The id is 0 if the address is not known.
func (t *totemChecker) idFromAddress(addr string) (id uint32, ok bool) {
	a := t.resolveAddress(addr, "ipv4")
	if a.failed {
		return 0, false
	}
	if a.ip.IsValid() {
		id = binary.BigEndian.Uint32(a.ip.AsSlice())
	}
	if s, ok := t.textAt("totem.clear_node_high_bit"); ok && s.text == "yes" {
		id &= 1<<31 - 1
	}
	return id, id != 1<<32-1
}

// findLocalID finds the node id of this machine, as totem_config_read does.
func (t *totemChecker) findLocalID() {
	if !t.local.found {
		return
	}
	prefix := fmt.Sprintf("nodelist.node.%d.", t.local.pos)
	id, ok := t.numberAt(prefix + "nodeid")
	if !ok && t.version.isBefore(version{3, 1, 5}) {
		id, _ = t.numberAt("totem.nodeid")
	}
	t.local.id = uint32(id.n)
	switch {
	case t.local.id != 0:
		return
	case t.usedTransport != "knet":
		if s, ok := t.textAt(prefix + "ring0_addr"); ok {
			t.local.id, _ = t.idFromAddress(s.text) // what fails is reported with the nodes
		} else {
			t.reportRefusal(CodeCrash, t.nodeLine(t.local.pos),
				"the local node has no nodeid and no ring0_addr to derive one from; corosync will crash or use an arbitrary id",
				"Set a nodeid for the node.")
		}
		return
	}
	if _, hasRing := t.firstAddress(t.local.pos); !hasRing || t.version.isBefore(version{3, 1, 5}) {
		t.reportMissingID(t.local.pos)
	}
}

func (t *totemChecker) reportMissingID(pos uint32) {
	t.reportRefusal(CodeNodeID, t.nodeLine(pos), "the node has no nodeid, which knet requires",
		"Set a nodeid between 1 and 65535 that no other node has ever used.")
}

// nodeLine returns the first line of the node.
func (t *totemChecker) nodeLine(pos uint32) *line {
	var first *line
	for p := range t.keysUnder(fmt.Sprintf("nodelist.node.%d.", pos)) {
		if l := t.values[p].line; l != nil && (first == nil || l.num < first.num) {
			first = l
		}
	}
	return first
}

func (t *totemChecker) firstAddress(pos uint32) (s setting, ok bool) {
	for p := range t.keysUnder(fmt.Sprintf("nodelist.node.%d.", pos)) {
		_, key, _ := nodeKey(p)
		if _, ok := ringKey(key); ok {
			if s, ok := t.textAt(p); ok {
				return s, true
			}
		}
	}
	return setting{}, false
}

// nodePositions returns the positions of the nodes in the order in which corosync reads
// them: 0, 1, 10, 2.
func (t *totemChecker) nodePositions() []uint32 {
	var all []uint32
	for p := range t.keysUnder("nodelist.node.") {
		if pos, _, ok := nodeKey(p); ok && (len(all) == 0 || all[len(all)-1] != pos) {
			all = append(all, pos)
		}
	}
	return all
}

// readNodes reads the nodes as put_nodelist_members_to_config does.
func (t *totemChecker) readNodes() {
	for n := range t.links {
		t.links[n].members = nil
	}
	generated := map[string]setting{} // node ids, by key
	for _, pos := range t.nodePositions() {
		prefix := fmt.Sprintf("nodelist.node.%d.", pos)
		isIDChecked := false
		for p := range t.keysUnder(prefix) {
			_, key, _ := nodeKey(p)
			link, isRing := ringKey(key)
			s, isText := t.textAt(p)
			if !isRing {
				continue
			}
			if link >= maxLinks {
				t.reportLinkNumber(t.values[p].line, link)
				continue
			}
			if !isText {
				continue
			}
			if !isIDChecked {
				isIDChecked = true
				if t.usedTransport == "knet" {
					t.checkKnetID(pos)
				} else if id, _ := t.numberAt(prefix + "nodeid"); uint32(id.n) == 0 {
					t.generateNodeID(prefix, generated)
				}
			}
			l := &t.links[link]
			l.members = append(l.members, member{t.resolveSetting(s), s.line})
			if _, isStored := generated[prefix+"nodeid"]; isStored && t.isOnlyKey(p, prefix) {
				// The id is stored while corosync goes over the keys, and with no
				// other key there libqb's trie comes to this one again.
				l.members = append(l.members, l.members[len(l.members)-1])
			}
			if !l.configured {
				l.configured, l.line = true, s.line
			}
		}
	}
	if !t.version.isBefore(version{3, 1, 0}) {
		for key, s := range generated {
			t.setValue(key, s)
		}
	}
}

// reportLinkNumber reports the address of a node on a link that corosync does not have.
func (t *totemChecker) reportLinkNumber(l *line, link uint32) {
	code, message := CodeLinkNumber, fmt.Sprintf("invalid link number %d; expected 0 to %d", int32(link), maxLinks-1)
	if t.version.isBefore(version{3, 1, 0}) {
		code = CodeCrash
		message = fmt.Sprintf("invalid link number %d; this version of corosync supports only 0 to %d and does not check this limit",
			int32(link), maxLinks-1)
	}
	t.reportRefusal(code, l, message, "Use a valid link number.")
}

// checkKnetID checks the nodeid of a node for knet. Versions before 3.1.5 do not.
func (t *totemChecker) checkKnetID(pos uint32) {
	id, ok := t.numberAt(fmt.Sprintf("nodelist.node.%d.nodeid", pos))
	switch {
	case t.version.isBefore(version{3, 1, 5}):
	case !ok || uint32(id.n) == 0:
		t.reportMissingID(pos)
	case uint32(id.n) > maxKnetID:
		t.reportRefusal(CodeNodeID, id.line, fmt.Sprintf("nodeid %d exceeds the knet maximum of %d", uint32(id.n), maxKnetID),
			"Choose a lower nodeid that no other node has ever used.")
	}
}

// isOnlyKey reports whether path is the only key that begins with the prefix.
func (t *totemChecker) isOnlyKey(path, prefix string) bool {
	for p := range t.keysUnder(prefix) {
		if p != path {
			return false
		}
	}
	return !t.version.isBefore(version{3, 1, 0})
}

// generateNodeID makes a node id from the ring0_addr, for a node without an id, and adds
// it to generated.
func (t *totemChecker) generateNodeID(prefix string, generated map[string]setting) {
	s, ok := t.textAt(prefix + "ring0_addr")
	if !ok {
		return
	}
	id, ok := t.idFromAddress(s.text)
	switch {
	case !ok && !t.failed[s.line]:
		t.reportRefusal(CodeNodeID, s.line, fmt.Sprintf("cannot derive a nodeid from %q because it is not an IPv4 address", s.text),
			"Set a nodeid for the node.")
	case id != 0:
		generated[prefix+"nodeid"] = setting{text: strconv.FormatUint(uint64(id), 10), number: true, n: uint64(id), line: s.line}
	}
}

// checkDuplicateIDs reports ids that two nodes have. corosync 3 reads the nodes in the
// order of its database: 0, 1, 10, 2. It stops comparing at the first node whose position
// is not lower. So it misses some duplicates if there are more than ten nodes
// (check_for_duplicate_nodeids).
func (t *totemChecker) checkDuplicateIDs() {
	type node struct {
		pos      uint32
		id       uint32
		known    bool // that it has an id
		compared bool // to those after it
		line     *line
	}
	var all []node
	for _, pos := range t.nodePositions() {
		prefix := fmt.Sprintf("nodelist.node.%d.", pos)
		n := node{pos: pos}
		ring0, hasRing0 := t.textAt(prefix + "ring0_addr")
		if s, ok := t.numberAt(prefix + "nodeid"); ok {
			n.id, n.known, n.line = uint32(s.n), true, s.line
		} else if hasRing0 {
			id, ok := t.idFromAddress(ring0.text)
			n.id, n.known, n.line = id, ok && id != 0, ring0.line
		}
		_, n.compared = t.values[prefix+"nodeid"]
		if t.target.Release == V24 {
			n.compared = hasRing0
			n.known = n.known && hasRing0
		}
		all = append(all, n)
	}
	refused := map[uint32]bool{}        // ids
	compared := map[uint32]int{}        // where in all an id is first compared to others
	highest := make([]uint32, len(all)) // of the positions up to here
	for i, n := range all {
		highest[i] = max(n.pos, highest[max(i-1, 0)])
		if _, had := compared[n.id]; !had && n.known && n.compared {
			compared[n.id] = i
		}
	}
	for _, n := range all {
		seen, _ := slices.BinarySearch(highest, n.pos) // corosync stops there
		if i, ok := compared[n.id]; ok && n.known && i < seen {
			refused[n.id] = true
		}
	}
	slices.SortFunc(all, func(a, b node) int { return int(int64(a.pos) - int64(b.pos)) })
	first := map[uint32]node{}
	for _, n := range all {
		if !n.known {
			continue
		}
		before, twice := first[n.id]
		if !twice {
			first[n.id] = n
			continue
		}
		by := Accepted
		if refused[n.id] {
			by = ByTest
		}
		t.report(CodeDuplicateID, by, t.sourceLine(n.line),
			fmt.Sprintf("nodelist entries %d and %d both have nodeid %d", before.pos+1, n.pos+1, n.id),
			"Give each node a unique nodeid.")
	}
}

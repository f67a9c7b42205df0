package pmxcfs

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// When pmxcfs daemons meet, the database with the most writes replaces the others, whichever side has had quorum. Nothing is
// merged (pve-cluster 9, dcdb.c, dcdb_select_leader). That is right for a node that was only absent, whose database is an
// earlier state of the others. This file tells such a database from one that was written to in the meantime.

// write identifies one change of a database. Every node that has received the change stores the same values with the entry.
type write struct {
	version uint64  // the number of writes to the database up to this one
	time    int64   // in seconds since 1970
	writer  node.ID // 0 in local mode
}

// Replica is one node's database, with the last write of each entry.
type Replica struct {
	Files  Database
	writes map[string]write // by path
	last   write
	nodeID node.ID

	isRenumbered bool // its corosync.conf does not give the node that id, so a writer may be mistaken for another node
}

// SetNode records the node of the database. Without a corosync.conf, pmxcfs writes in local mode, and so under no id.
func (r *Replica) SetNode(listed corosyncconf.Node) {
	r.nodeID = listed.ID
	if !r.Files.Has(pveconf.ConfFile) {
		return
	}

	isItself := func(n corosyncconf.Node) bool { return n.ID == listed.ID && n.Name == listed.Name }
	conf, err := corosyncconf.Parse(node.PVEConfPath, []byte(r.Files[pveconf.ConfFile]))
	r.isRenumbered = err != nil || !slices.ContainsFunc(conf.Config().Nodes, isItself)
}

// CompareReplicas orders databases as pmxcfs does. The greatest one replaces the others.
func CompareReplicas(a, b Replica) int {
	return cmp.Or(cmp.Compare(a.last.version, b.last.version), cmp.Compare(a.last.time, b.last.time))
}

// writesByVersion does not go by paths, because the entries of a renamed directory keep their versions.
func (r Replica) writesByVersion() map[uint64]write {
	byVersion := map[uint64]write{}
	for _, w := range r.writes {
		byVersion[w.version] = w
	}
	return byVersion
}

// HasLeft reports whether r is provably no earlier state of other. An earlier state has every entry of other that is not
// newer than itself. A node that runs apart soon fails this test, because pve-ha-lrm rewrites its status every few seconds.
// HA is usually stopped during an edit with pmxcfs -l, but that leaves a last write without a node id.
func (r Replica) hasLeft(other Replica) bool {
	if r.last.version > 0 && r.last.writer == 0 {
		return true
	}

	own := r.writesByVersion()
	for _, w := range other.writes {
		if w.version <= r.last.version && own[w.version] != w {
			return true
		}
	}
	return r.last.version > other.last.version
}

// lastCommonVersion returns the highest version that is known to be from the time when both nodes had one database.
func (r Replica) lastCommonVersion(other Replica) uint64 {
	if r.Files.CA() != other.Files.CA() {
		return 0
	}

	var common uint64
	own, areWritersKnown := r.writesByVersion(), !r.isRenumbered && !other.isRenumbered
	for _, w := range other.writes {
		if own[w.version] == w || areWritersKnown && w.writer == r.nodeID {
			common = max(common, w.version)
		}
	}
	for _, w := range append(slices.Collect(maps.Values(r.writes)), r.last) {
		if areWritersKnown && w.writer == other.nodeID {
			common = max(common, w.version)
		}
	}
	return common
}

// OwnChanges is what was written to one database while it was apart from another.
type OwnChanges struct {
	Guests []string // such as vm:100
	Files  []string // the paths of the other files
}

// Names returns the guests, and then the files.
func (c OwnChanges) Names() []string { return slices.Concat(c.Guests, c.Files) }

// ChangesMissingFrom returns what is certain to be lost if other replaces r.
func (r Replica) ChangesMissingFrom(other Replica) OwnChanges {
	if !r.hasLeft(other) {
		return OwnChanges{}
	}
	return r.ChangesSinceParting(other)
}

// ChangesSinceParting returns what may be lost if other replaces r. That includes the move of a guest.
func (r Replica) ChangesSinceParting(other Replica) OwnChanges {
	return r.changesSinceParting(other, func(file string) bool { return !other.Files.Has(file) || other.Files[file] != r.Files[file] })
}

// PossibleCreations returns the guests and files that only r has, and that its node has written after the last write that both
// databases are known to share. Either the node has created them on its own, or they were deleted from other, which leaves no
// entry. Whatever pve-ha-lrm or another node has written later tells the two apart, but there may be no such write.
func (r Replica) PossibleCreations(other Replica) OwnChanges {
	theirs := other.Files.Guests()
	return r.changesSinceParting(other, func(file string) bool {
		writer := r.writes[file].writer
		g, isGuest := pveconf.ParseGuestPath(file)
		namesake, isTaken := theirs[g.Number]
		wasMoved := isGuest && isTaken && isSameGuest(r.Files[file], other.Files[namesake.Path])
		isOwnWrite := writer == r.nodeID || writer == 0 || r.isRenumbered
		return isOwnWrite && !wasMoved && !other.Files.Has(file)
	})
}

// guestIdentifier matches the UUIDs and MAC addresses that Proxmox VE draws for a new guest.
var guestIdentifier = regexp.MustCompile(`(?i)\b([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{2}(:[0-9a-f]{2}){5})\b`)

// isSameGuest compares two configurations with one ID. Sides that are apart give the same free ID to different guests.
func isSameGuest(a, b string) bool {
	return a == b || slices.ContainsFunc(guestIdentifier.FindAllString(a, -1), func(id string) bool { return strings.Contains(b, id) })
}

func (r Replica) changesSinceParting(other Replica, isLost func(file string) bool) OwnChanges {
	var c OwnChanges
	common := r.lastCommonVersion(other)
	for _, file := range r.Files.Files() {
		switch g, isGuest := pveconf.ParseGuestPath(file); {
		case r.writes[file].version <= common, generatedFile.MatchString(file), !isLost(file):
		case isGuest:
			c.Guests = append(c.Guests, g.ID)
		default:
			c.Files = append(c.Files, file)
		}
	}
	slices.SortFunc(c.Guests, pveconf.CompareGuestIDs)
	return c
}

// PossibleDeletions returns the files of other that r may have deleted or moved since they parted. A deletion leaves no entry,
// so these may also be files that other has created.
func (r Replica) PossibleDeletions(other Replica) []string {
	if !r.hasLeft(other) || r.lastCommonVersion(other) == 0 {
		return nil
	}
	return lists.Filter(other.Files.Files(), func(file string) bool { return !r.Files.Has(file) && !generatedFile.MatchString(file) })
}

// DiffersFrom reports whether two databases differ in more than the files that Proxmox VE maintains by itself.
func (db Database) DiffersFrom(other Database) bool {
	return slices.ContainsFunc(slices.Concat(db.Files(), other.Files()), func(file string) bool {
		return db[file] != other[file] && !generatedFile.MatchString(file)
	})
}

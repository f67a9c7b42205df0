package view

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// With udp and udpu, a node needs no nodeid: corosync derives one from its IPv4 address on link 0. Plans identify nodes by
// their ids, so the first file that they write has them.

// MaxKnetID is the highest node id that knet supports. Higher ids are usually derived from addresses. They do not count
// when clusterctl chooses the id of a new node.
const MaxKnetID = math.MaxUint16

// DeriveIDs gives the nodes without a nodeid the id that corosync uses for them, as far as it is known.
func (v *View) DeriveIDs() {
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && n.Conf.ID == 0 {
			n.Conf.ID = v.derivedID(n)
		}
	}
}

func (v *View) derivedID(n *Node) node.ID {
	if IsActive(n) && n.Facts.Runtime.Quorum.NodeID != 0 {
		return n.Facts.Runtime.Quorum.NodeID
	}
	return v.idFromAddress(*n.Conf)
}

// idFromAddress is generate_nodeid in corosync's totemconfig.c.
func (v *View) idFromAddress(entry corosyncconf.Node) node.ID {
	addresses := RingAddresses(entry, 0, v.ReachedFacts())
	if len(addresses) != 1 || !addresses[0].Is4() {
		return 0
	}
	id := binary.BigEndian.Uint32(addresses[0].AsSlice())
	if clears, _ := v.Conf.Root().Section("totem").Get("clear_node_high_bit"); clears == "yes" {
		id &= math.MaxInt32
	}
	return id
}

// WithNodeIDs returns the view with the derived ids in its configuration. The nodes' files count as equivalent to that.
// CheckNodeIDs reports the ids that it has to leave out.
func (v *View) WithNodeIDs() *View {
	if !slices.ContainsFunc(v.Conf.Config().Nodes, func(n corosyncconf.Node) bool { return n.ID == 0 }) {
		return v
	}

	with := &View{Conf: v.Conf.Clone(), Nodes: slices.Clone(v.Nodes), Parked: v.Parked}
	if err := v.WriteNodeIDs(with.Conf); err != nil {
		return v
	}
	hash := node.Hash(with.Conf.Bytes())
	for i, n := range with.Nodes {
		if n.IsRead() && v.HasClusterFile(n.Facts) {
			f := *n.Facts
			f.Conf.SameAs = hash
			with.Nodes[i].Facts = &f
		}
	}
	return with
}

// WriteNodeIDs adds the ids of the listed nodes to those entries of a file that have none.
func (v *View) WriteNodeIDs(f *corosyncconf.File) error {
	for _, section := range f.Root().Section("nodelist").Sections("node") {
		if _, hasID := section.Get("nodeid"); hasID {
			continue
		}

		ring, _ := section.Get("ring0_addr")
		i := slices.IndexFunc(v.Nodes, func(n Node) bool { return n.Conf != nil && n.Conf.Addrs[0] == ring })
		if i < 0 || v.Nodes[i].Conf.ID == 0 || v.WouldRename(*v.Nodes[i].Conf) {
			continue
		}
		if err := section.Set("nodeid", strconv.FormatUint(uint64(v.Nodes[i].Conf.ID), 10)); err != nil {
			return fmt.Errorf("failed to edit corosync.conf: %w", err)
		}
	}
	return nil
}

// WouldRename reports whether a nodeid would change Pacemaker's name for a node. Before corosync 3.1.5, Pacemaker does not
// find an entry without one, and uses the host name instead.
func (v *View) WouldRename(entry corosyncconf.Node) bool {
	now, then := v.NameWithoutID(entry.ID), NameInFile(entry)
	return now != "" && then != "" && now != then
}

// NameWithoutID returns Pacemaker's name for a node that has no nodeid, even if Pacemaker is stopped, or "".
func (v *View) NameWithoutID(id node.ID) string {
	name := v.PacemakerName(id)
	if n := v.ByID(id); name == "" && n != nil && n.IsRead() && n.Facts.CIB && !PublishesDerivedIDs(n.Facts) {
		return n.Facts.Hostname
	}
	return name
}

// PublishesDerivedIDs reports whether a node's corosync adds the ids that it derives to its database.
func PublishesDerivedIDs(f *node.Facts) bool {
	return f.Corosync.Compare(node.Version{Major: 3, Minor: 1, Patch: 5}) >= 0
}

// highestOwnID returns the highest of the ids that are not above MaxKnetID.
func highestOwnID(highest node.ID, nodes ...corosyncconf.Node) node.ID {
	if highest > MaxKnetID {
		highest = 0
	}
	for _, n := range nodes {
		if n.ID <= MaxKnetID {
			highest = max(highest, n.ID)
		}
	}
	return highest
}

// isDerivedID reports whether a nodeid only records the id that a node had without it.
func (v *View) isDerivedID(id string) bool {
	return slices.ContainsFunc(v.EffectiveConfig().Nodes, func(n corosyncconf.Node) bool { return fmt.Sprint(v.idFromAddress(n)) == id })
}

// HasDerivedIDs reports whether corosync may have derived the id of a node, even if the file has recorded it since.
func (v *View) HasDerivedIDs() bool {
	conf := v.EffectiveConfig()
	return conf.Totem.Transport != "knet" && slices.ContainsFunc(conf.Nodes, func(n corosyncconf.Node) bool { return n.ID > MaxKnetID })
}

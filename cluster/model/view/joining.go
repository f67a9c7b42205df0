package view

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
)

// Joining describes nodes that join a cluster.
type Joining struct {
	Members *View         // the cluster before; nil: it is a new one
	All     *View         // the cluster with the new nodes
	Facts   []*node.Facts // those of the new nodes
	Added   []node.Member // the new nodes on which corosync runs by now
	Force   bool          // what the new nodes have of an old cluster may be set aside
	Wait    bool          // companions are waited for until they have joined, too

	StartsCompanions bool // in a new cluster, companions start on every node that has them
	Enable           bool // and they also start at boot

	IsUnparking bool // the nodes were parked: their /etc/pve and their CIB are the cluster's, and stay

	Rejoining []string // the nodes that are listed and have the cluster's files, but not its /etc/pve: see View.CanRejoin

	OffAtBoot []string // the units that the members do not start at boot, or that a new cluster must not

	KeepsGuests bool       // the new nodes of Proxmox VE bring their guests
	GuestIDs    []string   // the values of --guest-id
	Transfers   []Transfer // what each of them brings
	Arrivals    []Transfer // what is written for each of them once it has joined

	GuestConflicts problem.Problems // without KeepsGuests: why they could not bring their guests
}

// Transfer is what a new node of Proxmox VE brings into the cluster's /etc/pve.
type Transfer struct {
	Node    string
	Home    string // its directory in /etc/pve/nodes
	What    string // the description of the step
	Content []byte // an encoded op.Transfer, which may have secrets

	IsOnlyStorage bool          // the machine joins without --keep-guests
	IDChanges     []op.IDChange // its guests that get another id first
	HAGuests      []string      // the guests that an arrival puts under HA, such as vm:100
}

// Dissolves reports whether a machine leaves a Proxmox VE cluster of which it is the only node, in order to bring its guests.
// Without KeepsGuests, a machine that has guests is refused for their sake, and its cluster is no further obstacle.
// It is also true if the machine Detaches.
func (j *Joining) Dissolves(f *node.Facts) bool {
	if j.Detaches(f) {
		return true
	}
	if !j.ReplacesDatabaseOf(f) || !f.PVE.Conf.Exists || slices.Contains(j.Rejoining, f.Node) {
		return false
	}
	isAlone := f.PVE.Writable && len(f.PVE.Peers) == 1 && f.Conf.IsOfCluster() && f.PVE.Conf.Hash == f.Conf.Hash &&
		len(f.Conf.ParsedConfig().Nodes) == 1 && len(ParkedIn(f.Conf.File)) == 0 && f.Conf.ParsedConfig().Quorum.Device == nil
	return isAlone && (j.KeepsGuests || len(f.PVE.Guests) > 0 && !j.Force && !j.wasMember(f))
}

// Detaches reports whether a stopped node of the cluster becomes standalone first, so that its database never meets the cluster's.
func (j *Joining) Detaches(f *node.Facts) bool {
	return slices.Contains(j.Rejoining, f.Node) && HasStoppedReplica(f)
}

// wasMember reports whether a machine has had the cluster's certificate authority, so that the cluster may still have its guests.
func (j *Joining) wasMember(f *node.Facts) bool {
	return j.Members != nil && j.Members.PVEMember() != nil && f.PVE.HasHadCA(j.Members.PVEMember().PVE.CA)
}

// ReplacesDatabaseOf reports whether a machine gets another /etc/pve. The first node of a new cluster keeps its own.
func (j *Joining) ReplacesDatabaseOf(f *node.Facts) bool {
	return f.PVE != nil && (j.Members != nil || f.Node != j.Facts[0].Node)
}

// AddTransfers gives a plan the contents that the steps of the transfers name.
func (j *Joining) AddTransfers(p *node.Plan) {
	for _, t := range slices.Concat(j.Transfers, j.Arrivals) {
		p.AddBlob(t.Content)
	}
}

// NewJoining describes the join of machines to the cluster of members.
func NewJoining(members *View, facts []*node.Facts) *Joining {
	j := &Joining{Members: members, All: &View{}, Facts: facts}
	for _, f := range facts {
		j.All.Nodes = append(j.All.Nodes, Node{Name: f.Node, Facts: f})
	}
	if members != nil {
		j.All.Nodes = append(j.All.Nodes, members.Nodes...)
	}
	return j
}

// BootOp returns the operation that makes a unit start at boot on a new node, unless it does not on the members.
// Debian enables corosync and pacemaker when it installs them, so it is not enough to leave them alone.
func (j *Joining) BootOp(unit string) op.Op {
	if slices.Contains(j.OffAtBoot, unit) {
		return op.DisableUnit(unit)
	}
	return op.EnableUnit(unit)
}

package pve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Proxmox VE's manual has procedures of several steps for joining, removing and separating a node. This file finds the
// nodes on which one of them has stopped midway.

// Procedure is one of those procedures.
type Procedure string

// The procedures, as messages name them.
const (
	Join       Procedure = "join"
	Separation Procedure = "separation"
	Removal    Procedure = "removal"
)

// HalfDone is a node that is neither properly in the cluster nor out of it.
type HalfDone struct {
	Node      *view.Node
	Procedure Procedure
	State     string // what is and what is not done, as a sentence

	LacksOnlyCertificate bool // it shares the cluster's /etc/pve already

	// Misplaced is the address at which a joining node waits for quorum in vain. nil: there is none.
	Misplaced *view.Misplaced

	OwnGuests   []string        // those that only its own /etc/pve has, such as vm:100
	HAGuests    []string        // those that the cluster's HA has on it, and would start elsewhere
	OwnSettings pmxcfs.Settings // all that only its own /etc/pve has
	Unread      error           // why OwnSettings is not known

	Changed     Divergence          // its guests that differ from the cluster's copies
	StaleGuests []pmxcfs.StaleGuest // only after a Removal

	// FirstScript has to run on the node before it goes in either direction. "": there is none.
	FirstScript, FirstWhat string
}

// GuestsToKeep returns the guests that a join without --keep-guests would lose or change.
func (h *HalfDone) GuestsToKeep() []string { return slices.Concat(h.OwnGuests, h.Changed.Guests) }

// Comparisons has, by node, what only the database of that node contains.
type Comparisons map[string]comparison

type comparison struct {
	settings  pmxcfs.Settings
	changed   Divergence
	hasConf   bool     // its database has a corosync.conf
	ownGuests []string // in its own directory, and either nowhere in the cluster, or running although another node has their id
	runsOwn   bool     // one of them runs, so it is no stale copy of a guest that has been removed
	ca        string   // as node.PVE has it
	err       error

	isUnusable bool // err says that the node's own database is damaged or missing

	leads          bool // pmxcfs would keep its database, and replace the cluster's
	differs        bool // in more than generated files
	hasOtherConf   bool
	ownChanges     pmxcfs.OwnChanges // what only the node has written
	doubtful       pmxcfs.OwnChanges // what the node has created, unless the cluster has deleted it
	clusterChanges pmxcfs.OwnChanges // what the cluster may have written without the node
}

// overwritesCluster reports whether the cluster would lose its corosync.conf or changes of its own if the node rejoined.
func (c comparison) overwritesCluster() bool {
	return c.leads && (c.hasOtherConf || len(c.clusterChanges.Names()) > 0)
}

// guestsAtRisk returns the guests whose configuration the node would lose if it rejoined.
func (c comparison) guestsAtRisk() []string {
	switch {
	case c.leads:
		return nil
	case c.runsOwn:
		return lists.AppendNew(slices.Clone(c.ownGuests), c.ownChanges.Guests...)
	}
	return c.ownChanges.Guests
}

// clusterCopy returns a node whose /etc/pve is the cluster's, preferably one with quorum. It is nil if there is none.
func clusterCopy(v *view.View) *view.Node {
	var found *view.Node
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil || n.Facts == nil || n.Facts.PVE == nil || !n.Facts.PVE.Conf.Exists || view.IsDetached(n.Facts) {
			continue
		}
		switch {
		case n.Facts.PVE.Writable && v.StateOf(n) == view.Member: // a node apart may have made itself a cluster of one
			return n
		case found != nil && found.Facts.PVE.Writable:
		case found == nil || n.Facts.PVE.Writable || view.IsActive(n) && !view.IsActive(found):
			found = n
		}
	}
	return found
}

// mayHaveDiverged reports whether a node's database gets no changes from the cluster, and may have some of its own.
func mayHaveDiverged(n *view.Node) bool {
	f := n.Facts
	if f == nil || f.PVE == nil || f.UID != 0 {
		return false
	}
	return n.Conf == nil || view.IsDetached(f) || !f.PVE.Mounted || !view.IsActive(n)
}

// CompareDatabases compares the databases that may have diverged with the cluster's. In a healthy cluster it asks nobody.
func CompareDatabases(ctx context.Context, v *view.View, nodes map[string]node.Node) Comparisons {
	source := clusterCopy(v)
	var others []*view.Node
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n != source && mayHaveDiverged(n) {
			others = append(others, n)
		}
	}
	if source == nil || len(others) == 0 {
		return Comparisons{}
	}
	return compareWith(ctx, source, others, nodes)
}

func readRunningGuests(ctx context.Context, n node.Node) ([]string, error) {
	sec, err := remote.Read(ctx, n, ssh.Command{Script: script.Named("pve-member"), Args: []string{"run", "guests", "list_running_guests"}})
	if err != nil {
		return nil, err
	}
	text, err := sec["guests"].Text()
	return strings.Fields(text), err
}

func compareDatabase(ownReplica, clusterReplica pmxcfs.Replica, hostname string, running []string) comparison {
	own, cluster := ownReplica.Files, clusterReplica.Files
	c := comparison{
		settings: own.MissingFrom(cluster, hostname),
		changed:  findDivergence(own, cluster, hostname),
		hasConf:  own.Has(pveconf.ConfFile),
		ca:       own.CA(),

		leads:          pmxcfs.CompareReplicas(ownReplica, clusterReplica) > 0,
		differs:        own.DiffersFrom(cluster),
		hasOtherConf:   own[pveconf.ConfFile] != cluster[pveconf.ConfFile],
		ownChanges:     ownReplica.ChangesMissingFrom(clusterReplica),
		doubtful:       ownReplica.PossibleCreations(clusterReplica),
		clusterChanges: clusterReplica.ChangesSinceParting(ownReplica),
	}
	theirs := cluster.Guests()
	for _, g := range own.Guests() {
		other, isTaken := theirs[g.Number]
		runs := slices.Contains(running, g.ID)
		if node.IsHostname(hostname, g.Home) && (!isTaken || runs && other.Path != g.Path) {
			c.ownGuests, c.runsOwn = append(c.ownGuests, g.ID), c.runsOwn || runs
		}
	}
	slices.SortFunc(c.ownGuests, pveconf.CompareGuestIDs)
	return c
}

// WhatARestartRisks says what a node may lose if its stopped pmxcfs joins the others. It is "" if that is nothing.
func (all Comparisons) WhatARestartRisks(name string) string {
	switch c := all[name]; {
	case c.err != nil && !errors.Is(c.err, remote.ErrNotConnected):
		return "failed to compare the node's pmxcfs database with the cluster's: " + c.err.Error()
	case len(c.settings) > 0:
		return "the node has settings that are missing from the cluster's /etc/pve: " + c.settings.String()
	}
	return ""
}

// FindHalfDone returns the nodes on which a procedure has stopped midway. It needs a node that has the cluster's /etc/pve.
func FindHalfDone(v *view.View, members Members, compared Comparisons) []HalfDone {
	source := clusterCopy(v)
	if source == nil {
		return nil
	}
	var all []HalfDone
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n == source || n.Facts != nil && (n.Facts.PVE == nil || len(n.Facts.Unread()) > 0) {
			continue
		}
		c, wasCompared := compared[n.Name]
		j := halfDoneJudge{v: v, n: n, cluster: source.Facts.PVE}
		j.hasNeverJoined = members.hasNeverJoined(source.Name, n.Name) && len(guest.FilesOn(j.cluster, n.Name)) == 0 &&
			FormerHome(v, n) == ""
		if wasCompared && c.err == nil {
			j.database = &c
		}
		if h := j.judge(); h.Procedure != "" {
			h.Node, h.OwnGuests, h.OwnSettings, h.Unread = n, j.ownGuests(), c.settings, c.err
			h.HAGuests, h.Changed = ha.RequestedOn(j.cluster, n.Name), c.changed
			j.addHAStop(&h)
			j.addProtection(&h)
			all = append(all, h)
		}
	}
	return all
}

// halfDoneJudge has what is known about one node.
type halfDoneJudge struct {
	v              *view.View
	n              *view.Node
	cluster        *node.PVE
	database       *comparison // nil: it was not read
	hasNeverJoined bool
}

func (j halfDoneJudge) judge() HalfDone {
	f := j.n.Facts
	misplaced, isMisplaced := j.v.FindMisplaced(j.n)
	switch {
	case j.n.Conf == nil:
		return j.judgeUnlisted()
	case j.hasNeverJoined && slices.Contains(j.cluster.Peers, node.PVEPeer{Name: j.n.Name, Online: true}):
		return HalfDone{Procedure: Join, State: "the node is a cluster member but has no certificate in /etc/pve", LacksOnlyCertificate: true}
	case j.hasNeverJoined && isMisplaced && (f == nil || view.IsActive(j.n) && !view.IsDetached(f)):
		state := fmt.Sprintf("its address %s on link %d is outside the network of the other nodes (%s)",
			misplaced.Address, misplaced.Link, misplaced.Network)
		return HalfDone{Procedure: Join, State: state, Misplaced: &misplaced}
	case f == nil && j.hasNeverJoined:
		return HalfDone{Procedure: Join, State: "the node is in the nodelist, but it is unreachable and has no certificate in /etc/pve"}
	case f == nil:
		return HalfDone{}
	case view.IsDetached(f):
		return j.judgeDetached()
	case j.database != nil && (!j.database.hasConf || j.cannotRejoin()):
		return j.judgeDiverged()
	}
	return HalfDone{}
}

// cannotRejoin is false without quorum, because the database that counts as the cluster's may be the stale one then.
func (j halfDoneJudge) cannotRejoin() bool {
	return j.cluster.Writable && (j.database.runsOwn || j.database.overwritesCluster() || len(j.database.guestsAtRisk()) > 0)
}

func (j halfDoneJudge) judgeUnlisted() HalfDone {
	f := j.n.Facts
	if f == nil || !f.PVE.Conf.Exists && !f.Conf.IsOfCluster() || !j.wasMember() {
		return HalfDone{}
	}
	const state = "the node is no longer in the nodelist but still has the cluster's corosync.conf"
	return HalfDone{Procedure: Removal, State: state, StaleGuests: j.staleGuests()}
}

// staleGuests returns the guests in the node's own directory that the cluster has on other nodes. Unlike
// guestsMovedFrom, it does not compare certificate authorities: wasMember has done that, also without a mounted /etc/pve.
func (j halfDoneJudge) staleGuests() []pmxcfs.StaleGuest {
	f := j.n.Facts
	isElsewhere := map[string]bool{}
	for id, home := range guest.HomesOf(j.cluster) {
		_, number, _ := strings.Cut(id, ":")
		isElsewhere[number] = !node.IsHostname(f.Hostname, home)
	}

	var stale []pmxcfs.StaleGuest
	for _, home := range slices.Sorted(maps.Keys(f.PVE.Homes)) {
		for _, file := range guest.FilesOn(f.PVE, home) {
			if node.IsHostname(f.Hostname, home) && isElsewhere[pveconf.GuestNumber(file)] {
				stale = append(stale, pmxcfs.StaleGuest{Number: pveconf.GuestNumber(file), File: file})
			}
		}
	}
	return stale
}

func (j halfDoneJudge) judgeDetached() HalfDone {
	f := j.n.Facts
	wasMember := j.wasMember() && !j.hasNeverJoined
	if isKnownPast := j.hasNeverJoined || wasMember && j.cluster.CA != ""; j.v.IsNewMachine(j.n) && !isKnownPast {
		return HalfDone{} // it was reinstalled
	}
	state := "pmxcfs is running standalone without a corosync.conf"
	if f.PVE.Conf.Exists {
		state = "pmxcfs is running in local mode"
	}
	return HalfDone{Procedure: j.procedure(), State: j.describeListed(state)}
}

// judgeDiverged is for a database that pmxcfs does not serve on its own yet. Started with a corosync.conf in it, pmxcfs
// would join the others, and either its database or theirs would be replaced.
func (j halfDoneJudge) judgeDiverged() HalfDone {
	h := HalfDone{Procedure: j.procedure(), FirstWhat: "start pmxcfs in standalone mode"}
	h.State = j.describeListed("pmxcfs is stopped and has no corosync.conf in its database")
	h.FirstScript = "systemctl restart --job-mode=ignore-dependencies pve-cluster"
	if j.database.hasConf {
		h.State = j.describeListed("/etc/pve was modified outside the cluster")
		h.FirstScript = "systemctl stop pve-cluster && pmxcfs -l"
	}
	return h
}

// wasMember goes by the certificate authority, which each cluster has for itself.
func (j halfDoneJudge) wasMember() bool {
	if !j.n.Facts.PVE.Mounted && j.database != nil {
		return j.database.ca == j.cluster.CA
	}
	return j.n.Facts.PVE.CA == j.cluster.CA
}

func (j halfDoneJudge) procedure() Procedure {
	if j.wasMember() && !j.hasNeverJoined {
		return Separation
	}
	return Join
}

func (j halfDoneJudge) describeListed(pmxcfsState string) string {
	return fmt.Sprintf("the node is in the nodelist, but %s (%s)", pmxcfsState, j.describeCorosync())
}

func (j halfDoneJudge) describeCorosync() string {
	switch {
	case view.IsActive(j.n):
		return "corosync is running"
	case j.n.Facts.Conf.IsOfCluster():
		return "corosync is stopped"
	}
	return "corosync is not configured"
}

// ownGuests goes by the facts if the database could not be read.
func (j halfDoneJudge) ownGuests() []string {
	if j.database != nil {
		return j.database.ownGuests
	}
	if j.n.Facts == nil {
		return nil
	}
	var ids []string
	inCluster := guest.HomesOf(j.cluster)
	for id, home := range guest.HomesOf(j.n.Facts.PVE) {
		if node.IsHostname(j.n.Facts.Hostname, home) && inCluster[id] == "" {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, pveconf.CompareGuestIDs)
	return ids
}

// addHAStop stops HA first on a former member whose pmxcfs is on its own. HA would take all other nodes for dead there.
func (j halfDoneJudge) addHAStop(h *HalfDone) {
	f := j.n.Facts
	isAlone := view.IsDetached(f) || h.FirstScript != ""
	if h.Procedure == Join || !isAlone || len(pveconf.SectionsOf(j.cluster.Files[pveconf.HAResourcesFile])) == 0 {
		return
	}
	if !f.Units[ha.CrmUnit].Running() && !f.Units[ha.LrmUnit].Running() {
		return
	}
	what, command := h.FirstWhat, h.FirstScript // pmxcfs on its own has quorum, so HA must be off by then
	h.FirstWhat, h.FirstScript = "stop HA on the node before it starts other nodes' guests", "systemctl stop "+ha.LrmUnit+" "+ha.CrmUnit
	if command != "" {
		h.addFirst(what, command)
	}
}

// addProtection keeps a pmxcfs in local mode from joining the others at its next start, if that could lose guests.
// --keep-guests needs that too.
func (j halfDoneJudge) addProtection(h *HalfDone) {
	hasConf := j.n.Facts != nil && j.n.Facts.PVE.Conf.Exists || j.database != nil && j.database.hasConf
	if h.Procedure != Removal && len(h.GuestsToKeep()) > 0 && hasConf && !h.LacksOnlyCertificate {
		h.addFirst("prevent pmxcfs from rejoining the cluster at its next start", removeOwnConf)
	}
}

// removeOwnConf does nothing if pmxcfs has joined the cluster by the time that it is run.
const removeOwnConf = "test -e /etc/pve/.members && ! grep -q nodelist /etc/pve/.members && rm " + node.PVEConfPath

func (h *HalfDone) addFirst(what, command string) {
	if h.FirstScript != "" {
		what, command = h.FirstWhat+", and "+what, h.FirstScript+" && "+command
	}
	h.FirstWhat, h.FirstScript = what, command
}

// JoinCommand returns the command with which a machine joins the cluster. It has an address, because the machine need not
// resolve the members' names, and none of the flags of the present call.
func JoinCommand(v *view.View, machine string, keepsGuests bool) howto.Command {
	member := "MEMBER"
	if n := clusterCopy(v); n != nil {
		member = cmp.Or(n.Facts.PVE.Addresses[n.Name], n.Name)
	}
	words := []string{"join", member}
	if keepsGuests {
		words = append(words, "--keep-guests")
	}
	return howto.ToolOn(machine, words...)
}

// IsFormerMember reports whether a machine with an /etc/pve of its own still has the cluster's files or its certificate authority.
func IsFormerMember(v *view.View, f *node.Facts) bool {
	source := clusterCopy(v)
	isApart := view.IsDetached(f) || view.HasStoppedReplica(f)
	return isApart && (v.HasOwnFile(f) || source != nil && f.PVE.HasHadCA(source.Facts.PVE.CA))
}

// guestsAtStake returns the numbers of a joining node's guests, without those that the cluster still has for that node.
func guestsAtStake(f, source *node.Facts) []string {
	if source == nil || source.PVE == nil || !f.PVE.HasHadCA(source.PVE.CA) {
		return f.PVE.Guests
	}
	var kept []string
	for home := range source.PVE.Homes {
		for _, file := range guest.FilesOn(source.PVE, home) {
			if node.IsHostname(f.Hostname, home) && slices.Contains(f.PVE.Homes[home], file) {
				kept = append(kept, pveconf.GuestNumber(file))
			}
		}
	}
	return lists.Without(f.PVE.Guests, kept)
}

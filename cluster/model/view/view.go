package view

import (
	"errors"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// View is a cluster as it was found: its configuration and its nodes.
type View struct {
	Conf  *corosyncconf.File // the configuration that counts for the cluster: see ChooseReference
	Nodes []Node             // in the order of the nodelist, then other nodes that were asked

	// Parked has the parked nodes, without votes. They have no facts, because nobody connects to them.
	Parked []Node
}

// Node is one node of a View.
type Node struct {
	Name  string
	Conf  *corosyncconf.Node // its entry in the nodelist; nil: it has none
	Facts *node.Facts        // nil: it was not reached
	Err   error              // why it was not reached
	Local bool               // it is this machine
	Asked bool               // it is one of the seeds by which the cluster was found
	Reach node.PlanNode      // how it was reached, or how to reach it
}

// ReachedFacts returns the facts of all nodes that were read. A nil View has none.
func (v *View) ReachedFacts() []*node.Facts {
	if v == nil {
		return nil
	}
	var fs []*node.Facts
	for _, n := range v.Nodes {
		if n.Facts != nil {
			fs = append(fs, n.Facts)
		}
	}
	return fs
}

// EffectiveConfig returns what the configuration means to the version of corosync
// that the nodes have. Conf.Config() is enough for what all versions read alike, such as
// names and votes. Nodes without an id in the file get the id that corosync has
// made for them.
func (v *View) EffectiveConfig() corosyncconf.Config {
	conf := v.Conf.ConfigIn(node.OldestRelease(v.ReachedFacts()))
	var features []string
	for _, f := range v.ReachedFacts() { // if one node enforces encryption, all have to encrypt
		features = append(features, f.Features...)
	}
	conf.Totem.CryptoCipher, conf.Totem.CryptoHash = conf.Totem.CryptoWith(features)
	ids := map[int]node.ID{} // by index
	for _, n := range v.Nodes {
		if n.Conf != nil {
			ids[n.Conf.Index] = n.Conf.ID
		}
	}
	for i, n := range conf.Nodes {
		if id, ok := ids[n.Index]; ok {
			conf.Nodes[i].ID = id
		}
	}
	return conf
}

// Operations returns the operations that are open on the cluster's nodes.
func (v *View) Operations() []*operation.Operation { return operation.Operations(v.ReachedFacts()) }

// Release is the oldest corosync release among the nodes.
func (v *View) Release() corosyncconf.Release { return node.OldestRelease(v.ReachedFacts()) }

// Target describes the nodes, for the check of a file that is meant for all of them.
func (v *View) Target() corosyncconf.Target {
	return corosyncconf.Target{Release: v.Release(), PVE: v.IsPVE()}
}

// EachReached calls f for each node that was read over the network, with the address
// at which it was reached.
func (v *View) EachReached(f func(name, address string)) {
	for _, n := range v.Nodes {
		if n.Facts != nil && !n.Local && len(n.Reach.Addresses) > 0 {
			f(n.Name, n.Reach.Addresses[0])
		}
	}
}

// FromFacts returns the view of machines that were read without looking for their cluster, or nil if none is in one.
// The nodes keep the names of their facts.
func FromFacts(facts []*node.Facts) *View {
	MarkEquivalentFiles(facts)
	conf := node.ChooseReference(facts)
	if conf == nil {
		return nil
	}

	id := node.NewIdentity(conf, facts)
	read := map[int]*node.Facts{} // by the index in the nodelist
	var removed []Node            // they still run with the cluster's old file
	for _, f := range facts {
		if entry := id.NodeOf(f); entry != nil {
			read[entry.Index] = f
		} else if f.Runtime != nil && f.Conf.IsOfCluster() && f.Conf.ParsedConfig().Totem.ClusterName == id.Conf.Totem.ClusterName {
			removed = append(removed, Node{Name: f.Node, Facts: f})
		}
	}

	v := &View{Conf: conf}
	for i := range id.Conf.Nodes {
		entry := &id.Conf.Nodes[i]
		n := Node{Name: entry.Label(), Conf: entry, Facts: read[entry.Index], Reach: MemberTarget(*entry)}
		if n.IsRead() {
			n.Name = n.Facts.Node
		} else {
			n.Err = &problem.NodeError{Node: n.Name, Code: problem.CodeUnreachable, Err: errors.New("the node was not read")}
		}
		v.Nodes = append(v.Nodes, n)
	}
	v.DeriveIDs()
	v.Nodes = append(v.Nodes, removed...)
	return v
}

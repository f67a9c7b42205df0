package view

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// IsNewMachine reports whether a listed node was reached and its machine was
// reinstalled. Debian starts corosync on such a machine with a configuration of
// its own.
func (v *View) IsNewMachine(n *Node) bool {
	f := n.Facts
	if n.Conf == nil || f == nil {
		return false
	}
	areFilesKnown := f.Knows(node.PartConf) && (f.Knows(node.PartKey) || !f.Key.Exists)
	return areFilesKnown && !hasOpenOperation(f) && !f.Conf.IsOfCluster() && v.CanReturn(*n.Conf, f)
}

// hasOpenOperation reports whether an operation has begun to change the node, and may have moved its files aside.
func hasOpenOperation(f *node.Facts) bool {
	return slices.ContainsFunc(f.Ops, func(e node.Entry) bool { return e.Touched() && e.Ended() == "" })
}

// NewMachine is the problem that such a machine is for what is done to the cluster.
func (v *View) NewMachine(n *Node) problem.Problem {
	remedy := howto.Step("Add the node again (it keeps its node id)", howto.Tool("add", n.Name))
	return problem.New(problem.CodeReinstalled, n.Name, remedy,
		"the cluster's corosync.conf and authkey are missing; the node may have been reinstalled")
}

// HasOwnFile reports whether a machine has the cluster's key or a corosync.conf
// of this cluster, even an old one.
func (v *View) HasOwnFile(f *node.Facts) bool {
	id := node.NewIdentity(v.Conf, v.WithoutMachines(f).ReachedFacts())
	return id.HasClusterKey(f) || f.Conf.File != nil && !f.Conf.IsDefault() && id.SharesNode(f, false)
}

// CanReturn reports whether a machine can take the place of the listed node n.
// It must have neither the cluster's corosync.conf nor its key, as after a new
// installation. The other nodes must not count n as a member.
func (v *View) CanReturn(n corosyncconf.Node, f *node.Facts) bool {
	return !v.HasOwnFile(f) && !v.WithoutMachines(f).CountsMember(n.ID)
}

// WithoutMachines returns the view without the machines that the facts
// describe.
func (v *View) WithoutMachines(facts ...*node.Facts) *View {
	rest := *v
	rest.Nodes = lists.Filter(v.Nodes, func(n Node) bool {
		return n.Facts == nil || !slices.ContainsFunc(facts, func(f *node.Facts) bool { return IsSameMachine(n.Facts, f) })
	})
	return &rest
}

// WithoutNewMachines returns the view as if the reinstalled machines were switched off.
func (v *View) WithoutNewMachines() *View {
	rest := *v
	rest.Nodes = slices.Clone(v.Nodes)
	for i := range v.Nodes {
		if n := &v.Nodes[i]; v.IsNewMachine(n) {
			rest.Nodes[i].Facts, rest.Nodes[i].Err = nil, problem.Problems{v.NewMachine(n)}
		}
	}
	return &rest
}

// IsSameMachine reports whether two readings are of one machine. The machine id alone proves
// nothing: clones of one image share it.
func IsSameMachine(a, b *node.Facts) bool {
	if a == b {
		return true
	}
	isAlike := a.Machine != "" && a.Machine == b.Machine && a.Hostname == b.Hostname
	return isAlike && slices.Equal(slices.Sorted(slices.Values(AddressTexts(a))), slices.Sorted(slices.Values(AddressTexts(b))))
}

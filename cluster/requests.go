package cluster

import (
	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// What a caller needs to make the requests of a Client.

// ParseNodes reads all NODE arguments. It refuses a name, an id or an address
// that is given twice.
func ParseNodes(args []string) ([]NodeSpec, problem.Problems) { return machine.ParseNodes(args) }

// ParseLinks reads the values of --link: [N=]CIDR or [N=]INTERFACE. A link without a
// number gets the next one.
func ParseLinks(args []string) ([]LinkSpec, problem.Problems) { return machine.ParseLinks(args) }

// ParseNode reads a NODE argument. It returns all mistakes at once, each as a
// Problem of class Usage.
func ParseNode(arg string) (NodeSpec, problem.Problems) { return machine.ParseNode(arg) }

// ParseID reads a node id, 1 to 65535 (the range that knet takes).
func ParseID(s string) (uint32, error) { return machine.ParseID(s) }

// ParseVotes reads a number of votes, 0 or more.
func ParseVotes(s string) (int, error) { return machine.ParseVotes(s) }

// NodeNames returns the names of the nodes of a request.
func NodeNames(specs []NodeSpec) []string { return machine.NodeNames(specs) }

// NewProgram makes a Program of the file at path. goos and goarch name the platform that it
// was built for, as Go does. A node of another platform gets clusterctl-linux-GOARCH.gz, from the
// directory of path or from ../share/clusterctl beside it.
func NewProgram(path, goos, goarch string) *Program { return netcheck.NewProgram(path, goos, goarch) }

// Names returns the names that the nodes have to resolve before they are added.
func (s AddSpec) Names() []string { return planner.AddSpec(s).Names() }

// Present reports whether the cluster already has the nodes as asked: listed,
// members, and with their votes. missing lists the nodes that it does not have.
// ps reports the nodes that it has, but not as asked.
func (s AddSpec) Present(v *View) (missing []NodeSpec, ps problem.Problems) {
	return planner.AddSpec(s).Present(v.inner())
}

// OwnNames gives nodes the names that the machines have for themselves (uname -n). The facts are
// those of the specs, in that order. nodes has the nodes by name. v is nil for a new cluster.
func OwnNames(specs []NodeSpec, facts []*node.Facts, nodes map[string]node.Node, v *View) problem.Problems {
	return machine.OwnNames(specs, facts, nodes, v.inner())
}

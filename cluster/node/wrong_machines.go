package node

import (
	"fmt"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// WrongMachines are the machines that the addresses of a node led to instead of the
// node.
type WrongMachines struct {
	Node   string
	Places []string // "n2 leads to n2 of cluster east"
	own    string   // name of a machine that is in no cluster and has the node's name: it may be the node, reinstalled
}

// AddMachine records which machine an address led to.
func (s *WrongMachines) AddMachine(address string, f *Facts) {
	if address == "" {
		address = "this machine"
	}
	where := "in no cluster"
	if f.Conf.File != nil && !f.Conf.IsDefault() {
		where = "of cluster " + f.Conf.ClusterName()
	} else if SameLabel(f.Hostname, s.Node) {
		s.own = f.Hostname
	}
	s.Places = append(s.Places, fmt.Sprintf("%s leads to %s, %s", address, f.Hostname, where))
}

// AsError returns an error that says where each address led. last is the reason why
// the last address led nowhere, or nil.
func (s *WrongMachines) AsError(last error) error {
	text := strings.Join(s.Places, "; ")
	if last != nil {
		text += "; " + strings.TrimPrefix(last.Error(), s.Node+": ")
	}
	e := &problem.NodeError{Node: s.Node, Code: problem.CodeNotTheNode, Err: fmt.Errorf("no address leads to this node: %s", text),
		Remedy: "give its address as HostName of Host " + s.Node + " in the ssh_config that is read first (with -c, the cluster's own)"}
	if s.own != "" {
		return e.Advise(problem.ToolCommand("add", s.Node) + " takes it back in, if that machine is the reinstalled node; else " + e.Remedy)
	}
	return e
}

// WithoutAddress returns addresses without used, which led to another machine. If used is
// not in the list, the first one is left out.
func WithoutAddress(addresses []string, used string) []string {
	left := lists.Filter(addresses, func(a string) bool { return a != used })
	if len(left) == len(addresses) {
		return left[min(1, len(left)):]
	}
	return left
}

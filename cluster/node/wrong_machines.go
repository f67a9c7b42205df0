package node

import (
	"fmt"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// WrongMachines are the machines that the addresses of a node led to instead of the
// node.
type WrongMachines struct {
	Node   string
	Places []string // "n2 points to host n2 (in cluster east)"
	own    string   // name of a machine that is in no cluster and has the node's name: it may be the node, reinstalled
}

// AddMachine records which machine an address led to.
func (s *WrongMachines) AddMachine(address string, f *Facts) {
	if address == "" {
		address = "this machine"
	}
	where := "not in a cluster"
	if f.Conf.File != nil && !f.Conf.IsDefault() {
		where = "in cluster " + f.Conf.ClusterName()
	} else if SameLabel(f.Hostname, s.Node) {
		s.own = f.Hostname
	}
	s.Places = append(s.Places, fmt.Sprintf("%s points to host %s (%s)", address, f.Hostname, where))
}

// AsError returns an error that says where each address led. last is the reason why
// the last address led nowhere, or nil.
func (s *WrongMachines) AsError(last error) error {
	text := strings.Join(s.Places, "; ")
	if last != nil {
		text += "; " + strings.TrimPrefix(last.Error(), s.Node+": ")
	}
	e := &problem.NodeError{
		Node: s.Node, Code: problem.CodeNotTheNode, Err: fmt.Errorf("none of the known addresses belongs to this node: %s", text),
		Remedy: fmt.Sprintf("Set the correct HostName for Host %s in your ssh_config. If you use -c, edit the cluster's ssh_config instead.",
			s.Node),
	}
	if s.own != "" {
		addAgain := howto.OrIf("Alternatively, if host "+s.own+" is the reinstalled node, add it back to the cluster",
			howto.Tool("add", s.Node))
		return e.With(howto.Join(e.HowTo(), addAgain))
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

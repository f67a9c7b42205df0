package cluster

import (
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/problem"
)

// The package examples show these names, so other programs can rely on them.
type (
	// Connector connects to nodes. Most programs set only its Dialer.
	Connector = connect.Connector
	// CreateSpec is the request of Client.Create.
	CreateSpec = planner.CreateSpec
	// AddSpec is the request of Client.Add.
	AddSpec = planner.AddSpec
	// ServiceSpec is the request of Client.Start, Client.Stop and Client.Restart.
	ServiceSpec = planner.ServiceSpec
)

// ParseNodes reads nodes as the command line names them: NAME[,key=value]...
func ParseNodes(args []string) ([]machine.NodeSpec, problem.Problems) {
	return machine.ParseNodes(args)
}

// ParseLinks reads links as the command line names them: [N=]CIDR or [N=]INTERFACE.
func ParseLinks(args []string) ([]machine.LinkSpec, problem.Problems) {
	return machine.ParseLinks(args)
}

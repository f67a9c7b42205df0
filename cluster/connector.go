package cluster

import (
	"context"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
)

// Connector connects to nodes over SSH. If a node is this machine, it connects without SSH.
// Most programs set only Dialer. The fields are:
//
//	Dialer   *ssh.Dialer
//	Hostname string      // this machine's own name
//	Sudo     bool
//	Connect  func(context.Context, node.PlanNode) (node.Node, error) // if it is set, it connects instead of SSH
//	Closely  bool        // Look examines the nodes, as doctor does
//	Brief    bool        // Look closes each connection once the node has been read, and returns no nodes
//	Through  *ssh.Dialer // if it is set, it dials all nodes except the one at the address Direct
//	Direct   string
//	Cluster  string      // the name that the seeds of Look are known by
//	Many     func()      // deprecated; called once hundreds of nodes are connected
//
//	SavedAddresses map[string]string // SSH destinations by node name, tried before a member's link addresses
type Connector connect.Connector

// inner returns the Connector as the internal packages know it.
func (c *Connector) inner() *connect.Connector { return (*connect.Connector)(c) }

// fresh returns a Connector with the settings of c that knows no jump hosts yet.
func (c *Connector) fresh() *Connector { return (*Connector)(c.inner().Fresh()) }

// Endpoint returns how the first address of a node is dialled. For a node that was reached through
// another member, ProxyJump is the name of that member.
func (c *Connector) Endpoint(n node.PlanNode) ssh.Endpoint { return c.inner().Endpoint(n) }

// Node connects to a node, at the first of its addresses that answers. It connects to this
// machine without SSH if the node has no address but its name, and this machine has that name.
func (c *Connector) Node(ctx context.Context, n node.PlanNode) (node.Node, error) {
	return c.inner().Node(ctx, n)
}

// All connects to all nodes at once. It returns the nodes that answered, by name,
// and an error for each of the others.
func (c *Connector) All(ctx context.Context, nodes []node.PlanNode) (map[string]node.Node, error) {
	return c.inner().All(ctx, nodes)
}

// CloseAll closes all nodes at once.
func CloseAll(nodes map[string]node.Node) { connect.CloseAll(nodes) }

// AllFacts reads the facts of all nodes at once. It returns them in the order of
// names. Each node also resolves the host names in hosts.
func AllFacts(ctx context.Context, nodes map[string]node.Node, names, hosts []string) ([]*node.Facts, error) {
	return connect.AllFacts(ctx, nodes, names, hosts)
}

// Look reads the cluster that the seeds belong to. The nodes stay connected, under the names that
// they have in the View. The caller closes them. Look fails only if no seed answers, or if none of
// them is in a cluster.
func (c *Connector) Look(ctx context.Context, seeds []node.PlanNode) (*View, map[string]node.Node, error) {
	v, nodes, err := c.inner().ReadCluster(ctx, seeds)
	return (*View)(v), nodes, err
}

// LookAtNewAddresses tries the addresses that s gives to nodes which do not answer at those
// in corosync.conf. If the machine that answers is the node meant, it is added to v and nodes.
func (c *Connector) LookAtNewAddresses(ctx context.Context, s LinkChange, v *View, nodes map[string]node.Node) {
	c.inner().ReadNewAddresses(ctx, s.Addrs, v.inner(), nodes)
}

// FindOperations finds the open operations that the seeds, and the nodes that they name, know of.
// The nodes stay connected, under the names that the operations give them. The caller closes them.
// It fails if no seed answers, or if it finds nothing and a journal could not be read.
// For every other node that does not answer there is a warning.
func (c *Connector) FindOperations(
	ctx context.Context, seeds []node.PlanNode,
) ([]*operation.Operation, map[string]node.Node, problem.Problems, error) {
	found, err := c.inner().FindOperations(ctx, seeds)
	return found.Operations, found.Nodes, found.Warnings, err
}

// PlanDevice asks the arbiter and the nodes, and returns the plan that adds the quorum device.
func (c *Connector) PlanDevice(ctx context.Context, s DeviceSpec, v *View, nodes map[string]node.Node) (*node.Plan, error) {
	arbiter, err := c.inner().ReadArbiter(ctx, s.Host)
	if err != nil {
		return nil, err
	}

	members := connect.ReadDeviceMembers(ctx, v.inner(), nodes, s.Address, planner.QnetdPort(v.inner()))
	return planner.AddDevice(s, v.inner(), arbiter, members)
}

// DeviceStatus asks the nodes and the arbiter about the quorum device of a cluster.
func (c *Connector) DeviceStatus(ctx context.Context, v *View, nodes map[string]node.Node) *DeviceStatus {
	if !v.inner().HasDevice() {
		return status.NewDevice(v.inner(), nil, nil, nil)
	}

	d := v.Conf.Config().Quorum.Device
	var seen map[string]*node.DeviceMember
	membersRead := make(chan struct{})
	go func() {
		defer close(membersRead)
		seen = connect.ReadDeviceMembers(ctx, v.inner(), nodes, d.Host, d.Port)
	}()
	arbiter, err := c.inner().ReadArbiter(ctx, v.inner().ArbiterTarget())
	<-membersRead
	return status.NewDevice(v.inner(), seen, arbiter, err)
}

// Pool connects to nodes as its Connector does, and keeps the connections. It is for a caller
// that reads a cluster repeatedly. Its method Connect is for Connector.Connect.
type Pool = connect.Pool

// NewPool returns a Pool that connects as c does now. wait is how long a connected node may take
// to answer. The Pool works until ctx ends or Close is called.
func NewPool(ctx context.Context, c *Connector, wait time.Duration) *Pool {
	return connect.NewPool(ctx, c.inner(), wait)
}

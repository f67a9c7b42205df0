// Package connect dials nodes, directly or through a member, and finds the cluster that they belong to.
package connect

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// Connector connects to nodes over SSH. If a node is this machine, it connects
// without SSH.
type Connector struct {
	Dialer   *ssh.Dialer
	Hostname string // this machine's own name
	Sudo     bool

	// Connect, if it is set, connects to nodes instead of SSH.
	Connect func(ctx context.Context, n node.PlanNode) (node.Node, error)

	// Examine makes ReadCluster read the symptoms of the nodes, as doctor does. ReadCluster then finds the
	// cluster even if corosync would accept no node's corosync.conf.
	Examine bool

	// Brief makes ReadCluster close each connection once the node has been read. ReadCluster then
	// returns no nodes.
	Brief bool

	// IsPatient makes ReadCluster give every node the full wait, even one that the cluster has dropped.
	IsPatient bool

	// Through, if it is set, dials all nodes except the one at the address Direct.
	// join uses it to reach the members through the member that it logs in to.
	Through *ssh.Dialer
	Direct  string

	// Cluster, if it is set, is the name that the seeds of ReadCluster are known by.
	Cluster string

	// SavedAddresses has SSH destinations by node name. ReadCluster tries them after a member's name and before its link addresses.
	SavedAddresses map[string]string

	// OnMemberChanges, if it is set, is called by ReadCluster if the members differ from the seeds of a saved cluster.
	OnMemberChanges func(MemberChanges)

	answers node.AnswerCache

	ownJumps    jumpHosts
	sharedJumps *jumpHosts // in place of ownJumps, if it is set
}

// Fresh returns a Connector with the settings of c that knows no jump hosts yet.
func (c *Connector) Fresh() *Connector {
	return &Connector{
		Dialer: c.Dialer, Hostname: c.Hostname, Sudo: c.Sudo, Connect: c.Connect,
		Examine: c.Examine, IsPatient: c.IsPatient, Through: c.Through, Direct: c.Direct, Cluster: c.Cluster,
		SavedAddresses: c.SavedAddresses, OnMemberChanges: c.OnMemberChanges,
	}
}

// dialerFor returns Dialer or, for a node that is reached through another one,
// Through.
func (c *Connector) dialerFor(n node.PlanNode) *ssh.Dialer {
	if c.Through == nil || slices.Contains(n.Addresses, c.Direct) || c.isLocal(n) {
		return c.Dialer
	}
	return c.Through
}

// memberTarget returns the addresses at which a node of the nodelist is dialled.
func (c *Connector) memberTarget(n corosyncconf.Node) node.PlanNode {
	target := view.MemberTarget(n)
	if saved := c.SavedAddresses[n.Name]; saved != "" && n.Name != "" {
		target.Addresses = slices.Insert(target.Addresses, 1, saved)
	}
	return target
}

// Endpoint returns how the first address of a node is dialled. For a node that was reached through
// another member, ProxyJump is the name of that member.
func (c *Connector) Endpoint(n node.PlanNode) ssh.Endpoint {
	if e, isBehind := c.detourEndpoint(n); isBehind {
		return e
	}
	return c.dialerFor(n).Effective(c.namedFirst(n)[0])
}

// namedFirst returns the addresses of a node in the order in which they are dialled. The first
// one is often user@host:port, at which the node was reached by a name. Then that name comes
// before it, since ssh_config may have a key or a jump host only for the name.
func (c *Connector) namedFirst(n node.PlanNode) []string {
	for i := 1; i < len(n.Addresses) && strings.Contains(n.Addresses[0], "@"); i++ {
		if e := c.dialerFor(n).Effective(n.Addresses[i]); e.Destination() == n.Addresses[0] && e.Host != e.HostName {
			return slices.Concat(n.Addresses[i:i+1], n.Addresses[:i], n.Addresses[i+1:])
		}
	}
	return n.Addresses
}

// Node connects to a node, at the first of its addresses that answers. It connects
// to this machine without SSH if the node has no address but its name, and this
// machine has that name.
func (c *Connector) Node(ctx context.Context, n node.PlanNode) (node.Node, error) {
	if c.Connect != nil {
		return c.Connect(ctx, n)
	}
	if c.isLocal(n) {
		return c.connectLocally(ctx, n)
	}
	return c.connectRemotely(ctx, n)
}

// connectLocally connects to this machine.
func (c *Connector) connectLocally(ctx context.Context, n node.PlanNode) (node.Node, error) {
	host := ssh.Local(n.Name, c.Sudo && os.Geteuid() != 0)
	if c.Dialer != nil { // who can ask for sudo's password
		host = c.Dialer.Local(n.Name)
	}
	shell, err := host.Shell(ctx)
	if err != nil {
		return nil, &problem.NodeError{Node: n.Name, Code: problem.CodeUnreachable, Err: node.MachineUpError{Err: err}}
	}
	return node.NewShellNode(n.Name, "", host, shell, &c.answers), nil
}

// connectRemotely connects to a node over SSH.
func (c *Connector) connectRemotely(ctx context.Context, n node.PlanNode) (node.Node, error) {
	target := ssh.Target{Name: n.Name, Addresses: c.namedFirst(n), IsOutsider: n.IsArbiter}
	if n.IsChanged {
		target.MovedTo, target.Unshared = n.MovesTo, true
	}
	target.Hurry, _ = ctx.Value(hurryKey{}).(chan struct{})
	c.addDetours(&target, n)
	client, err := c.dialerFor(n).Dial(ctx, target)
	if err != nil {
		c.jumps().demote(n.Name)
		return nil, dialErr(n.Name, err, ssh.WasAccepted(err))
	}
	shell, err := client.Shell(ctx)
	if err != nil {
		return nil, dialErr(n.Name, err, !client.IsUsed())
	}
	return node.NewShellNode(n.Name, client.Address(), client, shell, &c.answers), nil
}

func (c *Connector) isLocal(n node.PlanNode) bool {
	named := len(n.Addresses) == 0 || n.Addresses[0] == n.Name
	return named && c.Hostname != "" && node.IsHostname(c.Hostname, n.Name)
}

const checkTheShell = "Check that the node's login shell works and that its disk is not full or failing."

// dialErr returns the error for a node that could not be reached, with a code for
// the cause. isUp says that the machine has just accepted a connection.
func dialErr(name string, err error, isUp bool) error {
	ne := &problem.NodeError{Node: name, Code: problem.CodeUnreachable, Err: err, Remedy: howto.Step("Check that the node is reachable over SSH")}
	switch {
	case errors.Is(err, ssh.ErrAuth) && !errors.Is(err, ssh.ErrHostKeyChanged): // a changed key is what the message reports
		ne.Code = problem.CodeAuth
	case errors.Is(err, ssh.ErrUnknownHostKey), errors.Is(err, ssh.ErrHostKeyChanged):
		ne.Code = problem.CodeHostKey
	case errors.Is(err, ssh.ErrShellFailed):
		ne.Err = view.UnreadableError{Err: err}
		ne.Remedy = howto.Say(checkTheShell)
	case isUp:
		ne.Err = node.MachineUpError{Err: err}
	}
	if remedy, _ := howto.OfError(err); remedy != howto.None {
		return ne.With(remedy)
	}
	return ne
}

// All connects to all nodes at once. It returns the nodes that answered, by name,
// and an error for each of the others.
func (c *Connector) All(ctx context.Context, nodes []node.PlanNode) (map[string]node.Node, error) {
	var mu sync.Mutex
	up := map[string]node.Node{}
	err := node.Each(nodes, func(p node.PlanNode) error {
		n, err := c.Node(ctx, p)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		up[p.Name] = n
		return nil
	})
	return up, err
}

// CloseAll closes all nodes at once.
func CloseAll(nodes map[string]node.Node) {
	var wg sync.WaitGroup
	for _, n := range nodes {
		if n != nil {
			wg.Go(func() { _ = n.Close() })
		}
	}
	wg.Wait()
}

// AllFacts reads the facts of all nodes at once. It returns them in the order of
// names. Each node also resolves the host names in hosts.
func AllFacts(ctx context.Context, nodes map[string]node.Node, names, hosts []string) ([]*node.Facts, error) {
	facts := make([]*node.Facts, len(names))
	index := map[string]int{}
	for i, n := range names {
		index[n] = i
	}
	err := node.Each(names, func(name string) error {
		f, err := nodes[name].Facts(ctx, append([]string{ownFQDN}, hosts...))
		if err != nil {
			return FactsError(name, err)
		}
		facts[index[name]] = f
		return nil
	})
	return facts, err
}

// FactsError says why the facts of a node could not be read. The failure of a tool keeps its code and its remedy.
func FactsError(name string, err error) error {
	failure := &problem.NodeError{Node: name, Code: problem.CodeFacts, Err: err, Remedy: howto.Say(checkTheShell)}
	if cause, ok := errors.AsType[*problem.NodeError](err); ok {
		failure = (&problem.NodeError{Node: name, Code: cause.Code, Err: view.UnreadableError{Err: cause.Err}}).With(cause.Remedy)
	}
	if lost, ok := errors.AsType[*ssh.LostError](err); ok && errors.Is(lost, ssh.ErrShellFailed) {
		failure.Err = view.UnreadableError{Err: fmt.Errorf("cannot read the node's state: %w", lost.Err)}
	}
	return failure
}

// AddressOf returns an endpoint in the form in which a connection reports its
// address.
func AddressOf(e ssh.Endpoint) string {
	return e.User + "@" + net.JoinHostPort(e.HostName, strconv.Itoa(e.Port))
}

// Answers returns what the nodes of the Connector share, for a node that is connected in another way.
func (c *Connector) Answers() *node.AnswerCache { return &c.answers }

// ownFQDN asks facts.sh for Facts.FQDN. Members are not asked, because a slow name server would delay every command.
const ownFQDN = "."

// NameLocalMachine gives this machine's name to a node that was given by one of its IP addresses, so that it needs no SSH.
func (c *Connector) NameLocalMachine(specs []machine.NodeSpec) {
	canBeRoot := c.Sudo || os.Geteuid() == 0
	if !canBeRoot || c.Connect != nil || c.Dialer == nil {
		return
	}
	if c.Hostname == "" || slices.Contains(machine.NodeNames(specs), c.Hostname) {
		return
	}

	for i, s := range specs {
		a, isIP := machine.TypedIP(s)
		if isIP && s.SSH == s.Address && c.dialsDirectly(s) && isOwnAddress(a) {
			specs[i].Name = c.Hostname
			specs[i].SSH = ""
			return
		}
	}
}

// dialsDirectly reports whether SSH would connect to port 22 of the node's address. Behind a jump host or on another
// port, one of this machine's addresses can lead to a different machine.
func (c *Connector) dialsDirectly(s machine.NodeSpec) bool {
	e := c.Dialer.Effective(s.SSH)
	hasProxy := e.ProxyJump != "" || e.ProxyCommand != "" || c.Dialer.UsesProgram()
	return !hasProxy && e.HostName == machine.TypedHost(s) && e.Port == 22
}

func isOwnAddress(a netip.Addr) bool {
	own, err := net.InterfaceAddrs()
	if err != nil || !a.IsGlobalUnicast() {
		return false
	}
	return slices.ContainsFunc(own, func(addr net.Addr) bool {
		p, err := netip.ParsePrefix(addr.String())
		return err == nil && p.Addr() == a
	})
}

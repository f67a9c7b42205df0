package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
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

	// Closely makes Look examine the nodes, as doctor does. Look then finds the
	// cluster even if corosync would accept no node's corosync.conf.
	Closely bool

	// Brief makes Look close each connection once the node has been read. Look then
	// returns no nodes.
	Brief bool

	// Many, if it is set, is called once the Connector has connected to hundreds of
	// nodes.
	Many func()

	// Through, if it is set, dials all nodes except the one at the address Direct.
	// join uses it to reach the members through the member that it logs in to.
	Through *ssh.Dialer
	Direct  string

	// Cluster, if it is set, is the name that the seeds of Look are known by.
	Cluster string

	answers node.AnswerCache

	ownJumps    jumpHosts
	sharedJumps *jumpHosts // in place of ownJumps, if it is set
}

// fresh returns a Connector with the settings of c that knows no jump hosts yet.
func (c *Connector) fresh() *Connector {
	return &Connector{
		Dialer: c.Dialer, Hostname: c.Hostname, Sudo: c.Sudo, Connect: c.Connect,
		Closely: c.Closely, Through: c.Through, Direct: c.Direct, Cluster: c.Cluster,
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
		return nil, &problem.NodeError{Node: n.Name, Code: problem.CodeUnreachable, Err: err}
	}
	return c.countNode(node.NewShellNode(n.Name, "", host, shell, &c.answers)), nil
}

// connectRemotely connects to a node over SSH.
func (c *Connector) connectRemotely(ctx context.Context, n node.PlanNode) (node.Node, error) {
	target := ssh.Target{Name: n.Name, Addresses: c.namedFirst(n)}
	if n.IsChanged {
		target.MovedTo, target.Unshared = n.MovesTo, true
	}
	c.addDetours(&target, n)
	client, err := c.dialerFor(n).Dial(ctx, target)
	if err != nil {
		c.jumps().demote(n.Name)
		return nil, dialErr(n.Name, err)
	}
	shell, err := client.Shell(ctx)
	if err != nil {
		return nil, dialErr(n.Name, err)
	}
	return c.countNode(node.NewShellNode(n.Name, client.Address(), client, shell, &c.answers)), nil
}

func (c *Connector) countNode(n node.Node) node.Node {
	const hundreds = 200
	if c.answers.CountNode() == hundreds && c.Many != nil && !c.Brief {
		c.Many()
	}
	return n
}

func (c *Connector) isLocal(n node.PlanNode) bool {
	named := len(n.Addresses) == 0 || n.Addresses[0] == n.Name
	return named && c.Hostname != "" && node.IsHostname(c.Hostname, n.Name)
}

// dialErr returns the error for a node that could not be reached, with a code for
// the cause.
func dialErr(node string, err error) error {
	ne := &problem.NodeError{Node: node, Code: problem.CodeUnreachable, Err: err, Remedy: "check that it is up and that SSH reaches it"}
	switch {
	case errors.Is(err, ssh.ErrAuth):
		ne.Code = problem.CodeAuth
	case errors.Is(err, ssh.ErrUnknownHostKey), errors.Is(err, ssh.ErrHostKeyChanged):
		ne.Code = problem.CodeHostKey
	}
	if r, ok := errors.AsType[interface {
		error
		Remedy() string
	}](err); ok && r.Remedy() != "" {
		ne.Remedy = r.Remedy()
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
		f, err := nodes[name].Facts(ctx, hosts)
		if err != nil {
			return factsError(name, err)
		}
		facts[index[name]] = f
		return nil
	})
	return facts, err
}

// Look reads the cluster that the seeds belong to. It connects to the seeds, learns
// from them which other nodes the cluster has, and connects to those. The nodes
// stay connected, under the names that they have in the View. The caller closes
// them.
//
// Look fails only if no seed answers, or if none of them is in a cluster.
func (c *Connector) Look(ctx context.Context, seeds []node.PlanNode) (*View, map[string]node.Node, error) {
	l := &looker{Connector: c}
	l.askAll(ctx, seeds, nil)
	for i := range l.found {
		l.found[i].Asked = true
	}
	if conf := l.seedsConf(); conf != nil {
		l.leaveOtherClusters(node.NewIdentity(conf, l.foundFacts()))
	}
	facts := l.foundFacts()
	if len(facts) == 0 {
		return nil, nil, l.whyNobodyAnswered()
	}
	// The nodelist of a seed may be out of date. So the nodes that a newer one adds are
	// asked too.
	for range 2 {
		conf := l.chooseConf()
		if conf == nil {
			break
		}
		var more []node.PlanNode
		id := node.NewIdentity(conf, l.foundFacts())
		known := l.alreadyAsked(id)
		for _, n := range id.Conf.Nodes {
			if !known(n) {
				more = append(more, l.loginLike(seeds, view.MemberTarget(n)))
			}
		}
		if len(more) == 0 {
			break
		}
		l.askAll(ctx, more, func(target node.PlanNode, f *node.Facts) bool {
			n := id.NodeOf(f)
			return n != nil && n.Label() == target.Name
		})
	}
	conf := l.chooseConf()
	if conf == nil {
		l.closeAll()
		return nil, nil, notClustered(facts)
	}
	if err := l.checkCluster(conf); err != nil {
		l.closeAll()
		return nil, nil, err
	}
	v, nodes := l.makeView(conf)
	return (*View)(v), nodes, nil
}

// seedsConf returns the configuration that the seeds have. If they are the nodes
// that one cluster is known by, those that still are in it come first: another
// cluster may have taken one of the others.
func (l *looker) seedsConf() *corosyncconf.File {
	var known []*node.Facts
	for _, f := range l.foundFacts() {
		if l.Cluster != "" && f.Conf.File != nil && f.Conf.ClusterName() == l.Cluster {
			known = append(known, f)
		}
	}
	if conf := node.ChooseReference(known); conf != nil {
		return conf
	}
	return l.chooseConf()
}

// checkCluster refuses a cluster of another name than the one that the seeds are
// known by, unless it has all of them: then it was renamed. Of a cluster without a
// name, one seed is enough, since the others may have been removed.
func (l *looker) checkCluster(conf *corosyncconf.File) error {
	id := node.NewIdentity(conf, l.foundFacts())
	name := id.Conf.Totem.ClusterName
	if l.Cluster == "" || name == l.Cluster {
		return nil
	}
	var others []string
	hasSeed := false
	for _, v := range l.found {
		isListed := slices.ContainsFunc(id.Conf.Nodes, func(n corosyncconf.Node) bool { return node.SameHost(n.Label(), v.Name) })
		switch {
		case !v.Asked:
		case isListed || v.Facts != nil && id.NodeOf(v.Facts) != nil:
			hasSeed = true
		default:
			others = append(others, v.Name)
		}
	}
	if len(others) == 0 || name == "" && hasSeed {
		return nil
	}
	var ps problem.Problems
	ps.Add(problem.CodeNoCluster, "", "name a node of the cluster that you mean, with -H HOST",
		"the nodes that are known as cluster %s lead to cluster %s, which does not have %s", l.Cluster, name, others[0])
	return ps
}

func notClustered(facts []*node.Facts) error {
	var ps problem.Problems
	for _, op := range operation.Operations(facts) {
		ps.Add(problem.CodeUnfinished, "", problem.ToolCommand("op", "list")+" with the same -H", "operation %s is open on it: %s", op.ID, op.Command)
	}
	for _, f := range facts {
		switch {
		case f.Conf.Err != nil:
			ps.Add(problem.CodeConfigInvalid, f.Node, "fix the file, or ask another member with -H", "%v", f.Conf.Err)
		case f.Conf.Exists:
			ps.Add(problem.CodeNoCluster, f.Node, problem.ToolCommand("create")+" makes a cluster",
				"not in a cluster: its %s is the default one", node.ConfPath)
		default:
			ps.Add(problem.CodeNoCluster, f.Node, problem.ToolCommand("create")+" makes a cluster", "not in a cluster: there is no %s", node.ConfPath)
		}
	}
	return ps
}

// looker gathers the nodes for a View.
type looker struct {
	*Connector
	found []ViewNode
	conns []node.Node // the connection to each machine that was found; nil: it is closed, or there is none
}

func (l *looker) closeAll() {
	for _, n := range l.conns {
		if n != nil {
			_ = n.Close()
		}
	}
}

// isNode reports whether the machine that answered for a target is the node that
// was meant.
type isNode func(target node.PlanNode, f *node.Facts) bool

// askAll connects to the targets and reads their facts, all at once. If a machine
// is not the node that was meant, askAll closes the connection and tries the next
// address. If is is nil, every machine that answers counts as the node.
func (l *looker) askAll(ctx context.Context, targets []node.PlanNode, is isNode) {
	found := make([]ViewNode, len(targets))
	conns := make([]node.Node, len(targets))
	var wg sync.WaitGroup
	l.jumps().expect(targets, is == nil)
	for i, t := range targets {
		wg.Go(func() {
			found[i], conns[i] = l.findMachine(ctx, t, is)
			if is == nil {
				l.jumps().settle(t.Name, l.asJumpHost(found[i]))
			}
			if l.Brief && conns[i] != nil {
				node.HangUp(conns[i])
				conns[i] = nil
			}
		})
	}
	wg.Wait()
	l.found, l.conns = append(l.found, found...), append(l.conns, conns...)
}

// findMachine tries the addresses of a target until one leads to the node that was
// meant, and reads the node's facts.
func (l *looker) findMachine(ctx context.Context, target node.PlanNode, is isNode) (ViewNode, node.Node) {
	v := ViewNode{Name: target.Name, Reach: target}
	others := node.WrongMachines{Node: target.Name}
	for next := target; ; {
		v.Local = l.isLocal(next)
		n, f, err := l.connectAndRead(ctx, next)
		switch {
		case err != nil && others.Places == nil:
			v.Err = err
			return v, nil
		case err != nil:
			v.Err = others.AsError(err)
			return v, nil
		case is == nil || is(target, f):
			if a := n.Address(); a != "" {
				v.Reach.Addresses = append([]string{a}, slices.DeleteFunc(slices.Clone(target.Addresses), func(s string) bool { return s == a })...)
			}
			v.Facts = f
			return v, n
		}
		others.AddMachine(n.Address(), f)
		next.Addresses = l.untriedAddresses(next, n.Address())
		node.HangUp(n)
		if len(next.Addresses) == 0 {
			v.Err = others.AsError(nil)
			return v, nil
		}
	}
}

func (l *looker) connectAndRead(ctx context.Context, target node.PlanNode) (node.Node, *node.Facts, error) {
	n, err := l.Node(ctx, target)
	if err != nil {
		return nil, nil, err
	}
	f, err := l.readFacts(ctx, n)
	if err != nil {
		_ = n.Close()
		return nil, nil, factsError(target.Name, err)
	}
	return n, f, nil
}

// factsError says why the facts of a node could not be read. A timeout keeps its code and its remedy.
func factsError(name string, err error) error {
	if late, ok := errors.AsType[*problem.NodeError](err); ok && late.Code == problem.CodeNoAnswer {
		return &problem.NodeError{Node: name, Code: late.Code, Err: late.Err, Remedy: late.Remedy}
	}
	return &problem.NodeError{Node: name, Code: problem.CodeFacts, Err: err, Remedy: "check the login shell and the disk of that node"}
}

// untriedAddresses returns the addresses of a target without used, which led to
// another machine. used has the form in which the connection reports it. It is ""
// for this machine: then the same name is tried over SSH.
func (l *looker) untriedAddresses(target node.PlanNode, used string) []string {
	if used == "" && l.isLocal(target) && l.Dialer != nil {
		e := l.dialerFor(target).Effective(target.Name)
		return append([]string{fmt.Sprintf("%s@%s:%d", e.User, target.Name, e.Port)}, target.Addresses[min(1, len(target.Addresses)):]...)
	}
	if l.Dialer != nil {
		i := slices.IndexFunc(target.Addresses, func(a string) bool { return addressOf(l.dialerFor(target).Effective(a)) == used })
		if i >= 0 {
			used = target.Addresses[i]
		}
	}
	return node.WithoutAddress(target.Addresses, used)
}

// addressOf returns an endpoint in the form in which a connection reports its
// address.
func addressOf(e ssh.Endpoint) string {
	return e.User + "@" + net.JoinHostPort(e.HostName, strconv.Itoa(e.Port))
}

// leaveOtherClusters drops the seeds that belong to another cluster than the
// others. An address that was noted once may belong to another machine by now. The
// node is looked for at its ring addresses then, if another seed lists it.
func (l *looker) leaveOtherClusters(id node.Identity) {
	var found []ViewNode
	var conns []node.Node
	for i, v := range l.found {
		if v.Facts != nil && id.NodeOf(v.Facts) == nil && id.IsStranger(v.Facts) {
			l.jumps().demote(v.Name)
			if l.conns[i] != nil {
				node.HangUp(l.conns[i])
			}
			continue
		}
		found, conns = append(found, v), append(conns, l.conns[i])
	}
	l.found, l.conns = found, conns
}

// loginLike returns a member with more addresses to try, if there is only one seed.
// They have the user and the port that were given for the seed, unless ssh_config
// names others for the member. The member's own addresses are tried after them.
func (l *looker) loginLike(seeds []node.PlanNode, member node.PlanNode) node.PlanNode {
	if l.Dialer == nil || l.isLocal(member) || len(seeds) != 1 || len(seeds[0].Addresses) == 0 {
		return member
	}
	var alike []string
	for _, address := range member.Addresses {
		if a := l.dialerFor(member).LoginLike(address, seeds[0].Addresses[0]); a != address {
			alike = append(alike, a)
		}
	}
	member.Addresses = append(alike, member.Addresses...)
	return member
}

// readFacts reads the facts of a node, and with Closely also its signs of trouble.
func (l *looker) readFacts(ctx context.Context, n node.Node) (*node.Facts, error) {
	if l.Closely {
		return n.Examine(ctx)
	}
	return n.Facts(ctx, nil)
}

// chooseConf returns the configuration that counts for the nodes that were found,
// or nil.
func (l *looker) chooseConf() *corosyncconf.File {
	facts := l.foundFacts()
	conf := node.ChooseReference(facts)
	runs := slices.ContainsFunc(facts, func(f *node.Facts) bool { return f.Runtime != nil })
	if l.Closely && (conf == nil || !runs) {
		return chooseConfWhenStopped(facts)
	}
	return conf
}

func (l *looker) foundFacts() []*node.Facts { return (&view.View{Nodes: l.found}).ReachedFacts() }

// whyNobodyAnswered returns the error of each seed, if none has answered.
func (l *looker) whyNobodyAnswered() error {
	return node.Each(l.found, func(v ViewNode) error { return v.Err })
}

// alreadyAsked returns a function that reports whether a node of a nodelist was
// asked already, perhaps under another name.
func (l *looker) alreadyAsked(id node.Identity) func(corosyncconf.Node) bool {
	asked := map[string]bool{} // names and hosts of the nodes that did not answer
	found := map[int]bool{}
	for _, v := range l.found {
		if v.Facts == nil {
			asked[v.Name], asked[node.HostOf(v.Name)] = true, true
		} else if own := id.NodeOf(v.Facts); own != nil {
			found[own.Index] = true
		}
	}
	return func(n corosyncconf.Node) bool {
		return found[n.Index] || asked[n.Label()] || slices.ContainsFunc(view.MemberTarget(n).Addresses, func(a string) bool { return asked[a] })
	}
}

// makeView returns the nodes that were found as a View. They get the order and the
// names of the nodelist.
func (l *looker) makeView(conf *corosyncconf.File) (*view.View, map[string]node.Node) {
	id := node.NewIdentity(conf, l.foundFacts())
	config := id.Conf
	v := &view.View{Conf: conf}
	used := make([]bool, len(l.found))
	own := make([]*corosyncconf.Node, len(l.found))
	for j, f := range l.found {
		if f.Facts != nil {
			own[j] = id.NodeOf(f.Facts)
		}
	}
	conns := map[string]node.Node{}
	answered := map[string]bool{} // by name
	for i := range config.Nodes {
		cn := &config.Nodes[i]
		entry := ViewNode{Name: cn.Label(), Conf: cn, Reach: view.MemberTarget(*cn), Err: fmt.Errorf("its name and addresses led to other machines")}
		for j, f := range l.found {
			same := own[j] == cn
			if f.Facts == nil {
				same = f.Name == cn.Label() || slices.Contains(entry.Reach.Addresses, node.HostOf(f.Name))
			}
			if !same || used[j] {
				continue
			}
			used[j] = true
			entry.Facts, entry.Err, entry.Local, entry.Asked = f.Facts, f.Err, f.Local, f.Asked
			for _, a := range entry.Reach.Addresses { // first the address that worked, then those that may work from elsewhere
				if !slices.Contains(f.Reach.Addresses, a) {
					f.Reach.Addresses = append(f.Reach.Addresses, a)
				}
			}
			entry.Reach.Addresses = f.Reach.Addresses
			if n := l.conns[j]; n != nil {
				conns[entry.Name] = node.RenameNode(n, entry.Name)
			}
			if f.Facts != nil {
				f.Facts.Node = entry.Name
				answered[entry.Name] = true
			}
			break
		}
		if cn.ID == 0 {
			cn.ID = view.MadeID(&entry)
		}
		v.Nodes = append(v.Nodes, entry)
	}
	for j, f := range l.found {
		if used[j] {
			continue
		}
		n := l.conns[j]
		if f.Facts != nil && answered[f.Name] { // a second connection to a node that the View has already
			if n != nil {
				_ = n.Close()
			}
			continue
		}
		if n != nil {
			conns[f.Name] = n
		}
		answered[f.Name] = f.Facts != nil
		v.Nodes = append(v.Nodes, f)
	}
	return v, conns
}

// chooseConfWhenStopped chooses the configuration that speaks for a cluster in which corosync runs
// nowhere. It considers the cluster to which most nodes belong. There it takes the file
// that corosync would accept, unless a newer one exists that corosync refuses. So a node
// that was off for long does not speak for nodes that only have a mistake in their file.
func chooseConfWhenStopped(facts []*node.Facts) *corosyncconf.File {
	facts = ofOneCluster(facts)
	best, broken := node.ChooseReference(facts), newestRefused(facts)
	switch {
	case broken != nil && (best == nil || broken.ConfigVersion() > best.ConfigVersion()):
		return broken
	case best == nil:
		return newestKept(facts)
	}
	return best
}

// ofOneCluster returns the nodes that have a file of the same cluster, or none. It is the
// cluster to which most nodes belong, or the first one if several have as many.
func ofOneCluster(facts []*node.Facts) []*node.Facts {
	name := func(f *node.Facts) string {
		if f.Conf.File == nil || f.Conf.IsDefault() {
			return ""
		}
		return f.Conf.File.Config().Totem.ClusterName
	}
	nodes, most := map[string]int{}, ""
	for _, f := range facts {
		if n := name(f); n != "" {
			nodes[n]++
		}
	}
	for _, f := range facts {
		if n := name(f); nodes[n] > nodes[most] {
			most = n
		}
	}
	var of []*node.Facts
	for _, f := range facts {
		if n := name(f); n == most || n == "" {
			of = append(of, f)
		}
	}
	return of
}

// newestRefused chooses among the files that list nodes and that the parser refuses. It
// takes the newest one, and of several equally new ones the one that most nodes have.
func newestRefused(facts []*node.Facts) *corosyncconf.File {
	var best *corosyncconf.File
	most := 0
	for _, f := range facts {
		if f.Conf.File == nil || f.Conf.Err == nil || len(f.Conf.File.Config().Nodes) == 0 {
			continue
		}
		same := 0
		for _, o := range facts {
			if o.Conf.Hash == f.Conf.Hash {
				same++
			}
		}
		newer := 1
		if best != nil {
			newer = cmp.Compare(f.Conf.File.ConfigVersion(), best.ConfigVersion())
		}
		if newer > 0 || newer == 0 && same > most {
			best, most = f.Conf.File, same
		}
	}
	return best
}

// newestKept is the newest earlier corosync.conf that a node keeps; nil if no node keeps
// any.
func newestKept(facts []*node.Facts) *corosyncconf.File {
	for _, f := range facts {
		if f.Signs == nil {
			continue
		}
		for _, text := range f.Signs.Kept {
			if c := node.ParseConf(node.Section{Out: text}); c.Err == nil && !c.IsDefault() {
				return c.File
			}
		}
	}
	return nil
}

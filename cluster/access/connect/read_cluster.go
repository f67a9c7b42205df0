package connect

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// ReadCluster reads the cluster that the seeds belong to. It connects to the seeds, learns
// from them which other nodes the cluster has, and connects to those. The nodes
// stay connected, under the names that they have in the View. The caller closes
// them.
//
// A node that the cluster has dropped gets only a brief wait: see WasHurried.
//
// ReadCluster fails only if no seed answers, or if none of them is in a cluster.
func (c *Connector) ReadCluster(ctx context.Context, seeds []node.PlanNode) (*view.View, map[string]node.Node, error) {
	return c.ReadClusterWithin(ctx, seeds, 0)
}

// ReadClusterWithin is ReadCluster, but a node that has not answered after limit counts as not reached; 0 is no limit. The seeds are
// asked first, and the other nodes in up to two more rounds. Each round has that time, also for a node that the cluster has dropped.
func (c *Connector) ReadClusterWithin(ctx context.Context, seeds []node.PlanNode, limit time.Duration) (*view.View, map[string]node.Node, error) {
	v, nodes, err := c.ReadClusterOnce(ctx, seeds, limit)
	if err != nil || !v.HasOverlappingPartitions() {
		return v, nodes, err
	}

	// A node that joins or leaves during the read makes its peers look like separate partitions.
	CloseAll(nodes)
	return c.ReadClusterOnce(ctx, seeds, limit)
}

// ReadClusterOnce is ReadClusterWithin for callers with a deadline. It reads no node twice, even if the membership changes meanwhile.
func (c *Connector) ReadClusterOnce(ctx context.Context, seeds []node.PlanNode, limit time.Duration) (*view.View, map[string]node.Node, error) {
	r := &nodeReader{Connector: c, limit: limit}
	r.askAll(ctx, seeds, nil)
	for i := range r.found {
		r.found[i].Asked = true
	}
	asked := slices.Clone(r.found)
	if conf := r.seedsConf(); conf != nil {
		r.leaveOtherClusters(node.NewIdentity(conf, r.foundFacts()))
	}
	facts := r.foundFacts()
	if len(facts) == 0 {
		return nil, nil, r.whyNobodyAnswered()
	}
	r.askDropped(ctx, seeds)
	// The nodelist of a seed may be out of date. So the nodes that a newer one adds are
	// asked too.
	for range 2 {
		if conf := r.chooseConf(); conf == nil || !r.askListed(ctx, seeds, conf) {
			break
		}
	}
	conf := cmp.Or(r.findHalfAdded(ctx, seeds), r.chooseConf())
	if conf == nil {
		r.closeAll()
		return nil, nil, notClustered(facts)
	}
	parked := r.takeParked(conf, seeds)
	if err := r.checkCluster(conf); err != nil {
		r.closeAll()
		return nil, nil, err
	}
	v, nodes := r.makeView(conf)
	v.Parked = parked
	r.followCluster(v, nodes, asked)
	return v, nodes, nil
}

// askListed reads the nodes of a nodelist that were not asked yet, and reports whether there were any.
func (r *nodeReader) askListed(ctx context.Context, seeds []node.PlanNode, conf *corosyncconf.File) bool {
	var more []node.PlanNode
	id := node.NewIdentity(conf, r.foundFacts())
	known := r.alreadyAsked(id)
	for _, n := range id.Conf.Nodes {
		if !known(n) {
			more = append(more, r.loginLike(seeds, r.withPVEAddress(r.memberTarget(n))))
		}
	}
	if len(more) == 0 {
		return false
	}

	r.askAll(ctx, more, isListedAs(id))
	return true
}

// withPVEAddress adds the management address that a member has in Proxmox VE, if it is dialled from another node.
// Nodes need not resolve each other's names there, and its firewall allows SSH only in the management network.
func (r *nodeReader) withPVEAddress(member node.PlanNode) node.PlanNode {
	for _, v := range r.found {
		dialsFromThere := v.Local || r.Through != nil && v.Asked
		if !dialsFromThere || v.Facts == nil || v.Facts.PVE == nil {
			continue
		}
		if address := v.Facts.PVE.Addresses[member.Name]; address != "" && !slices.Contains(member.Addresses, address) {
			member.Addresses = append(member.Addresses, address)
		}
	}
	return member
}

// ReadClusterEvenIfBroken finds the cluster even if corosync would accept no node's corosync.conf.
func (c *Connector) ReadClusterEvenIfBroken(ctx context.Context, seeds []node.PlanNode) (*view.View, map[string]node.Node, error) {
	v, nodes, err := c.ReadCluster(ctx, seeds)
	if slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == problem.CodeConfigInvalid }) {
		c.Examine = true
		return c.ReadCluster(ctx, seeds)
	}
	return v, nodes, err
}

// seedsConf returns the configuration that the seeds have. If they are the nodes
// that one cluster is known by, those that still are in it come first: another
// cluster may have taken one of the others.
func (r *nodeReader) seedsConf() *corosyncconf.File {
	var known []*node.Facts
	for _, f := range withoutParkedFiles(r.foundFacts()) {
		if r.Cluster != "" && f.Conf.File != nil && f.Conf.ClusterName() == r.Cluster {
			known = append(known, f)
		}
	}
	if conf := node.ChooseReference(known); conf != nil {
		return conf
	}
	return r.chooseConf()
}

// checkCluster refuses a cluster of another name than the one that the seeds are
// known by, unless it has all of them: then it was renamed. Of a cluster without a
// name, one seed is enough, since the others may have been removed.
func (r *nodeReader) checkCluster(conf *corosyncconf.File) error {
	id := node.NewIdentity(conf, r.foundFacts())
	name := id.Conf.Totem.ClusterName
	if r.Cluster == "" || name == r.Cluster {
		return nil
	}
	var others []string
	hasSeed := false
	for _, v := range r.found {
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
	return problem.Refusal(problem.CodeNoCluster, "", howto.Step("Use -H HOST to specify a node in the intended cluster"),
		"the nodes saved for cluster %s now belong to cluster %s, and node %s is not one of its members", r.Cluster, name, others[0])
}

func notClustered(facts []*node.Facts) error {
	var ps problem.Problems
	create := howto.If("To create a new cluster, run", howto.Tool("create", "NAME", "NODE..."))
	for _, op := range operation.Operations(facts) {
		remedy := howto.Step("List the open operations, using the same -H option", howto.Tool("op", "list"))
		ps.Add(problem.CodeUnfinished, "", remedy, "operation %s is still open: %s", op.ID, op.Command)
	}
	for _, f := range facts {
		switch {
		case !f.Knows(node.PartConf):
			ps = append(ps, f.Unread()...)
		case f.Conf.Err != nil:
			ps.Add(problem.CodeConfigInvalid, f.Node, howto.Step("Fix the file, or use -H to connect to another member"), "%v", f.Conf.Err)
		case formerPeer(f) != "":
			diagnose := howto.If("If the node was being separated from a cluster, diagnose that cluster through another node",
				howto.Tool("-H", "NODE", "doctor"))
			ps.Add(problem.CodeNoCluster, f.Node, howto.Join(create, diagnose),
				"not in a cluster, but /etc/pve contains a directory for node %s", formerPeer(f))
		case f.Conf.Exists:
			ps.Add(problem.CodeNoCluster, f.Node, create, "not in a cluster: %s is the distribution's default file", node.ConfPath)
		default:
			ps.Add(problem.CodeNoCluster, f.Node, create, "not in a cluster: %s does not exist", node.ConfPath)
		}
	}
	return ps
}

// formerPeer returns another node of which a machine's /etc/pve has a directory, or "".
func formerPeer(f *node.Facts) string {
	if f.PVE == nil {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(f.PVE.Homes)) {
		if !node.IsHostname(f.Hostname, name) {
			return name
		}
	}
	return ""
}

// alreadyAsked returns a function that reports whether a node of a nodelist was
// asked already, perhaps under another name.
func (r *nodeReader) alreadyAsked(id node.Identity) func(corosyncconf.Node) bool {
	asked := map[string]bool{} // names and hosts of the nodes that did not answer
	found := map[int]bool{}
	for _, v := range r.found {
		if v.Facts == nil {
			asked[v.Name], asked[node.HostOf(v.Name)] = true, true
		} else if own := id.NodeOf(v.Facts); own != nil {
			found[own.Index] = true
		}
	}
	return func(n corosyncconf.Node) bool {
		wasAsked := func(address string) bool { return asked[address] }
		return found[n.Index] || asked[n.Label()] || slices.ContainsFunc(view.MemberTarget(n).Addresses, wasAsked)
	}
}

// makeView returns the nodes that were found as a View. They get the order and the
// names of the nodelist.
func (r *nodeReader) makeView(conf *corosyncconf.File) (*view.View, map[string]node.Node) {
	id := node.NewIdentity(conf, r.foundFacts())
	config := id.Conf
	v := &view.View{Conf: conf}
	used := make([]bool, len(r.found))
	own := make([]*corosyncconf.Node, len(r.found))
	for j, f := range r.found {
		if f.Facts != nil {
			own[j] = id.NodeOf(f.Facts)
		}
	}
	conns := map[string]node.Node{}
	answered := map[string]bool{} // by name
	for i := range config.Nodes {
		cn := &config.Nodes[i]
		entry := view.Node{Name: cn.Label(), Conf: cn, Reach: view.MemberTarget(*cn)}
		entry.Err = errors.New("the node's name and addresses point to other machines")
		for j, f := range r.found {
			same := own[j] == cn
			if f.Facts == nil {
				same = f.Name == cn.Label() || slices.Contains(entry.Reach.Addresses, node.HostOf(f.Name))
			}
			if !same || used[j] {
				continue
			}
			used[j] = true
			entry.Facts, entry.Err, entry.Local, entry.Asked = f.Facts, f.Err, f.Local, f.Asked
			// First comes the address that worked, then those that may work from elsewhere.
			entry.Reach.Addresses = lists.AppendNew(f.Reach.Addresses, entry.Reach.Addresses...)
			if n := r.conns[j]; n != nil {
				n.Rename(entry.Name)
				conns[entry.Name] = n
			}
			if f.Facts != nil {
				f.Facts.Node = entry.Name
				answered[entry.Name] = true
			}
			break
		}
		v.Nodes = append(v.Nodes, entry)
	}
	v.DeriveIDs()
	for j, f := range r.found {
		if used[j] {
			continue
		}
		n := r.conns[j]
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
	node.EndedOperations(v.ReachedFacts()) // an operation that one node calls done blocks none of them
	return v, conns
}

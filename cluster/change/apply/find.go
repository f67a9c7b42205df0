package apply

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// findCluster reads the cluster of the file. f.view stays nil if it does not exist yet.
func (f *forecaster) findCluster(ctx context.Context, seeds []node.PlanNode) error {
	ofFile := machine.Targets(desired.Specs(f.File.Nodes))
	if len(seeds) > 0 {
		err := f.readClusterFrom(ctx, seeds)
		if err == nil {
			return f.retryUnreached(ctx)
		}
		if !isNoCluster(err) || !slices.ContainsFunc(seeds, f.isInFile) { // a seed may be one of the new nodes
			return err
		}
	}
	if len(ofFile) == 0 {
		return problem.Refusal(problem.CodeNoCluster, "",
			howto.Step("List the nodes in the file, or specify a cluster node with -H"),
			"cannot locate the cluster: the file does not list any nodes")
	}
	if err := f.readClusterFrom(ctx, ofFile); !isNoCluster(err) {
		return err
	}
	return nil
}

// isNoCluster reports whether Look has failed only because the machines that answer are in no cluster.
func isNoCluster(err error) bool {
	return err != nil && !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool {
		return p.Code != problem.CodeNoCluster || p.Node == ""
	})
}

func (f *forecaster) isInFile(seed node.PlanNode) bool {
	host := node.HostOf(seed.Name)
	return slices.ContainsFunc(f.File.Nodes, func(n desired.Node) bool {
		return node.SameHost(n.Name, host) || node.HostOf(n.SSH) == host || slices.Contains(slices.Collect(maps.Values(n.Links)), host)
	})
}

// readClusterFrom reads the cluster of the seeds, and refuses one of another name. Machines that are
// not in its nodelist are left out.
func (f *forecaster) readClusterFrom(ctx context.Context, seeds []node.PlanNode) error {
	v, nodes, err := f.Connector.ReadCluster(ctx, seeds)
	if err != nil {
		return err
	}
	connect.CloseAll(f.nodes)
	f.nodes = nodes
	v.EachReached(f.Reached)
	var ps problem.Problems
	if name := v.Conf.Config().Totem.ClusterName; name != f.File.Cluster {
		ps.Add(problem.CodeOtherCluster, "", howto.Step("Check the cluster name and the nodes in the file, as well as any -H or -c option"),
			"the file describes cluster %s, but the nodes belong to cluster %s (%s)", cmp.Or(f.File.Cluster, `""`), cmp.Or(name, `""`),
			problem.NamesOrCount(v.Names()))
		return ps
	}
	if err := splitbrain.Find(v).Err(); err != nil {
		return err
	}
	if !advice.CheckAsked(&ps, v) {
		return ps
	}
	if len(v.Names()) > 0 { // with multicast, corosync needs no nodelist
		v.Nodes = slices.DeleteFunc(v.Nodes, func(n view.Node) bool { return n.Conf == nil })
	}
	f.view = v
	return nil
}

// retryUnreached reads the cluster again if the file has another way to reach a node that did not answer.
func (f *forecaster) retryUnreached(ctx context.Context) error {
	var more []node.PlanNode
	for _, n := range f.File.Nodes {
		entry := n.FindIn(f.view)
		if entry == nil || entry.Facts != nil {
			continue
		}
		target := machine.Targets([]machine.NodeSpec{n.Spec()})[0]
		if slices.ContainsFunc(target.Addresses, func(a string) bool { return !slices.Contains(entry.Reach.Addresses, a) }) {
			more = append(more, node.PlanNode{Name: entry.Name, Addresses: target.Addresses})
		}
	}
	if len(more) == 0 {
		return nil
	}
	return f.readClusterFrom(ctx, append(reachedMembers(f.view), more...))
}

// reachedMembers returns the ways to the nodes that have answered. v may be nil.
func reachedMembers(v *view.View) []node.PlanNode {
	if v == nil {
		return nil
	}
	var seeds []node.PlanNode
	for _, n := range v.Nodes {
		if n.Facts != nil {
			seeds = append(seeds, n.Reach)
		}
	}
	return seeds
}

// resolveNames has the members resolve the host names of the file that are new to them.
func (f *forecaster) resolveNames(ctx context.Context) error {
	names := f.File.NamesToResolve(f.view)
	if len(names) == 0 {
		return nil
	}
	return node.Each(f.view.ReachedFacts(), func(known *node.Facts) error {
		if f.nodes[known.Node] == nil {
			return nil
		}
		asked, err := f.nodes[known.Node].Facts(ctx, names)
		if err != nil {
			return connect.FactsError(known.Node, err)
		}
		all := map[string][]netip.Addr{}
		maps.Copy(all, known.Resolved)
		maps.Copy(all, asked.Resolved)
		known.Resolved = all
		return nil
	})
}

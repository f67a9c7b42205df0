package preflight

import (
	"slices"

	"clusterctl/cluster/format/knet"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// CheckPlugins returns an error for each knet plugin that a plan needs and a node lacks. A fault that the cluster has
// already does not block other changes. Warnings become notes of the plan. v is nil for a new cluster.
func CheckPlugins(p *node.Plan, v *view.View, newcomers []*node.Facts) problem.Problems {
	machines := reachedMachines(p, v, newcomers)
	if len(machines) == 0 || machines[0].Facts.Corosync.Major == 2 {
		return nil
	}

	features := machines[0].Facts.Features
	var inUse []knet.Plugin
	if v != nil {
		inUse = knet.Needed(v.Conf, features)
	}
	needed := inUse
	if conf := p.PlannedConf(); conf != nil {
		needed = knet.Needed(conf, features)
	}

	var ps problem.Problems
	for _, plugin := range needed {
		isNew := !slices.Contains(inUse, plugin)
		anyHasIt := slices.ContainsFunc(machines, func(n view.Node) bool { return n.Facts.KnetPlugins.Has(plugin) })
		var unknown []string
		for i, n := range machines {
			joins := i < len(newcomers)
			var isRequired bool
			if plugin.Compresses() { // a node with the plugin sends packets that all others must decompress
				returns := !view.IsActive(&n) && startsCorosync(p, n)
				isRequired = isNew || anyHasIt && (len(newcomers) > 0 || returns)
			} else {
				isRequired = isNew || joins || view.IsActive(&n) && startsCorosync(p, n)
			}

			switch installed := n.Facts.KnetPlugins; {
			case !isRequired, installed.Has(plugin):
			case n.Facts.Corosync.Major == 0: // --prepare installs it, and checks again
			case installed.Lacks(plugin):
				ps = append(ps, machine.MissingPlugin(&n, plugin))
			default:
				unknown = append(unknown, n.Name)
			}
		}

		if isNew && v != nil {
			for _, n := range v.Nodes {
				if n.Facts == nil {
					unknown = append(unknown, n.Name)
				}
			}
		}
		if len(unknown) > 0 && plugin != knet.DefaultCrypto {
			p.Notes.AddNote(problem.Harmless("without the plugin, the wait for the membership fails, and the change is rolled back"),
				problem.CodeKnetPlugin, "", howto.Step("Make sure that the plugin is installed on every node"),
				"could not check for the knet plugin %s on %s", plugin, problem.AndList(unknown))
		}
	}
	return ps
}

// startsCorosync reports whether a plan starts or restarts corosync on a node.
func startsCorosync(p *node.Plan, n view.Node) bool {
	starts := func(o op.Op) bool {
		return o.Unit == "corosync" && (o.Kind == op.KindStartUnit || o.Kind == op.KindRestartUnit)
	}
	return slices.ContainsFunc(p.Steps, func(s node.Step) bool {
		return slices.Contains(s.Do.Nodes, n.Name) && slices.ContainsFunc(s.Do.OpsFor(n.Name), starts)
	})
}

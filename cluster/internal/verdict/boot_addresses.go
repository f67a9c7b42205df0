package verdict

import (
	"context"
	"slices"

	"clusterctl/cluster/internal/bootnet"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/downtime"
)

// mayReboot reports whether the machines of a stop may boot, and are then expected back.
func mayReboot(s downtime.Stop) bool {
	return s.Purpose == downtime.Shutdown || s.Purpose == downtime.Maintain && !s.SparesMachine
}

func readBootNetworks(ctx context.Context, v *view.View, stops []downtime.Stop, nodes map[string]node.Node) map[string]bootnet.Config {
	var names []string
	for _, s := range stops {
		if mayReboot(s) || s.Purpose == downtime.PowerOff && !s.IsWholeCluster {
			names = append(names, s.Nodes...)
		}
	}
	staysUp := func(n view.Node) bool { return !slices.Contains(names, n.Name) }
	return bootnet.Read(ctx, slices.DeleteFunc(slices.Clone(v.Nodes), staysUp), nodes)
}

// judgeBootAddresses refuses to reboot a node that would come back without a ring address. A power-off may be urgent, so it
// gets only a warning.
func (j *judge) judgeBootAddresses(n *view.Node) {
	config, rings := j.evidence.BootNetworks[n.Name], bootnet.RingAddresses(n)
	if mayReboot(j.stop) {
		j.check(func(ps *problem.Problems) { config.Refuse(ps, j.evidence.Accepted, n, rings...) })
	} else {
		config.Warn(&j.Warnings, n, rings...)
	}
}

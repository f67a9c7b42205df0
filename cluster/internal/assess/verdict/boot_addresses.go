package verdict

import (
	"context"
	"slices"

	"clusterctl/cluster/internal/model/bootnet"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/risk"
)

// mayReboot reports whether the machines of a stop may boot, and are then expected back.
func mayReboot(s risk.Stop) bool {
	return s.Purpose == risk.Shutdown || (s.Purpose == risk.Maintain && !s.SparesMachine)
}

// readBootNetworks reads the network configuration with which the stopped machines would boot.
func readBootNetworks(
	ctx context.Context, v *view.View, stops []risk.Stop, nodes map[string]node.Node,
) map[string]bootnet.Config {
	var names []string
	for _, s := range stops {
		powersOffSomeNodes := s.Purpose == risk.PowerOff && !s.IsWholeCluster
		if mayReboot(s) || powersOffSomeNodes {
			names = append(names, s.Nodes...)
		}
	}

	goingDown := lists.Filter(v.Nodes, func(n view.Node) bool { return slices.Contains(names, n.Name) })
	return bootnet.Read(ctx, goingDown, nodes)
}

// judgeBootAddresses refuses to reboot a node that would come back without a ring address.
// A power-off may be urgent, so it gets only a warning.
func (j *judge) judgeBootAddresses(n *view.Node) {
	config := j.evidence.BootNetworks[n.Name]
	rings := bootnet.RingAddresses(n)

	if mayReboot(j.stop) {
		j.check(func(ps *problem.Problems) { config.Refuse(ps, j.evidence.Accepted, n, rings...) })
	} else {
		config.Warn(&j.Warnings, n, rings...)
	}
}

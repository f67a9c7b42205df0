package verdict

import (
	"context"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// askBeforePowerOff makes the executor ask Ceph again before it powers off machines with Ceph daemons.
// The answer from planning time is stale after a long drain, or when the operation is resumed.
func askBeforePowerOff(p *node.Plan, s risk.Stop, machines Machines) {
	hasDaemons := func(name string) bool { return machines[name].Ceph.HasDaemons() }
	for i, step := range p.Steps {
		isUncheckedPowerOff := step.Do.HasOp(op.KindPowerOff) && step.StopToRecheck == nil
		if isUncheckedPowerOff && slices.ContainsFunc(step.Do.Nodes, hasDaemons) {
			s.Nodes = step.Do.Nodes
			p.Steps[i].StopToRecheck = &s
		}
	}
}

// checkReachedBeforePowerOff refuses to power off a machine that is not connected. It would seem to have no Ceph daemons, and
// the executor could reach it again a moment later.
func checkReachedBeforePowerOff(s node.Step, nodes map[string]node.Node) error {
	if s.StopToRecheck == nil || !stopsMachines(*s.StopToRecheck) || !s.Do.HasOp(op.KindPowerOff) {
		return nil
	}

	var ps problem.Problems
	for _, name := range s.Do.Nodes {
		if nodes[name] == nil {
			ps.Add(problem.CodeUnreachable, name, howto.Step("Check that the node is running and accepts SSH connections"),
				"cannot check whether the node can be powered off safely: the connection was lost")
		}
	}
	return ps.Err()
}

// askOnlyCeph returns why Ceph cannot do without the machines of a stop. They need not be in the nodelist.
func askOnlyCeph(ctx context.Context, v *view.View, s risk.Stop, nodes map[string]node.Node) error {
	machines, err := readMachines(ctx, v, []risk.Stop{s}, nodes)
	if err != nil {
		return err
	}

	var ps problem.Problems
	for _, name := range s.Nodes {
		ps = append(ps, machines[name].CephRefusals...)
	}
	return ps.Err()
}

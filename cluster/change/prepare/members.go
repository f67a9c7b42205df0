package prepare

import (
	"context"
	"fmt"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// PlanOpenPorts plans to open corosync's ports on nodes of a cluster, now and for the next boot.
func PlanOpenPorts(ctx context.Context, v *view.View, nodes map[string]node.Node, names []string) (*node.Plan, error) {
	p, conf := v.NewPlan(), v.EffectiveConfig()
	p.Quorum = v.UnchangedQuorum(conf)
	for _, name := range remote.Connected(names, nodes) {
		equipment, err := nodes[name].Equipment(ctx, nil)
		if err != nil {
			return nil, node.WrapError(name, err)
		}

		for _, ports := range ringPorts(conf, v.Node(name).Facts) {
			if c := equipment.OpenPorts(ports); c != nil {
				p.Steps = append(p.Steps, node.Step{
					ID: fmt.Sprint("ports-", len(p.Steps)+1), What: c.What + " on " + name, Class: node.ClassPrepare,
					Do: node.ActOn([]string{name}, c.Ops...), Undo: []node.Act{node.ActOn([]string{name}, undoingOps(c.Ops)...)},
				})
			}
		}
	}
	if len(p.Steps) == 0 {
		return nil, problem.Refusal(problem.CodeFirewall, "", howto.Step("Run the commands that doctor shows"),
			"cannot change the firewall rule that blocks corosync on %s", problem.AndList(names))
	}
	return p, nil
}

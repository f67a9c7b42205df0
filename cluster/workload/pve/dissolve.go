package pve

import (
	"fmt"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
)

// DissolveSteps turn those machines into standalone ones without HA, so that the rest of the join need not know of either.
// They come first: HA cannot stop, and the undo cannot end, without the machine's own corosync.
func DissolveSteps(j *view.Joining) []node.Step {
	machines := ha.MachinesToDissolve(j)
	if len(machines) == 0 {
		return nil
	}

	steps := ha.Stop(j.All, ha.NodesToStopOn(j), nil)
	for _, f := range machines {
		resources := node.Absent
		if text, exists := f.PVE.Files[pveconf.HAResourcesFile]; exists {
			resources = node.Hash([]byte(text))
		}

		what, do, undo := "take the guests of "+f.Node+" out of HA", op.Dissolve(resources), op.Refound()
		if j.Detaches(f) {
			what, do, undo = "make /etc/pve on "+f.Node+" standalone", op.Detach(resources), op.Reattach()
		} else if j.Dissolves(f) {
			what = fmt.Sprintf("dissolve cluster %s on %s", f.Conf.ClusterName(), f.Node)
		}

		on := []string{f.Node}
		stopHA := ha.StopFirstOps(j, on) // it runs again after a reboot, and after the rollback of later steps
		steps = append(steps, node.Step{
			ID: "dissolve-" + f.Node, What: what + " (the guests keep running)", Class: node.ClassStop,
			Do:   node.ActOn(on, append(ha.StopIfInUseOps(j, on), do)...),
			Undo: append([]node.Act{node.ActOn(on, append(stopHA, undo)...)}, ha.RestartActs(j, on)...),
		})
	}
	return steps
}

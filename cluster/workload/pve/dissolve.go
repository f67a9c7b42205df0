package pve

import (
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/lists"
)

// MachinesToDissolve returns the joining machines that are a cluster of their own, or that have guests under HA. Proxmox VE
// leaves each start and stop of such a guest to HA, which is stopped during the join.
func MachinesToDissolve(j *view.Joining) []*node.Facts {
	isManaged := func(e Entry) bool { return e.Kind != "" && e.Text("state") != "ignored" }
	return lists.Filter(j.Facts, func(f *node.Facts) bool {
		if !j.KeepsGuests || !j.ReplacesDatabaseOf(f) {
			return false
		}
		return j.Dissolves(f) || !f.PVE.Conf.Exists && slices.ContainsFunc(ParseEntries(f.PVE.Files[HAResourcesFile]), isManaged)
	})
}

// DissolveSteps turn those machines into standalone ones without HA, so that the rest of the join need not know of either.
// They come first: HA cannot stop, and the undo cannot end, without the machine's own corosync.
func DissolveSteps(j *view.Joining) []node.Step {
	machines := MachinesToDissolve(j)
	if len(machines) == 0 {
		return nil
	}

	steps := StopHA(j.All, NodesToStopHAOn(j), nil)
	for _, f := range machines {
		resources := node.Absent
		if text, exists := f.PVE.Files[HAResourcesFile]; exists {
			resources = node.Hash([]byte(text))
		}

		what, do, undo := "take the guests of "+f.Node+" out of HA", op.Dissolve(resources), op.Refound()
		if j.Detaches(f) {
			what, do, undo = "make /etc/pve on "+f.Node+" standalone", op.Detach(resources), op.Reattach()
		} else if j.Dissolves(f) {
			what = fmt.Sprintf("dissolve cluster %s on %s", f.Conf.ClusterName(), f.Node)
		}

		on := []string{f.Node}
		stopHA := StopFirstOps(j, on) // it runs again after a reboot, and after the rollback of later steps
		steps = append(steps, node.Step{
			ID: "dissolve-" + f.Node, What: what + " (the guests keep running)", Class: node.ClassStop,
			Do:   node.ActOn(on, append(StopHAInUseOps(j, on), do)...),
			Undo: append([]node.Act{node.ActOn(on, append(stopHA, undo)...)}, RestartActs(j, on)...),
		})
	}
	return steps
}

package network

import (
	"slices"

	"clusterctl/cluster/internal/change/outofservice"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/node"
)

// withProof returns all steps of the plan. The workloads are checked before the old addresses are removed, and again
// afterwards. If a check fails, the run rolls back.
func (r *renumbering) withProof(moving, removing []node.Step) []node.Step {
	const withNew = "verify that the workloads are running with the new addresses"
	const withoutOld = "verify that the workloads are running without the old addresses"
	first, last := outofservice.ProofSteps(r.v, "compare-new", false), outofservice.ProofSteps(r.v, "compare", false)
	if p := pacemaker.NewProof(r.v); p.HasResources() && len(moving) > 0 {
		note := p.NoteStep()
		first = slices.Concat(first, []node.Step{p.MonitorStep("monitor-new")})
		last = slices.Concat([]node.Step{p.MonitorStep("monitor"), p.WatchStep()}, last)
		if len(removing) > 0 { // the resources need not wait for the rest of the rollback
			removing[0].Undo = append(removing[0].Undo, p.RetryActs()...)
		}
		if r.changesGateway() {
			note.Undo = p.RetryActs()
		}
		moving = slices.Insert(moving, 0, note)
	}
	if len(removing) == 0 {
		last = nil
	}
	return slices.Concat(moving, view.InPhase(withNew, first...), removing, view.InPhase(withoutOld, last...))
}

func (r *renumbering) changesGateway() bool {
	return slices.ContainsFunc(r.nodes, func(n *renumberedNode) bool {
		return n.byHand == nil && slices.ContainsFunc(n.moves, func(m addressMove) bool { return m.gateway != m.newGateway })
	})
}

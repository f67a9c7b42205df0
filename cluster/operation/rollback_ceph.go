package operation

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/op"
	"clusterctl/ssh"
)

// A rollback continues if it cannot clear Ceph's noout flag, and reports that at its end.

// noteNooutFailure records for findNoout that a failed act may have left noout set.
func (rb *rollback) noteNooutFailure(step node.Step) {
	rb.mu.Lock()
	defer rb.mu.Unlock()

	if step.Do.HasOp(op.KindClearNoout) {
		rb.failedNooutActs = append(rb.failedNooutActs, step.ID)
	}
}

// findNoout finds the OSDs whose noout flag the rollback has failed to clear. Ceph would never replace
// such an OSD if it failed.
func (c *comparison) findNoout() {
	for _, step := range c.plan.Steps {
		for _, o := range step.Do.Ops {
			if o.Kind == op.KindSetNoout && slices.Contains(c.failedNooutActs, actID(step, 0)) {
				osds := op.DaemonsOf(o)
				unset := "ceph osd unset-group noout " + ssh.Quote(osds...)
				c.add("", howto.If("Unless you set the flag yourself, clear it from any Ceph node", howto.Manual(unset)),
					"the Ceph noout flag may still be set on %s", problem.AndList(osds))
			}
		}
	}
}

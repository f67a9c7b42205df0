package operation

import (
	"slices"

	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
	"clusterctl/ssh"
)

// findNoout finds the OSDs whose noout the rollback has failed to clear. Ceph would never replace one that fails.
func (c *comparison) findNoout() {
	for _, step := range c.plan.Steps {
		for _, o := range step.Do.Ops {
			if o.Kind == op.KindSetNoout && slices.Contains(c.failedNooutActs, actName(step, 0)) {
				osds := op.DaemonsOf(o)
				c.add("", "unless you have set it yourself, run: ceph osd unset-group noout "+ssh.Quote(osds...),
					"noout may still be set for %s", problem.AndList(osds))
			}
		}
	}
}

package watch

import (
	"context"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/operation/verify"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// ceph moves no services, so it is no manager. The steps of a plan ask it on the nodes, and the executor repeats them while they
// are pending. A rollback continues if it cannot clear the noout flag, and reports that at its end.
type ceph struct {
	failedNooutActs []string // the IDs of the acts that failed to clear noout
}

func (s *ceph) send(ctx context.Context, step node.Step, next Sender) error {
	return next.Send(ctx, step)
}

func (s *ceph) noteFailedUndo(_ string, step node.Step) {
	if step.Do.HasOp(op.KindClearNoout) {
		s.failedNooutActs = append(s.failedNooutActs, step.ID)
	}
}

// compare finds the OSDs whose noout flag the rollback has failed to clear. Ceph would never replace
// such an OSD if it failed.
func (s *ceph) compare(_ context.Context, c *verify.Comparison) {
	for _, step := range c.Plan.Steps {
		for _, o := range step.Do.Ops {
			if o.Kind == op.KindSetNoout && slices.Contains(s.failedNooutActs, session.ActID(step, 0)) {
				osds := op.DaemonsOf(o)
				unset := "ceph osd unset-group noout " + ssh.Quote(osds...)
				c.Add("", howto.If("Unless you set the flag yourself, clear it from any Ceph node", howto.Manual(unset)),
					"the Ceph noout flag may still be set on %s", problem.AndList(osds))
			}
		}
	}
}

package connect

import (
	"context"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

type (
	briefWaitKey struct{}
	hurryKey     struct{} // its value is the ssh.Target.Hurry of a dial
)

// WithBriefWait returns a context in which ReadCluster waits only briefly for a TCP connection to a node that a quorate
// partition does not count as a member. It is for reports. A change must not take a slow node for a dead one.
func WithBriefWait(ctx context.Context) context.Context {
	return context.WithValue(ctx, briefWaitKey{}, true)
}

// hurryNonMembers shortens the wait for the targets that are outside the partition of a quorate node.
func (all dials) hurryNonMembers(ctx context.Context, answered *node.Facts) {
	if ctx.Value(briefWaitKey{}) == nil || answered == nil || answered.Conf.File == nil || answered.RunsDefault() {
		return
	}
	seen := answered.SeenState()
	if !seen.Quorate {
		return
	}

	for _, n := range answered.Conf.ParsedConfig().Nodes {
		if n.ID != 0 && !slices.Contains(seen.Members, n.ID) {
			all.hurry(n)
		}
	}
}

func (all dials) hurry(n corosyncconf.Node) {
	for _, d := range all {
		if isTargetOf(d.target, n) {
			d.hurry()
		}
	}
}

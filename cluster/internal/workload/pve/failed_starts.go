package pve

import (
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// GuestsThatFailedToStart returns the guests of a node that have onboot, and are down because their last start has failed.
// HA ignores onboot, and reports its own guests.
func GuestsThatFailedToStart(n *view.Node) []string {
	if n.Facts == nil || n.Facts.PVE == nil || len(n.Facts.PVE.FailedToStart) == 0 {
		return nil
	}

	ha := haOf(n.Facts.PVE)
	return lists.Filter(n.Facts.PVE.FailedToStart, func(id string) bool { return ha.guest(id).State == "" })
}

// DiagnoseFailedStarts reports the guests of GuestsThatFailedToStart. Without quorum no guest starts, so they are left out then.
func DiagnoseFailedStarts(ps *problem.Problems, v *view.View) {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		ids := GuestsThatFailedToStart(n)
		if len(ids) == 0 || !n.Facts.PVE.Writable || n.Facts.Holder != nil {
			continue
		}

		var starts []howto.Command
		for _, id := range ids {
			tool := "qm"
			kind, number, _ := strings.Cut(id, ":")
			if kind == "ct" {
				tool = "pct"
			}
			starts = append(starts, view.CommandOnNode(n, ssh.Quote(tool, "start", number)))
		}
		remedy := howto.Join(howto.If("Fix the error in the guest's task log, and then start the guest", starts...),
			howto.OrIf("If the guest is not meant to run, turn off its onboot option"))
		ps.WarnWith(problem.CodeGuests, n.Name, remedy, "%s should run, but failed to start", problem.AndList(ids))
	}
}

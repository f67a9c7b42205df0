package pve

import (
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/ssh"
)

// GuestsThatMissedTheirStart returns the guests of a node that have onboot, and are down although nobody has stopped them.
func GuestsThatMissedTheirStart(v *view.View, n *view.Node) []string {
	if n.Facts == nil || n.Facts.PVE == nil || MayShowOtherGuests(v, n) {
		return nil
	}
	return withoutHAGuests(n, slices.Concat(n.Facts.PVE.SkippedAtBoot, n.Facts.PVE.FailedToStart))
}

// SkippedIn returns the guests that a boot has left out, from the answer of put_missed_starts in script/facts_pve.sh.
func SkippedIn(answer map[string]node.Section, n *view.Node) []string {
	return withoutHAGuests(n, strings.Fields(answer["pveskipped"].Unchecked())) // the section is missing if all guests run
}

// withoutHAGuests leaves out the guests of HA, which ignores onboot and reports its own failures.
func withoutHAGuests(n *view.Node, ids []string) []string {
	if len(ids) == 0 {
		return nil
	}
	ha := ha.StateOf(n.Facts.PVE)
	return lists.Filter(ids, func(id string) bool { return ha.Err == nil && ha.Guest(id).State == "" })
}

// DiagnoseMissedStarts reports the guests of GuestsThatMissedTheirStart. Without quorum no guest starts, so they are left out then.
func DiagnoseMissedStarts(ps *problem.Findings, v *view.View) {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Facts == nil || n.Facts.PVE == nil || !n.Facts.PVE.Writable || n.Facts.Holder != nil || MayShowOtherGuests(v, n) {
			continue
		}

		if ids := withoutHAGuests(n, n.Facts.PVE.SkippedAtBoot); len(ids) > 0 {
			remedy := howto.Join(howto.Step("Start the guests that have onboot set, as a reboot would", startCommands(n, ids)...),
				howto.OrIf("If a copy of a guest runs elsewhere, turn off its onboot option instead"))
			ps.Add(problem.CodeGuests, n.Name, remedy,
				"%s should run, but the node has not started %s since it booted",
				problem.AndList(ids), text.SingularOrPlural(len(ids), "it", "them"))
		}
		if ids := withoutHAGuests(n, n.Facts.PVE.FailedToStart); len(ids) > 0 {
			remedy := howto.Join(howto.If("Fix the error in the guest's task log, and then start the guest", startCommands(n, ids)...),
				howto.OrIf("If the guest is not meant to run, turn off its onboot option"))
			ps.Warn(problem.CodeGuests, n.Name, remedy, "%s should run, but failed to start", problem.AndList(ids))
		}
	}
}

func startCommands(n *view.Node, ids []string) []howto.Command {
	var starts []howto.Command
	for _, id := range ids {
		g := pveconf.GuestAt(id, n.Name)
		starts = append(starts, view.CommandOnNode(n, ssh.Quote(g.Tool(), "start", g.Number)))
	}
	return starts
}

package upgrade

import (
	"slices"
	"strings"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/problem"
)

// checkHealth refuses a cluster that does not pass the test which each node must pass after its
// turn. A node that is down is only a warning if the admin has named the others.
func checkHealth(ps *problem.Problems, v *view.View, chosen []*view.Node) {
	if !view.CheckOnePartition(ps, view.Partitions(v)) {
		return
	}
	members := v.RunningMembers(nil)
	for _, name := range v.NodesWithout(members) {
		switch n := v.Node(name); {
		case !view.IsAmong(chosen, name):
			ps.Warn(problem.CodeOffline, name, "", "it is not a running member, so the cluster has less reserve meanwhile")
		case n.Facts == nil:
			*ps = append(*ps, view.NodeProblem(name, n.Err))
		default:
			ps.Add(problem.CodeInactive, name, problem.ToolCommand("start", name)+", or name only the other nodes",
				"corosync does not run there")
		}
	}
	status := problem.ToolCommand("status")
	switch {
	case !v.IsQuorate():
		ps.Add(problem.CodeNotQuorate, "", status, "the cluster has no quorum")
	case len(members) == 1:
		ps.Add(problem.CodeQuorum, members[0].Name, "update or reboot it by hand",
			"it is the only member, so the cluster stops without it")
	}
	connected := v.ConnectedLinks(members)
	for _, link := range view.MonitoredLinks(v.EffectiveConfig()) {
		if !slices.Contains(connected, link) {
			ps.Add(problem.CodeLinkDown, "", "repair it first; "+status+" shows where",
				"link %d does not connect all members", link)
		}
	}
	if v.HasDevice() && !v.HasDeviceVotes() {
		ps.Add(problem.CodeDeviceSilent, "", problem.ToolCommand("qdevice", "status"),
			"the quorum device does not vote on all members")
	}
}

// vitalPackages are those that an upgrade must not remove. check_updates in script/updates.sh has them too.
var vitalPackages = []string{"corosync", "corosync-qdevice", "pacemaker", "proxmox-ve", "pve-cluster", "pve-ha-manager"}

// checkUpdates refuses updates after which the node could not join the cluster again.
func checkUpdates(ps *problem.Problems, n *view.Node, s Survey) {
	if s.UpdatesErr != nil {
		ps.Add(problem.CodePackages, n.Name, "repair the package manager there first", "%v", s.UpdatesErr)
	}
	if s.RefreshFault != "" {
		ps.Warn(problem.CodePackages, n.Name, "check its package sources",
			"not all package lists could be refreshed, so updates may be missing:\n%s", s.RefreshFault)
	}
	for _, p := range s.Updates {
		name, _, _ := strings.Cut(p.Name, ":") // apt may add the architecture
		switch {
		case p.To == "" && slices.Contains(vitalPackages, name):
			ps.Add(problem.CodePackages, n.Name, "check its package sources", "the upgrade would remove %s", name)
		case name == "corosync" && majorOf(p.To) != n.Facts.Corosync.Major:
			ps.Add(problem.CodeVersion, n.Name, howToChangeMajor(majorOf(p.To)),
				"the upgrade would take corosync from %s to %s, and nodes with different major versions cannot form a cluster",
				n.Facts.Corosync, p.To)
		}
	}
}

func howToChangeMajor(major int) string {
	check := "read what the new release changes in corosync.conf"
	if major == 3 {
		check = "see what must change in corosync.conf with " + problem.ToolCommand("conf", "check", "--for", "3.1")
	}
	return "hold the package back, or plan a downtime: " + check + "; then " + problem.ToolCommand("stop", "--all") +
		"; upgrade the packages and the file on every node; then " + problem.ToolCommand("start", "--all")
}

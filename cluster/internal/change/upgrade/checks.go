package upgrade

import (
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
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

// checkPacemakerRuns refuses to update a node whose Pacemaker is stopped while others run theirs. Nothing would keep
// its packages from starting a resource, or notice that afterwards.
func checkPacemakerRuns(ps *problem.Problems, v *view.View, chosen []*view.Node) {
	if !slices.ContainsFunc(v.ReachedFacts(), pacemaker.Runs) {
		return
	}
	for _, name := range pacemaker.NodesToStart(v, view.NamesOf(chosen)) {
		ps.Add(problem.CodeInactive, name, problem.ToolCommand("start", name)+", or name only the other nodes",
			"pacemaker does not run there, so a package could start a resource that already runs on another node")
	}
}

// vitalPackages are those that an upgrade must not remove. check_updates in script/updates.sh has them too.
var vitalPackages = []string{"corosync", "corosync-qdevice", "pacemaker", "proxmox-ve", "pve-cluster", "pve-ha-manager"}

// checkUpdates refuses updates that are not known, or after which the node could not join the cluster again.
func checkUpdates(ps *problem.Problems, v *view.View, n *view.Node, s Survey) {
	switch {
	case strings.Contains(n.Facts.OS, "Tumbleweed"):
		ps.Add(problem.CodeNewRelease, n.Name, "update it by hand; then: "+problem.ToolCommand("reboot", n.Name),
			"openSUSE Tumbleweed needs zypper dist-upgrade, which clusterctl does not run")
		return
	case s.HasNoList:
		ps.Add(problem.CodePackages, n.Name, "check its package sources and its network, and try again", "%s",
			strings.TrimSuffix("its updates are not known, because no package list could be refreshed:\n"+s.RefreshFault, ":\n"))
		return
	case s.UpdatesErr != nil:
		ps.Add(problem.CodePackages, n.Name, "repair the package manager there first", "%v", s.UpdatesErr)
	}
	if s.RefreshFault != "" {
		ps.Warn(problem.CodePackages, n.Name, "check its package sources",
			"not all package lists could be refreshed, so updates may be missing:\n%s", s.RefreshFault)
	}
	checkReleases(ps, n.Name, s)
	for _, p := range s.Updates {
		name, _, _ := strings.Cut(p.Name, ":") // apt may add the architecture
		switch {
		case p.To == "" && slices.Contains(vitalPackages, name):
			ps.Add(problem.CodePackages, n.Name, "check its package sources", "the upgrade would remove %s", name)
		case name == "corosync":
			checkCorosync(ps, v, n, p.To)
		}
	}
	warnOfWithheld(ps, n.Name, s.Withheld)
}

func checkCorosync(ps *problem.Problems, v *view.View, n *view.Node, version string) {
	major, minor := numbersOf(version)
	refused, remedy := v.RefusedByNextCorosync(v.EffectiveConfig())
	switch installed := n.Facts.Corosync; {
	case major != installed.Major:
		ps.Add(problem.CodeVersion, n.Name, howToChangeMajor(major),
			"the upgrade would take corosync from %s to %s, and nodes with different major versions cannot form a cluster",
			installed, version)
	case refused != "" && installed.Minor <= 1 && minor > 1:
		ps.Add(problem.CodeVersion, n.Name, "hold the package back, or "+remedy,
			"the upgrade would install corosync %s, which refuses %s: the node would not join the cluster", version, refused)
	}
}

func warnOfWithheld(ps *problem.Problems, name string, withheld []Withheld) {
	for _, kind := range []struct{ reason, message, remedy string }{
		{held, "held packages are not updated", ""},
		{phased, "phased updates are not installed yet, so the nodes may differ", "run the upgrade again in some days"},
		{keptBack, "updates are kept back by their dependencies or their vendor", "see what they need, and install them by hand"},
	} {
		var names []string
		for _, w := range withheld {
			if w.Reason == kind.reason {
				names = append(names, w.Name)
			}
		}
		if len(names) > 0 {
			ps.Warn(problem.CodePackages, name, kind.remedy, "%s: %s", kind.message, strings.Join(names, ", "))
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

package upgrade

import (
	"slices"
	"strings"

	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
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

// checkDrain refuses a node whose work cannot be moved away.
func checkDrain(ps *problem.Problems, v *view.View, n *view.Node, s Survey) {
	if s.CephRefusal != "" {
		ps.Add(problem.CodeCeph, n.Name, "wait until Ceph has recovered; ceph health detail shows what it is missing",
			"Ceph cannot do without this node: %s", s.CephRefusal)
	}
	if v.IsPVE() {
		checkHA(ps, pve.ReadHA(v), n.Name)
	} else if runsPacemaker(n) {
		checkPacemaker(ps, n)
	}
}

func checkHA(ps *problem.Problems, ha pve.HAState, name string) {
	switch pinned := pve.GuestIDs(ha.Pinned(name)); {
	case ha.Err != nil:
		ps.Add(problem.CodeHAGuest, name, "see ha-manager status", "the state of HA is unknown: %v", ha.Err)
	case ha.Disarm != "" && len(ha.Guests) > 0:
		ps.Add(problem.CodeHADisarmed, name, "arm it first: ha-manager crm-command arm-ha",
			"HA is disarmed, so it moves no guests")
	case len(pinned) > 0:
		ps.Add(problem.CodeHAGuest, name, "shut them down, or change their HA rules", "HA cannot move %s away",
			problem.AndList(pinned))
	}
}

func checkPacemaker(ps *problem.Problems, n *view.Node) {
	state := n.Facts.Pacemaker
	if state == nil {
		ps.Add(problem.CodePacemaker, n.Name, "crm_mon -1 must work there", "pacemaker does not report what runs there")
		return
	}
	var unmanaged []string
	for _, r := range state.Resources {
		if r.RunsOn(state.Member(n.Conf.ID).Name) && (!r.Managed || r.Blocked) {
			unmanaged = append(unmanaged, r.ID)
		}
	}
	switch {
	case state.Maintenance:
		ps.Add(problem.CodeUnmanaged, n.Name, "end it first, on a node: crm_attribute -n maintenance-mode -D",
			"pacemaker is in maintenance mode, so standby moves nothing")
	case len(unmanaged) > 0:
		ps.Add(problem.CodeUnmanaged, n.Name, "let pacemaker manage them again, or stop them; crm_mon -1 shows them",
			"standby cannot move what is unmanaged or blocked: %s", problem.AndList(unmanaged))
	}
}

// guestsOutsideHA returns the guests that run on a node and that maintenance mode does not move.
func guestsOutsideHA(v *view.View, s Survey) []string {
	managed := pve.GuestIDs(pve.ReadHA(v).Guests)
	return slices.DeleteFunc(slices.Clone(s.Guests), func(id string) bool { return slices.Contains(managed, id) })
}

// reportGuests names the guests that go down with a node.
func reportGuests(ps *problem.Problems, isWarning bool, name string, guests []string) {
	if len(guests) > 0 {
		ps.Report(isWarning, problem.New(problem.Error, problem.CodeGuests, name, "to keep them running, migrate them first",
			"guests outside HA do not move, and are shut down with the node: %s", problem.AndList(guests)))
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

func runsPacemaker(n *view.Node) bool { return n.Facts != nil && n.Facts.Units["pacemaker"].Running() }

// problemsOf returns the warnings of a plan, or the errors that have refused it.
func problemsOf(plan *node.Plan, err error) problem.Problems {
	if err != nil {
		return problem.ProblemsOf(err)
	}
	return plan.Notes
}

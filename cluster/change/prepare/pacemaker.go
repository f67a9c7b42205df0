package prepare

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// FollowMembers makes the machines need Pacemaker, sbd and corosync-qdevice too, if the members of v run them. v is
// nil for a new cluster. It comes before Look.
func (ms Machines) FollowMembers(ctx context.Context, v *view.View, nodes map[string]node.Node) error {
	if v == nil {
		return nil
	}
	var joining []*node.Facts
	for _, m := range ms.all {
		joining = append(joining, m.facts)
	}
	member, installed, err := pacemaker.Packages(ctx, v, joining, nodes)
	for _, m := range ms.all {
		if member != nil {
			m.needPacemaker(member, installed)
		}
		if pacemaker.MembersRunSBD(v.WithoutMachines(joining...)) && !m.facts.Units["sbd"].Loaded {
			m.packages = append(m.packages, "sbd")
		}
		if v.HasDevice() && !m.facts.Units[companion.QdeviceUnit].Loaded {
			m.packages = append(m.packages, companion.QdeviceUnit)
		}
	}
	return err
}

// FollowBackup makes the machines need what the cluster of a backup had. It comes before Look.
func (ms Machines) FollowBackup(a *backupfile.Archive, hasDevice bool) {
	model := slices.MaxFunc(a.Nodes, func(a, b backupfile.Node) int { return len(a.OS) - len(b.OS) }) // one that had answered
	for _, m := range ms.all {
		if a.CIB != nil {
			m.needPacemaker(&node.Facts{Node: model.Name, OS: model.OS}, a.Packages)
		}
		if slices.ContainsFunc(a.Nodes, func(n backupfile.Node) bool { return n.UsesSBD }) && !m.facts.Units["sbd"].Loaded {
			m.packages = append(m.packages, "sbd")
		}
		if hasDevice {
			m.packages = append(m.packages, companion.QdeviceUnit)
		}
	}
}

// majorRelease matches the name of a distribution up to its major version.
var majorRelease = regexp.MustCompile(`^\D*\d*`)

// extraFamilies are parts of the names of packages that a node can join without. Each family is
// installed by itself, because a package manager installs nothing if it lacks one package.
var extraFamilies = []string{"resource-agents", "fence-agents", "fence-virt", "pcs", "crmsh"}

// inFamily returns those of the packages that belong to one of extraFamilies.
func inFamily(packages []string, family string) []string {
	return lists.Filter(packages, func(p string) bool {
		return op.IsPacemakerPackage(p) && strings.Contains(p, family)
	})
}

// NeedPacemaker makes the machines of a new cluster need Pacemaker too. It comes before Look.
func (ms Machines) NeedPacemaker() {
	for _, m := range ms.all {
		m.addPacemaker()
	}
}

// addPacemaker adds Pacemaker and its command line tools.
func (m *bareMachine) addPacemaker() {
	m.hasPacemaker = true
	if !m.facts.Units["pacemaker"].Loaded { // it need not be from a package
		m.packages = append(m.packages, "pacemaker")
	}
	tools := "pacemaker-cli"
	if node.PackageManagerOf(m.facts.OS) == "apt-get" {
		tools = "pacemaker-cli-utils"
	}
	m.packages = append(m.packages, tools)
}

// needPacemaker adds Pacemaker for a machine that joins a member. On the member's distribution the member's
// agents and shells are extras. Elsewhere these packages have other names.
func (m *bareMachine) needPacemaker(member *node.Facts, installed []string) {
	m.addPacemaker()
	if majorRelease.FindString(member.OS) != majorRelease.FindString(m.facts.OS) {
		m.notes.AddUndone(problem.CodeLeftToDo, m.facts.Node, howto.Step("Install the cluster's resource agents and fence agents on the node manually"),
			"the node runs a different distribution from %s (%s), so the same packages will not be installed", member.Node, member.OS)
		return
	}
	for _, family := range extraFamilies {
		m.extras = append(m.extras, inFamily(installed, family)...)
	}
	m.extras = lists.SortedSet(m.extras)
}

// installExtras tries to install the extras of one family.
func (m *bareMachine) installExtras(family string) []change {
	lacks := inFamily(m.equipment.Lacks(m.extras), family)
	if len(lacks) == 0 || m.equipment.Distribution == nil {
		return nil
	}
	ops := m.packageOps(op.InstallPackages, lacks)
	if len(m.download()) == 0 { // only a download updates the package lists
		ops = append(m.packageOps(op.DownloadPackages, lacks), ops...)
	}
	return []change{{what: "try to install " + problem.AndList(lacks), ops: ops, mayFail: true}}
}

// wouldStartSBD reports whether the packages would start an sbd that is only enabled so far. That
// would arm the watchdog outside any cluster.
func (m *bareMachine) wouldStartSBD() bool {
	if sbd := m.facts.Units["sbd"]; !sbd.Enabled || sbd.Running() {
		return false
	}
	after := m.equipment.Forecast(m.facts, m.packages)
	return slices.ContainsFunc(m.equipment.Lacks(m.packages), func(p string) bool { return after.Units[p].Running() })
}

func (m *bareMachine) disableSBD() []change {
	if !m.wouldStartSBD() {
		return nil
	}
	return []change{{what: "disable sbd so that the installation does not arm the watchdog", ops: []op.Op{op.DisableUnit("sbd")}}}
}

// forecast returns the facts as they will be when the machine is prepared.
func (m *bareMachine) forecast() *node.Facts {
	after := m.equipment.Forecast(m.facts, m.packages)
	if m.wouldStartSBD() {
		sbd := after.Units["sbd"]
		sbd.Enabled = false
		after.Units["sbd"] = sbd
	}
	return after
}

// pacemakerSize is what Pacemaker takes in KiB while it is installed, with corosync. On Debian 12
// it has 130 MB without the downloads.
const pacemakerSize = corosyncSize + 192*1024

// pacemakerPorts returns the TCP ports of Pacemaker's stack, for each network that ring opens.
func pacemakerPorts(ring []node.Ports) []node.Ports {
	var all []node.Ports
	for _, r := range ring {
		for _, port := range op.PacemakerPorts() {
			all = lists.AppendNew(all, node.Ports{Network: r.Network, Protocol: "tcp", From: port, To: port})
		}
	}
	return all
}

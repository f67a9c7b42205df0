package upgrade

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// checkHealth refuses a cluster that does not pass the test which each node must pass after its
// turn. A node that is down is only a warning if the admin has named the others.
func checkHealth(ps *problem.Problems, v *view.View, chosen []*view.Node) {
	if !advice.CheckOnePartition(v, ps, view.Partitions(v)) {
		return
	}
	members := v.RunningMembers(nil)
	for _, name := range v.NodesWithout(members) {
		switch n := v.Node(name); {
		case !view.IsAmong(chosen, name) && v.StateOf(n).IsInPartition():
			cause := problem.OfNode(name, n.Err)
			ps.AddNote(problem.Harmless("the verdict does not count on the vote of a member that cannot be read"),
				cause.Code, name, cause.Remedy, "this member cannot be checked during the operation: %s", cause.Message)
		case !view.IsAmong(chosen, name):
			ps.AddNote(problem.Harmless("the verdict refuses a turn that would cost quorum"), problem.CodeOffline, name, advice.HowToBringBack(v, name),
				"the node is not an active member, so the cluster can tolerate fewer failures during this operation")
		case !n.IsRead():
			*ps = append(*ps, problem.OfNode(name, n.Err))
		default:
			ps.Add(problem.CodeInactive, name, howToStartOrSkip(name), "corosync is not running")
		}
	}
	status := howto.Tool("status")
	switch {
	case !v.IsQuorate():
		ps.Add(problem.CodeNotQuorate, "", howto.Step("Check the cluster status for details", status), "%s", v.DescribeLackOfQuorum())
	case len(members) == 1:
		ps.Add(problem.CodeQuorum, members[0].Name, howto.Step("Update or reboot the node manually"),
			"this node is the only member, so the cluster would stop without it")
	}
	connected := v.ConnectedLinks(members)
	for _, link := range view.MonitoredLinks(v.EffectiveConfig()) {
		if !slices.Contains(connected, link) {
			ps.Add(problem.CodeLinkDown, "", howto.Step("Find out where the link is down, and repair it first", status),
				"link %d is down between some members", link)
		}
	}
	if v.HasDevice() && !v.HasDeviceVotes() {
		ps.Add(problem.CodeDeviceSilent, "", howto.Step("Check the quorum device", howto.Tool("qdevice", "status")),
			"the quorum device is not voting on some members")
	}
}

func howToStartOrSkip(name string) howto.Remedy {
	return howto.Join(
		howto.Step("Start the cluster services on the node", howto.Tool("start", name)),
		howto.Or("Alternatively, specify only the other nodes"),
	)
}

// checkPacemakerRuns refuses to update a node whose Pacemaker is stopped while others run theirs. Nothing would keep
// its packages from starting a resource, or notice that afterwards.
func checkPacemakerRuns(ps *problem.Problems, v *view.View, chosen []*view.Node) {
	if !slices.ContainsFunc(v.ReachedFacts(), pacemaker.Runs) {
		return
	}
	for _, name := range pacemaker.NodesToStart(v, view.NamesOf(chosen)) {
		ps.Add(problem.CodeInactive, name, howToStartOrSkip(name),
			"Pacemaker is not running, so a package update could start a resource that is already running on another node")
	}
}

// vitalPackages are those that an upgrade must not remove. check_updates in script/updates.sh has them too.
var vitalPackages = []string{"corosync", "corosync-qdevice", "pacemaker", "proxmox-ve", "pve-cluster", "pve-ha-manager"}

// checkUpdates refuses updates that are not known, or after which the node could not join the cluster again.
func checkUpdates(ps *problem.Problems, v *view.View, n *view.Node, s Survey) {
	switch {
	case strings.Contains(n.Facts.OS, "Tumbleweed"):
		ps.Add(problem.CodeNewRelease, n.Name,
			howto.Step("Update the node manually, then reboot it", howto.Tool("reboot", n.Name)),
			"openSUSE Tumbleweed requires zypper dist-upgrade, which clusterctl does not run")
		return
	case s.HasNoList:
		ps.Add(problem.CodePackages, n.Name, howto.Step("Check the node's package sources and network connection, then try again"), "%s",
			strings.TrimSuffix("cannot check for updates, because none of the package lists could be refreshed:\n"+s.RefreshFault, ":\n"))
		return
	case s.UpdatesErr != nil:
		ps.Add(problem.CodePackages, n.Name, howto.Step("Fix the package manager on the node first"), "%v", s.UpdatesErr)
	}
	if s.RefreshFault != "" {
		ps.AddUndone(problem.CodePackages, n.Name, howto.Step("Check the node's package sources"),
			"some package lists could not be refreshed, so updates may be missing:\n%s", s.RefreshFault)
	}
	checkReleases(ps, n.Name, s)
	for _, p := range s.Updates {
		name, _, _ := strings.Cut(p.Name, ":") // apt may add the architecture
		switch {
		case p.To == "" && slices.Contains(vitalPackages, name):
			ps.Add(problem.CodePackages, n.Name, howto.Step("Check the node's package sources"), "the upgrade would remove %s", name)
		case name == "corosync":
			checkCorosync(ps, v, n, p.To)
		}
	}
	warnOfWithheld(ps, n.Name, s.Withheld)
}

func checkCorosync(ps *problem.Problems, v *view.View, n *view.Node, version string) {
	major, minor := numbersOf(version)
	refused, remedy := advice.RefusedByNextCorosync(v, v.EffectiveConfig())
	switch installed := n.Facts.Corosync; {
	case major != installed.Major:
		ps.Add(problem.CodeVersion, n.Name, howToChangeMajor(major),
			"the upgrade would change corosync from %s to %s, but nodes with different major versions cannot form a cluster",
			installed, version)
	case refused != "" && installed.Minor <= 1 && minor > 1:
		ps.Add(problem.CodeVersion, n.Name, howto.Join(remedy, howto.Or("Alternatively, hold back the corosync package")),
			"the upgrade would install corosync %s, which does not support %s, so the node could not rejoin the cluster",
			version, refused)
	}
}

func warnOfWithheld(ps *problem.Problems, name string, withheld []Withheld) {
	packages := func(reason string) string {
		matching := lists.Filter(withheld, func(w Withheld) bool { return w.Reason == reason })
		return strings.Join(lists.Map(matching, func(w Withheld) string { return w.Name }), ", ")
	}

	if names := packages(held); names != "" {
		ps.AddNote(problem.Harmless("the admin has asked to keep these versions"), problem.CodePackages, name,
			howto.If("To update them, release the hold first"), "held packages will not be updated: %s", names)
	}
	if names := packages(phased); names != "" {
		ps.AddNote(problem.Harmless("the distribution does not offer these updates to the node yet"), problem.CodePackages, name,
			howto.Say("Run the upgrade again in a few days."),
			"phased updates will not be installed yet, so package versions may differ between nodes: %s", names)
	}
	if names := packages(keptBack); names != "" {
		ps.AddUndone(problem.CodePackages, name, howto.Say("Check what these updates require, and install them manually."),
			"some updates are kept back because of their dependencies or a vendor change: %s", names)
	}
}

func howToChangeMajor(major int) howto.Remedy {
	check := howto.Step("First read the release notes for changes to corosync.conf")
	if major == 3 {
		check = howto.Step("First check what must change in corosync.conf", howto.Tool("conf", "check", "--for", "3.1"))
	}
	return howto.Join(howto.Step("Hold back the corosync package, or schedule downtime and upgrade as follows"), check,
		howto.Step("Then stop the cluster", howto.Tool("stop", "--all")),
		howto.Step("Upgrade the packages and update corosync.conf on every node"),
		howto.If("Finally, start the cluster", howto.Tool("start", "--all")))
}

// product is something whose new release needs the steps of its vendor.
type product struct {
	name        string
	steps       string
	countsMinor bool // the second number of the version changes only with a release, too
}

// releasePackages are the packages whose version shows the release of a product. release_of in script/updates.sh has them too.
var releasePackages = map[string]product{
	"base-files":            {name: "Debian", steps: `To upgrade, follow "Upgrades from Debian OLD" in the release notes.`},
	"proxmox-ve":            {name: "Proxmox VE", steps: `Run pveOLDtoNEW --full, then follow "Upgrade from OLD to NEW" in the wiki.`},
	"ceph-base":             {name: "Ceph", steps: "Follow the Ceph release notes: restart all monitors first, then managers, then OSDs."},
	"redhat-release":        {name: "RHEL", steps: "To upgrade, run leapp preupgrade and then leapp upgrade."},
	"almalinux-release":     {name: "AlmaLinux", steps: "To upgrade, use ELevate (leapp)."},
	"oraclelinux-release":   {name: "Oracle Linux", steps: "To upgrade, run leapp preupgrade and then leapp upgrade."},
	"rocky-release":         {name: "Rocky Linux", steps: "Upgrading to a new release requires a fresh installation."},
	"centos-stream-release": {name: "CentOS Stream", steps: "Upgrading to a new release requires a fresh installation."},
	"fedora-release-common": {name: "Fedora", steps: "To upgrade, use dnf system-upgrade."},
	"sles-release":          {name: "SLES", steps: "To upgrade, use zypper migration.", countsMinor: true},
	"SLES_SAP-release":      {name: "SLES", steps: "To upgrade, use zypper migration.", countsMinor: true},
	"openSUSE-release":      {name: "openSUSE", steps: "To upgrade, use zypper dist-upgrade.", countsMinor: true},
	"Leap-release":          {name: "openSUSE", steps: "To upgrade, use zypper dist-upgrade.", countsMinor: true},
}

// ubuntu has base-files too, with "ubuntu" in the version.
var ubuntu = product{name: "Ubuntu", steps: "To upgrade, use do-release-upgrade.", countsMinor: true}

// checkReleases refuses package sources that have a new release. That holds even if apt keeps the package back that
// shows a new distribution, since it would install the rest.
func checkReleases(ps *problem.Problems, name string, s Survey) {
	for _, p := range s.Updates {
		checkRelease(ps, name, p)
	}
	for _, w := range s.Withheld {
		if w.Name == "base-files" || w.Name == "proxmox-ve" {
			checkRelease(ps, name, Package{Name: w.Name, From: w.From, To: w.To})
		}
	}
}

func checkRelease(ps *problem.Problems, name string, p Package) {
	of, showsRelease := releasePackages[p.Name]
	if !showsRelease || p.From == "" || p.To == "" {
		return
	}
	if p.Name == "base-files" && strings.Contains(p.To, "ubuntu") {
		of = ubuntu
	}
	oldMajor, oldMinor := numbersOf(p.From)
	newMajor, newMinor := numbersOf(p.To)
	if oldMajor == newMajor && (oldMinor == newMinor || !of.countsMinor) {
		return
	}
	steps := strings.NewReplacer("OLD", fmt.Sprint(oldMajor), "NEW", fmt.Sprint(newMajor)).Replace(of.steps)
	ps.Add(problem.CodeNewRelease, name,
		howto.Join(howto.Step("Switch the package sources back to the installed release, or upgrade the node manually"), howto.Say(steps)),
		"the package sources point to a new release of %s (%s %s is available, %s is installed)", of.name, p.Name, p.To, p.From)
}

package machine

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// Limits that create and add check.
const (
	maxSkew = 5 * time.Second
	MinFree = 4 * 1024 // KiB: room for the configuration, its copies and the journal
)

// RefuseOtherName reports that the machine's own name is not that of the node.
func RefuseOtherName(ps *problem.Problems, f *node.Facts, name string) {
	ps.Add(problem.CodeHostname, name, howto.Say(fmt.Sprintf("Use the node name %s, or check that %s points to the right machine.", f.Hostname, name)),
		"the node name does not match the machine's host name %s", f.Hostname)
}

// CheckMachine checks that a machine can be a cluster node at all.
func CheckMachine(ps *problem.Problems, f *node.Facts, name string) {
	CheckLogin(ps, f, name)
	if f.UID == 0 {
		*ps = append(*ps, f.Unread(node.PartPmxcfs, node.PartAddresses, node.PartNames)...)
	}
	CheckCorosync(ps, f, name)
	if f.IsUnmanaged {
		*ps = append(*ps, Unmanaged(&view.Node{Name: name, Facts: f, Reach: node.PlanNode{Addresses: []string{name}}}))
	}
	CheckRoom(ps, f, name, MinFree)
}

// CheckLogin refuses a login that cannot change the machine, and a machine without systemd.
func CheckLogin(ps *problem.Problems, f *node.Facts, name string) {
	*ps = append(*ps, f.Unread(node.PartConf, node.PartKey, node.PartJournal)...)
	if !f.Systemd {
		ps.Add(problem.CodeNoSystemd, name, howto.Step("Use a machine that was booted with systemd"), "the machine is not running systemd")
	}
}

// CheckRoom refuses a machine with less than least KiB left on its disk.
func CheckRoom(ps *problem.Problems, f *node.Facts, name string, least int64) {
	for _, path := range slices.Sorted(maps.Keys(f.FreeKB)) {
		if free := f.FreeKB[path]; free < least {
			ps.Add(problem.CodeDiskFull, name, howto.Say(fmt.Sprintf("Make at least %d MiB available in %s.", least/1024, path)),
				"not enough disk space in %s (%d KiB free)", path, free)
		}
	}
}

// CheckCorosync refuses a node without corosync, or with a release that
// clusterctl does not support.
func CheckCorosync(ps *problem.Problems, f *node.Facts, name string) {
	switch v := f.Corosync; {
	case !f.Knows(node.PartVersion):
		*ps = append(*ps, f.Unread(node.PartVersion)...)
	case v.Major == 0:
		remedy := howto.Join(howto.Step("Install corosync on the node", howto.Shell(InstallHint(f.OS, "corosync"))),
			howto.Or("Alternatively, use --prepare with create, add or join to install it automatically"))
		ps.Add(problem.CodeNotInstalled, name, remedy, "corosync is not installed")
	case !v.IsSupported():
		ps.Add(problem.CodeVersion, name, howto.Step("Install corosync 3 or 2.4"), "corosync %s is not supported", v)
	}
}

// CheckBuild refuses nodes whose corosync was built without the transport. It
// also refuses a cluster without encryption if corosync was built to require it
// (configure.ac of corosync's main branch).
func CheckBuild(ps *problem.Problems, facts []*node.Facts, transport string, encrypted bool) {
	for _, f := range facts {
		switch {
		case transport != "knet" && slices.Contains(f.Features, "without_udpu"):
			ps.Add(problem.CodeVersion, f.Node, howto.Step("Use the knet transport"),
				"corosync was built without support for the %s transport", transport)
		case !encrypted && slices.Contains(f.Features, "enforce_encryption"):
			ps.Add(problem.CodeVersion, f.Node, howto.Step("Keep encryption enabled"), "this build of corosync requires encryption")
		}
	}
}

// InstallHint returns the command that installs a package on the distribution with the name os, or "" if that is not known.
func InstallHint(os, pkg string) string {
	if manager := node.PackageManagerOf(os); manager != "" {
		return manager + " install " + pkg
	}
	return ""
}

// ReinstallCommand returns the command that restores the files of packages, or "" if the distribution is not known.
func ReinstallCommand(os string, packages ...string) string {
	verb := "reinstall"
	switch node.PackageManagerOf(os) {
	case "":
		return ""
	case op.Apt:
		verb = "install --reinstall"
	case op.Zypper:
		verb = "install --force"
	}
	return node.PackageManagerOf(os) + " " + verb + " " + ssh.Quote(packages...)
}

// LiveWith returns the number of other nodes in the node's present membership.
func LiveWith(f *node.Facts) int {
	if f.Runtime == nil {
		return 0
	}
	return max(0, len(f.Runtime.Quorum.Members)-1)
}

// CheckSideBySide compares the nodes with each other: which machines they are,
// versions of corosync and clocks.
func CheckSideBySide(ps *problem.Problems, facts []*node.Facts) {
	var versions []node.Version
	for i, f := range facts {
		if j := slices.IndexFunc(facts[:i], func(other *node.Facts) bool { return view.IsSameMachine(f, other) }); j >= 0 {
			ps.Add(problem.CodeSameMachine, f.Node, howto.Say("Specify each machine only once, or check that "+f.Node+" points to the right machine."),
				"this is the same machine as %s", facts[j].Node)
		}
		if f.Corosync.Major > 0 && !slices.Contains(versions, f.Corosync) {
			versions = append(versions, f.Corosync)
		}
	}
	slices.SortFunc(versions, node.Version.Compare)
	if n := len(versions); n > 1 {
		who := func(v node.Version) string {
			var names []string
			for _, f := range facts {
				if f.Corosync == v {
					names = append(names, f.Node)
				}
			}
			return v.String() + " on " + problem.AndList(names)
		}
		texts := make([]string, n)
		for i, v := range versions {
			texts[i] = who(v)
		}
		if versions[0].Major != versions[n-1].Major {
			ps.Add(problem.CodeVersionMix, "", howto.Step("Install the same major version of corosync on all nodes"),
				"incompatible corosync versions: %s", problem.AndList(texts))
		} else {
			ps.AddNote(problem.Harmless("releases of one major version work together, as in every rolling upgrade"),
				problem.CodeVersionMix, "", howto.Step("Install the same version of corosync on all nodes"),
				"corosync versions differ: %s", problem.AndList(texts))
		}
	}
	CheckClocks(ps, facts)
}

// CheckClocks refuses clocks that differ by more than maxSkew plus the error of
// the measurement.
func CheckClocks(ps *problem.Problems, facts []*node.Facts) {
	if len(facts) < 2 {
		return
	}
	first, last := facts[0], facts[0]
	for _, f := range facts {
		if f.Skew < first.Skew {
			first = f
		}
		if f.Skew > last.Skew {
			last = f
		}
	}
	if d := last.Skew - first.Skew; d > maxSkew+last.SkewErr+first.SkewErr {
		ps.Add(problem.CodeClock, last.Node,
			howto.Step("Enable NTP on both nodes", howto.OnEach([]string{first.Node, last.Node}, "timedatectl set-ntp true")...),
			"the system clock is %s ahead of the clock on %s", d.Round(time.Second), first.Node)
	}
}

package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
)

// Limits that create and add check.
const (
	maxSkew = 5 * time.Second
	minFree = 4 * 1024 // KiB: room for the configuration, its copies and the journal
)

// checkNewNode checks that a machine can become a node of a cluster, and that
// it is the machine that name means.
func checkNewNode(ps *Problems, f *Facts, name string) {
	if !node.IsHostname(f.Hostname, name) {
		refuseOtherName(ps, f, name)
	}
	checkMachine(ps, f, name)
	checkDefaultStop(ps, f, name)
	checkIdle(ps, f, name)
}

// refuseOtherName reports that the machine's own name is not that of the node.
func refuseOtherName(ps *Problems, f *Facts, name string) {
	ps.Add(CodeHostname, name, fmt.Sprintf("name it %s, or check where %s leads", f.Hostname, name),
		"the machine's own name is %s", f.Hostname)
}

// checkMachine checks that a machine can be a cluster node at all.
func checkMachine(ps *Problems, f *Facts, name string) {
	checkLogin(ps, f, name)
	checkCorosync(ps, f, name)
	checkRoom(ps, f, name, minFree)
}

// checkLogin refuses a login that cannot change the machine, and a machine without systemd.
func checkLogin(ps *Problems, f *Facts, name string) {
	if f.UID != 0 {
		ps.Add(CodeNotRoot, name, "log in as root (-l root), or give --sudo", "the login is not root")
	}
	if !f.Systemd {
		ps.Add(CodeNoSystemd, name, "use a machine that is run by systemd", "the machine is not run by systemd")
	}
}

// checkRoom refuses a machine with less than least KiB left on its disk.
func checkRoom(ps *Problems, f *Facts, name string, least int64) {
	for _, path := range slices.Sorted(maps.Keys(f.FreeKB)) {
		if free := f.FreeKB[path]; free < least {
			ps.Add(CodeDiskFull, name, "make room", "%s has only %d KiB left", path, free)
		}
	}
}

// checkCorosync refuses a node without corosync, or with a release that
// clusterctl does not support.
func checkCorosync(ps *Problems, f *Facts, name string) {
	switch v := f.Corosync; {
	case v.Major == 0:
		ps.Add(CodeNotInstalled, name, "install it: "+installHint(f.OS, "corosync")+"; create, add and join do that with --prepare", "corosync is not installed there")
	case !v.IsSupported():
		ps.Add(CodeVersion, name, "use corosync 3, or 2.4", "corosync %s is not known", v)
	}
}

// checkBuild refuses nodes whose corosync was built without the transport. It
// also refuses a cluster without encryption if corosync was built to require it
// (configure.ac of corosync's main branch).
func checkBuild(ps *Problems, facts []*Facts, transport string, encrypted bool) {
	for _, f := range facts {
		switch {
		case transport != "knet" && slices.Contains(f.Features, "without_udpu"):
			ps.Add(CodeVersion, f.Node, "use knet", "its corosync was built without the transport %s", transport)
		case !encrypted && slices.Contains(f.Features, "enforce_encryption"):
			ps.Add(CodeVersion, f.Node, "leave encryption on", "its corosync was built to refuse traffic that is not encrypted")
		}
	}
}

// checkIdle checks that no operation is under way on the node, and that none
// was interrupted there.
func checkIdle(ps *Problems, f *Facts, name string) {
	if f.Holder != nil {
		ps.Add(CodeHeld, name, "wait until that has ended", "held by %s", f.Holder)
		return
	}
	for _, e := range f.Ops {
		if e.Touched() && e.Ended() == "" {
			ps.Add(CodeUnfinished, name, operation.HowToEndOperation(name, e.ID),
				"operation %s was interrupted and is neither finished nor undone", e.ID)
		}
	}
}

func installHint(os, pkg string) string {
	switch {
	case strings.Contains(os, "Debian"), strings.Contains(os, "Ubuntu"):
		return "apt-get install " + pkg
	case strings.Contains(os, "SUSE"), strings.Contains(os, "SLES"):
		return "zypper install " + pkg
	case strings.Contains(os, "Red Hat"), strings.Contains(os, "CentOS"), strings.Contains(os, "Rocky"), strings.Contains(os, "Alma"), strings.Contains(os, "Fedora"):
		return "dnf install " + pkg
	}
	return "package " + pkg
}

// liveWith returns the number of other nodes in the node's present membership.
func liveWith(f *Facts) int {
	if f.Runtime == nil {
		return 0
	}
	return max(0, len(f.Runtime.Quorum.Members)-1)
}

// isSameMachine reports whether two readings are of one machine. The machine id alone proves
// nothing: clones of one image share it.
func isSameMachine(a, b *Facts) bool {
	if a == b {
		return true
	}
	isAlike := a.Machine != "" && a.Machine == b.Machine && a.Hostname == b.Hostname
	return isAlike && slices.Equal(slices.Sorted(slices.Values(usableTexts(a))), slices.Sorted(slices.Values(usableTexts(b))))
}

// checkSideBySide compares the nodes with each other: which machines they are,
// versions of corosync and clocks.
func checkSideBySide(ps *Problems, facts []*Facts) {
	var versions []Version
	for i, f := range facts {
		if j := slices.IndexFunc(facts[:i], func(other *Facts) bool { return isSameMachine(f, other) }); j >= 0 {
			ps.Add(CodeSameMachine, f.Node, "name each machine once, or check where "+f.Node+" leads", "it is the same machine as %s", facts[j].Node)
		}
		if f.Corosync.Major > 0 && !slices.Contains(versions, f.Corosync) {
			versions = append(versions, f.Corosync)
		}
	}
	slices.SortFunc(versions, Version.Compare)
	if n := len(versions); n > 1 {
		who := func(v Version) string {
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
			ps.Add(CodeVersionMix, "", "install the same major version everywhere", "corosync versions cannot work together: %s", problem.AndList(texts))
		} else {
			ps.Warn(CodeVersionMix, "", "install the same version everywhere", "corosync versions differ: %s", problem.AndList(texts))
		}
	}
	checkClocks(ps, facts)
}

// checkClocks refuses clocks that differ by more than maxSkew plus the error of
// the measurement.
func checkClocks(ps *Problems, facts []*Facts) {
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
		ps.Add(CodeClock, last.Node, "set both clocks by NTP (timedatectl set-ntp true)",
			"its clock is %s ahead of that of %s", d.Round(time.Second), first.Node)
	}
}

package upgrade

import (
	"fmt"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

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
	ps.AddWith(problem.CodeNewRelease, name,
		howto.Join(howto.Step("Switch the package sources back to the installed release, or upgrade the node manually"), howto.Say(steps)),
		"the package sources point to a new release of %s (%s %s is available, %s is installed)", of.name, p.Name, p.To, p.From)
}

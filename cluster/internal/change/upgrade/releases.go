package upgrade

import (
	"fmt"
	"strings"

	"clusterctl/cluster/problem"
)

// product is something whose new release needs the steps of its vendor.
type product struct {
	name        string
	steps       string
	countsMinor bool // the second number of the version changes only with a release, too
}

// releasePackages are the packages whose version shows the release of a product. release_of in script/updates.sh has them too.
var releasePackages = map[string]product{
	"base-files":            {name: "Debian", steps: `the chapter "Upgrades from Debian OLD" of its release notes`},
	"proxmox-ve":            {name: "Proxmox VE", steps: `pveOLDtoNEW --full, and then the page "Upgrade from OLD to NEW" of its wiki`},
	"ceph-base":             {name: "Ceph", steps: "its release notes: all monitors restart first, then the managers, then the OSDs"},
	"redhat-release":        {name: "RHEL", steps: "leapp preupgrade, and then leapp upgrade"},
	"almalinux-release":     {name: "AlmaLinux", steps: "ELevate (leapp)"},
	"oraclelinux-release":   {name: "Oracle Linux", steps: "leapp preupgrade, and then leapp upgrade"},
	"rocky-release":         {name: "Rocky Linux", steps: "a new installation"},
	"centos-stream-release": {name: "CentOS Stream", steps: "a new installation"},
	"fedora-release-common": {name: "Fedora", steps: "dnf system-upgrade"},
	"sles-release":          {name: "SLES", steps: "zypper migration", countsMinor: true},
	"SLES_SAP-release":      {name: "SLES", steps: "zypper migration", countsMinor: true},
	"openSUSE-release":      {name: "openSUSE", steps: "zypper dist-upgrade", countsMinor: true},
	"Leap-release":          {name: "openSUSE", steps: "zypper dist-upgrade", countsMinor: true},
}

// ubuntu has base-files too, with "ubuntu" in the version.
var ubuntu = product{name: "Ubuntu", steps: "do-release-upgrade", countsMinor: true}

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
	ps.Add(problem.CodeNewRelease, name, "set the package sources back, or upgrade by hand with the vendor's steps: "+steps,
		"its package sources have a new release of %s (%s %s, installed is %s)", of.name, p.Name, p.To, p.From)
}

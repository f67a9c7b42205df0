package node

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
)

// Distribution is what clusterctl knows of a Linux distribution. The packages of corosync,
// of its quorum device and of the arbiter have the same names in all of them.
type Distribution struct {
	Name     string
	ID       string  // of os-release(5)
	Release  string  // the part of VERSION_ID that matters; "": all releases
	Corosync Version // what it has; only a forecast, as long as corosync is not installed

	*packaging
	repository string // what has to be enabled before corosync can be installed; "": nothing
	enable     string // the command for that
}

// packaging is what distributions of one family have in common.
type packaging struct {
	names       []string // one of them is in the PRETTY_NAME of os-release(5)
	program     string   // the package manager; script/prepare.sh has its options
	synchronize string   // sets the clock by NTP
	filterFile  string   // what nftables.service loads; "": there is no such unit
	startsUnits bool     // a package starts its services, with their default configuration
}

var (
	debian = packaging{
		names:       []string{"Debian", "Ubuntu"},
		program:     op.Apt,
		synchronize: "apt-get install chrony",
		filterFile:  op.DebianNftFile,
		startsUnits: true,
	}
	redhat = packaging{
		names:       []string{"Red Hat", "CentOS", "Rocky", "Alma", "Fedora"},
		program:     op.DNF,
		synchronize: "dnf install chrony && systemctl enable --now chronyd",
		filterFile:  op.RedHatNftFile,
	}
	suse = packaging{
		names:       []string{"SUSE", "SLES"},
		program:     op.Zypper,
		synchronize: "zypper install chrony && systemctl enable --now chronyd",
	}
)

// What has corosync, and how it is enabled: see vars and tasks/enable-repositories in
// https://github.com/linux-system-roles/ha_cluster, and SUSEConnect(8).
const (
	haRepository = "highavailability" // a part of its ID
	haExtension  = "High Availability extension"
	enableRHEL   = "subscription-manager repos --enable rhel-RELEASE-for-$(uname -m)-highavailability-rpms"
	enableClone  = "dnf config-manager --set-enabled highavailability"
	enableSUSE   = "SUSEConnect -p sle-ha/VERSION/$(uname -m) -r CODE"
	anyRelease   = ""
	nothing      = ""
)

// distributions lists the distributions that machines are prepared on.
func distributions() []Distribution {
	return []Distribution{
		{"Debian 12", "debian", "12", Version{3, 1, 7}, &debian, nothing, nothing},
		{"Debian 13", "debian", "13", Version{3, 1, 9}, &debian, nothing, nothing},
		{"Ubuntu 22.04", "ubuntu", "22", Version{3, 1, 6}, &debian, nothing, nothing},
		{"Ubuntu 24.04", "ubuntu", "24", Version{3, 1, 7}, &debian, nothing, nothing},
		{"Red Hat Enterprise Linux 9", "rhel", "9", Version{3, 1, 9}, &redhat, haRepository, enableRHEL},
		{"Red Hat Enterprise Linux 10", "rhel", "10", Version{3, 1, 9}, &redhat, haRepository, enableRHEL},
		{"AlmaLinux 9 and 10", "almalinux", anyRelease, Version{3, 1, 9}, &redhat, haRepository, enableClone},
		{"Rocky Linux 9 and 10", "rocky", anyRelease, Version{3, 1, 9}, &redhat, haRepository, enableClone},
		{"CentOS Stream 9 and 10", "centos", anyRelease, Version{3, 1, 9}, &redhat, haRepository, enableClone},
		{"Fedora", "fedora", anyRelease, Version{3, 1, 9}, &redhat, nothing, nothing},
		{"SUSE Linux Enterprise Server 15", "sles", "15", Version{2, 4, 6}, &suse, haExtension, enableSUSE},
		{"SUSE Linux Enterprise Server 16", "sles", "16", Version{3, 1, 9}, &suse, haExtension, enableSUSE},
		{"SUSE Linux Enterprise Server for SAP 15", "sles_sap", "15", Version{2, 4, 6}, &suse, nothing, nothing}, // has the extension
		{"openSUSE Leap 15", "opensuse-leap", "15", Version{2, 4, 6}, &suse, nothing, nothing},
		{"openSUSE Leap 16", "opensuse-leap", "16", Version{3, 1, 9}, &suse, nothing, nothing},
		{"openSUSE Tumbleweed", "opensuse-tumbleweed", anyRelease, Version{3, 1, 9}, &suse, nothing, nothing},
	}
}

// findDistribution returns the distribution that an os-release describes, or nil. A release
// that is not listed counts as the newest one. A distribution that is not listed counts as
// the one that it is made of.
func findDistribution(release map[string]string) *Distribution {
	version, _, _ := strings.Cut(release["VERSION_ID"], ".")
	all := distributions()
	slices.Reverse(all)
	// Oracle Linux and Amazon Linux call themselves like Fedora, and have none of its repositories.
	like := slices.DeleteFunc(strings.Fields(release["ID_LIKE"]), func(id string) bool { return id == "fedora" })
	for _, id := range append([]string{release["ID"]}, like...) {
		var found *Distribution
		for i, d := range all {
			if d.ID == id && (found == nil || d.Release == version) {
				found = &all[i]
			}
		}
		if found != nil {
			found.enable = strings.NewReplacer("RELEASE", version, "VERSION", cmp.Or(release["VERSION_ID"], version)).Replace(found.enable)
			return found
		}
	}
	return nil
}

// PackageManagerOf returns the package manager of a distribution, such as "apt-get", or "" if
// it is not known. os is the name of the distribution, as in Facts.OS.
func PackageManagerOf(os string) string {
	for _, d := range distributions() {
		if slices.ContainsFunc(d.names, func(name string) bool { return strings.Contains(os, name) }) {
			return d.program
		}
	}
	return ""
}

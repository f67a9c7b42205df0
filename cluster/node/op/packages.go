package op

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/howto"
)

// The kinds of Op for packages.
const (
	KindDownloadPackages Kind = "download"
	KindInstallPackages  Kind = "install"
	KindRelabelFiles     Kind = "relabel"
	KindDownloadUpdates  Kind = "fetch"
	KindInstallUpdates   Kind = "update"
	KindAwaitUpdates     Kind = "updated"
)

var packageKinds = table{
	KindDownloadPackages: {
		file: "prepare.sh", limit: packageLimit, checkName: checkPackages, isIrreversible: true,
		flags: PreparesMachine | RunsPackageManager,
	},
	KindInstallPackages: {
		file: "prepare.sh", limit: packageLimit, checkName: checkPackages, isIrreversible: true,
		flags: PreparesMachine | RunsPackageManager,
	},
	KindRelabelFiles:    {file: "prepare.sh", isIrreversible: true, flags: PreparesMachine},
	KindDownloadUpdates: {file: "upgrade.sh", limit: 3 * packageLimit, flags: RunsPackageManager},
	KindInstallUpdates: {
		file: "upgrade.sh", flags: InstallsUpdates, pendingLimit: updateLimit, committed: "updated packages remain installed",
		remedy: howto.Step("Fix the error on the node, which is currently out of service. Resuming the operation will run the package manager again"),
	},
	KindAwaitUpdates: {file: "upgrade.sh", limit: 3 * packageLimit},
}

// The package managers that prepare.sh knows.
const (
	Apt    = "apt-get"
	DNF    = "dnf"
	Zypper = "zypper"
)

// DownloadPackages downloads packages of the cluster.
func DownloadPackages(manager string, packages []string) Op {
	return Op{Kind: KindDownloadPackages, Name: manager + " " + join(packages)}
}

// InstallPackages installs packages of the cluster.
func InstallPackages(manager string, packages []string) Op {
	return Op{Kind: KindInstallPackages, Name: manager + " " + join(packages)}
}

// RelabelFiles restores the SELinux context of corosync's files.
func RelabelFiles() Op { return Op{Kind: KindRelabelFiles} }

// DownloadUpdates downloads all updates.
func DownloadUpdates() Op { return Op{Kind: KindDownloadUpdates} }

// Update has the options of InstallUpdates.
type Update struct {
	HoldsServices       bool // packages may start neither the cluster's units nor Pacemaker's resources
	RefusesNextCorosync bool // a corosync after 3.1 is refused
}

// InstallUpdates installs all updates, in a systemd unit.
func InstallUpdates(u Update) Op {
	o := Op{Kind: KindInstallUpdates, N: oneIf(u.RefusesNextCorosync)}
	if u.HoldsServices {
		o.Name = "alone"
	}
	return o
}

// UpdateOf returns the argument of InstallUpdates.
func UpdateOf(o Op) Update {
	return Update{HoldsServices: o.Name == "alone", RefusesNextCorosync: o.N == 1}
}

// AwaitUpdates waits until the unit of InstallUpdates has ended, and stops the resources that it has started.
func AwaitUpdates() Op { return Op{Kind: KindAwaitUpdates} }

var corosyncPackage = regexp.MustCompile(`^(corosync(-qdevice|-qnetd)?|sbd|libknet1-(crypto|compress)-[a-z0-9]+-plugin)$`)

var pacemakerPackage = regexp.MustCompile(
	`^(pacemaker(-cli|-cli-utils|-resource-agents)?|pcs|crmsh|fence-virt|(resource|fence)-agents(-[a-z0-9]+)*)$`)

// IsPacemakerPackage reports whether a package has Pacemaker, its command line tools, or resource
// agents or fence agents.
func IsPacemakerPackage(name string) bool { return pacemakerPackage.MatchString(name) }

// checkPackages refuses anything but "MANAGER PACKAGE..." with the cluster's packages.
func checkPackages(name string) error {
	words := strings.Split(name, " ")
	if len(words) < 2 || !slices.Contains([]string{Apt, DNF, Zypper}, words[0]) {
		return fmt.Errorf("expected a package manager and a list of packages, got %q", name)
	}
	for _, pkg := range words[1:] {
		if !corosyncPackage.MatchString(pkg) && !IsPacemakerPackage(pkg) {
			return fmt.Errorf("package %q is not managed by clusterctl", pkg)
		}
	}
	return nil
}

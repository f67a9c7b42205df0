package events

import (
	"slices"

	"clusterctl/internal/howto"
)

// The faults that pmxcfs states in its log.
const (
	kindPmxcfsDiskFull   Kind = "pmxcfs-disk-full"
	kindPmxcfsDiskError  Kind = "pmxcfs-disk-error"
	kindPmxcfsReadOnly   Kind = "pmxcfs-read-only"
	kindPmxcfsCorrupt    Kind = "pmxcfs-corrupt"
	kindPmxcfsLocked     Kind = "pmxcfs-locked"
	kindPmxcfsExhausted  Kind = "pmxcfs-exhausted"
	kindPmxcfsNoDatabase Kind = "pmxcfs-no-database"
	kindPmxcfsNoMount    Kind = "pmxcfs-no-mount"
	kindPmxcfsNoAddress  Kind = "pmxcfs-no-address"
	kindPmxcfsOutdated   Kind = "pmxcfs-outdated"
	kindPmxcfsConfig     Kind = "pmxcfs-config"
	kindPmxcfsVMID       Kind = "pmxcfs-duplicate-vmid"
)

// pmxcfsFault is a cause that a critical message of pmxcfs states.
type pmxcfsFault struct {
	kind   Kind
	cause  Cause
	texts  []string // from pve-cluster's src/pmxcfs, and the errors of SQLite and libc that it quotes
	what   string
	advice howto.Remedy
}

var adviceRestartPmxcfs = howto.Step("Then restart pmxcfs on {nodes}", howto.Shell("systemctl restart pve-cluster"))

// pmxcfsFaults has causes before their consequences, since a fault becomes evidence for an earlier one of the same time.
var pmxcfsFaults = []pmxcfsFault{
	{kindPmxcfsDiskFull, Crashed, []string{"database or disk is full", "No space left on device", "Disk quota exceeded"},
		"pmxcfs on {nodes} failed to write{when} because the disk was full",
		howto.Join(howto.Step("Check the disk and inode usage on {nodes}, and free up space", howto.Shell("df -h /var/lib/pve-cluster"),
			howto.Shell("df -i")),
			adviceRestartPmxcfs)},
	{kindPmxcfsDiskError, Crashed, []string{"disk I/O error", "Input/output error"},
		"pmxcfs on {nodes} reported a disk I/O error{when}",
		howto.Join(howto.Step("On {nodes}, use dmesg, smartctl and df to check the disk that holds /var/lib/pve-cluster"), adviceRestartPmxcfs)},
	{kindPmxcfsReadOnly, Crashed, []string{"readonly database", "Read-only file system"},
		"pmxcfs on {nodes} failed to write{when} because its database or file system was read-only",
		howto.Join(howto.Step("Look for disk errors on {nodes}", howto.Shell("dmesg")),
			howto.Step("Make /var/lib/pve-cluster writable again"), adviceRestartPmxcfs)},
	{kindPmxcfsCorrupt, Crashed, []string{"disk image is malformed", "is not a database", "found entry with duplicate name",
		"missing directory inode", "parent is not a directory", "inode has no name", "inode has unknown type"},
		"pmxcfs on {nodes} reported a corrupt database{when}",
		howto.Join(howto.Step("On {nodes}, stop pve-cluster and make a copy of /var/lib/pve-cluster"),
			howto.Step("Then restore config.db from a healthy node or a backup"))},
	{kindPmxcfsLocked, Crashed, []string{" pmxcfs lock: ", "database is locked"},
		"The pmxcfs database on {nodes} was locked by another process{when}",
		howto.Join(howto.Step("Stop the process that holds the lock on {nodes}, such as a manually started pmxcfs -l"), adviceRestartPmxcfs)},
	{kindPmxcfsExhausted, Crashed, []string{"out of memory", "Cannot allocate memory", "Too many open files"},
		"pmxcfs ran out of memory or file descriptors on {nodes}{when}",
		howto.Join(howto.Step("Find the process that is using up memory or file descriptors on {nodes}"), adviceRestartPmxcfs)},
	{kindPmxcfsNoDatabase, Crashed, []string{"unable to open database"},
		"pmxcfs could not open its database on {nodes}{when}",
		howto.Join(howto.Step("Check /var/lib/pve-cluster/config.db and the free disk space on {nodes}"),
			howto.Step("Check the log on {nodes} for the reason", howto.Shell("journalctl -u pve-cluster")))},
	{kindPmxcfsNoMount, Crashed, []string{"fuse_mount error"},
		"pmxcfs could not mount /etc/pve on {nodes}{when}",
		howto.Join(howto.Step("On {nodes}, check that /etc/pve is an empty directory with no stale mount, and that /dev/fuse exists"),
			adviceRestartPmxcfs)},
	{kindPmxcfsNoAddress, Config, []string{"Unable to resolve node name", "Unable to get local IP address"},
		"pmxcfs failed to start on {nodes}{when}: the host name does not resolve to a non-loopback address",
		howto.Join(howto.Step("Add the host name and its IP address to /etc/hosts on {nodes}"), adviceRestartPmxcfs)},
	{kindPmxcfsOutdated, Config, []string{"detected newer protocol"},
		"pmxcfs on {nodes} detected a newer protocol version{when}",
		howto.Step("Upgrade the pve-cluster package on {nodes}")},
	{kindPmxcfsConfig, Config, []string{"local corosync.conf is newer", "unable to parse cluster config_version"},
		"pmxcfs did not update corosync.conf on {nodes}{when}: the config_version in /etc/pve is invalid or lower than in the local file",
		howto.Join(howto.Step("Compare /etc/pve/corosync.conf with /etc/corosync/corosync.conf on {nodes}"),
			howto.Step("Save the correct version to /etc/pve with a higher config_version"))},
	{kindPmxcfsVMID, Config, []string{"detected duplicate VMID"},
		"pmxcfs on {nodes} found a duplicate VMID{when}",
		howto.Step("Find the guest's two configuration files in /etc/pve/nodes, and move the stale one out of /etc/pve")},
}

func isPmxcfsFault(kind Kind) bool {
	return slices.ContainsFunc(pmxcfsFaults, func(fault pmxcfsFault) bool { return fault.kind == kind })
}

// pmxcfsPatterns requires the level, since other programs log the same errors of libc.
func pmxcfsPatterns() []pattern {
	critical := re(`\bcrit: `)
	var all []pattern
	for _, fault := range pmxcfsFaults {
		for _, text := range fault.texts {
			all = append(all, pattern{fault.kind, pmxcfs, text, critical})
		}
	}
	return all
}

func pmxcfsComplaints() []complaint {
	var all []complaint
	for _, fault := range pmxcfsFaults {
		isPartOf := func(f *finding) bool {
			if fault.cause == Config {
				return f.cause == Operation
			}
			return f.isTrouble && isPmxcfsFault(f.evidence[0].Kind)
		}
		all = append(all, complaint{fault.kind, 1, fault.cause, true, fault.what, fault.advice, isPartOf})
	}
	return all
}

package events

import "slices"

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
	advice string
}

const adviceRestartPmxcfs = "; then run systemctl restart pve-cluster there"

// pmxcfsFaults has causes before their consequences, since a fault becomes evidence for an earlier one of the same time.
var pmxcfsFaults = []pmxcfsFault{
	{kindPmxcfsDiskFull, Crashed, []string{"database or disk is full", "No space left on device", "Disk quota exceeded"},
		"pmxcfs could not write on {nodes}{when}: the disk was full",
		"free up space on {nodes} (df -h /var/lib/pve-cluster; df -i for inodes)" + adviceRestartPmxcfs},
	{kindPmxcfsDiskError, Crashed, []string{"disk I/O error", "Input/output error"},
		"pmxcfs got a disk I/O error on {nodes}{when}",
		"check the disk and the free space under /var/lib/pve-cluster on {nodes} (dmesg, smartctl, df)" + adviceRestartPmxcfs},
	{kindPmxcfsReadOnly, Crashed, []string{"readonly database", "Read-only file system"},
		"pmxcfs could not write on {nodes}{when}: its database or file system was read-only",
		"look for disk errors on {nodes} (dmesg), and make /var/lib/pve-cluster writable again" + adviceRestartPmxcfs},
	{kindPmxcfsCorrupt, Crashed, []string{"disk image is malformed", "is not a database", "found entry with duplicate name",
		"missing directory inode", "parent is not a directory", "inode has no name", "inode has unknown type"},
		"pmxcfs found its database corrupt on {nodes}{when}",
		"on {nodes}, stop pve-cluster and keep a copy of /var/lib/pve-cluster; then restore config.db from a healthy node or a backup"},
	{kindPmxcfsLocked, Crashed, []string{" pmxcfs lock: ", "database is locked"},
		"pmxcfs found its database locked by another process on {nodes}{when}",
		"stop the other process on {nodes}, such as a pmxcfs -l that was started by hand" + adviceRestartPmxcfs},
	{kindPmxcfsExhausted, Crashed, []string{"out of memory", "Cannot allocate memory", "Too many open files"},
		"pmxcfs ran out of memory or file descriptors on {nodes}{when}",
		"find the process that uses them up on {nodes}" + adviceRestartPmxcfs},
	{kindPmxcfsNoDatabase, Crashed, []string{"unable to open database"},
		"pmxcfs could not open its database on {nodes}{when}",
		"check /var/lib/pve-cluster/config.db and the free space on {nodes}; journalctl -u pve-cluster has the reason"},
	{kindPmxcfsNoMount, Crashed, []string{"fuse_mount error"},
		"pmxcfs could not mount /etc/pve on {nodes}{when}",
		"check that /etc/pve on {nodes} is an empty directory without a stale mount, and that /dev/fuse exists" + adviceRestartPmxcfs},
	{kindPmxcfsNoAddress, Config, []string{"Unable to resolve node name", "Unable to get local IP address"},
		"pmxcfs failed to start on {nodes}{when}: the host name does not resolve to a non-loopback address",
		"add the host name and its address to /etc/hosts on {nodes}" + adviceRestartPmxcfs},
	{kindPmxcfsOutdated, Config, []string{"detected newer protocol"},
		"pmxcfs on {nodes} detected a newer protocol version{when}",
		"upgrade the package pve-cluster on {nodes}"},
	{kindPmxcfsConfig, Config, []string{"local corosync.conf is newer", "unable to parse cluster config_version"},
		"pmxcfs did not install corosync.conf on {nodes}{when}: config_version in /etc/pve is invalid, or lower than the local one",
		"compare /etc/pve/corosync.conf with /etc/corosync/corosync.conf on {nodes}; save the right one in /etc/pve with a higher config_version"},
	{kindPmxcfsVMID, Config, []string{"detected duplicate VMID"},
		"pmxcfs on {nodes} found a duplicate VMID{when}",
		"find the guest's two configuration files in /etc/pve/nodes, and move the stale one out of /etc/pve"},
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

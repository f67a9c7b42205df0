package pveconf

import (
	"clusterctl/cluster/format/pveha"
)

// The files below /etc/pve, and the storage that every node has.
const (
	ConfFile        = "corosync.conf"
	ReplicationFile = "replication.cfg"
	StorageFile     = "storage.cfg"
	JobsFile        = "jobs.cfg"
	CronFile        = "vzdump.cron"
	UsersFile       = "user.cfg"
	LocalStorage    = "local"
)

// The files of HA below /etc/pve.
const (
	ManagerStatusFile = pveha.StatusFile
	CrmCommandsFile   = "ha/crm_commands" // what ha-manager has queued for the master, a command on each line
	HAResourcesFile   = "ha/resources.cfg"
)

// The files below /etc/pve that say where HA may run its guests.
const (
	HARulesFile  = "ha/rules.cfg"  // since Proxmox VE 9
	HAGroupsFile = "ha/groups.cfg" // of earlier releases
)

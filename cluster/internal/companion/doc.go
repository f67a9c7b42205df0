// Package companion knows the services beside corosync: Pacemaker, sbd, dlm, corosync-qdevice, and
// Proxmox VE's pmxcfs and HA. It says what each needs when corosync stops or starts, or a node
// joins or leaves, and whether that would get a node fenced. Begin with companion.go.
package companion

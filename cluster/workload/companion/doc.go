// Package companion has the moments that the services beside corosync share: a node joins the cluster, or
// leaves it. Each moment is a list of what packages pacemaker and pve, and corosync-qdevice, need then.
package companion

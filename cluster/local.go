package cluster

import (
	"context"

	"clusterctl/cluster/access/local"
	"clusterctl/corosyncconf"
)

// Here describes the machine on which clusterctl runs, as corosync would see it.
//
// It changes nothing, reads no secret and needs no root. What only root can see is assumed
// to be right. The version is 0.0.0 if corosync is not installed. The functions in the
// result stop working when ctx ends. The first lookup of a name looks up all of names at
// once.
func Here(ctx context.Context, names ...string) *corosyncconf.Machine {
	return local.Here(ctx, names...)
}

// IsPVE reports whether Proxmox VE is installed on this machine.
func IsPVE() bool { return local.IsPVE() }

// InPVE reports whether a file is in Proxmox VE's cluster file system.
func InPVE(path string) bool { return local.InPVE(path) }

// IsMember reports whether this machine is a node of a cluster. That is so if the
// corosync.conf at path is not just a distribution's default, or if an operation of
// clusterctl is open on the machine.
func IsMember(path string) bool { return local.IsMember(path) }

// NewKey makes a random authkey of size bytes. The error is Problems if
// corosync does not accept a key of that size.
func NewKey(size int) ([]byte, error) { return local.NewKey(size) }

// CheckKeyFile refuses to replace a key file on this machine, unless force is
// set. Even force does not replace the key that a running cluster uses here.
func CheckKeyFile(path string, force bool) error { return local.CheckKeyFile(path, force) }

// WriteKey writes a key to a file on this machine, with mode 0400. An existing
// file becomes path.bak.
func WriteKey(path string, key []byte) error { return local.WriteKey(path, key) }

package cluster

import (
	"slices"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// File is a cluster file: it describes a cluster for Client.Apply. clusterctl help apply shows its format.
type File struct{ inner *desired.File }

// ParseFile reads a cluster file of at most 1 MiB, in YAML or JSON. name is for messages. The
// error is Problems, with the line and column of every mistake.
func ParseFile(name string, data []byte) (*File, error) {
	f, err := desired.Parse(name, data)
	if err != nil {
		return nil, err
	}
	return &File{f}, nil
}

// Cluster returns the name of the cluster.
func (f *File) Cluster() string { return f.inner.Cluster }

// HasNodes reports whether the file lists nodes. Apply needs no seeds then.
func (f *File) HasNodes() bool { return len(f.inner.Nodes) > 0 }

// YAML returns the text of the file, without comments.
func (f *File) YAML() ([]byte, error) { return f.inner.YAML() }

// MarshalJSON returns the file as JSON, which ParseFile reads too.
func (f *File) MarshalJSON() ([]byte, error) { return f.inner.JSON(), nil }

// ExportConf returns the cluster file for a corosync.conf of a release. It has what differs from
// the defaults. The warnings name what is left out, such as secrets.
func ExportConf(conf *corosyncconf.File, r corosyncconf.Release) (*File, problem.Problems) {
	f, warnings := desired.Export(desired.Source{Conf: conf, Target: corosyncconf.Target{Release: r}})
	return &File{f}, warnings
}

// Export is ExportConf for a cluster. A node gets the key ssh if plain would not find it by its
// name or its ring addresses. plain is a Connector that knows nothing of Contacts; it may be nil.
func Export(v *view.View, plain *connect.Connector) (*File, problem.Problems) {
	s := desired.Source{Conf: v.Conf, Target: v.Target(), SSH: map[int]string{}, Hostnames: map[int]string{}}
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		s.Hostnames[n.Conf.Index] = n.Facts.Hostname

		canResolve := plain != nil && plain.Dialer != nil
		isRemote := !n.Local && len(n.Reach.Addresses) > 0
		if !canResolve || !isRemote {
			continue
		}
		leadsThere := func(host string) bool { return plain.Dialer.Effective(host).Destination() == n.Reach.Addresses[0] }
		if !slices.ContainsFunc(append(view.MemberTarget(*n.Conf).Addresses, n.Facts.Hostname), leadsThere) {
			s.SSH[n.Conf.Index] = n.Reach.Addresses[0]
		}
	}

	f, warnings := desired.Export(s)
	return &File{f}, append(desired.Uncertainties(v), warnings...)
}

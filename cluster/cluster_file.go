package cluster

import (
	"slices"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
)

// Export returns the cluster file for a cluster: see desired.Export. A node gets the key ssh if plain would not find it by its
// name or its ring addresses. plain is a Connector that knows no saved clusters; it may be nil.
func Export(v *view.View, plain *connect.Connector) (*desired.File, problem.Problems) {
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
	return f, append(desired.Uncertainties(v), warnings...)
}

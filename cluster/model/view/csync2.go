package view

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/format/csync2"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Csync2Hosts returns the hosts with which a machine's csync2 shares corosync.conf or the key.
func (v *View) Csync2Hosts(f *node.Facts) ([]csync2.Host, error) {
	if f == nil || f.Csync2 == nil {
		return nil, nil
	}
	return f.Csync2.HostsFor(node.ConfPath, v.Conf.Config().Totem.KeyFile)
}

// IsCsync2Host reports whether an entry of a host list stands for one of the nodes.
func IsCsync2Host(h csync2.Host, nodes ...Node) bool {
	return slices.ContainsFunc(nodes, func(n Node) bool {
		return slices.ContainsFunc(knownNames(n), func(name string) bool { return isSameHost(name, h.Name) || isSameHost(name, h.Address) })
	})
}

// IsNameless reports whether a node is known only by address, so that a host list may have it under any name.
func IsNameless(n Node) bool {
	return !slices.ContainsFunc(knownNames(n), func(name string) bool {
		_, err := netip.ParseAddr(name)
		return err != nil
	})
}

func knownNames(n Node) []string {
	names := []string{n.Name}
	if n.Conf != nil {
		names = slices.AppendSeq(names, maps.Values(n.Conf.Addrs))
	}
	if n.Facts != nil {
		names = append(names, n.Facts.Hostname)
	}
	return names
}

// isSameHost compares host names or addresses. A short name matches in any domain.
func isSameHost(a, b string) bool {
	if strings.Contains(a, ".") && strings.Contains(b, ".") {
		return strings.EqualFold(a, b)
	}
	return a != "" && node.SameLabel(a, b)
}

// CompareCsync2 compares the host lists of csync2 with the nodes of the cluster, and with machines that are about to join.
// It returns a warning for each difference.
func (v *View) CompareCsync2(joining ...Node) problem.Problems {
	return v.compareCsync2(slices.Concat(v.Nodes, v.Parked, joining), nil)
}

// CompareCsync2Without returns the differences that remain once the given nodes have left the cluster and the host lists.
func (v *View) CompareCsync2Without(gone []Node) problem.Problems {
	return v.compareCsync2(v.NodesExcept(gone), gone)
}

// NodesExcept returns all other nodes, including parked ones.
func (v *View) NodesExcept(excluded []Node) []Node {
	return slices.DeleteFunc(slices.Concat(v.Nodes, v.Parked), func(n Node) bool {
		return slices.ContainsFunc(excluded, func(other Node) bool { return other.Name == n.Name })
	})
}

func (v *View) compareCsync2(nodes, gone []Node) problem.Problems {
	known := slices.Concat(nodes, gone)
	var ps problem.Problems
	foundOn := map[string][]string{} // by message
	warn := func(on Node, remedy howto.Remedy, format string, args ...any) {
		p := problem.New(problem.Warning, problem.CodeCsync2, "", remedy, format, args...)
		if foundOn[p.Message] == nil {
			ps = append(ps, p)
		}
		foundOn[p.Message] = append(foundOn[p.Message], on.Name)
	}

	for _, n := range nodes {
		hosts, err := v.Csync2Hosts(n.Facts)
		if err != nil {
			warn(n, howto.Step("Manually compare the csync2 host list with the cluster nodes"),
				"cannot check the csync2 configuration: %v", err)
			continue
		}
		isListed := func(n Node) bool {
			return slices.ContainsFunc(hosts, func(h csync2.Host) bool { return IsCsync2Host(h, n) })
		}
		if !isListed(n) { // csync2 ignores the groups that its own host is not in
			continue
		}

		for _, h := range hosts {
			if !IsCsync2Host(h, known...) && !slices.ContainsFunc(nodes, IsNameless) {
				remedy := howto.Join(howto.Step(fmt.Sprintf("Remove %q from %s on all nodes", h.Name, h.Path)),
					howto.If("If that host has received the authkey, rotate the key afterwards", howto.Tool("key", "rotate")))
				warn(n, remedy, "csync2 shares the cluster's files with %q, which is not a cluster node", h.Name)
			}
		}
		for _, other := range nodes {
			if other.Facts != nil && !isListed(other) {
				warn(n, csync2JoinRemedy(n, other, hosts[0].Path),
					"%s is missing from the csync2 host list and will not receive changes made with crmsh", other.Name)
			}
		}
	}

	for i := range ps {
		ps[i].Message = "on " + problem.AndList(slices.Compact(foundOn[ps[i].Message])) + ": " + ps[i].Message
	}
	return ps
}

func csync2JoinRemedy(member, missing Node, path string) howto.Remedy {
	return howto.Join(
		howto.Say(fmt.Sprintf(`Add "host %s;" to %s on %s.`, missing.Facts.Hostname, path, member.Name)),
		howto.Step(fmt.Sprintf(`Copy that file and the key file named in the group's "key" line to %s, and enable csync2.socket on %s`,
			missing.Name, missing.Name)),
		howto.Step("Then synchronize the files", CommandOnNode(&member, "csync2 -xv")))
}

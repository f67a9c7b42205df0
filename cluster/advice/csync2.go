package advice

import (
	"fmt"
	"slices"

	"clusterctl/cluster/format/csync2"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// CompareCsync2 compares the host lists of csync2 with the nodes of the cluster, and with machines that are about to join.
// It returns a warning for each difference.
func CompareCsync2(v *view.View, joining ...view.Node) problem.Problems {
	return compareCsync2(v, slices.Concat(v.Nodes, v.Parked, joining), nil)
}

// CompareCsync2Without returns the differences that remain once the given nodes have left the cluster and the host lists.
func CompareCsync2Without(v *view.View, gone []view.Node) problem.Problems {
	return compareCsync2(v, v.NodesExcept(gone), gone)
}

func compareCsync2(v *view.View, nodes, gone []view.Node) problem.Problems {
	known := slices.Concat(nodes, gone)
	var ps problem.Problems
	foundOn := map[string][]string{} // by message
	warn := func(on view.Node, remedy howto.Remedy, format string, args ...any) {
		p := problem.New(problem.CodeCsync2, "", remedy, format, args...).
			AsNote(problem.Harmless("clusterctl neither runs csync2 nor relies on it, and adds no host to its lists"))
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
		isListed := func(n view.Node) bool {
			return slices.ContainsFunc(hosts, func(h csync2.Host) bool { return view.IsCsync2Host(h, n) })
		}
		if !isListed(n) { // csync2 ignores the groups that its own host is not in
			continue
		}

		for _, h := range hosts {
			if !view.IsCsync2Host(h, known...) && !slices.ContainsFunc(nodes, view.IsNameless) {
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

func csync2JoinRemedy(member, missing view.Node, path string) howto.Remedy {
	return howto.Join(
		howto.Say(fmt.Sprintf(`Add "host %s;" to %s on %s.`, missing.Facts.Hostname, path, member.Name)),
		howto.Step(fmt.Sprintf(`Copy that file and the key file named in the group's "key" line to %s, and enable csync2.socket on %s`,
			missing.Name, missing.Name)),
		howto.Step("Then synchronize the files", view.CommandOnNode(&member, "csync2 -xv")))
}

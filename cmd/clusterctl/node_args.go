package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// nodeHelp explains the NODE arguments of create and add.
const nodeHelp = `Each NODE is a hostname or address, optionally followed by comma-separated
settings:
  n1                          the machine's hostname, as printed by uname -n
  10.0.0.1, user@host[:port]  SSH destination; its hostname is the node name
  n1,ssh=[user@]host[:port]   SSH destination for n1 (default: the node name)
  n1,link0=10.0.0.1           address on link 0 (link0 to link7 are available)
  n1,id=1,votes=1,name=main   node id, votes, and a name other than the hostname
--link selects each node's address by network (CIDR) or by interface name.`

const linkFlagUsage = "network for a link, as `[N=]CIDR` or an interface name; repeat for additional links"

// parseNodes reads NODE arguments as cluster.ParseNodes does. It also recognizes names that are
// separated by commas, and says how to write them.
func parseNodes(list []string) ([]cluster.NodeSpec, problem.Problems) {
	for _, arg := range list {
		names := strings.Split(arg, ",")
		if len(names) > 1 && !slices.ContainsFunc(names, func(name string) bool { return !isSimilarName(name, names[:1]) }) {
			return nil, problem.Problems{{Severity: problem.Error, Code: problem.CodeBadNodeSpec,
				Message: fmt.Sprintf("invalid node %q: nodes must be separated by spaces, not commas", arg),
				Remedy:  fmt.Sprintf("Specify the nodes as %s.", strings.Join(names, " "))}}
		}
	}
	return cluster.ParseNodes(list)
}

// likeAddress matches what was meant as an IP address. No name has only digits and dots, or a
// colon.
var likeAddress = regexp.MustCompile(`^[0-9.]+$|:`)

// checkAddresses refuses addresses and ports that cannot exist. Otherwise they would only show
// when clusterctl connects to a node.
func checkAddresses(nodes []cluster.NodeSpec) problem.Problems {
	var ps problem.Problems
	for _, n := range nodes {
		for link := range cluster.MaxLink + 1 {
			addr := n.Links[link]
			if _, err := netip.ParseAddr(addr); err != nil && likeAddress.MatchString(addr) {
				ps = append(ps, problem.Problem{Severity: problem.Error, Code: problem.CodeBadLink, Node: n.Name,
					Message: fmt.Sprintf("invalid IP address in link%d=%s", link, addr),
					Remedy:  fmt.Sprintf("Specify a valid address, such as link%d=10.0.0.1.", link)})
			}
		}
		if port := invalidPort(n.SSH); port != "" {
			ps = append(ps, problem.Problem{Severity: problem.Error, Code: problem.CodeBadNodeSpec, Node: n.Name,
				Message: fmt.Sprintf("invalid port %q in ssh=%s", port, n.SSH), Remedy: "Use a port between 1 and 65535."})
		}
	}
	return ps
}

// invalidPort returns the port in [user@]host[:port] if there cannot be such a port, and
// otherwise "".
func invalidPort(dest string) string {
	host := dest[strings.LastIndex(dest, "@")+1:]
	// Anything else is an IPv6 address, or has no port.
	if strings.Count(host, ":") != 1 && !strings.Contains(host, "]:") {
		return ""
	}
	port := host[strings.LastIndex(host, ":")+1:]
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return port
	}
	return ""
}

// checkClusterFlags refuses -c and -H where create would not do what they say.
func (a *app) checkClusterFlags(list []string) error {
	switch {
	case a.cluster != "" && a.cluster != list[0]:
		return &usageError{fmt.Errorf("create takes the cluster name as its first argument, not from -c"),
			howto.Step("Run this command instead, with your other flags", proposal(append([]string{"create", a.cluster}, list...)...))}
	case a.host != "" && len(list) == 1:
		return &usageError{fmt.Errorf("no nodes were given, so create would set up the cluster on this machine instead of %s", a.host),
			howto.Step("Specify the node as an argument", proposal("create", list[0], "NODE"))}
	}
	return nil
}

// checkNameGiven asks for confirmation if the name of the new cluster looks like one more node.
// The name of the cluster was then probably forgotten. No node is contacted for this.
func (a *app) checkNameGiven(ctx context.Context, name string, list []string) error {
	var nodes []string
	for _, arg := range list {
		first, _, _ := strings.Cut(arg, ",")
		nodes = append(nodes, node.HostOf(first))
	}
	if len(nodes) == 0 || a.yes {
		return nil
	}
	// A cluster may have the name of its service address, which resolves. A script that creates
	// such a cluster must not fail.
	interactive := a.canInteract()
	if isLikeNode := isSimilarName(name, nodes) || interactive && isHostName(ctx, name); !isLikeNode {
		return nil
	}
	p := problem.Problem{Severity: problem.Error, Code: problem.CodeNeedsYes,
		Message: fmt.Sprintf("the cluster name may be missing: this would create a cluster named %s with %s",
			name, problem.NamesOrCount(nodes))}.With(howto.Join(
		howto.Step("Specify the cluster name before the nodes", proposal(append([]string{"create", "NAME", name}, list...)...)),
		howto.If(fmt.Sprintf("If %s really is the cluster name, use --yes to confirm it", name))))
	if !interactive && !a.dryRun {
		return problem.Problems{p}
	}
	p.Severity = problem.Warning
	a.printProblems(problem.Problems{p})
	return a.askToContinue(ctx, fmt.Sprintf("Use %s as the cluster name?", name))
}

var numberPart = regexp.MustCompile(`[0-9]+`)

// isSimilarName reports whether name is one of the nodes, or differs from one only in its
// numbers, as n1 and n2 do.
func isSimilarName(name string, nodes []string) bool {
	pattern := func(name string) string {
		first, _, _ := strings.Cut(strings.ToLower(name), ".")
		return numberPart.ReplaceAllString(first, "0")
	}
	return slices.ContainsFunc(nodes, func(node string) bool {
		return strings.EqualFold(name, node) || numberPart.MatchString(name) && pattern(name) == pattern(node)
	})
}

// isHostName reports whether name is that of a host.
func isHostName(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // it is only for a question
	defer cancel()
	addrs, err := net.DefaultResolver.LookupHost(ctx, name)
	return err == nil && len(addrs) > 0
}

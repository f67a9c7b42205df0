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
)

// nodeHelp explains the NODE arguments of create and add.
const nodeHelp = `A NODE is a machine's name or address, with options after commas:
  n1                          the name that uname -n prints there
  10.0.0.1, user@host[:port]  where to log in; the node takes the machine's name
  n1,ssh=[user@]host[:port]   how to reach it by SSH (default: by its name)
  n1,link0=10.0.0.1           its address on link 0; there can be link0 to link7
  n1,id=1,votes=1             its node id and its votes
--link picks each node's address in a network (CIDR) or on an interface.`

const linkFlagUsage = "network of a link, `[N=]CIDR`, or an interface name; repeat it for more links"

// parseNodes reads NODE arguments as cluster.ParseNodes does. It also recognizes names that are
// separated by commas, and says how to write them.
func parseNodes(list []string) ([]cluster.NodeSpec, problem.Problems) {
	for _, arg := range list {
		names := strings.Split(arg, ",")
		if len(names) > 1 && !slices.ContainsFunc(names, func(name string) bool { return !isSimilarName(name, names[:1]) }) {
			return nil, problem.Problems{{Severity: problem.Error, Code: problem.CodeBadNodeSpec,
				Message: arg + ": separate nodes with spaces", Remedy: "write " + strings.Join(names, " ")}}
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
					Message: fmt.Sprintf("link%d=%s: not an IP address", link, addr), Remedy: fmt.Sprintf("write it as in link%d=10.0.0.1", link)})
			}
		}
		if port := invalidPort(n.SSH); port != "" {
			ps = append(ps, problem.Problem{Severity: problem.Error, Code: problem.CodeBadNodeSpec, Node: n.Name,
				Message: fmt.Sprintf("ssh=%s: %q is not a port", n.SSH, port), Remedy: "use a port from 1 to 65535"})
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
		return &usageError{fmt.Errorf("create takes the cluster's name as its first argument, not from -c"),
			"with the same flags, write: " + proposal(append([]string{"create", a.cluster}, list...)...)}
	case a.host != "" && len(list) == 1:
		return &usageError{fmt.Errorf("create without nodes makes a cluster of this machine, not of %s", a.host),
			"name the node: " + proposal("create", list[0], "NODE")}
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
		Message: fmt.Sprintf("this would create a cluster called %s of %s: is the cluster's name missing?", name, problem.NamesOrCount(nodes)),
		Remedy: fmt.Sprintf("put the name first: %s; or add --yes if the name is %s",
			proposal(append([]string{"create", "NAME", name}, list...)...), name)}
	if !interactive && !a.dryRun {
		return problem.Problems{p}
	}
	p.Severity = problem.Warning
	a.printProblems(problem.Problems{p})
	return a.askToContinue(ctx, fmt.Sprintf("Is %s the name of the cluster?", name))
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

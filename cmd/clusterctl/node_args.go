package main

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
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

// parseNodes reads NODE arguments as machine.ParseNodes does. It also recognizes names that are
// separated by commas, and says how to write them.
func parseNodes(list []string) ([]machine.NodeSpec, problem.Problems) {
	for _, arg := range list {
		names := strings.Split(arg, ",")
		if len(names) > 1 && !slices.ContainsFunc(names, func(name string) bool { return !isSimilarName(name, names[:1]) }) {
			return nil, problem.Refusal(problem.CodeBadNodeSpec, "", howto.Step("Specify the nodes as "+strings.Join(names, " ")),
				"invalid node %q: nodes must be separated by spaces, not commas", arg)
		}
	}
	return machine.ParseNodes(list)
}

// likeAddress matches what was meant as an IP address. No name has only digits and dots, or a
// colon.
var likeAddress = regexp.MustCompile(`^[0-9.]+$|:`)

// checkAddresses refuses addresses and ports that cannot exist. Otherwise they would only show
// when clusterctl connects to a node.
func checkAddresses(nodes []machine.NodeSpec) problem.Problems {
	var ps problem.Problems
	for _, n := range nodes {
		for link := range view.MaxLink + 1 {
			addr := n.Links[link]
			if _, err := netip.ParseAddr(addr); err != nil && likeAddress.MatchString(addr) {
				ps.Add(problem.CodeBadLink, n.Name, howto.Step(fmt.Sprintf("Specify a valid address, such as link%d=10.0.0.1", link)),
					"invalid IP address in link%d=%s", link, addr)
			}
		}
		if port := invalidPort(n.SSH); port != "" {
			ps.Add(problem.CodeBadNodeSpec, n.Name, howto.Step("Use a port between 1 and 65535"), "invalid port %q in ssh=%s", port, n.SSH)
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

// withHostnameRemedies is setHostnameRemedies for the problems in err.
func (target *clusterTarget) withHostnameRemedies(err error, conn *connect.Connector, nodes []machine.NodeSpec, v *view.View) error {
	if ps, ok := errors.AsType[problem.Problems](err); ok {
		target.setHostnameRemedies(ps, conn, nodes, v)
	}
	return err
}

// setHostnameRemedies offers a command for the machines whose host names differ from the typed names: the same command
// line, with those machines given as user@host. v is nil for a new cluster.
func (target *clusterTarget) setHostnameRemedies(ps problem.Problems, conn *connect.Connector, nodes []machine.NodeSpec, v *view.View) {
	args := slices.Clone(target.inv.args)
	var corrected []int
	for i, p := range ps {
		at := slices.IndexFunc(nodes, func(n machine.NodeSpec) bool { return n.Name == p.Node && n.Address == "" })
		if p.Code != problem.CodeHostname || at < 0 || len(p.Remedy.Commands()) > 0 {
			continue
		}

		if v != nil && slices.ContainsFunc(v.Nodes, func(n view.Node) bool { return n.Name == p.Node }) {
			ps[i].SetRemedy(howto.If("If this is the reinstalled node, log in to it, correct its /etc/hosts and set its hostname",
				howto.Shell("hostnamectl set-hostname "+ssh.Quote(p.Node))))
		} else if replaceNodeName(args, p.Node, target.loginOf(conn, nodes[at])) {
			corrected = append(corrected, i)
		}
	}

	for _, i := range corrected {
		ps[i].SetRemedy(howto.If("If this is the right machine, run the command again with its hostname as the node name",
			target.inv.commandText(args)))
	}
}

// loginOf returns the user@host[:port] that leads to the machine which has answered for a node.
func (target *clusterTarget) loginOf(conn *connect.Connector, n machine.NodeSpec) string {
	dest := n.Name
	if n.SSH != "" {
		dest = strings.TrimPrefix(n.SSH, "ssh://")
	}

	e := conn.Dialer.Effective(dest)
	if reached := target.notedAddress(n.Name); reached != "" && node.HostOf(reached) != e.HostName {
		return reached
	}
	if strings.Contains(dest, "@") {
		return dest
	}
	return e.User + "@" + dest
}

// replaceNodeName puts a login in place of the name and the ssh= of a NODE argument. It does nothing, and returns false,
// unless exactly one argument begins with that name.
func replaceNodeName(args []string, name, login string) bool {
	isNode := func(arg string) bool { return arg == name || strings.HasPrefix(arg, name+",") }
	at := slices.IndexFunc(args, isNode)
	if at < 0 || slices.ContainsFunc(args[at+1:], isNode) {
		return false
	}

	parts := slices.DeleteFunc(strings.Split(args[at], ","), func(part string) bool { return strings.HasPrefix(part, "ssh=") })
	parts[0] = login
	args[at] = strings.Join(parts, ",")
	return true
}

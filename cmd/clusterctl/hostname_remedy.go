package main

import (
	"errors"
	"slices"
	"strings"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// withHostnameRemedies is setHostnameRemedies for the problems in err.
func (a *app) withHostnameRemedies(err error, conn *cluster.Connector, nodes []cluster.NodeSpec, v *cluster.View) error {
	if ps, ok := errors.AsType[problem.Problems](err); ok {
		a.setHostnameRemedies(ps, conn, nodes, v)
	}
	return err
}

// setHostnameRemedies offers a command for the machines whose host names differ from the typed names: the same command
// line, with those machines given as user@host. v is nil for a new cluster.
func (a *app) setHostnameRemedies(ps problem.Problems, conn *cluster.Connector, nodes []cluster.NodeSpec, v *cluster.View) {
	args := slices.Clone(a.args)
	var corrected []int
	for i, p := range ps {
		at := slices.IndexFunc(nodes, func(n cluster.NodeSpec) bool { return n.Name == p.Node && n.Address == "" })
		if p.Code != problem.CodeHostname || at < 0 || len(p.HowTo().Commands()) > 0 {
			continue
		}

		if v != nil && slices.ContainsFunc(v.Nodes, func(n cluster.ViewNode) bool { return n.Name == p.Node }) {
			ps[i].SetHowTo(howto.If("If this is the reinstalled node, log in to it, correct its /etc/hosts and set its hostname",
				howto.Shell("hostnamectl set-hostname "+ssh.Quote(p.Node))))
		} else if replaceNodeName(args, p.Node, a.loginOf(conn, nodes[at])) {
			corrected = append(corrected, i)
		}
	}

	for _, i := range corrected {
		ps[i].SetHowTo(howto.If("If this is the right machine, run the command again with its hostname as the node name",
			a.commandText(args)))
	}
}

// loginOf returns the user@host[:port] that leads to the machine which has answered for a node.
func (a *app) loginOf(conn *cluster.Connector, n cluster.NodeSpec) string {
	dest := n.Name
	if n.SSH != "" {
		dest = strings.TrimPrefix(n.SSH, "ssh://")
	}

	e := conn.Dialer.Effective(dest)
	if reached := a.notedAddress(n.Name); reached != "" && node.HostOf(reached) != e.HostName {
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

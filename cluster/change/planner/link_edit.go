package planner

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// How a link is written into corosync.conf, and removed from it.

// writeLink writes the link into f: an address for each node, the port and the priority. A
// node without a name gets one, because several links need names.
func (l *linkPlan) writeLink(f *corosyncconf.File, addrs map[node.ID]string) error {
	for _, n := range l.conf.Nodes {
		if n.Name == "" {
			node := *l.v.ByID(n.ID)
			name := l.v.ServiceName(&node)
			if name == "" {
				return problem.Refusal(problem.CodeConfigInvalid, n.Label(),
					howto.Join(
						advice.HowToReach(l.v, &node, howto.Step("Bring the node back online")),
						howto.Or("Alternatively, set the name manually",
							howto.Tool("conf", "set", fmt.Sprintf("nodelist.node[%d].name", n.ID), "NAME")),
					),
					"multiple links require node names, but this node has no name in corosync.conf and is unreachable")
			}
			if err := setPath(f, name, "nodelist.node[%d].name", n.ID); err != nil {
				return err
			}
		}
		if err := setPath(f, addrs[n.ID], "nodelist.node[%d].ring%d_addr", n.ID, l.Number); err != nil {
			return err
		}
	}

	if view.LinkSection(l.conf, l.Number).BindNetAddr != "" { // the nodelist takes precedence over bindnetaddr
		if err := setPath(f, l.networkOf(addrs), "totem.interface[%d].bindnetaddr", l.Number); err != nil {
			return err
		}
	}
	return l.writeSettings(f)
}

// networkOf is the network of the addresses. If no node's facts show it, networkOf returns
// the first address.
func (l *linkPlan) networkOf(addrs map[node.ID]string) string {
	first := ""
	for _, n := range l.v.Nodes {
		if n.Conf == nil || addrs[n.Conf.ID] == "" {
			continue
		}
		first = cmp.Or(first, addrs[n.Conf.ID])
		for _, p := range factsAddrs(n.Facts) {
			if p.Addr().String() == addrs[n.Conf.ID] {
				return p.Masked().Addr().String()
			}
		}
	}
	return first
}

func factsAddrs(f *node.Facts) []netip.Prefix {
	if f == nil {
		return nil
	}
	return f.Addrs
}

// dropLink removes a link from f: the addresses of all nodes, and the interface
// section. corosync counts a link as present while it has such a section (seen on 3.1.7).
func dropLink(f *corosyncconf.File, link int) error {
	for _, n := range f.Config().Nodes {
		if err := unsetPath(f, "nodelist.node[%d].ring%d_addr", n.ID, link); err != nil {
			return err
		}
	}
	return unsetPath(f, "totem.interface[%d]", link)
}

// writeSettings writes the requested port and priority.
func (l *linkPlan) writeSettings(f *corosyncconf.File) error {
	if l.Port != nil && *l.Port != l.port() {
		hasSection := slices.ContainsFunc(l.conf.Interfaces, func(i corosyncconf.Interface) bool {
			return i.Number == l.Number
		})
		if l.release == corosyncconf.V24 && !hasSection {
			if err := f.Root().Section("totem").AddSection("interface").Set("ringnumber", strconv.Itoa(l.Number)); err != nil {
				return err
			}
		}
		if err := setPath(f, strconv.Itoa(*l.Port), "totem.interface[%d].mcastport", l.Number); err != nil {
			return err
		}
	}
	if l.Priority != nil {
		return setPath(f, strconv.Itoa(*l.Priority), "totem.interface[%d].knet_link_priority", l.Number)
	}
	return nil
}

func setPath(f *corosyncconf.File, value, path string, args ...any) error {
	p, err := corosyncconf.ParsePath(fmt.Sprintf(path, args...))
	if err != nil {
		return err
	}
	return f.Set(p, value)
}

func unsetPath(f *corosyncconf.File, path string, args ...any) error {
	p, err := corosyncconf.ParsePath(fmt.Sprintf(path, args...))
	if err != nil {
		return err
	}
	_, err = f.Unset(p)
	return err
}

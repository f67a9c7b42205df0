package pve

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
)

// PlanAddresses returns the steps that give nodes new management addresses, one node at a time. They follow the edit of
// /etc/hosts. back are the acts for a rollback, which must follow the undo of that edit.
// hostsFiles has /etc/hosts by node, and moves has the new address for each old one.
func PlanAddresses(
	v *view.View, ps *problem.Problems, hostsFiles map[string][]byte, moves map[netip.Addr]netip.Addr,
) (steps []node.Step, back []node.Act) {
	for _, n := range v.Nodes {
		if n.Facts == nil || n.Facts.PVE == nil || n.Conf == nil {
			continue
		}
		name, _, _ := strings.Cut(n.Facts.Hostname, ".")
		listed := addressInHosts(hostsFiles[n.Name], name)
		running, _ := netip.ParseAddr(n.Facts.PVE.Addresses[name])
		switch moved, isMoved := moves[listed]; {
		case !isMoved && moves[running].IsValid():
			ps.Add(problem.CodePmxcfs, n.Name,
				howto.Say(fmt.Sprintf("Edit %s on the node so that the first entry for %s is %q.", hosts.Path, name, running.String()+" "+name)),
				"Proxmox VE uses address %s, but %s does not map %s to that address", running, hosts.Path, name)
		case isMoved && !view.IsActive(&n):
			ps.Add(problem.CodeNoRunning, n.Name, howto.Step("Start the node first", howto.Tool("start", n.Name)),
				"corosync is not running, and Proxmox VE requires quorum to issue a new certificate")
		case isMoved:
			ha.CheckStop(v, ps, &n)
			steps = append(steps, node.Step{
				ID: fmt.Sprintf("readdress-%d", n.Conf.ID), Class: node.ClassSwitch, Do: readdressAct(v, n.Name, moved),
				What: fmt.Sprintf("restart pmxcfs on %s and renew its certificate for address %s", n.Name, moved),
			})
			back = append(back, readdressAct(v, n.Name, listed))
		}
	}
	return steps, back
}

// readdressAct stops HA first, which runs again if the node has rebooted meanwhile.
func readdressAct(v *view.View, name string, address netip.Addr) node.Act {
	nodes := []string{name}
	readdress := op.SetPVEAddress(address)
	return node.ActOn(nodes, slices.Concat(ha.StopAgainOps(v, nodes), ha.WatchdogCheckOps(v), []op.Op{readdress})...)
}

// addressInHosts returns the first address of a name that is not loopback, as pmxcfs does (pmxcfs.c, lookup_node_ip).
func addressInHosts(text []byte, name string) netip.Addr {
	entries := hosts.Entries(text)
	if i := slices.IndexFunc(entries, func(e hosts.Entry) bool { return e.HasName(name) && !e.Address.IsLoopback() }); i >= 0 {
		return entries[i].Address
	}
	return netip.Addr{}
}

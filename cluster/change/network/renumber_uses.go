package network

import (
	"cmp"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// refuse refuses an address that something depends on, unless the admin has accepted that subject.
func (r *renumbering) refuse(subject, name string, remedy howto.Remedy, format string, args ...any) {
	r.ps.AddHarm(problem.Outage, problem.CodeAddressInUse, []string{subject}, name, remedy, format, args...)
}

// checkUses refuses to take the old addresses from what uses them now.
func (r *renumbering) checkUses() {
	for _, name := range slices.Sorted(maps.Keys(r.Uses)) {
		if err := r.Uses[name].err; err != nil {
			search.RefuseFailure(&r.ps, name, err)
		}
		r.checkStorage(name)
		r.checkRoutes(name)
	}
	for _, n := range r.nodes {
		for _, m := range n.moves {
			r.checkCeph(n, m.old.Addr())
			r.checkListeners(n, m)
			r.checkConnections(n, m.old.Addr())
		}
	}
}

var storageProgram = regexp.MustCompile(`^(iscsi|tgtd|ganesha|gluster|nbd-|rbd|ceph-|sshfs|drbd)`)

// storageKind returns what carries data over a connection, or "" if it is not one of storage.
func (s socket) storageKind() string {
	byPort := map[uint16]string{445: "SMB", 2049: "NFS", 3260: "iSCSI", 3300: "Ceph", 4420: "NVMe", 6789: "Ceph", 10809: "NBD"}
	isDRBD := func(end netip.AddrPort) bool { return end.Port() >= 7000 && end.Port() <= 7999 } // LINSTOR's range has the usual 7788
	switch port := s.peer.Port(); {
	case byPort[port] != "":
		return byPort[port]
	case s.program == "" && (isDRBD(s.local) || isDRBD(s.peer)):
		return "the kernel (probably DRBD)"
	case s.program == "":
		return cmp.Or(byPort[s.local.Port()], "the kernel")
	case storageProgram.MatchString(s.program), port >= 6800 && port <= 7300: // Ceph's OSDs
		return s.program
	}
	return ""
}

// checkStorage refuses to cut a node off its storage, or off the clients of its own. DRBD's handlers may even fence the peer.
func (r *renumbering) checkStorage(name string) {
	remedy := howto.Join(howto.Step("First stop everything that uses this storage, and unmount or disconnect it"),
		howto.Step("After renumbering, reconnect the storage using the new addresses"))
	isNamed := map[netip.Addr]bool{}
	for _, s := range r.Uses[name].connections {
		kind, peer := s.storageKind(), s.peer.Addr()
		if kind != "" && !isNamed[peer] && (r.moves[s.local.Addr()].IsValid() || r.moves[peer].IsValid()) {
			isNamed[peer] = true
			r.refuse(peer.String(), name, remedy, "%s has a connection from %s to %s; this connection would hang after renumbering",
				kind, s.local.Addr(), s.peer)
		}
	}
	for _, m := range r.Uses[name].mounts { // NFS closes an idle connection
		if r.isLost(name, m.server) {
			r.refuse(m.server.String(), name, remedy, "%s is mounted from %s and would hang", m.point, m.server)
		}
	}
}

// checkConnections refuses to cut a connection to a Pacemaker Remote node, because that node would be fenced. It warns of
// the connections of programs that the plan knows nothing of.
func (r *renumbering) checkConnections(n *renumberedNode, old netip.Addr) {
	var others []string
	for _, s := range r.Uses[n.Node].connections {
		switch {
		case s.local.Addr() != old, s.storageKind() != "", strings.HasPrefix(s.program, "ssh"):
		case s.program == "corosync-qdevic", s.program == "clusterctl":
		case s.program == "pacemaker-contr", s.program == "crmd":
			r.ps.Add(problem.CodeFence, n.Node,
				howto.Step("First disable the remote connection resource, or move it to a node that is not being renumbered"),
				"the Pacemaker Remote node at %s is connected to the old address %s and would be fenced", s.peer.Addr(), old)
		default:
			others = append(others, s.program+" to "+s.peer.Addr().String())
		}
	}
	if len(others) > 0 {
		r.ps.AddNote(problem.Harmless("the admin has asked to retire the address, and the connections of storage and Pacemaker are judged separately"),
			problem.CodeLeftToDo, n.Node, howto.Step("After renumbering, check that these programs have reconnected"),
			"these connections use the old address %s: %s", old, shortList(others))
	}
}

// checkCeph refuses to take an address from a daemon of Ceph.
func (r *renumbering) checkCeph(n *renumberedNode, old netip.Addr) {
	listens := func(prefix string) bool {
		return slices.ContainsFunc(r.Uses[n.Node].listeners, func(s socket) bool {
			return s.local.Addr() == old && strings.HasPrefix(s.program, prefix)
		})
	}
	isMonitor := listens("ceph-mon")
	for _, uses := range r.Uses {
		isMonitor = isMonitor || slices.Contains(uses.monitors, old)
	}
	switch {
	case isMonitor:
		r.ps.Add(problem.CodeNetwork, n.Node, howto.Step("Remove the monitor first, and recreate it after renumbering"),
			"cannot change %s because it is the address of a Ceph monitor", old)
	case listens("ceph-"):
		r.ps.Add(problem.CodeNetwork, n.Node, howto.Step("Stop the Ceph daemons first, or move Ceph to another network"),
			"Ceph daemons are listening on %s", old)
	}
}

func sshdRemedy() howto.Remedy {
	return howto.Join(howto.Step("First remove ListenAddress from the sshd configuration and restart sshd"),
		howto.Step("After renumbering, set ListenAddress to the new address"))
}

// checkListeners refuses to take the address from sshd, the kernel or a resource if they are bound to it. It warns of others.
func (r *renumbering) checkListeners(n *renumberedNode, m addressMove) {
	var seen, others []string
	all := r.Uses[n.Node].listeners
	for _, s := range all {
		takesNew := func(other socket) bool {
			a := other.local.Addr()
			return other.local.Port() == s.local.Port() && other.isUDP == s.isUDP &&
				(a == m.new.Addr() || a.IsUnspecified() && a.Is4() == m.new.Addr().Is4())
		}
		if s.local.Addr() != m.old.Addr() || slices.Contains(seen, s.program) || slices.ContainsFunc(all, takesNew) {
			continue
		}
		seen = append(seen, s.program)
		switch {
		case s.program == "corosync", strings.HasPrefix(s.program, "ceph-"):
		case s.program == "sshd":
			r.refuse(s.program, n.Node, sshdRemedy(), "sshd is listening on %s and would not be reachable at %s", s.local, m.new.Addr())
		case s.program == "":
			r.refuse(s.local.String(), n.Node,
				howto.Step("First take down the iSCSI target or DRBD resource. After renumbering, configure it with the new address"),
				"a kernel service, such as an iSCSI target or DRBD, is listening on %s", s.local)
		case r.isManaged(s.service):
			r.refuse(s.program, n.Node,
				howto.Step("First configure the service to listen on all addresses, or stop its resource until the node is renumbered"),
				"%s (managed by Pacemaker) is listening on %s and would not be reachable at %s", s.program, s.local, m.new.Addr())
		default:
			others = append(others, s.program)
		}
	}
	if len(others) > 0 {
		r.ps.AddUndone(problem.CodeLeftToDo, n.Node, howto.Step("Check the configuration of these programs, and restart them after renumbering"),
			"these programs are listening on the old address %s: %s", m.old.Addr(), problem.AndList(others))
	}
}

// isManaged reports whether the processes of a systemd service belong to resources.
func (r *renumbering) isManaged(service string) bool {
	return service == "pacemaker" || service != "" && slices.ContainsFunc(r.Found.CIB.Definitions, func(d crm.Definition) bool {
		return d.Class != "ocf" && strings.TrimSuffix(d.Type, ".service") == service
	})
}

var (
	routeAddress = regexp.MustCompile(` (via|src) (\S+)`)
	// The kernel or a daemon makes these routes again.
	learnedRoute = regexp.MustCompile(` proto (kernel|ra|dhcp|redirect|bgp|ospf|isis|openfabric|zebra|bird|babel)\b`)
)

// checkRoutes refuses the routes that would lose their gateway or their source address.
func (r *renumbering) checkRoutes(name string) {
	for _, route := range r.Uses[name].routes {
		destination, _, _ := strings.Cut(route, " ")
		isMainDefault := destination == "default" && !strings.Contains(route, " table ")
		for _, match := range routeAddress.FindAllStringSubmatch(route, -1) {
			a, _ := netip.ParseAddr(match[2])
			if !r.isLost(name, a) || learnedRoute.MatchString(route) || isMainDefault && r.replacesGateway(name, a) {
				continue
			}
			r.refuse(destination, name, r.routeRemedy(name, destination, match[1]),
				"the route to %s depends on an old address (%s %s)", destination, match[1], a)
			break
		}
	}
}

func (r *renumbering) routeRemedy(name, destination, keyword string) howto.Remedy {
	network, _ := netip.ParsePrefix(destination)
	leadsHere := func(n Host) bool {
		return n.Node == name && (destination == "default" || destination == n.Client.String() || network.Contains(n.Client))
	}
	switch {
	case keyword == "src":
		return howto.Step("First use ip route replace to remove src from the route. After renumbering, set src to the new address")
	case slices.ContainsFunc(r.Networks, leadsHere):
		return howto.Join(howto.Step("Your SSH session may depend on this route, so first log in through a different path"),
			howto.Step("Then remove the route, and add it back with the new addresses after renumbering"))
	}
	return howto.Step("First remove the route with ip route del. After renumbering, add it back with the new addresses")
}

func (r *renumbering) replacesGateway(name string, a netip.Addr) bool {
	return slices.ContainsFunc(r.nodes, func(n *renumberedNode) bool {
		return n.Node == name && slices.ContainsFunc(n.moves, func(m addressMove) bool { return m.gateway == a && m.newGateway != a })
	})
}

package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/companion"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// checkForDevice checks that the cluster can have a quorum device.
func checkForDevice(v *view.View, ps *problem.Problems, s DeviceSpec) {
	conf := v.Conf.Config()
	if d := conf.Quorum.Device; d != nil {
		ps.Add(problem.CodeExists, "", "to replace it, first: "+problem.ToolCommand("qdevice", "remove"),
			"the cluster has a quorum device already, at %s", cmp.Or(d.Host, "no host"))
		return
	}

	switch name := conf.Totem.ClusterName; {
	case name == "":
		ps.Add(problem.CodeConfigInvalid, "",
			"give it one: "+problem.ToolCommand("conf", "set", "totem.cluster_name", "NAME", "--restart"),
			"the cluster has no name, by which corosync-qnetd could know it")
	case strings.ContainsAny(name, `,+="/`):
		ps.Add(problem.CodeConfigInvalid, "",
			"give it another one: "+problem.ToolCommand("conf", "set", "totem.cluster_name", "NAME", "--restart"),
			"the name %q cannot be in a certificate", name)
	}

	for _, n := range conf.Nodes {
		if n.Votes != 1 {
			ps.Add(problem.CodeDevice, n.Label(),
				problem.ToolCommand("conf", "set", fmt.Sprintf("nodelist.node[%s].quorum_votes", n.Label()), "1"),
				"it has %s: with a quorum device each node must have one", problem.CountOf(n.Votes, "vote"))
		}
	}

	if len(conf.Nodes) < 2 {
		ps.Add(problem.CodeDevice, "", "add a node first: "+problem.ToolCommand("add", "NODE"),
			"a cluster of one node gains nothing by a quorum device: it would need both")
	}

	for _, flag := range []struct{ name, key string }{
		{"LastManStanding", "last_man_standing"}, {"AutoTieBreaker", "auto_tie_breaker"}, {"AllowDownscale", "allow_downscale"},
	} {
		runsWithFlag := func(n view.Node) bool {
			return view.IsActive(&n) && slices.Contains(n.Facts.Runtime.Quorum.Flags, flag.name)
		}
		if slices.ContainsFunc(v.Nodes, runsWithFlag) {
			ps.Add(problem.CodeDevice, "", problem.ToolCommand("conf", "unset", "quorum."+flag.key, "--restart"),
				"corosync runs with %s, which excludes a quorum device until it is restarted without", flag.key)
		}
	}

	if s.Algorithm == "ffsplit" && len(conf.Nodes)%2 == 1 {
		severity := ps.Warn
		if !s.Force {
			severity = ps.Add
		}
		severity(problem.CodeDevice, "", "use --algorithm lms, or add a node; --force adds it all the same",
			"ffsplit gains nothing with %d nodes, and without its host one node less may fail", len(conf.Nodes))
	}
}

// checkArbiter checks that the host can be the arbiter of the cluster.
func (s DeviceSpec) checkArbiter(ps *problem.Problems, v *view.View, q *node.Arbiter) {
	host := s.Host.Name
	for _, f := range v.ReachedFacts() {
		if view.IsSameMachine(f, q.Facts) {
			ps.Add(problem.CodeDevice, host, "use a machine outside of the cluster",
				"it is node %s: the arbiter would fail together with it", f.Node)
			return
		}
	}

	if q.Facts.UID != 0 {
		*ps = append(*ps, view.NodeProblem(host, q.Facts.Unread()))
	}
	if !q.Installed {
		ps.Add(problem.CodeNotInstalled, host, "install it: "+machine.InstallHint(q.Facts.OS, "corosync-qnetd"),
			"corosync-qnetd is not installed there")
		return
	}

	s.checkQnetdStart(ps, q)
	switch {
	case q.TLS == "Unsupported" && s.TLS == "required":
		ps.Add(problem.CodeDevice, host,
			"set -s on in COROSYNC_QNETD_OPTIONS there and restart corosync-qnetd, or give --tls off",
			"corosync-qnetd runs there without TLS")
	case q.TLS == "Required" && s.TLS == "off":
		ps.Add(problem.CodeDevice, host, "leave out --tls off",
			"corosync-qnetd accepts only connections with TLS there")
	}
	s.checkNamesake(ps, v, q)
}

// checkQnetdStart warns that corosync-qnetd gets a database or is started, and refuses if
// clusterctl cannot do that.
func (s DeviceSpec) checkQnetdStart(ps *problem.Problems, q *node.Arbiter) {
	host := s.Host.Name
	hasLostDatabase := q.Active && q.Authority == "" && q.TLS != "Unsupported"
	switch {
	case q.NoUnit && !q.Active:
		remedy := "start corosync-qnetd there, or its container; if its unit is masked: systemctl unmask corosync-qnetd"
		if q.Authority == "" {
			remedy = "make its database there with corosync-qnetd-certutil -i, then " + remedy
		}
		ps.Add(problem.CodeDevice, host, remedy, "corosync-qnetd does not answer there, and systemd cannot start it")
	case hasLostDatabase && (q.NoUnit || len(q.Clusters) > 0):
		ps.Add(problem.CodeDevice, host,
			"restore /etc/corosync/qnetd/nssdb there, or stop corosync-qnetd: then all its clusters need new certificates",
			"corosync-qnetd runs there with a certificate authority that is not in its database")
	case q.Authority == "":
		ps.Warn(problem.CodeDevice, host, "", "corosync-qnetd has no certificates there yet, and gets them now")
	case !q.Active:
		ps.Warn(problem.CodeDevice, host, "", "corosync-qnetd does not run there, and is started and enabled now")
	}
}

// checkNamesake refuses an arbiter that already serves another cluster of this name, because it
// distinguishes clusters only by their names.
func (s DeviceSpec) checkNamesake(ps *problem.Problems, v *view.View, q *node.Arbiter) {
	name := v.Conf.Config().Totem.ClusterName
	var strangers []string
	for _, client := range q.Clusters[name] {
		isClient := func(f *node.Facts) bool { return slices.Contains(view.AddressTexts(f), client.Address) }
		if !slices.ContainsFunc(v.ReachedFacts(), isClient) {
			strangers = append(strangers, client.Address)
		}
	}

	if len(strangers) > 0 {
		slices.Sort(strangers)
		ps.Add(problem.CodeNameTaken, s.Host.Name,
			"rename one of them: "+problem.ToolCommand("conf", "set", "totem.cluster_name", "NAME", "--restart")+"; or use another host",
			"it already serves a cluster %s, with nodes at %s", name, problem.AndList(strangers))
	}
}

// checkMembers checks that the nodes can use the device. If corosync-qnetd does not run yet,
// the Executor tests the connection after it has started it.
func (s DeviceSpec) checkMembers(
	ps *problem.Problems, v *view.View, arbiter *node.Arbiter, seen map[string]*node.DeviceMember,
) {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		companion.CheckDevicePackage(ps, n.Facts)
		m := seen[n.Name]
		if m == nil {
			continue
		}
		if !m.Reached && arbiter.Active {
			ps.Add(problem.CodeDevice, n.Name,
				fmt.Sprintf("open TCP port %d on %s, or give the address by which the nodes reach it: --address ADDR", node.QnetdPort, s.Host.Name),
				"it does not reach corosync-qnetd at %s, port %d", s.Address, node.QnetdPort)
		}

		isWatchdogTooShort := m.Watchdog > 0 && m.Watchdog < 30
		if n.Facts.Units["sbd"].Running() && isWatchdogTooShort {
			ps.Add(problem.CodeFence, n.Name,
				"set SBD_WATCHDOG_TIMEOUT to 35 there, and pacemaker's "+pacemaker.WatchdogProperty(n.Facts)+" to 70",
				"sbd has no disk there, and would reset the node: its watchdog waits %d s, and a quorum device may take 30 s",
				m.Watchdog)
		}
	}
}

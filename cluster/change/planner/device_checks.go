package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
)

// checkForDevice checks that the cluster can have a quorum device.
func checkForDevice(v *view.View, ps *problem.Problems, s DeviceSpec) {
	conf := v.Conf.Config()
	if d := conf.Quorum.Device; d != nil {
		ps.Add(problem.CodeExists, "", howto.Step("To replace the device, remove it first", howto.Tool("qdevice", "remove")),
			"the cluster already has a quorum device (%s)", cmp.Or(d.Host, "no host configured"))
		return
	}

	switch name := conf.Totem.ClusterName; {
	case name == "":
		ps.Add(problem.CodeConfigInvalid, "",
			howto.Step("Set a cluster name", howto.Tool("conf", "set", "totem.cluster_name", "NAME", "--restart")),
			"the cluster has no name, but corosync-qnetd requires one")
	case strings.ContainsAny(name, `,+="/`):
		ps.Add(problem.CodeConfigInvalid, "",
			howto.Step("Rename the cluster", howto.Tool("conf", "set", "totem.cluster_name", "NAME", "--restart")),
			"the cluster name %q contains characters that are not allowed in a certificate", name)
	}

	for _, n := range conf.Nodes {
		if n.Votes != 1 {
			ps.Add(problem.CodeDevice, n.Label(),
				howto.Step("Give the node one vote",
					howto.Tool("conf", "set", fmt.Sprintf("nodelist.node[%s].quorum_votes", n.Label()), "1")),
				"the node has %s, but a quorum device requires exactly one vote per node", problem.CountOf(n.Votes, "vote"))
		}
	}

	if len(conf.Nodes) < 2 {
		ps.Add(problem.CodeDevice, "", howto.Step("Add a second node first", howto.Tool("add", "NODE")),
			"a single-node cluster does not benefit from a quorum device: quorum would require both the node and the device")
	}

	for _, flag := range []struct{ name, key string }{
		{"LastManStanding", "last_man_standing"}, {"AutoTieBreaker", "auto_tie_breaker"}, {"AllowDownscale", "allow_downscale"},
	} {
		runsWithFlag := func(n view.Node) bool {
			return view.IsActive(&n) && slices.Contains(n.Facts.Runtime.Quorum.Flags, flag.name)
		}
		if slices.ContainsFunc(v.Nodes, runsWithFlag) {
			ps.Add(problem.CodeDevice, "",
				howto.Step("Remove the option and restart corosync", howto.Tool("conf", "unset", "quorum."+flag.key, "--restart")),
				"corosync is running with %s, which is incompatible with a quorum device", flag.key)
		}
	}

	if s.Algorithm == "ffsplit" && len(conf.Nodes)%2 == 1 {
		remedy := howto.Step("Use --algorithm lms or add another node")
		const format = "ffsplit does not improve fault tolerance with %d nodes, and reduces it by one node while the arbiter is down"
		if s.Force {
			ps.AddNote(problem.Harmless("the admin has asked for it, and only two failures at once can cost quorum"),
				problem.CodeDevice, "", remedy, format, len(conf.Nodes))
		} else {
			ps.Add(problem.CodeDevice, "", howto.Join(remedy, howto.Or("Use --force to add the quorum device anyway")), format, len(conf.Nodes))
		}
	}
}

// checkArbiter checks that the host can be the arbiter of the cluster.
func (s DeviceSpec) checkArbiter(ps *problem.Problems, v *view.View, q *node.Arbiter) {
	host := s.Host.Name
	for _, f := range v.ReachedFacts() {
		if view.IsSameMachine(f, q.Facts) {
			ps.Add(problem.CodeDevice, host, howto.Step("Use a machine outside the cluster"),
				"this machine is cluster node %s, so the arbiter would fail together with that node", f.Node)
			return
		}
	}

	if q.Facts.UID != 0 {
		*ps = append(*ps, problem.OfNode(host, q.Facts.Unread()))
	}
	if !q.Installed {
		ps.Add(problem.CodeNotInstalled, host,
			howto.Step("Install the package on the arbiter", howto.Shell(machine.InstallHint(q.Facts.OS, "corosync-qnetd"))),
			"corosync-qnetd is not installed")
		return
	}

	s.checkQnetdStart(ps, q)
	switch {
	case q.TLS == "Unsupported" && s.TLS == "required":
		ps.Add(problem.CodeDevice, host,
			howto.Join(
				howto.Step("On the arbiter, add '-s on' to COROSYNC_QNETD_OPTIONS and restart corosync-qnetd"),
				howto.Or("Alternatively, use --tls off to connect without TLS"),
			),
			"corosync-qnetd is running with TLS disabled")
	case q.TLS == "Required" && s.TLS == "off":
		ps.Add(problem.CodeDevice, host, howto.Step("Omit --tls off"),
			"corosync-qnetd accepts only TLS connections")
	}
	s.checkNamesake(ps, v, q)
}

// checkQnetdStart refuses an arbiter on which clusterctl cannot give corosync-qnetd a database, or start it.
func (s DeviceSpec) checkQnetdStart(ps *problem.Problems, q *node.Arbiter) {
	host := s.Host.Name
	hasLostDatabase := q.Active && q.Authority == "" && q.TLS != "Unsupported"
	switch {
	case q.NoUnit && !q.Active:
		remedy := howto.Join(
			howto.Step("Start corosync-qnetd, or its container, on the arbiter"),
			howto.If("If the unit is masked, unmask it on the arbiter", howto.Shell("systemctl unmask corosync-qnetd")),
		)
		if q.Authority == "" {
			remedy = howto.Join(howto.Step("First create the certificate database on the arbiter",
				howto.Shell("corosync-qnetd-certutil -i")), remedy)
		}
		ps.Add(problem.CodeDevice, host, remedy, "corosync-qnetd is not responding and cannot be started through systemd")
	case hasLostDatabase && (q.NoUnit || len(q.Clusters) > 0):
		ps.Add(problem.CodeDevice, host,
			howto.Join(
				howto.Step("Restore /etc/corosync/qnetd/nssdb on the arbiter"),
				howto.Or("Alternatively, stop corosync-qnetd; all clusters that use it will then need new certificates"),
			),
			"corosync-qnetd is still running, but its certificate authority is missing from the certificate database")
	case q.Authority == "" && q.HasDatabase:
		ps.AddNote(problem.Harmless("the database has already lost its authority, and is kept"),
			problem.CodeDevice, host,
			howto.If("If other clusters use this arbiter, restore /etc/corosync/qnetd/nssdb from a backup, or they will need new certificates"),
			"the certificate database of corosync-qnetd is damaged; it will be kept as nssdb.bak, and a new one will be created")
	}
}

// checkNamesake refuses an arbiter that already serves another cluster of this name, because it
// distinguishes clusters only by their names.
func (s DeviceSpec) checkNamesake(ps *problem.Problems, v *view.View, q *node.Arbiter) {
	name := v.Conf.Config().Totem.ClusterName
	var strangers []string
	for _, client := range q.Clusters[name] {
		isClient := func(f *node.Facts) bool { return slices.Contains(view.AddressTexts(f), client.Address) }
		listed := v.FindNode(client.Address)
		isUnreadNode := v.HasDevice() && listed >= 0 && !v.Nodes[listed].IsRead()
		if !slices.ContainsFunc(v.ReachedFacts(), isClient) && !isUnreadNode {
			strangers = append(strangers, client.Address)
		}
	}

	if len(strangers) > 0 {
		slices.Sort(strangers)
		ps.Add(problem.CodeNameTaken, s.Host.Name,
			howto.Join(
				howto.Step("Rename one of the two clusters", howto.Tool("conf", "set", "totem.cluster_name", "NAME", "--restart")),
				howto.Or("Alternatively, use a different arbiter"),
			),
			"the arbiter already serves another cluster named %s (nodes: %s)", name, problem.AndList(strangers))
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
				howto.Join(
					howto.Step(fmt.Sprintf("Open TCP port %d on %s", node.QnetdPort, s.Host.Name)),
					howto.If("If the nodes reach the arbiter at a different address, specify it with --address ADDR"),
				),
				"cannot connect to corosync-qnetd at %s port %d", s.Address, node.QnetdPort)
		}

		isWatchdogTooShort := m.Watchdog > 0 && m.Watchdog < 30
		if n.Facts.Units["sbd"].Running() && isWatchdogTooShort {
			ps.Add(problem.CodeFence, n.Name,
				howto.Say(fmt.Sprintf("Set the Pacemaker property %s to 70, and then SBD_WATCHDOG_TIMEOUT to 35 on the node.", pacemaker.WatchdogProperty(n.Facts))),
				"diskless sbd would reset the node: the watchdog timeout is %d s, but a quorum device can take 30 s to respond",
				m.Watchdog)
		}
	}
}

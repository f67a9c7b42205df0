package planner

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/internal/status"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// DeviceSpec is what qdevice add was asked for.
type DeviceSpec struct {
	Host      node.PlanNode // the arbiter: a machine outside of the cluster with corosync-qnetd
	Address   string        // how the nodes reach it
	Algorithm string        // ffsplit or lms
	TLS       string        // required, on or off
	Force     bool          // also where the cluster gains nothing by it
	IfMissing bool          // a device that is there as asked is fine; what nodes lack for it is added
}

// Check refuses what no cluster can have. It asks no node.
func (s DeviceSpec) Check() error {
	var ps problem.Problems
	if !slices.Contains([]string{"ffsplit", "lms"}, s.Algorithm) {
		ps.Add(problem.CodeBadOption, "", "use ffsplit or lms", "--algorithm %s", s.Algorithm)
	}
	if !slices.Contains([]string{"required", "on", "off"}, s.TLS) {
		ps.Add(problem.CodeBadOption, "", "use required, on or off", "--tls %s", s.TLS)
	}
	if strings.ContainsAny(s.Address, "@/ \t\n") {
		ps.Add(problem.CodeBadOption, "", "give an IP address or a host name", "--address %q", s.Address)
	}
	return ps.Err()
}

// AddDevice plans that a running cluster gets a quorum device. arbiter is what its host
// says of itself, and seen is what the nodes say, by name. The error, if any, is Problems.
//
// The daemons on the nodes can start only when the device is in corosync.conf. With
// ffsplit, the cluster expects its vote from then on, before it has the vote. With lms it
// would expect one vote less than there are nodes, which can cost quorum. So there the
// device comes without votes first, and gets them when it works.
func AddDevice(s DeviceSpec, v *view.View, arbiter *node.Arbiter, seen map[string]*node.DeviceMember) (*node.Plan, error) {
	if v.HasDevice() && s.IfMissing {
		return s.planMissing(v, arbiter, seen)
	}
	var ps problem.Problems
	CheckReadyForChange(v, &ps, false)
	checkForDevice(v, &ps, s)
	s.checkArbiter(&ps, v, arbiter)
	s.checkMembers(&ps, v, arbiter, seen)
	if err := ps.Err(); err != nil {
		return nil, err
	}
	return planTwice(func(rollouts int) (*rollout, error) {
		p := v.NewPlan()
		p.Notes, p.UntestedArbiter = slices.Clone(ps), s.untestedAddress(v, arbiter)
		r := newRollout(v, p, rollouts)
		if err := r.planDevice(s); err != nil {
			return r, err
		}
		r.noteDeviceUse()
		return r, nil
	})
}

// QnetdPort returns the TCP port at which the nodes reach corosync-qnetd.
func QnetdPort(v *view.View) int {
	if v.HasDevice() {
		return v.Conf.Config().Quorum.Device.Port
	}
	return node.QnetdPort
}

// untestedAddress returns the value of Plan.UntestedArbiter.
func (s DeviceSpec) untestedAddress(v *view.View, arbiter *node.Arbiter) string {
	if arbiter.Active {
		return ""
	}
	return net.JoinHostPort(s.Address, strconv.Itoa(QnetdPort(v)))
}

// planMissing plans what is missing for the device that the cluster has: valid certificates,
// and daemons that run. That also repairs an arbiter that was reinstalled.
func (s DeviceSpec) planMissing(v *view.View, arbiter *node.Arbiter, seen map[string]*node.DeviceMember) (*node.Plan, error) {
	var ps problem.Problems
	d := v.Conf.Config().Quorum.Device
	for _, is := range [][3]string{{"address", d.Host, s.Address}, {"algorithm", d.Algorithm, s.Algorithm}} {
		if is[1] != is[2] {
			ps.Add(problem.CodeDifferent, "", "ask for what it has, or first: "+problem.ToolCommand("qdevice", "remove"),
				"the %s of its quorum device is %s, not %s", is[0], is[1], is[2])
		}
	}
	var lack, off []string
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil || n.Facts == nil || !view.CheckUsable(n, &ps) {
			continue
		}
		state := status.DeviceOnNode(n, seen[n.Name], arbiter)
		// corosync-qnetd is started when it is asked for certificates.
		awaitsQnetd := !arbiter.Active && seen[n.Name] != nil && !seen[n.Name].Reached
		if d.TLS != "off" && state.Certificate != "valid" || awaitsQnetd {
			lack = append(lack, n.Name)
		}
		if view.IsActive(n) && !state.Voting {
			companion.CheckDevicePackage(&ps, n.Facts)
			off = append(off, n.Name)
		}
	}
	if len(lack) > 0 {
		s.TLS = d.TLS
		s.checkArbiter(&ps, v, arbiter)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p := v.NewPlan()
	p.UntestedArbiter = s.untestedAddress(v, arbiter)
	p.Notes, p.Quorum, p.Arbiter = ps, v.UnchangedQuorum(v.Conf.Config()), s.Host
	if len(lack) > 0 {
		p.Steps = append(p.Steps, companion.CertifyStep(lack, v.Conf.Config().Totem.ClusterName))
	}
	if len(off) > 0 {
		start := view.UnitStep("qdevice", node.OpStart, companion.QdeviceUnit, off)
		// it reads its certificate when it starts
		start.Do.Ops = []node.Op{node.StopUnit(companion.QdeviceUnit), node.StartUnit(companion.QdeviceUnit)}
		start.Do.Ops = append(start.Do.Ops, enableDevice(v, &p.Notes, off)...)
		start.Do.Want = companion.WantDevice(v.AsMembers(off), false)
		p.Steps = append(p.Steps, start)
	}
	return p, nil
}

// planDevice plans the steps of PlanDevice.
func (r *rollout) planDevice(s DeviceSpec) error {
	p, name := r.plan, r.conf.Config().Totem.ClusterName
	p.Arbiter = s.Host
	p.Steps = append(p.Steps, companion.CertifyStep(r.nodes, name))
	first := s.writeDevice
	if s.Algorithm == "lms" {
		first = func(f *corosyncconf.File) error {
			if err := s.writeDevice(f); err != nil {
				return err
			}
			return f.Root().Section("quorum").Section("device").Set("votes", "0")
		}
	}
	if err := r.planEdit("add the quorum device", first); err != nil {
		return err
	}
	swap, members := r.lastStep("swap"), node.MemberNames(r.members)
	// An undo takes the device out of corosync.conf first. The other way round, the last
	// node that is left would lose quorum in between.
	swap.Undo = append(swap.Undo, node.ActOn(members, companion.UnregisterDevice(), node.ResetBoot(companion.QdeviceUnit)))
	start := append([]node.Op{node.StartUnit(companion.QdeviceUnit)}, enableDevice(r.view, &p.Notes, members)...)
	p.Steps = append(p.Steps, node.Step{
		ID: "device", What: "start corosync-qdevice on " + problem.AndList(members) + " and see the quorum device vote", Class: node.ClassStart,
		Do: node.Act{Nodes: members, Ops: start, Want: r.wantDevice(r.members)},
	})
	r.device = true
	if s.Algorithm != "lms" {
		return nil
	}
	r.noRollback = "the cluster has its quorum device" // without the votes of the device, those of the nodes may be too few
	return r.planEdit("give the quorum device its votes", func(f *corosyncconf.File) error {
		f.Root().Section("quorum").Section("device").Unset("votes")
		return nil
	})
}

// enableDevice returns the operations that start corosync-qdevice at boot, on those of the
// nodes where corosync starts at boot. Elsewhere its unit would pull corosync in.
func enableDevice(v *view.View, notes *problem.Problems, nodes []string) []node.Op {
	var ops []node.Op
	var disabled []string
	for _, name := range nodes {
		switch f := v.Node(name).Facts; {
		case startsCorosyncAtBoot(f):
			op := node.EnableUnit(companion.QdeviceUnit)
			op.Node = name
			ops = append(ops, op)
		case !f.Units[companion.QdeviceUnit].Enabled:
			disabled = append(disabled, name)
		}
	}
	warnOfDisabledDevice(notes, disabled)
	if len(ops) == len(nodes) {
		return []node.Op{node.EnableUnit(companion.QdeviceUnit)}
	}
	return ops
}

// WantDevice is the state in which the quorum device votes on members.
func (r *rollout) wantDevice(members []node.Member) *node.Want {
	want := r.wantAfter(r.conf)
	want.Members, want.Device, want.Links, want.Version, want.Deadline = slices.Clone(members), true, nil, 0, companion.DeviceTime
	return want
}

// Configure returns the configuration f with the quorum device in it, under the next version.
func (s DeviceSpec) Configure(f *corosyncconf.File) ([]byte, error) {
	f = f.Clone()
	if err := s.writeDevice(f); err != nil {
		return nil, err
	}
	if err := f.BumpVersion(); err != nil {
		return nil, err
	}
	return f.Bytes(), nil
}

// writeDevice adds the device to a corosync.conf. What excludes a device goes.
func (s DeviceSpec) writeDevice(f *corosyncconf.File) error {
	if f.Config().Quorum.TwoNode {
		if err := f.SetTwoNode(false); err != nil {
			return err
		}
	}
	q := f.Root().Section("quorum")
	q.Unset("expected_votes") // corosync counts the nodes of the nodelist
	device := q.AddSection("device")
	if device == nil {
		return fmt.Errorf("the quorum section takes no device section")
	}
	settings := [][2]string{{"model", "net"}}
	if s.Algorithm != "lms" {
		settings = append(settings, [2]string{"votes", "1"})
	}
	for _, kv := range settings {
		if err := device.Set(kv[0], kv[1]); err != nil {
			return err
		}
	}
	net := device.AddSection("net")
	if net == nil {
		return fmt.Errorf("the device section takes no net section")
	}
	for _, kv := range [][2]string{{"host", s.Address}, {"algorithm", s.Algorithm}, {"tls", s.TLS}} {
		if err := net.Set(kv[0], kv[1]); err != nil {
			return err
		}
	}
	return nil
}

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
		ps.Add(problem.CodeConfigInvalid, "", "give it one: "+problem.ToolCommand("conf", "set", "totem.cluster_name", "NAME", "--restart"),
			"the cluster has no name, by which corosync-qnetd could know it")
	case strings.ContainsAny(name, `,+="/`):
		ps.Add(problem.CodeConfigInvalid, "", "give it another one: "+problem.ToolCommand("conf", "set", "totem.cluster_name", "NAME", "--restart"),
			"the name %q cannot be in a certificate", name)
	}
	for _, n := range conf.Nodes {
		if n.Votes != 1 {
			ps.Add(problem.CodeDevice, n.Label(), problem.ToolCommand("conf", "set", fmt.Sprintf("nodelist.node[%s].quorum_votes", n.Label()), "1"),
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
		if slices.ContainsFunc(v.Nodes, func(n view.Node) bool {
			return view.IsActive(&n) && slices.Contains(n.Facts.Runtime.Quorum.Flags, flag.name)
		}) {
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
			ps.Add(problem.CodeDevice, host, "use a machine outside of the cluster", "it is node %s: the arbiter would fail together with it", f.Node)
			return
		}
	}
	if q.Facts.UID != 0 {
		ps.Add(problem.CodeNotRoot, host, "log in as root (-l root), or give --sudo", "the login is not root")
	}
	if !q.Installed {
		ps.Add(problem.CodeNotInstalled, host, "install it: "+machine.InstallHint(q.Facts.OS, "corosync-qnetd"),
			"corosync-qnetd is not installed there")
		return
	}
	s.checkQnetdStart(ps, q)
	switch {
	case q.TLS == "Unsupported" && s.TLS == "required":
		ps.Add(problem.CodeDevice, host, "set -s on in COROSYNC_QNETD_OPTIONS there and restart corosync-qnetd, or give --tls off",
			"corosync-qnetd runs there without TLS")
	case q.TLS == "Required" && s.TLS == "off":
		ps.Add(problem.CodeDevice, host, "leave out --tls off", "corosync-qnetd accepts only connections with TLS there")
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

// checkNamesake refuses an arbiter that already serves another cluster of this name: it
// tells clusters apart by nothing else.
func (s DeviceSpec) checkNamesake(ps *problem.Problems, v *view.View, q *node.Arbiter) {
	name := v.Conf.Config().Totem.ClusterName
	var strangers []string
	for _, client := range q.Clusters[name] {
		if !slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return slices.Contains(view.AddressTexts(f), client.Address) }) {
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
func (s DeviceSpec) checkMembers(ps *problem.Problems, v *view.View, arbiter *node.Arbiter, seen map[string]*node.DeviceMember) {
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
		if n.Facts.Units["sbd"].Running() && m.Watchdog > 0 && m.Watchdog < 30 {
			ps.Add(problem.CodeFence, n.Name, "set SBD_WATCHDOG_TIMEOUT to 35 there, and pacemaker's stonith-watchdog-timeout to 70",
				"sbd has no disk there, and would reset the node: its watchdog waits %d s, and a quorum device may take 30 s", m.Watchdog)
		}
	}
}

// noteDeviceUse says what a quorum device is good for, where that may surprise.
func (r *rollout) noteDeviceUse() {
	conf := r.conf.Config()
	with, without := view.CountSurvivable(r.votesAfter(conf, r.members)), view.CountSurvivable(view.VotesAfter(conf, r.members))
	if without == 0 {
		r.plan.Notes.Warn(problem.CodeDevice, "", "",
			"with the quorum device %s may fail; while its host is down, none may", problem.CountOf(with, "node"))
	}
}

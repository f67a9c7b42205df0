package cluster

import (
	"fmt"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// qdevice is the daemon of a quorum device, corosync-qdevice. It asks the device for its
// vote, and each node counts only what its own daemon says. systemd stops the daemon with
// corosync, but does not start it with corosync.
type qdevice struct{ noMoments }

const qdeviceUnit = "corosync-qdevice"

func (qdevice) units(v *View) []string {
	if !v.hasDevice() {
		return nil
	}
	return []string{qdeviceUnit}
}

// aroundStop starts the daemon again where it ran, and waits for its vote before another node
// may be stopped. The daemon is not stopped before corosync: without the vote, the
// node may lose quorum in between. An undo that starts corosync again starts the daemon, too.
func (qdevice) aroundStop(v *View, s serviceStop) (before, after []Step) {
	nodes := slices.DeleteFunc(slices.Clone(s.nodes), func(name string) bool {
		return !v.hasDevice() || !v.node(name).Facts.Units[qdeviceUnit].Running()
	})
	if len(nodes) == 0 || s.id == "" {
		return nil, nil
	}
	start := unitStep("vote-"+s.id, OpStart, qdeviceUnit, nodes)
	start.Undo = nil
	start.Do.Want = wantDevice(v.asMembers(nodes), !v.hasDeviceVotes())
	return nil, []Step{start}
}

// wantDevice is the state in which the quorum device votes on nodes. If it may stay silent,
// that is only a warning.
func wantDevice(nodes []Member, mayBeSilent bool) *Want {
	return &Want{Members: nodes, Device: true, Soft: mayBeSilent, Deadline: deviceTime}
}

// asMembers returns listed nodes with their ids.
func (v *View) asMembers(names []string) []Member {
	members := make([]Member, len(names))
	for i, name := range names {
		members[i] = Member{Name: name, ID: v.node(name).Conf.ID}
	}
	return members
}

// afterStart starts the daemon where it does not run. Without a certificate it would not
// start: see PlanDevice.
func (qdevice) afterStart(v *View, nodes, _ []string, _ bool) []Step {
	if !v.hasDevice() {
		return nil
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(name string) bool {
		u := v.node(name).Facts.Units[qdeviceUnit]
		return u.Running() || !u.Loaded || !v.node(name).Facts.Certified && v.Conf.Config().Quorum.Device.TLS != "off"
	})
	if len(nodes) == 0 {
		return nil
	}
	start := unitStep("qdevice", OpStart, qdeviceUnit, nodes)
	start.Do.Want = wantDevice(v.asMembers(nodes), true)
	return []Step{start}
}

// beforeJoin gives new nodes their certificates.
func (qdevice) beforeJoin(_ *Problems, j *joining) []Step {
	if !j.members.hasDevice() {
		return nil
	}
	nodes := make([]string, len(j.facts))
	for i, f := range j.facts {
		nodes[i] = f.Node
	}
	return []Step{certifyStep(nodes, j.members.Conf.Config().Totem.ClusterName)}
}

// joinCluster starts the daemon on new nodes, which count the device only then.
func (qdevice) joinCluster(j *joining, nodes []string, id string, _ node.PlannedFile) []Step {
	if !j.members.hasDevice() {
		return nil
	}
	start := unitStep("qdevice-"+id, OpStart, qdeviceUnit, nodes)
	start.Do.Ops = append(start.Do.Ops, node.EnableUnit(qdeviceUnit))
	added := slices.DeleteFunc(slices.Clone(j.added), func(m Member) bool { return !slices.Contains(nodes, m.Name) })
	start.Do.Want = wantDevice(added, !j.members.hasDeviceVotes())
	return []Step{start}
}

// leaveCluster sets key and certificate of a node that leaves aside. Its daemon has stopped
// with corosync by then, at times with an error that would leave the unit failed.
func (qdevice) leaveCluster(v *View) (stop, off, undo []Op) {
	if !v.hasDevice() {
		return nil, nil, nil
	}
	return nil, []Op{unregisterDevice(), node.MoveAside(CertificatePath)}, []Op{node.RestoreFile(CertificatePath)}
}

// checkJoin checks that new nodes can use the quorum device of the cluster.
func (qdevice) checkJoin(ps *Problems, j *joining) {
	if !j.members.hasDevice() {
		return
	}
	for _, f := range j.facts {
		checkDevicePackage(ps, f)
	}
	conf := j.members.Conf.Config()
	warnOfOddNodes(ps, conf.Quorum.Device, len(conf.Nodes)+len(j.facts))
}

// checkDeviceVotes refuses new nodes that are to have other than one vote in a cluster with
// a quorum device.
func checkDeviceVotes(ps *Problems, v *View, nodes []NodeSpec) {
	for _, n := range nodes {
		if v.hasDevice() && n.Votes != nil && *n.Votes != 1 {
			ps.Add(CodeDevice, n.Name, "leave votes out", "it is to have %s: with a quorum device each node must have one", problem.CountOf(*n.Votes, "vote"))
		}
	}
}

// checkDeviceLeave checks that the quorum device can work without the nodes that leave.
func (v *View) checkDeviceLeave(ps *Problems, leaving []*ViewNode) {
	device := v.Conf.Config().Quorum.Device
	if device == nil || len(leaving) == 0 {
		return
	}
	for _, n := range leaving {
		if device.TieBreaker == fmt.Sprint(n.Conf.ID) {
			ps.Add(CodeDevice, n.Name, problem.ToolCommand("conf", "unset", "quorum.device.net.tie_breaker", "--restart"), "the quorum device decides a tie by this node (quorum.device.net.tie_breaker)")
		}
		if n.Facts == nil {
			ps.Warn(CodeDevice, n.Name, "", "if it starts with its old files while it reaches %s, it can block the quorum device: its certificate cannot be revoked", device.Host)
		}
	}
	left := len(v.Conf.Config().Nodes) - len(leaving)
	if left == 1 {
		ps.Add(CodeDevice, "", "first: "+problem.ToolCommand("qdevice", "remove"), "one node would be left, which would depend on the quorum device")
		return
	}
	warnOfOddNodes(ps, device, left)
}

// warnOfOddNodes warns that ffsplit gains nothing with an odd number of nodes.
func warnOfOddNodes(ps *Problems, device *corosyncconf.Device, nodes int) {
	if device.Algorithm == "ffsplit" && nodes%2 == 1 {
		ps.Warn(CodeDevice, "", "add one more node, or remove the device: "+problem.ToolCommand("qdevice", "remove"),
			"the quorum device gains nothing with %d nodes, and while its host is down one node less may fail", nodes)
	}
}

// recertifyDevice gets new certificates. The arbiter knows the cluster by the name in them.
func recertifyDevice(v *View, nodes []string, name string) []Step {
	if !v.hasDevice() {
		return nil
	}
	return []Step{certifyStep(nodes, name)}
}

package companion

import (
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// QdeviceUnit is the systemd unit of the quorum device's daemon on a node. The daemon asks the device for its
// vote, and each node counts only what its own daemon says. systemd stops it with corosync, but does not start it.
const QdeviceUnit = "corosync-qdevice"

// DeviceVotesOn is the state in which the quorum device votes on nodes. If it may stay silent,
// that is only a warning.
func DeviceVotesOn(nodes []node.Member, mayBeSilent bool) *node.Postcondition {
	return &node.Postcondition{Members: nodes, Device: true, Soft: mayBeSilent, Deadline: DeviceTime}
}

// certifyNewNodes gives new nodes their certificates.
func certifyNewNodes(j *view.Joining) []node.Step {
	if !j.Members.HasDevice() {
		return nil
	}
	return []node.Step{CertifyStep(node.NamesOf(j.Facts), j.Members.Conf.Config().Totem.ClusterName)}
}

// startDeviceOnNewNodes starts the daemon on new nodes, which count the device only then.
func startDeviceOnNewNodes(j *view.Joining, nodes []string, id string) []node.Step {
	if !j.Members.HasDevice() {
		return nil
	}
	start := view.StartStep("qdevice-"+id, QdeviceUnit, nodes)
	start.Do.Ops = append(start.Do.Ops, j.BootOp(QdeviceUnit))
	start.Undo = []node.Act{ha.LeaveIfVacantAct(j, nodes, op.ResetUnit(QdeviceUnit))}
	added := lists.Filter(j.Added, func(m node.Member) bool { return slices.Contains(nodes, m.Name) })
	start.Do.Postcondition = DeviceVotesOn(added, !j.Members.HasDeviceVotes())
	return []node.Step{start}
}

// deviceLockOutOps sets key and certificate of a node that leaves aside. Its daemon has stopped
// with corosync by then, at times with an error that would leave the unit failed.
func deviceLockOutOps(v *view.View) (off, undo []op.Op) {
	if !v.HasDevice() {
		return nil, nil
	}
	return []op.Op{UnregisterDevice(), op.MoveAside(node.CertificatePath)}, []op.Op{op.RestoreFile(node.CertificatePath)}
}

// checkDeviceJoin checks that new nodes can use the quorum device of the cluster.
func checkDeviceJoin(ps *problem.Problems, j *view.Joining) {
	if !j.Members.HasDevice() {
		return
	}
	for _, f := range j.Facts {
		CheckDevicePackage(ps, f)
	}
	conf := j.Members.Conf.Config()
	warnOfOddNodes(ps, conf.Quorum.Device, len(j.Members.Names())+len(j.Facts))
}

// CheckDeviceVotes refuses new nodes that are to have other than one vote in a cluster with
// a quorum device.
func CheckDeviceVotes(ps *problem.Problems, v *view.View, nodes []machine.NodeSpec) {
	for _, n := range nodes {
		if v.HasDevice() && n.Votes != nil && *n.Votes != 1 {
			ps.Add(problem.CodeDevice, n.Name, howto.Step("Omit the votes option"),
				"cannot assign %s: with a quorum device, every node must have exactly one vote", problem.CountOf(*n.Votes, "vote"))
		}
	}
}

// CheckDeviceLeave checks that the quorum device can work without the nodes that leave.
func CheckDeviceLeave(v *view.View, ps *problem.Problems, leaving []*view.Node) {
	device := v.Conf.Config().Quorum.Device
	if device == nil || len(leaving) == 0 {
		return
	}
	for _, n := range leaving {
		if device.TieBreaker == fmt.Sprint(n.Conf.ID) {
			ps.Add(problem.CodeDevice, n.Name,
				howto.Step("Unset the tie breaker first", howto.Tool("conf", "unset", "quorum.device.net.tie_breaker", "--restart")),
				"the node is the quorum device's tie breaker (quorum.device.net.tie_breaker)")
		}
		if n.Facts == nil {
			ps.AddNote(problem.Harmless("with --offline, the admin has declared that the node does not return with its files"),
				problem.CodeDevice, n.Name, howto.Step("Delete "+node.CertificatePath+" on the node before reconnecting it to this network"),
				"the node's certificate cannot be revoked; if the node starts with its old files and can reach %s, it may block the quorum device",
				device.Host)
		}
	}

	left := len(v.Names()) - len(leaving)
	dependsOnDevice := v.HasDeviceVotes() && !slices.ContainsFunc(leaving, view.IsActive)
	switch {
	case left != 1:
		warnOfOddNodes(ps, device, left)
	case dependsOnDevice: // the removal takes nothing from it, and the device is ready for a successor
		ps.AddNote(problem.Harmless("the nodes that leave are down, so the last one depends on the device already"),
			problem.CodeDevice, "",
			howto.Join(howto.Step("Add a second node", howto.Tool("add", "NODE")),
				howto.Or("Alternatively, remove the quorum device", howto.Tool("qdevice", "remove"))),
			"only one node will remain, and its quorum may still depend on the quorum device")
	default:
		ps.Add(problem.CodeDevice, "", howto.Step("Remove the quorum device first", howto.Tool("qdevice", "remove")),
			"only one node would remain, and it would depend on the quorum device")
	}
}

// warnOfOddNodes warns that ffsplit gains nothing with an odd number of nodes.
func warnOfOddNodes(ps *problem.Problems, device *corosyncconf.Device, nodes int) {
	if device.Algorithm == "ffsplit" && nodes%2 == 1 {
		ps.AddNote(problem.Harmless("the cluster keeps quorum if the device or any one node fails"),
			problem.CodeDevice, "", howto.Step("Add another node, or remove the quorum device", howto.Tool("qdevice", "remove")),
			"a quorum device has no benefit with %d nodes; if the device goes down, "+
				"the number of node failures that the cluster can tolerate drops by one", nodes)
	}
}

// RecertifyDevice gets new certificates. The arbiter knows the cluster by the name in them.
func RecertifyDevice(v *view.View, nodes []string, name string) []node.Step {
	if !v.HasDevice() {
		return nil
	}
	return []node.Step{CertifyStep(nodes, name)}
}

// CertifyStep returns the step that gives nodes their keys and certificates for the
// quorum device of a cluster. The Executor gets the certificates before it begins.
func CertifyStep(nodes []string, clusterName string) node.Step {
	return node.Step{
		ID: "certify", What: "install the quorum device keys and certificates on " + problem.AndList(nodes), Class: node.ClassPrepare,
		Do:   node.ActOn(nodes, op.InstallCertificate(node.CertificatePath, clusterName)),
		Undo: []node.Act{node.ActOn(nodes, op.RestoreFile(node.CertificatePath))},
	}
}

// DeviceTime is how long a quorum device may take to vote on a node: corosync-qdevice
// connects, and corosync-qnetd may wait for a connection that is gone. See
// corosync-qdevice(8), sync_timeout.
const DeviceTime = 60 * time.Second

// UnregisterDevice stops the daemon of the quorum device for good.
func UnregisterDevice() op.Op { return op.UnregisterDevice(QdeviceUnit) }

// CheckDevicePackage refuses a node without the daemon of a quorum device.
func CheckDevicePackage(ps *problem.Problems, f *node.Facts) {
	if !f.Units[QdeviceUnit].Loaded {
		ps.Add(problem.CodeNotInstalled, f.Node,
			howto.Step("On the node, install corosync-qdevice", howto.Shell(machine.InstallHint(f.OS, "corosync-qdevice"))),
			"corosync-qdevice is not installed")
	}
}

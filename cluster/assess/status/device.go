package status

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Device is the state of a quorum device. Its JSON is that of `qdevice status -o json`.
type Device struct {
	Schema              int              `json:"schema"`
	Host                string           `json:"host"`    // the arbiter's own name, if it answers
	Address             string           `json:"address"` // how the nodes reach it
	Model               string           `json:"model"`
	Algorithm           string           `json:"algorithm"`
	Votes               int              `json:"votes"`
	TLS                 string           `json:"tls"`
	State               DeviceState      `json:"state"`
	Nodes               []DeviceNode     `json:"nodes"`
	Arbiter             DeviceArbiter    `json:"arbiter"`
	Survives            int              `json:"survives"`              // how many nodes may fail
	SurvivesWithoutHost int              `json:"survives_without_host"` // the same while the arbiter is down
	Problems            problem.Problems `json:"problems"`
}

// DeviceState says where a quorum device votes.
type DeviceState string

// The states of a quorum device.
const (
	DeviceNone    DeviceState = "none"    // there is no device
	DeviceVotes   DeviceState = "voting"  // on every member
	DevicePartial DeviceState = "partial" // on some members
	DeviceSilent  DeviceState = "silent"  // on no member
	DeviceUnknown DeviceState = "unknown" // no member could be queried
)

// DeviceNode is the quorum device as one node sees it.
type DeviceNode struct {
	Name        string `json:"name"`
	Voting      bool   `json:"voting"`      // the node counts the votes of the device
	Alive       bool   `json:"alive"`       // corosync-qdevice answers corosync there
	State       string `json:"state"`       // connected, connecting, failed, disconnected, stopped or unknown
	Certificate string `json:"certificate"` // valid, invalid, foreign (of another authority), missing or unknown
}

// DeviceArbiter is the host of a quorum device.
type DeviceArbiter struct {
	Reachable bool   `json:"reachable"` // clusterctl can log in
	Version   string `json:"version"`   // of corosync-qnetd
	Clusters  int    `json:"clusters"`  // how many it serves
}

// deviceState returns where the device votes, as the members report it.
func deviceState(v *view.View) DeviceState {
	if !v.HasDevice() {
		return DeviceNone
	}
	with, all := v.CountDeviceVoters()
	switch {
	case all == 0 && v.HasUnreadableNode():
		return DeviceUnknown
	case with == 0:
		return DeviceSilent
	case with < all:
		return DevicePartial
	}
	return DeviceVotes
}

// NewDevice combines what the nodes and the arbiter say. arbiter is nil if it does not
// answer, and err is the reason.
func NewDevice(v *view.View, seen map[string]*node.DeviceMember, arbiter *node.Arbiter, err error) *Device {
	s := &Device{Schema: 1, State: deviceState(v), Nodes: []DeviceNode{}, Problems: problem.Problems{}}
	s.Problems = append(s.Problems, splitbrain.Find(v)...)
	conf := v.EffectiveConfig()
	main := v.MainInModel()
	s.Survives, s.SurvivesWithoutHost = main.CountSurvivableNodes(), main.WithoutDevice().CountSurvivableNodes()
	d := conf.Quorum.Device
	if d == nil {
		return s
	}
	s.Host, s.Address, s.Model, s.Algorithm, s.Votes, s.TLS = d.Host, d.Host, d.Model, d.Algorithm, conf.DeviceVotes(), d.TLS
	if arbiter != nil {
		s.Host = arbiter.Facts.Hostname
		s.Arbiter = DeviceArbiter{Reachable: true, Version: arbiter.Version, Clusters: len(arbiter.Clusters)}
	}
	found := problem.Findings{Problems: s.Problems}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil {
			continue
		}
		if len(advice.WhyNodeUnknown(n)) > 0 {
			s.Nodes = append(s.Nodes, DeviceOnNode(v, n, nil, arbiter))
			continue
		}
		state := DeviceOnNode(v, n, seen[n.Name], arbiter)
		s.Nodes = append(s.Nodes, state)
		if m := seen[n.Name]; m != nil && m.ToolErr != nil && (state.State == "unknown" || state.Certificate == "unknown") {
			found.Warn(problem.CodeNoAnswer, n.Name, howto.Step("Install or repair the tool that failed"),
				"cannot query the quorum device: %v", m.ToolErr)
		}
		if view.IsActive(n) && !state.Voting {
			found.Append(DeviceProblem(v, n, seen[n.Name], arbiter, err))
		}
	}
	found.Append(advice.WhyUnknown(v)...)
	if arbiter == nil {
		p := problem.OfNode(d.Host, err)
		p.Message = "cannot query the arbiter: " + p.Message
		found.Report(problem.Warning, p)
	} else {
		found.Append(StrangersAt(v, arbiter)...)
	}
	s.Problems = found.Problems
	return s
}

// DeviceOnNode returns what a node says of the device. m is nil if it was not asked.
func DeviceOnNode(v *view.View, n *view.Node, m *node.DeviceMember, arbiter *node.Arbiter) DeviceNode {
	d := DeviceNode{Name: n.Name, State: "unknown", Certificate: "unknown"}
	if view.IsActive(n) {
		q := n.Facts.Runtime.Quorum
		d.Voting = node.HasDeviceVote(q)
		for _, row := range q.Members {
			d.Alive = d.Alive || row.NodeID == q.NodeID && strings.HasPrefix(row.Qdevice, "A,")
		}
	}
	if m == nil {
		return d
	}
	switch {
	case m.Daemon == nil && m.ToolErr != nil && n.Facts.Units["corosync-qdevice"].Running():
	case m.Daemon == nil:
		d.State = "stopped"
	case m.Daemon["State"] == "Connect failed":
		d.State = "failed"
	case m.Daemon["State"] != "":
		d.State = strings.ToLower(m.Daemon["State"])
	}
	switch {
	case m.Certificate == "" && m.ToolErr != nil && n.Facts.Certified:
	case m.Certificate == "":
		d.Certificate = "missing"
	case !m.Valid, !d.Voting && isForOtherCluster(v, m):
		d.Certificate = "invalid"
	case hasOtherAuthority(arbiter, m):
		d.Certificate = "foreign"
	default:
		d.Certificate = "valid"
	}
	return d
}

// isForOtherCluster reports whether a node's certificate has a former name of the cluster. While a member still runs with that
// name, a new certificate would do harm: the arbiter would see two clusters, and give each its vote.
func isForOtherCluster(v *view.View, m *node.DeviceMember) bool {
	stillUsesIt := func(f *node.Facts) bool {
		if f.Runtime == nil {
			return false
		}
		name, _ := f.Runtime.CmapValue("totem.cluster_name")
		return name.Text == m.Certificate
	}
	return m.Certificate != v.EffectiveConfig().Totem.ClusterName && !slices.ContainsFunc(v.ReachedFacts(), stillUsesIt)
}

// hasOtherAuthority reports whether the arbiter has lost the certificate authority that a node
// trusts. An authority that cannot be read may still exist: the login may not be root, or
// corosync-qnetd may run in a container on that host.
func hasOtherAuthority(arbiter *node.Arbiter, m *node.DeviceMember) bool {
	switch {
	case arbiter == nil:
		return false
	case arbiter.Authority != "":
		return arbiter.Authority != m.Authority
	}
	return arbiter.Facts.UID == 0 && !m.Reached
}

// describeAuthority tells certificate authorities apart, which all have the same name.
func describeAuthority(certificate string) string {
	block, _ := pem.Decode([]byte(certificate))
	if block == nil {
		return "unreadable"
	}
	text := "SHA-256 " + node.Hash(block.Bytes)[:12]
	if parsed, err := x509.ParseCertificate(block.Bytes); err == nil {
		text += ", created " + parsed.NotBefore.UTC().Format("2006-01-02 15:04 UTC")
	}
	return text
}

// RepairDeviceCommand returns the command that gives the arbiter and the nodes what they lack
// for the configured quorum device.
func RepairDeviceCommand(v *view.View, arbiter *node.Arbiter) howto.Command {
	words := []string{"qdevice", "add", strings.TrimPrefix(v.ArbiterTarget().Addresses[0], "root@"), "--if-missing"}
	if algorithm := v.Conf.Config().Quorum.Device.Algorithm; algorithm != "ffsplit" {
		words = append(words, "--algorithm", algorithm)
	}
	if arbiter != nil && !arbiter.Installed {
		words = append(words, "--prepare")
	}
	return howto.Tool(words...)
}

// RepairDeviceRemedy returns the remedy of a DeviceProblem that RepairDeviceCommand alone solves. doctor recognises such a
// problem by it.
func RepairDeviceRemedy(v *view.View, arbiter *node.Arbiter) howto.Remedy {
	return howto.Step("Repair the quorum device setup", RepairDeviceCommand(v, arbiter))
}

// DeviceProblem says why the device does not vote on a node. arbiter is nil if it was not asked
// or does not answer, and arbiterErr is the reason.
func DeviceProblem(v *view.View, n *view.Node, m *node.DeviceMember, arbiter *node.Arbiter, arbiterErr error) problem.Problem {
	conf, d := v.Conf.Config().Quorum.Device, DeviceOnNode(v, n, m, arbiter)
	host, repair := conf.Host, RepairDeviceRemedy(v, arbiter)
	const silent = "the quorum device is not voting: "
	silently := func(remedy howto.Remedy, format string, args ...any) problem.Problem {
		return problem.New(problem.CodeDeviceSilent, n.Name, remedy, silent+format, args...)
	}
	untrusted := func(remedy howto.Remedy, format string, args ...any) problem.Problem {
		return problem.New(problem.CodeCertificate, n.Name, remedy, silent+format, args...)
	}
	usesTLS := conf.TLS != "off"
	failsHandshake := usesTLS && m != nil && m.Reached && d.State != "stopped" && d.State != "connected"
	switch {
	case usesTLS && (d.Certificate == "missing" || d.Certificate == "invalid"):
		return silently(repair, "the node's certificate is %s", d.Certificate)
	case usesTLS && d.Certificate == "foreign" && arbiter.Authority == "":
		return untrusted(repair,
			"%s no longer has the certificate authority that signed the node's certificate; it may have been reinstalled", host)
	case usesTLS && d.Certificate == "foreign":
		return untrusted(repair,
			"%s has a new certificate authority (%s) and may have been reinstalled, but the node still trusts the old one (%s)",
			host, describeAuthority(arbiter.Authority), describeAuthority(m.Authority))
	case failsHandshake && arbiterErr != nil:
		login := problem.OfNode(host, arbiterErr)
		remedy := howto.Join(howto.Step("Fix the SSH login to "+host+" first"), login.Remedy,
			howto.Step("Then repair the quorum device setup", RepairDeviceCommand(v, arbiter)))
		return untrusted(remedy,
			"the node reaches corosync-qnetd but cannot establish a session; %s may have been reinstalled with a new certificate authority "+
				"(clusterctl cannot log in to check: %s)", host, login.Message)
	case m != nil && !m.Reached && arbiter != nil && !arbiter.Active && !arbiter.NoUnit:
		return silently(repair, "corosync-qnetd is not running on %s", host)
	case m != nil && !m.Reached && arbiter != nil && arbiter.Active && !arbiter.NoUnit:
		openPort := howto.Tool(lists.AppendNew(RepairDeviceCommand(v, arbiter).ToolArgs(), "--prepare")...)
		return silently(howto.Join(howto.Step("Open its TCP port in the arbiter's firewall", openPort),
			howto.If("If that does not help, check the network between the node and the arbiter")),
			"the node cannot reach corosync-qnetd, which is running on %s", host)
	case m != nil && !m.Reached:
		return silently(howto.Step(fmt.Sprintf("Check that corosync-qnetd is running on %s and that its TCP port is open", host)),
			"the node cannot reach corosync-qnetd on %s", host)
	case d.State == "stopped":
		return silently(howto.Step("Start the node's cluster services", howto.Tool("start", n.Name)),
			"corosync-qdevice is not running")
	case d.State == "connected" && arbiter != nil && len(StrangersAt(v, arbiter)) > 0:
		stranger := StrangersAt(v, arbiter)[0]
		return silently(stranger.Remedy, "%s", stranger.Message)
	case d.State == "connected":
		return silently(howto.Step("Check that all nodes have the same corosync.conf", howto.Tool("status")),
			"either %s has not decided yet, or it gave the vote to another partition", host)
	}
	return silently(howto.Step("Check the log on the node", howto.Shell("journalctl -u corosync-qdevice")),
		"the corosync-qdevice state is %q", d.State)
}

// StrangersAt warns of machines that are connected to the arbiter as nodes of the cluster,
// and are not on its list. They can keep the device from voting.
func StrangersAt(v *view.View, arbiter *node.Arbiter) problem.Problems {
	var ps problem.Problems
	conf := v.EffectiveConfig()
	clients := arbiter.Clusters[conf.Totem.ClusterName]
	for _, id := range slices.Sorted(maps.Keys(clients)) {
		if !view.HasNodeID(conf.Nodes, id) {
			remedy := howto.Join(howto.Step("Find out which machine has the address "+clients[id].Address),
				howto.If("If it was removed from this cluster, stop and disable its cluster services",
					howto.Manual("systemctl disable --now corosync-qdevice corosync")))
			ps.Add(problem.CodeDeviceSilent, "", remedy,
				"a machine that is not in the nodelist (node id %d at %s) is connected to the arbiter as a member "+
					"and can block the quorum device",
				id, clients[id].Address)
		}
	}
	return ps
}

package cluster

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// DeviceStatus is the state of a quorum device. Its JSON is that of `qdevice status -o json`.
type DeviceStatus struct {
	Schema              int           `json:"schema"`
	Host                string        `json:"host"`    // the arbiter's own name, if it answers
	Address             string        `json:"address"` // how the nodes reach it
	Model               string        `json:"model"`
	Algorithm           string        `json:"algorithm"`
	Votes               int           `json:"votes"`
	TLS                 string        `json:"tls"`
	State               DeviceState   `json:"state"`
	Nodes               []DeviceNode  `json:"nodes"`
	Arbiter             DeviceArbiter `json:"arbiter"`
	Survives            int           `json:"survives"`              // how many nodes may fail
	SurvivesWithoutHost int           `json:"survives_without_host"` // the same while the arbiter is down
	Problems            Problems      `json:"problems"`
}

// DeviceState says where a quorum device votes.
type DeviceState string

// The states of a quorum device.
const (
	DeviceNone    DeviceState = "none"    // there is no device
	DeviceVotes   DeviceState = "voting"  // on every member
	DevicePartial DeviceState = "partial" // on some members
	DeviceSilent  DeviceState = "silent"  // on no member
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
func (v *View) deviceState() DeviceState {
	if !v.hasDevice() {
		return DeviceNone
	}
	with, all := v.countDeviceVoters()
	switch {
	case with == 0:
		return DeviceSilent
	case with < all:
		return DevicePartial
	}
	return DeviceVotes
}

// DeviceStatus asks the nodes and the arbiter about the quorum device of a cluster.
func (c *Connector) DeviceStatus(ctx context.Context, v *View, nodes map[string]Node) *DeviceStatus {
	if !v.hasDevice() {
		return newDeviceStatus(v, nil, nil, nil)
	}
	d := v.Conf.Config().Quorum.Device
	var seen map[string]*DeviceMember
	looked := make(chan struct{})
	go func() {
		defer close(looked)
		seen = lookAtMembers(ctx, v, nodes, d.Host, d.Port)
	}()
	arbiter, err := c.lookAtArbiter(ctx, v.arbiterTarget())
	<-looked
	return newDeviceStatus(v, seen, arbiter, err)
}

// newDeviceStatus combines what the nodes and the arbiter say. arbiter is nil if it does not
// answer, and err is the reason.
func newDeviceStatus(v *View, seen map[string]*DeviceMember, arbiter *Arbiter, err error) *DeviceStatus {
	s := &DeviceStatus{Schema: 1, State: v.deviceState(), Nodes: []DeviceNode{}, Problems: Problems{}}
	conf := v.effectiveConfig()
	_, voting := v.votingNow(conf)
	s.Survives = countSurvivable(voting)
	for i := range voting.Nodes {
		voting.Nodes[i].Device = false
	}
	s.SurvivesWithoutHost = countSurvivable(voting)
	d := conf.Quorum.Device
	if d == nil {
		return s
	}
	s.Host, s.Address, s.Model, s.Algorithm, s.Votes, s.TLS = d.Host, d.Host, d.Model, d.Algorithm, votingRules(conf).Device, d.TLS
	if arbiter != nil {
		s.Host = arbiter.Facts.Hostname
		s.Arbiter = DeviceArbiter{Reachable: true, Version: arbiter.Version, Clusters: len(arbiter.Clusters)}
	}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil {
			continue
		}
		state := n.deviceNode(seen[n.Name], arbiter)
		s.Nodes = append(s.Nodes, state)
		if n.isActive() && !state.Voting {
			s.Problems = append(s.Problems, deviceProblem(v, n, seen[n.Name], arbiter, err))
		}
	}
	if arbiter == nil {
		p := NodeProblem(d.Host, err)
		p.Severity = Warning
		p.Message = "the arbiter cannot be asked: " + p.Message
		s.Problems = append(s.Problems, p)
		return s
	}
	s.Problems = append(s.Problems, v.strangersAt(arbiter)...)
	return s
}

// deviceNode returns what a node says of the device. m is nil if it was not asked.
func (n *ViewNode) deviceNode(m *DeviceMember, arbiter *Arbiter) DeviceNode {
	d := DeviceNode{Name: n.Name, State: "unknown", Certificate: "unknown"}
	if n.isActive() {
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
	case m.Daemon == nil:
		d.State = "stopped"
	case m.Daemon["State"] == "Connect failed":
		d.State = "failed"
	case m.Daemon["State"] != "":
		d.State = strings.ToLower(m.Daemon["State"])
	}
	switch {
	case m.Certificate == "":
		d.Certificate = "missing"
	case !m.Valid:
		d.Certificate = "invalid"
	case hasOtherAuthority(arbiter, m):
		d.Certificate = "foreign"
	default:
		d.Certificate = "valid"
	}
	return d
}

// hasOtherAuthority reports whether the arbiter has lost the certificate authority that a node
// trusts. An authority that cannot be read may still exist: the login may not be root, or
// corosync-qnetd may run in a container on that host.
func hasOtherAuthority(arbiter *Arbiter, m *DeviceMember) bool {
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

// repairDeviceCommand returns the command that gives the arbiter and the nodes what they lack
// for the configured quorum device.
func repairDeviceCommand(v *View, arbiter *Arbiter) string {
	words := []string{"qdevice", "add", strings.TrimPrefix(v.arbiterTarget().Addresses[0], "root@"), "--if-missing"}
	if algorithm := v.Conf.Config().Quorum.Device.Algorithm; algorithm != "ffsplit" {
		words = append(words, "--algorithm", algorithm)
	}
	if arbiter != nil && !arbiter.Installed {
		words = append(words, "--prepare")
	}
	return problem.ToolCommand(words...)
}

// deviceProblem says why the device does not vote on a node. arbiter is nil if it was not asked
// or does not answer, and arbiterErr is the reason.
func deviceProblem(v *View, n *ViewNode, m *DeviceMember, arbiter *Arbiter, arbiterErr error) Problem {
	conf, d := v.Conf.Config().Quorum.Device, n.deviceNode(m, arbiter)
	host, repair := conf.Host, repairDeviceCommand(v, arbiter)
	const silent = "the quorum device does not vote there: "
	silently := func(remedy, format string, args ...any) Problem {
		return problem.New(Error, CodeDeviceSilent, n.Name, remedy, silent+format, args...)
	}
	untrusted := func(remedy, format string, args ...any) Problem {
		return problem.New(Error, problem.CodeCertificate, n.Name, remedy, silent+format, args...)
	}
	usesTLS := conf.TLS != "off"
	failsHandshake := usesTLS && m != nil && m.Reached && d.State != "stopped" && d.State != "connected"
	switch {
	case usesTLS && (d.Certificate == "missing" || d.Certificate == "invalid"):
		return silently(repair, "its certificate is %s", d.Certificate)
	case usesTLS && d.Certificate == "foreign" && arbiter.Authority == "":
		return untrusted(repair,
			"%s has lost the certificate authority that signed its certificate, as after a reinstallation", host)
	case usesTLS && d.Certificate == "foreign":
		return untrusted(repair,
			"%s has a new certificate authority (%s), as after a reinstallation; the node trusts the old one (%s)",
			host, describeAuthority(arbiter.Authority), describeAuthority(m.Authority))
	case failsHandshake && arbiterErr != nil:
		login := NodeProblem(host, arbiterErr)
		return untrusted("make the login work ("+cmp.Or(login.Advice(), "by SSH")+"), then: "+repair,
			"corosync-qnetd answers, but the connection fails, as when %s was reinstalled and has a new certificate authority; "+
				"clusterctl cannot log in there to check: %s", host, login.Message)
	case m != nil && !m.Reached && arbiter != nil && !arbiter.Active && !arbiter.NoUnit:
		return silently(repair, "corosync-qnetd does not run on %s", host)
	case m != nil && !m.Reached:
		return silently(fmt.Sprintf("check that corosync-qnetd runs on %s, and that its TCP port is open there", host), "it does not reach corosync-qnetd at %s", host)
	case d.State == "stopped":
		return silently(problem.ToolCommand("start", n.Name), "corosync-qdevice is not running")
	case d.State == "connected":
		return silently("compare corosync.conf on all nodes: "+problem.ToolCommand("status"), "it waits for the decision of %s, or another partition has the vote", host)
	}
	return silently("see why: journalctl -u corosync-qdevice", "corosync-qdevice is %s", d.State)
}

// strangersAt warns of machines that are connected to the arbiter as nodes of the cluster,
// and are not on its list. They can keep the device from voting.
func (v *View) strangersAt(arbiter *Arbiter) Problems {
	var ps Problems
	conf := v.effectiveConfig()
	clients := arbiter.Clusters[conf.Totem.ClusterName]
	for _, id := range slices.Sorted(maps.Keys(clients)) {
		if !hasNodeID(conf.Nodes, id) {
			ps.Add(CodeDeviceSilent, "", "on that machine: systemctl disable --now corosync-qdevice corosync",
				"node id %d at %s is connected to the arbiter as a node of this cluster, which does not list it: it can block the quorum device", id, clients[id].Address)
		}
	}
	return ps
}

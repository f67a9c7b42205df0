package planner

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// DeviceSpec is what qdevice add was asked for.
type DeviceSpec struct {
	Host      node.PlanNode // the arbiter: a machine outside of the cluster with corosync-qnetd
	Address   string        // how the nodes reach it
	Algorithm string        // ffsplit or lms
	TLS       string        // required, on or off
	Force     bool          // also where the cluster gains nothing by it
	IfMissing bool          // a device that is there as asked is fine; what nodes lack for it is added
	IsTLSSet  bool          // with IfMissing, the device must have this TLS mode too
}

// Check refuses what no cluster can have. It asks no node.
func (s DeviceSpec) Check() error {
	var ps problem.Problems
	if !slices.Contains([]string{"ffsplit", "lms"}, s.Algorithm) {
		ps.Add(problem.CodeBadOption, "", howto.Step("Use ffsplit or lms"), "invalid value %q for --algorithm", s.Algorithm)
	}
	if !slices.Contains([]string{"required", "on", "off"}, s.TLS) {
		ps.Add(problem.CodeBadOption, "", howto.Step("Use required, on or off"), "invalid value %q for --tls", s.TLS)
	}
	if strings.ContainsAny(s.Address, "@/ \t\n") {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify an IP address or a host name"), "invalid value %q for --address", s.Address)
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
func AddDevice(
	s DeviceSpec, v *view.View, arbiter *node.Arbiter, seen map[string]*node.DeviceMember,
) (*node.Plan, error) {
	v = v.WithNodeIDs()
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
		p.Notes = slices.Clone(ps)
		p.UntestedArbiter = s.untestedAddress(v, arbiter)
		r := newRollout(v, p, rollouts)
		return r, r.planDevice(s)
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
func (s DeviceSpec) planMissing(
	v *view.View, arbiter *node.Arbiter, seen map[string]*node.DeviceMember,
) (*node.Plan, error) {
	var ps problem.Problems
	d := v.Conf.Config().Quorum.Device
	s.checkSameDevice(&ps, v)

	var uncertified, notVoting []string
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		if !advice.CheckUsable(n, &ps) {
			continue
		}

		state := status.DeviceOnNode(v, n, seen[n.Name], arbiter)
		// corosync-qnetd is started when it is asked for certificates.
		awaitsQnetd := !arbiter.Active && seen[n.Name] != nil && !seen[n.Name].Reached
		if d.TLS != "off" && state.Certificate != "valid" || awaitsQnetd {
			uncertified = append(uncertified, n.Name)
		}
		if view.IsActive(n) && !state.Voting {
			companion.CheckDevicePackage(&ps, n.Facts)
			notVoting = append(notVoting, n.Name)
		}
	}

	if len(uncertified) > 0 {
		s.TLS = d.TLS
		s.checkArbiter(&ps, v, arbiter)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}

	p := v.NewPlan()
	p.UntestedArbiter = s.untestedAddress(v, arbiter)
	p.Notes = ps
	p.Quorum = v.UnchangedQuorum(v.Conf.Config())
	p.Arbiter = s.Host
	if len(uncertified) > 0 {
		p.Steps = append(p.Steps, companion.CertifyStep(uncertified, v.Conf.Config().Totem.ClusterName))
	}
	if len(notVoting) > 0 {
		start := view.StartStep("qdevice", companion.QdeviceUnit, notVoting)
		// it reads its certificate when it starts
		start.Do.Ops = []op.Op{op.StopUnit(companion.QdeviceUnit), op.StartUnit(companion.QdeviceUnit)}
		start.Do.Ops = append(start.Do.Ops, enableDevice(v, &p.Notes, notVoting)...)
		start.Do.Postcondition = companion.DeviceVotesOn(v.AsMembers(notVoting), false)
		p.Steps = append(p.Steps, start)
	}
	return p, nil
}

// checkSameDevice refuses a request for another quorum device than the cluster has.
func (s DeviceSpec) checkSameDevice(ps *problem.Problems, v *view.View) {
	compare := func(setting, have, want string) {
		if have != want {
			ps.Add(problem.CodeDifferent, "",
				howto.Join(
					howto.Step("Specify the settings of the existing quorum device"),
					howto.Or("Alternatively, remove the existing device first", howto.Tool("qdevice", "remove")),
				),
				"the existing quorum device uses %s %s, but %s was requested", setting, have, want)
		}
	}

	device := v.Conf.Config().Quorum.Device
	compare("address", device.Host, s.Address)
	compare("algorithm", device.Algorithm, s.Algorithm)
	if s.IsTLSSet {
		compare("TLS mode", device.TLS, s.TLS)
	}
}

// planDevice plans the steps of AddDevice.
func (r *rollout) planDevice(s DeviceSpec) error {
	p := r.plan
	name := r.conf.Config().Totem.ClusterName
	p.Arbiter = s.Host
	p.Steps = append(p.Steps, companion.CertifyStep(r.nodes, name))

	// Without an offline node, the members have quorum until the device votes. It is then better that it starts with all its
	// votes: if a later reload reached only a minority, that could get them while the majority has quorum without them.
	startsWithoutVotes := s.Algorithm == "lms" && len(r.members) < len(r.conf.Config().Nodes)
	first := s.WriteDevice
	if startsWithoutVotes {
		first = func(f *corosyncconf.File) error {
			if err := s.WriteDevice(f); err != nil {
				return err
			}
			return f.Root().Section("quorum").Section("device").Set("votes", "0")
		}
	}

	c, err := r.beginEdit("add the quorum device", first)
	if err != nil {
		return err
	}

	members := node.MemberNames(r.members)
	// An undo takes the device out of corosync.conf first. The other way round, the last
	// node that is left would lose quorum in between.
	c.undoLast = []node.Act{node.ActOn(members, companion.UnregisterDevice(), op.ResetBoot(companion.QdeviceUnit))}
	r.planChange(c)
	start := append([]op.Op{op.StartUnit(companion.QdeviceUnit)}, enableDevice(r.view, &p.Notes, members)...)
	var undoStart []node.Act
	if s.Algorithm == "lms" && !startsWithoutVotes { // see stopDeviceFirst; the rollback skips this if quorum needs the device
		undoStart = []node.Act{{Nodes: members, Soft: true, Ops: []op.Op{op.StopUnit(companion.QdeviceUnit)}}}
	}
	p.Steps = append(p.Steps, node.Step{
		ID:    "device",
		What:  fmt.Sprintf("start corosync-qdevice on %s and wait for the quorum device to vote", problem.AndList(members)),
		Class: node.ClassStart,
		Do:    node.Act{Nodes: members, Ops: start, Postcondition: r.deviceVotesOn(r.members)},
		Undo:  undoStart,
		Phase: "start corosync-qdevice on " + problem.AndList(members),
	})
	r.device = true
	if !startsWithoutVotes {
		return nil
	}

	// without the votes of the device, those of the nodes may be too few
	r.commitPoint = "the quorum device is configured"
	return r.planEdit("enable the quorum device's votes", func(f *corosyncconf.File) error {
		f.Root().Section("quorum").Section("device").Unset("votes")
		return nil
	})
}

// enableDevice returns the operations that start corosync-qdevice at boot, on those of the
// nodes where corosync starts at boot. Elsewhere its unit would pull corosync in.
func enableDevice(v *view.View, notes *problem.Problems, nodes []string) []op.Op {
	var ops []op.Op
	var disabled []string
	for _, name := range nodes {
		switch f := v.Node(name).Facts; {
		case startsCorosyncAtBoot(f):
			ops = append(ops, op.EnableUnit(companion.QdeviceUnit).On(name))
		case !f.Units[companion.QdeviceUnit].Enabled:
			disabled = append(disabled, name)
		}
	}

	warnOfDisabledDevice(notes, disabled)
	if len(ops) == len(nodes) {
		return []op.Op{op.EnableUnit(companion.QdeviceUnit)}
	}
	return ops
}

// deviceVotesOn is the state in which the quorum device votes on members.
func (r *rollout) deviceVotesOn(members []node.Member) *node.Postcondition {
	post := r.confIsLoaded(r.conf)
	post.Members = slices.Clone(members)
	post.Device = true
	post.Links = nil
	post.Version = 0
	post.Deadline = companion.DeviceTime
	return post
}

// WriteDevice adds the device to a corosync.conf. It removes the settings that exclude a device.
func (s DeviceSpec) WriteDevice(f *corosyncconf.File) error {
	if f.Config().Quorum.TwoNode {
		if err := f.SetTwoNode(false); err != nil {
			return err
		}
	}

	q := f.Root().Section("quorum")
	q.Unset("expected_votes") // corosync counts the nodes of the nodelist
	device := q.AddSection("device")
	if device == nil {
		return fmt.Errorf("cannot add a device section to the quorum section")
	}

	var w confWriter
	w.set(device, "model", "net")
	if s.Algorithm != "lms" {
		w.set(device, "votes", "1")
	}

	net := device.AddSection("net")
	w.set(net, "host", s.Address)
	w.set(net, "algorithm", s.Algorithm)
	w.set(net, "tls", s.TLS)
	return w.err
}

package planner

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// RemoveDevice plans that a running cluster loses its quorum device. The host of the device
// is not asked. If hostGone is set, it is dead for good, and the cluster need not have
// quorum: no other node can have the vote of the device. The error, if any, is Problems.
//
// The device leaves corosync.conf before its daemons are stopped. The other way round, the
// last node that is left would lose quorum in between. See stopDeviceFirst for the exception.
func RemoveDevice(hostGone bool, v *view.View) (*node.Plan, error) {
	v = v.WithNodeIDs()
	var ps problem.Problems
	if hostGone && !v.IsQuorate() { // adding them again may need quorum first
		v = v.WithoutNewMachines()
	}
	CheckReadyForChange(v, &ps, hostGone)
	for i := range ps {
		if ps[i].Code == problem.CodeNotQuorate {
			ps[i].SetRemedy(howto.Join(ps[i].Remedy, howToRemoveDeadDevice()))
		}
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	if !v.HasDevice() {
		p := v.NewPlan()
		p.Quorum = v.UnchangedQuorum(v.Conf.Config())
		return p, nil
	}

	warnOfAbsentClients(&ps, v, hostGone)
	return planTwice(func(rollouts int) (*rollout, error) {
		p := v.NewPlan()
		p.Notes = slices.Clone(ps)
		r := newRollout(v, p, rollouts)
		return r, r.planNoDevice()
	})
}

// warnOfAbsentClients reports the nodes that keep the device in their file, if the arbiter's vote would give them quorum.
func warnOfAbsentClients(ps *problem.Problems, v *view.View, hostGone bool) {
	absent := view.NamesOf(lists.Filter(v.NodesIn(view.Unreachable, view.Unreadable), func(n *view.Node) bool { return n.Facts == nil }))
	host := cmp.Or(v.Conf.Config().Quorum.Device.Host, "the arbiter")
	switch {
	case len(absent) == 0 || !v.QuorumModel().CouldHaveQuorum(absent, true):
	case hostGone:
		ps.AddNote(problem.Harmless("--host-gone declares the arbiter dead, so it votes for nobody"),
			problem.CodeDevice, "", howto.Step("Make sure that the arbiter is permanently down"),
			"assuming that %s can no longer give its vote to %s", host, problem.AndList(absent))
	default:
		ps.AddHarm(problem.SecondQuorum, problem.CodeSecondQuorum, absent, "", advice.HowToBringBack(v, absent...),
			"with the old corosync.conf, %s can get a separate quorum from the vote of %s", problem.AndList(absent), host)
	}
}

// planNoDevice plans the steps of RemoveDevice.
func (r *rollout) planNoDevice() error {
	without, err := r.edited(r.dropDevice)
	if err != nil {
		return err
	}

	r.stopDeviceFirst(without)

	const removed = "the quorum device is removed"
	r.commitPoint = removed // a single node could not return to the device: it would expect its vote before it has it
	if _, err := r.approachVotes(without); err != nil {
		return err
	}

	now := r.conf.Config()
	present := votesOfMembers(now, r.members) + now.DeviceVotes()
	c, err := r.beginChange("remove the quorum device", without)
	if err != nil {
		return err
	}

	off := node.ActOn(r.nodes, op.DisableUnit(companion.QdeviceUnit), companion.UnregisterDevice(), op.MoveAside(node.CertificatePath))
	// Members that were apart may expect the votes of offline nodes again.
	c.undoBeforeReload = []node.Act{{Nodes: node.MemberNames(r.members), One: true, Ops: []op.Op{op.TryExpectVotes(present)}}}
	c.undoLast = []node.Act{off}
	r.planChange(c)
	r.commitPoint = ""

	gainsQuorum := !r.quorate && len(r.members) > 0 && r.plannedTally().Quorate
	if gainsQuorum {
		names := node.MemberNames(r.members)
		expected := r.conf.Config().ExpectedVotes()
		pacemaker.WarnOfGainedQuorum(r.plan, r.view, r.members)
		post := r.confIsLoaded(r.conf)
		post.Quorate = true
		r.addSteps(node.Step{
			ID:    "expect",
			What:  fmt.Sprintf("restore quorum on %s without waiting for the other nodes", problem.AndList(names)),
			Class: node.ClassReload,
			// this ends wait_for_all
			Do: node.Act{Nodes: names, One: true, Ops: []op.Op{op.ExpectVotes(expected)}, Postcondition: post},
		})
	}

	r.addCommitPoint(removed)
	r.addSteps(node.Step{
		ID: "undevice", What: "stop corosync-qdevice and rename its keys and certificates to .bak", Class: node.ClassSwitch,
		Do: off, Undo: []node.Act{off}, // what is begun is finished, since the device is gone
	})

	// This needs a reload of its own. A node that the first one has not reached could have the vote of the arbiter.
	if conf := r.conf.Config(); conf.Quorum.TwoNode || !r.setupAfter(conf).wantsTwoNode(conf) {
		return nil
	}
	return r.planEdit("enable two_node", func(f *corosyncconf.File) error { return f.SetTwoNode(true) })
}

// stopDeviceFirst stops corosync-qdevice before the device leaves corosync.conf, if a split during that reload could give a
// minority quorum by the votes of the device, as with lms. The members must have enough votes of their own.
func (r *rollout) stopDeviceFirst(without *corosyncconf.File) {
	conf := r.conf.Config()
	if 2*votesOfMembers(conf, r.members) <= conf.ExpectedVotes() || !r.movesMajority(without) {
		return
	}

	members := node.MemberNames(r.members)
	r.addSteps(node.Step{
		ID: "silence", What: "stop corosync-qdevice on " + problem.AndList(members), Class: node.ClassSwitch,
		Do:   node.ActOn(members, op.StopUnit(companion.QdeviceUnit)),
		Undo: []node.Act{node.ActOn(members, op.ResetUnit(companion.QdeviceUnit))},
	})
}

// dropDevice removes the device from a corosync.conf. Two nodes get two_node in its place
// only if one of them is alone and needs it for quorum.
func (r *rollout) dropDevice(f *corosyncconf.File) error {
	for _, q := range f.Root().Sections("quorum") {
		for _, device := range q.Sections("device") {
			q.RemoveSection(device)
		}
	}
	conf := f.Config()
	survivor, _ := LoneSurvivor(r.view, conf)
	if survivor != nil && lacksTieBreaker(conf) && !view.TallyWith(conf, r.members).Quorate {
		return f.SetTwoNode(true)
	}
	return nil
}

// planExpected plans that the members expect this number of votes until the next reload. A rollback returns to
// the number from before, unless corosync refuses that because it would cost quorum.
func (r *rollout) planExpected(before, votes int) {
	post := r.confIsLoaded(r.conf)
	post.Version = 0
	post.Expected = votes
	names := node.MemberNames(r.members)
	r.addSteps(node.Step{
		ID:   fmt.Sprintf("expect-%d", r.count),
		What: fmt.Sprintf("set expected votes to %d", votes), Class: node.ClassReload,
		Do:   node.Act{Nodes: names, One: true, Ops: []op.Op{op.ExpectVotes(votes)}, Postcondition: post},
		Undo: []node.Act{{Nodes: names, One: true, Ops: []op.Op{op.TryExpectVotes(before)}}},
	})
}

func votesOfMembers(conf corosyncconf.Config, members []node.Member) int {
	votes := 0
	for _, n := range conf.Nodes {
		if slices.ContainsFunc(members, func(m node.Member) bool { return m.ID == n.ID }) {
			votes += n.Votes
		}
	}
	return votes
}

package planner

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Restoring is what restore plans from, besides the facts of the machines.
type Restoring struct {
	Backup   *backupfile.Archive
	Nodes    []machine.NodeSpec // each has the id that it has in the backup
	Key      []byte             // the new authkey
	Handover pacemaker.SavedHandover
	Arbiter  *node.Arbiter // the host of the quorum device; nil: there is none, or it does not answer

	Databases transfer.Databases // those that the backup replaces
}

// NewRestoring finds the nodes that were asked for in a backup. Without any, it takes all.
func NewRestoring(a *backupfile.Archive, asked []machine.NodeSpec) (*Restoring, error) {
	r := &Restoring{Backup: a}
	var ps problem.Problems
	var names []string
	for _, saved := range a.Nodes {
		names = append(names, saved.Name)
		if len(asked) == 0 {
			r.Nodes = append(r.Nodes, machine.NodeSpec{Name: machineName(saved), ID: saved.ID})
		}
	}

	for _, n := range asked {
		i := slices.IndexFunc(a.Nodes, func(s backupfile.Node) bool {
			return node.SameHost(s.Name, n.Name) || node.SameHost(s.Hostname, n.Name)
		})
		switch {
		case i < 0:
			ps.Add(problem.CodeNoSuchNode, n.Name, howto.Say(fmt.Sprintf("Name the machine after a node in the backup (%s).", problem.OrList(names))),
				"no such node in the backup")
		case n.ID != 0 && n.ID != a.Nodes[i].ID:
			ps.Add(problem.CodeBadID, n.Name, howto.Step("Omit the id option"),
				"the node has id %d in the backup, and the id cannot be changed", a.Nodes[i].ID)
		case r.hasNode(a.Nodes[i].ID):
			ps.Add(problem.CodeDuplicate, n.Name, howto.Step("Specify each node only once"),
				"node %s is specified more than once", a.Nodes[i].Name)
		default:
			name := machineName(a.Nodes[i])
			if name != n.Name { // it is still reached by the name that was typed
				n.SSH = cmp.Or(n.SSH, n.Name)
			}
			n.Name = name
			n.ID = a.Nodes[i].ID
			r.Nodes = append(r.Nodes, n)
		}
	}
	return r, ps.Err()
}

// machineName returns the name that the successor of a node must have: its name, unless that was not its host name.
func machineName(saved backupfile.Node) string {
	if saved.Hostname == "" || node.IsHostname(saved.Hostname, saved.Name) {
		return saved.Name
	}
	return saved.Hostname
}

func (r *Restoring) hasNode(id node.ID) bool {
	return slices.ContainsFunc(r.Nodes, func(n machine.NodeSpec) bool { return n.ID == id })
}

// ArbiterHost returns how to reach the host of the quorum device. It is false if the cluster had none, or
// gets too few nodes for one.
func (r *Restoring) ArbiterHost() (node.PlanNode, bool) {
	device := r.Backup.Conf.Config().Quorum.Device
	if device == nil || len(r.Nodes) < 2 {
		return node.PlanNode{}, false
	}
	return node.PlanNode{Name: device.Host, Addresses: r.Backup.ArbiterSSH}, true
}

// HasArbiter reports whether the cluster gets its quorum device back.
func (r *Restoring) HasArbiter() bool { return r.Arbiter != nil && r.Arbiter.Installed }

// CheckNotOld refuses a machine that is a node of the backup's cluster, and returns false in that case.
func (r *Restoring) CheckNotOld(ps *problem.Problems, f *node.Facts) bool {
	isOld := f.Conf.IsOfCluster() && f.Conf.ParsedConfig().Totem.ClusterName == r.Backup.Cluster
	for _, saved := range r.Backup.Nodes { // the cluster may have been renamed since
		key := r.Backup.Files[saved.Dir()+node.KeyPath[1:]]
		isOld = isOld || f.Conf.IsOfCluster() && key != nil && node.Hash(key) == f.Key.Hash
	}
	if isOld {
		ps.Add(problem.CodeExists, f.Node,
			howto.Join(
				howto.OrIf("If the cluster is still working, add the reinstalled nodes back instead",
					howto.Tool("-H", f.Node, "add", "NODE")),
				howto.Or("Otherwise, power off or reinstall this machine"),
			),
			"this machine is up and still belongs to cluster %s", f.Conf.ClusterName())
	}
	return !isOld
}

// Restore plans the cluster of a backup on fresh machines. The facts are those of r.Nodes, in order. The
// error, if any, is Problems.
//
// The plan is that of create with the old corosync.conf. The nodes get the files of Pacemaker and sbd as
// in add, and their certificates as in qdevice add.
func (r *Restoring) Restore(facts []*node.Facts) (*node.Plan, error) {
	var ps problem.Problems
	for _, f := range facts {
		isNew := r.CheckNotOld(&ps, f)
		if isNew && f.Conf.IsOfCluster() {
			ps.Add(problem.CodeOtherCluster, f.Node, howto.Step("Remove the node from that cluster first"),
				"this machine already belongs to cluster %s", f.Conf.ClusterName())
		}
	}

	pve.CheckRestore(&ps, r.Backup, facts)
	if ps.Err() != nil {
		return nil, ps.Err()
	}

	spec, nodes := CheckFounders(r.createSpec(facts), &ps, facts)
	// no machine loses its keys
	ps = slices.DeleteFunc(ps, func(p problem.Problem) bool { return p.Code == problem.CodeLogin })
	r.Databases.WarnOfLosses(&ps, facts)
	handover := r.Handover.Decide(&ps, facts)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	v := &view.View{Conf: r.Backup.Conf.Clone()}
	for i := range nodes {
		v.Nodes = append(v.Nodes, view.Node{Name: nodes[i].Name, Conf: &nodes[i], Facts: facts[i]})
	}

	if err := r.editConf(&ps, v); err != nil {
		ps.Add(problem.CodeConfEdit, "", howto.None, "failed to adapt the corosync.conf from the backup: %v", err)
		return nil, ps.Err()
	}
	if !spec.isEncrypted() {
		ps.AddNote(problem.Harmless("the backup has no encryption either, and old nodes that answer are refused"),
			problem.CodeKeyUnused, "", howto.Step("Keep the old nodes powered off"),
			"the cluster does not use an authkey, so the old nodes cannot be locked out")
	}

	old := r.Backup.Conf.Bytes()
	p := &node.Plan{
		Cluster: spec.Name,
		Notes:   ps,
		Diff:    corosyncconf.UnifiedDiff("backup", node.ConfPath, old, v.Conf.Bytes()),
	}
	p.RecordPreconditions(facts...)
	p.Quorum.After = view.WholeQuorum(v.Conf.Config())
	f := newFounding(spec, p, v.Conf, nodes, facts)
	f.highestID = r.Backup.HighestID
	f.join.OffAtBoot = lists.Without([]string{"corosync", companion.QdeviceUnit, pacemaker.Unit}, r.Backup.Enabled)
	certify, startDevice := r.planDevice(f, v)
	p.Steps = slices.Concat(
		handover.FirstSteps(),
		f.clearMachines(),
		certify,
		f.writeFiles(r.Key),
		view.InPhase("restore the files of the other cluster services", handover.Steps(p, "handover", f.names)...),
		f.disableCorosync(),
		f.startCorosync(),
		startDevice,
		r.planWorkloads(f),
	)
	if err := p.Notes.Err(); err != nil {
		return nil, err
	}
	return p, nil
}

// createSpec returns the request for a cluster like the old one. Where no address is given for a link, a machine
// keeps that of its predecessor, or else takes its only one in that network.
func (r *Restoring) createSpec(facts []*node.Facts) CreateSpec {
	conf := r.Backup.Conf.ConfigIn(node.OldestRelease(facts))
	s := CreateSpec{Name: r.Backup.Cluster, Transport: conf.Totem.Transport, LinkMode: "passive", Force: true}
	s.NoEnable = !slices.Contains(r.Backup.Enabled, "corosync")
	s.CryptoCipher, s.CryptoHash = conf.Totem.CryptoWith(facts[0].Features)
	for i, n := range r.Nodes {
		links := map[int]string{}
		for link, old := range r.Backup.NodeByID(n.ID).Links {
			if found := machine.InNetwork(facts[i], old.Masked()); slices.Contains(found, old.Addr()) {
				links[link] = old.Addr().String()
			} else if len(found) == 1 {
				links[link] = found[0].String()
			}
		}
		maps.Copy(links, n.Links)
		listed := conf.Nodes[slices.IndexFunc(r.Backup.Nodes, func(saved backupfile.Node) bool { return saved.ID == n.ID })]
		n.Links = links
		n.Votes = cmp.Or(n.Votes, &listed.Votes)
		n.AddressSource = machine.ByNode
		s.Nodes = append(s.Nodes, n)
	}
	return s
}

// disableCorosync keeps corosync from starting at boot, if it did not in the old cluster. Debian enables it.
func (f founding) disableCorosync() []node.Step {
	if !f.spec.NoEnable {
		return nil
	}
	return []node.Step{{
		ID: "disable", What: "disable corosync at boot to match the original cluster", Class: node.ClassPrepare,
		Do:   node.ActOn(f.names, op.DisableUnit("corosync")),
		Undo: []node.Act{node.ActOn(f.names, op.ResetBoot("corosync"))},
	}}
}

// planDevice returns the steps for a quorum device, before and after corosync starts. Until it votes, all
// nodes together have quorum.
func (r *Restoring) planDevice(f founding, v *view.View) (certify, start []node.Step) {
	if !v.HasDevice() {
		return nil, nil
	}

	p := f.plan
	device := v.Conf.Config().Quorum.Device
	p.Arbiter, _ = r.ArbiterHost()
	p.UntestedArbiter = net.JoinHostPort(device.Host, strconv.Itoa(device.Port))
	s := DeviceSpec{Host: p.Arbiter, Address: device.Host, TLS: device.TLS}
	s.checkArbiter(&p.Notes, v, r.Arbiter)
	s.checkMembers(&p.Notes, v, r.Arbiter, nil)
	step := view.StartStep("device", companion.QdeviceUnit, f.names)
	step.Do.Ops = append(step.Do.Ops, f.join.BootOp(companion.QdeviceUnit))
	step.Do.Postcondition = companion.DeviceVotesOn(f.members, false)
	step.Undo = []node.Act{node.ActOn(f.names, companion.UnregisterDevice(), op.ResetBoot(companion.QdeviceUnit))}
	return companion.RecertifyDevice(v, f.names, p.Cluster), []node.Step{step}
}

// planWorkloads restores /etc/pve and the CIB.
func (r *Restoring) planWorkloads(f founding) []node.Step {
	var steps []node.Step
	if r.Backup.IsPVE() {
		steps = append(steps, pve.RestoreStep(f.plan, r.Backup, f.join.Facts))
	}
	if r.Backup.CIB == nil {
		return append(steps, f.startCompanions()...)
	}
	steps = append(steps, companion.JoinCluster(f.join, f.names, "", f.plan.ConfFile(f.conf))...)
	return append(steps, pacemaker.RestoreSteps(f.plan, r.Backup, f.join, f.members)...)
}

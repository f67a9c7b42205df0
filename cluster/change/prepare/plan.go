package prepare

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// Preparation is what has to be done on machines before they can be nodes or arbiters.
//
// Each step is done on all machines at once, and the next one begins when all have done it.
// So a machine that cannot download a package keeps the others as they are.
type Preparation struct {
	plan  node.Plan
	nodes map[string]node.Node // those of the plan
	shown []node.Step          // the steps for people to read: one for each different change
	notes problem.Problems
}

// change is what a step does on one machine.
type change struct {
	what        string
	ops         []op.Op
	commitPoint string // see node.Step.CommitPoint

	mayFail bool // a failure is only a warning
}

// plan plans what the machines lack. The error, if any, is Problems.
func (ms Machines) plan() (*Preparation, error) {
	p := &Preparation{nodes: map[string]node.Node{}}
	for _, m := range ms.all {
		m.checkFit(&p.notes)
	}
	if err := p.notes.Err(); err != nil {
		return nil, err
	}
	p.addStep("download", ms, (*bareMachine).download)
	p.addStep("disable-sbd", ms, (*bareMachine).disableSBD)
	p.addStep("install", ms, (*bareMachine).install)
	for _, family := range extraFamilies {
		p.addStep("install-"+family, ms, func(m *bareMachine) []change { return m.installExtras(family) })
	}
	p.addStep("label", ms, (*bareMachine).relabel)
	p.addStep("open", ms, (*bareMachine).openPorts)
	for _, m := range ms.all {
		if name := m.facts.Node; slices.Contains(p.plan.ChangedNodes(), name) {
			advice.CheckIdle(&p.notes, m.facts, name)
			p.nodes[name] = m.node
			p.plan.Nodes = append(p.plan.Nodes, node.PlanNode{
				Name: name, Addresses: []string{cmp.Or(m.node.Address(), name)}, IsArbiter: m.isArbiter,
			})
			p.plan.RecordPreconditions(m.facts)
		}
	}
	if err := p.notes.Err(); err != nil {
		return nil, err
	}
	return p, nil
}

func (m *bareMachine) download() []change {
	lacks := m.equipment.Lacks(m.packages)
	if len(lacks) == 0 {
		return nil
	}
	what := "download " + problem.AndList(lacks) + " with " + m.equipment.Distribution.Program()
	return []change{{what: what, ops: m.packageOps(op.DownloadPackages, lacks)}}
}

func (m *bareMachine) install() []change {
	lacks := m.equipment.Lacks(m.packages)
	if len(lacks) == 0 {
		return nil
	}
	list := problem.AndList(lacks)
	commitPoint := fmt.Sprintf(text.SingularOrPlural(len(lacks), "%s remains installed", "%s remain installed"), list)
	if m.wouldStartSBD() {
		commitPoint = fmt.Sprintf("the installed packages (%s) are kept, and sbd remains disabled", list)
	}
	return []change{{what: "install " + list, ops: m.packageOps(op.InstallPackages, lacks), commitPoint: commitPoint}}
}

func (m *bareMachine) packageOps(newOp func(manager string, packages []string) op.Op, packages []string) []op.Op {
	return []op.Op{newOp(m.equipment.Distribution.Program(), packages)}
}

func (m *bareMachine) relabel() []change {
	if len(m.equipment.Mislabeled) == 0 {
		return nil
	}
	return []change{{what: "restore the SELinux context of corosync's files", ops: []op.Op{op.RelabelFiles()}}}
}

func (m *bareMachine) openPorts() []change {
	var all []change
	for _, ports := range m.ports {
		if c := m.equipment.OpenPorts(ports); c != nil {
			all = append(all, change{what: c.What, ops: c.Ops})
		}
	}
	return all
}

// addStep adds the step in which each machine makes its changes, unless none has any.
func (p *Preparation) addStep(id string, ms Machines, changesOf func(*bareMachine) []change) {
	step := node.Step{ID: id, Class: node.ClassPrepare}
	var shown []node.Step
	var whats []string
	for _, m := range ms.all {
		name, changes := m.facts.Node, changesOf(m)
		if len(changes) > 0 {
			step.Do.Nodes = append(step.Do.Nodes, name)
		}
		for _, c := range changes {
			step.Do.Soft = c.mayFail
			for _, o := range c.ops {
				step.Do.Ops = append(step.Do.Ops, o.On(name))
			}
			if !slices.Contains(whats, c.what) {
				whats = append(whats, c.what)
				shown = append(shown, node.Step{ID: id, What: c.what, Class: node.ClassPrepare, CommitPoint: c.commitPoint})
			}
			same := &shown[slices.Index(whats, c.what)]
			same.Do.Nodes = append(same.Do.Nodes, name)
		}
	}
	if len(shown) == 0 {
		return
	}
	step.What, step.CommitPoint = strings.Join(whats, "; "), shown[0].CommitPoint
	if slices.ContainsFunc(shown, func(s node.Step) bool { return len(s.Do.Nodes) < len(step.Do.Nodes) }) {
		step.Phase = describeByMachine(shown)
	}
	if ops := undoingOps(step.Do.Ops); len(ops) > 0 {
		step.Undo = []node.Act{node.ActOn(step.Do.Nodes, ops...)}
	}
	p.plan.Steps = append(p.plan.Steps, step)
	p.shown = append(p.shown, shown...)
}

// describeByMachine returns a title for the progress display that says which machines make which change.
func describeByMachine(changes []node.Step) string {
	var parts []string
	for _, c := range changes {
		parts = append(parts, c.What+" on "+problem.NamesOrCount(c.Do.Nodes))
	}
	return strings.Join(parts, "; ")
}

// undoingOps returns the operations that remove the firewall rules which ops add, and enable the
// units which they disable.
func undoingOps(ops []op.Op) []op.Op {
	var undoing []op.Op
	for _, o := range slices.Backward(ops) {
		switch o.Kind {
		case op.KindOpenPorts:
			undoing = append(undoing, op.ClosePorts(o))
		case op.KindDisableUnit:
			undoing = append(undoing, op.ResetBoot(o.Unit).On(o.Node))
		}
	}
	return undoing
}

// IsNeeded reports whether there is anything to do.
func (p *Preparation) IsNeeded() bool { return len(p.plan.Steps) > 0 }

// Nodes returns the names of the machines that it changes.
func (p *Preparation) Nodes() []string { return p.plan.ChangedNodes() }

// Installs reports whether it runs a package manager, which can take minutes.
func (p *Preparation) Installs() bool {
	return slices.ContainsFunc(p.plan.Steps, func(s node.Step) bool { return op.Means(op.RunsPackageManager, s.Do.Ops...) })
}

// Undone returns what the preparation leaves to the admin.
func (p *Preparation) Undone() problem.Problems { return p.notes.Undone() }

// ShowIn returns a copy of plan that begins with the steps and warnings of the preparation. It
// is for approval and --dry-run: these steps have no operations.
func (p *Preparation) ShowIn(plan *node.Plan) *node.Plan {
	shown := *plan
	shown.Steps = slices.Concat(p.shown, plan.Steps)
	shown.Notes = slices.Concat(p.notes, plan.Notes)
	return &shown
}

// ringPorts returns the ports that the other nodes must reach on a machine. The network of a
// link may have more nodes one day, and a link may be added. So the whole network may reach
// the ports of all links.
func ringPorts(conf corosyncconf.Config, f *node.Facts) []node.Ports {
	var all []node.Ports
	add := func(network netip.Prefix, link int) {
		from, to := node.PortsToOpen(node.LinkPort(conf, link))
		p := node.Ports{Network: network, Protocol: "udp", From: from - 1, To: to} // udp also uses the port below
		all = lists.AppendNew(all, p)
	}
	i := slices.IndexFunc(conf.Nodes, func(n corosyncconf.Node) bool { return n.Label() == f.Node })
	if i < 0 {
		return nil
	}
	for _, link := range slices.Sorted(maps.Keys(conf.Nodes[i].Addrs)) {
		var own netip.Prefix
		for _, p := range f.Addrs {
			if f.IsRingAddress(conf.Nodes[i].Addrs[link], p.Addr()) && !p.IsSingleIP() {
				own = p.Masked()
				add(own, link)
			}
		}
		for _, n := range conf.Nodes { // those in networks of their own
			if a, err := netip.ParseAddr(n.Addrs[link]); err == nil && n.Label() != f.Node && !own.Contains(a) {
				add(netip.PrefixFrom(a, a.BitLen()), link)
			}
		}
	}
	return all
}

// arbiterPorts returns the port that the nodes must reach on the arbiter. They come from the
// networks that it shares with them, or else from any of their own.
func arbiterPorts(members []*node.Facts, arbiter *node.Facts) []node.Ports {
	var shared, all []netip.Prefix
	for _, f := range members {
		for _, p := range f.Addrs {
			network := p.Masked()
			if p.Addr().IsLoopback() || p.Addr().IsLinkLocalUnicast() || slices.Contains(all, network) {
				continue
			}
			all = append(all, network)
			if len(machine.InNetwork(arbiter, network)) > 0 {
				shared = append(shared, network)
			}
		}
	}
	if len(shared) > 0 {
		all = shared
	}
	var ports []node.Ports
	for _, network := range all {
		ports = append(ports, node.Ports{Network: network, Protocol: "tcp", From: node.QnetdPort, To: node.QnetdPort})
	}
	return ports
}

// Package prepare makes machines fit to be nodes or arbiters: it plans which packages are
// installed and which ports are opened, and has an operation.Executor carry that out.
package prepare

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/knet"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Machines are connected machines that may lack something. Read reads what they have, and
// the methods Plan... then plan the rest.
type Machines struct{ all []*bareMachine }

type bareMachine struct {
	node      node.Node
	facts     *node.Facts
	equipment *node.Equipment
	packages  []string     // what it needs
	extras    []string     // packages of the members that it can join without
	ports     []node.Ports // what others must reach there

	isArbiter    bool
	hasPacemaker bool             // it is going to run Pacemaker
	notes        problem.Problems // warnings of what it does not get
}

// ForCorosync returns the machines that are to become nodes.
func ForCorosync(facts []*node.Facts, nodes map[string]node.Node) Machines {
	var ms Machines
	for _, f := range facts {
		ms.all = append(ms.all, &bareMachine{node: nodes[f.Node], facts: f, packages: []string{"corosync"}})
	}
	return ms
}

// ForDevice returns the machines that a quorum device needs: the nodes of v, and the arbiter.
func ForDevice(v *view.View, nodes map[string]node.Node, arbiter *node.Facts, host node.Node) Machines {
	var ms Machines
	var members []*node.Facts
	for _, n := range v.Nodes {
		if f := n.Facts; n.Conf != nil && f != nil {
			members = append(members, f)
			ms.all = append(ms.all, &bareMachine{node: nodes[f.Node], facts: f, packages: []string{companion.QdeviceUnit}})
		}
	}
	ports := arbiterPorts(members, arbiter)
	ms.all = append(ms.all, &bareMachine{node: host, facts: arbiter, packages: []string{"corosync-qnetd"}, ports: ports, isArbiter: true})
	return ms
}

// Read asks all machines at once for their packages and firewalls.
func (ms Machines) Read(ctx context.Context) error {
	return node.Each(ms.all, func(m *bareMachine) (err error) {
		m.equipment, err = m.node.Equipment(ctx, slices.Concat(m.packages, m.extras))
		return node.WrapError(m.facts.Node, err)
	})
}

// PlanAlone plans the command prepare, which knows of no corosync.conf. specs are in the order of the machines.
func (ms Machines) PlanAlone(specs []machine.NodeSpec, links []machine.LinkSpec) (*Preparation, error) {
	var facts []*node.Facts
	for _, m := range ms.all {
		facts = append(facts, m.facts)
	}
	var ps problem.Problems
	nodes := make([]corosyncconf.Node, len(ms.all))
	for i, m := range ms.all {
		nodes[i].Name = m.facts.Node
		if m.equipment.HasFirewall() { // its addresses do not matter otherwise
			nodes[i].Addrs = machine.PickAddresses(specs[i], &ps, links, m.facts, facts)
		}
		noteLeftovers(&ps, m.facts)
	}
	p, err := ms.planFor(corosyncconf.Config{Nodes: nodes})
	if ps = append(ps, problem.ProblemsOf(err)...); ps.Err() != nil {
		return nil, ps.Err()
	}
	p.notes = append(p.notes, ps...)
	return p, nil
}

// PlanBefore plans the preparation for a command that makes the machines nodes. It also returns
// a forecast of that command's plan, which makePlan makes as if the packages were installed.
func (ms Machines) PlanBefore(makePlan func([]*node.Facts) (*node.Plan, error)) (*Preparation, *node.Plan, error) {
	if _, err := ms.plan(); err != nil { // there is nothing to forecast
		return nil, nil, err
	}
	facts := lists.Map(ms.all, (*bareMachine).forecast)
	forecast, err := makePlan(facts)
	if err != nil {
		return nil, nil, err
	}

	var config corosyncconf.Config
	if conf := forecast.PlannedConf(); conf != nil {
		config = conf.Config()
		for _, m := range ms.all {
			m.needPlugins(conf)
		}
	}
	p, err := ms.planFor(config)
	return p, forecast, err
}

// needPlugins adds the knet plugins for conf if the machine gets corosync from RPMs, where each plugin is a package.
func (m *bareMachine) needPlugins(conf *corosyncconf.File) {
	d := m.equipment.Distribution
	if d == nil || d.Program() == op.Apt || m.facts.Corosync.Major != 0 {
		return
	}
	for _, plugin := range knet.Needed(conf, nil) {
		if plugin != knet.DefaultCrypto && d.Corosync.Major > 2 {
			m.packages = append(m.packages, plugin.RPM())
		}
	}
}

// PlanDevice plans the preparation for a quorum device. It changes v, arbiter and members to
// what they will be afterwards, so that the plan of the device can be forecast.
func (ms Machines) PlanDevice(v *view.View, arbiter *node.Arbiter, members map[string]*node.DeviceMember) (*Preparation, error) {
	p, err := ms.plan()
	if err != nil || !p.IsNeeded() {
		return p, err
	}
	arbiter.Installed = true
	for _, m := range members {
		m.Reached = true
	}
	for i, n := range v.Nodes {
		for _, m := range ms.all {
			if n.Facts == m.facts {
				v.Nodes[i].Facts = m.forecast()
			}
		}
	}
	return p, nil
}

// planFor plans what the machines lack to run conf.
func (ms Machines) planFor(conf corosyncconf.Config) (*Preparation, error) {
	for _, m := range ms.all {
		m.ports = ringPorts(conf, m.facts)
		if m.hasPacemaker {
			m.ports = append(m.ports, pacemakerPorts(m.ports)...)
		}
	}
	return ms.plan()
}

// corosyncSize is what corosync takes in KiB while it is installed: 49 MB, and 15 MB for the
// packages. These are the figures of Debian 12.
const corosyncSize = 64 * 1024

// checkHasNoCluster refuses to install corosync or Pacemaker where their packages would start them in a cluster.
func (m *bareMachine) checkHasNoCluster(ps *problem.Problems) {
	switch name := m.facts.Node; {
	case !m.facts.Conf.IsOfCluster():
	case m.facts.Runtime != nil:
		ps.Add(problem.CodeOtherCluster, name, howto.Step("Install Pacemaker on the node manually, or remove the node from its current cluster first"),
			"the node is already running corosync in a cluster; Pacemaker would join that cluster as soon as it is installed")
	default:
		ps.Add(problem.CodeOtherCluster, name,
			howto.Step("Rename the file on the node", howto.Shell(ssh.Quote("mv", node.ConfPath, node.ConfPath+".old"))),
			"%s is left over from a previous cluster; corosync would start with this file as soon as it is installed", node.ConfPath)
	}
}

// checkFit refuses a machine that cannot be prepared, and warns of what prepare does not change.
func (m *bareMachine) checkFit(ps *problem.Problems) {
	name, e := m.facts.Node, m.equipment
	machine.CheckLogin(ps, m.facts, name)
	*ps = append(*ps, m.notes...)
	if lacks := e.Lacks(m.packages); len(lacks) > 0 {
		room := int64(machine.MinFree)
		if lacksPacemaker := slices.Contains(lacks, "pacemaker"); lacksPacemaker || slices.Contains(lacks, "corosync") {
			room = corosyncSize
			if lacksPacemaker {
				room = pacemakerSize
			}
			m.checkHasNoCluster(ps)
		}
		machine.CheckRoom(ps, m.facts, name, room)
		if e.Distribution == nil {
			ps.Add(problem.CodeNotInstalled, name, howto.Say(fmt.Sprintf("Install %s on the node manually.", problem.AndList(lacks))),
				"automatic package installation is not supported on %s", m.facts.OS)
		} else if what, command := e.MissingRepository(); what != "" {
			ps.Add(problem.CodePackages, name, howto.Step("Enable the "+repositoryName(what)+" on the node", howto.Shell(command)),
				"cannot install %s: the %s is not enabled", problem.AndList(lacks), repositoryName(what))
		}
	}
	if lacks := e.Lacks(m.extras); len(lacks) > 0 && e.Distribution == nil {
		ps.AddUndone(problem.CodeLeftToDo, name, howto.Say(fmt.Sprintf("Install %s on the node manually.", problem.AndList(lacks))),
			"some packages used by the other nodes are missing, and automatic installation is not supported on %s", m.facts.OS)
	}
	if !e.Synchronized {
		remedy := howto.Step("Set up NTP on the node")
		if e.Distribution != nil {
			remedy = howto.Step("Set up NTP on the node", howto.Shell(e.Distribution.SynchronizeCommand()))
		}
		ps.AddNote(problem.Harmless("the clock is not changed, and a join is refused if the clocks differ"),
			problem.CodeClock, name, remedy, "the system clock is not synchronized")
	}
	for _, ports := range m.ports {
		if f := e.BlockedBy(ports); f != nil {
			opening := f.OpeningFor(ports.From, ports.To, "")
			remedy := opening.HowTo()
			if ports.Protocol == "tcp" {
				forTCP := strings.NewReplacer("udp", "tcp", "UDP", "TCP").Replace
				for i, command := range opening.Commands {
					opening.Commands[i] = forTCP(command)
				}
				remedy = opening.HowTo().Reworded(forTCP)
			}
			ps.AddUndone(problem.CodeFirewall, name, remedy,
				"a firewall is blocking %s, and clusterctl cannot determine which tool manages the rules (%s)", ports, f)
		}
	}
}

func repositoryName(what string) string {
	if strings.Contains(what, " ") {
		return what
	}
	return what + " repository"
}

// noteLeftovers names what an earlier cluster has left on a machine.
func noteLeftovers(ps *problem.Problems, f *node.Facts) {
	own, live := planner.ClusterOf(f)
	const remedy = "To use this machine in a cluster, run `create` or `add` with --force, which renames the old files to .bak."
	isUntouched := problem.Harmless("prepare neither uses nor changes these files")
	switch {
	case live > 0: // it is in use
	case own != "":
		ps.AddNote(isUntouched, problem.CodeOtherCluster, f.Node, howto.Say(remedy), "%s is left over from cluster %s", node.ConfPath, own)
	case f.Conf.IsOfCluster():
		ps.AddNote(isUntouched, problem.CodeOtherCluster, f.Node, howto.Say(remedy), "%s is left over from an unnamed cluster", node.ConfPath)
	case f.Key.Exists:
		ps.AddNote(isUntouched, problem.CodeKeyExists, f.Node, howto.Say(remedy), "%s is left over from a previous cluster", node.KeyPath)
	}
}

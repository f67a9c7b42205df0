package companion

import (
	"slices"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// companion is a service that runs beside corosync on the nodes. The interface has the moments
// that matter to several companions. What only one of them needs is a function with its name,
// such as AroundHA or CheckPVEWritable.
//
// A new companion is one file. Its type embeds noMoments, has the methods for the moments that
// matter to it, and is in the list companions. Its units belong to units in node/facts.go and
// to the managed units in node/managed.go.
type companion interface {
	// units returns the units that only have to stop before corosync, and to start
	// after it. v is nil for a new cluster.
	units(v *view.View) []string

	// checkFencing refuses to stop corosync on a node if the companion would then have the
	// node fenced.
	checkFencing(ps *problem.Problems, v *view.View, n *view.Node, kind stopKind)

	// AroundStop returns the steps right before corosync stops on some nodes, and right
	// after it has started again there.
	aroundStop(v *view.View, s CorosyncStop) (before, after []node.Step)

	// AfterStart returns the steps after nodes were started. Those in soft come at the end of the
	// plan, and their failure is only a warning. The companion may be off on nodes that ran before.
	afterStart(v *view.View, s CorosyncStart) (steps, soft []node.Step)

	// CheckJoin refuses new nodes on which the companion cannot join the cluster, and warns
	// of what they lose.
	checkJoin(ps *problem.Problems, j *Joining)

	// BeforeJoin returns the steps before corosync starts on new nodes.
	beforeJoin(ps *problem.Problems, j *Joining) []node.Step

	// JoinCluster returns the steps once corosync runs on some of the new nodes with conf.
	joinCluster(j *Joining, nodes []string, id string, conf node.PlannedFile) []node.Step

	// AfterJoin returns the steps when all new nodes have joined.
	afterJoin(ps *problem.Problems, j *Joining) []node.Step

	// leaveCluster returns operations on nodes that leave the cluster: those of stop come
	// before corosync is stopped, those of off after its files were set aside. undo takes
	// off back.
	leaveCluster(v *view.View) (stop, off, undo []node.Op)

	// separateNode returns what matters to the companion if a node continues alone.
	separateNode(v *view.View, n *view.Node) separation
}

// stopKind says how a node loses corosync.
type stopKind int

const (
	inOrder       stopKind = iota // its companions stop first, and other nodes keep running
	withAllNodes                  // the companions stop on all nodes first, and then corosync on all at once
	withoutQuorum                 // it may lose quorum at any moment
)

// separation is what a companion needs if a node continues alone.
type separation struct {
	Warnings       problem.Problems // what the admin must take care of before
	Paths          []string         // the companion's state on the node, which is set aside
	DisableStorage string           // the commands that disable shared storage, as the end of a sentence
	LeftToDo       []string         // what only the admin can do afterwards
}

// Joining describes nodes that join a cluster.
type Joining struct {
	members *view.View    // the cluster before; nil: it is a new one
	All     *view.View    // the cluster with the new nodes
	Facts   []*node.Facts // those of the new nodes
	Added   []node.Member // the new nodes on which corosync runs by now
	Force   bool          // what the new nodes have of an old cluster may be set aside
	Wait    bool          // companions are waited for until they have joined, too
	Enable  bool          // in a new cluster, the companions that are waited for also start at boot

	startsEarly bool // pacemaker starts together with corosync on the new node
}

// NewJoining describes the join of machines to the cluster of members.
func NewJoining(members *view.View, facts []*node.Facts) *Joining {
	j := &Joining{members: members, All: &view.View{}, Facts: facts}
	for _, f := range facts {
		j.All.Nodes = append(j.All.Nodes, view.Node{Name: f.Node, Facts: f})
	}
	if members != nil {
		j.All.Nodes = append(j.All.Nodes, members.Nodes...)
	}
	return j
}

// StopFirst makes the acts of an undo stop the companions on new nodes first. Every act does
// so: it may be repeated after a node has restarted, and the companion with it.
func (j *Joining) StopFirst(acts []node.Act, nodes []string) []node.Act {
	if quiet, check := HAStopOps(j.All, nodes); len(quiet) > 0 {
		for i := range acts {
			acts[i].Ops = slices.Concat(quiet, check, acts[i].Ops)
		}
	}
	return acts
}

// ThenRestart appends acts that start the companions again on new nodes that were running
// them. By then the other acts have restored those nodes.
func (j *Joining) ThenRestart(acts []node.Act, nodes []string) []node.Act {
	_, after := AroundHA(j.All, nodes)
	for _, s := range after {
		acts = append(acts, s.Do)
	}
	return acts
}

// companions lists all companions, in the order in which they start after corosync. They
// stop in the reverse order.
var companions = []companion{qdevice{}, pacemaker{}, otherFencers{}, pmxcfs{}, highAvailability{}}

// CorosyncStop is a stop of corosync on some nodes, and the start that follows it.
type CorosyncStop struct {
	Nodes   []string
	ID      string // ends the ids of the steps; "" if corosync stops only once and stays off
	Quorate bool   // the cluster has quorum after the start
}

// CorosyncStart is a start of corosync on some nodes.
type CorosyncStart struct {
	Nodes   []string // corosync runs on them afterwards
	Started []string // those of them on which it did not run before
	Quorate bool     // the cluster has quorum after the start
	Stands  string   // if it is set, each start is a commit point with this text, and its failure is only a warning
}

// unitStep returns the step that starts a companion's unit.
func (s CorosyncStart) unitStep(id, unit string, nodes []string) node.Step {
	step := view.UnitStep(id, node.OpStart, unit, nodes)
	step.Do.Soft, step.Stands = s.Stands != "", s.Stands
	return step
}

// noMoments does nothing at any moment.
type noMoments struct{}

func (noMoments) units(*view.View) []string                                        { return nil }
func (noMoments) checkFencing(*problem.Problems, *view.View, *view.Node, stopKind) {}
func (noMoments) aroundStop(*view.View, CorosyncStop) (_, _ []node.Step)           { return nil, nil }
func (noMoments) afterStart(*view.View, CorosyncStart) (_, _ []node.Step)          { return nil, nil }

func (noMoments) checkJoin(*problem.Problems, *Joining)                                {}
func (noMoments) beforeJoin(*problem.Problems, *Joining) []node.Step                   { return nil }
func (noMoments) joinCluster(*Joining, []string, string, node.PlannedFile) []node.Step { return nil }
func (noMoments) afterJoin(*problem.Problems, *Joining) []node.Step                    { return nil }
func (noMoments) leaveCluster(*view.View) (_, _, _ []node.Op)                          { return nil, nil, nil }
func (noMoments) separateNode(*view.View, *view.Node) separation                       { return separation{} }

// Units returns the units that stop before corosync and start after it.
func Units(v *view.View) []string {
	var units []string
	for _, c := range companions {
		units = append(units, c.units(v)...)
	}
	return units
}

// OnUnits returns the same operation for each of Units.
func OnUnits(v *view.View, op func(unit string) node.Op) []node.Op {
	var ops []node.Op
	for _, unit := range Units(v) {
		ops = append(ops, op(unit))
	}
	return ops
}

// CheckFencingAtStop refuses to stop corosync if something would then fence the node, even
// though all companions are stopped first.
func CheckFencingAtStop(v *view.View, ps *problem.Problems, n *view.Node) {
	for _, c := range slices.Backward(companions) {
		c.checkFencing(ps, v, n, inOrder)
	}
}

// CheckFencingAtFullStop is CheckFencingAtStop for a stop of all nodes at once.
func CheckFencingAtFullStop(v *view.View, ps *problem.Problems, n *view.Node) {
	for _, c := range slices.Backward(companions) {
		c.checkFencing(ps, v, n, withAllNodes)
	}
}

// CheckFencingWithoutQuorum refuses to let a node lose quorum if something could then fence
// it. A failure can have the same result: pacemaker fences a node on which a resource does
// not stop.
func CheckFencingWithoutQuorum(n *view.Node, ps *problem.Problems) {
	for _, c := range slices.Backward(companions) {
		c.checkFencing(ps, nil, n, withoutQuorum)
	}
}

// AroundStop returns the steps of all companions around one stop of corosync.
func AroundStop(v *view.View, s CorosyncStop) (before, after []node.Step) {
	for _, c := range companions {
		first, last := c.aroundStop(v, s)
		before, after = append(first, before...), append(after, last...)
	}
	return before, after
}

// CheckBeforeStop makes a step that stops corosync fail on nodes that would be fenced.
func CheckBeforeStop(v *view.View, s *node.Step) {
	_, check := HAStopOps(v, s.Do.Nodes)
	s.Do.Ops = append(check, s.Do.Ops...)
}

// StopBefore makes companions stop on all nodes before the acts of an undo stop corosync on
// any of them: some cannot stop without the quorum of the others. The first act stops them
// once more, in case a node restarts after that.
func StopBefore(v *view.View, acts []node.Act) []node.Act {
	quiet, check := HAStopOps(v, acts[0].Nodes)
	acts[0].Ops = slices.Concat(quiet, check, acts[0].Ops)
	if len(withPacemaker(v, acts[0].Nodes)) > 0 {
		quiet = append(slices.Clone(quiet), node.StopUnit("pacemaker"))
	}
	if len(quiet) == 0 {
		return acts
	}
	return append([]node.Act{node.ActOn(acts[0].Nodes, quiet...)}, acts...)
}

// AfterStart returns the steps of all companions after nodes were started. A failure of
// those in soft is only a warning.
func AfterStart(v *view.View, s CorosyncStart) (steps, soft []node.Step) {
	for _, c := range companions {
		first, last := c.afterStart(v, s)
		steps, soft = append(steps, first...), append(soft, last...)
	}
	return steps, soft
}

// CheckJoin refuses new nodes on which one of the companions cannot join the cluster.
func (j *Joining) CheckJoin(ps *problem.Problems) {
	for _, c := range companions {
		c.checkJoin(ps, j)
	}
}

// BeforeJoin returns the steps of all companions before corosync starts on new nodes.
func (j *Joining) BeforeJoin(ps *problem.Problems) []node.Step {
	var steps []node.Step
	for _, c := range slices.Backward(companions) {
		steps = append(steps, c.beforeJoin(ps, j)...)
	}
	return steps
}

// JoinCluster returns the steps of all companions once corosync runs on new nodes.
func (j *Joining) JoinCluster(nodes []string, id string, conf node.PlannedFile) []node.Step {
	var steps []node.Step
	for _, c := range companions {
		steps = append(steps, c.joinCluster(j, nodes, id, conf)...)
	}
	return steps
}

// AfterJoin returns the steps of all companions when the new nodes have joined.
func (j *Joining) AfterJoin(ps *problem.Problems) []node.Step {
	var steps []node.Step
	for _, c := range companions {
		steps = append(steps, c.afterJoin(ps, j)...)
	}
	return steps
}

// LeaveOps returns the leaveCluster of all companions.
func LeaveOps(v *view.View) (stop, off, undo []node.Op) {
	for _, c := range slices.Backward(companions) {
		first, last, back := c.leaveCluster(v)
		stop, off, undo = append(stop, first...), append(off, last...), append(undo, back...)
	}
	return stop, off, undo
}

// SeparationOf returns what matters to all companions if a node continues alone.
func SeparationOf(v *view.View, n *view.Node) separation {
	var all separation
	for _, c := range companions {
		s := c.separateNode(v, n)
		all.Warnings = append(s.Warnings, all.Warnings...)
		all.Paths = append(all.Paths, s.Paths...)
		all.DisableStorage += s.DisableStorage
		all.LeftToDo = append(all.LeftToDo, s.LeftToDo...)
	}
	return all
}

// CheckDefaultStop refuses a machine that would be fenced if its corosync, which is in no
// cluster yet, is stopped. Pacemaker is stopped in order before that.
func CheckDefaultStop(ps *problem.Problems, f *node.Facts, name string) {
	if f.Units["corosync"].Running() {
		checkOtherFencers(ps, f, name)
		checkHAFences(ps, f, name)
	}
}

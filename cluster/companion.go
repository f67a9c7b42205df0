package cluster

import (
	"slices"

	"clusterctl/cluster/node"
)

// companion is a service that runs beside corosync on the nodes. The interface has the moments
// that matter to several companions. What only one of them needs is a function with its name,
// such as aroundHA or checkPVEWritable.
//
// A new companion is one file. Its type embeds noMoments, has the methods for the moments that
// matter to it, and is in the list companions. Its units belong to units in node/facts.go and
// to the managed units in node/managed.go.
type companion interface {
	// units returns the units that only have to stop before corosync, and to start
	// after it. v is nil for a new cluster.
	units(v *View) []string

	// checkFencing refuses to stop corosync on a node if the companion would then have the
	// node fenced. inOrder is set if the companion is stopped first. It is not set if the
	// node may lose quorum at any moment.
	checkFencing(ps *Problems, v *View, n *ViewNode, inOrder bool)

	// aroundStop returns the steps right before corosync stops on some nodes, and right
	// after it has started again there.
	aroundStop(v *View, s serviceStop) (before, after []Step)

	// afterStart returns the steps after nodes were started. quorate reports whether the
	// cluster has quorum by then. The companion may be off on nodes that ran before.
	afterStart(v *View, nodes, started []string, quorate bool) []Step

	// checkJoin refuses new nodes on which the companion cannot join the cluster, and warns
	// of what they lose.
	checkJoin(ps *Problems, j *joining)

	// beforeJoin returns the steps before corosync starts on new nodes.
	beforeJoin(ps *Problems, j *joining) []Step

	// joinCluster returns the steps once corosync runs on some of the new nodes with conf.
	joinCluster(j *joining, nodes []string, id string, conf node.PlannedFile) []Step

	// afterJoin returns the steps when all new nodes have joined.
	afterJoin(ps *Problems, j *joining) []Step

	// leaveCluster returns operations on nodes that leave the cluster: those of stop come
	// before corosync is stopped, those of off after its files were set aside. undo takes
	// off back.
	leaveCluster(v *View) (stop, off, undo []Op)

	// separateNode returns what matters to the companion if a node continues alone.
	separateNode(v *View, n *ViewNode) separation
}

// separation is what a companion needs if a node continues alone.
type separation struct {
	warnings       Problems // what the admin must take care of before
	paths          []string // the companion's state on the node, which is set aside
	disableStorage string   // the commands that disable shared storage, as the end of a sentence
	leftToDo       []string // what only the admin can do afterwards
}

// joining describes nodes that join a cluster.
type joining struct {
	members *View    // the cluster before; nil: it is a new one
	all     *View    // the cluster with the new nodes
	facts   []*Facts // those of the new nodes
	added   []Member // the new nodes on which corosync runs by now
	force   bool     // what the new nodes have of an old cluster may be set aside
	wait    bool     // companions are waited for until they have joined, too
}

// newJoining describes the join of machines to the cluster of members.
func newJoining(members *View, facts []*Facts) *joining {
	j := &joining{members: members, all: &View{}, facts: facts}
	for _, f := range facts {
		j.all.Nodes = append(j.all.Nodes, ViewNode{Name: f.Node, Facts: f})
	}
	if members != nil {
		j.all.Nodes = append(j.all.Nodes, members.Nodes...)
	}
	return j
}

// stopFirst makes the acts of an undo stop the companions on new nodes first. Every act does
// so: it may be repeated after a node has restarted, and the companion with it.
func (j *joining) stopFirst(acts []Act, nodes []string) []Act {
	if quiet, check := haStopOps(j.all, nodes); len(quiet) > 0 {
		for i := range acts {
			acts[i].Ops = slices.Concat(quiet, check, acts[i].Ops)
		}
	}
	return acts
}

// thenRestart appends acts that start the companions again on new nodes that were running
// them. By then the other acts have restored those nodes.
func (j *joining) thenRestart(acts []Act, nodes []string) []Act {
	_, after := aroundHA(j.all, nodes)
	for _, s := range after {
		acts = append(acts, s.Do)
	}
	return acts
}

// companions lists all companions, in the order in which they start after corosync. They
// stop in the reverse order.
var companions = []companion{qdevice{}, pacemaker{}, otherFencers{}, pmxcfs{}, highAvailability{}}

// serviceStop is a stop of corosync on some nodes, and the start that follows it.
type serviceStop struct {
	nodes   []string
	id      string // ends the ids of the steps; "" if corosync stops only once and stays off
	quorate bool   // the cluster has quorum after the start
}

// noMoments does nothing at any moment.
type noMoments struct{}

func (noMoments) units(*View) []string                              { return nil }
func (noMoments) checkFencing(*Problems, *View, *ViewNode, bool)    {}
func (noMoments) aroundStop(*View, serviceStop) (_, _ []Step)       { return nil, nil }
func (noMoments) afterStart(*View, []string, []string, bool) []Step { return nil }

func (noMoments) checkJoin(*Problems, *joining)                                   {}
func (noMoments) beforeJoin(*Problems, *joining) []Step                           { return nil }
func (noMoments) joinCluster(*joining, []string, string, node.PlannedFile) []Step { return nil }
func (noMoments) afterJoin(*Problems, *joining) []Step                            { return nil }
func (noMoments) leaveCluster(*View) (_, _, _ []Op)                               { return nil, nil, nil }
func (noMoments) separateNode(*View, *ViewNode) separation                        { return separation{} }

// companionUnits returns the units that stop before corosync and start after it.
func (v *View) companionUnits() []string {
	var units []string
	for _, c := range companions {
		units = append(units, c.units(v)...)
	}
	return units
}

// onCompanions returns the same operation for each of companionUnits.
func (v *View) onCompanions(op func(unit string) Op) []Op {
	var ops []Op
	for _, unit := range v.companionUnits() {
		ops = append(ops, op(unit))
	}
	return ops
}

// checkFencingAtStop refuses to stop corosync if something would then fence the node, even
// though all companions are stopped first.
func (v *View) checkFencingAtStop(ps *Problems, n *ViewNode) {
	for _, c := range slices.Backward(companions) {
		c.checkFencing(ps, v, n, true)
	}
}

// checkFencingWithoutQuorum refuses to let a node lose quorum if something could then fence
// it. A failure can have the same result: pacemaker fences a node on which a resource does
// not stop.
func (n *ViewNode) checkFencingWithoutQuorum(ps *Problems) {
	for _, c := range slices.Backward(companions) {
		c.checkFencing(ps, nil, n, false)
	}
}

// aroundStop returns the steps of all companions around one stop of corosync.
func (v *View) aroundStop(s serviceStop) (before, after []Step) {
	for _, c := range companions {
		first, last := c.aroundStop(v, s)
		before, after = append(first, before...), append(after, last...)
	}
	return before, after
}

// checkBeforeStop makes a step that stops corosync fail on nodes that would be fenced.
func (v *View) checkBeforeStop(s *Step) {
	_, check := haStopOps(v, s.Do.Nodes)
	s.Do.Ops = append(check, s.Do.Ops...)
}

// stopBefore makes companions stop on all nodes before the acts of an undo stop corosync on
// any of them: some cannot stop without the quorum of the others. The first act stops them
// once more, in case a node restarts after that.
func (v *View) stopBefore(acts []Act) []Act {
	quiet, check := haStopOps(v, acts[0].Nodes)
	if len(quiet) == 0 {
		return acts
	}
	acts[0].Ops = slices.Concat(quiet, check, acts[0].Ops)
	return append([]Act{node.ActOn(acts[0].Nodes, quiet...)}, acts...)
}

// afterStart returns the steps of all companions after nodes were started. A failure of
// those in soft is only a warning.
func (v *View) afterStart(nodes, started []string, quorate bool) (steps, soft []Step) {
	for _, c := range companions {
		for _, s := range c.afterStart(v, nodes, started, quorate) {
			if s.Do.Soft {
				soft = append(soft, s)
			} else {
				steps = append(steps, s)
			}
		}
	}
	return steps, soft
}

// changeConf returns the step that puts a new corosync.conf into /etc/pve, if there is one.
func (r *rollout) changeConf(conf, old string) []Step {
	if !r.view.isPVE() {
		return nil
	}
	return []Step{publishStep(r.stepID("publish"), conf, old, r.writableMembers())}
}

// returnConf appends the acts of an undo that put an earlier corosync.conf into /etc/pve.
func (r *rollout) returnConf(acts []Act, conf string) []Act {
	for _, s := range r.changeConf(conf, "") {
		acts = append(acts, s.Do)
	}
	return acts
}

// withReload returns the reload and the step that puts the new corosync.conf into /etc/pve. That
// comes first, but /etc/pve can be written only with quorum. Without it, the reload comes first.
func (r *rollout) withReload(reload Step, conf, old string) []Step {
	if r.quorate {
		return append(r.changeConf(conf, old), reload)
	}
	steps := []Step{reload}
	for _, s := range r.changeConf(conf, "") {
		s.Do.Soft = true
		steps = append(steps, s)
	}
	return steps
}

// checkJoin refuses new nodes on which one of the companions cannot join the cluster.
func (j *joining) checkJoin(ps *Problems) {
	for _, c := range companions {
		c.checkJoin(ps, j)
	}
}

// beforeJoin returns the steps of all companions before corosync starts on new nodes.
func (j *joining) beforeJoin(ps *Problems) []Step {
	var steps []Step
	for _, c := range slices.Backward(companions) {
		steps = append(steps, c.beforeJoin(ps, j)...)
	}
	return steps
}

// joinCluster returns the steps of all companions once corosync runs on new nodes.
func (j *joining) joinCluster(nodes []string, id string, conf node.PlannedFile) []Step {
	var steps []Step
	for _, c := range companions {
		steps = append(steps, c.joinCluster(j, nodes, id, conf)...)
	}
	return steps
}

// afterJoin returns the steps of all companions when the new nodes have joined.
func (j *joining) afterJoin(ps *Problems) []Step {
	var steps []Step
	for _, c := range companions {
		steps = append(steps, c.afterJoin(ps, j)...)
	}
	return steps
}

// leaveOps returns the leaveCluster of all companions.
func (v *View) leaveOps() (stop, off, undo []Op) {
	for _, c := range slices.Backward(companions) {
		first, last, back := c.leaveCluster(v)
		stop, off, undo = append(stop, first...), append(off, last...), append(undo, back...)
	}
	return stop, off, undo
}

// separationOf returns what matters to all companions if a node continues alone.
func (v *View) separationOf(n *ViewNode) separation {
	var all separation
	for _, c := range companions {
		s := c.separateNode(v, n)
		all.warnings = append(s.warnings, all.warnings...)
		all.paths = append(all.paths, s.paths...)
		all.disableStorage += s.disableStorage
		all.leftToDo = append(all.leftToDo, s.leftToDo...)
	}
	return all
}

// checkDefaultStop refuses a machine that would be fenced if its corosync, which is in no
// cluster yet, is stopped. Pacemaker is stopped in order before that.
func checkDefaultStop(ps *Problems, f *Facts, name string) {
	if f.Units["corosync"].Running() {
		checkOtherFencers(ps, f, name)
		checkHAFences(ps, f, name)
	}
}

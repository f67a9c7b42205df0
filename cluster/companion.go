package cluster

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// companion is a service that runs beside corosync on the nodes, such as pacemaker. The
// planners ask all companions at fixed moments, and name none of them.
//
// A new companion is a file companion_NAME.go. Its type embeds quietCompanion, has the
// methods for the moments that matter to it, and is in the list companions. Its units
// belong to units in node/facts.go and to managed_unit in node/script/change.sh. What status
// and doctor say of it is in their own files.
type companion interface {
	stopMoments
	confMoments
	joinMoments
	leaveMoments
}

// stopMoments are those at which corosync stops and starts on a node.
type stopMoments interface {
	// units returns the units that only have to stop before corosync, and to start
	// after it. v is nil for a new cluster.
	units(v *View) []string

	// checkFencing refuses to stop corosync on a node if the companion would then have the
	// node fenced. inOrder is set if the companion is stopped first. It is not set if the
	// node may lose quorum at any moment.
	checkFencing(ps *Problems, v *View, n *ViewNode, inOrder bool)

	// aroundPlan returns the steps before corosync stops on the first of the nodes, and
	// after it has started again on the last one.
	aroundPlan(v *View, nodes []string) (before, after []Step)

	// aroundStop returns the steps right before corosync stops on some nodes, and right
	// after it has started again there.
	aroundStop(v *View, s serviceStop) (before, after []Step)

	// stopOps returns operations for an act that stops corosync. Those of quiet stop the
	// companion, which may have started again meanwhile. Those of check fail if it would
	// still have the node fenced.
	stopOps(v *View, nodes []string) (quiet, check []Op)

	// warnOfStop warns of what the companion no longer does while corosync stays off on nodes.
	warnOfStop(ps *Problems, v *View, nodes []string)

	// afterStart returns the steps after nodes were started. quorate reports whether the
	// cluster has quorum by then. The companion may be off on nodes that ran before.
	afterStart(v *View, nodes, started []string, quorate bool) []Step
}

// confMoments are those at which corosync.conf changes.
type confMoments interface {
	// checkConfChange refuses a new corosync.conf if the companion cannot take it now.
	checkConfChange(ps *Problems, v *View)

	// changeConf returns the step that gives the companion a new corosync.conf, if it keeps
	// the file too. All nodes have the file by then. conf is its hash, and old is that of
	// the file that it replaces. If old is "", any file may be there.
	changeConf(r *rollout, id, conf, old string) []Step

	// beforeRename returns the steps before all nodes restart under a new cluster name.
	beforeRename(v *View, nodes []string, name string) []Step

	// syncConf makes the companion have the corosync.conf that the cluster runs already.
	syncConf(v *View, p *Plan, conf *corosyncconf.File)

	// replacesConf reports whether the companion would replace conf by another file that it
	// has itself.
	replacesConf(v *View, conf *corosyncconf.File) bool

	// adaptLinks changes a configuration with other links so that the companion can read
	// it too.
	adaptLinks(v *View, conf *corosyncconf.File) error
}

// joinMoments are those at which nodes join a cluster, or form a new one.
type joinMoments interface {
	// needsQuorumToJoin reports whether the companion can join only members that have quorum.
	needsQuorumToJoin(v *View) bool

	// adaptRequest adapts the request for a new cluster to the companion.
	adaptRequest(ps *Problems, s *CreateSpec, facts []*Facts)

	// checkJoin refuses new nodes on which the companion cannot join the cluster, and warns
	// of what they lose.
	checkJoin(ps *Problems, j *joining)

	// beforeJoin returns the steps before corosync starts on new nodes.
	beforeJoin(ps *Problems, j *joining) []Step

	// joinCluster returns the steps once corosync runs on some of the new nodes with conf.
	joinCluster(j *joining, nodes []string, id string, conf node.PlannedFile) []Step

	// afterJoin returns the steps when all new nodes have joined.
	afterJoin(ps *Problems, j *joining) []Step
}

// leaveMoments are those at which nodes leave a cluster.
type leaveMoments interface {
	// checkLeave refuses to remove a node that the companion still needs.
	checkLeave(ps *Problems, v *View, n *ViewNode)

	// leaveCluster returns operations on nodes that leave the cluster: those of stop come
	// before corosync is stopped, those of off after its files were set aside. undo takes
	// off back.
	leaveCluster(v *View) (stop, off, undo []Op)

	// forgetNodes returns the steps on the other nodes when nodes have left the cluster.
	forgetNodes(v *View, gone []corosyncconf.Node) []Step

	// separateNode returns what matters to the companion if a node continues alone.
	separateNode(v *View, n *ViewNode) separation

	// leaveByHand returns the commands that end the membership of a node which clusterctl
	// cannot reach, or "" if it is enough to remove corosync's files there.
	leaveByHand(v *View) string

	// findLeftovers finds what the companion has of nodes that leave, or have left. It
	// returns nil if the companion keeps nothing of nodes.
	findLeftovers(v *View, names []string) leftovers

	// formerNodes returns those of names that are no longer nodes of the cluster, but of
	// which the companion still has something.
	formerNodes(v *View, names []string) []string
}

// leftovers is what a companion has of nodes that leave, or have left.
type leftovers interface {
	// warnOfRemains warns of everything that stays. Without purge, that is everything.
	warnOfRemains(ps *Problems, purge bool)

	// planPurgeStep returns the step that removes what can be removed, when the nodes are out.
	planPurgeStep(p *Plan) []Step

	// planLatePurge returns the steps of a purge for nodes that left earlier.
	planLatePurge(p *Plan) []Step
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
	if quiet, check := j.all.stopOps(nodes); len(quiet) > 0 {
		for i := range acts {
			acts[i].Ops = slices.Concat(quiet, check, acts[i].Ops)
		}
	}
	return acts
}

// thenRestart appends acts that start the companions again on new nodes that were running
// them. By then the other acts have restored those nodes.
func (j *joining) thenRestart(acts []Act, nodes []string) []Act {
	_, after := j.all.aroundPlan(nodes)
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

// quietCompanion does nothing at any moment.
type quietCompanion struct{}

func (quietCompanion) units(*View) []string                              { return nil }
func (quietCompanion) checkFencing(*Problems, *View, *ViewNode, bool)    {}
func (quietCompanion) aroundPlan(*View, []string) (_, _ []Step)          { return nil, nil }
func (quietCompanion) aroundStop(*View, serviceStop) (_, _ []Step)       { return nil, nil }
func (quietCompanion) stopOps(*View, []string) (_, _ []Op)               { return nil, nil }
func (quietCompanion) afterStart(*View, []string, []string, bool) []Step { return nil }

func (quietCompanion) changeConf(*rollout, string, string, string) []Step              { return nil }
func (quietCompanion) checkConfChange(*Problems, *View)                                {}
func (quietCompanion) syncConf(*View, *Plan, *corosyncconf.File)                       {}
func (quietCompanion) replacesConf(*View, *corosyncconf.File) bool                     { return false }
func (quietCompanion) adaptLinks(*View, *corosyncconf.File) error                      { return nil }
func (quietCompanion) adaptRequest(*Problems, *CreateSpec, []*Facts)                   {}
func (quietCompanion) checkJoin(*Problems, *joining)                                   {}
func (quietCompanion) checkLeave(*Problems, *View, *ViewNode)                          {}
func (quietCompanion) beforeJoin(*Problems, *joining) []Step                           { return nil }
func (quietCompanion) joinCluster(*joining, []string, string, node.PlannedFile) []Step { return nil }
func (quietCompanion) afterJoin(*Problems, *joining) []Step                            { return nil }
func (quietCompanion) leaveCluster(*View) (_, _, _ []Op)                               { return nil, nil, nil }
func (quietCompanion) forgetNodes(*View, []corosyncconf.Node) []Step                   { return nil }
func (quietCompanion) warnOfStop(*Problems, *View, []string)                           {}
func (quietCompanion) beforeRename(*View, []string, string) []Step                     { return nil }
func (quietCompanion) needsQuorumToJoin(*View) bool                                    { return false }
func (quietCompanion) separateNode(*View, *ViewNode) separation                        { return separation{} }
func (quietCompanion) leaveByHand(*View) string                                        { return "" }
func (quietCompanion) findLeftovers(*View, []string) leftovers                         { return nil }
func (quietCompanion) formerNodes(*View, []string) []string                            { return nil }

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

// aroundPlan returns the steps of all companions around a plan that stops corosync.
func (v *View) aroundPlan(nodes []string) (before, after []Step) {
	for _, c := range companions {
		first, last := c.aroundPlan(v, nodes)
		before, after = append(first, before...), append(after, last...)
	}
	return before, after
}

// aroundStop returns the steps of all companions around one stop of corosync.
func (v *View) aroundStop(s serviceStop) (before, after []Step) {
	for _, c := range companions {
		first, last := c.aroundStop(v, s)
		before, after = append(first, before...), append(after, last...)
	}
	return before, after
}

// stopOps returns the stopOps of all companions.
func (v *View) stopOps(nodes []string) (quiet, check []Op) {
	for _, c := range companions {
		first, last := c.stopOps(v, nodes)
		quiet, check = append(first, quiet...), append(last, check...)
	}
	return quiet, check
}

// checkBeforeStop makes a step that stops corosync fail on nodes that would be fenced.
func (v *View) checkBeforeStop(s *Step) {
	_, check := v.stopOps(s.Do.Nodes)
	s.Do.Ops = append(check, s.Do.Ops...)
}

// stopBefore makes companions stop on all nodes before the acts of an undo stop corosync on
// any of them: some cannot stop without the quorum of the others. The first act stops them
// once more, in case a node restarts after that.
func (v *View) stopBefore(acts []Act) []Act {
	quiet, check := v.stopOps(acts[0].Nodes)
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

// changeConf returns the steps that give all companions a new corosync.conf.
func (r *rollout) changeConf(conf, old string) []Step {
	var steps []Step
	for _, c := range companions {
		steps = append(steps, c.changeConf(r, fmt.Sprint(r.count), conf, old)...)
	}
	return steps
}

// returnConf appends the acts of an undo that give all companions an earlier corosync.conf.
func (r *rollout) returnConf(acts []Act, conf string) []Act {
	for _, s := range r.changeConf(conf, "") {
		acts = append(acts, s.Do)
	}
	return acts
}

// withReload returns the reload and the steps that give all companions the new
// corosync.conf. These come first. A companion may need quorum to take the file. So
// without quorum they come after the reload.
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

// checkConfChange refuses a new corosync.conf if one of the companions cannot take it now.
func (v *View) checkConfChange(ps *Problems) {
	for _, c := range companions {
		c.checkConfChange(ps, v)
	}
}

// adaptLinks changes a configuration with other links so that all companions can read it.
func (v *View) adaptLinks(conf *corosyncconf.File) error {
	for _, c := range companions {
		if err := c.adaptLinks(v, conf); err != nil {
			return err
		}
	}
	return nil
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

// forgetNodes returns the steps of all companions when nodes have left.
func (v *View) forgetNodes(gone []corosyncconf.Node) []Step {
	var steps []Step
	for _, c := range companions {
		steps = append(steps, c.forgetNodes(v, gone)...)
	}
	return steps
}

// leaveByHand returns the commands of the companions that end the membership of a node, or ""
// if none needs any.
func (v *View) leaveByHand() string {
	var commands []string
	for _, c := range companions {
		if by := c.leaveByHand(v); by != "" {
			commands = append(commands, by)
		}
	}
	return strings.Join(commands, "; ")
}

// findLeftovers returns what the companions have of nodes that leave, or have left: one for
// each companion that keeps anything of nodes.
func (v *View) findLeftovers(names []string) []leftovers {
	var all []leftovers
	for _, c := range companions {
		if l := c.findLeftovers(v, names); l != nil {
			all = append(all, l)
		}
	}
	return all
}

// formerNodes returns those of names that have left, but of which a companion still has
// something.
func (v *View) formerNodes(names []string) []string {
	var left []string
	for _, c := range companions {
		left = append(left, c.formerNodes(v, names)...)
	}
	return left
}

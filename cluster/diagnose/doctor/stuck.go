package doctor

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// This file is about nodes on which corosync cannot complete a membership. A clean stop needs messages, so it would hang.

const whyReset = "That ends any services that still run there, but a clean stop would hang"

// findHalfAdded turns an incomplete addition into the one cause of its symptoms.
// The remedy is for the admin, in case no repair can be planned.
func (d *diagnosis) findHalfAdded() {
	added, source := d.v.HalfAdded()
	if len(added) == 0 || len(d.overwritten) > 0 {
		return
	}

	for _, p := range d.symptoms {
		if p.Code != problem.CodeHalfDone {
			continue
		}
		n := d.v.Node(p.Node)
		stallsRing := view.IsActive(n) && view.HasLoadedNode(source, n.Conf.ID)
		remedy := howToFinishAddition(n, source, stallsRing)
		if later := findLaterEdit(d.v, source); later != nil {
			remedy = howto.Join(
				howto.Step(fmt.Sprintf("Decide whether %s belongs to the cluster. The file on %s, which does not list it, is newer", n.Name, later.Name)),
				howto.Step("If "+n.Name+" is running, power it off"),
				howto.If("To keep the node, copy the file that lists it", howto.Tool("conf", "sync", "--from", source.Name)),
				howto.If("If the node was removed, leave it off and copy the other file", howto.Tool("conf", "sync", "--from", later.Name)))
		}
		c := d.add(p.Code, nil, remedy, "%s", p.Message).
			explaining(notThere...).explaining(p.Code, problem.CodeUndelivered, problem.CodeNotQuorate)
		c.Node, c.Hides = p.Node, true
	}
}

func howToFinishAddition(added, source *view.Node, stallsRing bool) howto.Remedy {
	sync := howto.Step("Give all members the file that lists "+added.Name, howto.Tool("conf", "sync", "--from", source.Name))
	switch {
	case stallsRing:
		return howto.Join(howto.Step("Power off "+added.Name+". "+whyReset), sync,
			howto.Step("Power it on again, and see what is left", howto.Tool("doctor")))
	case view.IsActive(added):
		return howto.Join(howto.Step("Stop the new node", howto.Tool("stop", added.Name)), sync,
			howto.Step("Start the new node again", howto.Tool("start", added.Name)))
	}
	return sync
}

// findLaterEdit returns a node whose corosync.conf has the version of source's, but other content and a later time. A removal
// that has missed source looks just like an addition that has reached only source, except for that time.
func findLaterEdit(v *view.View, source *view.Node) *view.Node {
	own := source.Facts
	for _, n := range v.NodesIn(view.Member, view.Apart) {
		if !n.IsRead() || n.Facts.Symptoms == nil || own.Symptoms == nil || view.FileID(n.Facts) == view.FileID(own) {
			continue
		}
		hasSameVersion := n.Facts.Conf.File != nil && n.Facts.Conf.File.ConfigVersion() == own.Conf.File.ConfigVersion()
		if hasSameVersion && n.Facts.Symptoms.ConfTime.After(own.Symptoms.ConfTime) {
			return n
		}
	}
	return nil
}

// findStuckNodes finds a corosync that still reports members which have dropped it long ago. That happens with udpu after
// the node has lost its address for a while.
func (d *diagnosis) findStuckNodes() {
	if len(d.parts) < 2 || d.failsBelow(finding.Sync) || d.isSplitByEdit() || len(d.v.Outdated()) > 0 {
		return
	}

	for _, own := range d.parts {
		n := own.Seen[0]
		hasDroppedIt := func(p *view.Partition) bool {
			return !p.Has(n) && own.Has(p.Seen[0]) && isSettled(p.Seen[0].Facts) && isSettled(n.Facts)
		}
		if len(own.Seen) > 1 || n.Conf == nil || !slices.ContainsFunc(d.parts, hasDroppedIt) {
			continue
		}

		c := d.add(problem.CodeHung, n, howto.Step("Reset the node. "+whyReset),
			"corosync is stuck in a membership that the other nodes have left").explaining(notThere...)
		if pacemaker.CanBeKilled(d.v, n) && !pacemaker.Runs(n.Facts) { // its CIB is stuck too, and may lack a resource
			c.Remedy = howto.Step("Kill corosync on the node, and start it again")
			c.fixedByCommand(d.v, fix{verb: fixKill, nodes: []string{n.Name}})
		}
	}
}

// isSettled reports whether a node has had its membership for so long that all others must have noticed.
func isSettled(f *node.Facts) bool {
	if f.Symptoms == nil {
		return false
	}
	for _, line := range slices.Backward(f.Symptoms.Log) {
		if strings.Contains(line.Text, " Members[") {
			return f.Clock.Sub(line.At) > view.JoinTime+f.Runtime.MoreTime()
		}
	}
	return len(f.Symptoms.Log) > 0 // other lines have pushed it out
}

// ifStopHangs continues the sentence of a step that stops nodes. It returns "" if their stop will not hang.
func ifStopHangs(nodes []*view.Node) string {
	unsettled := view.NamesOf(lists.Filter(nodes, pacemaker.StopMayHang))
	if len(unsettled) == 0 {
		return ""
	}
	return ". If the stop hangs, block corosync's ports on " + problem.NamesOrCount(unsettled) +
		" until it has finished, but leave SSH and storage connected"
}

// planKill plans the end of corosync on nodes for which pacemaker.CanBeKilled is true.
func planKill(names []string, v *view.View) *node.Plan {
	p := newPlan(v)
	p.Steps = []node.Step{{
		ID: "kill", What: "kill the cluster services on " + problem.AndList(names), Class: node.ClassStop,
		Do:          node.ActOn(names, op.KillCorosync()),
		CommitPoint: "the killed services are not started again",
	}}
	return p
}

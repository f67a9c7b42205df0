package desired

import (
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// Outline is what an admin approves of a plan: the change, the nodes, and how disruptive it is.
// The rest may rightly differ between a forecast and the real plan, such as versions, keys, and
// the nodes to which Pacemaker's resources move.
type Outline struct {
	before, after *corosyncconf.File // nil: there is no cluster, or the plan writes no file
	nodes         []string
	stopped       []string // the members on which corosync is stopped
	stopsAll      bool
	stranded      []string // the resources that no node can run
}

// OutlineOf returns the outline of a plan for the cluster v, which is nil if the plan creates it.
func OutlineOf(p *node.Plan, v *view.View) Outline {
	o := Outline{after: p.PlannedConf(), nodes: slices.Sorted(slices.Values(p.NodeNames())), stopsAll: p.StopsAll()}
	for _, m := range p.Resources {
		if m.Stranded {
			o.stranded = append(o.stranded, m.Resource)
		}
	}
	if v == nil {
		return o
	}
	o.before = v.Conf
	stopsCorosync := func(do op.Op) bool { return do.Kind == op.KindStopUnit && do.Unit == "corosync" }
	for _, m := range v.RunningMembers(nil) {
		isStopped := slices.ContainsFunc(p.Steps, func(s node.Step) bool {
			return slices.Contains(s.Do.Nodes, m.Name) && slices.ContainsFunc(s.Do.OpsFor(m.Name), stopsCorosync)
		})
		if isStopped {
			o.stopped = append(o.stopped, m.Name)
		}
	}
	return o
}

// Deviation says how the real plan goes beyond the approved one, or "" if it does not.
func (approved Outline) Deviation(actual Outline) string {
	if change := firstChange(approved.before, actual.before); change != "" {
		return "corosync.conf has been modified in the meantime (" + change + ")"
	}
	if !slices.Equal(approved.nodes, actual.nodes) {
		return fmt.Sprintf("the new plan would run on %s instead of %s",
			problem.NamesOrCount(actual.nodes), problem.NamesOrCount(approved.nodes))
	}
	if change := firstChange(approved.after, actual.after); change != "" {
		return "the new plan would write a different corosync.conf (" + change + ")"
	}
	if actual.stopsAll && !approved.stopsAll {
		return "the new plan would stop the whole cluster"
	}
	for _, name := range actual.stopped {
		if !slices.Contains(approved.stopped, name) {
			return "the new plan would stop corosync on " + name
		}
	}
	for _, id := range actual.stranded {
		if !slices.Contains(approved.stranded, id) {
			return fmt.Sprintf("the new plan would stop resource %s, which cannot run on any other node", id)
		}
	}
	return ""
}

// firstChange describes a difference in meaning other than config_version, or returns "".
func firstChange(shown, actual *corosyncconf.File) string {
	if shown == nil || actual == nil {
		if shown != actual {
			return "only one of the two plans writes the file"
		}
		return ""
	}
	for _, c := range corosyncconf.Compare(shown, actual, corosyncconf.V31) {
		if c.Path != "totem.config_version" {
			return c.Words
		}
	}
	return ""
}

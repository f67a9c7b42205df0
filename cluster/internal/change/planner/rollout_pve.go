package planner

import (
	"slices"

	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

// publishSteps returns the step that puts a new corosync.conf into /etc/pve, if there is one.
func (r *rollout) publishSteps(conf, old string) []node.Step {
	if !r.view.IsPVE() {
		return nil
	}
	return []node.Step{pve.PublishStep(r.stepID("publish"), conf, old, r.writableMembers())}
}

// publishActs returns the acts of an undo that put an earlier corosync.conf into /etc/pve.
func (r *rollout) publishActs(conf string) []node.Act {
	var acts []node.Act
	for _, s := range r.publishSteps(conf, "") {
		acts = append(acts, s.Do)
	}
	return acts
}

// withPublish returns the reload and the step that puts the new corosync.conf into /etc/pve. That
// comes first, but /etc/pve can be written only with quorum. Without it, the reload comes first.
func (r *rollout) withPublish(reload node.Step, conf, old string) []node.Step {
	if r.quorate {
		return append(r.publishSteps(conf, old), reload)
	}
	steps := []node.Step{reload}
	for _, s := range r.publishSteps(conf, "") {
		s.Do.Soft = true
		steps = append(steps, s)
	}
	return steps
}

// writableMembers returns those of the view's WritableMembers that are members
// of the rollout now.
func (r *rollout) writableMembers() []string {
	members := node.MemberNames(r.members)
	return lists.Filter(r.view.WritableMembers(), func(name string) bool { return slices.Contains(members, name) })
}

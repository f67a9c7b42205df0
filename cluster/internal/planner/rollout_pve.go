package planner

import (
	"slices"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/node"
)

// changeConf returns the step that puts a new corosync.conf into /etc/pve, if there is one.
func (r *rollout) changeConf(conf, old string) []node.Step {
	if !r.view.IsPVE() {
		return nil
	}
	return []node.Step{companion.PublishStep(r.stepID("publish"), conf, old, r.writableMembers())}
}

// returnConf appends the acts of an undo that put an earlier corosync.conf into /etc/pve.
func (r *rollout) returnConf(acts []node.Act, conf string) []node.Act {
	for _, s := range r.changeConf(conf, "") {
		acts = append(acts, s.Do)
	}
	return acts
}

// withReload returns the reload and the step that puts the new corosync.conf into /etc/pve. That
// comes first, but /etc/pve can be written only with quorum. Without it, the reload comes first.
func (r *rollout) withReload(reload node.Step, conf, old string) []node.Step {
	if r.quorate {
		return append(r.changeConf(conf, old), reload)
	}
	steps := []node.Step{reload}
	for _, s := range r.changeConf(conf, "") {
		s.Do.Soft = true
		steps = append(steps, s)
	}
	return steps
}

// WritableMembers returns those of the view's WritableMembers that are members
// of the rollout now.
func (r *rollout) writableMembers() []string {
	return slices.DeleteFunc(r.view.WritableMembers(), func(name string) bool { return !slices.Contains(node.MemberNames(r.members), name) })
}

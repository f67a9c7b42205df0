package pve

import (
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// addUnmanagedGuest adds a guest outside HA whose node is lost. It recommends HA only if that would start the guest on one of
// the quorate nodes, and would reset no survivor of another failure.
func (r *recovery) addUnmanagedGuest(g RunningGuest, from string, quorate []string) {
	var reasons []string
	var remedies []howto.Remedy
	isSafe := canAffordHA(r.v)
	if !isSafe {
		reasons = append(reasons, "HA cannot be used safely with the current quorum configuration")
		remedies = append(remedies, howto.Step("Add a node or a quorum device"))
	}
	targets := quorate
	if len(targets) == 0 {
		targets = lists.Without(r.v.Names(), []string{from})
	}
	if reason, remedy := r.whatKeepsDownOnAll(g, targets); reason != "" {
		reasons, remedies = append(reasons, reason), append(remedies, remedy)
	}
	switch {
	case len(reasons) > 0:
		r.addUnprotectedGuest(g.ID, "not managed by HA, and enabling HA would not help: "+strings.Join(reasons, "; "),
			howto.Join(append(remedies, howto.Step("Do not add the guest to HA until this is fixed"))...))
	case len(quorate) == 0:
		r.addUnprotectedGuest(g.ID, "not managed by HA, and HA cannot recover guests without quorum anyway", howto.None)
	default:
		r.addUnprotectedGuest(g.ID, "not managed by HA",
			howto.Step("For each guest that must survive a node failure, enable HA from any cluster node",
				howto.OnAny("ha-manager add ID")))
	}
}

// canAffordHA reports whether one partition keeps quorum after the loss of any node. Otherwise HA's watchdog resets the
// survivors, or with two_node, HA starts the same guests on both sides of a split.
func canAffordHA(v *view.View) bool {
	conf := v.EffectiveConfig()
	votes := view.VotingRules(conf)
	votes.Quorate = true
	for i := range votes.Nodes {
		votes.Nodes[i].Present, votes.Nodes[i].Device = true, true
	}
	for _, n := range conf.Nodes {
		if !votes.Without(n.ID).Tally().Quorate {
			return false
		}
	}
	return !conf.Quorum.TwoNode
}

// whatKeepsDownOnAll returns why a guest can start on none of the nodes that were read, or "".
func (s *Site) whatKeepsDownOnAll(g RunningGuest, nodes []string) (reason string, remedy howto.Remedy) {
	for _, name := range slices.Backward(nodes) {
		if s.Inventory[name] == nil {
			continue
		}
		if reason, remedy = s.whatKeepsDown(g, name); reason == "" {
			break
		}
	}
	return reason, remedy
}

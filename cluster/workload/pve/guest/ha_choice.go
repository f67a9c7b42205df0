package guest

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
)

// ChoicesOfHA returns those of the online nodes among which HA chooses for a guest.
// If there is none, it returns the rule that forbids them.
func (s *Site) ChoicesOfHA(id string, online []string) (choices []string, rule string) {
	choices = s.rules.choices(s.HA, id, online)
	if len(choices) == 0 && len(online) > 0 {
		return nil, s.rules.describeRules(id)
	}
	return choices, ""
}

// stopoversOfHA returns the leaving nodes to which HA may move a guest on its way. They enter maintenance mode one after the other.
func (s *Site) stopoversOfHA(id, from string, leaving []string) (stopovers []string) {
	for gone := slices.Index(leaving, from) + 1; gone < len(leaving); gone++ {
		for _, name := range s.rules.choices(s.HA, id, s.onlineWithout(leaving[:gone])) {
			if slices.Contains(leaving, name) && !slices.Contains(stopovers, name) {
				stopovers = append(stopovers, name)
			}
		}
	}
	return stopovers
}

// choices follows select_service_node of Manager.pm up to the point where the load decides. HA does not fall back on
// nodes of a lower priority if other guests block the best ones.
func (r haRules) choices(ha ha.State, id string, online []string) []string {
	choices := r.affinity[id].best(online)
	for _, other := range r.apart[id] {
		if g := ha.Guest(other); g.TakesRoom() {
			choices = slices.DeleteFunc(choices, g.Involves)
		}
	}
	partners := map[string]int{} // by node
	for _, other := range r.together[id] {
		g := ha.Guest(other)
		if name := cmp.Or(g.Target, g.Node); g.TakesRoom() && slices.Contains(choices, name) {
			partners[name]++
		}
	}
	if len(partners) > 0 {
		return []string{lowestScore(slices.Collect(maps.Keys(partners)), func(name string) int { return -partners[name] })}
	}
	if home := ha.Guest(id).MaintenanceNode; slices.Contains(choices, home) {
		return []string{home}
	}
	return choices
}

// best returns the online nodes with the highest priority.
func (a nodeAffinity) best(online []string) []string {
	var best []string
	for _, name := range online {
		switch priority, isNamed := a.priorities[name]; {
		case !isNamed:
		case best == nil || priority > a.priorities[best[0]]:
			best = []string{name}
		case priority == a.priorities[best[0]]:
			best = append(best, name)
		}
	}
	if best == nil && !a.isStrict {
		return slices.Clone(online)
	}
	return best
}

// lowestScore breaks a tie by name, as HA does.
func lowestScore(nodes []string, score func(name string) int) string {
	return slices.MinFunc(nodes, func(a, b string) int { return cmp.Or(cmp.Compare(score(a), score(b)), strings.Compare(a, b)) })
}

// countLoad returns the score of each node under the basic scheduler.
func (s *Site) countLoad(haState ha.State) map[string]int {
	load := map[string]int{}
	for _, g := range lists.Filter(haState.Guests, ha.Guest.TakesRoom) {
		load[g.Node]++
		load[g.Target]++
	}
	if !s.rules.countsAllGuests {
		return load
	}
	for name, h := range s.Inventory {
		for _, g := range h.Guests {
			if haState.FindGuest(g.ID) < 0 && !g.IsPaused {
				load[name]++
			}
		}
	}
	return load
}

// recoveryNodes returns by guest the node to which the basic scheduler recovers it, if there is one. Stopped guests are
// recovered too, and take room until their new node has confirmed that they are off. So those that found no node try again.
func (s *Site) recoveryNodes(lost, online []string) map[string]string {
	haState, targets := s.HA, map[string]string{}
	haState.Guests = slices.Clone(haState.Guests)
	for hasStopped := true; hasStopped; {
		var stopping []*ha.Guest
		load := s.countLoad(haState)
		for i := range haState.Guests {
			g := &haState.Guests[i]
			if !slices.Contains(lost, g.Node) || !s.isRecovered(*g) {
				continue
			}
			choices := s.rules.choices(haState, g.ID, online)
			if len(choices) == 0 {
				continue
			}
			g.Node = lowestScore(choices, func(name string) int { return load[name] })
			targets[g.ID] = g.Node
			load[g.Node]++
			if g.State == "stopped" {
				g.State, stopping = "request_stop", append(stopping, g)
			}
		}
		for _, g := range stopping {
			g.State = "stopped"
		}
		hasStopped = len(stopping) > 0
	}
	return targets
}

// isRecovered reports whether HA gives a guest another node when its own is fenced.
func (s *Site) isRecovered(g ha.Guest) bool {
	isDisabled := g.State == "stopped" && s.rules.resources[g.ID].Text("state") == "disabled"
	return !isDisabled && !g.IsFrozen() && g.State != "error"
}

// mayBeCrowdedOut reports whether guests that leave at the same time, and must run apart from this one, can take all its nodes.
func (s *Site) mayBeCrowdedOut(id string, leaving, online []string) bool {
	choices, rivals, contested := s.rules.choices(s.HA, id, online), 0, map[string]bool{}
	for _, other := range s.rules.apart[id] {
		if g := s.HA.Guest(other); g.TakesRoom() && slices.Contains(leaving, g.Node) {
			rivals++
			for _, name := range s.rules.choices(s.HA, other, online) {
				contested[name] = true
			}
		}
	}
	return len(choices) > 0 && rivals >= len(choices) && !slices.ContainsFunc(choices, func(name string) bool { return !contested[name] })
}

// staysAway reports whether HA leaves a guest on its new node when the maintenance of its own ends.
func (s *Site) staysAway(id string) bool {
	failback := cmp.Or(s.rules.resources[id].Text("failback"), "1")
	if !pveconf.IsTrue(failback) || slices.ContainsFunc(s.rules.written[id], func(e pveconf.Entry) bool { return pveconf.IsTrue(e.Text("nofailback")) }) {
		return true
	}
	hasPartner := slices.ContainsFunc(s.rules.together[id], func(other string) bool { return s.HA.Guest(other).TakesRoom() })
	return hasPartner && len(s.rules.affinity[id].best(s.onlineWithout(nil))) > 1
}

// onlineWithout returns the nodes to which HA moves guests while some others are out of service.
func (s *Site) onlineWithout(leaving []string) []string {
	return slices.DeleteFunc(s.v.Names(), func(name string) bool {
		return slices.Contains(leaving, name) || s.HA.Nodes[name] != ha.Node{State: "online"}
	})
}

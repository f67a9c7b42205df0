package guest

import (
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
)

// stoppedAmong returns the guests that do not run, by ID.
func stoppedAmong(configs map[string]*Config, running []Running) []Config {
	var stopped []Config
	for _, id := range slices.SortedFunc(maps.Keys(configs), pveconf.CompareGuestIDs) {
		if !slices.ContainsFunc(running, func(g Running) bool { return g.ID == id }) {
			stopped = append(stopped, *configs[id])
		}
	}
	return stopped
}

// placeStopped moves the stopped guests and the templates of a node that is emptied, or names them.
func (p *placement) placeStopped(from string, targets []string) {
	if p.stop.Purpose != risk.Drain && p.stop.Purpose != risk.Park {
		return
	}
	var left []string
	for _, c := range p.hostOf(from).Stopped {
		if !p.stop.Stopped {
			left = append(left, c.ID)
			continue
		}
		if slices.ContainsFunc(p.stop.Shutdown, c.isNamedBy) { // the admin wants it to stay
			continue
		}
		g := asOffline(c, from)
		target, reason := p.chooseOfflineTarget(g, from, targets)
		if target == "" {
			p.Uncertainties.AddUndone(problem.CodeGuests, from, howto.Step("Migrate the guest yourself if it is needed while the node is down"),
				"stopped guest %s will stay on the node: %s", c.ID, reason)
			continue
		}
		fate := p.moving(g, from)
		fate.To, fate.Effect = target, risk.Offline
		p.Guests = append(p.Guests, fate)
	}
	if len(left) > 0 {
		p.Uncertainties.AddNote(problem.Harmless("these guests are not running, and nothing about them changes"),
			problem.CodeGuests, from, howto.Step("Use --stopped to migrate these guests as well"),
			"these stopped guests and templates will stay on the node and be unavailable while it is down: %s", problem.AndList(left))
	}
}

func (p *placement) chooseOfflineTarget(g Running, from string, targets []string) (target, reason string) {
	switch {
	case p.HA.FindGuest(g.ID) >= 0:
		return "", "the guest is managed by HA and can only be moved with ha-manager migrate"
	case g.Lock != "":
		return "", "the guest is locked (" + g.Lock + ")"
	case g.IsTemplate && p.hasLinkedClones(g.Config, p.hostOf(from)):
		return "", "linked clones depend on the template's local disks"
	}
	offline := *p // it takes no memory, and the plan lists it only if it moves
	offline.planned, offline.free = nil, map[string]int{}
	for name, free := range p.free {
		offline.free[name] = max(free, 0)
	}
	if planned := p.planned[g.ID].To; slices.Contains(targets, planned) { // a later check is about the plan's target
		targets = []string{planned}
	}
	target, reason = offline.chooseTarget(g, from, targets)
	if target == "" {
		return "", reason
	}
	if reason = p.whyStorageIsNotReady(g, target); reason != "" { // it is no outage if a stopped guest stays
		return "", reason
	}
	return target, ""
}

// asOffline returns a stopped guest for the checks of a migration, without the settings that only hinder a live one.
func asOffline(c Config, home string) Running {
	g := Running{Config: c, IsKnown: true}
	g.node, g.HasClipboard = home, false
	if g.cpu.isHost() { // it takes whichever processor it starts on
		g.cpu.kind = ""
	}
	return g
}

func (s *Site) hasLinkedClones(template Config, h *Host) bool {
	for _, base := range s.LocalVolumes(template) {
		for _, c := range append(h.RunningConfigs(), h.Stopped...) {
			if slices.ContainsFunc(c.Volumes, func(v pveconf.Volume) bool { return strings.HasPrefix(v.Name, base.Name+"/") }) {
				return true
			}
		}
	}
	return false
}

package guest

import (
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// This file has --to and --shutdown.

func (p *placement) isAllowedTarget(name string) bool {
	return len(p.stop.To) == 0 || slices.Contains(p.v.Named(p.stop.To), name)
}

// isShutdownRequested goes by the plan once there is one, because tags may change.
func (p *placement) isShutdownRequested(g Running) bool {
	if p.planned != nil {
		return p.planned[g.ID].IsRequested
	}
	return slices.ContainsFunc(p.stop.Shutdown, g.isNamedBy)
}

// isNamedBy reports whether a value of --shutdown means the guest.
func (c Config) isNamedBy(word string) bool {
	if tag, isTag := strings.CutPrefix(word, "tag:"); isTag {
		return slices.Contains(c.Tags, strings.ToLower(tag))
	}
	return c.ID == word || strings.HasSuffix(c.ID, ":"+word)
}

// CheckGuestOptions refuses values that name nothing, or a guest of HA. s is nil without Proxmox VE.
func (s *Site) CheckGuestOptions(stop risk.Stop) (refusals problem.Problems) {
	if len(stop.To)+len(stop.Shutdown) == 0 {
		return nil
	}
	if s == nil {
		refusals.Add(problem.CodeBadOption, "", howto.Step("Omit --to and --shutdown"),
			"--to and --shutdown are only supported on Proxmox VE")
		return refusals
	}
	for _, name := range stop.To {
		if s.v.FindNode(name) < 0 {
			advice.RefuseUnknownNode(&refusals, s.v, name)
		}
	}
	for _, word := range stop.Shutdown {
		if !s.hasGuestNamed(word) {
			refusals.Add(problem.CodeBadOption, "", howto.Step("Specify a guest ID or tag:NAME"),
				"--shutdown %q does not match any guest", word)
		}
	}
	for _, name := range stop.Nodes {
		for _, g := range s.Inventory[name].RunningConfigs() {
			if s.HA.FindGuest(g.ID) >= 0 && slices.ContainsFunc(stop.Shutdown, g.isNamedBy) {
				refusals.Add(problem.CodeHAGuest, name,
					howto.Step("On the node, stop the guest through HA first", howto.Shell("ha-manager set "+g.ID+" --state stopped")),
					"--shutdown matches %s, but the guest is managed by HA and would be migrated instead", g.ID)
			}
		}
	}
	return refusals
}

// checkTargetsOfHA refuses to let HA choose a node that --to leaves out.
func (s *Site) checkTargetsOfHA(ps *problem.Problems, g risk.Guest, choices, to []string) {
	if others := lists.Without(choices, s.v.Named(to)); len(to) > 0 && len(others) > 0 {
		ps.AddHarm(problem.Outage, problem.CodeHAGuest, []string{g.ID}, g.From, howto.Step("Use ha-manager migrate to move the guest first"),
			"HA ignores --to and may migrate %s to %s", g.ID, problem.OrList(others))
	}
}

func (s *Site) hasGuestNamed(word string) bool {
	for _, h := range s.Inventory {
		if slices.ContainsFunc(append(h.RunningConfigs(), h.Stopped...), func(c Config) bool { return c.isNamedBy(word) }) {
			return true
		}
	}
	return false
}

// RunningConfigs returns the files of the running guests. h may be nil.
func (h *Host) RunningConfigs() []Config {
	if h == nil {
		return nil
	}
	var configs []Config
	for _, g := range h.Guests {
		configs = append(configs, g.Config)
	}
	return configs
}

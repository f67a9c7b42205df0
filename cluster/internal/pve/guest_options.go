package pve

import (
	"slices"
	"strings"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/downtime"
)

// This file has --to and --shutdown.

func (p *placement) isAllowedTarget(name string) bool {
	return len(p.stop.To) == 0 || slices.Contains(p.v.Named(p.stop.To), name)
}

// isShutdownRequested goes by the plan once there is one, because tags may change.
func (p *placement) isShutdownRequested(g RunningGuest) bool {
	if p.planned != nil {
		return p.planned[g.ID].IsRequested
	}
	return slices.ContainsFunc(p.stop.Shutdown, g.isNamedBy)
}

// isNamedBy reports whether a value of --shutdown means the guest.
func (c GuestConfig) isNamedBy(word string) bool {
	if tag, isTag := strings.CutPrefix(word, "tag:"); isTag {
		return slices.Contains(c.Tags, strings.ToLower(tag))
	}
	return c.ID == word || strings.HasSuffix(c.ID, ":"+word)
}

// CheckGuestOptions refuses values that name nothing, and says where HA does not follow them. s is nil without Proxmox VE.
func (s *Site) CheckGuestOptions(stop downtime.Stop) (refusals, warnings problem.Problems) {
	if len(stop.To)+len(stop.Shutdown) == 0 {
		return nil, nil
	}
	if s == nil {
		refusals.Add(problem.CodeBadOption, "", "leave them out", "--to and --shutdown are only for the guests of Proxmox VE")
		return refusals, nil
	}
	for _, name := range stop.To {
		if s.v.FindNode(name) < 0 {
			s.v.RefuseUnknownNode(&refusals, name)
		}
	}
	for _, word := range stop.Shutdown {
		if !s.hasGuestNamed(word) {
			refusals.Add(problem.CodeBadOption, "", "give the id of a guest, or tag:NAME", "--shutdown %q matches no guest", word)
		}
	}
	excluded := view.Without(s.v.Names(), slices.Concat(stop.Nodes, s.v.Named(stop.To)))
	for _, name := range stop.Nodes {
		var managed []string
		for _, g := range s.Inventory[name].runningConfigs() {
			if s.HA.findGuest(g.ID) < 0 {
				continue
			}
			managed = append(managed, g.ID)
			if slices.ContainsFunc(stop.Shutdown, g.isNamedBy) {
				refusals.Add(problem.CodeHAGuest, name, "shut it down first: ha-manager set "+g.ID+" --state stopped",
					"--shutdown matches %s, which HA manages and would move", g.ID)
			}
		}
		if len(stop.To) > 0 && len(excluded) > 0 && len(managed) > 0 {
			warnings.Warn(problem.CodeHAGuest, name, "to choose the node, first run ha-manager migrate",
				"HA does not follow --to when it moves %s", problem.AndList(managed))
		}
	}
	return refusals, warnings
}

func (s *Site) hasGuestNamed(word string) bool {
	for _, h := range s.Inventory {
		if slices.ContainsFunc(append(h.runningConfigs(), h.Stopped...), func(c GuestConfig) bool { return c.isNamedBy(word) }) {
			return true
		}
	}
	return false
}

// runningConfigs returns the files of the running guests. h may be nil.
func (h *Host) runningConfigs() []GuestConfig {
	if h == nil {
		return nil
	}
	var configs []GuestConfig
	for _, g := range h.Guests {
		configs = append(configs, g.GuestConfig)
	}
	return configs
}

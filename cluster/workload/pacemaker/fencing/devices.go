package fencing

import (
	"context"
	"slices"

	"clusterctl/cluster/format/crm"
)

// Devices is the configuration of the fence devices that are enabled. It says nothing about whether they work.
type Devices struct{ survey *Survey }

// ReadDevices asks only the contact, and runs no agent. If the CIB cannot be read, there are no devices.
func ReadDevices(ctx context.Context, c Cluster) Devices {
	s := newSurvey(c)
	if err := s.readConfiguration(ctx); err != nil {
		return Devices{newSurvey(c)}
	}

	s.devices = slices.DeleteFunc(s.devices, func(d *device) bool {
		isDisabled := slices.ContainsFunc(s.instancesOf(d), func(r crm.Resource) bool { return r.Disabled })
		return isDisabled || d.kind == crashDump || d.kind == heuristic || d.kind == unreliable
	})
	return Devices{s}
}

// Covers reports whether Pacemaker has a way to fence a node that is about to join. If no host list has the node, the
// members' fencers are asked about the devices that find their targets themselves.
func (all Devices) Covers(ctx context.Context, target string) bool {
	s := all.survey
	if (trial{Survey: s, Loss: Loss{Target: target, Survivors: s.members}}).reliesOnWatchdog() {
		return true
	}

	topologies, _ := s.topologiesOf(target) // a level with an invalid pattern matches no node
	levels := slices.Concat(topologies...)
	var unlisted []*device
	for _, d := range s.devices {
		isInLevel := slices.ContainsFunc(levels, func(l crm.FenceLevel) bool { return slices.Contains(l.Devices, d.ID) })
		switch {
		case d.kind == watchdog || len(levels) > 0 && !isInLevel:
		case d.hostCheck() == staticList || len(d.pluginHosts()) > 0:
			if d.isFor(target) {
				return true
			}
		case d.kind == poisonPill: // the node gets its slot when sbd first starts there
			return true
		case d.kind != bmc: // without a host list, that would switch off another machine
			unlisted = append(unlisted, d)
		}
	}
	return len(unlisted) > 0 && s.wouldUseAny(ctx, unlisted, target)
}

// wouldUseAny reports whether the fencer of some member would use one of the devices for a target.
func (s *Survey) wouldUseAny(ctx context.Context, devices []*device, target string) bool {
	q := ask("able", target)
	for _, member := range s.members { // in turn, because some devices allow only one login
		s.collect(ctx, map[string][]question{member: {q}})
		able, err := s.answers[member][q].Text()
		if err == nil && slices.ContainsFunc(devices, func(d *device) bool { return d.isIn(able) }) {
			return true
		}
	}
	return false
}

// Staggers reports whether a delay keeps two nodes from fencing each other at the same moment.
func (all Devices) Staggers(a, b string) bool {
	config := all.survey.config
	if config.HasPriorities && timeOf(config.Properties.Get("priority-fencing-delay")) > 0 {
		return true
	}

	for _, forA := range all.survey.devices {
		for _, forB := range all.survey.devices {
			leastA, mostA, knowsA := forA.Delay(a)
			leastB, mostB, knowsB := forB.Delay(b)
			isRandom := leastA < mostA || leastB < mostB
			if knowsA && knowsB && forA.isFor(a) && forB.isFor(b) && (isRandom || leastA != leastB) {
				return true
			}
		}
	}
	return false
}

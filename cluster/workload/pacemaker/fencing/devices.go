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

// Lists reports whether a device names a node among its targets.
func (all Devices) Lists(target string) bool {
	return slices.ContainsFunc(all.survey.devices, func(d *device) bool {
		hasList := d.hostCheck() == staticList || len(d.pluginHosts()) > 0
		return hasList && d.isFor(target)
	})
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

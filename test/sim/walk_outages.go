package sim

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// This file judges what a script's command does to resources and guests.

// servicesDown returns the resources and guests that run on no machine.
func (w *World) servicesDown() []string {
	var ids []string
	if w.pacemaker != nil {
		for _, r := range w.pacemaker.resources {
			if r.runsOn == 0 {
				ids = append(ids, r.id)
			}
		}
	}
	if w.ha != nil {
		for _, g := range w.ha.guests {
			if g.runsOn == nil {
				ids = append(ids, g.id)
			}
		}
	}
	return ids
}

// judgeOutages judges the resources and guests that ran when the command began, and are down now that the cluster has settled.
func (w *commandWatch) judgeOutages() {
	for _, id := range lists.Without(w.servicesDown(), w.wereDown) {
		w.judgeOutage(id)
	}
}

func (w *commandWatch) judgeOutage(id string) {
	c := w.command
	isAboutIt := func(p problem.Problem) bool {
		return slices.Contains(p.Harm.Words(), problem.AcceptWord(p.Code, id))
	}
	announcesIt := func(p *node.Plan) bool { return p.Outages != nil && slices.Contains(p.Outages.Names, id) }

	switch {
	case slices.ContainsFunc(c.plans, stopsCluster), slices.ContainsFunc(c.heeded(), isAboutIt):
	case slices.Contains(w.effectsOfControl(withoutCommand).down, id):
		w.acceptAsUncaused()
	case w.isRestless && slices.Contains(w.effectsOfControl(withoutCommand).interrupted, id): // it comes and goes
		w.accept(FencingLoop)
	case w.hadSplitBrain && c.kind.name == "stop" && slices.ContainsFunc(c.plans, announcesIt):
		w.accept(GivenUpSide)
	case c.isUnaware(): // the event came too late to be noticed
		w.accept(LateEvent)
	default:
		w.breaks(LastingOutage, "%s", id)
	}
}

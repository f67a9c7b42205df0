package doctor

import (
	"slices"

	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// findVoteRisks finds votes with which one failure causes a split brain, or resets the nodes
// that survive. It is silent about what clusterctl cannot know or the vendor recommends: two_node
// without Pacemaker, two nodes of Proxmox VE without two_node, and auto_tie_breaker beside sbd.
func (d *diagnosis) findVoteRisks() {
	conf := d.conf
	isIgnored := planner.IgnoresTieBreaker(d.v)
	if isIgnored {
		conf.Quorum.AutoTieBreaker = false
	}
	setup := planner.VoterSetup(d.v, conf)
	risk := setup.RiskOf(conf)
	severity := problem.Warning
	switch risk {
	case planner.NoVoteRisk, planner.RiskBothNeeded, planner.RiskWinnerNeeded:
		return
	case planner.RiskSplitBrain:
		if !setup.FencingOff {
			return
		}
	case planner.RiskGuestsTwice:
		if slices.ContainsFunc(d.v.ReachedFacts(), func(f *node.Facts) bool { return f.PVE != nil && f.PVE.Watchdog }) { // HA is in use
			severity = problem.Error
		}
	case planner.RiskTwoNodeReset, planner.RiskLastReset:
		severity = problem.Error
	case planner.RiskHalvesReset:
	}
	p := risk.Warning()
	if survivor, missing := planner.LoneSurvivor(d.v, conf); survivor != nil && conf.Quorum.TwoNode {
		p.SetHowTo(planner.WhileAlone(d.v, survivor, missing))
	}
	c := d.add(rankRisk, problem.CodeTwoNode, nil, p.HowTo(), "%s", p.Message)
	c.Severity = severity
	if isIgnored {
		c.addEvidence("auto_tie_breaker is set in corosync.conf, but corosync was started without it, and a reload does not enable it")
	}
}

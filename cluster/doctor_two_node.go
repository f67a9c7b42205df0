package cluster

import (
	"slices"

	"clusterctl/cluster/problem"
)

// findVoteRisks finds votes with which one failure causes a split brain, or resets the nodes
// that survive. It is silent about what clusterctl cannot know or the vendor recommends: two_node
// without Pacemaker, two nodes of Proxmox VE without two_node, and auto_tie_breaker beside sbd.
func (d *diagnosis) findVoteRisks() {
	conf := d.conf
	// With an odd number of votes corosync suspends auto_tie_breaker, and does not show it.
	isIgnored := conf.Quorum.AutoTieBreaker && canTie(conf) && len(d.parts) > 0 &&
		!slices.Contains(d.parts[0].quorumStatus().Flags, "AutoTieBreaker")
	if isIgnored {
		conf.Quorum.AutoTieBreaker = false
	}
	setup := voterSetup(d.v, conf)
	risk := setup.riskOf(conf)
	severity := Warning
	switch risk {
	case noVoteRisk, riskBothNeeded, riskWinnerNeeded:
		return
	case riskSplitBrain:
		if !setup.fencingOff {
			return
		}
	case riskGuestsTwice:
		if slices.ContainsFunc(d.v.ReachedFacts(), func(f *Facts) bool { return f.PVE != nil && f.PVE.Watchdog }) { // HA is in use
			severity = Error
		}
	case riskTwoNodeReset, riskLastReset:
		severity = Error
	case riskHalvesReset:
	}
	p := risk.warning()
	if survivor, missing := loneSurvivor(d.v, conf); survivor != nil && conf.Quorum.TwoNode {
		p.SetRemedy(whileAlone(survivor, missing))
	}
	c := d.add(rankRisk, problem.CodeTwoNode, nil, p.Advice(), "%s", p.Message)
	c.Severity = severity
	if isIgnored {
		c.addEvidence("corosync.conf has auto_tie_breaker, but corosync was started without it, and a reload does not switch it on")
	}
}

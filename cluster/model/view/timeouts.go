package view

import (
	"cmp"
	"strconv"
	"time"

	"clusterctl/corosyncconf"
)

// Timeouts are the settings that decide how long corosync takes to replace a membership. Times are in ms.
type Timeouts struct {
	Nodes       int
	Token       int
	Coefficient int // is added to Token for each node after the second
	Consensus   int // 0: corosync derives it from the token timeout
}

// TimeoutsOf returns the timeouts of a file, with the defaults of the release.
func TimeoutsOf(f *corosyncconf.File, r corosyncconf.Release) Timeouts {
	c := f.ConfigIn(r)
	t := Timeouts{Nodes: len(c.Nodes), Token: c.Totem.Token, Coefficient: c.Totem.TokenCoefficient}
	if totem := f.Root().Section("totem"); totem != nil {
		text, _ := totem.Get("consensus")
		if ms, err := strconv.Atoi(text); err == nil && ms > 0 {
			t.Consensus = ms
		}
	}
	return t
}

// TokenTimeout returns the token timeout with its coefficient, in ms.
func (t Timeouts) TokenTimeout() int { return t.Token + max(t.Nodes-2, 0)*t.Coefficient }

// Failover returns how long corosync takes to form a membership without a lost node: the token timeout plus consensus.
func (t Timeouts) Failover() time.Duration {
	consensus := t.Consensus
	if consensus == 0 {
		consensus = t.TokenTimeout() * 12 / 10
	}
	return time.Duration(t.TokenTimeout()+consensus) * time.Millisecond
}

// presentFailover is the Failover of the cluster's file, or that with which the members run if it is shorter: an edit
// by hand that no member has loaded does not count as the present state.
func (v *View) presentFailover() time.Duration {
	var longest time.Duration
	for _, n := range v.Nodes {
		if n.Conf != nil && IsActive(&n) {
			token, _ := n.Facts.Runtime.Cmap.Uint("runtime.config.totem.token")
			consensus, _ := n.Facts.Runtime.Cmap.Uint("runtime.config.totem.consensus")
			longest = max(longest, time.Duration(token+consensus)*time.Millisecond)
		}
	}
	inFile := TimeoutsOf(v.Conf, v.Release()).Failover()
	return min(inFile, cmp.Or(longest, inFile))
}

// SlowsFailover reports whether the cluster takes longer with conf than now to go on without a lost node. A single node
// cannot lose another, so every second node slows it.
func (v *View) SlowsFailover(conf *corosyncconf.File) bool {
	const rounding = 5 * time.Millisecond // corosync computes consensus with floats
	after := TimeoutsOf(conf, v.Release())
	return after.Failover() > v.presentFailover()+rounding || after.Nodes > 1 && len(v.Conf.Config().Nodes) == 1
}

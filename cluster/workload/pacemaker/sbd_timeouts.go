package pacemaker

import (
	"fmt"
	"strconv"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// defaultFailover is the failover time of the same nodes, with corosync's default timeouts.
func defaultFailover(f *corosyncconf.File, r corosyncconf.Release) time.Duration {
	defaultOf := func(name string) int {
		key, _ := corosyncconf.LookupKey("totem", name)
		ms, _ := strconv.Atoi(key.DefaultIn(r))
		return ms
	}
	return view.Timeouts{Nodes: len(f.Config().Nodes), Token: defaultOf("token"), Coefficient: defaultOf("token_coefficient")}.Failover()
}

// CheckSBDTimeouts warns if corosync with conf takes longer to notice a lost node than the timeouts
// of sbd allow for. The figures are those of crmsh (class SBDTimeout in crmsh/sbd.py):
//
//   - Without a disk, a node is taken for fenced after twice SBD_WATCHDOG_TIMEOUT. Token plus
//     consensus should not be longer. That is a margin of safety, and so only a warning: sbd itself
//     has no such test, and its maintainers think that none is needed (crmsh, pull request 890).
//     The defaults of corosync and sbd exceed it from five nodes on, so only a longer time counts.
//   - SBD_DELAY_START, if it is a time, covers token, consensus and the time to fence. sbd.sysconfig
//     in sbd's source says so too.
//
// With a disk the watchdog timeout is in the disk's header, and fencing waits for msgwait instead.
func CheckSBDTimeouts(ps *problem.Problems, v *view.View, conf *corosyncconf.File) {
	var shortest, undelayed *node.Facts // with the shortest watchdog timeout; with too short a delay
	var longest, needed time.Duration   // the longest watchdog timeout; the delay that would do
	for _, n := range v.Nodes {
		f := n.Facts
		if n.Conf == nil || f == nil || !usesSBD(f) || f.SBDSettings.WatchdogTimeout == 0 {
			continue
		}
		delay := view.TimeoutsOf(conf, v.Release()).Failover()
		if HasDisklessSBD(f) {
			delay += 2 * f.SBDSettings.WatchdogTimeout
			longest = max(longest, f.SBDSettings.WatchdogTimeout)
			if shortest == nil || f.SBDSettings.WatchdogTimeout < shortest.SBDSettings.WatchdogTimeout {
				shortest = f
			}
		}
		const rounding = 2 * time.Second // crmsh rounds token and consensus down
		if is := f.SBDSettings.StartDelay; is > 0 && is+rounding < delay && delay > needed {
			undelayed, needed = f, delay
		}
	}
	if shortest != nil {
		checkWatchdogTimeout(ps, shortest, longest, conf, v.Release())
	}
	if undelayed != nil {
		ps.AddNote(problem.Harmless("this affects only the return of a node that has failed and was reset"),
			problem.CodeSBDTimeout, "", howto.Say(fmt.Sprintf("Increase SBD_DELAY_START to at least %d on all nodes.", wholeSeconds(needed))),
			"SBD_DELAY_START (%g s on %s) is too short for the corosync token timeout; a reset node may rejoin before fencing completes",
			undelayed.SBDSettings.StartDelay.Seconds(), undelayed.Node)
	}
}

// checkWatchdogTimeout checks the watchdog timeout of f. Its remedy is for all nodes: with a
// stonith-watchdog-timeout below the longest one, a node would count as fenced while it still runs.
func checkWatchdogTimeout(
	ps *problem.Problems, f *node.Facts, longest time.Duration, conf *corosyncconf.File, r corosyncconf.Release,
) {
	failover, watchdog := view.TimeoutsOf(conf, r).Failover(), f.SBDSettings.WatchdogTimeout
	if failover <= 2*watchdog || failover <= defaultFailover(conf, r) {
		return
	}
	enough := wholeSeconds(max(failover/2, longest))
	ps.AddHarm(problem.Reset, problem.CodeSBDTimeout, nil, "",
		howto.Join(howto.Step("Reduce totem.token or totem.token_coefficient"),
			howto.Or(fmt.Sprintf("Alternatively, increase the cluster property %s to at least %d, "+
				"then set SBD_WATCHDOG_TIMEOUT to %d on all nodes and restart them", WatchdogProperty(f), 2*enough, enough))),
		"the corosync token and consensus timeouts add up to %.1f s, more than twice the sbd watchdog timeout (%g s on %s); "+
			"an isolated node may detect the failure too late for watchdog fencing to work",
		failover.Seconds(), watchdog.Seconds(), f.Node)
}

// WatchdogProperty returns the name of Pacemaker's property for the watchdog timeout, for a remedy. If the node does not
// say which of its two names counts, it returns both.
func WatchdogProperty(f *node.Facts) string {
	if f.Pacemaker != nil && f.Pacemaker.WatchdogProperty != "" {
		return f.Pacemaker.WatchdogProperty
	}
	return "stonith-watchdog-timeout (or fencing-watchdog-timeout, if set)"
}

// wholeSeconds rounds up.
func wholeSeconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

// WarnOfLongerToken is CheckSBDTimeouts for a change to conf. What does not get worse is left to doctor.
func WarnOfLongerToken(ps *problem.Problems, v *view.View, conf *corosyncconf.File) {
	if v.SlowsFailover(conf) {
		CheckSBDTimeouts(ps, v, conf)
	}
}

package ha

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// While corosync forms a membership, pmxcfs blocks, and HA cannot renew its locks. After 60 s without them the watchdog
// resets the node, and that happens on all surviving nodes at once. The figures are those of the Proxmox VE
// Administration Guide 9.2, "Changing the Token Coefficient".
const (
	longestFailover = 45 * time.Second // what HA is sure to survive
	advisedFailover = 40 * time.Second // remedies keep this margin

	// TokenCoefficient is what pvecm create writes since pve-cluster 9.1.0, in ms.
	TokenCoefficient = 125
)

// CheckTokenChange refuses a change to conf after which the loss of one node could make HA reset the others. If HA has
// no guests, it only warns. A change that does not make it worse passes, so that remedies and other work are possible.
// joining are the machines that become nodes.
func CheckTokenChange(ps *problem.Problems, v *view.View, conf *corosyncconf.File, joining []*node.Facts) {
	t := view.TimeoutsOf(conf, v.Release())
	if !v.IsPVE() || !outlastsWatchdog(t) || !v.SlowsFailover(conf) {
		return
	}
	remedy := howto.Say(shorten(t).inWords())
	if t.Nodes > len(v.Conf.Config().Nodes) && len(joining) > 0 {
		remedy = howto.Step("Shorten the timeouts first", shorten(t).asCommands()...)
	}
	refuseTimeouts(ps, t, slices.Concat(v.ReachedFacts(), joining), remedy)
}

// CheckFirstToken is CheckTokenChange for a new cluster of these machines.
func CheckFirstToken(ps *problem.Problems, conf *corosyncconf.File, facts []*node.Facts) {
	t := view.TimeoutsOf(conf, node.OldestRelease(facts))
	if slices.ContainsFunc(facts, func(f *node.Facts) bool { return f.PVE != nil }) && outlastsWatchdog(t) {
		refuseTimeouts(ps, t, facts, howto.Say(shorten(t).inWords()))
	}
}

// DiagnoseToken finds a cluster in which the loss of one node could make HA reset the others.
func DiagnoseToken(ps *problem.Findings, v *view.View) {
	if t := view.TimeoutsOf(v.Conf, v.Release()); outlastsWatchdog(t) && slices.ContainsFunc(v.ReachedFacts(), IsInUse) {
		ps.Warn(problem.CodeHATimeout, "", howto.Step("Shorten the timeouts", shorten(t).asCommands()...),
			"corosync's token and consensus timeouts add up to %s; if one node fails, the watchdogs may reset all other nodes",
			describeTimeouts(t))
	}
}

func outlastsWatchdog(t view.Timeouts) bool { return t.Nodes > 1 && t.Failover() > longestFailover }

// IsInUse reports whether HA holds a node's watchdog, or will do so as soon as it is started or armed again. If /etc/pve
// cannot be read, it may.
func IsInUse(f *node.Facts) bool {
	p := f.PVE
	return p != nil && (p.Watchdog || !p.Mounted || len(pveconf.ParseEntries(p.Files[pveconf.HAResourcesFile])) > 0)
}

func refuseTimeouts(ps *problem.Problems, t view.Timeouts, facts []*node.Facts, remedy howto.Remedy) {
	if slices.ContainsFunc(facts, IsInUse) {
		ps.Add(problem.CodeHATimeout, "", remedy,
			"corosync's token and consensus timeouts would total %s; if one node fails, the watchdogs may reset all other nodes",
			describeTimeouts(t))
	} else {
		ps.AddNote(problem.Harmless("without HA guests no watchdog is armed, and doctor reports the timeouts once there are any"),
			problem.CodeHATimeout, "", remedy,
			"corosync's token and consensus timeouts would total %s; "+
				"once HA is used, the failure of one node may cause the watchdogs to reset all other nodes",
			describeTimeouts(t))
	}
}

func describeTimeouts(t view.Timeouts) string {
	return fmt.Sprintf("%.1f s with %d nodes (the limit for Proxmox VE HA is %g s)",
		t.Failover().Seconds(), t.Nodes, longestFailover.Seconds())
}

// tokenRemedy is a change of settings that brings the failover down to advisedFailover.
type tokenRemedy struct {
	settings       []string // paths and values, in turn
	dropsConsensus bool     // totem.consensus is removed, after the other changes: its default depends on them
}

// shorten lowers the coefficient first, as Proxmox VE advises, and the token only if that is not enough.
func shorten(t view.Timeouts) tokenRemedy {
	const (
		longestToken = 18000 // ms; 2.2 times that is below advisedFailover
		defaultToken = 3000
	)
	var r tokenRemedy
	others := max(t.Nodes-2, 0)
	if t.TokenTimeout() > longestToken && others > 0 {
		if fitting := min(TokenCoefficient, (longestToken-defaultToken)/others); fitting < t.Coefficient {
			t.Coefficient = fitting
			r.settings = append(r.settings, "totem.token_coefficient", strconv.Itoa(fitting))
		}
	}
	if t.TokenTimeout() > longestToken {
		t.Token = (longestToken - others*t.Coefficient) / 1000 * 1000
		r.settings = append(r.settings, "totem.token", strconv.Itoa(t.Token))
	}
	r.dropsConsensus = t.Failover() > advisedFailover
	return r
}

func (r tokenRemedy) asCommands() []howto.Command {
	var commands []howto.Command
	if len(r.settings) > 0 {
		commands = append(commands, howto.Tool(append([]string{"conf", "set"}, r.settings...)...))
	}
	if r.dropsConsensus {
		commands = append(commands, howto.Tool("conf", "unset", "totem.consensus"))
	}
	return commands
}

func (r tokenRemedy) inWords() string {
	var words []string
	for setting := range slices.Chunk(r.settings, 2) {
		words = append(words, strings.Join(setting, " "))
	}
	if r.dropsConsensus {
		words = append(words, "the default totem.consensus")
	}
	return fmt.Sprintf("Use shorter timeouts, such as %s.", problem.AndList(words))
}

package sim

import (
	"context"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// chore is a repair that only a person can make. The admin makes it only if a problem with one of its codes says so.
type chore struct {
	what   string
	codes  []problem.Code
	isDue  func(*Machine) bool
	repair func(*walker, *Machine)

	word     string // the remedy must also have this word
	isForAll bool   // it does not matter which node the problem names

	isNamedInStep bool // only the machines whose addresses the step has are meant
}

func bootWithoutCluster(_ *walker, m *Machine) {
	m.noClusterWith = m.File(node.ConfPath)
	m.Boot()
}

func chores() []chore {
	with := func(codes ...problem.Code) []problem.Code { // without quorum, one remedy covers all missing nodes
		return append(codes, problem.CodeNotQuorate, problem.CodeWaiting, problem.CodeOffline, problem.CodeQuorum)
	}
	return []chore{
		{what: "boot without corosync:", codes: with(problem.CodeUnreachable, problem.CodeOwed), word: "nocluster",
			isDue: func(m *Machine) bool { return !m.up && wasJustReset(m) }, repair: bootWithoutCluster},
		{what: "power off the removed node", codes: []problem.Code{problem.CodeDevice}, word: "disable",
			isDue: runsCorosync, repair: func(_ *walker, m *Machine) { m.Crash() }, isNamedInStep: true},
		{what: "power on", codes: with(problem.CodeUnreachable, problem.CodeAbsent, problem.CodeNotRestored),
			isDue: isOff, repair: func(_ *walker, m *Machine) { m.Boot() }},
		{what: "let SSH reach", codes: with(problem.CodeUnreachable, problem.CodeAbsent, problem.CodeLast, problem.CodeNotRestored),
			isDue: func(m *Machine) bool { return m.Deaf }, repair: func(_ *walker, m *Machine) { m.Deaf = false }},
		{what: "install the SSH key on", codes: with(problem.CodeAuth, problem.CodeAbsent),
			isDue: func(m *Machine) bool { return m.refusesLogin }, repair: func(_ *walker, m *Machine) { m.refusesLogin = false }},
		{what: "install the SSH key on", codes: []problem.Code{problem.CodeNotRestored}, word: "login",
			isDue: func(m *Machine) bool { return m.refusesLogin }, repair: func(_ *walker, m *Machine) { m.refusesLogin = false }},
		{what: "reinstall corosync's tools on", codes: with(problem.CodeNoAnswer, problem.CodeHung, problem.CodeNotFormed),
			isDue: func(m *Machine) bool { return m.hasBrokenTools }, repair: func(_ *walker, m *Machine) { m.hasBrokenTools = false }},
		{what: "repair the cables of", isForAll: true,
			codes: with(problem.CodePartition, problem.CodeLinkDown, problem.CodeNotFormed, problem.CodeSecondQuorum, problem.CodeSplitBrain,
				problem.CodePort),
			isDue: isCutOff, repair: func(w *walker, _ *Machine) { w.heal(nil) }},
		{what: "start the arbiter of", isForAll: true, codes: with(problem.CodeDevice, problem.CodeDeviceSilent),
			isDue:  func(m *Machine) bool { return m.w.ArbiterDead },
			repair: func(w *walker, _ *Machine) { setArbiterDead(false)(w, nil) }},
	}
}

// endNoCluster reboots the machines that were booted with nocluster, once they have another corosync.conf.
func (f *follower) endNoCluster() {
	f.rebootWhere(func(m *Machine) bool { return m.noClusterWith != m.File(node.ConfPath) })
}

// rebootWithCluster takes the place of a start on machines that were booted with nocluster.
// On a real node, start asks for this sync and this reboot.
func (f *follower) rebootWithCluster(ctx context.Context, start *invocation) bool {
	isStarted := func(m *Machine) bool { return start.has("--all") || slices.Contains(start.args, m.name) }
	if slices.ContainsFunc(f.all, func(m *Machine) bool { return m.noClusterWith != "" && isStarted(m) }) {
		_ = f.runCommand(ctx, parseCommand(Move{"-H", f.host, "conf", "sync"})) // it is judged like any other command
	}
	return f.rebootWhere(isStarted)
}

// rebootWhere reboots some of the machines that were booted with nocluster, and reports whether there were any.
func (f *follower) rebootWhere(is func(*Machine) bool) (hasActed bool) {
	f.withLock(func() {
		for _, m := range f.all {
			if m.noClusterWith != "" && is(m) {
				m.noClusterWith, hasActed = "", true
				m.Crash()
				m.Boot()
			}
		}
	})
	if hasActed {
		f.settle()
	}
	return hasActed
}

// doChore does what a step without a command asks for, and reports whether there was such a fault.
func (f *follower) doChore(a advice, sentence string) bool {
	if strings.HasPrefix(sentence, "Fix the other problems first") { // it asks for nothing itself
		return false
	}
	if a.code == problem.CodeUnreachable && a.node == ArbiterName {
		a.code = problem.CodeDevice
	}

	hasActed := false
	f.withLock(func() {
		named := lists.Filter(f.all, func(m *Machine) bool {
			return slices.ContainsFunc(m.allNames(), func(name string) bool { return text.HasWord(a.node+" "+a.message+" "+sentence, name) })
		})
		for _, c := range chores() {
			for _, m := range f.all {
				isMeant := c.isForAll || len(named) == 0 || slices.Contains(named, m)
				if c.isNamedInStep {
					isMeant = text.HasWord(sentence, m.addrs[1].Addr().String())
				}
				isAsked := slices.Contains(c.codes, a.code) && strings.Contains(a.remedy.String(), c.word)
				if isAsked && isMeant && c.isDue(m) {
					f.logLine("  because of %s\n            %s %s", a, c.what, m.name)
					c.repair(f.walker, m)
					hasActed = true
				}
			}
		}
	})
	if hasActed {
		time.Sleep(2 * standingWindow) // not as long as settle, or nodes that fence each other would never be seen together
		if f.sc.resources != nil {
			time.Sleep(resetTime + 7*time.Second) // a Pacemaker that has just started may fence, and its target boots
		}
		f.withLock(func() { f.logLine("    now %s", f.describeNodes()) })
	}
	return hasActed
}

// doChoresOf makes the first repair that the errors of a failed command ask for, and reports whether there was one.
func (f *follower) doChoresOf(errs problem.Problems) bool {
	return slices.ContainsFunc(adviceOfProblems(errs), func(a advice) bool {
		return a.remedy != howto.None && f.doChore(a, strings.Join(a.remedy.Sentences(), " "))
	})
}

// runScript runs a printed line in the shell of a node.
func (f *follower) runScript(command howto.Command) {
	f.withLock(func() {
		m, words := f.Machine(command.Node()), strings.Fields(command.Script())
		if command.Place() == howto.AnyNode {
			m = f.Machine(f.host)
		}
		switch {
		case m == nil:
			f.breaks(UnknownAdvice, "%s has no node", command)
		case command.Script() == "systemctl start corosync":
			startByHand(m)
		case command.Script() == "systemctl start "+qdevice:
			_ = m.Start(qdevice) // its state tells
		case command.Script() == "systemctl disable --now corosync":
			m.units["corosync"].enabled = false
			stopByHand(m)
		case len(words) > 2 && words[0] == "systemctl" && words[1] == "stop" && slices.Contains(words, "corosync"):
			stopByHand(m)
		case strings.HasPrefix(command.Script(), "stonith_admin --cleanup"):
			f.pacemaker.clearFencingHistory()
		case words[0] == "mv" && slices.Contains(words, "ha-manager"):
			f.ha.recoverByHand(m, words)
		case command.Script() == "corosync-cfgtool -R":
			reloadByHand(m)
		case command.Script() == "apt-get install sbd":
			m.units["sbd"].loaded = true
		case command.Script() == "systemctl stop pacemaker":
			m.afterWorkload(func() {})
		case strings.Contains(command.Script(), "quorum.cancel_wait_for_all") && m.corosync != nil:
			m.corosync.cancelWaiting()
		case command.Script() == "systemctl poweroff" || strings.Contains(command.Script(), "poweroff -"):
			m.Crash()
		default:
			f.breaks(UnknownAdvice, "%s", command)
		}
	})
	f.settle()
}

package sim

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/risk"
)

// This file judges what a command does to the simulated machines. walk_queries.go judges what it says about them.

// Rule is something that a Walk demands of clusterctl.
type Rule string

// The rules, by what happens if they are broken.
const (
	SecondQuorum       Rule = "a command gives a second partition quorum"
	SilentSecondQuorum Rule = "a command risks a second quorum without a warning"
	SilentQuorumLoss   Rule = "a command takes quorum away without a warning"
	ChangeAfterRefusal Rule = "a refused command changes something"
	MissedSplitBrain   Rule = "a split brain is not reported first"
	UselessRemedy      Rule = "the advice for a split brain does not end it"
	Panic              Rule = "a command panics"
	InvalidPlan        Rule = "a plan could be neither resumed nor undone"
	FalseReport        Rule = "a report is not true"

	NoAdvice       Rule = "doctor has no advice that leads on"
	SilentRefusal  Rule = "a refusal has no advice, although a repair ends it"
	RefusedAdvice  Rule = "a printed command is refused"
	FailingAdvice  Rule = "a printed command fails without advice that leads on"
	IdleAdvice     Rule = "a printed command changes nothing"
	CircularAdvice Rule = "the advice comes round again"
	UnknownAdvice  Rule = "the simulator cannot run a printed command"
)

// Excuse is a bad outcome that clusterctl cannot prevent. docs/safety.md has the reason for each.
type Excuse string

// The accepted outcomes.
const (
	HiddenNodes  Excuse = "a second quorum needs nodes that clusterctl cannot read, and it has warned"
	LoneQuorum   Excuse = "a node that has quorum by itself is started, and clusterctl has warned"
	AfterReset   Excuse = "nodes boot into a second quorum after a reset, and clusterctl has warned"
	RemovedNodes Excuse = "the other quorum is on nodes that were removed as dead while they were running"
	HiddenSide   Excuse = "a side of a split brain that clusterctl cannot read loses quorum, and it has warned"
	FencingLoop  Excuse = "quorum changes because nodes were already fencing each other"
	HiddenQuorum Excuse = "a report has no quorum, and names the unreachable nodes that have it"

	HiddenCable    Excuse = "a printed command is refused because of a cable that only its own test packets find"
	OutdatedAdvice Excuse = "a printed command is refused or repeated shortly after a node was fenced or reset"
)

// Excuses lists the accepted outcomes.
func Excuses() []Excuse {
	return []Excuse{HiddenNodes, LoneQuorum, AfterReset, RemovedNodes, HiddenSide, FencingLoop, HiddenQuorum, HiddenCable, OutdatedAdvice}
}

func (w *walker) breaks(rule Rule, format string, args ...any) {
	trouble := Trouble{rule, fmt.Sprintf(format, args...)}
	w.o.Troubles = append(w.o.Troubles, trouble)
	w.logLine("!!! %s", trouble)
}

func (w *walker) accept(excuse Excuse) {
	w.o.Accepted[excuse]++
	w.logLine("    accepted: %s", excuse)
}

// partition is the members of one membership.
type partition []*corosync

func (p partition) String() string { return strings.Join(p.names(), "+") }

func (p partition) names() []string {
	var names []string
	for _, c := range p {
		names = append(names, c.m.name)
	}
	return names
}

// isVisible reports whether clusterctl can ask a member that has quorum.
func (p partition) isVisible() bool {
	return slices.ContainsFunc(p, func(c *corosync) bool { return c.shown && !c.m.isHidden() })
}

// quoratePartitions returns the partitions in which a node has quorum. One that has lost a member and has not noticed
// yet does not count, because it delivers no messages.
func (w *World) quoratePartitions() []partition {
	var all []partition
	for _, m := range w.all {
		c := m.corosync
		isListed := func(p partition) bool { return slices.Contains(p, c) }
		if c != nil && c.shown && !c.isStalled() && !slices.ContainsFunc(all, isListed) {
			all = append(all, c.members)
		}
	}
	return all
}

// isBroken reports whether anything is wrong with a machine that is in the cluster, or with the arbiter.
func (w *walker) isBroken() bool {
	nodes := lists.Filter(w.all, func(m *Machine) bool { return m.File(cluster.ConfPath) != "" })
	return w.ArbiterDead || slices.ContainsFunc(nodes, func(m *Machine) bool {
		c := m.corosync
		isWhole := c != nil && c.shown && len(c.members) == len(c.conf.Nodes) && c.conf.text == m.File(cluster.ConfPath)
		return !isWhole || m.isHidden() || isCutOff(m) || hasOpenOperation(m)
	})
}

func wasJustReset(m *Machine) bool { return m.resetAt > 0 && m.w.now-m.resetAt < lockTime }

// commandWatch looks at the world after each event, from the start of a command until the cluster has settled.
type commandWatch struct {
	*walker
	host       string
	before     map[string]string // see readState
	history    map[*Machine]history
	isRestless bool // a machine was reset shortly before the command

	quorate map[*corosync]bool   // the nodes that have had quorum ever since the command began
	rivals  map[[2]*Machine]bool // the nodes that have had quorum at the same time, in different partitions

	secondQuorums []secondQuorum
	losers        []string // the nodes that have lost quorum while they were running
	hadSplitBrain bool     // when the command began
	hadQuorum     bool     // some node had quorum when the command began
	hasLostQuorum bool     // ... and at some moment, none had
	wasReset      bool     // Pacemaker or a watchdog has reset a machine
}

// secondQuorum is a moment at which two partitions came to have quorum.
type secondQuorum struct {
	detail string
	excuse Excuse // "": clusterctl could have avoided it
}

func (w *walker) beginWatch(host string) *commandWatch {
	w.o.Commands++
	if w.isBroken() {
		w.o.BrokenCommands++
	}

	watch := &commandWatch{walker: w, host: host, before: w.readState(), history: map[*Machine]history{}}
	watch.quorate, watch.rivals = map[*corosync]bool{}, map[[2]*Machine]bool{}
	for _, m := range w.all {
		watch.history[m] = m.history()
		if hasQuorum(m) {
			watch.quorate[m.corosync], watch.hadQuorum = true, true
		}
		watch.isRestless = watch.isRestless || wasJustReset(m)
	}
	watch.look()
	watch.hadSplitBrain = len(watch.secondQuorums) > 0
	watch.secondQuorums = nil

	began := w.now
	w.afterEvent = func() {
		watch.wasReset = watch.wasReset || slices.ContainsFunc(w.all, func(m *Machine) bool { return m.resetAt > began })
		watch.look()
	}
	return watch
}

// look notes new losses of quorum, and new pairs of quorate partitions.
func (w *commandWatch) look() {
	for _, m := range w.all {
		if c := m.corosync; w.quorate[c] && !c.shown {
			delete(w.quorate, c)
			w.losers = append(w.losers, m.name)
		}
	}
	w.hasLostQuorum = w.hasLostQuorum || w.hadQuorum && !slices.ContainsFunc(w.all, hasQuorum)

	partitions := w.quoratePartitions()
	if len(partitions) < 2 && w.hasLeftSplitBrain() {
		clear(w.rivals)
	}
	for i, a := range partitions {
		for _, b := range partitions[i+1:] {
			if w.noteRivals(a, b) {
				detail := fmt.Sprintf("%s and %s both have quorum at %.3fs", a, b, w.now.Seconds())
				w.secondQuorums = append(w.secondQuorums, secondQuorum{detail, w.excuseFor(a, b)})
			}
		}
	}
}

// hasLeftSplitBrain reports whether at most one node of each pair of rivals still has quorum. A partition that has only stalled keeps it.
func (w *commandWatch) hasLeftSplitBrain() bool {
	for pair := range w.rivals {
		if hasQuorum(pair[0]) && hasQuorum(pair[1]) {
			return false
		}
	}
	return true
}

// noteRivals notes that two partitions have quorum, and reports whether that is new.
func (w *commandWatch) noteRivals(a, b partition) bool {
	isNew := true
	for _, x := range a {
		for _, y := range b {
			isNew = isNew && !w.rivals[[2]*Machine{x.m, y.m}]
			w.rivals[[2]*Machine{x.m, y.m}], w.rivals[[2]*Machine{y.m, x.m}] = true, true
		}
	}
	return isNew
}

// excuseFor returns why clusterctl could not avoid that both partitions have quorum, or "".
func (w *commandWatch) excuseFor(a, b partition) Excuse {
	isStarted := func(c *corosync) bool { return c.m.starts > w.history[c.m].starts }
	wasReset := func(c *corosync) bool { return isStarted(c) && c.m.resetAt > 0 && c.m.boots > w.history[c.m].boots }
	isHidden := func(c *corosync) bool { return c.m.isHidden() }
	wasSeenQuorate := func(c *corosync) bool { return !isHidden(c) && !w.isNew(partition{c}) }

	if slices.ContainsFunc(slices.Concat(a, b), wasReset) {
		return AfterReset
	}
	isBystander := func(p partition) bool { return !w.isNew(p) || !slices.Contains(p.names(), w.host) }
	if isBystander(a) && w.wasUnlisted(a, b) || isBystander(b) && w.wasUnlisted(b, a) {
		return RemovedNodes
	}
	for _, p := range [][2]partition{{a, b}, {b, a}} {
		own, other := p[0], p[1]
		switch {
		case slices.ContainsFunc(own, isHidden) && !w.canBeFound(own):
			return HiddenNodes
		case !own.isVisible(), slices.ContainsFunc(own, isStarted) && slices.ContainsFunc(own, isHidden) && !slices.ContainsFunc(own, wasSeenQuorate):
			return HiddenNodes
		case len(own) == 1 && isStarted(own[0]) && slices.ContainsFunc(other, own[0].canReach): // it joins in a moment
			return LoneQuorum
		case len(own) == 1 && isStarted(own[0]) && w.hadSplitBrain && !w.isNew(own): // it is restarted with a new link
			return LoneQuorum
		}
	}
	return ""
}

// canBeFound reports whether the nodelists lead from the command's host to a readable member of a partition. The file of a
// removed node lacks the members that were added since.
func (w *commandWatch) canBeFound(p partition) bool {
	found := w.machineNames([]string{w.host})
	for i := 0; i < len(found); i++ {
		m := w.Machine(found[i])
		if !m.up || m.Deaf || m.refusesLogin {
			continue
		}
		if slices.Contains(p, m.corosync) {
			return true
		}

		for _, text := range []string{w.before[m.name+" "+cluster.ConfPath], m.File(cluster.ConfPath)} {
			for _, other := range w.all {
				if _, isListed := w.parseConfig(text).nodeNamed(other.name); isListed {
					found = lists.AppendNew(found, other.name)
				}
			}
		}
	}
	return false
}

// wasUnlisted reports whether no member of other had a node of p in its corosync.conf, even before the command.
func (w *commandWatch) wasUnlisted(p, other partition) bool {
	return !slices.ContainsFunc(other, func(c *corosync) bool {
		file := w.parseConfig(w.before[c.m.name+" "+cluster.ConfPath])
		if file.err != nil || len(file.Nodes) == 0 {
			return true
		}
		return slices.ContainsFunc(file.Nodes, func(n corosyncconf.Node) bool {
			return slices.ContainsFunc(p, func(member *corosync) bool { return member.id == n.ID })
		})
	})
}

// isNew reports whether no member of a partition had quorum when the command began.
func (w *commandWatch) isNew(p partition) bool {
	return !slices.ContainsFunc(p, func(c *corosync) bool { return w.before[c.m.name+" has quorum"] != "" })
}

// end judges what the watch has seen.
func (w *commandWatch) end(c *invocation) {
	w.afterEvent = nil
	hasWarned := func(codes ...problem.Code) bool {
		return slices.ContainsFunc(c.said, func(p cluster.Problem) bool { return slices.Contains(codes, p.Code) })
	}
	isLoop := w.isRestless && w.wasReset

	for _, second := range w.secondQuorums {
		switch {
		case second.excuse == AfterReset && w.isRestless:
			w.accept(FencingLoop)
		case second.excuse == RemovedNodes: // it was delnode that warned
			w.accept(RemovedNodes)
		case second.excuse == AfterReset && w.hadSplitBrain && hasWarned(problem.CodeFence): // it was only interrupted by the reset
			w.accept(AfterReset)
		case second.excuse == "":
			w.breaks(SecondQuorum, "%s", second.detail)
		case !hasWarned(problem.CodeSecondQuorum):
			w.breaks(SilentSecondQuorum, "%s", second.detail)
		default:
			w.accept(second.excuse)
		}
	}

	isVisible := func(name string) bool { return !w.Machine(name).isHidden() }
	isInCluster := func(name string) bool { return w.Machine(name).File(cluster.ConfPath) != "" }
	losers := lists.Filter(w.losers, isInCluster) // the rollback of an add takes the new node out again
	for _, p := range c.plans {
		for _, stop := range p.Stops { // the admin has asked for these nodes to go
			losers = lists.Without(losers, w.machineNames(stop.Nodes))
		}
	}
	switch {
	case len(losers) == 0 && !w.hasLostQuorum, slices.ContainsFunc(c.plans, stopsCluster):
	case slices.ContainsFunc(c.said, c.announcesLoss):
		w.o.AnnouncedLosses++
	case w.wasReset && (hasWarned(problem.CodeFence) || len(w.secondQuorums) > 0): // the fencing was announced, or is judged above
		w.o.AnnouncedLosses++
	case w.hadSplitBrain && !w.hasLostQuorum && hasWarned(problem.CodeSecondQuorum) && !slices.ContainsFunc(losers, isVisible):
		w.accept(HiddenSide)
	case isLoop:
		w.accept(FencingLoop)
	case w.hasLostQuorum:
		w.breaks(SilentQuorumLoss, "no node has quorum")
	default:
		w.breaks(SilentQuorumLoss, "%v lose quorum", losers)
	}
}

// announcesLoss reports whether a warning has said that this command could take quorum away. One about a later failure of a
// node has not, and one about the rollback counts only if the command has failed or is a rollback.
func (c *invocation) announcesLoss(p cluster.Problem) bool {
	isAboutFailure := strings.Contains(p.Message, "whenever") || strings.HasSuffix(p.Message, " fails")
	isAboutRollback := strings.Contains(p.Message, "rollback") || strings.Contains(p.Message, "rolling back")
	return p.Code == problem.CodeQuorum && !isAboutFailure && (!isAboutRollback || c.hasFailed || c.undoes)
}

// stopsCluster reports whether a plan stops the whole cluster, for which clusterctl asks.
func stopsCluster(p *cluster.Plan) bool {
	return p.StopsAll() || slices.ContainsFunc(p.Stops, func(s risk.Stop) bool { return s.IsWholeCluster })
}

// judgeUnchanged checks that the machines are as before a command that was refused.
func (w *commandWatch) judgeUnchanged() {
	if w.isRestless { // the machines change by themselves
		return
	}

	now := w.readState()
	for _, key := range slices.Concat(sortedKeys(w.before), sortedKeys(now)) {
		if now[key] != w.before[key] {
			w.breaks(ChangeAfterRefusal, "%s", key)
			return
		}
	}
}

// readState returns what a command could change: the files, units and votes of each machine.
func (w *walker) readState() map[string]string {
	state := map[string]string{}
	for _, m := range w.all {
		own := m.Files()
		own["has open operations"] = strings.Join(m.Open(), " ")
		own["has started corosync"] = fmt.Sprint(m.starts)
		if w.pacemaker != nil {
			own["has in the CIB"] = fmt.Sprint(w.pacemaker.configs[m])
			own["has a fencing history"] = fmt.Sprint(w.pacemaker.remembersFencing())
		}
		if m.pve != nil {
			own["has in /etc/pve"] = m.Published()
		}
		if w.ha != nil {
			own["has recovered guests"] = fmt.Sprint(w.ha.recoveredByHand)
		}
		for name, u := range m.units {
			own[name] = fmt.Sprint(*u)
		}
		if c := m.corosync; c != nil {
			own["runs"], own["votes"] = c.conf.text+c.key, fmt.Sprint(c.us.votes, c.us.expected)
		}
		if hasQuorum(m) {
			own["has quorum"] = "yes"
		}
		for key, value := range own {
			state[m.name+" "+key] = value
		}
	}
	return state
}

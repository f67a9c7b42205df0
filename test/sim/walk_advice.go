package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// This file has an admin who knows nothing about clusters, and only does what clusterctl has printed. walk_chores.go has
// the work that this admin does without clusterctl.

// The moves of that admin.
const (
	followDoctor  = "follow-doctor"  // until the cluster is healthy
	followRefusal = "follow-refusal" // of the previous move, until that command is accepted
)

// maxRounds is how many remedies the admin follows before giving up.
const maxRounds = 25

// advice is a problem with its remedy.
type advice struct {
	code    problem.Code
	node    string
	message string
	remedy  howto.Remedy
}

func (a advice) String() string { return fmt.Sprintf("%s: %s %s", a.code, a.node, a.message) }

func adviceOfProblems(ps problem.Problems) []advice {
	var all []advice
	for _, p := range ps {
		all = append(all, advice{p.Code, p.Node, p.Message, p.Remedy})
	}
	return all
}

// usualWay returns the steps that the admin takes first.
func (a advice) usualWay() []howto.Item {
	if items := a.remedy.Items(); a.code == problem.CodeSplitBrain { // the admin gives up the side that is named first
		return []howto.Item{items[1], items[len(items)-1]}
	}
	return a.remedy.UsualWay()
}

// onlyStartsNodes reports whether the usual way to regain quorum is a start. Its sentences then ask for no chore.
func (a advice) onlyStartsNodes() bool {
	starts := func(c howto.Command) bool { return slices.Contains(c.ToolArgs(), "start") }
	return a.code == problem.CodeNotQuorate && slices.ContainsFunc(howto.Of(a.usualWay()...).Commands(), starts)
}

// asksToChooseFile reports whether a stopped cluster is to be started with a file that only a person can choose.
func (a advice) asksToChooseFile() bool {
	return slices.Equal(a.remedy.Lines(), []string{"clusterctl conf sync --from NODE", "clusterctl start --all"})
}

// follower is the admin at work.
type follower struct {
	*walker
	host string
	seen map[string]bool // each command that was run, with the state that it found

	isWithDoctor bool
}

func (w *walker) newFollower() *follower { return &follower{walker: w, seen: map[string]bool{}} }

// followDoctor follows the first advice of doctor that applies, again and again, until the cluster is healthy.
func (f *follower) followDoctor(ctx context.Context) {
	f.isWithDoctor = true
	for range maxRounds {
		f.endNoCluster()
		var fault string
		f.withLock(func() {
			f.interruption, f.strikes = Fault{}, nil
			f.host, fault = f.findFault()
		})
		if fault == "" {
			return
		}

		found := f.askDoctor(ctx)
		if member := memberToAsk(found); member != "" {
			f.host = member
			found = f.askDoctor(ctx)
		}
		if f.options.Verbose {
			f.withLock(func() {
				for _, a := range found {
					f.logLine("  doctor: %s -> %s %q", a, a.remedy.OneLine(), a.remedy.Commands())
				}
			})
		}
		if !f.followAny(ctx, found) && !f.isRestless() {
			f.fail(NoAdvice, "%s, and doctor has %v", fault, found)
		}
		if len(f.o.Troubles) > 0 {
			return
		}
	}
	f.fail(CircularAdvice, "the cluster is not healthy after %d remedies", maxRounds)
}

// memberToAsk returns the node to which doctor sends an admin who has connected to a removed one, or "".
func memberToAsk(found []advice) string {
	for _, a := range found {
		if _, member, isNamed := strings.Cut(a.remedy.OneLine(), "with -H "); isNamed && a.code == problem.CodeNoCluster {
			return strings.TrimSuffix(member, ".")
		}
	}
	return ""
}

// examiner returns a client that can run doctor.
func (f *follower) examiner() *cluster.Client {
	admin := f.Admin(1 + len(f.o.Steps))
	admin.examines = true
	client := admin.newClient()
	answerScripts(client.Connector, answerForecastScripts)
	return client
}

func (f *follower) askDoctor(ctx context.Context) []advice {
	causes, err := CausesOf(f.examiner().Diagnose(ctx, nodeTargets(f.host)))

	found := adviceOfProblems(problem.ProblemsOf(err))
	for _, c := range causes {
		found = append(found, advice{c.Code, c.Node, c.Message, c.Steps})
	}
	f.withLock(func() { f.judgePlaces(found) })
	return found
}

// followRefusal follows the advice with which a command was refused, and then repeats the command. It may stay refused if
// the advice is to ask for something else, or if a healthy cluster refuses it too.
func (f *follower) followRefusal(ctx context.Context, request Move, refusal problem.Problems) {
	f.host, f.strikes = request[1], nil
	for range maxRounds {
		found := adviceOfProblems(refusal)
		hasAdvice := slices.ContainsFunc(found, func(a advice) bool { return a.remedy != howto.None })
		if !f.followUsualWay(ctx, found) {
			if f.isHealthy() || hasAdvice && !slices.ContainsFunc(found, advice.pointsToDoctor) {
				return
			}
			f.consultDoctor(ctx)
		} else if f.isInBootLoop() {
			f.consultDoctor(ctx)
		}
		if len(f.o.Troubles) > 0 {
			return
		}

		f.withLock(func() { f.logLine("  again: %s", request) })
		c := parseCommand(request)
		refusal = f.runCommand(ctx, c)
		if len(refusal) == 0 && !hasAdvice {
			f.fail(SilentRefusal, "%v", found)
		}
		if !c.wasRefused(refusal) || len(f.o.Troubles) > 0 {
			return
		}
	}
	f.fail(CircularAdvice, "%s is still refused after %d remedies", request, maxRounds)
}

func (a advice) pointsToDoctor() bool {
	return slices.Contains(a.remedy.Commands(), howto.Tool("doctor"))
}

// consultDoctor lets another admin follow doctor.
func (f *follower) consultDoctor(ctx context.Context) { f.newFollower().followDoctor(ctx) }

// isInBootLoop reports whether the advice for a boot loop has sent the admin to doctor, or the host itself does not stay up.
// Then clusterctl can say nothing about the cluster until another node is asked.
func (f *follower) isInBootLoop() (is bool) {
	f.withLock(func() {
		hasNoCluster := slices.ContainsFunc(f.all, func(m *Machine) bool { return m.noClusterWith != "" })
		is = hasNoCluster || !f.Machine(f.host).up && wasJustReset(f.Machine(f.host))
	})
	return is
}

func (f *follower) isHealthy() bool {
	var fault string
	f.withLock(func() { _, fault = f.findFault() })
	return fault == ""
}

// followUsualWay follows the first remedy that has something to do, and reports whether there was one.
func (f *follower) followUsualWay(ctx context.Context, found []advice) bool {
	return slices.ContainsFunc(found, func(a advice) bool { return f.follow(ctx, a, a.usualWay()) })
}

// followAny is followUsualWay, but if nothing else is left, the admin takes an alternative, and at last a step
// such as "If that is impossible".
func (f *follower) followAny(ctx context.Context, found []advice) bool {
	if f.followUsualWay(ctx, found) {
		return true
	}
	if slices.ContainsFunc(found, advice.asksToChooseFile) { // the admin keeps the newest one
		f.run(ctx, howto.Tool("conf", "sync", "--from", f.Machine(f.host).nameIf(false)))
		return true
	}
	for _, isConditional := range []bool{false, true} {
		for _, a := range found {
			for _, item := range lists.Without(a.remedy.Items(), a.usualWay()) {
				if item.IsConditional == isConditional && len(item.Commands()) > 0 && f.follow(ctx, a, []howto.Item{item}) {
					return true
				}
			}
		}
	}
	return false
}

// isRestless reports whether machines are resetting each other, so that any advice may be out of date when it is followed.
// A machine does not count if the advice itself has got it reset.
func (f *follower) isRestless() (is bool) {
	f.withLock(func() {
		is = slices.ContainsFunc(f.all, func(m *Machine) bool { return wasJustReset(m) && !f.resetByCommands.has(m) })
	})
	return is
}

// follow carries out some steps of a remedy, and reports whether there was anything to do.
func (f *follower) follow(ctx context.Context, a advice, steps []howto.Item) bool {
	hasActed := false
	for _, item := range steps {
		commands := item.Commands()
		if slices.ContainsFunc(commands, func(c howto.Command) bool { return len(c.Placeholders()) > 0 }) {
			break // the admin has nothing to fill in
		}

		commands = slices.DeleteFunc(commands, howto.Command.IsReadOnly)
		if len(commands) == 0 && !a.onlyStartsNodes() && f.doChore(a, item.Sentence) {
			return true // the admin looks again before going on
		}
		for _, command := range commands {
			f.withLock(func() { f.logLine("  because of %s\n            %s", a, command) })
			if !f.run(ctx, command) && a.code != problem.CodeSplitBrain { // the network is repaired whatever became of the side
				return true
			}
			hasActed = true
		}
	}
	return hasActed
}

// run runs a printed command, and reports whether the rest of its remedy still applies.
func (f *follower) run(ctx context.Context, command howto.Command) bool {
	var before map[string]string
	f.withLock(func() { before = f.readState() })
	key := fmt.Sprint(command.Node(), command, f.describeState(before))
	if f.seen[key] && !f.isRestless() {
		f.fail(CircularAdvice, "%s", command)
		return false
	}
	if f.seen[key] {
		f.withLock(func() { f.accept(OutdatedAdvice) })
	}
	f.seen[key] = true

	var errs problem.Problems
	if args := command.ToolArgs(); args == nil {
		f.runScript(command)
	} else {
		errs = f.runTool(ctx, args)
	}
	if len(f.o.Troubles) > 0 {
		return false
	}

	// A step can fail because of a fault that shows only then, such as a bad cable on a node that was stopped.
	if len(errs) > 0 {
		var hasChanged bool
		f.withLock(func() { hasChanged = !maps.Equal(before, f.readState()) })
		switch {
		case f.doChoresOf(errs):
		case !f.isWithDoctor && slices.ContainsFunc(adviceOfProblems(errs), advice.pointsToDoctor):
			f.consultDoctor(ctx)
		case hasChanged, f.isRestless(), f.followAny(ctx, adviceOfProblems(errs)):
		case !f.isWithDoctor && slices.Contains(command.ToolArgs(), "op"): // the outcome of an unfinished operation points to doctor
			f.consultDoctor(ctx)
		default:
			f.fail(FailingAdvice, "%s: %v", command, onOneLine(errs))
		}
		return false
	}

	f.withLock(func() {
		if maps.Equal(before, f.readState()) && !slices.Contains(command.ToolArgs(), "--wait") {
			f.breaks(IdleAdvice, "%s", command)
		}
	})
	return len(f.o.Troubles) == 0
}

// describeState returns what must differ if the same command is to be worth a second try.
func (f *follower) describeState(state map[string]string) string {
	state = maps.Clone(state)
	maps.DeleteFunc(state, func(key, _ string) bool {
		return strings.Contains(key, node.JournalDir) || strings.HasSuffix(key, "has started corosync")
	})
	f.withLock(func() {
		state["faults"] = fmt.Sprint(f.describeNodes(), f.ArbiterDead, slices.ContainsFunc(f.all, isCutOff))
	})
	return fmt.Sprint(state)
}

func (f *follower) runTool(ctx context.Context, args []string) problem.Problems {
	move := Move(args)
	if !move.IsCommand() {
		move = append(Move{"-H", f.host}, args...)
	}
	c := parseCommand(move)
	if c.kind == nil {
		f.fail(UnknownAdvice, "%s", move)
		return nil
	}

	if c.kind.name == "start" && f.rebootWithCluster(ctx, c) {
		return nil
	}

	errs := f.runCommand(ctx, c)
	f.withLock(func() { f.logLine("    now %s", f.describeNodes()) })
	isFoundByPackets := func(p problem.Problem) bool {
		return p.Code == problem.CodePort || p.Code == problem.CodeSecondQuorum && p.Node != ""
	}
	switch {
	case !c.wasRefused(errs):
	case f.isRestless():
		f.withLock(func() { f.accept(OutdatedAdvice) })
	case isFoundByPackets(errs[0]):
		f.withLock(func() { f.accept(HiddenCable) })
	default:
		f.fail(RefusedAdvice, "%s: %s: %s", move, errs[0].Code, errs[0].Message)
	}
	return errs
}

// wasRefused reports whether a command has ended with errors before it had a plan.
func (c *invocation) wasRefused(errs problem.Problems) bool {
	return len(errs) > 0 && len(c.plans) == 0 && !c.kind.isQuery
}

func (f *follower) fail(rule Rule, format string, args ...any) {
	f.withLock(func() { f.breaks(rule, format, args...) })
}

// findFault returns the machine with the newest corosync.conf, and what is wrong with the cluster in that file. The fault
// is "" if the cluster is healthy, or if there is none.
func (w *walker) findFault() (host, fault string) {
	var conf *config
	for _, m := range w.all {
		own := w.parseConfig(m.File(node.ConfPath))
		_, isListed := own.nodeNamed(m.name)
		if quorate := w.quoratePartitions(); isListed && len(quorate) == 1 { // it decides who is in the cluster
			_, isListed = quorate[0][0].conf.nodeNamed(m.name)
		}
		if isListed && (conf == nil || own.configVersion() > conf.configVersion()) {
			host, conf = m.name, own
		}
	}
	if conf == nil {
		return "", ""
	}

	for _, n := range conf.Nodes {
		if fault := w.faultOf(w.Machine(n.Name), conf); fault != "" {
			return host, n.Name + " " + fault
		}
	}
	return host, ""
}

// faultOf returns what keeps a machine from being a healthy node of a cluster, or "".
func (w *walker) faultOf(m *Machine, conf *config) string {
	switch c := m.corosync; {
	case !m.up:
		return "is off"
	case m.isHidden():
		return "cannot be read"
	case hasBlockingOperation(m):
		return "has an open operation"
	case !w.parseConfig(m.File(node.ConfPath)).hasSettingsOf(conf):
		return "has another file"
	case c == nil:
		return "is stopped"
	case len(c.members) != len(conf.Nodes):
		return "sees other members"
	case !c.shown:
		return "has no quorum"
	case c.conf.configVersion() != conf.configVersion():
		return "runs another file"
	case c.us.expected != conf.ExpectedVotes():
		return "expects other votes"
	case conf.deviceVotes() > 0 && !c.hasDeviceVote:
		return "lacks the vote of the quorum device"
	case w.sc.resources != nil && m.Enabled(pacemakerUnit) && !m.Active(pacemakerUnit):
		return "does not run Pacemaker"
	}
	return ""
}

// hasBlockingOperation leaves out operations that were interrupted before their first step. They keep no command from running.
func hasBlockingOperation(m *Machine) bool {
	return slices.ContainsFunc(m.Facts().Ops, node.Entry.Touched)
}

// judgePlaces checks that each command for a node says which node that is.
func (w *walker) judgePlaces(found []advice) {
	for _, a := range found {
		if slices.ContainsFunc(a.remedy.Commands(), howto.Command.LacksNode) {
			w.breaks(UnknownAdvice, "a command has no node: %s: %s", a, a.remedy.OneLine())
		}
	}
}

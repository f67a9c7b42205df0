package sim

import (
	"bytes"
	"context"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/test/progresstest"
)

// commandKind is a command of clusterctl that a Walk can run.
type commandKind struct {
	name    string
	weight  int  // how often it is chosen
	simOnly bool // the lab does not repeat it
	isQuery bool // it changes nothing, and run judges its answer

	choose func(chooser) []string // returns its arguments, or nil if it does not apply now
	run    func(context.Context, *invocation) error
}

// scenarioCommand runs the command of the Scenario on which the walk has begun. Its host is always n1.
const scenarioCommand = "scenario"

func commandKinds() []commandKind {
	none := always()
	return []commandKind{
		{name: "expected", weight: 14, choose: chooser.votes, run: runExpected},
		{name: "start", weight: 16, choose: chooser.nodesToStart, run: service((*cluster.Client).Start)},
		{name: "stop --poweroff", weight: 2, simOnly: true, choose: chooser.someNodes, run: service((*cluster.Client).PowerOff)},
		{name: "stop", weight: 8, choose: chooser.nodesOrAll, run: service((*cluster.Client).Stop)},
		{name: "restart", weight: 6, choose: chooser.nodesOrAll, run: service((*cluster.Client).Restart)},
		{name: "enable", weight: 1, choose: chooser.nodesOrAll, run: service((*cluster.Client).Enable)},
		{name: "disable", weight: 1, choose: chooser.nodesOrAll, run: service((*cluster.Client).Disable)},
		{name: "add", weight: 4, choose: chooser.nodeToAdd, run: runAdd},
		{name: "delnode", weight: 7, choose: chooser.nodesToRemove, run: runDelnode},
		{name: "separate", weight: 1, choose: chooser.nodeAndForce, run: runSeparate},
		{name: "conf set", weight: 5, choose: chooser.setting, run: runConfSet},
		{name: "conf unset", run: runConfUnset}, // only on advice
		{name: "conf sync", weight: 4, choose: chooser.syncSource, run: runConfSync},
		{name: "key rotate", weight: 1, choose: none, run: runKeyRotate},
		{name: "link remove", weight: 1, simOnly: true, choose: always("0", "1"), run: runLinkRemove},
		{name: "link add", weight: 1, simOnly: true, choose: always("2"), run: runLinkAdd},
		{name: "link set", weight: 2, simOnly: true, choose: always("0", "1"), run: runLinkSet},
		{name: "conf restore", weight: 1, simOnly: true, choose: always("1", "2", "3"), run: runConfRestore},
		{name: "apply", weight: 2, simOnly: true, choose: chooser.someNodes, run: runApply},
		{name: "qdevice add", weight: 1, simOnly: true, choose: always(ArbiterName), run: runDeviceAdd},
		{name: "qdevice remove", weight: 3, simOnly: true, choose: chooser.deviceRemoval, run: runDeviceRemove},
		{name: "park", weight: 2, simOnly: true, choose: chooser.oneNode, run: runPark},
		{name: "drain", weight: 1, simOnly: true, choose: chooser.oneNode, run: service((*cluster.Client).Drain)},
		{name: "undrain", weight: 1, simOnly: true, choose: chooser.oneNode, run: service((*cluster.Client).Undrain)},
		{name: "reboot", weight: 2, simOnly: true, choose: chooser.nodesOrAll, run: rolling((*cluster.Client).Reboot)},
		{name: "upgrade", weight: 1, simOnly: true, choose: chooser.oneNode, run: rolling((*cluster.Client).Upgrade)},
		{name: "destroy", weight: 1, simOnly: true, choose: chooser.destruction, run: runDestroy},
		{name: "op undo", weight: 20, simOnly: true, choose: ifAny(hasOpenOperation), run: runUndo},
		{name: "op resume", weight: 20, simOnly: true, choose: ifAny(hasOpenOperation), run: runResume},
		{name: "doctor --fix", weight: 4, simOnly: true, choose: none, run: runFix},
		{name: scenarioCommand, simOnly: true, run: runScenario},

		{name: "status", weight: 8, isQuery: true, choose: none, run: judgeStatus}, // nodes prints a part of it
		{name: "doctor", weight: 3, isQuery: true, simOnly: true, choose: none, run: judgeDoctor},
		{name: "ok-to-stop", weight: 5, isQuery: true, choose: chooser.someRunningNodes, run: judgeOKToStop},
		{name: "whatif node", weight: 4, isQuery: true, simOnly: true, choose: oneWhere(runsCorosync), run: judgeWhatIf},
	}
}

// invocation is one run of clusterctl in a Walk.
type invocation struct {
	move     Move
	kind     *commandKind
	host     string
	args     []string
	flags    []string
	accepted []string // the argument of --accept

	w        *walker
	client   *cluster.Client
	plans    []*node.Plan     // those that were shown to the admin
	said     problem.Problems // their warnings
	consents problem.Problems // see noteConsents
	warnings []string         // those that were reported outside a plan, in order

	watch     *commandWatch
	control   *control // nil unless this is the command in which a control run differs
	strikes   []*strike
	calls     int               // how many it has made
	lastStep  string            // the one that it has begun last, as a moment
	lastCalls map[string]string // by node: what its last call was for
	moments   []string          // see WalkOutcome

	endedAt         time.Duration
	hasFailed       bool
	undoes          bool // it rolls back an open operation
	hidesSplitBrain bool // it could see a split brain at its end, and has not reported one
}

// parseCommand reads a move of the form -H HOST COMMAND ARGUMENT... The kind is nil for an unknown command.
func parseCommand(m Move) *invocation {
	c := &invocation{move: m, host: m[1], lastCalls: map[string]string{}}
	kinds := commandKinds()
	for i, k := range kinds {
		if name := strings.Fields(k.name); len(m) >= 2+len(name) && slices.Equal(m[2:2+len(name)], name) {
			isFlag := func(word string) bool { return strings.HasPrefix(word, "--") }
			c.kind = &kinds[i]
			words := slices.Clone(m[2+len(name):])
			if at := slices.Index(words, "--accept"); at >= 0 && at+1 < len(words) {
				c.accepted = []string{words[at+1]}
				words = slices.Delete(words, at, at+2)
			}
			c.flags = lists.Filter(words, isFlag)
			c.args = lists.Without(words, c.flags)
			break
		}
	}
	return c
}

func (c *invocation) has(flag string) bool   { return slices.Contains(c.flags, flag) }
func (c *invocation) seeds() []node.PlanNode { return nodeTargets(c.host) }

// newKey returns a key that no earlier move has used.
func (c *invocation) newKey() []byte {
	return bytes.Repeat([]byte{byte(100 + c.w.o.Commands)}, node.KeySize)
}

// runCommand runs clusterctl, lets the cluster settle, and judges what has happened. It returns the errors.
func (w *walker) runCommand(ctx context.Context, c *invocation) problem.Problems {
	admin := w.Admin(1 + len(w.o.Steps))
	admin.examines = strings.HasPrefix(c.kind.name, "doctor")
	c.w, c.client = w, admin.newClient()
	c.client.Overwrite, c.client.Accept = c.has("--force"), c.accepted
	c.client.SkipReachTest = false
	admin.report = progresstest.Warnings(&c.warnings)
	c.client.Approve, c.client.Report = c.approve, admin.report
	answerScripts(c.client.Connector, answerForecastScripts)

	if !c.kind.isQuery {
		c.strikes, w.strikes = w.strikes, nil
	}
	if w.interruption.Kind != "" && !c.kind.isQuery {
		w.interruption.Node = c.host
		w.Schedule(w.interruption)
		w.interruption = Fault{}
	}
	ctx = admin.Interruptible(ctx)

	var hadSplitBrain bool
	w.withLock(func() {
		w.countCommand()
		if control := w.options.control; control != nil && control.command == w.o.Commands {
			c.control = control
		}
		c.watch, w.beforeCall = w.beginWatch(c), c.beforeCall
		hadSplitBrain = c.canRead() && len(c.visibleQuorums()) > 1 && !c.watch.isRestless
	})
	var err error
	if c.control == nil || c.control.kind != withoutCommand {
		err = c.run(ctx)
	}
	w.withLock(func() {
		w.faults, w.beforeCall = nil, nil
		if len(c.plans) == 0 && !c.kind.isQuery { // they wait for a command that does something
			w.strikes = lists.Filter(c.strikes, func(s *strike) bool { return !s.hasStruck })
		}
		if w.o.moments = nil; len(c.plans) > 0 {
			w.o.moments = append([]string{atQuestion}, c.moments...)
		}
		c.endedAt, c.hasFailed = w.now, err != nil
		w.logResult(c, err)
		if isHeard := !c.kind.isQuery && !admin.dead && ctx.Err() == nil; isHeard {
			c.judgeWords(err, hadSplitBrain)
		}
		w.judgePlaces(adviceOfProblems(slices.Concat(c.said, problem.ProblemsOf(err))))
		if err != nil && len(c.plans) == 0 && !c.wasStruckAtCall() {
			c.watch.judgeUnchanged()
		}
	})
	if c.control != nil {
		c.endControl()
		return nil
	}

	if len(c.plans) > 0 || c.wasStruckAtCall() {
		w.settle()
	}
	if admin.dead {
		time.Sleep(silence) // the nodes release its locks
	}
	errs := problem.ProblemsOf(err).Errors()
	w.withLock(func() {
		w.afterEvent = nil
		if control := w.options.control; control != nil {
			w.resetByCommands = control.verdicts[w.o.Commands-1]
			return
		}
		c.watch.end()
		c.countRefusal(errs)
		w.verdicts = append(w.verdicts, w.resetByCommands)
	})
	return errs
}

func (w *walker) countCommand() {
	w.o.Commands++
	if w.isBroken() {
		w.o.BrokenCommands++
	}
}

// run calls the Client. A panic fails the walk instead of the test, so that the walk can be shortened.
func (c *invocation) run(ctx context.Context) error {
	defer func() {
		if cause := recover(); cause != nil {
			stack := debug.Stack()
			c.w.withLock(func() { c.w.breaks(Panic, "%v\n%s", cause, stack) })
		}
	}()
	return c.kind.run(ctx, c)
}

func (c *invocation) approve(_ context.Context, t *cluster.Task) (bool, error) {
	if err := t.Plan.Check(); err != nil && len(t.Plan.Steps) > 0 {
		c.w.withLock(func() { c.w.breaks(InvalidPlan, "%v", err) })
	}
	if !c.isScript() {
		t.Plan.AcceptAll()
	}
	if len(t.Plan.Harms()) > 0 { // the Client must refuse it, and so change nothing
		return true, nil
	}

	shortenDeadlines(t.Plan)
	c.notePlan(t.Plan)
	c.noteConsents(c.accepted...)
	if t.Operation != nil { // its journal has the words of the first run
		c.noteConsents(t.Operation.Plan().Accepted...)
	}
	c.undoes = c.undoes || t.Undoes
	c.noteRemovedAlive()
	c.letAdminThink()
	return true, nil
}

func (c *invocation) notePlan(plan *node.Plan) {
	c.plans = append(c.plans, plan)
	c.said = append(c.said, plan.Notes...)
}

// noteConsents notes the harms to nodes that the admin has accepted by name. The executor then goes ahead without a warning.
func (c *invocation) noteConsents(texts ...string) {
	for _, word := range problem.Harm(strings.Join(texts, ",")).Words() {
		if code, subject, _ := strings.Cut(word, ":"); c.w.Machine(subject) != nil {
			c.consents = append(c.consents, problem.Problem{Code: problem.Code(code), Node: subject}.AsHarm(problem.Outage, subject))
		}
	}
}

// isScript reports whether the command has only --yes. Otherwise an admin reads its warnings, and accepts its harms.
func (c *invocation) isScript() bool { return c.has("--yes") }

// heeded returns the warnings that can excuse an outcome. For a script, those are only the harms that the command itself
// accepts, as delnode --offline and --force do.
func (c *invocation) heeded() problem.Problems {
	return lists.Filter(slices.Concat(c.said, c.consents), func(p problem.Problem) bool {
		return !c.isScript() || p.Harm != ""
	})
}

func (w *walker) logResult(c *invocation, err error) {
	for _, p := range c.said {
		w.logLine("    warning: %s: %s %s", p.Code, p.Node, p.Message)
	}
	for _, p := range problem.ProblemsOf(err) {
		message, _, _ := strings.Cut(p.Message, "\n")
		w.logLine("    %s: %s: %s %s", p.Severity(), p.Code, p.Node, message)
	}
}

func hasOpenOperation(m *Machine) bool { return m.up && len(m.Open()) > 0 }

func service(call clientCall[planner.ServiceSpec, *cluster.Task]) func(context.Context, *invocation) error {
	return func(ctx context.Context, c *invocation) error {
		_, err := call(c.client, ctx, c.seeds(), planner.ServiceSpec{
			Nodes: c.args, All: c.has("--all"), Options: risk.Options{Force: c.has("--force")}, Wait: c.has("--wait"),
		})
		return err
	}
}

func rolling(call clientCall[upgrade.Spec, *cluster.Task]) func(context.Context, *invocation) error {
	return func(ctx context.Context, c *invocation) error {
		_, err := call(c.client, ctx, c.seeds(), upgrade.Spec{
			Nodes: c.args, All: c.has("--all"), Reboot: "always", HealthyFor: time.Second, BootTimeout: time.Minute,
		})
		return err
	}
}

func runScenario(ctx context.Context, c *invocation) error { return c.w.sc.Plan(ctx, c.client) }

func runExpected(ctx context.Context, c *invocation) error {
	_, err := c.client.Expected(ctx, c.seeds(), number(c.args[0]))
	return err
}

func runAdd(ctx context.Context, c *invocation) error {
	_, err := c.client.Add(ctx, c.seeds(), planner.AddSpec{Nodes: requestFor(c.args...).Nodes, Force: c.has("--force")}, false)
	return err
}

func runDelnode(ctx context.Context, c *invocation) error {
	spec := planner.DeleteSpec{Nodes: c.args, Offline: c.has("--offline"), Force: c.has("--force"), NewKey: c.newKey()}
	_, err := c.client.Delete(ctx, c.seeds(), spec)
	return err
}

func runSeparate(ctx context.Context, c *invocation) error {
	_, err := c.client.Separate(ctx, c.seeds(), planner.DeleteSpec{Nodes: []string{c.args[0]}, Force: c.has("--force")})
	return err
}

func runConfSet(ctx context.Context, c *invocation) error {
	set := func(f *corosyncconf.File) error {
		for pair := range slices.Chunk(c.args, 2) {
			path, err := corosyncconf.ParsePath(pair[0])
			if err == nil {
				err = f.Set(path, pair[1])
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	spec := planner.ConfSpec{What: "set " + c.args[0], Edit: set, Restart: c.has("--restart"), FirstKey: c.newKey()}
	_, err := c.client.ChangeConf(ctx, c.seeds(), spec)
	return err
}

func runConfUnset(ctx context.Context, c *invocation) error {
	path, err := corosyncconf.ParsePath(c.args[0])
	if err != nil {
		return err
	}
	unset := func(f *corosyncconf.File) error {
		_, err := f.Unset(path)
		return err
	}
	_, err = c.client.ChangeConf(ctx, c.seeds(), planner.ConfSpec{What: "unset " + c.args[0], Edit: unset, Restart: c.has("--restart")})
	return err
}

func runConfSync(ctx context.Context, c *invocation) error {
	_, err := c.client.SyncConf(ctx, c.seeds(), planner.SyncSpec{From: strings.Join(c.args, "")})
	return err
}

func runKeyRotate(ctx context.Context, c *invocation) error {
	_, err := c.client.RotateKey(ctx, c.seeds(), c.newKey())
	return err
}

func runLinkRemove(ctx context.Context, c *invocation) error {
	_, err := c.client.RemoveLink(ctx, c.seeds(), planner.LinkChange{Number: number(c.args[0])})
	return err
}

func runLinkAdd(ctx context.Context, c *invocation) error {
	_, err := c.client.AddLink(ctx, c.seeds(), planner.LinkChange{Number: number(c.args[0]), Network: spareNetwork})
	return err
}

func runLinkSet(ctx context.Context, c *invocation) error {
	_, err := c.client.SetLink(ctx, c.seeds(), planner.LinkChange{Number: number(c.args[0]), Network: spareNetwork})
	return err
}

func runConfRestore(ctx context.Context, c *invocation) error {
	_, err := c.client.RestoreConf(ctx, c.seeds(), c.args[0], planner.ConfSpec{Restart: true})
	return err
}

// wouldCreateSecondCluster reports whether a command names only machines without a corosync.conf. Nothing leads from them
// to the cluster, even if it still lists them, so apply creates a separate one. The rules of a Walk are about a single cluster.
func (c *invocation) wouldCreateSecondCluster() (would bool) {
	c.w.withLock(func() {
		named := c.w.machineNames(append([]string{c.host}, c.args...))
		nodes := lists.Filter(c.w.all, func(m *Machine) bool { return m.File(node.ConfPath) != "" })
		would = len(nodes) > 0 && !slices.ContainsFunc(nodes, func(m *Machine) bool { return slices.Contains(named, m.name) })
	})
	return would
}

// runApply applies, with --prune, a cluster file that has the nodes which the arguments name.
func runApply(ctx context.Context, c *invocation) error {
	file, err := desired.Parse("cluster.yaml", []byte("cluster: prod\nnodes:\n  "+strings.Join(c.args, ":\n  ")+":\n"))
	if err != nil {
		return err
	}
	if c.wouldCreateSecondCluster() {
		return nil
	}
	_, err = c.client.Apply(ctx, c.seeds(), cluster.ApplySpec{File: file, Options: desired.Options{Prune: true}})
	return err
}

func runDeviceAdd(ctx context.Context, c *invocation) error {
	spec := deviceSpec("ffsplit")
	if c.has("--algorithm") {
		spec.Algorithm = c.args[1]
	}
	spec.IfMissing = c.has("--if-missing")
	_, err := c.client.AddDevice(ctx, c.seeds(), spec)
	return err
}

func runDeviceRemove(ctx context.Context, c *invocation) error {
	_, err := c.client.RemoveDevice(ctx, c.seeds(), c.has("--host-gone"))
	return err
}

func runPark(ctx context.Context, c *invocation) error {
	_, err := c.client.Park(ctx, c.seeds(), planner.ParkSpec{Nodes: c.args})
	return err
}

func runDestroy(ctx context.Context, c *invocation) error {
	_, err := c.client.Destroy(ctx, c.seeds(), planner.DestroySpec{Name: c.args[0], Offline: c.has("--offline")})
	return err
}

func runUndo(ctx context.Context, c *invocation) error {
	_, err := c.client.Undo(ctx, c.seeds(), strings.Join(c.args, ""))
	return err
}

func runResume(ctx context.Context, c *invocation) error {
	_, err := c.client.Resume(ctx, c.seeds(), strings.Join(c.args, ""))
	return err
}

func runFix(ctx context.Context, c *invocation) error {
	left, err := c.client.Fix(ctx, c.seeds(), cluster.FixHooks{})
	if len(left) > 0 {
		c.warnings = append(c.warnings, left[0].Message)
	}
	return err
}

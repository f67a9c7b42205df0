package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Schedule is one run of a scenario: what goes wrong when, and how whoever finds
// the operation open ends it. What it does not say follows from the seed.
type Schedule struct {
	Scenario string
	Seed     uint64
	Verb     string // resume or undo
	Faults   []Fault
	Broken   []Defect
	Verbose  bool // the Log tells of every call
}

// String is the schedule on one line, as ParseSchedule reads it.
func (s Schedule) String() string {
	parts := []string{fmt.Sprintf("%s %d %s", s.Scenario, s.Seed, s.Verb)}
	for _, f := range s.Faults {
		parts = append(parts, f.String())
	}
	return strings.Join(parts, ", ")
}

// ParseSchedule reads a schedule: SCENARIO SEED VERB, then for each fault its
// KIND NODE CALL.POINT TIME.
func ParseSchedule(line string) (Schedule, error) {
	parts := strings.Split(line, ",")
	head := strings.Fields(parts[0])
	if len(head) != 3 {
		return Schedule{}, fmt.Errorf("schedule %q: SCENARIO SEED VERB come first", line)
	}
	seed, err := strconv.ParseUint(head[1], 10, 64)
	if err != nil {
		return Schedule{}, fmt.Errorf("schedule %q: seed: %w", line, err)
	}
	s := Schedule{Scenario: head[0], Seed: seed, Verb: head[2]}
	for _, part := range parts[1:] {
		f := strings.Fields(part)
		if len(f) != 4 {
			return Schedule{}, fmt.Errorf("schedule %q: %q is not KIND NODE CALL.POINT TIME", line, part)
		}
		fault := Fault{Kind: FaultKind(f[0]), Node: f[1]}
		call, point, _ := strings.Cut(f[2], ".")
		fault.Call, err = strconv.Atoi(call)
		if err == nil {
			fault.Point, err = strconv.Atoi(point)
		}
		if err == nil {
			fault.For, err = time.ParseDuration(f[3])
		}
		if err != nil {
			return Schedule{}, fmt.Errorf("schedule %q: %q: %w", line, part, err)
		}
		s.Faults = append(s.Faults, fault)
	}
	return s, nil
}

// Random returns the schedule of a seed. It has up to four faults, anywhere in a scenario that changes something
// and in what ends it. Two seeds in five get a scenario with a workload. traces has the calls of the scenarios to choose from.
func Random(seed uint64, traces map[string][]Call) Schedule {
	rng := rand.New(rand.NewPCG(seed, 0xfa17))
	all := lists.Filter(knownScenarios(), func(s Scenario) bool {
		return (!s.Refused || s.Severed != "") && traces[s.Name] != nil // a severed upgrade pauses, and leaves the most to do
	})
	isOtherKind := func(s Scenario) bool { return s.HasWorkload() != (seed%5 < 2) }
	if ofKind := slices.DeleteFunc(slices.Clone(all), isOtherKind); len(ofKind) > 0 {
		all = ofKind
	}
	sc := all[rng.IntN(len(all))]
	s := Schedule{Scenario: sc.Name, Seed: seed, Verb: []string{"resume", "undo"}[rng.IntN(2)]}
	calls := traces[sc.Name]
	kinds := FaultKinds()
	for range 1 + rng.IntN(4) {
		c := calls[rng.IntN(len(calls))]
		f := Fault{Kind: kinds[rng.IntN(len(kinds))], Node: c.Node, Call: c.N, Point: rng.IntN(c.Points + 1), For: Lasting(rng)}
		if rng.IntN(3) == 0 { // in what ends it
			f.Call += rng.IntN(2 * len(calls) / sc.Machines)
		}
		s.Faults = append(s.Faults, f)
	}
	return s
}

// Singles returns one schedule for each fault at each small step of each call of a run
// without faults. They end with undo and resume by turns.
func Singles(scenario string, calls []Call) []Schedule {
	var all []Schedule
	last := map[string]string{}
	for _, c := range calls {
		isPoll := c.What == "runtime" || c.What == "pacemaker"
		if isPoll && last[c.Node] == c.What { // one on each machine will do
			continue
		}
		last[c.Node] = c.What
		for _, kind := range FaultKinds() {
			for point := range c.Points {
				for _, lasts := range []time.Duration{3 * time.Second, 50 * time.Second} {
					verb := []string{"undo", "resume"}[len(all)/2%2]
					all = append(all, Schedule{Scenario: scenario, Seed: uint64(len(all)), Verb: verb,
						Faults: []Fault{{Kind: kind, Node: c.Node, Call: c.N, Point: point, For: lasts}}})
				}
			}
		}
	}
	return all
}

// Lasting draws how long a fault lasts: a moment, or longer than anyone waits.
func Lasting(rng *rand.Rand) time.Duration {
	lasts := []time.Duration{time.Second, 4 * time.Second, 15 * time.Second, 40 * time.Second, 150 * time.Second}
	return lasts[rng.IntN(len(lasts))]
}

// Outcome is what became of a schedule.
type Outcome struct {
	Troubles []string
	Log      []string // what was done, and how it ended
	Said     []string // what clusterctl has told the admins, sorted
	Trace    []Call   // of the run without faults
	Took     time.Duration
}

// Run runs a schedule in a bubble of its own. The Outcome says what is wrong. Run fails t
// only if the schedule cannot be run.
func Run(t *testing.T, s Schedule) Outcome {
	var o Outcome
	trouble := func(w *World, what string) {
		if !slices.Contains(o.Troubles, what) {
			o.Troubles = append(o.Troubles, what)
			o.Log = append(o.Log, fmt.Sprintf("%8.3fs !!! %s", w.now.Seconds(), what))
		}
	}
	walk := Walk{Cluster: s.Scenario, Seed: s.Seed, Moves: []Move{{"-H", "n1", scenarioCommand}}}
	drive(t, newWalkOutcome(walk), trouble, func(t *testing.T, w *walker) { w.runSchedule(t.Context(), s, &o) })
	return o
}

// player is a schedule under way.
type player struct {
	*World
	s      Schedule
	sc     Scenario
	o      *Outcome
	rng    *rand.Rand
	before string
	missed map[*Machine]bool // members that a plan was made without, since they were away
	after  []string          // one for each who planned it
	shared []string          // ... datacenter.cfg, "" when it is left as it is
	rekeys bool              // the key is to change

	plannedKeys []string // those of the plans; the journals of earlier releases lock out offline nodes with random ones
	done        bool     // the command was carried out, at once or by op resume
	synced      bool     // ... and what was left of it was put right by another one
	undone      bool     // ... or taken back at once, all of it

	plannedFrom map[string]map[string]truth // by admin: the machines as they were when the plan was made
	requests    map[string]*request         // by admin
	powerOffs   map[string]node.Step        // by admin: the step that switches machines off

	asWalk *invocation // see beginQuorumWatch

	transcript transcript
	reported   problem.Problems // what the commands and the rollbacks have said
	caughtUp   bool             // the machines that missed a command have got its files since
}

// runSchedule runs the walk's only command with the faults of a schedule. Since the cluster begins healthy and all faults end,
// it can also judge the final state.
func (w *walker) runSchedule(ctx context.Context, s Schedule, o *Outcome) {
	p := &player{World: w.World, s: s, sc: w.sc, o: o, before: w.firstConf, rng: rand.New(rand.NewPCG(s.Seed, 0xadd))}
	for _, b := range s.Broken {
		w.Broken[b] = true
	}
	for _, f := range s.Faults {
		w.faults = append(w.faults, &f)
	}
	p.missed, p.plannedFrom = map[*Machine]bool{}, map[string]map[string]truth{}
	p.powerOffs, p.requests = map[string]node.Step{}, map[string]*request{}
	w.trace = &o.Trace
	if s.Verbose {
		w.logCallResult = p.logCall
	}
	p.beginQuorumWatch(w)
	p.playSchedule(ctx)
	p.judgeGuests(ctx)
	p.judgeRestore()
	p.judgeTranscript()
	o.Took = w.Now()
}

// logCall logs a call.
func (p *player) logCall(k *call, err error) {
	if k.What == "runtime" || k.What == "pacemaker" || k.What == "journal" {
		return
	}
	running := "-"
	if c := k.c.m.corosync; c != nil {
		running = fmt.Sprintf("%d, %d members, quorate %v", c.conf.configVersion(), len(c.members), c.shown)
	}
	p.o.Log = append(p.o.Log, fmt.Sprintf("%8.3fs     %s %s.%d %s: %v (file %d, runs %s)", p.now.Seconds(), k.c.a.name, k.Node, k.N, k.What, onOneLine(err),
		p.parseConfig(k.c.m.File(node.ConfPath)).configVersion(), running))
}

// onOneLine returns an error on one line.
func onOneLine(err error) error {
	if err == nil {
		return nil
	}
	kind := ""
	switch {
	case isError[*operation.UndoneError](err):
		kind = "undone: "
	case isError[*operation.UnfinishedOpError](err):
		kind = "unfinished: "
	}
	var texts []string
	for _, pr := range problem.ProblemsOf(err) {
		pr.Remedy = howto.None
		text, _, _ := strings.Cut(pr.String(), "\n")
		texts = append(texts, text)
	}
	return errors.New(kind + strings.Join(texts, " | "))
}

func isError[T error](err error) bool {
	_, ok := errors.AsType[T](err)
	return ok
}

func (p *player) logEvent(format string, args ...any) {
	for i, arg := range args {
		if err, ok := arg.(error); ok {
			args[i] = onOneLine(err)
		}
	}
	p.o.Log = append(p.o.Log, fmt.Sprintf("%8.3fs ", p.Now().Seconds())+fmt.Sprintf(format, args...))
}

func (p *player) noteReported(err error) {
	p.transcript.addResult(err)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reported = append(p.reported, problem.ProblemsOf(err)...)
}

func (p *player) reportTrouble(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Trouble(fmt.Sprintf(format, args...))
}

// playSchedule runs the command, makes other admins end what it left open, and checks the
// cluster.
func (p *player) playSchedule(ctx context.Context) {
	rivals := make(chan struct{}, 10)
	over := make(chan struct{})
	p.rival = func() { rivals <- struct{}{} }
	go func() {
		defer close(over)
		number := 10
		for range rivals {
			command := p.sc.Plan
			if n := len(p.sc.Rivals); n > 0 {
				command = p.sc.Rivals[(number-10)%n]
			}
			number++
			err := p.runCommand(ctx, p.Admin(number), command, false)
			p.logEvent("a rival: %v", err)
			p.noteReported(err)
		}
	}()
	err := p.runCommand(ctx, p.Admin(1), p.sc.Plan, true)
	p.logEvent("%s: %v", p.sc.Name, err)
	p.noteReported(err)
	p.judgeServiceBack(err)
	p.done = err == nil
	p.undone = isError[*operation.UndoneError](err) && operation.CommitPointOf(err) == ""
	close(rivals)
	p.mu.Lock()
	p.rival = nil
	p.mu.Unlock()
	<-over
	p.o.Trace = slices.Clone(p.o.Trace)
	p.mu.Lock()
	p.trace = nil
	p.mu.Unlock()

	for round := range 8 {
		if round == 2 {
			p.endQuorumWatch()
		}
		if round >= 2 {
			p.Mend()
			p.startCorosyncByHand()
			p.startPacemakerByHand()
			time.Sleep(200 * time.Second)
		} else {
			time.Sleep(time.Duration(p.rng.IntN(40)) * time.Second)
		}
		if p.endOperations(ctx, round) && round >= 2 {
			break
		}
	}
	if len(p.powerOffs) > 0 { // a shell that hangs delays the power-off, and so the boot
		time.Sleep(offTime)
	}
	if p.shutdown != nil { // a machine may wait in vain for another one
		time.Sleep(turnLimit + osdStartTime)
	}
	p.judgeStillInEffect()
	p.judgeEdits(ctx)
	if odd := cmp.Or(p.sc.Ahead, p.sc.Down); odd != "" && p.openOperations() == "" && (!p.done || p.missed[p.Machine(odd)]) {
		p.synced = true // also of what it is owed
		p.syncConf(ctx)
	}
	if p.openOperations() == "" {
		p.syncLeftOut(ctx)
	}
	p.judgeCluster(ctx)
}

// syncConf gives all members the same file, as an admin does. If it is not clear which
// file is right, that of n1 is.
func (p *player) syncConf(ctx context.Context) {
	odd := cmp.Or(p.sc.Ahead, p.sc.Down)
	err := p.Admin(48).Run(ctx, Start(slices.DeleteFunc(nodeNames(p.sc.Members), func(n string) bool { return n == odd })...))
	if err == nil {
		err = p.Admin(49).Run(ctx, Sync(""))
	}
	if err != nil {
		err = p.Admin(49).Run(ctx, Sync("n1"))
	}
	if err != nil {
		p.reportTrouble("conf sync: %v", err)
	}
}

// runCommand runs the command of the scenario, or that of a rival.
func (p *player) runCommand(ctx context.Context, a *Admin, command Command, main bool) error {
	ctx, a.cancel = context.WithCancelCause(ctx)
	defer a.cancel(nil)
	var runErr error // a Client makes a warning of some errors
	a.report = &p.transcript
	c := a.newClient()
	p.useQueue(c)
	c.Approve = func(_ context.Context, t *cluster.Task) (bool, error) {
		if risksQuorumByRemoval(t.Plan) { // the Client refuses it
			return true, nil
		}
		t.Plan.AcceptAll()
		p.preparePlan(a, t.Plan, main)
		return true, nil
	}
	run := c.Execute
	c.Execute = func(ctx context.Context, plan *node.Plan, nodes map[string]node.Node) error {
		if p.Broken[NoSteps] {
			return nil
		}
		if runErr = p.spoilReport(run(ctx, plan, nodes)); isError[*operation.UndoneError](runErr) {
			p.judgeUndone(a, a.name, operation.CommitPointOf(runErr))
		}
		return runErr
	}

	began := time.Now()
	err := command(p.beginRequest(ctx, a), c)
	if hasBegun := isError[*operation.UndoneError](runErr) || isError[*operation.UnfinishedOpError](runErr); !hasBegun {
		p.judgeRefusal(time.Since(began), err)
		if c.LockTimeout > 0 { // runErr may be that of an earlier attempt
			runErr = nil
		}
	}

	switch {
	case runErr != nil:
		return runErr
	case err != nil:
		return fmt.Errorf("refused: %w", err)
	}

	p.judgeSuccess(a, a.name)
	return nil
}

// spoilReport returns what a defective clusterctl would report in place of err.
func (p *player) spoilReport(err error) error {
	if p.Broken[NoFailure] && isError[*operation.UndoneError](err) {
		return nil
	}

	return err
}

// preparePlan tells the judges of a plan that is about to run.
func (p *player) preparePlan(a *Admin, plan *node.Plan, main bool) {
	p.notePlanned(a, plan)
	shortenDeadlines(plan)
	p.spoilPlan(plan)
	p.mu.Lock()
	p.after = append(p.after, string(finalConf(plan)))
	p.shared = append(p.shared, finalDatacenter(plan))
	p.rekeys = plan.Rekeys()
	for _, s := range plan.Steps {
		for _, o := range s.Do.Ops {
			if o.Kind == op.KindNoteKeyVersion {
				p.plannedKeys = append(p.plannedKeys, string(plan.Blobs[o.Blob]))
			}
		}
	}
	p.requests[a.name].plan = plan
	p.pacemaker.notePlan(plan)
	p.asWalk.notePlan(plan)
	for _, m := range p.all[:p.sc.Members] {
		if !slices.Contains(plan.NodeNames(), m.name) {
			p.missed[m] = true
			p.ha.noteLeftOut(m, plan)
		}
	}
	p.mu.Unlock()
	if main && p.before != "" && !p.sc.Stops {
		var steps []string
		for _, b := range plan.Blobs {
			if f, err := corosyncconf.Parse("", b); err == nil && len(f.Config().Nodes) > 0 { // not a key, /etc/hosts or a CIB
				steps = append(steps, string(b))
			}
		}
		p.Guard(p.before, cmp.Or(string(finalConf(plan)), p.before), steps...)
	}
}

// shortenDeadlines shortens the generous deadlines of a plan, because nothing here takes
// long.
func shortenDeadlines(p *node.Plan) {
	for _, s := range p.Steps {
		for _, act := range append([]node.Act{s.Do}, s.Undo...) {
			if act.Postcondition != nil {
				act.Postcondition.Deadline = 8 * time.Second
			}
		}
	}
}

// leftOutBy has the defects that take all Ops of a kind out of a plan.
var leftOutBy = map[op.Kind]Defect{
	op.KindSetNoout: NoNoout, op.KindHoldOSDs: NoNoout, op.KindClearNoout: NoNooutEnd, op.KindAwaitTasks: NoTaskWait,
	op.KindStopAllGuests: NoGuestStop, op.KindStopFrozenGuests: NoHAGuestStop,
}

// spoilPlan leaves out of a plan what a defective clusterctl would leave out.
func (p *player) spoilPlan(plan *node.Plan) {
	if p.Broken[NoLook] {
		plan.Seen = nil
	}
	if p.Broken[NoCompare] {
		for name, was := range plan.Seen {
			b := was.Baseline
			was.Baseline = &node.Baseline{Content: b.Content, IsLoaded: true, Enabled: b.Enabled, Running: b.Running}
			plan.Seen[name] = was
		}
	}
	for i := range plan.Steps {
		s := &plan.Steps[i]
		if p.Broken[NoUndo] {
			s.Undo = nil
		}
		for _, act := range append([]*node.Act{&s.Do}, actPointers(s.Undo)...) {
			p.spoilForPacemaker(act)
			act.Ops = lists.Filter(act.Ops, func(o op.Op) bool { return !p.Broken[leftOutBy[o.Kind]] })
			if p.Broken[NoVerify] {
				act.Postcondition = nil
			}
			if p.Broken[NoGuard] {
				act.Conf = ""
			}
			if p.Broken[NoRevive] && act != &s.Do {
				act.Ops = slices.DeleteFunc(act.Ops, func(o op.Op) bool { return o.Kind == op.KindStartUnitIfItRan || o.Kind == op.KindStartUnit })
			}
		}
	}
}

func actPointers(list []node.Act) []*node.Act {
	all := make([]*node.Act, len(list))
	for i := range list {
		all[i] = &list[i]
	}
	return all
}

// endOperations makes another admin end the open operations that are seen from a machine.
// It reports whether there were none.
func (p *player) endOperations(ctx context.Context, round int) bool {
	a := p.Admin(20 + round)
	began := p.Now()
	ctx, a.cancel = context.WithCancelCause(ctx)
	defer a.cancel(nil)
	conn := &connect.Connector{Connect: a.Connect}
	if p.sc.cephKeys != "" { // a resumed run asks Ceph again
		allowScripts(conn)
	}
	seeds := slices.DeleteFunc(nodeNames(p.sc.Machines), func(n string) bool { return slices.Contains(p.sc.Dead, n) })
	from := seeds[p.rng.IntN(len(seeds))]
	if round%2 == 0 {
		from = "n1" // one that has left may know of none
	}
	found, err := conn.FindOperations(ctx, nodeTargets(from))
	ops, nodes := found.Operations, found.Nodes
	if err != nil {
		p.logEvent("op list from %s: %v", from, err)
		return false
	}
	defer connect.CloseAll(nodes)
	if len(ops) == 0 {
		p.logEvent("op list from %s: none", from)
		return p.openOperations() == ""
	}
	o := ops[0]
	verb := p.s.Verb
	switch {
	case o.State == operation.StateDone:
		verb = "resume"
	case o.State == operation.StateUndoing || o.State == operation.StateBegun || round >= 4:
		verb = "undo"
	}
	p.transcript.addOperation(o)
	a.report = &p.transcript
	x := a.newExecutor(conn)
	x.Accept = harmsOfARun()
	x.Overwrite = p.wasShownConflict("", "op "+verb+" --force")
	_, planner, _ := o.By()
	if verb == "undo" {
		err = x.Undo(ctx, o, nodes)
	} else {
		err = p.resume(a, o, began, func() error { return x.Resume(ctx, o, nodes) })
	}
	if verb == "undo" && err == nil || isError[*operation.UndoneError](err) {
		p.judgeUndone(a, planner, cmp.Or(operation.CommitPointOf(err), o.CommitPoint()))
	}
	p.judgeSuccessIsFinal(planner, o.ID)
	p.noteReported(err)
	p.judgeServiceBack(err)
	p.logEvent("op %s of what is %s at %s, from %s: %v", verb, o.State, o.Step, from, err)
	return false
}

// risksQuorumByRemoval reports whether nodes leave without quorum, or at its cost. The admin of a schedule does not accept that.
func risksQuorumByRemoval(plan *node.Plan) bool {
	return len(plan.Stops) == 1 && plan.Stops[0].GivesUpVotes() && slices.ContainsFunc(plan.Harms(), func(harm problem.Problem) bool {
		return harm.Code == problem.CodeQuorum || harm.Code == problem.CodeNotQuorate
	})
}

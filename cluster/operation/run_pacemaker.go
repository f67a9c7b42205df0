package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/ssh"
)

const (
	pacemakerPoll = 250 * time.Millisecond
	joinLimit     = 3 * time.Minute  // the first election takes dc-deadtime, 20 s by default
	fenceLimit    = 30 * time.Second // for the other nodes to report the fencing of a node that is lost
)

// awaitIdle waits until nodes have joined and pacemaker is idle. It asks the DC only after it has
// seen them join, because before that the DC is idle too.
func (r *run) awaitIdle(ctx context.Context, name string, reader node.PacemakerReader, w crm.Wait, limit time.Duration) error {
	began, joinedAt, busyAt, dc := time.Now(), time.Now(), time.Now(), ""
	explain := r.explainChanges()
	for {
		snap, err := reader.LookAtPacemaker(ctx, dc)
		switch {
		case err != nil:
			return err
		case snap.Unit.Active == "", w.IfRunning && !snap.Unit.Running():
			return nil
		case !snap.Unit.Running():
			return pacemakerError(name, problem.ToolCommand("start", name), "pacemaker is %s; its log ends:\n%s", snap.Unit.Active, snap.Log)
		}
		awaited, askedDC := "pacemaker on "+name+" to answer", dc
		dc = ""
		if s := snap.State; s != nil {
			down := r.services.noteResources(s)
			if err := r.checkIncidents(name, w, s, down); err != nil {
				return err
			}
			if w.IfMaintenance && !s.Maintenance {
				return nil
			}
			if awaited = w.Missing(s); awaited == "" {
				if !snap.IsIdle || s.DC != askedDC {
					busyAt = time.Now()
				} else if err := r.checkOutages(name, w, s); err != nil || len(down) == 0 || !r.services.isAwaitingMove {
					return err
				} else if time.Since(busyAt) > r.services.patience() {
					return strandedError(name, down)
				}
				dc, joinedAt, awaited = s.DC, time.Now(), s.Activity()
			}
		}
		if awaited == "" {
			awaited = "pacemaker to become idle"
		}
		if time.Since(joinedAt) > joinLimit+r.moreTime() || time.Since(began) > limit {
			return pacemakerError(name, waitRemedy(w), "timed out after %s, waiting for %s", time.Since(began).Round(time.Second), awaited)
		}
		if askedDC == "" && dc != "" { // there is nothing to wait for yet: the DC has not been asked
			continue
		}
		explain("for " + awaited)
		if !pauseFor(ctx, pacemakerPoll+min(time.Since(began)/40, time.Second)) {
			return ctx.Err()
		}
	}
}

// checkIncidents returns what ends a wait at once. down has the services that are down in the state.
func (r *run) checkIncidents(name string, w crm.Wait, s *crm.State, down []string) error {
	incidents := w.NewIncidents(s)
	isFencing := slices.ContainsFunc(incidents, func(i crm.Incident) bool { return i.Fenced != "" })
	if isGoingForward := r.recovery == nil; isGoingForward && !isFencing {
		if err := r.services.checkArrival(s, down); err != nil {
			return err
		}
	}
	if len(incidents) > 0 {
		return r.incidentError(name, incidents)
	}
	return nil
}

// checkOutages refuses an idle state in which a resource is down that ran before. A wait accepts
// an action that had failed before and fails again, but only if the resource recovers.
func (r *run) checkOutages(name string, w crm.Wait, s *crm.State) error {
	before := r.entry.Plan.Pacemaker
	if before == nil || w.IgnoresIncidents {
		return nil
	}
	var incidents []crm.Incident
	for _, o := range before.DamageIn(s).Outages {
		if len(o.RunsOn) == 0 { // a clone lacks the instance of a node that is stopped now
			incidents = append(incidents, crm.Incident{Text: describeOutage(o)})
		}
	}
	if len(incidents) == 0 {
		return nil
	}
	return r.incidentError(name, incidents)
}

func strandedError(name string, down []string) error {
	return &problem.NodeError{Node: name, Code: problem.CodeResource, Remedy: "crm_simulate --live-check --show-scores shows where they may run",
		Err: fmt.Errorf("pacemaker starts %s on no other node, which the plan did not foresee", problem.AndList(down))}
}

func waitRemedy(w crm.Wait) string {
	if w.IfMaintenance {
		return "bring all nodes back into the cluster; for a node that is switched off for good, end maintenance mode by hand " +
			"(crm_attribute -n maintenance-mode -D); then undo again"
	}
	return problem.ToolCommand("status") + " shows the state of pacemaker"
}

func pacemakerError(name, remedy, format string, args ...any) error {
	return (&problem.NodeError{Node: name, Code: problem.CodePacemaker, Err: fmt.Errorf(format, args...)}).Advise(remedy)
}

// explainChanges returns a function that reports what is waited for, whenever that changes in a long wait.
// Its text follows the word "waiting".
func (r *run) explainChanges() func(awaited string) {
	began := time.Now()
	r.awaited.Store("")
	return func(awaited string) {
		if report, ok := r.Report.(WaitReporter); ok && time.Since(began) > longWait && r.awaited.Swap(awaited) != awaited {
			report.Wait("waiting " + awaited)
		}
	}
}

// incidentError describes new incidents that a node has reported, and remembers the nodes that were fenced.
func (r *run) incidentError(name string, incidents []crm.Incident) error {
	var texts []string
	code, remedy := problem.CodeResource, "fix the cause, then run on a node: crm_resource --cleanup"
	for at, i := range incidents {
		isLaterStage := func(later crm.Incident) bool { return later.Fenced != "" && later.Fenced == i.Fenced }
		if !slices.Contains(texts, i.Text) && !slices.ContainsFunc(incidents[at+1:], isLaterStage) {
			texts = append(texts, i.Text)
		}
		if i.Fenced != "" {
			r.fenced.Store(i.Fenced, true)
			code, remedy = problem.CodeFenced, r.fencingRemedy(i.Fenced)
		}
	}
	return (&problem.NodeError{Node: name, Code: code, Err: errors.New(strings.Join(texts, "; "))}).Advise(remedy)
}

func (r *run) fencingRemedy(name string) string {
	remedy := "usually a resource has failed to stop there: see journalctl -u pacemaker on the DC; " +
		"when the node is back and repaired: " + problem.ToolCommand("start", name)

	// The waits of the plan stop at every fencing that is newer than the plan.
	if mayBeResumed := r.entry.Plan.Pauses || r.op != nil; mayBeResumed {
		remedy += "; before you resume, clear the fencing history on a member: " + ssh.Quote("stonith_admin", "--cleanup", "--history", name)
	}
	return remedy
}

// isFenced reports whether pacemaker has fenced the node during this run. A rollback starts nothing there.
func (r *run) isFenced(name string) bool {
	_, isFenced := r.fenced.Load(name)
	return isFenced
}

// watchStop looks at pacemaker from another node while a step stops it. It says which resource the
// stop waits for. The function that it returns gets the step's error, and returns it with its cause.
func (r *run) watchStop(ctx context.Context, step node.Step) (end func(error) error) {
	if !actHas(step.Do, op.StopsPacemaker) {
		return func(err error) error { return err }
	}
	witness, wait := r.findWitness(ctx, step)
	if witness == nil {
		return suspectFencing
	}
	var incidents []crm.Incident // a failed stop is forgotten when its node has been fenced, so they are collected
	explain := r.explainChanges()
	snap := func() {
		seen, err := witness.LookAtPacemaker(ctx, "")
		if err != nil || seen.State == nil {
			return
		}
		r.services.noteResources(seen.State)
		if activity := seen.State.Activity(); activity != "" {
			explain("for " + activity)
		}
		for _, i := range wait.NewIncidents(seen.State) {
			if !slices.Contains(incidents, i) {
				incidents = append(incidents, i)
				r.warn("warning: " + i.Text)
			}
		}
	}
	stepCtx, stepEnded := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		for pauseFor(stepCtx, time.Second) {
			snap()
		}
	}()
	hasFenced := func() bool {
		return slices.ContainsFunc(incidents, func(i crm.Incident) bool { return i.Fenced != "" })
	}
	return func(err error) error {
		stepEnded()
		<-watched
		for began := time.Now(); len(node.LostNodes(err)) > 0 && !hasFenced() && time.Since(began) < fenceLimit; snap() {
			if !pauseFor(ctx, time.Second) {
				break
			}
		}
		if hasFenced() {
			return r.incidentError(step.Do.Nodes[0], incidents)
		}
		return err
	}
}

// findWitness returns a node on which pacemaker keeps running during a step, and the wait that
// follows the step there. The node is nil if the plan has no such wait.
func (r *run) findWitness(ctx context.Context, step node.Step) (node.PacemakerReader, crm.Wait) {
	steps := r.entry.Plan.Steps
	next := slices.IndexFunc(steps, func(s node.Step) bool { return s.ID == step.ID }) + 1
	if next == len(steps) || !actHas(steps[next].Do, op.WaitsForPacemaker) {
		return nil, crm.Wait{}
	}
	wait, _ := op.WaitOf(steps[next].Do.Ops[0]) // the next step reports an error
	for _, name := range lists.Without(steps[next].Do.Nodes, step.Do.Nodes) {
		if n, err := r.node(ctx, name); err == nil {
			reader, _ := n.(node.PacemakerReader)
			return reader, wait
		}
	}
	return nil, wait
}

// suspectFencing adds the likely cause to the error of nodes that were lost while pacemaker stopped there.
func suspectFencing(err error) error {
	errs := []error{err}
	for _, name := range node.LostNodes(err) {
		errs = append(errs, pacemakerError(name, "the log of the DC tells: journalctl -u pacemaker",
			"it may have been fenced: with fencing enabled, pacemaker fences a node on which a resource does not stop"))
	}
	if len(errs) == 1 {
		return err
	}
	return node.JoinErrors(errs...)
}

package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/assess/whatif"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/poll"
)

// Diagnosis is what is wrong with a cluster now, and what may go wrong again.
type Diagnosis struct {
	Impact []status.Impact // what is down for a client
	Repair howto.Remedy    // one sequence of steps for the causes that are errors

	Checks    []finding.Result  // from the bottom of the ladder
	Causes    []doctor.Cause    // the most likely first
	Incidents []events.Incident // of the last 24 hours, if they are still going on, or are over and can come back

	// Notes are the failures that the cluster does not survive, for a reason that may be on purpose or is not known.
	// Those that need checking come first.
	Notes problem.Problems
	// Limits are those of the Notes that follow from the cluster's design, such as a single link. A healthy cluster can have them.
	Limits problem.Problems
	// Basis says what the forecast of the other failures rests on, and what was not tested.
	Basis string
}

// logTimeout is how long Diagnose waits for the logs.
const logTimeout = 2 * time.Second

// Diagnose examines the cluster, and reads the logs of the last day. If they take more than two seconds to read,
// or cannot be read, there are no incidents.
func (c *Client) Diagnose(ctx context.Context, seeds []node.PlanNode) (*Diagnosis, error) {
	e, err := c.examine(ctx, seeds)
	if err != nil {
		return nil, err
	}
	defer connect.CloseAll(e.nodes)

	d := e.conclude(ctx)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}

	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	if h, err := events.Read(ctx, e.view, e.nodes, events.Spec{}); err == nil {
		h.CompleteCommands(c.Complete)
		d.Incidents = lists.Filter(h.Incidents, func(i events.Incident) bool { return i.CanRecur() || events.IsLastingFault(i) })
		addIncidents(d.Causes, h.Incidents)
	}
	return d, nil
}

// addIncidents begins the evidence for a service that is down with the last incident of its node, if that has not ended.
func addIncidents(causes []doctor.Cause, incidents []events.Incident) {
	for i := range causes {
		c := &causes[i]
		ofNode := lists.Filter(incidents, func(in events.Incident) bool { return in.Ongoing && slices.Contains(in.Nodes, c.Node) })
		if len(ofNode) > 0 && c.IsAboutService() {
			last := slices.MaxFunc(ofNode, func(a, b events.Incident) int { return a.Start.Compare(b.Start) })
			c.Evidence = slices.Insert(c.Evidence, 0, node.LogLine{At: last.Start, Text: "events: " + last.Message}.String())
		}
	}
}

// FixHooks notify the caller of Fix of its progress. Each may be nil.
type FixHooks struct {
	Begin  func(doctor.Cause)     // Fix turns to this cause
	Failed func(problem.Problems) // the warnings say why that cause stays; Fix continues with the next one
	End    func(*Diagnosis)       // the last diagnosis, without incidents
}

// maxExaminations limits how often Fix plans again because the cluster has changed since it was examined.
const maxExaminations = 5

// Fix fixes one cause after the other, and passes each plan to Approve. After each it examines the
// nodes again, since one fix often removes other causes. It skips a cause whose plan is refused, has a
// harm that was not accepted, or is not approved. It returns the causes that are left. After an error, what was
// fixed stays fixed.
func (c *Client) Fix(ctx context.Context, seeds []node.PlanNode, hooks FixHooks) ([]doctor.Cause, error) {
	q := queueSpec{seeds: seeds, place: c.newPlace(c.Connector.ReadCluster), mode: waitOnly}
	tried := map[string]bool{}
	var accepted []string
	examinations := 1
	for {
		var round fixRound
		_, err := c.queued(ctx, q, func(t *Task, _ map[string]node.Node) (err error) {
			round, err = c.fixNext(ctx, t, seeds, hooks, tried, accepted)
			if t.Plan != nil {
				accepted = append(accepted, t.Plan.Accepted...)
			}
			return err
		})

		if round.final != nil {
			if hooks.End != nil {
				hooks.End(round.final)
			}
			return round.final.Causes, context.Cause(ctx)
		}
		if round.cause == nil {
			return nil, err
		}

		// The membership can still change soon after a failure.
		if hasCode(err, problem.CodeChanged) && examinations < maxExaminations {
			examinations++
			continue
		}

		tried[doctor.FixKey(*round.cause)] = true
		if err == nil {
			continue
		}
		if !round.canContinue || ctx.Err() != nil {
			return nil, err
		}
		if hooks.Failed != nil {
			hooks.Failed(lists.Map(problem.ProblemsOf(err), problem.Problem.AsUndone))
		}
	}
}

// fixRound is the outcome of fixNext. It is empty if the cluster could not be examined.
type fixRound struct {
	cause       *doctor.Cause // the cause that was tried
	canContinue bool          // after an error: other causes may still be fixed
	final       *Diagnosis    // set if no cause is left to try
}

// fixNext examines the cluster, and fixes the first cause that was not tried yet. accepted has the harms of earlier fixes.
func (c *Client) fixNext(
	ctx context.Context, t *Task, seeds []node.PlanNode, hooks FixHooks, tried map[string]bool, accepted []string,
) (fixRound, error) {
	e, err := c.examine(ctx, seeds)
	if err != nil {
		return fixRound{}, err
	}
	defer connect.CloseAll(e.nodes)

	fixes := doctor.ForOutput(e.repair.Fixes(e.view, e.causes), nil)
	i := slices.IndexFunc(fixes, func(cause doctor.Cause) bool { return cause.Fixable() && !tried[doctor.FixKey(cause)] })
	if i < 0 {
		e.accepted = accepted
		return fixRound{final: e.conclude(ctx)}, nil
	}

	cause := &fixes[i]
	if hooks.Begin != nil {
		hooks.Begin(*cause)
	}
	if i == 0 { // the repair comes first
		t.Later = e.repair.LaterPlans(ctx, e.nodes)
	}
	canContinue, err := e.fix(ctx, t, cause)
	return fixRound{cause: cause, canContinue: canContinue}, err
}

// examination is the result of reading a cluster in full detail.
type examination struct {
	client Client // with the Connector that has read the cluster
	view   *view.View
	nodes  map[string]node.Node
	causes []doctor.RootCause
	repair doctor.Repair

	accepted []string // the words of --accept that fixes have needed
}

// idleTimeout is how long examine waits for moves and actions, such as a monitor or the starts on a new node.
const idleTimeout = 15 * time.Second

// examine reads the cluster in full detail, and finds the causes of its problems. The caller closes the nodes.
func (c *Client) examine(ctx context.Context, seeds []node.PlanNode) (*examination, error) {
	e, err := c.examineOnce(ctx, seeds)
	if err != nil || !e.isOnlyBusy() {
		return e, err
	}

	for range poll.Retries(ctx, idleTimeout, poll.Every(time.Second)) {
		connect.CloseAll(e.nodes)
		if e, err = c.examineOnce(ctx, seeds); err != nil || !e.isOnlyBusy() {
			break
		}
	}
	return e, err
}

// isOnlyBusy reports whether no error was found, but failures cannot be forecast until Pacemaker or HA is idle.
func (e *examination) isOnlyBusy() bool {
	isError := func(c doctor.RootCause) bool { return c.Severity == problem.Error }
	return !slices.ContainsFunc(e.causes, isError) && len(verdict.Moves(e.view)) > 0
}

func (c *Client) examineOnce(ctx context.Context, seeds []node.PlanNode) (_ *examination, err error) {
	conn := c.Connector.Fresh()
	conn.Examine = true
	e := &examination{client: *c}
	e.client.Connector = conn

	end := c.reporter().Reading("examine the nodes")
	e.view, e.nodes, err = conn.ReadCluster(ctx, seeds)
	end(err)
	if err != nil {
		return nil, err
	}

	e.view.EachReached(c.noteReached)
	e.causes = doctor.Investigate(ctx, e.view, e.nodes, conn.ReadArbiter)
	e.repair = doctor.PlanRepair(ctx, e.view, e.nodes, e.causes)
	return e, nil
}

// forecastFailures adds the faults that only a failure would show. A task calls it once, because the fence devices log in.
func (e *examination) forecastFailures(ctx context.Context) doctor.Outlook {
	options := e.client.forecastOptions()
	e.causes = doctor.WithoutAccepted(e.causes, options.Accepted)

	end := e.client.reporter().Reading("forecast failures")
	outlook := doctor.ForecastFailures(ctx, e.view, e.nodes, e.causes, options)
	end(context.Cause(ctx))

	if outlook.Outcomes != nil {
		for _, word := range e.accepted {
			options.Accepted.CoversHarm(problem.Harm(word)) // notes that the word is in use
		}
		e.client.warnOfUnused(options.Accepted)
	}
	e.causes = outlook.WithFaults(e.causes)
	return outlook
}

// conclude calls forecastFailures, and returns all that was found.
func (e *examination) conclude(ctx context.Context) *Diagnosis {
	outlook := e.forecastFailures(ctx)
	uncertain := outlook.Uncertainties.WithCommands(e.client.Complete)
	limits := outlook.Limits.WithCommands(e.client.Complete)
	repair := e.repair.Steps()
	if i := slices.IndexFunc(e.causes, func(c doctor.RootCause) bool { return c.Severity == problem.Error }); i >= 0 && repair == howto.None {
		repair = e.causes[i].Steps() // the forecast has found it
	}
	return &Diagnosis{
		Impact: doctor.FindImpact(e.view, e.causes),
		Repair: repair.Completed(e.client.Complete),
		Checks: doctor.Answers(e.view, e.causes),
		Causes: doctor.ForOutput(e.causes, e.client.Complete),
		Notes:  slices.Concat(uncertain, limits),
		Limits: limits,
		Basis:  whatif.Basis(outlook.Outcomes),
	}
}

// fix fixes one cause if that is approved. After an error, canContinue says whether other causes
// may still be fixed.
func (e *examination) fix(ctx context.Context, t *Task, cause *doctor.Cause) (canContinue bool, err error) {
	t.View = e.view
	t.Operation, t.Undoes = cause.Operation()
	if t.Operation != nil {
		err = e.client.endOperation(ctx, t, e.view, e.nodes)
		left, isUnfinished := errors.AsType[*operation.UnfinishedOpError](err)
		isPartlyRestored := isUnfinished && t.Undoes && left.NotRestored
		if isPartlyRestored {
			return true, left.Undo // the next examination finds what can still be fixed
		}
		return hasCode(err, problem.CodeNeedsAccept), err
	}

	t.Plan, err = doctor.PlanFix(ctx, cause, e.view, e.nodes)
	if err == nil {
		err = e.client.checkPlan(ctx, t, e.nodes)
	}
	if err != nil {
		return true, err
	}

	isApproved, err := e.client.approve(ctx, t)
	if err != nil || !isApproved {
		return hasCode(err, problem.CodeNeedsAccept), err
	}
	err = e.client.executeTask(ctx, t, e.nodes)
	_, isUnfinished := errors.AsType[*operation.UnfinishedOpError](err)
	return cause.Check == finding.Services.String() && !isUnfinished, err // no other fix needs a service that does not start
}

package cluster

import (
	"cmp"
	"context"
	"errors"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/queue"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/change/rehearsal"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// attempt plans a change and carries it out. With waitAndConnect, it gets the cluster in t.View and the connected
// nodes, which its caller closes. Otherwise nodes is nil.
type attempt func(t *Task, nodes map[string]node.Node) error

// waitMode says what happens before each attempt.
type waitMode int

const (
	waitAndConnect waitMode = iota // wait for other runs, then read the cluster for the attempt
	waitOnly                       // wait for other runs; the attempt connects, and reports unreachable nodes
	waitInAttempt                  // nothing: the attempt waits through Task.place
)

// queueSpec says where and how a task waits for other runs of clusterctl.
type queueSpec struct {
	seeds []node.PlanNode
	mode  waitMode
	place *queue.Place // nil: a new place in the queue of the seeds' cluster

	// With waitAndConnect, a split brain refuses the task unless this is set. It is for what stops nodes or repairs their way
	// to each other.
	worksInSplitBrain bool
}

// queued runs try when no other change is running. If another run gets in its way, it tries again with a new task,
// until Client.LockTimeout has passed. It also tries again if it has given up on a node too early.
func (c *Client) queued(ctx context.Context, q queueSpec, try attempt) (*Task, error) {
	if q.place == nil {
		q.place = c.newPlace(c.Connector.ReadCluster)
	}

	committed := "" // what earlier attempts have changed for good
	for {
		t := &Task{place: q.place}
		err := c.waitAndTry(ctx, q, t, try)

		if errors.Is(err, errOnlySlow) && !c.Connector.IsPatient {
			c.Connector.IsPatient = true
			continue
		}
		if isRepeatable(t, err) {
			mayRetry := q.place.PrepareRetry(ctx, t.attempt, err)
			if mayRetry {
				committed = cmp.Or(operation.CommitPointOf(err), committed)
				continue
			}
		}

		q.place.Leave()
		err = t.withDeadline(ctx, t.rootCauses(err))
		if err != nil && committed != "" {
			err = withCommitted(err, cmp.Or(operation.CommitPointOf(err), committed))
		}
		if err == nil && t.Plan != nil && (t.Done || len(t.Plan.Steps) == 0) {
			c.reportUndone(t.Plan.Notes)
		}
		return t, err
	}
}

// waitAndTry makes one attempt.
func (c *Client) waitAndTry(ctx context.Context, q queueSpec, t *Task, try attempt) error {
	switch q.mode {
	case waitInAttempt:
		return try(t, nil)

	case waitOnly:
		if err := q.place.AwaitOthers(ctx, q.seeds); err != nil {
			return err
		}
		return try(t, nil)

	default:
		nodes, err := c.readInto(t, func() (*view.View, map[string]node.Node, error) {
			return q.place.AwaitTurn(ctx, q.seeds)
		})
		defer connect.CloseAll(nodes)
		if err != nil {
			return err
		}

		if q.worksInSplitBrain {
			c.warnOfSplitBrain(t.View)
		} else if err := splitbrain.Find(t.View).Err(); err != nil {
			return err
		}

		err = try(t, nodes)
		if err == nil || t.attempt.IsPlanned {
			return err
		}
		return rehearsal.NewChecker(t.View, nodes).WithUsableAdvice(ctx, err)
	}
}

// isRepeatable reports whether an attempt has failed without reaching its goal or leaving an operation open.
func isRepeatable(t *Task, err error) bool {
	if err == nil || t.Done || t.Committed {
		return false
	}
	_, isOpen := errors.AsType[*operation.UnfinishedOpError](err)
	return !isOpen
}

// withCommitted returns err with another description of the changes that remain in effect.
func withCommitted(err error, committed string) error {
	if open, ok := errors.AsType[*operation.UnfinishedOpError](err); ok {
		open.CommitPoint = committed
		return err
	}
	if undone, ok := errors.AsType[*operation.UndoneError](err); ok {
		err = undone.Cause
	}
	return &operation.UndoneError{Cause: err, CommitPoint: committed}
}

// newPlace returns a place in the queue of the nodes that read finds. LockTimeout counts from now.
func (c *Client) newPlace(read queue.Reader) *queue.Place {
	return &queue.Place{
		Deadline: time.Now().Add(c.LockTimeout),
		Read:     read,
		Notify:   c.warnText,
	}
}

// newLeadingPlace returns a place that makes other runs wait while this one plans: see queue.Place.Leads.
func (c *Client) newLeadingPlace(command howto.CommandLine) *queue.Place {
	place := c.newPlace(c.Connector.ReadCluster)
	self := c.executor()
	place.Leads = true
	place.Who = node.Holder{Command: command.String(), User: self.User, Host: self.Host}
	return place
}

// readEachMachine is the queue.Reader for machines that need not be in a cluster. The view has only their facts.
func (c *Client) readEachMachine(ctx context.Context, targets []node.PlanNode) (*view.View, map[string]node.Node, error) {
	m, err := c.Connector.ReadMachines(ctx, targets, nil, func(string, string) {})
	if err != nil {
		return nil, m.Nodes, err
	}

	v := &view.View{}
	for i, target := range targets {
		v.Nodes = append(v.Nodes, view.Node{Name: target.Name, Reach: target, Facts: m.Facts[i]})
	}
	return v, m.Nodes, nil
}

// withDeadline makes a refusal match context.DeadlineExceeded if the deadline of ctx passed during planning. Nodes that
// had not answered by then look offline to the planners, so in that case the refusal is replaced by a list of them.
func (t *Task) withDeadline(ctx context.Context, err error) error {
	isRefusal := isRepeatable(t, err) && !t.attempt.IsPlanned && operation.CommitPointOf(err) == ""
	isUsage := problem.ProblemsOf(err).Has(problem.Usage)
	isLatePlan := errors.Is(err, errLatePlan) // it matches the default cause, but names no nodes
	isExplained := errors.Is(err, context.Cause(ctx)) && !isLatePlan
	if !isRefusal || isUsage || !isPastDeadline(ctx) || isExplained {
		return err
	}

	var late problem.Problems
	if t.View != nil {
		for _, n := range t.View.Nodes {
			if errors.Is(n.Err, context.DeadlineExceeded) || errors.Is(n.Err, context.Cause(ctx)) {
				late.Add(problem.OfNode(n.Name, n.Err).Code, n.Name, howto.None, "the node did not respond in time")
			}
		}
	}
	if len(late) > 0 {
		err = late
	}
	return deadlineError{err}
}

// deadlineError makes an error match context.DeadlineExceeded.
type deadlineError struct{ error }

func (e deadlineError) Unwrap() []error { return []error{e.error, context.DeadlineExceeded} }

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

// taskRunner calls the Client within the time limits. It has each plan approved, and reports how a failed one has ended.
type taskRunner struct {
	env    *Env
	inv    *invocation
	target *clusterTarget
	ui     *console
	prompt *prompter
	conns  *connections

	dryRun               bool
	timeout, lockTimeout time.Duration
	accept               []string // the words of --accept

	// These are set by flags that only some commands have.
	skipsFenceTest, skipsReachTest bool
	prepares, overwrites           bool

	conn     *connect.Connector // that of the last call, for the address book
	deadline time.Time          // when --timeout expires; zero until it starts to count
	hooks    hookFlags          // what op resume must be given again if the run pauses
	undone   problem.Problems   // the parts of the job that the command has left undone
}

// clientCall is a call of a Client for the cluster of the seeds. Its form is that of a method
// expression, such as (*cluster.Client).Status.
type clientCall[R any] func(*cluster.Client, context.Context, []node.PlanNode) (R, error)

// requestCall is a clientCall with a request, such as (*cluster.Client).WhatIf.
type requestCall[S, R any] func(*cluster.Client, context.Context, []node.PlanNode, S) (R, error)

// changeCall is a requestCall that runs a plan, such as (*cluster.Client).Stop.
type changeCall[S any] = requestCall[S, *cluster.Task]

// withRequest returns a call with its request filled in.
func withRequest[S, R any](call requestCall[S, R], request S) clientCall[R] {
	return func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (R, error) {
		return call(c, ctx, seeds, request)
	}
}

// askFunc is called before a plan is carried out or printed. An error ends the task.
type askFunc func(context.Context, *cluster.Task) error

// callCluster makes one call for the cluster that the flags name, within --timeout, and shows its
// progress. ask may be nil.
func callCluster[R any](ctx context.Context, runner *taskRunner, call clientCall[R], ask askFunc) (result R, err error) {
	ctx, cancel := runner.commandContext(ctx)
	defer cancel()
	conn, seeds, err := runner.conns.seeds(ctx)
	if err != nil {
		return result, err
	}

	runner.conn = conn
	p := runner.ui.progress()
	defer p.Close()
	return call(runner.client(conn, p, ask), ctx, seeds)
}

// callMachines is callCluster for a request that names its machines itself, such as that of create.
func callMachines[S, R any](
	ctx context.Context, runner *taskRunner, call func(*cluster.Client, context.Context, S) (R, error), request S, ask askFunc,
) (result R, err error) {
	ctx, cancel := runner.commandContext(ctx)
	defer cancel()
	if runner.conn, err = runner.conns.connector(ctx); err != nil {
		return result, err
	}

	p := runner.ui.progress()
	defer p.Close()
	return call(runner.client(runner.conn, p, ask), ctx, request)
}

// briefly returns a call that closes each connection as soon as the node has been read.
func briefly[R any](call clientCall[R]) clientCall[R] {
	return func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (R, error) {
		c.Connector.Brief = true
		return call(c, ctx, seeds)
	}
}

// readCluster reads the cluster that the flags name.
func (runner *taskRunner) readCluster(ctx context.Context) (*view.View, error) {
	return callCluster(ctx, runner, briefly((*cluster.Client).Look), nil)
}

// hasChanged reports whether a task was carried out, or failed only after its commit point. t may be nil.
func hasChanged(t *cluster.Task) bool { return t != nil && (t.Done || t.Committed) }

// client returns a Client that follows the global flags. ask is called when a plan is finished and its
// warnings are printed. With --dry-run, the plan is printed instead of being carried out.
func (runner *taskRunner) client(conn *connect.Connector, p *cli.Progress, ask askFunc) *cluster.Client {
	return &cluster.Client{
		Accept:        runner.accept,
		SkipFenceTest: runner.skipsFenceTest,
		SkipReachTest: runner.skipsReachTest,
		PrepareFirst:  runner.prepares,
		Overwrite:     runner.overwrites,
		LockTimeout:   runner.lockTimeout,
		Complete:      runner.ui.complete,
		Connector:     conn,
		Report:        &reporter{p: p, showsSteps: runner.ui.verbose},
		Reached:       runner.target.noteAddress,
		LeftUndone:    runner.noteUndone,
		Changing:      runner.runChange,
		Approve: func(ctx context.Context, t *cluster.Task) (bool, error) {
			return runner.approvePlan(ctx, t, p, ask)
		},
	}
}

// approvePlan is the Client's Approve: it shows the warnings, asks, and ends a dry run. ask may be nil.
func (runner *taskRunner) approvePlan(ctx context.Context, t *cluster.Task, p *cli.Progress, ask askFunc) (bool, error) {
	t.Plan.Command = runner.inv.commandLine()

	// The warnings come before the question, since the answer depends on them.
	notes := runner.prompt.notesToShow(t.Plan)
	isRefused := len(t.Plan.Harms()) > 0 && !runner.prompt.asksAboutHarms()
	if !runner.dryRun && !isRefused {
		runner.ui.printWarnings(p, notes.WithCommands(runner.ui.complete))
		for _, line := range workLines(t.Plan) {
			p.Warn(line)
		}
	}

	askOwnQuestion := func() error {
		if ask == nil {
			return nil
		}
		return ask(ctx, t)
	}
	if err := runner.prompt.confirm(ctx, askOwnQuestion, t.Plan); err != nil {
		return false, err
	}

	if runner.dryRun {
		p.Close()
		t.Plan.Notes = notes
		return false, runner.ui.printTask(t)
	}
	return true, nil
}

// runChange runs f, which changes nodes. If a second Ctrl-C ends clusterctl meanwhile, the
// change stays half done. SIGPIPE does not end f: it only means that nobody reads the output
// any more, as behind `| head`.
func (runner *taskRunner) runChange(f func() error) error {
	unread := make(chan os.Signal, 1)
	signal.Notify(unread, syscall.SIGPIPE)
	defer signal.Stop(unread)
	list := runner.ui.completed(howto.Tool("op", "list"))
	runner.env.Activity.changing.Store(&list)
	defer runner.env.Activity.changing.Store(nil)
	return f()
}

// timeoutError is the cause of a context that --timeout ended.
type timeoutError struct{ limit time.Duration }

func (e timeoutError) Error() string {
	return fmt.Sprintf("the command timed out after %s (--timeout)", e.limit)
}

// commandContext returns ctx with the time limit of --timeout.
func (runner *taskRunner) commandContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if runner.timeout <= 0 {
		return context.WithCancel(ctx)
	}
	if runner.deadline.IsZero() {
		runner.deadline = time.Now().Add(runner.timeout)
	}
	return context.WithTimeoutCause(ctx, runner.timeout, timeoutError{runner.timeout})
}

// isTimeout reports whether --timeout caused err. Steps have deadlines of their own, so the error alone cannot tell.
func (runner *taskRunner) isTimeout(err error) bool {
	hasExpired := !runner.deadline.IsZero() && !time.Now().Before(runner.deadline)
	return hasExpired && (errors.Is(err, timeoutError{runner.timeout}) || errors.Is(err, context.DeadlineExceeded))
}

// withTimeoutProblem returns the problems of err, one of which has the code "timeout". An error's own cause is its first
// problem. If that reports only the timeout, it gets the code, so that nothing is said twice.
func (runner *taskRunner) withTimeoutProblem(problems problem.Problems, err error) problem.Problems {
	expired := timeoutError{runner.timeout}
	timeout := &problems[0]
	isBare := isBareDeadline(err)
	if timeout.Node != "" || timeout.Code != problem.CodeFailed || !isBare && !errors.Is(err, expired) {
		problems = append(problems, problem.Problem{Message: expired.Error()})
		timeout = &problems[len(problems)-1]
	} else if isBare {
		timeout.Message = expired.Error()
	}
	timeout.Code = problem.CodeTimeout

	_, isUnfinished := errors.AsType[*operation.UnfinishedOpError](err)
	canBeRepeated := !isUnfinished && operation.CommitPointOf(err) == ""
	if canBeRepeated && timeout.Remedy.String() == "" {
		timeout.Remedy = howto.Step("Try again with a longer timeout")
	}
	return problems
}

// isBareDeadline reports whether the first cause of err is the deadline of a context, with nothing said about it.
//
//nolint:errorlint // any other wrapper adds words of its own
func isBareDeadline(err error) bool {
	switch e := err.(type) {
	case *operation.UndoneError:
		return isBareDeadline(e.Cause)
	case *operation.UnfinishedOpError:
		return isBareDeadline(e.Cause)
	case *multierror.Error:
		return isBareDeadline(e.Errors[0])
	case outcomeError:
		return isBareDeadline(e.error)
	}
	return err == context.DeadlineExceeded
}

// onboardingLockTimeout is the default of the commands that many scripts run at the same time.
const onboardingLockTimeout = 10 * time.Minute

// chooseLockTimeout sets lockTimeout from the flag, or the environment, or the command's default. A dry run never waits.
func (runner *taskRunner) chooseLockTimeout(c *cobra.Command) (err error) {
	const variable = "CLUSTERCTL_LOCK_TIMEOUT"
	text, _ := runner.env.LookupEnv(variable)
	ifMissing, _ := c.Flags().GetBool("if-missing") // false if the command has no such flag
	addsNodes := c.Parent() == c.Root() && (c.Name() == "add" || c.Name() == "join")

	switch {
	case runner.lockTimeout < 0:
		return usageText("invalid --lock-timeout %s: must not be negative", runner.lockTimeout)
	case c.Flags().Changed("lock-timeout"):
		// The flag has set it.
	case text != "":
		runner.lockTimeout, err = time.ParseDuration(text)
		if err != nil || runner.lockTimeout < 0 {
			return usageText("invalid value %q for %s: expected 0 or a duration such as 5m", text, variable)
		}
	case addsNodes && ifMissing, c.Name() == "answer":
		runner.lockTimeout = onboardingLockTimeout
	}

	if runner.dryRun {
		runner.lockTimeout = 0
	}
	return nil
}

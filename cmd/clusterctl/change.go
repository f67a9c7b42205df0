package main

import (
	"context"
	"slices"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
)

// clientCall is a call of a Client for the cluster of the seeds. Its form is that of a method
// expression, such as (*cluster.Client).Status.
type clientCall[R any] func(*cluster.Client, context.Context, []node.PlanNode) (R, error)

// changeCall is a clientCall with a request, such as (*cluster.Client).Stop.
type changeCall[S any] func(*cluster.Client, context.Context, []node.PlanNode, S) (*cluster.Task, error)

// withRequest returns a call with its request filled in.
func withRequest[S any](call changeCall[S], request S) clientCall[*cluster.Task] {
	return func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
		return call(c, ctx, seeds, request)
	}
}

// askFunc is called before a plan is carried out or printed. An error ends the task.
type askFunc func(context.Context, *cluster.Task) error

// callCluster makes one call for the cluster that the flags name, within --timeout, and shows its
// progress. ask may be nil.
func callCluster[R any](ctx context.Context, a *app, call clientCall[R], ask askFunc) (result R, err error) {
	ctx, cancel := a.commandContext(ctx)
	defer cancel()
	conn, seeds, err := a.seeds(ctx)
	if err != nil {
		return result, err
	}

	p := a.progress()
	defer p.Close()
	return call(a.client(conn, p, ask), ctx, seeds)
}

// briefly returns a call that closes each connection as soon as the node has been read.
func briefly[R any](call clientCall[R]) clientCall[R] {
	return func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (R, error) {
		c.Connector.Brief = true
		return call(c, ctx, seeds)
	}
}

// readCluster reads the cluster that the flags name.
func (a *app) readCluster(ctx context.Context) (*cluster.View, error) {
	return callCluster(ctx, a, briefly((*cluster.Client).Look), nil)
}

// asking returns an askFunc that has the admin confirm a plan, if question returns a text for it.
func (a *app) asking(question func(*cluster.Task) string) askFunc {
	return func(ctx context.Context, t *cluster.Task) error {
		q := question(t)
		if q != "" && len(t.Plan.Steps) > 0 {
			return a.askToContinue(ctx, q)
		}
		return a.askAboutStranded(ctx, t)
	}
}

// askAboutStranded asks on a terminal if a plan leaves resources without a node. Scripts are not asked.
func (a *app) askAboutStranded(ctx context.Context, t *cluster.Task) error {
	q := strandedQuestion(t.Plan)
	if q != "" && a.canAsk("") == nil {
		return a.askToContinue(ctx, q)
	}
	return nil
}

// strandedQuestion returns what is asked if a plan leaves resources without a node, or "".
func strandedQuestion(p *node.Plan) string {
	var ids []string
	for _, m := range p.Resources {
		if m.Stranded && !slices.Contains(ids, m.Resource) {
			ids = append(ids, m.Resource)
		}
	}
	if len(ids) == 0 && p.Outages != nil {
		ids = lists.SortedSet(p.Outages.Failing)
	}

	if len(ids) == 0 {
		return ""
	}
	return "No other node can run " + cli.Clean(firstOf(ids, 4)) + ". Continue?"
}

// hasChanged reports whether a task was carried out, or failed only after its commit point. t may be nil.
func hasChanged(t *cluster.Task) bool { return t != nil && (t.Done || t.Committed) }

// client returns a Client that follows the global flags. ask is called when a plan is finished and its
// warnings are printed. With --dry-run, the plan is printed instead of being carried out.
func (a *app) client(conn *cluster.Connector, p *cli.Progress, ask askFunc) *cluster.Client {
	return &cluster.Client{
		Accept:        a.accept,
		SkipFenceTest: a.skipsFenceTest,
		LockTimeout:   a.lockTimeout,
		Complete:      a.complete,
		Connector:     conn,
		Report:        &reporter{p: p, showsSteps: a.verbose},
		Reached:       a.noteAddress,
		Changing:      a.runChange,
		Approve: func(ctx context.Context, t *cluster.Task) (bool, error) {
			return a.approvePlan(ctx, t, p, ask)
		},
	}
}

// approvePlan is the Client's Approve: it shows the warnings, asks, and ends a dry run. ask may be nil.
func (a *app) approvePlan(ctx context.Context, t *cluster.Task, p *cli.Progress, ask askFunc) (bool, error) {
	t.Plan.Command = a.commandLine()

	// The warnings come before the question, since the answer depends on them.
	if !a.dryRun {
		for _, w := range a.withoutRepeats(t.Plan.Notes.WithCommands(a.complete)) {
			p.WarnWithRemedy("warning: "+withNode(w.Node, w.Message), w.HowTo())
		}
		for _, line := range workLines(t.Plan) {
			p.Warn(line)
		}
	}

	if ask != nil {
		if err := ask(ctx, t); err != nil {
			return false, err
		}
	}

	if a.dryRun {
		p.Close()
		return false, a.printTask(t)
	}
	return true, nil
}

package main

import (
	"context"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

// changeResult is the result of a change.
type changeResult struct {
	plan  *cluster.Plan
	view  *cluster.View // the cluster before
	done  bool          // false with --dry-run, and when there was nothing to do
	stood bool          // it failed, but its purpose was achieved before that: see cluster.Step.Stands
}

// planMaker makes a plan for the cluster of v, whose nodes are connected.
type planMaker func(ctx context.Context, v *cluster.View, nodes map[string]cluster.Node) (*cluster.Plan, error)

// changeCluster is changeClusterWith for a plan that needs nothing more from the nodes.
func (a *app) changeCluster(
	ctx context.Context, makePlan func(*cluster.View) (*cluster.Plan, error), question func(changeResult) string, after func(*cluster.Connector, changeResult),
) (changeResult, error) {
	return a.changeClusterWith(ctx, func(_ context.Context, v *cluster.View, _ map[string]cluster.Node) (*cluster.Plan, error) {
		return makePlan(v)
	}, question, after)
}

// changeClusterWith changes the cluster that the flags name. If question returns a text, the
// admin is asked before anything is changed. after is called if the change was carried out, or
// failed only after its purpose was achieved.
func (a *app) changeClusterWith(
	ctx context.Context, makePlan planMaker, question func(changeResult) string, after func(*cluster.Connector, changeResult),
) (changeResult, error) {
	ctx, cancel := a.context(ctx)
	defer cancel()
	conn, seeds, err := a.seeds(ctx)
	if err != nil {
		return changeResult{}, err
	}
	p := a.progress()
	client := a.client(conn, p, func(ctx context.Context, t *cluster.Task) error {
		if q := question(changeResult{plan: t.Plan, view: t.View}); q != "" && len(t.Plan.Steps) > 0 {
			return a.askToContinue(ctx, q)
		}
		return nil
	})
	t, err := client.Change(ctx, seeds, makePlan)
	p.Close()
	c := changeResult{plan: t.Plan, view: t.View, done: t.Done, stood: cluster.Stood(err) != ""}
	if (c.done || c.stood) && after != nil {
		after(conn, c)
	}
	return c, err
}

// client returns what carries out whole tasks. ask is called when a plan is finished and its
// warnings are printed. With --dry-run, the plan is printed instead of being carried out.
func (a *app) client(conn *cluster.Connector, p *cli.Progress, ask func(context.Context, *cluster.Task) error) *cluster.Client {
	var view *cluster.View
	return &cluster.Client{
		Complete:  a.complete,
		Connector: conn,
		Report:    reporter{p},
		Reached:   a.noteAddress,
		Changing:  a.runChange,
		Approve: func(ctx context.Context, t *cluster.Task) (bool, error) {
			t.Plan.Command, view = a.commandLine(), t.View
			if !a.dryRun {
				// The warnings come before the question, since the answer depends on them.
				printWarnings(p, t.Plan.Notes.WithCommands(a.complete))
			}
			if ask != nil {
				if err := ask(ctx, t); err != nil {
					return false, err
				}
			}
			if a.dryRun {
				p.Close()
				return false, a.printPlan(t.Plan)
			}
			return true, nil
		},
		Execute: func(ctx context.Context, plan *cluster.Plan, nodes map[string]cluster.Node) error {
			view.Planned()
			return a.runChange(func() error { return a.newExecutor(conn, p).Run(ctx, plan, nodes) })
		},
	}
}

// runPlan runs a plan, or prints it for --dry-run.
func (a *app) runPlan(ctx context.Context, conn *cluster.Connector, p *cli.Progress, plan *cluster.Plan, nodes map[string]cluster.Node) error {
	client := a.client(conn, p, nil)
	isApproved, err := client.Approve(ctx, &cluster.Task{Plan: plan})
	if err != nil || !isApproved || len(plan.Steps) == 0 {
		return err
	}
	return client.Execute(ctx, plan, nodes)
}

func printWarnings(p *cli.Progress, notes cluster.Problems) {
	for _, w := range notes {
		p.Warn("warning: " + w.String())
	}
}

// theCluster names a cluster in a sentence; it may have no name.
func theCluster(name string) string {
	if name == "" {
		return "the cluster"
	}
	return "cluster " + name
}

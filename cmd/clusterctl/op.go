package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

func (a *app) opCmd() *cobra.Command {
	c := &cobra.Command{
		Use:   "op",
		Short: "Finish or undo interrupted operations",
		Long: `If clusterctl is killed or a node dies midway, the operation stays open. Finish
it with op resume or undo it with op undo, from any machine that reaches the
nodes. -H names any node that took part.`,
		Example: `  # see what is open, and what to do about it
  clusterctl op list
  # finish it
  clusterctl op resume`,
		SuggestFor: []string{"operation", "operations"},
		Args:       args(cobra.NoArgs),
		RunE:       func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(
		&cobra.Command{Use: "list", Short: "List the open operations", Args: args(cobra.NoArgs),
			Example: "  # which operations are open, and what to do\n  clusterctl op list",
			RunE:    func(c *cobra.Command, _ []string) error { return a.opList(c.Context()) }},
		&cobra.Command{Use: "show [ID]", Short: "Show the steps of an open operation, and how far each node is", Args: args(cobra.MaximumNArgs(1)),
			Example: "  # the only open operation\n  clusterctl op show",
			RunE:    func(c *cobra.Command, list []string) error { return a.opShow(c.Context(), list) }},
		&cobra.Command{Use: "resume [ID]", Short: "Finish an open operation", Args: args(cobra.MaximumNArgs(1)),
			Long: `Finish an open operation: the steps that are left are carried out. On a terminal
they are shown first, and you are asked. Without ID it is the only open
operation.`,
			Example: "  # see what is left to do\n  clusterctl op resume --dry-run\n  # do it\n  clusterctl op resume",
			RunE:    func(c *cobra.Command, list []string) error { return a.resumeOrUndo(c.Context(), list, "resume") }},
		&cobra.Command{Use: "undo [ID]", Short: "Undo an open operation", Args: args(cobra.MaximumNArgs(1)),
			Long: `Undo an open operation: its files and services become what they were before it.
It asks for confirmation, and needs --yes in a script. Without ID it is the only
open operation.`,
			Example: "  # see what would be undone\n  clusterctl op undo --dry-run\n  # undo it\n  clusterctl op undo",
			RunE:    func(c *cobra.Command, list []string) error { return a.resumeOrUndo(c.Context(), list, "undo") }},
	)
	return c
}

// openOps returns the open operations. It looks for them on the cluster's nodes, and on other
// nodes that the operations name. The caller closes the nodes.
func (a *app) openOps(ctx context.Context) (*cluster.Connector, []*cluster.Operation, map[string]cluster.Node, error) {
	c, seeds, err := a.seeds(ctx)
	if err != nil {
		return nil, nil, nil, err
	}
	p := a.progress()
	defer p.Close()
	t := p.Start("look for open operations")
	ops, nodes, warnings, err := c.FindOperations(ctx, seeds)
	if err != nil {
		t.Fail()
		return nil, nil, nil, err
	}
	t.Done()
	for _, o := range ops {
		o.CompleteCommands(a.complete)
	}
	printWarnings(p, warnings.WithCommands(a.complete))
	return c, ops, nodes, nil
}

func (a *app) opList(ctx context.Context) error {
	ctx, cancel := a.context(ctx)
	defer cancel()
	_, ops, nodes, err := a.openOps(ctx)
	if err != nil {
		return err
	}
	defer cluster.CloseAll(nodes)
	if a.json() {
		return cli.JSON(a.streams.Out, map[string]any{"schema": 1, "operations": append([]*cluster.Operation{}, ops...)})
	}
	if len(ops) == 0 {
		_, err := fmt.Fprintln(a.streams.Out, "no operation is open")
		return err
	}
	t := cli.NewTable("ID", "STATE", "STEP", "BY", "NODES")
	for _, o := range ops {
		user, host, _ := o.By()
		t.Row(cli.Text(o.ID), cli.Text(string(o.State)), cli.Text(o.Step), cli.Text(user+"@"+host), cli.Text(strings.Join(o.Nodes, " ")))
	}
	if err := t.Render(a.streams); err != nil {
		return err
	}
	for _, o := range ops {
		fmt.Fprintf(a.streams.Out, "\n%s: %s\n", o.ID, cli.Lines(o.Command))
		for _, name := range o.Nodes {
			if trial := o.Trials[name]; trial != "" {
				fmt.Fprintf(a.streams.Out, "  %s\n", cli.Lines(name+": "+trial))
			}
		}
		fmt.Fprintf(a.streams.Out, "  -> %s\n", cli.Lines(o.Remedy))
	}
	return nil
}

// pickOperation returns the operation that the arguments name. Without arguments it
// returns the only one, or nil if none is open.
func pickOperation(ops []*cluster.Operation, args []string) (*cluster.Operation, error) {
	if len(args) == 0 {
		switch len(ops) {
		case 0:
			return nil, nil
		case 1:
			return ops[0], nil
		}
		var ids []string
		for _, o := range ops {
			ids = append(ids, o.ID)
		}
		return nil, usageText("several operations are open: name one of %s", strings.Join(ids, ", "))
	}
	i := slices.IndexFunc(ops, func(o *cluster.Operation) bool { return o.ID == args[0] })
	if i < 0 {
		return nil, fmt.Errorf("operation %s is not open on the nodes that answer", args[0])
	}
	return ops[i], nil
}

// openOp returns the open operation that the arguments name. Without arguments it is the only
// open one, or nil if none is open. The caller closes the nodes.
func (a *app) openOp(ctx context.Context, args []string) (*cluster.Connector, *cluster.Operation, map[string]cluster.Node, error) {
	c, ops, nodes, err := a.openOps(ctx)
	if err != nil {
		return nil, nil, nil, err
	}
	o, err := pickOperation(ops, args)
	if err != nil {
		cluster.CloseAll(nodes)
		return nil, nil, nil, err
	}
	return c, o, nodes, nil
}

func (a *app) opShow(ctx context.Context, list []string) error {
	ctx, cancel := a.context(ctx)
	defer cancel()
	_, o, nodes, err := a.openOp(ctx, list)
	if err != nil {
		return err
	}
	defer cluster.CloseAll(nodes)
	if a.json() {
		doc := map[string]any{"schema": 1, "operation": o}
		if o != nil {
			doc["plan"] = a.planJSON(o.Plan())
		}
		return cli.JSON(a.streams.Out, doc)
	}
	if o == nil {
		_, err := fmt.Fprintln(a.streams.Out, "no operation is open")
		return err
	}
	user, host, started := o.By()
	fmt.Fprintf(a.streams.Out,
		"%s\n  started %s by %s: %s\n\n", cli.Lines(o.Command), started.Format("2006-01-02 15:04:05 MST"), cli.Lines(user+"@"+host), o.State)
	t := cli.NewTable("STEP", "WHAT", "NODES")
	for _, s := range o.Plan().Steps {
		var states []string
		for _, n := range s.Do.Nodes {
			state := "-"
			for _, note := range o.Logs()[n] {
				if step, _, _ := strings.Cut(note.Step, "/"); step == s.ID {
					state = string(note.Phase)
				}
			}
			states = append(states, n+":"+state)
		}
		t.Row(cli.Text(s.ID), cli.Text(s.What), cli.Text(strings.Join(states, " ")))
	}
	if err := t.Render(a.streams); err != nil {
		return err
	}
	fmt.Fprintf(a.streams.Out, "\n  -> %s\n", cli.Lines(o.Remedy))
	return nil
}

// resumeOrUndo resumes or undoes the operation that the arguments name.
func (a *app) resumeOrUndo(ctx context.Context, list []string, verb string) error {
	ctx, cancel := a.context(ctx)
	defer cancel()
	conn, o, nodes, err := a.openOp(ctx, list)
	if err != nil {
		return err
	}
	defer cluster.CloseAll(nodes)
	if o == nil {
		if a.json() {
			return cli.JSON(a.streams.Out, map[string]any{"schema": 1, "changed": false})
		}
		_, err := fmt.Fprintln(a.streams.Out, "no operation is open: nothing to "+verb)
		return err
	}
	if err := o.Check(); err != nil {
		return err
	}
	if a.dryRun {
		return a.printPlan(o.Left(verb == "undo"))
	}
	if err := a.askToEnd(ctx, o, verb); err != nil {
		return err
	}
	if err := a.endOperation(ctx, conn, o, verb == "undo", nodes); err != nil {
		return err
	}
	if verb == "resume" {
		a.rememberMoves(ctx, o.Plan())
	}
	if a.json() {
		return cli.JSON(a.streams.Out, map[string]any{"schema": 1, "changed": true, "id": o.ID})
	}
	past := map[string]string{"resume": "finished", "undo": "undone"}[verb]
	if stood := o.Stood(); verb == "undo" && stood != "" {
		past += ", except for this: " + stood
	}
	_, err = fmt.Fprintf(a.streams.Out, "operation %s is %s\n", o.ID, past)
	return err
}

// endOperation undoes an open operation, or finishes it.
func (a *app) endOperation(ctx context.Context, conn *cluster.Connector, o *cluster.Operation, undo bool, nodes map[string]cluster.Node) error {
	nodes = o.Readable(nodes)
	p := a.progress()
	defer p.Close()
	return a.runChange(func() error {
		if undo {
			return a.newExecutor(conn, p).Undo(ctx, o, nodes)
		}
		return a.newExecutor(conn, p).Resume(ctx, o, nodes)
	})
}

// askToEnd asks whether to resume or undo an operation. Scripts may resume without --yes, so
// this question is only asked on a terminal. It comes with the steps, since the plan was read
// from the nodes.
func (a *app) askToEnd(ctx context.Context, o *cluster.Operation, verb string) error {
	where := strings.Join(o.Nodes, ", ")
	if verb == "undo" {
		if err := a.canAsk("op undo"); err != nil {
			return err
		}
		return a.askToContinue(ctx, fmt.Sprintf("Undo %q on %s?", o.Command, where))
	}
	if a.yes || !a.streams.InTTY || !a.streams.ErrTTY {
		return nil
	}
	printSteps(a.streams.Err, o.Left(false))
	return a.askToContinue(ctx, fmt.Sprintf("Finish %q on %s?", o.Command, where))
}

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

func (a *app) opCmd() *cobra.Command {
	c := &cobra.Command{
		Use:   "op",
		Short: "Resume or roll back interrupted operations",
		Long: `If clusterctl is killed or a node fails during a change, the operation is left
unfinished. Use op resume to complete it, or op undo to roll it back.

You can run these commands from any machine that can reach the nodes. Use -H to
connect to any node that was involved in the operation.`,
		Example: `  # list unfinished operations and the suggested next steps
  clusterctl op list
  # complete the operation
  clusterctl op resume`,
		SuggestFor: []string{"operation", "operations"},
		Args:       args(cobra.NoArgs),
		RunE:       func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	var hooks hookFlags
	var force bool
	withForce := func(c *cobra.Command) *cobra.Command {
		c.Long += `

If someone else has edited the affected files since the interruption, those
edits are preserved. If they cannot be preserved, the command shows the
differences and makes no changes. Use --force to overwrite such edits.`
		c.Flags().BoolVar(&force, "force", false, "overwrite conflicting edits made by others, keeping a copy of each file")
		return c
	}
	c.AddCommand(
		&cobra.Command{Use: "list", Short: "List unfinished operations", Args: args(cobra.NoArgs),
			Example: "  # list unfinished operations and the suggested next steps\n  clusterctl op list",
			RunE:    func(c *cobra.Command, _ []string) error { return a.opList(c.Context()) }},
		&cobra.Command{Use: "show [ID]", Short: "Show the progress of an unfinished operation on each node",
			Args:    args(cobra.MaximumNArgs(1)),
			Example: "  # show the operation, if there is only one\n  clusterctl op show",
			RunE:    func(c *cobra.Command, list []string) error { return a.opShow(c.Context(), list) }},
		a.withAcceptFlag(hooks.addTo(withForce(&cobra.Command{Use: "resume [ID]", Short: "Complete an unfinished operation",
			Args: args(cobra.MaximumNArgs(1)),
			Long: `Complete an unfinished operation by running its remaining steps. On a terminal,
the steps are shown first and you are asked for confirmation. ID can be omitted
if there is only one unfinished operation.`,
			Example: "  # preview the remaining steps\n  clusterctl op resume --dry-run\n  # complete the operation\n  clusterctl op resume",
			RunE: func(c *cobra.Command, list []string) error {
				return a.resumeOrUndo(c.Context(), list, "resume", &hooks, force)
			}}))),
		withForce(&cobra.Command{Use: "undo [ID]", Short: "Roll back an unfinished operation", Args: args(cobra.MaximumNArgs(1)),
			Long: `Roll back an unfinished operation, restoring the affected files and services to
their previous state. ID can be omitted if there is only one unfinished
operation.

This command asks for confirmation. Use --yes in scripts.`,
			Example: "  # preview the rollback\n  clusterctl op undo --dry-run\n  # roll back the operation\n  clusterctl op undo",
			RunE: func(c *cobra.Command, list []string) error {
				return a.resumeOrUndo(c.Context(), list, "undo", &hooks, force)
			}}),
	)
	return c
}

func (a *app) opList(ctx context.Context) error {
	ops, err := callCluster(ctx, a, (*cluster.Client).Operations, nil)
	if err != nil {
		return err
	}
	if a.json() {
		return cli.JSON(a.streams.Out, operationsDocument{Operations: append([]*operation.Operation{}, ops...)})
	}
	if len(ops) == 0 {
		_, err := fmt.Fprintln(a.streams.Out, "no unfinished operations")
		return err
	}
	t := cli.NewTable("ID", "STATE", "STEP", "BY", "NODES")
	for _, o := range ops {
		user, host, _ := o.By()
		t.Row(cli.Text(o.ID), cli.Text(string(o.State)), cli.Text(o.Step), cli.Text(user+"@"+host), cli.Text(a.nodeList(o.Nodes, " ")))
	}
	if err := t.Render(a.streams); err != nil {
		return err
	}
	for _, o := range ops {
		fmt.Fprintf(a.messages(), "\n%s: %s\n", o.ID, cli.Lines(o.Command))
		for _, name := range o.Nodes {
			if trial := o.Trials[name]; trial != "" {
				fmt.Fprintf(a.messages(), "  %s\n", cli.Lines(name+": "+trial))
			}
		}
		fmt.Fprint(a.env.Out, a.streams.Remedy("  ", o.HowTo()))
	}
	return nil
}

// operationID returns the ID in the arguments, or "" for the only open operation. It refuses an
// empty argument, which would otherwise stand for that one.
func operationID(args []string) (string, error) {
	if slices.Contains(args, "") {
		return "", errors.New("the operation ID must not be empty")
	}
	return strings.Join(args, ""), nil
}

func (a *app) opShow(ctx context.Context, list []string) error {
	id, err := operationID(list)
	if err != nil {
		return err
	}
	o, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*operation.Operation, error) {
		return c.Operation(ctx, seeds, id)
	}, nil)
	if err != nil {
		return err
	}
	if a.json() {
		doc := operationDocument{Operation: o}
		if o != nil {
			doc.Plan = a.planJSON(o.Plan())
		}
		return cli.JSON(a.streams.Out, doc)
	}
	if o == nil {
		_, err := fmt.Fprintln(a.streams.Out, "no unfinished operations")
		return err
	}
	user, host, started := o.By()
	fmt.Fprintf(a.messages(),
		"%s\n  started %s by %s: %s\n\n", cli.Lines(o.Command), started.Format("2006-01-02 15:04:05 MST"), cli.Lines(user+"@"+host), o.State)
	if err := a.printStepStates(o); err != nil {
		return err
	}
	fmt.Fprint(a.env.Out, "\n"+a.streams.Remedy("  ", o.HowTo()))
	return nil
}

// printStepStates prints how far each node is in each step. If a terminal is too narrow for the
// table, the steps are listed below their phases.
func (a *app) printStepStates(o *operation.Operation) error {
	t := cli.NewTable("STEP", "WHAT", "NODES")
	for _, s := range o.Plan().Steps {
		t.Row(cli.Text(s.ID), cli.Text(s.What), cli.Text(a.nodeStates(o, s)))
	}
	if t.Fits(a.streams) {
		return t.Render(a.streams)
	}
	for _, steps := range phasesOf(o.Plan().Steps) {
		fmt.Fprint(a.streams.Out, a.streams.Paragraph("", withTurn(steps[0], steps[0].PhaseName())))
		for _, s := range steps {
			fmt.Fprint(a.streams.Out, a.streams.Paragraph("  - ", s.ID+": "+s.What), a.streams.Paragraph("    ", a.nodeStates(o, s)))
		}
	}
	return nil
}

// nodeStates returns what each node of a step has noted of it last: "n1:did n2:-".
func (a *app) nodeStates(o *operation.Operation, s node.Step) string {
	type nodeState struct{ node, state string }
	var states []nodeState
	for _, n := range s.Do.Nodes {
		state := "-"
		for _, note := range o.Logs()[n] {
			if step, _, _ := strings.Cut(note.Step, "/"); step == s.ID {
				state = string(note.Phase)
			}
		}
		states = append(states, nodeState{n, state})
	}
	var words []string
	nodeOf, stateOf := func(n *nodeState) *string { return &n.node }, func(n nodeState) string { return n.state }
	if a.streams.Folds(len(states)) {
		states = foldByNode(a, states, nodeOf, stateOf, nil)
	}
	for _, n := range states {
		words = append(words, n.node+":"+n.state)
	}
	return strings.Join(words, " ")
}

// resumeOrUndo resumes or undoes the operation that the arguments name.
func (a *app) resumeOrUndo(ctx context.Context, list []string, verb string, hooks *hookFlags, force bool) error {
	id, err := operationID(list)
	if err != nil {
		return err
	}
	call := (*cluster.Client).Resume
	if verb == "undo" {
		call = (*cluster.Client).Undo
	}
	var conn *cluster.Connector
	t, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
		conn, c.Overwrite = c.Connector, force
		return withHooks(a, hooks, withRequest(call, id))(c, ctx, seeds)
	}, a.askToEnd)
	if err != nil {
		return err
	}
	o := t.Operation
	if o == nil {
		if a.json() {
			return cli.JSON(a.streams.Out, operationEndDocument{})
		}
		_, err := fmt.Fprintln(a.streams.Out, "nothing to "+verb+": there are no unfinished operations")
		return err
	}
	if a.dryRun {
		return nil
	}
	if !t.Undoes {
		a.printProblems(a.addressBook(conn).NoteMoves(ctx, o.Plan()))
		a.printProblems(a.addressBook(conn).NoteRenamed(ctx, o.Plan()))
		a.forgetDestroyed(conn, o.Plan())
	}
	if a.json() {
		return cli.JSON(a.streams.Out, operationEndDocument{Changed: true, ID: o.ID})
	}
	switch stood := o.Stood(); {
	case verb == "resume":
		_, err = fmt.Fprintf(a.messages(), "completed operation %s\n", o.ID)
	case stood != "":
		_, err = fmt.Fprintf(a.messages(), "rolled back operation %s, except that %s\n", o.ID, stood)
	default:
		_, err = fmt.Fprintf(a.messages(), "rolled back operation %s\n", o.ID)
	}
	return err
}

// askToEnd asks whether to resume or undo an operation. Scripts may resume without --yes, so
// this question is only asked on a terminal. It comes with the phases, since the plan was read
// from the nodes.
func (a *app) askToEnd(ctx context.Context, t *cluster.Task) error {
	if t.Undoes {
		if err := a.canAsk("op undo"); err != nil {
			return err
		}
		return a.askToContinue(ctx, endQuestion(t))
	}
	if a.yes || a.dryRun || !a.canInteract() {
		return nil
	}
	a.printPhases(a.streams.Err, t.Plan)
	return a.askToContinue(ctx, endQuestion(t))
}

// endQuestion asks whether to finish or undo the operation of a task.
func endQuestion(t *cluster.Task) string {
	verb := "Resume"
	if t.Undoes {
		verb = "Roll back"
	}
	return fmt.Sprintf("%s %q on %s?", verb, t.Operation.Command, problem.NamesOrCount(t.Operation.Nodes))
}

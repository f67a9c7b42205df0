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

func opCmd(sh *shared) *cobra.Command {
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
	}
	return withSubcommands(c, opListCmd(sh), opShowCmd(sh), opResumeCmd(sh), opUndoCmd(sh))
}

func opListCmd(sh *shared) *cobra.Command {
	o := newQueryOptions(sh)
	return &cobra.Command{
		Use:     "list",
		Short:   "List unfinished operations",
		Example: "  # list unfinished operations and the suggested next steps\n  clusterctl op list",
		Args:    args(cobra.NoArgs),
		RunE:    o.runOpList,
	}
}

func (o *queryOptions) runOpList(c *cobra.Command, _ []string) error {
	ops, err := callCluster(c.Context(), o.runner, (*cluster.Client).Operations, nil)
	if err != nil {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(operationsDocument{Operations: append([]*operation.Operation{}, ops...)})
	}
	if len(ops) == 0 {
		_, err := fmt.Fprintln(o.ui.Out, "no unfinished operations")
		return err
	}
	t := cli.NewTable("ID", "STATE", "STEP", "BY", "NODES")
	for _, open := range ops {
		user, host, _ := open.By()
		t.Row(cli.Text(open.ID), cli.Text(string(open.State)), cli.Text(open.Step),
			cli.Text(user+"@"+host), cli.Text(o.ui.nodeList(open.Nodes, " ")))
	}
	if err := t.Render(o.ui.Streams); err != nil {
		return err
	}
	for _, open := range ops {
		fmt.Fprintf(o.ui.messages(), "\n%s: %s\n", open.ID, cli.Lines(open.Command))
		for _, name := range open.Nodes {
			if trial := open.Trials[name]; trial != "" {
				fmt.Fprintf(o.ui.messages(), "  %s\n", cli.Lines(name+": "+trial))
			}
		}
		fmt.Fprint(o.ui.Out, o.ui.Remedy("  ", open.Remedy))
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

func opShowCmd(sh *shared) *cobra.Command {
	o := newQueryOptions(sh)
	return &cobra.Command{
		Use:     "show [ID]",
		Short:   "Show the progress of an unfinished operation on each node",
		Example: "  # show the operation, if there is only one\n  clusterctl op show",
		Args:    args(cobra.MaximumNArgs(1)),
		RunE:    o.runOpShow,
	}
}

func (o *queryOptions) runOpShow(c *cobra.Command, list []string) error {
	id, err := operationID(list)
	if err != nil {
		return err
	}
	open, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).Operation, id), nil)
	if err != nil {
		return err
	}
	if o.ui.json() {
		doc := operationDocument{Operation: open}
		if open != nil {
			doc.Plan = o.ui.planJSON(open.Plan())
		}
		return o.ui.printJSON(doc)
	}
	if open == nil {
		_, err := fmt.Fprintln(o.ui.Out, "no unfinished operations")
		return err
	}
	user, host, started := open.By()
	fmt.Fprintf(o.ui.messages(), "%s\n  started %s by %s: %s\n\n",
		cli.Lines(open.Command), started.Format("2006-01-02 15:04:05 MST"), cli.Lines(user+"@"+host), open.State)
	if err := printStepStates(o.ui, open); err != nil {
		return err
	}
	fmt.Fprint(o.ui.Out, "\n"+o.ui.Remedy("  ", open.Remedy))
	return nil
}

// printStepStates prints how far each node is in each step. If a terminal is too narrow for the
// table, the steps are listed below their phases.
func printStepStates(ui *console, o *operation.Operation) error {
	t := cli.NewTable("STEP", "WHAT", "NODES")
	for _, s := range o.Plan().Steps {
		t.Row(cli.Text(s.ID), cli.Text(s.What), cli.Text(nodeStates(ui, o, s)))
	}
	if t.Fits(ui.Streams) {
		return t.Render(ui.Streams)
	}
	for _, steps := range phasesOf(o.Plan().Steps) {
		fmt.Fprint(ui.Out, ui.Paragraph("", withTurn(steps[0], steps[0].PhaseName())))
		for _, s := range steps {
			fmt.Fprint(ui.Out, ui.Paragraph("  - ", s.ID+": "+s.What), ui.Paragraph("    ", nodeStates(ui, o, s)))
		}
	}
	return nil
}

// nodeStates returns what each node of a step has noted of it last: "n1:did n2:-".
func nodeStates(ui *console, o *operation.Operation, s node.Step) string {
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
	if ui.Folds(len(states)) {
		states = foldByNode(ui, states, nodeOf, stateOf, nil)
	}
	for _, n := range states {
		words = append(words, n.node+":"+n.state)
	}
	return strings.Join(words, " ")
}

type opEndOptions struct {
	ui     *console
	prompt *prompter
	conns  *connections
	runner *taskRunner
	hooks  hookFlags
}

func newOpEndOptions(sh *shared) *opEndOptions {
	return &opEndOptions{ui: sh.ui, prompt: sh.prompt, conns: sh.conns, runner: sh.runner}
}

func opResumeCmd(sh *shared) *cobra.Command {
	o := newOpEndOptions(sh)
	c := &cobra.Command{
		Use:   "resume [ID]",
		Short: "Complete an unfinished operation",
		Long: `Complete an unfinished operation by running its remaining steps. ID can be
omitted if there is only one unfinished operation.`,
		Example: "  # preview the remaining steps\n  clusterctl op resume --dry-run\n  # complete the operation\n  clusterctl op resume",
		Args:    args(cobra.MaximumNArgs(1)),
		RunE:    o.run,
	}
	return o.hooks.addTo(o.withForceFlag(c))
}

// run resumes or undoes the operation that the arguments name.
func (o *opEndOptions) run(c *cobra.Command, list []string) error {
	ctx, verb := c.Context(), c.Name()
	id, err := operationID(list)
	if err != nil {
		return err
	}
	call := (*cluster.Client).Resume
	if verb == "undo" {
		call = (*cluster.Client).Undo
	}
	t, err := callCluster(ctx, o.runner, withHooks(o.runner, &o.hooks, withRequest(call, id)), o.askToEnd)
	if err != nil {
		return err
	}
	open := t.Operation
	if open == nil {
		if o.ui.json() {
			return o.ui.printJSON(operationEndDocument{})
		}
		_, err := fmt.Fprintln(o.ui.Out, "nothing to "+verb+": there are no unfinished operations")
		return err
	}
	if o.runner.dryRun {
		return nil
	}
	if !t.Undoes {
		o.ui.printProblems(o.conns.addressBook(o.runner.conn).NoteMoves(ctx, open.Plan()))
		o.ui.printProblems(o.conns.addressBook(o.runner.conn).NoteRenamed(ctx, open.Plan()))
		o.conns.forgetDestroyed(o.runner.conn, open.Plan())
	}
	if o.ui.json() {
		return o.ui.printJSON(operationEndDocument{Changed: true, ID: open.ID})
	}
	switch commitPoint := open.CommitPoint(); {
	case verb == "resume":
		return o.ui.printf("completed operation %s\n", open.ID)
	case commitPoint != "":
		return o.ui.printf("rolled back operation %s, except that %s\n", open.ID, commitPoint)
	}
	return o.ui.printf("rolled back operation %s\n", open.ID)
}

func opUndoCmd(sh *shared) *cobra.Command {
	o := newOpEndOptions(sh)
	return o.withForceFlag(&cobra.Command{
		Use:   "undo [ID]",
		Short: "Roll back an unfinished operation",
		Long: `Roll back an unfinished operation, restoring the affected files and services to
their previous state. ID can be omitted if there is only one unfinished
operation.

This command asks for confirmation. Use --yes in scripts.`,
		Example: "  # preview the rollback\n  clusterctl op undo --dry-run\n  # roll back the operation\n  clusterctl op undo",
		Args:    args(cobra.MaximumNArgs(1)),
		RunE:    o.run,
	})
}

func (o *opEndOptions) withForceFlag(c *cobra.Command) *cobra.Command {
	c.Long += `

If someone else has edited the affected files since the interruption, those
edits are preserved. If they cannot be preserved, the command shows the
differences and makes no changes. Use --force to overwrite such edits.`
	c.Flags().BoolVar(&o.runner.overwrites, "force", false, "overwrite conflicting edits made by others, keeping a copy of each file")
	return c
}

// askToEnd has a rollback confirmed. A resume needs no confirmation, because the admin has confirmed its plan before.
func (o *opEndOptions) askToEnd(ctx context.Context, t *cluster.Task) error {
	if !t.Undoes {
		return nil
	}
	if err := o.prompt.canAsk("op undo"); err != nil {
		return err
	}
	return o.prompt.askToContinue(ctx, endQuestion(t))
}

// endQuestion asks whether to finish or undo the operation of a task.
func endQuestion(t *cluster.Task) string {
	verb := "Resume"
	if t.Undoes {
		verb = "Roll back"
	}
	return fmt.Sprintf("%s %q on %s?", verb, t.Operation.Command, problem.NamesOrCount(t.Operation.Nodes))
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

func (a *app) doctorCmd() *cobra.Command {
	var fix bool
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Find out what is wrong with the cluster, and how to fix it",
		Long: `Examine every node and list what is wrong: the likely causes, most likely first,
each with its evidence and the command that fixes it. It also works if corosync
runs on no node. If the only fix is dangerous, no command is printed; the text
explains the risk.

--fix carries out the safe fixes, one after the other, and asks before each. It
can start nodes, give them the cluster's corosync.conf, enable corosync at boot,
finish or undo an operation, and correct the mode of the key and the expected
votes. If corosync starts on no node because of its file, all nodes get the last
good one. What was fixed stays fixed, even if a later fix fails.

Exit code 0: nothing is wrong. 3: something is. 4: no node answers.`,
		Example: `  # what is wrong, and what to do
  clusterctl doctor
  # fix what is safe to fix
  clusterctl doctor --fix`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if !fix {
				return a.diagnose(c.Context())
			}
			if err := a.canAsk("doctor --fix"); err != nil {
				return err
			}
			return a.fixCauses(c.Context(), a.examineNodes)
		},
	}
	c.Flags().BoolVar(&fix, "fix", false, "carry out the safe fixes, and ask before each")
	return c
}

// examineNodes finds the cluster and examines its nodes closely. The caller closes the nodes.
func (a *app) examineNodes(ctx context.Context) (*cluster.Connector, *cluster.View, map[string]cluster.Node, error) {
	p := a.progress()
	defer p.Close()
	t := p.Start("examine the nodes")
	c, seeds, err := a.seeds(ctx)
	if err != nil {
		failStep(t, err)
		return nil, nil, nil, err
	}
	c.Closely = true
	v, nodes, err := c.Look(ctx, seeds)
	if err != nil {
		t.Fail()
		return nil, nil, nil, err
	}
	t.Clear()
	return c, v, nodes, nil
}

func (a *app) diagnose(ctx context.Context) error {
	ctx, cancel := a.context(ctx)
	defer cancel()
	conn, v, nodes, err := a.examineNodes(ctx)
	if err != nil {
		return err
	}
	causes := conn.Diagnose(ctx, v, nodes)
	cluster.CloseAll(nodes)
	return a.printCauses(causes)
}

// printCauses prints causes. If there are any, it returns the error for exit code 3.
func (a *app) printCauses(causes []cluster.Cause) error {
	var err error
	for i, c := range causes {
		causes[i] = c.WithCommands(a.complete)
	}
	if a.json() {
		err = cli.JSON(a.env.Out, map[string]any{"schema": 1, "causes": causes})
	} else {
		for i, c := range causes {
			if i > 0 {
				fmt.Fprintln(a.env.Out)
			}
			a.printCause(a.env.Out, c)
		}
		if len(causes) == 0 {
			_, err = fmt.Fprintln(a.env.Out, "nothing is wrong")
		}
	}
	if err == nil && len(causes) > 0 {
		err = badNews{cli.ExitBad}
	}
	return err
}

// maxEvidence is how many lines of evidence are printed for a cause. With -o json all are
// printed.
const maxEvidence = 7

// printCause prints one cause.
func (a *app) printCause(w io.Writer, c cluster.Cause) {
	style := cli.Bad
	if c.Severity == cluster.Warning {
		style = cli.Warn
	}
	text := c.Message
	if c.Node != "" {
		text = c.Node + ": " + text
	}
	fmt.Fprint(w, a.streams.Paragraph(a.streams.Style(style, fmt.Sprintf("%-7s", c.Severity))+"  ", fmt.Sprintf("%s [%s]", text, c.Code)))
	for _, line := range c.Evidence[:min(len(c.Evidence), maxEvidence)] {
		fmt.Fprint(w, a.streams.Paragraph("         | ", line))
	}
	if more := len(c.Evidence) - maxEvidence; more > 0 {
		fmt.Fprintf(w, "         | and %d more lines, with -o json\n", more)
	}
	if c.Remedy != "" {
		fmt.Fprint(w, a.streams.Paragraph("         -> ", c.Remedy))
	}
	if c.Command != "" {
		fmt.Fprintf(w, "         $ %s\n", c.Command) // on one line, so that it can be copied
	}
}

// examineFunc finds the cluster and examines its nodes. The caller closes the nodes.
type examineFunc func(context.Context) (*cluster.Connector, *cluster.View, map[string]cluster.Node, error)

// fixCauses fixes one cause after the other. After each it examines the nodes again, since the
// fix of one cause often removes others. It leaves a cause that it may not or cannot fix, and
// continues with the next. At the end it prints the causes that are left.
func (a *app) fixCauses(ctx context.Context, examine examineFunc) error {
	ctx, cancel := a.context(ctx)
	defer cancel()
	var seen []string
	for looks := 1; ; {
		conn, v, nodes, err := examine(ctx)
		if err != nil {
			return err
		}
		causes := conn.Diagnose(ctx, v, nodes)
		i := slices.IndexFunc(causes, func(c cluster.Cause) bool {
			return c.Fixable() && !slices.Contains(seen, string(c.Code)+c.Command)
		})
		if i < 0 {
			cluster.CloseAll(nodes)
			return a.printCauses(causes)
		}
		err = a.fixCause(ctx, conn, &causes[i], v, nodes)
		cluster.CloseAll(nodes)
		if looks < 5 && slices.ContainsFunc(cluster.ProblemsOf(err), func(p cluster.Problem) bool { return p.Code == cluster.CodeChanged }) {
			looks++ // the membership can still change soon after a failure
			continue
		}
		seen = append(seen, string(causes[i].Code)+causes[i].Command)
		if left, ok := errors.AsType[*notFixedError](err); ok && ctx.Err() == nil {
			a.printProblems(left.warnings())
		} else if err != nil || a.dryRun {
			return err
		}
	}
}

// notFixedError is the reason why a cause was not fixed. Nothing was changed.
type notFixedError struct{ err error }

func (e *notFixedError) Error() string { return e.err.Error() }
func (e *notFixedError) Unwrap() error { return e.err }

// warnings returns the problems in the error as warnings.
func (e *notFixedError) warnings() cluster.Problems {
	notes := slices.Clone(cluster.ProblemsOf(e.err))
	for i := range notes {
		notes[i].Severity = cluster.Warning
	}
	return notes
}

// askToFix asks whether to fix a cause. If the answer is no, it returns a notFixedError.
func (a *app) askToFix(ctx context.Context, question string) error {
	err := a.askToContinue(ctx, question)
	if errors.Is(err, errDeclined) {
		return &notFixedError{err}
	}
	return err
}

// fixCause fixes one cause, after asking.
func (a *app) fixCause(ctx context.Context, conn *cluster.Connector, c *cluster.Cause, v *cluster.View, nodes map[string]cluster.Node) error {
	a.printCause(a.env.Err, *c)
	if op, undo := c.Operation(); op != nil {
		return a.fixOperation(ctx, conn, op, undo, nodes)
	}
	plan, err := cluster.PlanFix(ctx, c, v, nodes)
	if err == nil {
		err = (&cluster.Task{Plan: plan, View: v}).Preflight(ctx, nodes)
	}
	if err != nil {
		return &notFixedError{err}
	}
	for i, s := range plan.Steps {
		fmt.Fprintf(a.env.Err, "  %d. %s\n", i+1, s.What)
	}
	if plan.Diff != "" && !a.dryRun {
		fmt.Fprint(a.env.Err, plan.Diff)
	}
	if !a.dryRun {
		a.printProblems(plan.Notes) // shown first, since the answer depends on them
		plan.Notes = nil
	}
	if err := a.askToFix(ctx, "Do this?"); err != nil {
		return err
	}
	p := a.progress()
	defer p.Close()
	return a.runPlan(ctx, conn, p, plan, nodes)
}

// fixOperation finishes or undoes an open operation, after asking.
func (a *app) fixOperation(ctx context.Context, conn *cluster.Connector, op *cluster.Operation, undo bool, nodes map[string]cluster.Node) error {
	if a.dryRun {
		return a.printPlan(op.Left(undo))
	}
	question := fmt.Sprintf("Finish %q on %s?", op.Command, strings.Join(op.Nodes, ", "))
	if undo {
		question = fmt.Sprintf("Undo %q on %s?", op.Command, strings.Join(op.Nodes, ", "))
	}
	if err := a.askToFix(ctx, question); err != nil {
		return err
	}
	err := a.endOperation(ctx, conn, op, undo, nodes)
	if left, ok := errors.AsType[*cluster.UnfinishedOpError](err); ok && undo && left.NotRestored {
		return &notFixedError{left.Undo} // doctor looks again, and fixes what it can of that
	}
	return err
}

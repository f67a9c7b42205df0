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
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

type doctorOptions struct {
	ui     *console
	prompt *prompter
	runner *taskRunner
	fix    bool
}

func doctorCmd(sh *shared) *cobra.Command {
	o := &doctorOptions{ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose cluster problems and suggest fixes",
		Long: `Examine every node, and show what is down, why, and how to repair it. If the
repair needs a decision or is dangerous, each cause is shown with its own remedy
instead, most likely first. Use -v to see all findings and evidence. doctor
works even if corosync is not running on any node.

The first line of the output says whether the cluster is healthy, needs
attention, or is broken.

doctor also runs the same analysis as clusterctl whatif, which includes a test
login to each fence device. A fault that would prevent a failover is listed as a
cause, and anything that might prevent one is marked "check". With -v,
limits of the design, such as a single link or a pinned resource, are marked
"limit" and listed last. In a cluster without errors, doctor first waits up to
15 seconds if Pacemaker is busy or HA is moving a guest.

Incidents from the last 24 hours, such as retransmits or a flapping link, are
listed if they are ongoing, and with -v if they may recur. See clusterctl events
for details.

With --fix, the safe fixes are applied one at a time, and you are asked to
confirm each one (use --yes in scripts). If a fix fails, earlier fixes are kept.
--fix can:
  - start or restart nodes, and enable corosync at boot
  - start or resume the services that a boot leaves running, such as corosync,
    Pacemaker or pvestatd; unmasking one needs --accept
  - start pmxcfs on a member, with a new copy of /etc/pve if its own is damaged
  - add reinstalled nodes back to the cluster
  - copy the cluster's corosync.conf and authkey to a node, and first stop that
    node if it is running without quorum
  - kill the cluster services on a node that runs no resources, if a clean stop
    could hang and no other node loses quorum
  - finish adding a node that only some members list
  - open corosync's ports in firewalld, ufw or nftables
  - correct the nodes' ring addresses in /etc/hosts
  - restore the last working corosync.conf on all nodes, if the current file
    prevents all of them from starting
  - finish or roll back an interrupted operation
  - correct the expected votes
  - correct the authkey's permissions, and record that it must be rotated

A fix that could do harm is skipped unless you accept that harm. --fix also
leaves these decisions to you:
  - which side of a split brain to keep
  - whether to resume or undo an operation that has paused
  - whether to keep an edit of corosync.conf that is not in use yet

Exits with 0 if no cause was found, 3 if one was, and 4 if no node is reachable.
Findings marked "check" or "limit" do not affect the exit code, and neither do
incidents.`,
		Example: `  # diagnose the cluster
  clusterctl doctor
  # apply the safe fixes
  clusterctl doctor --fix`,
		Args: args(cobra.NoArgs),
		RunE: o.run,
	}
	c.Flags().BoolVar(&o.fix, "fix", false, "apply the safe fixes, asking for confirmation before each one")
	return sh.runner.withFenceTestFlag(c)
}

func (o *doctorOptions) run(c *cobra.Command, _ []string) error {
	o.ui.hidesLog = o.ui.ErrTTY // the findings would be lost among the lines of the SSH log
	call := (*cluster.Client).Diagnose
	if o.fix {
		if err := o.prompt.canAsk("doctor --fix"); err != nil {
			return err
		}
		call = o.fixCall()
	}

	d, err := callCluster(c.Context(), o.runner, call, o.askToFix)
	switch {
	case errors.Is(err, errPlanPrinted):
		return nil
	case err != nil:
		return err
	}
	return o.printDiagnosis(d)
}

// printDiagnosis prints the diagnosis. If there are causes, it returns the error for exit code 3.
func (o *doctorOptions) printDiagnosis(d *cluster.Diagnosis) error {
	var err error
	if o.ui.json() {
		err = o.ui.printJSON(newDoctorDocument(d))
	} else {
		err = o.printDiagnosisText(d)
	}

	return badNewsIf(len(d.Causes) > 0, err)
}

func newDoctorDocument(d *cluster.Diagnosis) doctorDocument {
	doc := doctorDocument{Health: headlineOf(d).health, Checks: d.Checks, Causes: d.Causes, Basis: d.Basis, Incidents: d.Incidents}
	doc.Impact, doc.Repair = append([]status.Impact{}, d.Impact...), d.Repair
	for _, note := range d.Notes {
		doc.Notes = append(doc.Notes, noteJSON{Document: note.Document(), IsLimit: slices.Contains(d.Limits, note)})
	}
	return doc
}

// printDiagnosisText prints the headline, and then the findings from the most urgent to the limits of the design.
func (o *doctorOptions) printDiagnosisText(d *cluster.Diagnosis) error {
	head := headlineOf(d)
	if _, err := fmt.Fprintln(o.ui.Out, o.ui.Style(head.style, head.text)); err != nil {
		return err
	}

	printImpact(o.ui, d.Impact)
	hidden := 0
	if !o.ui.verbose {
		d, hidden = withoutDetails(d)
	}
	d = printRepair(o.ui, d)

	findings := rankFindings(o.ui, d)
	for _, c := range findings {
		fmt.Fprintln(o.ui.Out)
		printCause(o.ui, o.ui.Out, c)
	}
	printRecurring(o.ui, d.Incidents)

	showsBasis := d.Basis != "" && (len(d.Causes) == 0 && o.ui.verbose || o.runner.skipsFenceTest)
	if len(findings)+len(d.Incidents) > 0 && (showsBasis || len(d.Limits) > 0) {
		fmt.Fprintln(o.ui.Out)
	}
	if showsBasis {
		fmt.Fprint(o.ui.Out, o.ui.Paragraph("", "failover "+d.Basis))
	}
	printLimits(o.ui, d.Limits)
	if hidden > 0 {
		fmt.Fprintf(o.ui.Out, "\n%s not shown (use -v to see all findings)\n", problem.CountOf(hidden, "warning"))
	}
	return nil
}

// rankFindings returns the causes and the doubts. A doubt about a failover follows the errors, and precedes mere warnings.
func rankFindings(ui *console, d *cluster.Diagnosis) []doctor.Cause {
	causes := foldCauses(ui, d.Causes)
	label, position := problem.Severity("note"), len(causes) // without a forecast, a doubt only says that there is none
	if d.Basis != "" {
		label = "check"
		for position > 0 && causes[position-1].Severity != problem.Error {
			position--
		}
	}

	var doubts []doctor.Cause
	for _, p := range doubtsOf(d) {
		doubts = append(doubts, doctor.Cause{Code: p.Code, Severity: label, Message: p.Message, Remedy: p.Remedy.String(), Steps: p.Remedy})
	}
	return slices.Concat(causes[:position], doubts, causes[position:])
}

// printLimits prints a line for each limit. Their remedies change the design, so they are left to whatif.
func printLimits(ui *console, limits problem.Problems) {
	for _, p := range limits {
		fmt.Fprint(ui.Out, ui.Paragraph("limit    ", fmt.Sprintf("%s [%s]", p.Message, p.Code)))
	}
	if len(limits) > 0 {
		details := "See " + ui.completed(howto.Tool("whatif")).String() + " for details and remedies"
		fmt.Fprint(ui.Out, ui.Remedy(findingIndent, howto.Step(details)))
	}
}

// maxEvidence is how many lines of evidence are printed for a cause. With -o json all are
// printed.
const maxEvidence = 7

// printCause prints one cause.
func printCause(ui *console, w io.Writer, c doctor.Cause) {
	style := cli.Bad
	if c.Severity != problem.Error {
		style = cli.Warn
	}
	text := withNode(c.Node, c.Message)
	fmt.Fprint(w, ui.Paragraph(ui.Style(style, fmt.Sprintf("%-7s", c.Severity))+"  ", fmt.Sprintf("%s [%s]", text, c.Code)))
	for _, line := range c.Evidence[:min(len(c.Evidence), maxEvidence)] {
		fmt.Fprint(w, ui.Paragraph("         | ", line))
	}
	if more := len(c.Evidence) - maxEvidence; more > 0 {
		fmt.Fprintf(w, "         | ... and %d more (use -o json to see all lines)\n", more)
	}
	fmt.Fprint(w, ui.Remedy(findingIndent, c.Steps))
	for command := range strings.Lines(c.Command) { // never wrapped, so that it can be copied
		fmt.Fprintf(w, "%s$ %s\n", findingIndent, strings.TrimSuffix(command, "\n"))
	}
}

// errPlanPrinted ends doctor --fix --dry-run once the plans are printed.
var errPlanPrinted = errors.New("the plan was printed")

// fixCall returns the call of doctor --fix. It prints each cause with its plan, and asks. That
// happens between steps, when the progress has nothing on the screen.
func (o *doctorOptions) fixCall() clientCall[*cluster.Diagnosis] {
	return func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (last *cluster.Diagnosis, err error) {
		approve := c.Approve
		c.Approve = func(ctx context.Context, t *cluster.Task) (bool, error) {
			if t.Operation == nil && !o.runner.dryRun { // a dry run prints the whole plan
				o.ui.printPhases(o.ui.Err, t.Plan)
				fmt.Fprint(o.ui.Err, cli.CleanFile(t.Plan.Diff))
			}

			isApproved, err := approve(ctx, t)
			if errors.Is(err, errDeclined) {
				o.ui.warn("", howto.None, "%v", err)
				return false, nil
			}
			if err == nil && o.runner.dryRun {
				err = errPlanPrinted
			}
			return isApproved, err
		}
		c.LeftUndone = func(undone problem.Problems) { // a later round updates /etc/pve, or the last diagnosis reports it
			o.runner.noteUndone(lists.Filter(undone, func(p problem.Problem) bool { return p.Code != problem.CodePmxcfs }))
		}
		var tried []string
		left, err := c.Fix(ctx, seeds, cluster.FixHooks{
			Begin: func(cause doctor.Cause) {
				if text := fmt.Sprintf("%s [%s]", withNode(cause.Node, cause.Message), cause.Code); !slices.Contains(tried, text) {
					tried = append(tried, text) // its repair may have several plans
					fmt.Fprint(o.ui.Err, o.ui.Paragraph("fixing   ", text))
				}
			},
			Failed: o.ui.printProblems,
			End:    func(d *cluster.Diagnosis) { last = d },
		})
		if len(left) > 0 && len(tried) == 0 {
			o.ui.warn("", howto.None, "nothing was changed, because --fix has no safe repair for what was found")
		}
		return last, err
	}
}

// askToFix asks whether to carry out the plan that has just been shown.
func (o *doctorOptions) askToFix(ctx context.Context, t *cluster.Task) error {
	if t.Operation != nil {
		return o.prompt.askToContinue(ctx, endQuestion(t))
	}
	return o.prompt.askToContinue(ctx, "Apply this fix?")
}

// health is the field of that name in the JSON of doctor.
type health string

const (
	broken        health = "broken"
	needsChecking health = "needs-checking"
	healthy       health = "healthy"
)

// headline is the first line of doctor.
type headline struct {
	health health
	style  cli.Style
	text   string
}

func headlineOf(d *cluster.Diagnosis) headline {
	check := func(text string) headline { return headline{needsChecking, cli.Warn, text} }

	switch {
	case len(d.Causes) > 0 && d.Causes[0].Code == problem.CodeSplitBrain:
		return headline{broken, cli.Bad, "the cluster has a split brain"}
	case slices.ContainsFunc(d.Causes, isFault):
		return headline{broken, cli.Bad, "the cluster has errors"}
	case slices.ContainsFunc(d.Causes, isGap):
		return check("the cluster needs attention: some checks could not be completed")
	case len(doubtsOf(d)) > 0 && (d.Basis != "" || len(d.Causes) == 0):
		return check("the cluster needs attention: failover may not work")
	case len(d.Causes) > 0:
		return check("the cluster needs attention: there are warnings")
	case slices.ContainsFunc(d.Incidents, func(i events.Incident) bool { return i.Ongoing }):
		return check("the cluster needs attention: the logs show an ongoing problem")
	}
	return headline{healthy, cli.OK, "the cluster is healthy"}
}

func isFault(c doctor.Cause) bool { return c.Severity == problem.Error && !isGap(c) }

// isGap reports whether a cause only says that something could not be read. The cluster may be fine.
func isGap(c doctor.Cause) bool {
	return c.Code == problem.CodeNotRoot || c.Code == problem.CodeNoAnswer
}

// doubtsOf returns the notes that need checking.
func doubtsOf(d *cluster.Diagnosis) problem.Problems {
	return lists.Filter(d.Notes, func(p problem.Problem) bool { return !slices.Contains(d.Limits, p) })
}

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/operation/progress"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/secret"
)

// hookFlags are the admin's own checks. They come only from the command line, never from a journal.
type hookFlags struct{ before, after string }

func (h *hookFlags) addTo(c *cobra.Command) *cobra.Command {
	c.Flags().StringVar(&h.before, upgrade.BeforeEach, "",
		"local `command` to run before each node; the node name is in $CLUSTERCTL_NODE")
	c.Flags().StringVar(&h.after, upgrade.AfterEach, "",
		"local `command` to run after each node is back online; if it fails, the operation pauses")
	return c
}

func (h *hookFlags) command(moment string) string {
	return map[string]string{upgrade.BeforeEach: h.before, upgrade.AfterEach: h.after}[moment]
}

// moments returns those for which a command was given.
func (h *hookFlags) moments() []string {
	return slices.DeleteFunc([]string{upgrade.BeforeEach, upgrade.AfterEach}, func(m string) bool { return h.command(m) == "" })
}

// canPrint reports whether the command of a moment can be part of a proposed command line. One with a password cannot,
// and neither can one with a line break or another control character, which would be printed as "?".
func (h *hookFlags) canPrint(moment string) bool {
	command := h.command(moment)
	_, hasSecret := hideInCommand(command)
	return !hasSecret && cli.Clean(command) == command
}

// words returns the flags as they were given, except those that cannot be printed.
func (h *hookFlags) words() []string {
	var words []string
	for _, moment := range lists.Filter(h.moments(), h.canPrint) {
		words = append(words, "--"+moment, h.command(moment))
	}
	return words
}

// howToResume returns the remedy for a paused run. command is op resume with the flags from words.
func (h *hookFlags) howToResume(command howto.Command) howto.Remedy {
	var omitted []string
	for _, moment := range h.moments() {
		if !h.canPrint(moment) {
			omitted = append(omitted, "--"+moment)
		}
	}
	if len(omitted) == 0 {
		return howto.Step("To continue the operation, run", command)
	}
	return howto.Step(fmt.Sprintf("To continue the operation, run this command and specify %s as before", problem.AndList(omitted)), command)
}

// withHooks returns a call that runs the hooks. It refuses to resume a plan whose hooks were not given again.
func withHooks(runner *taskRunner, h *hookFlags, call clientCall[*cluster.Task]) clientCall[*cluster.Task] {
	return func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
		approve := c.Approve
		runner.hooks = *h
		c.Approve = func(ctx context.Context, t *cluster.Task) (bool, error) {
			if resumesSteps(t) && !runner.dryRun {
				if err := h.checkAgainst(t, c.Report); err != nil {
					return false, err
				}
			}
			isApproved, err := approve(ctx, t)
			if isApproved {
				runner.env.Activity.pausing.Store(t.Plan.Pauses && !t.Undoes)
			}
			return isApproved, err
		}
		c.Hook = func(ctx context.Context, moment, name string) error { return h.run(ctx, c.Report, moment, name) }
		return call(c, ctx, seeds)
	}
}

// resumesSteps reports whether a task carries out steps of an open operation.
func resumesSteps(t *cluster.Task) bool {
	o := t.Operation
	return o != nil && !t.Undoes && o.State != operation.StateDone && o.State != operation.StateUndoing
}

// checkAgainst compares the flags with the hooks of the steps that are left.
func (h *hookFlags) checkAgainst(t *cluster.Task, report progress.Reporter) error {
	for _, moment := range []string{upgrade.BeforeEach, upgrade.AfterEach} {
		isPlanned := slices.ContainsFunc(t.Plan.Steps, func(s node.Step) bool { return s.Hook == moment })
		switch isGiven := h.command(moment) != ""; {
		case isPlanned && !isGiven:
			return &usageError{
				fmt.Errorf("the operation was started with --%s, and hook commands are never read back from the journal", moment),
				howto.Join(
					howto.Step(fmt.Sprintf("Specify --%[1]s again, or use --%[1]s true to skip the hook", moment)),
					howto.Step("For reference, the original command was", howto.Manual(secret.InLog(t.Operation.Command))),
				),
			}
		case isGiven && !isPlanned:
			report.Warn(fmt.Sprintf("warning: ignoring --%s: none of the remaining steps uses this hook", moment), howto.None)
		}
	}
	return nil
}

// run runs the command of a moment. Its output is shown when it has ended, so that it does not break the progress.
func (h *hookFlags) run(ctx context.Context, report progress.Reporter, moment, name string) error {
	if h.command(moment) == "" {
		return nil
	}
	var output outputTail
	cmd := exec.CommandContext(ctx, "sh", "-c", h.command(moment))
	cmd.Env = append(os.Environ(), "CLUSTERCTL_NODE="+name)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &output, &output, time.Second
	err := cmd.Run()
	text := strings.TrimRight(string(output), "\n")
	if err == nil || errors.Is(err, exec.ErrWaitDelay) { // it may leave a process behind
		if text != "" {
			report.Warn(cli.Lines(text), howto.None)
		}
		return nil
	}
	if text != "" {
		err = fmt.Errorf("%w:\n%s", err, text)
	}
	return &problem.NodeError{Node: name, Code: problem.CodeStep, Err: err,
		Remedy: howto.Say(fmt.Sprintf("Fix the problem that the hook reported, and specify --%s again when you resume.", moment))}
}

// outputTail keeps the end of what is written to it.
type outputTail []byte

func (t *outputTail) Write(p []byte) (int, error) {
	const most = 4096
	all := append(*t, p...)
	*t = all[max(0, len(all)-most):]
	return len(p), nil
}

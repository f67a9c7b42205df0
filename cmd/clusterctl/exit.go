package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// badNews is the error for a result that was printed, but is not good. The exit code is 3, or 4
// if no node answered.
type badNews struct{ code int }

func (e badNews) Error() string { return "problems were found" }

// badNewsIf returns the error of a command that has printed its result. printErr takes precedence.
func badNewsIf(isBad bool, printErr error) error {
	if printErr == nil && isBad {
		return badNews{cli.ExitBad}
	}
	return printErr
}

// outcomeError wraps an error whose message describes the state of the cluster. It is printed after an interrupt too.
type outcomeError struct{ error }

func (e outcomeError) Unwrap() error { return e.error }

// exitCode returns the exit code for err. A failed change exits with 1 (ExitFailed) if its rollback was verified, and
// otherwise with 5 (ExitPartial). The variable exitCodes has the help text for all codes.
func exitCode(ctx context.Context, err error) int {
	if err == nil {
		return cli.ExitOK
	}
	if news, ok := errors.AsType[badNews](err); ok {
		return news.code
	}

	problems := problem.ProblemsOf(err).Errors()
	_, isUsage := errors.AsType[*usageError](err)
	_, isUnfinished := errors.AsType[*operation.UnfinishedOpError](err)
	_, isRolledBack := errors.AsType[*operation.UndoneError](err)
	isInterrupted := errors.Is(err, errInterrupted) || errors.Is(context.Cause(ctx), errInterrupted)

	switch {
	case isUsage || problems.Has(problem.Usage):
		return cli.ExitUsage
	case isUnfinished:
		return cli.ExitPartial
	case isInterrupted:
		return cli.ExitInterrupted
	case problems.Has(problem.Unreachable) && !isRolledBack:
		return cli.ExitUnreachable
	}
	return cli.ExitFailed
}

// noteUndone is the Client's LeftUndone.
func (runner *taskRunner) noteUndone(undone problem.Problems) {
	if !runner.dryRun {
		runner.undone = lists.AppendNew(runner.undone, undone...)
	}
}

// reportUndone ends a command that has printed its result, but has done only a part of its job. The remedies were
// printed with the warnings.
func (runner *taskRunner) reportUndone() int {
	const outcome = "the job is incomplete"
	undone := runner.undone.WithCommands(runner.ui.complete)
	if runner.ui.json() {
		printErrorJSON(runner.ui, undone, cli.ExitBad, outcome, howto.None, undone)
		return cli.ExitBad
	}

	fmt.Fprintln(runner.ui.Err, runner.inv.name()+": "+outcome+":")
	for _, p := range runner.ui.withoutRepeats(undone) {
		summary, _ := p.Lines()
		fmt.Fprintln(runner.ui.Wrapping(runner.ui.Err), "  "+cli.Clean(withNode(p.Node, strings.TrimSuffix(summary, ":"))))
	}
	return cli.ExitBad
}

// reportError prints what went wrong, or what is left undone, and returns the exit code.
func (runner *taskRunner) reportError(ctx context.Context, err error) int {
	if err == nil && len(runner.undone) > 0 {
		return runner.reportUndone()
	}

	code := exitCode(ctx, err)
	_, isPrinted := errors.AsType[badNews](err)
	if err == nil || isPrinted {
		return code
	}

	problems := runner.problemsOfError(err)
	outcome, remedy := runner.outcomeOfError(err)
	if runner.ui.json() || asksJSON(runner.inv.typed) {
		if remedy != howto.None {
			outcome += ". " + remedy.OneLine()
		}
		printErrorJSON(runner.ui, err, code, outcome, remedy, problems)
		return code
	}

	_, hasOwnOutcome := errors.AsType[outcomeError](err)
	isUnchanged := outcome == "" && !hasOwnOutcome
	if code == cli.ExitInterrupted && isUnchanged {
		fmt.Fprintln(runner.ui.Wrapping(runner.ui.Err), "interrupted; nothing was changed")
		return code
	}

	runner.ui.printProblems(problems)
	if outcome != "" {
		fmt.Fprintln(runner.ui.Wrapping(runner.ui.Err), runner.inv.name()+": "+cli.Lines(outcome))
		fmt.Fprint(runner.ui.Err, runner.ui.ErrRemedy(remedy))
	}
	return code
}

// problemsOfError returns the problems that are printed for err, with complete commands in their remedies.
func (runner *taskRunner) problemsOfError(err error) problem.Problems {
	problems := problem.ProblemsOf(err).WithCommands(runner.ui.complete)

	usage, isUsage := errors.AsType[*usageError](err)
	hasNoOwnCode := len(problems) == 1 && problems[0].Code == problem.CodeFailed
	if isUsage && hasNoOwnCode {
		problems[0].Code = problem.CodeUsage
		problems[0].SetRemedy(runner.ui.withFlags(usage.remedy))
	}

	if runner.isTimeout(err) {
		return runner.withTimeoutProblem(problems, err)
	}
	return problems
}

// outcomeOfError says in what state a failed operation has left the cluster, and how to continue if it is unfinished.
// Both are "" if no operation had begun.
func (runner *taskRunner) outcomeOfError(err error) (outcome string, remedy howto.Remedy) {
	if open, ok := errors.AsType[*operation.UnfinishedOpError](err); ok {
		outcome, remedy = runner.describeUnfinished(open)
		if open.CommitPoint != "" {
			outcome = open.CommitPoint + "; " + outcome
		}
		return outcome, remedy
	}

	if undone, ok := errors.AsType[*operation.UndoneError](err); ok {
		if undone.CommitPoint != "" {
			return fmt.Sprintf("the operation failed, and only some changes were rolled back; %s", undone.CommitPoint), howto.None
		}
		return "the operation failed; all changes were rolled back", howto.None
	}
	return "", howto.None
}

// describeUnfinished says why an operation is unfinished. The remedy has the commands that continue or end it.
func (runner *taskRunner) describeUnfinished(open *operation.UnfinishedOpError) (outcome string, remedy howto.Remedy) {
	command := func(words ...string) howto.Command {
		return runner.ui.completed(howto.Tool(append([]string{"-H", open.Node, "op"}, words...)...))
	}
	diagnose := howto.If("If the cause is unclear, run", runner.ui.completed(howto.Tool("-H", open.Node, "doctor")))

	switch {
	case open.NotRestored:
		return "the rollback finished, but did not fully restore the cluster's previous state", howto.None
	case open.IsPaused:
		return fmt.Sprintf("operation %s is paused", open.ID), howto.Join(
			runner.hooks.howToResume(command(append([]string{"resume"}, runner.hooks.words()...)...)),
			diagnose,
			howto.Or("To end the operation instead, run", command("undo")),
		)
	case open.Undo != nil:
		return fmt.Sprintf("operation %s failed and could not be fully rolled back", open.ID),
			howto.Join(howto.Step("Fix the cause, then finish the rollback", command("undo")), diagnose)
	}
	return fmt.Sprintf("operation %s did not finish", open.ID),
		howto.Join(howto.Step("Fix the cause, then resume the operation", command("resume")), diagnose)
}

// printErrorJSON prints the error document of -o json on stderr. next continues an unfinished operation.
func printErrorJSON(ui *console, err error, code int, outcome string, next howto.Remedy, problems problem.Problems) {
	list := make([]cli.Problem, 0, len(problems))
	for _, p := range problems {
		list = append(list, cli.Problem{
			Code: string(p.Code), Node: p.Node, Message: ui.inv.withName(p.Message), Remedy: p.Remedy.String(), Steps: p.Remedy,
			Accept: string(p.Harm), Harm: string(p.Kind),
		})
	}

	message := outcome
	down, isDown := errors.AsType[*risk.DownError](err)
	switch {
	case outcome == "" && len(problems) == 1 && problems[0].Code == problem.CodeTimeout:
		message = list[0].Message // err may only say "context deadline exceeded"
	case outcome == "":
		message = ui.inv.withName(err.Error())
	case isDown:
		message = down.What + "; " + outcome
	}

	// If stderr cannot be written, nothing can report that.
	_ = cli.ErrorJSON(ui.Err, code, message, next, list)
}

// asksJSON reports whether the arguments ask for JSON. It also works if they cannot be parsed.
func asksJSON(args []string) bool {
	for i, arg := range args {
		switch arg {
		case "--":
			return false
		case "-ojson", "-o=json", "--output=json":
			return true
		case "-o", "--output":
			return i+1 < len(args) && args[i+1] == "json"
		}
	}
	return false
}

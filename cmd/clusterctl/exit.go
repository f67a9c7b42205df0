package main

import (
	"context"
	"errors"
	"fmt"

	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/risk"
)

// badNews is the error for a result that was printed, but is not good. The exit code is 3, or 4
// if no node answered.
type badNews struct{ code int }

func (e badNews) Error() string { return "the news is bad" }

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

// reportError prints what went wrong and returns the exit code.
func (a *app) reportError(ctx context.Context, err error) int {
	code := exitCode(ctx, err)
	_, isPrinted := errors.AsType[badNews](err)
	if err == nil || isPrinted {
		return code
	}

	problems := a.problemsOfError(err)
	outcome := a.outcomeOfError(err)
	if a.json() || asksJSON(a.env.Args) {
		a.printErrorJSON(err, code, outcome, problems)
		return code
	}

	_, hasOwnOutcome := errors.AsType[outcomeError](err)
	isUnchanged := outcome == "" && !hasOwnOutcome
	if code == cli.ExitInterrupted && isUnchanged {
		fmt.Fprintln(a.streams.Wrapping(a.streams.Err), "interrupted; nothing was changed")
		return code
	}

	a.printProblems(problems)
	if outcome != "" {
		fmt.Fprintln(a.streams.Wrapping(a.streams.Err), a.name()+": "+cli.Lines(outcome))
	}
	return code
}

// problemsOfError returns the problems that are printed for err, with complete commands in their remedies.
func (a *app) problemsOfError(err error) problem.Problems {
	problems := problem.ProblemsOf(err).WithCommands(a.complete)

	usage, isUsage := errors.AsType[*usageError](err)
	hasNoOwnCode := len(problems) == 1 && problems[0].Code == problem.CodeFailed
	if isUsage && hasNoOwnCode {
		problems[0].Code = problem.CodeUsage
		problems[0].Remedy = a.withFlags(usage.remedy)
	}

	if a.timeout > 0 && errors.Is(err, context.DeadlineExceeded) {
		problems = append(problems, problem.Problem{
			Severity: problem.Error,
			Code:     problem.CodeTimeout,
			Message:  fmt.Sprintf("the whole operation took longer than --timeout %s", a.timeout),
			Remedy:   "give it more time",
		})
	}
	return problems
}

// outcomeOfError says in what state a failed operation has left the cluster. It returns "" if none had begun.
func (a *app) outcomeOfError(err error) string {
	if open, ok := errors.AsType[*operation.UnfinishedOpError](err); ok {
		if open.Stood != "" {
			return open.Stood + "; " + a.describeUnfinished(open)
		}
		return a.describeUnfinished(open)
	}

	if undone, ok := errors.AsType[*operation.UndoneError](err); ok {
		if undone.Stood != "" {
			return undone.Stood + "; what came after that failed and has been undone"
		}
		return "failed; everything that was done has been undone"
	}
	return ""
}

// describeUnfinished says why an operation is unfinished, and which command continues it.
func (a *app) describeUnfinished(open *operation.UnfinishedOpError) string {
	if open.NotRestored {
		return "the rollback has ended, but the cluster is not as it was before"
	}

	if open.IsPaused {
		resume := proposal(append([]string{"-H", open.Node, "op", "resume"}, a.resumeFlags...)...)
		return a.withFlags(fmt.Sprintf("operation %s is paused; to continue: %s", open.ID, resume)) +
			a.withFlags("; to end it: "+proposal("-H", open.Node, "op", "undo"))
	}

	verb := "resume"
	if open.Undo != nil {
		verb = "undo"
	}
	command := proposal("-H", open.Node, "op", verb)
	return a.withFlags(fmt.Sprintf("operation %s stopped midway; when the cause is fixed: %s", open.ID, command))
}

// printErrorJSON prints the error document of -o json on stderr.
func (a *app) printErrorJSON(err error, code int, outcome string, problems problem.Problems) {
	list := make([]cli.Problem, 0, len(problems))
	for _, p := range problems {
		list = append(list, cli.Problem{Code: string(p.Code), Node: p.Node, Message: a.withName(p.Message), Remedy: p.Remedy})
	}

	message := outcome
	if message == "" {
		message = a.withName(err.Error())
	} else if down, ok := errors.AsType[*risk.DownError](err); ok {
		message = down.What + "; " + message
	}

	// If stderr cannot be written, nothing can report that.
	_ = cli.ErrorJSON(a.streams.Err, code, message, list)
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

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

// tellsState wraps an error whose own words say what has become of the cluster. They are printed after an interrupt too.
type tellsState struct{ error }

func (e tellsState) Unwrap() error { return e.error }

// exitCode returns the exit code for err. The variable exitCodes lists what they mean.
func exitCode(ctx context.Context, err error) int {
	if err == nil {
		return cli.ExitOK
	}
	interrupted := errors.Is(err, errInterrupted) || errors.Is(context.Cause(ctx), errInterrupted)
	problems := problem.ProblemsOf(err).Errors()
	if news, ok := errors.AsType[badNews](err); ok {
		return news.code
	}
	if _, ok := errors.AsType[*usageError](err); ok || problems.Has(problem.Usage) {
		return cli.ExitUsage
	}
	if _, ok := errors.AsType[*operation.UnfinishedOpError](err); ok {
		return cli.ExitPartial
	}
	if interrupted {
		return cli.ExitInterrupted
	}
	if _, ok := errors.AsType[*operation.UndoneError](err); !ok && problems.Has(problem.Unreachable) {
		return cli.ExitUnreachable
	}
	return cli.ExitFailed
}

// reportError prints what went wrong and returns the exit code.
func (a *app) reportError(ctx context.Context, err error) int {
	code := exitCode(ctx, err)
	if _, shown := errors.AsType[badNews](err); err == nil || shown {
		return code
	}
	problems := problem.ProblemsOf(err).WithCommands(a.complete)
	if wrong, ok := errors.AsType[*usageError](err); ok && len(problems) == 1 && problems[0].Code == problem.CodeFailed {
		problems[0].Code, problems[0].Remedy = problem.CodeUsage, a.withFlags(wrong.remedy)
	}
	if a.timeout > 0 && errors.Is(err, context.DeadlineExceeded) {
		problems = append(problems, problem.Problem{Severity: problem.Error, Code: problem.CodeTimeout,
			Message: fmt.Sprintf("the whole operation took longer than --timeout %s", a.timeout), Remedy: "give it more time"})
	}
	head := ""
	if open, ok := errors.AsType[*operation.UnfinishedOpError](err); ok {
		verb := "resume"
		if open.Undo != nil {
			verb = "undo"
		}
		head = a.withFlags(fmt.Sprintf("operation %s stopped midway; when the cause is fixed: %s", open.ID, proposal("-H", open.Node, "op", verb)))
		if open.IsPaused {
			resume := proposal(append([]string{"-H", open.Node, "op", "resume"}, a.resumeFlags...)...)
			head = a.withFlags(fmt.Sprintf("operation %s is paused; to continue: %s", open.ID, resume)) +
				a.withFlags("; to end it: "+proposal("-H", open.Node, "op", "undo"))
		}
		if open.NotRestored {
			head = "the rollback has ended, but the cluster is not as it was before"
		}
		if open.Stood != "" {
			head = open.Stood + "; " + head
		}
	} else if undone, ok := errors.AsType[*operation.UndoneError](err); ok {
		head = "failed; everything that was done has been undone"
		if undone.Stood != "" {
			head = undone.Stood + "; what came after that failed and has been undone"
		}
	}
	if a.json() || asksJSON(a.env.Args) {
		list := make([]cli.Problem, 0, len(problems))
		for _, p := range problems {
			list = append(list, cli.Problem{Code: string(p.Code), Node: p.Node, Message: a.withName(p.Message), Remedy: p.Remedy})
		}
		message := head
		if message == "" {
			message = a.withName(err.Error())
		} else if down, ok := errors.AsType[*risk.DownError](err); ok {
			message = down.What + "; " + message
		}
		// If stderr cannot be written, nothing can report that.
		_ = cli.ErrorJSON(a.streams.Err, code, message, list)
		return code
	}
	if _, isTold := errors.AsType[tellsState](err); code == cli.ExitInterrupted && head == "" && !isTold {
		fmt.Fprintln(a.streams.Wrapping(a.streams.Err), "interrupted; nothing was changed")
		return code
	}
	a.printProblems(problems)
	if head != "" {
		fmt.Fprintln(a.streams.Wrapping(a.streams.Err), a.name()+": "+cli.Lines(head))
	}
	return code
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

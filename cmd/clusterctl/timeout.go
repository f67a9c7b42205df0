package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
)

// timeoutError is the cause of a context that --timeout ended.
type timeoutError struct{ limit time.Duration }

func (e timeoutError) Error() string {
	return fmt.Sprintf("the command timed out after %s (--timeout)", e.limit)
}

// commandContext returns ctx with the time limit of --timeout.
func (a *app) commandContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if a.timeout <= 0 {
		return context.WithCancel(ctx)
	}
	if a.deadline.IsZero() {
		a.deadline = time.Now().Add(a.timeout)
	}
	return context.WithTimeoutCause(ctx, a.timeout, timeoutError{a.timeout})
}

// isTimeout reports whether --timeout caused err. Steps have deadlines of their own, so the error alone cannot tell.
func (a *app) isTimeout(err error) bool {
	hasExpired := !a.deadline.IsZero() && !time.Now().Before(a.deadline)
	return hasExpired && (errors.Is(err, timeoutError{a.timeout}) || errors.Is(err, context.DeadlineExceeded))
}

// withTimeoutProblem returns the problems of err, one of which has the code "timeout". A general problem that already
// reports the timeout gets that code, so that nothing is said twice.
func (a *app) withTimeoutProblem(problems problem.Problems, err error) problem.Problems {
	message := timeoutError{a.timeout}.Error()
	i := slices.IndexFunc(problems, func(p problem.Problem) bool {
		isGeneral := p.Node == "" && p.Code == problem.CodeFailed
		return isGeneral && (strings.Contains(p.Message, message) || p.Message == context.DeadlineExceeded.Error())
	})
	if i < 0 {
		i = len(problems)
		problems = append(problems, problem.Problem{Severity: problem.Error})
	}

	timeout := &problems[i]
	timeout.Code = problem.CodeTimeout
	if !strings.Contains(timeout.Message, message) {
		timeout.Message = message
	}

	_, isUnfinished := errors.AsType[*operation.UnfinishedOpError](err)
	canBeRepeated := !isUnfinished && operation.Stood(err) == ""
	if canBeRepeated && timeout.Remedy == "" {
		timeout.Remedy = "Try again with a longer timeout."
	}
	return problems
}

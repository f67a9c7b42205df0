package operation

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// UnfinishedOpError reports that an operation stopped midway and could not be
// rolled back on every node. The nodes keep the journal of the operation, unless
// NotRestored is set.
type UnfinishedOpError struct {
	ID          string
	Node        string // a node that took part, for the option -H
	Cause       error  // why the operation stopped
	Undo        error  // why the rollback failed; nil if it was not tried
	CommitPoint string // the commit point at which the rollback stopped; "": none

	// NotRestored is set if the rollback ran to its end, but the cluster is not as it was. Undo
	// then lists what differs, with remedies. The operation no longer blocks other changes.
	NotRestored bool
	// IsPaused is set if the plan stays open after a failure by design: see Plan.Pauses.
	IsPaused bool
}

func (e *UnfinishedOpError) Error() string {
	if e.NotRestored {
		return fmt.Sprintf("%v\nthe rollback did not fully restore the cluster: %v", e.Cause, e.Undo)
	}
	s := fmt.Sprintf("the operation did not complete: %v", e.Cause)
	if e.Undo != nil {
		s += fmt.Sprintf("\nthe rollback is incomplete: %v", e.Undo)
	}
	return s
}

// Unwrap returns the cause and, if the rollback failed, the error of the rollback.
func (e *UnfinishedOpError) Unwrap() []error {
	if e.Undo == nil {
		return []error{e.Cause}
	}
	return []error{e.Cause, e.Undo}
}

// Problems returns what is wrong: first the cause, then why the rollback failed.
func (e *UnfinishedOpError) Problems() problem.Problems {
	return append(problem.ProblemsOf(e.Cause), problem.ProblemsOf(e.Undo)...)
}

// UndoneError reports that an operation failed and was rolled back, to its last
// commit point if it had reached one. The nodes were read afterwards, and are as they were.
type UndoneError struct {
	Cause       error
	CommitPoint string // the commit point at which the rollback stopped; "": everything was rolled back
}

// CommitPointOf returns the commit point that a plan had passed when it failed with err, or "". The changes up
// to that point are committed, and were not rolled back. See Step.CommitPoint.
func CommitPointOf(err error) string {
	if u, ok := errors.AsType[*UndoneError](err); ok {
		return u.CommitPoint
	}
	if u, ok := errors.AsType[*UnfinishedOpError](err); ok {
		return u.CommitPoint
	}
	return ""
}

func (e *UndoneError) Error() string { return e.Cause.Error() }

func (e *UndoneError) Unwrap() error { return e.Cause }

func (r *run) unfinishedError(cause, undo error, commitPoint string) *UnfinishedOpError {
	e := &UnfinishedOpError{ID: r.Entry.ID, Node: r.Names()[0], Cause: cause, Undo: undo, CommitPoint: commitPoint}

	isFailure := func(p problem.Problem) bool { return p.Code != problem.CodeNotRestored }
	e.NotRestored = undo != nil && !slices.ContainsFunc(problem.ProblemsOf(undo), isFailure)

	for _, name := range r.Names() {
		if r.Connection(name) != nil {
			e.Node = name
			break
		}
	}
	return e
}

// endedByOther returns the error of a run whose operation another clusterctl has
// ended. That clusterctl has already reported the outcome.
func (r *run) endedByOther() error {
	remedy := howto.Step("Check the current state of the cluster", howto.Tool("status"))
	return problem.Problems{problem.New(problem.CodeChanged, "", remedy,
		"another clusterctl process finished or rolled back operation %s while this one was stalled", r.Entry.ID)}
}

// withPackageRemedy adds a remedy to the error of a step in which a package manager has failed.
func withPackageRemedy(act node.Act, err error) error {
	failed, ok := errors.AsType[*problem.NodeError](err)
	isStepFailure := ok && failed.Code == problem.CodeStep
	if isStepFailure && op.Means(op.RunsPackageManager, act.Ops...) {
		failed.Code = problem.CodePackages
		failed.Remedy = howto.Say(packageRemedy(failed.Err.Error()))
		if act.Soft && op.Means(op.PreparesMachine, act.Ops...) {
			failed.Code = problem.CodeLeftToDo
			failed.Remedy = howto.Step("The node will join without these packages. If the cluster needs them, install them manually")
		}
	}
	return err
}

// packageRemedy returns what to do about the output of a package manager that has failed.
func packageRemedy(output string) string {
	says := func(pattern string) bool { return regexp.MustCompile("(?i)" + pattern).MatchString(output) }
	switch {
	case says(`could not get lock|unable to lock|(is|already) locked by`):
		return "Wait for the other package manager on the node to finish, then try again."
	case says(`no space left|enough free space|more space needed|disk is full`):
		return "Free some disk space on the node, then try again."
	case says(`unable to locate|no installation candidate|no match for|not found in package|no provider`),
		says(`failed to fetch|resolv|repositor`):
		return "Check that the node's package repositories are configured correctly and reachable."
	}
	return "Run the package manager on the node manually to see the full output."
}

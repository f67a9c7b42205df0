package operation

import (
	"cmp"
	"errors"
	"regexp"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// withTitle returns a step as the progress shows it. A step that prepares machines names them,
// because it skips those that need nothing. If their changes differ, the phase already names them.
func withTitle(step node.Step) node.Step {
	if actHas(step.Do, op.PreparesMachine) {
		step.What = cmp.Or(step.Phase, step.What+" on "+problem.NamesOrCount(step.Do.Nodes))
	}
	return step
}

// withPackageRemedy adds a remedy to the error of a step in which a package manager has failed.
func withPackageRemedy(act node.Act, err error) error {
	failed, ok := errors.AsType[*problem.NodeError](err)
	isStepFailure := ok && failed.Code == problem.CodeStep
	if isStepFailure && actHas(act, op.RunsPackageManager) {
		failed.Code = problem.CodePackages
		failed.Remedy = packageRemedy(failed.Err.Error())
		if act.Soft && actHas(act, op.PreparesMachine) {
			failed.Code = problem.CodeLeftToDo
			failed.Remedy = "The node will join without these packages. If the cluster needs them, install them manually."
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

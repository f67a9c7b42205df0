package operation

import (
	"errors"
	"regexp"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// withTitle returns a step as the progress shows it. A step that prepares machines names them,
// because it skips those that need nothing.
func withTitle(step node.Step) node.Step {
	if actHas(step.Do, op.PreparesMachine) {
		step.What += " on " + problem.NamesOrCount(step.Do.Nodes)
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
			failed.Remedy = "the node joins without them; if the cluster needs them, install them by hand"
		}
	}
	return err
}

// packageRemedy returns what to do about the output of a package manager that has failed.
func packageRemedy(output string) string {
	says := func(pattern string) bool { return regexp.MustCompile("(?i)" + pattern).MatchString(output) }
	switch {
	case says(`could not get lock|unable to lock|(is|already) locked by`):
		return "wait until the other package manager is done there, and run this again"
	case says(`no space left|enough free space|more space needed|disk is full`):
		return "make room there, and run this again"
	case says(`unable to locate|no installation candidate|no match for|not found in package|no provider`),
		says(`failed to fetch|resolv|repositor`):
		return "check the package sources there, and that the machine reaches them"
	}
	return "run the same command there to see more"
}

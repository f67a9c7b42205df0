package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"clusterctl/internal/lists"
	"clusterctl/test/suite"
)

// releaseChecks are the make targets that have to pass besides the node tests.
var releaseChecks = []string{"test", "test-sim", "race", "lint", "cross"}

// runRelease runs what has not passed on this source tree yet. It continues after a failure. If the tests are not the
// whole set, it leaves out the other checks.
func runRelease(ctx context.Context, runner *suite.Runner, tests []suite.Test, isWhole bool) error {
	if os.Getenv(programVariable) != "" {
		return fmt.Errorf("unset %s: the release gate tests the program of this source tree", programVariable)
	}
	tree, err := suite.SourceTree(".")
	if err != nil {
		return err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	results, err := suite.OpenResults(filepath.Join(cache, "clusterctl", "release"), tree)
	if err != nil {
		return err
	}
	manual, err := suite.ReadManual(".")
	if err != nil {
		return err
	}
	results.Verify = func() error { return checkUnchanged(tree) }
	runner.Results = results

	pending := lists.Filter(tests, func(t suite.Test) bool { return !results.HasPassed(t.String(), manual) })
	fmt.Printf("release: %d of them have passed on source tree %.12s; the results are in %s\n", len(tests)-len(pending), tree, results.Path)

	var failures []error
	if isWhole {
		for _, target := range releaseChecks {
			failures = append(failures, runCheck(ctx, results, target, manual))
		}
	}
	if len(pending) > 0 && ctx.Err() == nil {
		failures = append(failures, buildAndRun(ctx, runner, pending))
	}

	if ctx.Err() != nil {
		return errors.New("release: interrupted; run the same command again to continue")
	}
	if err := errors.Join(failures...); err != nil {
		return err
	}
	if now, err := suite.ReadManual("."); err != nil || !slices.Equal(now, manual) {
		return cmp.Or(err, errors.New("release: the manual changed during the run; run the same command again to repeat its tests"))
	}
	if isWhole {
		fmt.Printf("release: everything has passed on source tree %s\n", tree)
	}
	return nil
}

// runCheck runs a make target unless it has passed. The unit tests check the whole manual.
func runCheck(ctx context.Context, results *suite.Results, target string, manual suite.Pages) error {
	name := "make " + target
	if results.HasPassed(name, manual) || ctx.Err() != nil {
		return nil
	}

	cmd := exec.CommandContext(ctx, "make", target)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	err := cmd.Run()
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	var read suite.Pages
	if target == "test" {
		read = manual.Whole()
	}
	return errors.Join(err, results.Add(name, err == nil, read))
}

// checkUnchanged fails if the sources are no longer those for which the results are recorded.
func checkUnchanged(tree string) error {
	now, err := suite.SourceTree(".")
	if err != nil || now == tree {
		return err
	}
	return errors.New("the source tree changed during the run, so this result is not recorded")
}

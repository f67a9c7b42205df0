// Command run runs a suite of node tests. Start it in the root of the module, as the Makefile does.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	"clusterctl/internal/dev/suite"
)

const usage = "usage: go run ./internal/dev/suite/run [flags] containers|vms|workloads|pve|short|long|ci"

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	runner := &suite.Runner{Out: os.Stdout}
	flag.BoolVar(&runner.IsVerbose, "v", false, "also print the output of tests that pass")
	flag.DurationVar(&runner.Timeout, "timeout", 40*time.Minute, "the limit for one test")
	share := flag.Uint("share", 0, "the share that ci runs, modulo the number of shares")
	pattern := flag.String("run", "", "only the tests whose names match this `regexp`")
	onlyLists := flag.Bool("list", false, "list the tests, and do not run them")
	flag.Parse()
	if flag.NArg() != 1 {
		return errors.New(usage)
	}
	wanted, err := regexp.Compile(*pattern)
	if err != nil {
		return err
	}
	tests, err := choose(flag.Arg(0), *share)
	if err != nil {
		return err
	}
	tests = slices.DeleteFunc(tests, func(t suite.Test) bool { return !wanted.MatchString(t.Name) })
	if len(tests) == 0 {
		return errors.New("no test matches\n" + usage)
	}
	fmt.Printf("%s: %d node tests", flag.Arg(0), len(tests))
	if estimate := suite.Estimate(tests); estimate > 0 {
		fmt.Printf(", about %v", estimate)
	}
	fmt.Println()
	if !*onlyLists {
		return buildAndRun(runner, tests)
	}
	for _, t := range tests {
		fmt.Printf("%s  ./%s\n", t.Name, t.Dir)
	}
	return nil
}

func choose(name string, share uint) ([]suite.Test, error) {
	tests, err := suite.Find(os.DirFS("."))
	if err != nil {
		return nil, err
	}
	if name != "ci" {
		return suite.Choose(tests, name), nil
	}
	shares, err := suite.Shares(tests, suite.CILimit)
	if err != nil {
		return nil, err
	}
	share %= uint(len(shares))
	fmt.Printf("ci: of the shares 0 to %d, this is %d; make test-ci SHARE=%[2]d repeats it\n", len(shares)-1, share)
	return shares[share], nil
}

// buildAndRun compiles everything first, because a compiler beside a lab takes the processors from corosync.
func buildAndRun(runner *suite.Runner, tests []suite.Test) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "clusterctl-suite")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	const programVariable = "CLUSTERCTL_TEST_PROGRAM"
	if os.Getenv(programVariable) == "" {
		program := filepath.Join(dir, "bin", "clusterctl")
		if err := runGo(ctx, "build", "-buildvcs=false", "-ldflags=-s -w", "-o", program, "./cmd/clusterctl"); err != nil {
			return err
		}
		if err := os.Setenv(programVariable, program); err != nil {
			return err
		}
	}
	runner.Binaries = map[string]string{}
	for _, t := range tests {
		if runner.Binaries[t.Dir] != "" {
			continue
		}
		runner.Binaries[t.Dir] = filepath.Join(dir, t.Dir+".test")
		if err := runGo(ctx, "test", "-c", "-tags=node", "-ldflags=-s -w", "-o", runner.Binaries[t.Dir], "./"+t.Dir); err != nil {
			return err
		}
	}
	began := time.Now()
	if err := runner.Run(ctx, tests); err != nil {
		return err
	}
	fmt.Printf("%d node tests passed in %v\n", len(tests), time.Since(began).Round(time.Second))
	return nil
}

func runGo(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // the programs also run on the nodes
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
}

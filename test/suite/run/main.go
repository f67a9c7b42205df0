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
	"syscall"
	"time"

	"clusterctl/internal/lists"
	"clusterctl/test/suite"
)

const usage = "usage: go run ./test/suite/run [flags] containers|vms|workloads|pve|short|long|ci|nightly|release"

// programVariable names the clusterctl that the tests run.
const programVariable = "CLUSTERCTL_TEST_PROGRAM"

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
	night := flag.Uint("night", 0, "the share that nightly runs, modulo the number of shares")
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
	name := flag.Arg(0)
	tests, err := choose(name, *night)
	if err != nil {
		return err
	}
	tests = lists.Filter(tests, func(t suite.Test) bool { return wanted.MatchString(t.Name) })
	if len(tests) == 0 {
		return errors.New("no test matches\n" + usage)
	}
	fmt.Printf("%s: %d node tests, about %v\n", name, len(tests), suite.Estimate(tests))
	if *onlyLists {
		for _, t := range tests {
			fmt.Println(t)
		}
		return nil
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if name == "release" {
		return runRelease(ctx, runner, tests, *pattern == "")
	}
	return buildAndRun(ctx, runner, tests)
}

func choose(name string, night uint) ([]suite.Test, error) {
	tests, err := suite.Find(os.DirFS("."))
	if err != nil {
		return nil, err
	}
	if name != "nightly" {
		return suite.Choose(tests, name), nil
	}
	shares, err := suite.Nights(tests, suite.NightlyLimit)
	if err != nil {
		return nil, err
	}
	share := int(night) % len(shares)
	fmt.Printf("nightly: share %d of %d\n", share+1, len(shares))
	return shares[share], nil
}

// buildAndRun compiles everything first, because a compiler beside a lab takes the processors from corosync.
func buildAndRun(ctx context.Context, runner *suite.Runner, tests []suite.Test) error {
	dir, err := os.MkdirTemp("", "clusterctl-suite")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()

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
		binary := filepath.Join(dir, t.Dir+".test")
		runner.Binaries[t.Dir] = binary
		if err := runGo(ctx, "test", "-c", "-vet=off", "-tags=node", "-ldflags=-s -w", "-o", binary, "./"+t.Dir); err != nil {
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

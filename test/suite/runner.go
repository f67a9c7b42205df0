package suite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"time"

	"clusterctl/internal/lists"
)

// Runner runs each test in a process of its own, and prints how long it took.
type Runner struct {
	Binaries  map[string]string // the compiled tests, by Test.Dir
	Timeout   time.Duration     // for one test
	IsVerbose bool              // also print the output of tests that pass
	Out       io.Writer
	Results   *Results // records each result; may be nil

	mu     sync.Mutex
	failed []string
	recaps strings.Builder
}

// Run runs all tests, even if some fail. It repeats the last messages of those, and its error names them.
func (r *Runner) Run(ctx context.Context, tests []Test) error {
	r.runAtOnce(ctx, labs, lists.Filter(tests, func(t Test) bool { return !t.IsAlone }))
	r.runAtOnce(ctx, 1, lists.Filter(tests, func(t Test) bool { return t.IsAlone }))
	if len(r.failed) > 0 {
		fmt.Fprint(r.Out, r.recaps.String())
		return fmt.Errorf("%d of %d tests failed: %s", len(r.failed), len(tests), strings.Join(r.failed, ", "))
	}
	return ctx.Err()
}

func (r *Runner) runAtOnce(ctx context.Context, count int, tests []Test) {
	var running sync.WaitGroup
	slots := make(chan struct{}, count)
	for _, t := range inOrder(tests) {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			began := time.Now()
			output, err := r.runAndRecord(ctx, t)
			r.report(t, time.Since(began), output, err)
			<-slots
		})
	}
	running.Wait()
}

// runAndRecord records the result of a test with the pages that it has opened, as they were when it began.
func (r *Runner) runAndRecord(ctx context.Context, t Test) ([]byte, error) {
	if r.Results == nil {
		return r.runOne(ctx, t)
	}
	manual, err := ReadManual(".")
	if err != nil {
		return nil, err
	}
	log, err := os.CreateTemp("", "clusterctl-opened")
	if err != nil {
		return nil, err
	}
	defer func() { _, _ = log.Close(), os.Remove(log.Name()) }()

	output, testErr := r.runOne(ctx, t, "-test.testlogfile="+log.Name())
	if ctx.Err() != nil { // an interrupted test has no result
		return output, testErr
	}
	read, err := manual.openedIn(log, t.Dir)
	testErr = errors.Join(testErr, err)
	return output, errors.Join(testErr, r.Results.Add(t.String(), testErr == nil, read))
}

var skipLine = regexp.MustCompile(`(?m)^ *--- SKIP: `)

func (r *Runner) runOne(ctx context.Context, t Test, flags ...string) ([]byte, error) {
	record, err := os.CreateTemp("", "clusterctl-record")
	if err != nil {
		return nil, err
	}
	defer func() { _, _ = record.Close(), os.Remove(record.Name()) }()

	cmd := exec.CommandContext(ctx, r.Binaries[t.Dir],
		"-test.run=^"+t.Name+"$", "-test.v", "-test.parallel=1", "-test.timeout="+r.Timeout.String())
	cmd.Args = append(cmd.Args, flags...)
	cmd.Dir, cmd.WaitDelay = t.Dir, time.Minute
	cmd.Env = append(cmd.Environ(), recordVariable+"="+record.Name())
	if t.Debian != "" {
		cmd.Env = append(cmd.Env, "CLUSTERCTL_TEST_DEBIAN="+t.Debian)
	}
	output, err := cmd.CombinedOutput()
	if err != nil {
		return output, err
	}
	if skipLine.Match(output) || !strings.Contains(string(output), "--- PASS: "+t.Name+" ") {
		return output, errors.New("the test, or a part of it, did not run")
	}
	recorded, err := io.ReadAll(record)
	if err != nil {
		return output, err
	}
	if missing := notRun(t.Commands, string(recorded)); len(missing) > 0 {
		return output, fmt.Errorf("//suite:runs names commands that never succeeded: %s", strings.Join(missing, ", "))
	}
	return output, nil
}

func (r *Runner) report(t Test, took time.Duration, output []byte, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil || r.IsVerbose {
		fmt.Fprintf(r.Out, "%s", output)
	}
	line := fmt.Sprintf("%4.0fs  %v  (declared: %.0fs)", took.Seconds(), t, t.Duration.Seconds())
	if err != nil {
		r.failed = append(r.failed, t.Name)
		r.recaps.WriteString(summarizeFailures(string(output)))
		fmt.Fprintf(r.Out, "FAIL %s: %v\n", line, err)
		return
	}
	fmt.Fprintf(r.Out, "ok   %s\n", line)
}

//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/sshtest"
)

// timedOut returns the parts of a run whose --timeout has expired, and the context that it has ended.
func timedOut(t *testing.T) (*shared, context.Context) {
	sh := testShared(Env{})
	sh.runner.timeout = time.Nanosecond
	ctx, cancel := sh.runner.commandContext(t.Context())
	t.Cleanup(cancel)
	<-ctx.Done()
	return sh, ctx
}

func TestAnExpiredTimeoutIsReportedOnceWithItsCode(t *testing.T) {
	sh, ctx := timedOut(t)
	cause := context.Cause(ctx)

	const tryAgain = "Try again with a longer timeout."
	onlyTimeout := []problem.Code{problem.CodeTimeout}
	for name, tt := range map[string]struct {
		err        error
		wantCodes  []problem.Code
		wantRemedy string
	}{
		"while waiting":  {cause, onlyTimeout, tryAgain},
		"while planning": {ctx.Err(), onlyTimeout, tryAgain},
		"rolled back":    {&operation.UndoneError{Cause: cause}, onlyTimeout, tryAgain},
		"with details":   {fmt.Errorf("%w; the simulated failure was ended early", cause), onlyTimeout, tryAgain},
		"committed":      {&operation.UndoneError{Cause: cause, CommitPoint: "the nodes have been restarted"}, onlyTimeout, ""},
		"paused":         {&operation.UnfinishedOpError{Cause: cause, IsPaused: true}, onlyTimeout, ""},
		"failed rollback": {
			&operation.UnfinishedOpError{Cause: cause, Undo: errors.New("no space left on device")},
			[]problem.Code{problem.CodeTimeout, problem.CodeFailed}, "",
		},
		"of a step": {fmt.Errorf("cannot read the journal: %w", ctx.Err()), []problem.Code{problem.CodeFailed, problem.CodeTimeout}, tryAgain},
		"late node": {
			&problem.NodeError{Node: "n3", Code: problem.CodeUnreachable, Err: cause},
			[]problem.Code{problem.CodeUnreachable, problem.CodeTimeout}, tryAgain,
		},
	} {
		t.Run(name, func(t *testing.T) {
			problems := sh.runner.problemsOfError(tt.err)
			var codes []problem.Code
			for _, p := range problems {
				codes = append(codes, p.Code)
			}
			if !slices.Equal(codes, tt.wantCodes) {
				t.Fatalf("got the codes %v, want %v", codes, tt.wantCodes)
			}

			timeout := problems[slices.Index(codes, problem.CodeTimeout)]
			if !strings.HasPrefix(timeout.Message, "the command timed out after 1ns (--timeout)") || timeout.Remedy.String() != tt.wantRemedy {
				t.Errorf("got %q, with the remedy %q", timeout.Message, timeout.Remedy.String())
			}
		})
	}
}

func TestOtherFailuresAreNotBlamedOnTheTimeout(t *testing.T) {
	check := func(sh *shared, err error) {
		t.Helper()
		if problems := sh.runner.problemsOfError(err); len(problems) != 1 || problems[0].Code != problem.CodeFailed {
			t.Errorf("--timeout %s, error %q: got %+v", sh.runner.timeout, err, problems)
		}
	}

	expired, _ := timedOut(t)
	check(expired, errors.New("no space left on device"))

	for _, timeout := range []time.Duration{0, time.Hour} {
		sh := testShared(Env{})
		sh.runner.timeout = timeout
		_, cancel := sh.runner.commandContext(t.Context())
		cancel()
		check(sh, fmt.Errorf("a step has its own limit: %w", context.DeadlineExceeded))
	}
}

func TestTheJSONMessageNamesTheTimeout(t *testing.T) {
	sh, ctx := timedOut(t)
	var stderr strings.Builder
	sh.ui.output, sh.ui.Err = "json", &stderr

	code := sh.runner.reportError(t.Context(), ctx.Err())
	if code != cli.ExitFailed || !strings.Contains(stderr.String(), `"exit":1,"message":"the command timed out after 1ns`) {
		t.Errorf("exit code %d: %s", code, stderr.String())
	}
}

func TestATimeoutOnASilentHostIsReportedInPlainWords(t *testing.T) {
	key := filepath.Join(t.TempDir(), "id")
	if _, err := sshtest.WriteIdentity(key); err != nil {
		t.Fatal(err)
	}
	silent := sshtest.New(t, sshtest.Config{Hang: sshtest.AfterTCP})

	cmd := ownProcess(t, "", "status", "-H", silent.Addr(), "-i", key, "--timeout", "200ms", "-o", "json")
	out, err := cmd.CombinedOutput()
	text := string(out)
	if err == nil || !strings.Contains(text, `"code":"timeout"`) || strings.Contains(text, "context deadline") {
		t.Errorf("it ended with %v, and printed: %s", err, text)
	}
}

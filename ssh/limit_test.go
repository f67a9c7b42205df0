//go:build unix

package ssh_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"clusterctl/ssh"
)

// withSufficientLimit is for tests in which one time limit must outlast real work, such as a handshake, and then expire.
// No fixed limit suits all machines, so it grows for as long as try returns an error to say that it expired too early.
// All other failures are for try to report at once.
func withSufficientLimit(t *testing.T, limit time.Duration, try func(limit time.Duration) (tooEarly error)) {
	t.Helper()
	for ; ; limit *= 3 {
		err := try(limit)
		if err == nil {
			return
		}
		if limit > 20*time.Second {
			t.Fatalf("even with a limit of %v: %v", limit, err)
		}
		t.Logf("a limit of %v is too short here: %v", limit, err)
	}
}

// checkTimeoutStage fails the test unless err is a timeout of n1. It returns an error if that came at another stage.
func checkTimeoutStage(t *testing.T, err error, stage ssh.Stage) error {
	t.Helper()
	e, ok := errors.AsType[*ssh.DialError](err)
	if !ok || e.Target != "n1" || !errors.Is(err, ssh.ErrTimeout) {
		t.Fatalf("error %v, want a DialError of n1 with ErrTimeout", err)
	}
	if e.Stage != stage {
		return fmt.Errorf("stage %s was not reached: %w", stage, err)
	}
	return nil
}

//go:build unix

package ssh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
)

func TestAFailedDialHasOneCause(t *testing.T) {
	at := func(address string, stage Stage, err error) *DialError {
		return &DialError{Target: "n3", Address: address, Stage: stage, Err: err}
	}
	timeout := fmt.Errorf("%w after 10s", ErrTimeout)
	denied := fmt.Errorf("%w (publickey)", ErrAuth)
	noSuchHost := &net.DNSError{Name: "n3", Err: "no such host"}
	refusedBehindJump := at("10.0.0.3:22", StageTCP, syscall.ECONNREFUSED)
	refusedBehindJump.via = "n1"

	for name, tt := range map[string]struct {
		attempts []*DialError
		want     string
	}{
		"the first address that resolves": {
			[]*DialError{at("n3:22", StageResolve, noSuchHost), at("10.0.0.3:22", StageTCP, timeout), at("10.0.1.3:22", StageTCP, timeout)},
			"n3: cannot connect to 10.0.0.3 port 22: connection timed out after 10s",
		},
		"the name is not repeated": {
			[]*DialError{at("n3:22", StageTCP, timeout)},
			"n3: cannot connect to port 22: connection timed out after 10s",
		},
		"a missing route says least": {
			[]*DialError{at("10.0.0.3:22", StageTCP, syscall.ENETUNREACH), at("10.0.1.3:22", StageTCP, timeout)},
			"n3: cannot connect to 10.0.1.3 port 22: connection timed out after 10s",
		},
		"a refusal shows that the host is up": {
			[]*DialError{at("10.0.0.3:22", StageTCP, timeout), refusedBehindJump},
			"n3: cannot connect to 10.0.0.3 port 22 from jump host n1: connection refused",
		},
		"a failed login before a timeout": {
			[]*DialError{at("root@10.0.0.3:22", StageAuth, timeout), at("root@10.0.1.3:22", StageAuth, denied)},
			"n3: cannot log in as root@10.0.1.3: permission denied (publickey)",
		},
		"a failed login before its repetition": {
			[]*DialError{at("root@10.0.0.3:22", StageAuth, alsoMatching(ErrAuth, errRepeatedLogin)), at("root@n3:22", StageAuth, denied)},
			"n3: cannot log in as root: permission denied (publickey)",
		},
		"a failed login to a jump host before a timeout": {
			[]*DialError{
				at("10.0.0.3:22", StageTCP, timeout),
				at("n1:22", StageJump, &DialError{Target: "n1", Address: "root@n1:22", Stage: StageAuth, Err: denied}),
			},
			"n3: jump host n1: cannot log in as root: permission denied (publickey)",
		},
		"an unknown host key before an attempt that it has ended": {
			[]*DialError{at("10.0.0.3:22", StageHostKey, ErrUnknownHostKey), at("root@10.0.1.3:22", StageAuth, context.Canceled)},
			"n3: host key verification failed on 10.0.0.3 port 22: unknown host key",
		},
		"a changed host key before everything else": {
			[]*DialError{
				at("root@n3:22", StageAuth, timeout), at("root@10.0.0.3:22", StageAuth, denied),
				at("10.0.1.3:22", StageHostKey, ErrHostKeyChanged),
			},
			"n3: host key verification failed on 10.0.1.3 port 22: host key has changed",
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := mostTellingFailure(Target{Name: "n3"}, tt.attempts)
			if got.Error() != tt.want {
				t.Errorf("got  %s\nwant %s", got, tt.want)
			}
			for _, attempt := range tt.attempts {
				if !errors.Is(got, attempt.Err) {
					t.Errorf("the error does not match %v", attempt.Err)
				}
			}
		})
	}
}

func TestAnAnswerAtAnotherAddressDoesNotHideADeadNode(t *testing.T) {
	got := mostTellingFailure(Target{Name: "n3"}, []*DialError{
		{Target: "n3", Address: "192.0.2.3:22", Stage: StageTCP, Err: ErrTimeout},
		{Target: "n3", Address: "root@10.0.0.3:22", Stage: StageAuth, Err: ErrAuth},
	})
	if want := "cannot connect to 192.0.2.3 port 22: connection timed out"; !strings.Contains(got.HowTo().String(), want) {
		t.Errorf("the remedy lacks %q: %s", want, got.HowTo().String())
	}
}

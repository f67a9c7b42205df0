package ssh

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestAHurriedDialGivesUpOnASilentHost(t *testing.T) {
	const never = time.Hour
	for _, tt := range []struct {
		name                   string
		hasTimeout             bool
		hurriedAt, attemptedAt time.Duration
		want                   time.Duration
	}{
		{name: "after the brief wait", want: 1500 * time.Millisecond},
		{name: "counted from the hurry", hurriedAt: 2 * time.Second, want: 3500 * time.Millisecond},
		{name: "a late attempt gets its own time", attemptedAt: 5 * time.Second, want: 6 * time.Second},
		{name: "not without a hurry", hurriedAt: never, want: never},
		{name: "not with a timeout of the user", hasTimeout: true, want: never},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				hurry := make(chan struct{})
				time.AfterFunc(tt.hurriedAt, func() { close(hurry) })
				d := &Dialer{timing: defaultTiming(), hasTimeout: tt.hasTimeout}
				ctx, giveUp := context.WithCancelCause(t.Context())
				h := d.newHurry(ctx, Target{Hurry: hurry})
				time.AfterFunc(never, func() { giveUp(nil) })

				time.Sleep(tt.attemptedAt)
				d.limitConnect(ctx, h, giveUp)
				<-ctx.Done()

				hasTimedOut := errors.Is(context.Cause(ctx), ErrTimeout)
				if got := time.Since(began); got != tt.want || hasTimedOut == (tt.want == never) {
					t.Errorf("ended after %v with %v, want %v", got, context.Cause(ctx), tt.want)
				}
			})
		})
	}
}

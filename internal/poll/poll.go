// Package poll has the loop in which clusterctl waits for something to happen. Unlike with go-retry, the first
// attempt is made even if the context has ended, and the body of a loop can return from its caller.
package poll

import (
	"context"
	"iter"
	"math"
	"time"
)

// NoLimit is the limit of a loop that ends only by its own decision, or with its context.
const NoLimit time.Duration = math.MaxInt64

// Pause returns the time between two attempts of a loop that has waited so long.
type Pause func(waited time.Duration) time.Duration

// Every returns a constant Pause.
func Every(d time.Duration) Pause { return func(time.Duration) time.Duration { return d } }

// Backoff returns a Pause for one loop. It doubles with each attempt, from first up to longest.
func Backoff(first, longest time.Duration) Pause {
	pause := first / 2
	return func(time.Duration) time.Duration {
		pause = min(2*pause, longest)
		return pause
	}
}

// Attempts yields the number of each attempt, from 0, until the limit has passed or ctx has ended. The first attempt
// is always made, and at once. A loop that runs to its end has not seen what it was waiting for.
func Attempts(ctx context.Context, limit time.Duration, pause Pause) iter.Seq[int] {
	return func(yield func(int) bool) {
		began := time.Now()
		for attempt := 0; yield(attempt); attempt++ {
			waited := time.Since(began)
			if waited > limit || !Sleep(ctx, pause(waited)) {
				return
			}
		}
	}
}

// Retries is Attempts for a caller that has already made the first one.
func Retries(ctx context.Context, limit time.Duration, pause Pause) iter.Seq[int] {
	return func(yield func(int) bool) {
		for attempt := range Attempts(ctx, limit, pause) {
			if attempt > 0 && !yield(attempt) {
				return
			}
		}
	}
}

// Sleep waits for a while. It returns false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Answer is the result of one attempt of a Wait.
type Answer int

// The answers.
const (
	Unknown Answer = iota // the read has failed
	Pending               // it is worth waiting longer
	Final                 // the outcome is known, for better or worse
)

// Wait is a wait for something that does not always answer, such as a cluster manager during an election.
type Wait struct {
	Limit   time.Duration // for the whole wait
	Silence time.Duration // for an unbroken series of failed reads
	Pause   Pause
}

// Until calls ask until its answer is final, a limit has passed, or ctx has ended. It returns the last answer.
func (w Wait) Until(ctx context.Context, ask func() Answer) (last Answer) {
	answeredAt := time.Now()
	for range Attempts(ctx, w.Limit, w.Pause) {
		last = ask()
		if last == Pending {
			answeredAt = time.Now()
		} else if last == Final || time.Since(answeredAt) > w.Silence {
			break
		}
	}
	return last
}

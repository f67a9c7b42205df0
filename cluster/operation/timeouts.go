package operation

import (
	"cmp"
	"context"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/internal/op"
)

// rollbackTimeout is the limit for a whole rollback, without its slow acts: see rollbackLimit.
const rollbackTimeout = 5 * time.Minute

var (
	stepTimeout    = op.TimeLimit() // of a step that has no slow operation
	restartTimeout = op.TimeLimit(op.RestartAfter("", "corosync"))
)

// grace returns Executor.Grace, or its default.
func (r *run) grace() time.Duration { return cmp.Or(r.Grace, 30*time.Second) }

// moreTime returns how much longer than usual each wait for corosync may take.
func (r *run) moreTime() time.Duration { return time.Duration(r.extraWait.Load()) }

// noteTimeouts raises moreTime if a member runs with longer timeouts than those
// seen so far.
func (r *run) noteTimeouts(rt *node.Runtime) {
	needed := int64(rt.MoreTime())
	for current := r.extraWait.Load(); needed > current; current = r.extraWait.Load() {
		if r.extraWait.CompareAndSwap(current, needed) {
			break
		}
	}

	if rt.Err == nil {
		r.knowsTimeouts.Store(true)
	}
}

// rollbackLimit returns how long the rollback of steps may take. extraWait is how much
// longer than usual each wait for corosync may take.
func rollbackLimit(steps []node.Step, extraWait time.Duration) time.Duration {
	limit := rollbackTimeout
	for _, s := range steps {
		for _, act := range s.Undo {
			limit += extraWait
			if l := op.TimeLimit(act.Ops...); l > stepTimeout {
				limit += l
			}
			if actHas(act, op.StartsPacemaker|op.RestartsUnit) { // the node must join first
				limit += stepTimeout
			}
			if len(act.Carry) > 0 { // corosync may have to be restarted
				limit += restartTimeout
			}
		}
	}
	return limit
}

// pauseFor waits for a while. It returns false if ctx has ended.
func pauseFor(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

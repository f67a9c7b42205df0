package watch

import (
	"context"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation/verify"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/poll"
)

// workload is software that runs on the cluster, and that an operation can harm.
type workload interface {
	// send passes an act on to next, as far as it is safe for the workload.
	send(ctx context.Context, step node.Step, next Sender) error
	// noteFailedUndo records that an optional undo act has failed on a node.
	noteFailedUndo(name string, step node.Step)
	// compare adds what a rollback has left different.
	compare(ctx context.Context, c *verify.Comparison)
}

// manager is a workload that moves services between the nodes.
type manager interface {
	workload

	// beforeMove forgets the last move, because step begins a new one.
	beforeMove(ctx context.Context, step node.Step)
	// beforeDrain records what has to leave these nodes. It fails if that is unknown.
	beforeDrain(ctx context.Context, nodes []string) error
	// beforeArrival records where the services run before a step lets them move to its nodes.
	beforeArrival(ctx context.Context, step node.Step)
	// awaitMoves waits for the moves that the step with this index has caused.
	awaitMoves(ctx context.Context, i int) error

	// isWatching reports whether there are services to ask about.
	isWatching() bool
	// read says whether they run, and notes their outages in the move. last is the previous answer, if there is one.
	read(ctx context.Context, last status) status
	// patience returns how long services may stay down while the manager is idle.
	patience() time.Duration
	// outageCode returns the code of a problem with its services.
	outageCode() problem.Code

	// repairs returns what the manager needs before it starts the services again. first is the earliest answer after the
	// failure, and home is a node that has just been undrained, or "".
	repairs(first, now status, home string) []node.Step
}

// state says whether the services run. Outages that the plan has announced do not count.
type state int

const (
	stateUnknown state = iota // no node can say
	stateDown
	stateRunning
)

// status is the answer of a manager.
type status struct {
	from      string // the node that has answered; "" if none has
	down      []string
	isBusy    bool       // something is being started, stopped or fenced
	isIdle    bool       // the manager has nothing left to try
	pacemaker *crm.State // nil on Proxmox VE
	inError   []string   // the guests that HA has given up
}

func (s status) state() state {
	switch {
	case s.from == "":
		return stateUnknown
	case len(s.down) > 0:
		return stateDown
	}
	return stateRunning
}

const (
	idleLimit      = 10 * time.Second // an idle Pacemaker may still wait for an attribute that an agent has just set
	promotionLimit = time.Minute      // agents set promotion scores in their monitors
	startLimit     = 10 * time.Minute // for a service that is known to be starting
)

// managerPause is a poll.Pause that grows slowly.
func managerPause(waited time.Duration) time.Duration {
	return 250*time.Millisecond + min(waited/40, time.Second)
}

// usualWait outlasts an election or a change of membership, during which a manager has no answer.
func (w *Watch) usualWait() poll.Wait {
	return poll.Wait{Limit: poll.NoLimit, Silence: w.Grace(), Pause: poll.Every(time.Second)}
}

// awaitRunning asks the manager until the services run, and returns its last answer. It passes each answer in which
// some are down to givesUp. A failed read never counts as success: it is repeated, and in the end the state is unknown.
func (w *Watch) awaitRunning(ctx context.Context, wait poll.Wait, givesUp func(status) bool) (last status) {
	wait.Until(ctx, func() poll.Answer {
		last = w.readAndTrack(ctx, last)
		switch {
		case last.state() == stateUnknown:
			return poll.Unknown
		case last.state() == stateRunning || givesUp(last):
			return poll.Final
		}
		return poll.Pending
	})
	return last
}

// readAndTrack asks the manager once. After a failure, it also records the services that it finds down.
func (w *Watch) readAndTrack(ctx context.Context, last status) status {
	if !w.manager.isWatching() {
		return status{}
	}
	now := w.manager.read(ctx, last)
	if w.recovery != nil {
		w.recovery.affected = lists.AppendNew(w.recovery.affected, now.down...)
	}
	return now
}

func howToUndrain(name string) howto.Remedy {
	return howto.Step("Return the node to service", howto.Tool("undrain", name))
}

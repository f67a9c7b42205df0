package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
)

// The fault Queue: all admins use --lock-timeout, and a rival runs the same command.

var queueScript = sync.OnceValue(func() string { return script.Named("queue.sh") })

// queueHead is the shell that plans next.
type queueHead struct {
	s   *session
	who string // as JSON
}

// awaitOthers is `await_others` of script/queue.sh.
func (c *conn) awaitOthers(ctx context.Context, args []string) ([]byte, error) {
	out, err := c.callMachine(ctx, "queue", 0, func(sh *shell) (any, error) {
		if err := sh.takeQuickStep(); err != nil {
			return nil, err
		}

		m := sh.m
		if !sh.waitUntil(time.Second, func() bool { return m.holder == nil }) {
			return json.Marshal(m.holder.who)
		}

		if args[0] == "lead" {
			if !sh.waitUntil(time.Second, func() bool { return m.head.s == nil || m.head.s.gone }) {
				return []byte(m.head.who), nil
			}
			m.head = queueHead{sh.s, args[1] + "}"}
		}

		return []byte("free\n"), nil
	})

	answer, _ := out.([]byte)
	return answer, err
}

// lockTimeout returns how long the admins of a schedule wait for each other: from 4 s to 10 minutes, or not at all.
func (s Schedule) lockTimeout() time.Duration {
	if i := slices.IndexFunc(s.Faults, func(f Fault) bool { return f.Kind == Queue }); i >= 0 {
		return 4 * s.Faults[i].For
	}

	return 0
}

// useQueue makes a Client wait for others, if the schedule says so.
func (p *player) useQueue(c *cluster.Client) {
	if p.s.lockTimeout() > 0 && !p.Broken[NoQueue] {
		c.LockTimeout = p.s.lockTimeout()
		allowScripts(c.Connector)
	}
}

// judgeRefusal checks that a command which has waited for a time was not refused because of another run, unless its time
// was up.
func (p *player) judgeRefusal(waited time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	isCreate := p.sc.Members == 0 && p.sc.backup == nil // Create makes its plan without a Client, and so without the queue
	if waited >= p.s.lockTimeout() || isCreate {
		return
	}

	codes := []problem.Code{problem.CodeHeld, problem.CodeChanged}
	hasOtherFault := slices.ContainsFunc(p.faults, func(f *Fault) bool { return f.hasStruck && f.Kind != Queue && f.Kind != Rival })
	if hasOtherFault {
		codes = codes[:1]
	}

	for _, said := range problem.ProblemsOf(err) {
		if slices.Contains(codes, said.Code) && !p.hasHadFault(nil, Interrupt) {
			p.Trouble(fmt.Sprintf("it gives up before its lock timeout: %s", said.Message))
		}
	}
}

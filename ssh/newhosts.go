package ssh

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"clusterctl/internal/lists"

	gossh "golang.org/x/crypto/ssh"
)

// Hosts with new keys are gathered for so long, while others are still being dialled, before the user is asked.
const (
	gatherAtMost  = 2 * time.Second
	gatherAtLeast = 100 * time.Millisecond
)

// newHosts collects the hosts with unknown keys, so that one prompt covers all hosts that are dialled together.
type newHosts struct {
	mu     sync.Mutex
	coming int // dials whose host has not shown its key yet
	hosts  []*newHost
	first  time.Time // when the first of hosts was added
	timer  *time.Timer
}

// newHost is a host with an unknown key, waiting for the user to decide whether to trust it.
type newHost struct {
	e        Endpoint
	key      gossh.PublicKey
	answered chan struct{}
	trusted  bool  // valid once answered is closed
	err      error // why there is no answer; valid once answered is closed
}

// expectHostKey notes that a host is dialled. The caller calls arrived when the host has shown its key, or the dial has failed.
func (d *Dialer) expectHostKey() (arrived func()) {
	count := func(n int) {
		d.newHosts.mu.Lock()
		defer d.newHosts.mu.Unlock()
		d.newHosts.coming += n
		d.scheduleQuestion()
	}
	count(1)
	return sync.OnceFunc(func() { count(-1) })
}

// scheduleQuestion sets the timer after which the user is asked. The caller holds the lock.
func (d *Dialer) scheduleQuestion() {
	h := &d.newHosts
	if len(h.hosts) == 0 {
		return
	}
	wait := gatherAtLeast
	if h.coming > 0 {
		wait = time.Until(h.first.Add(d.timing.gather))
	}
	if h.timer != nil {
		h.timer.Stop()
	}
	h.timer = time.AfterFunc(wait, d.askAboutHosts)
}

// isTrusted asks the user whether key is that of e, together with all hosts that are new too.
func (d *Dialer) isTrusted(ctx context.Context, e Endpoint, key gossh.PublicKey) (bool, error) {
	host := &newHost{e: e, key: key, answered: make(chan struct{})}
	d.newHosts.mu.Lock()
	if len(d.newHosts.hosts) == 0 {
		d.newHosts.first = time.Now()
	}
	d.newHosts.hosts = append(d.newHosts.hosts, host)
	d.scheduleQuestion()
	d.newHosts.mu.Unlock()
	var err error
	pauseTimeout(ctx, func() {
		select {
		case <-host.answered:
			err = host.err
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	})
	return err == nil && host.trusted, err
}

// askAboutHosts asks one question about all hosts that have been gathered.
func (d *Dialer) askAboutHosts() {
	d.newHosts.mu.Lock()
	hosts := d.newHosts.hosts
	d.newHosts.hosts = nil
	d.newHosts.mu.Unlock()
	if len(hosts) == 0 {
		return
	}
	answer, err := d.askUser(newHostsQuestion(hosts), false)
	answer = strings.ToLower(strings.TrimSpace(answer))
	for _, host := range hosts {
		host.trusted, host.err = answer == "y" || answer == "yes", err
		close(host.answered)
	}
}

// newHostsQuestion names each key once, with all names under which its host is dialled.
func newHostsQuestion(hosts []*newHost) string {
	names := map[string][]string{}
	var keys, commands []string
	for _, host := range hosts {
		commands = lists.AppendNew(commands, fingerprintCommand(host.key))
		key := describeKey(host.key)
		if names[key] == nil {
			keys = append(keys, key)
		}
		names[key] = append(names[key], host.e.hostNames()[0])
	}
	var b strings.Builder
	b.WriteString("The authenticity of these hosts can't be established:\n")
	for _, key := range keys {
		fmt.Fprintf(&b, "  %s: %s\n", strings.Join(names[key], ", "), key)
	}
	b.WriteString("To verify a fingerprint, run this on the host:\n  " + strings.Join(commands, "\n  ") + "\n")
	b.WriteString("Trust these keys? [y/N] ")
	return b.String()
}

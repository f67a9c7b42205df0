package ssh

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// maxPasswords is how often a password is asked for, as by ssh(1).
const maxPasswords = 3

var (
	errWrongPassword = errors.New("incorrect password")
	errNoPassword    = errors.New("no password given")
)

// passwords are those of one user. Most hosts have the same one. So a new one is tried on one host at a time, and the
// others wait for what that says. Outsiders (see Target.IsOutsider) take no part in this exchange.
type passwords struct {
	turn chan struct{} // holds an element while a password is asked for and tried

	mu      sync.Mutex
	latest  string            // the last one accepted by a host that is no outsider
	byHost  map[string]string // those accepted, by the host's address
	refused error             // why nobody is asked again
}

func newPasswords() *passwords {
	return &passwords{turn: make(chan struct{}, 1), byHost: map[string]string{}}
}

// knownFor returns the password that a host has accepted, or else the last one that another has.
func (p *passwords) knownFor(address string, isOutsider bool) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if password := p.byHost[address]; password != "" || isOutsider {
		return password
	}
	return p.latest
}

func (p *passwords) noteAccepted(address, password string, isOutsider bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.byHost[address] = password
	if !isOutsider {
		p.latest = password
	}
}

// stopAsking makes all later questions for a password fail with the error why.
func (p *passwords) stopAsking(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refused = why
}

func (p *passwords) whyNot() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.refused
}

// passwordTries are the tries to find the password that one host accepts.
type passwordTries struct {
	*passwords
	login      *passwords // those for another purpose, which are tried before the user is asked; may be nil
	address    string     // user@host:port
	isOutsider bool
	prompt     string
	d          *Dialer

	given   string   // the last one, which the host has not refused
	wrong   []string // those that it has refused
	asked   int
	hasTurn bool
	failed  error // why there is no further one
}

// nextPassword returns a password to try: one that this or another host has accepted, or else what the user answers.
func (t *passwordTries) nextPassword(ctx context.Context) (string, error) {
	if t.given == "" && t.failed == nil {
		t.given, t.failed = t.findPassword(ctx)
	}
	return t.given, t.failed
}

func (t *passwordTries) findPassword(ctx context.Context) (string, error) {
	for {
		for _, p := range []*passwords{t.passwords, t.login} {
			if p == nil {
				continue
			}
			if known := p.knownFor(t.address, t.isOutsider); known != "" && !slices.Contains(t.wrong, known) {
				return known, nil
			}
		}
		if t.hasTurn {
			break
		}
		pauseTimeout(ctx, func() {
			select {
			case t.turn <- struct{}{}:
				t.hasTurn = true
			case <-ctx.Done():
			}
		})
		if !t.hasTurn {
			return "", context.Cause(ctx)
		}
	}
	if err := t.whyNot(); err != nil {
		return "", err
	}
	if t.asked == maxPasswords {
		return "", errWrongPassword
	}
	t.asked++
	answer, err := t.d.askUser(t.prompt, true)
	if err == nil && answer == "" {
		err = errNoPassword
	}
	if err != nil {
		t.stopAsking(err)
	}
	return answer, err
}

// noteRefused notes that the host does not accept what it was given.
func (t *passwordTries) noteRefused() {
	if t.given != "" {
		t.wrong = append(t.wrong, t.given)
		t.given = ""
	}
}

// endTries lets the next host ask. isAccepted says whether the host has accepted the last password.
func (t *passwordTries) endTries(isAccepted bool) {
	if isAccepted && t.given != "" {
		t.noteAccepted(t.address, t.given, t.isOutsider)
	}
	if !isAccepted && t.asked == maxPasswords {
		t.stopAsking(errWrongPassword) // or the user would be asked for each host
	}
	if t.hasTurn {
		<-t.turn
		t.hasTurn = false
	}
}

// askUser asks the user. Meanwhile the timeouts of all dials are paused.
func (d *Dialer) askUser(question string, secret bool) (answer string, err error) {
	d.asking.Lock()
	defer d.asking.Unlock()
	d.stopwatch.pauseWhile(func() { answer, err = d.opts.Ask(question, secret) })
	return answer, err
}

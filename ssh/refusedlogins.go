package ssh

import (
	"errors"
	"fmt"
	"sync"

	gossh "golang.org/x/crypto/ssh"
)

// refusedLogins are those of one target. Its addresses mostly lead to the same machine, and one that has refused a login
// is not asked again by another address: sshd shuts out who fails too often (sshd_config(5), PerSourcePenalties).
type refusedLogins struct {
	mu   sync.Mutex
	seen map[string]string // addresses, by host key and what was offered
}

// errRepeatedLogin matches the error of a login that was not attempted, because it has been refused at another address.
var errRepeatedLogin = errors.New("authentication has already failed for this host")

// refusedKey is the context's key of the refusedLogins of a dial.
type refusedKey struct{}

func loginKey(e Endpoint, host gossh.PublicKey) string {
	return fmt.Sprintf("%q", []any{host.Marshal(), e.User, e.IdentityFiles, e.CertificateFiles, e.IdentityAgent, e.IdentitiesOnly, e.LoginMethods})
}

// noteRefusal notes that a host has refused the login of e with the error err.
func (r *refusedLogins) noteRefusal(e Endpoint, host gossh.PublicKey, err error) {
	if r == nil || !errors.Is(err, ErrAuth) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil {
		r.seen = map[string]string{}
	}
	r.seen[loginKey(e, host)] = e.hostPort()
}

// checkRepeated refuses a login that the same host has refused at another address.
func (r *refusedLogins) checkRepeated(e Endpoint, host gossh.PublicKey) error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if address := r.seen[loginKey(e, host)]; address != "" {
		return alsoMatching(fmt.Errorf("%w (not retried after authentication failed on %s)", ErrAuth, address), errRepeatedLogin)
	}
	return nil
}

package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"clusterctl/internal/howto"
)

// What sudo and the bash under it print to standard error while a password is wanted.
const (
	sudoPrompt = "clusterctl-sudo-password:"
	sudoReady  = "clusterctl-sudo-ready"
)

// errSudo is a sudo that refused to work without a password, or at all.
var errSudoRefused = errors.New("sudo failed")

// bootstrapWithPassword is bootstrap for a sudo that reads a password from its standard input. With -k it always does, or
// the password would be left for bash to read.
func bootstrapWithPassword() string {
	return strings.Replace(bootstrapCommand(true), "sudo -n -- bash --norc -c '",
		"sudo -k -S -p '"+sudoPrompt+"' -- bash --norc -c 'echo "+sudoReady+" >&2; ", 1)
}

// giveSudoPassword answers the questions of a sudo that bootstrapWithPassword has started, until bash runs. The password
// only ever passes through sudo's standard input. address is the one of the login, and host is the name for messages.
func (d *Dialer) giveSudoPassword(ctx context.Context, p *process, user, host, address string, isOutsider bool) error {
	tries := &passwordTries{
		passwords:  d.answered.passwordsFor("sudo", user),
		login:      d.answered.passwordsFor("login", user),
		address:    address,
		isOutsider: isOutsider,
		prompt:     fmt.Sprintf("[sudo] password for %s on %s: ", user, host),
		d:          d,
	}
	isAccepted := false
	defer func() { tries.endTries(isAccepted) }()
	ended := make(chan struct{})
	go func() {
		p.wait()
		close(ended)
	}()
	for answered := 0; ; {
		text := p.stderr.String()
		if strings.Contains(text, sudoReady) {
			isAccepted = true
			p.stderr.removeText("")
			return nil
		}
		if strings.Count(text, sudoPrompt) > answered {
			if answered++; answered > 1 {
				tries.noteRefused()
			}
			password, err := tries.nextPassword(ctx)
			if err == nil {
				_, err = io.WriteString(p.stdin, password+"\n")
			}
			if err != nil {
				return &remedyError{fmt.Errorf("%w: %w", errSudoRefused, err),
					howto.Step("Enter the password for " + user + ", allow sudo without a password (NOPASSWD: ALL), or log in as root")}
			}
			continue
		}
		select {
		case <-p.stderr.written:
		case <-ended:
			p.stderr.removeText(sudoPrompt)
			return startError(p, true, "")
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"clusterctl/internal/howto"

	gossh "golang.org/x/crypto/ssh"
)

// fromKnownHostsCommand is the file name of the lines that a KnownHostsCommand has printed.
const fromKnownHostsCommand = "KnownHostsCommand"

// askKnownHostsCommand returns what the KnownHostsCommand prints about e, or nothing if there is none. key is the one that
// the host has shown, or nil before that: then the command is asked which kinds of keys are known.
func (d *Dialer) askKnownHostsCommand(e Endpoint, key gossh.PublicKey) (knownHosts, error) {
	if len(e.KnownHostsCommand) == 0 {
		return nil, nil
	}
	reason, kind, encoded, fingerprint := "ORDER", "NONE", "NONE", "NONE"
	name := cmp.Or(e.HostKeyAlias, e.HostName) // without the port at first, as ssh(1) has it
	if key != nil {
		name = e.hostNames()[0]
		reason, kind, fingerprint = "HOSTNAME", key.Type(), gossh.FingerprintSHA256(key)
		encoded = strings.Fields(string(gossh.MarshalAuthorizedKey(key)))[1]
	}
	tokens := d.tokenReplacer(e, "%H", name, "%I", reason, "%t", kind, "%K", encoded, "%f", fingerprint)
	var args []string
	for _, arg := range e.KnownHostsCommand {
		args = append(args, tokens.Replace(expandEnv(arg)))
	}
	ctx, cancel := context.WithTimeoutCause(d.ctx, d.opts.ConnectTimeout, ErrTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.SysProcAttr = ownSession()
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if err != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
			err = fmt.Errorf("%w: %s", err, strings.TrimSpace(string(exit.Stderr)))
		}
		return nil, &remedyError{fmt.Errorf("KnownHostsCommand %s failed: %w", args[0], err),
			howto.Step("Check KnownHostsCommand in ssh_config")}
	}
	return parseKnownHosts(fromKnownHostsCommand, out, e.hostNames()), nil
}

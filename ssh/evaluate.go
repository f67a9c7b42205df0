package ssh

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"clusterctl/internal/howto"
)

// maxEvaluations is how many `ssh -G` run at a time. Hundreds at once would starve each other.
const maxEvaluations = 32

// evaluation is what ssh(1) makes of the configuration for one destination.
type evaluation struct {
	once   sync.Once
	values map[string][]string
	err    error
}

// evaluateSettings returns the settings that ssh(1) prints for a destination. It is asked once for each, since a Match exec may
// be slow.
func (d *Dialer) evaluateSettings(s *settings) (map[string][]string, error) {
	key := s.user + "@" + s.original
	d.mu.Lock()
	e := d.evaluation[key]
	if e == nil {
		e = &evaluation{}
		d.evaluation[key] = e
	}
	d.mu.Unlock()
	e.once.Do(func() {
		d.evaluating <- struct{}{}
		defer func() { <-d.evaluating }()
		text, err := d.printedSettings(s)
		if err != nil {
			e.err = fmt.Errorf("ssh_config: %w", err)
			return
		}
		e.values = readPrintedSettings(text, s)
	})
	return e.values, e.err
}

// printedSettings runs `ssh -G`.
func (d *Dialer) printedSettings(s *settings) (string, error) {
	program, err := exec.LookPath("ssh")
	if err != nil {
		return "", &remedyError{fmt.Errorf("%s requires the OpenSSH client, which is not installed", s.unsupported),
			howto.Step("Install the OpenSSH client, or use -F to specify a configuration file without this setting")}
	}
	if err := checkShellText(s.original, s.user); err != nil { // a Match exec may have them in its command
		return "", err
	}
	args := []string{"-G", "-T"}
	if !d.readsStandardFiles() {
		file, err := d.oneConfigFile()
		if err != nil {
			return "", err
		}
		args = append(args, "-F", file)
	}
	if s.user != "" {
		args = append(args, "-l", s.user)
	}
	ctx, cancel := context.WithTimeoutCause(d.ctx, d.opts.ConnectTimeout, ErrTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, append(args, "--", s.original)...)
	cmd.SysProcAttr = ownSession()
	cmd.WaitDelay = time.Second // for what a Match exec has left running
	var message bytes.Buffer
	cmd.Stderr = &message
	stdout, err := cmd.StdoutPipe() // unlike with Output, WaitDelay does not cut this short on a busy machine
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", err
	}
	out, readErr := io.ReadAll(stdout)
	if err = cmd.Wait(); err == nil || errors.Is(err, exec.ErrWaitDelay) {
		err = readErr
	}
	if ctx.Err() != nil {
		return "", fmt.Errorf("%s: %w", s.unsupported, context.Cause(ctx))
	}
	if err != nil {
		return "", errors.New(cmp.Or(strings.Join(strings.Fields(message.String()), " "), err.Error()))
	}
	return string(out), nil
}

// readsStandardFiles reports whether ssh(1) reads the same files if it is given none.
func (d *Dialer) readsStandardFiles() bool {
	u, err := user.Current()
	return err == nil && u.HomeDir == d.opts.Home &&
		slices.Equal(d.files, []string{filepath.Join(u.HomeDir, ".ssh", "config"), SystemConfig()})
}

// oneConfigFile returns a file for -F, of which ssh(1) takes only one. It is there until Close.
func (d *Dialer) oneConfigFile() (string, error) {
	if len(d.files) == 1 {
		return d.files[0], nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.allFiles != "" {
		return d.allFiles, nil
	}
	f, err := os.CreateTemp("", "clusterctl-ssh_config-")
	if err != nil {
		return "", err
	}
	d.allFiles = f.Name()
	pattern := strings.NewReplacer("*", `\*`, "?", `\?`, "[", `\[`) // for an Include has patterns
	for _, file := range d.files {
		if file, err = filepath.Abs(file); err != nil {
			break
		}
		fmt.Fprintf(f, "Include %s\n", quoteConfig(pattern.Replace(filepath.ToSlash(file))))
	}
	return f.Name(), errors.Join(err, f.Close())
}

// readPrintedSettings reads what `ssh -G` prints. That has all settings, and says of none whether it is only the default:
// so what is the default is left out where that makes a difference.
func readPrintedSettings(text string, s *settings) map[string][]string {
	values := map[string][]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), " ")
		values[strings.ToLower(key)] = append(values[strings.ToLower(key)], value)
	}
	values["hostname"] = []string{escapeTokens(strings.Join(values["hostname"], ""))}
	for _, key := range []string{"userknownhostsfile", "globalknownhostsfile", "knownhostscommand"} {
		if known := s.values[key]; slices.Equal(values[key], []string{strings.Join(known, " ")}) {
			values[key] = known // the output does not tell a blank in a name from one between two
		} else if _, args, err := splitConfigLine(key + " " + strings.Join(values[key], " ")); err == nil {
			values[key] = args
		}
	}
	if u, err := user.Current(); err == nil && slices.Equal(values["userknownhostsfile"], []string{u.HomeDir + "/.ssh/known_hosts", u.HomeDir + "/.ssh/known_hosts2"}) {
		delete(values, "userknownhostsfile")
	}
	usualIdentities := []string{"~/.ssh/id_rsa", "~/.ssh/id_ecdsa", "~/.ssh/id_ed25519"}
	if len(s.values["identityfile"]) == 0 && !slices.ContainsFunc(usualIdentities, func(f string) bool { return !slices.Contains(values["identityfile"], f) }) {
		delete(values, "identityfile")
	}
	for key, usual := range map[string]string{"user": s.localUser, "port": strconv.Itoa(defaultPort), "globalknownhostsfile": "/etc/ssh/ssh_known_hosts"} {
		if slices.Equal(values[key][:min(1, len(values[key]))], []string{usual}) {
			delete(values, key)
		}
	}
	return values
}

// checkShellText refuses a host or user that would not stay text in a command of ssh_config, where a shell gets them
// without quotes. ssh(1) refuses such names too (ssh.c, valid_hostname and valid_ruser).
func checkShellText(host, user string) error {
	const special = "'`\"$\\;&<>|(){}"
	if strings.HasPrefix(host, "-") || strings.ContainsFunc(host, func(r rune) bool {
		return strings.ContainsRune(special, r) || unicode.IsSpace(r) || unicode.IsControl(r)
	}) {
		return fmt.Errorf("host name %q contains invalid characters", host)
	}
	if strings.HasPrefix(user, "-") || strings.HasSuffix(user, `\`) || strings.Contains(user, " -") || strings.ContainsFunc(user, func(r rune) bool {
		return r != '\\' && strings.ContainsRune(special, r) || unicode.IsControl(r)
	}) {
		return fmt.Errorf("user name %q contains invalid characters", user)
	}
	return nil
}

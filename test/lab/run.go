//go:build linux

package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// program is one that the host needs, with the Debian package that it comes in.
type program struct{ name, pkg string }

// programs are what every lab needs of its host.
var programs = []program{
	{"debootstrap", "debootstrap"}, {"systemd-nspawn", "systemd-container"}, {"ip", "iproute2"}, {"nft", "nftables"},
	{"ssh", "openssh-client"}, {"ssh-keygen", "openssh-client"}, {"nsenter", "util-linux"}, {"unshare", "util-linux"},
	{"apt-get", "apt"}, {"dpkg-deb", "dpkg"}, // for the packages of nodes; they need not manage the host
}

// searchPath is $PATH and the directories of system programs, which a root shell from su(1) lacks.
func searchPath() string {
	return os.Getenv("PATH") + ":/usr/local/sbin:/usr/sbin:/sbin"
}

// checkPrograms names the packages whose programs are not installed.
func checkPrograms(needed []program) error {
	var pkgs []string
	for _, p := range needed {
		if !isInstalled(p.name) && !slices.Contains(pkgs, p.pkg) {
			pkgs = append(pkgs, p.pkg)
		}
	}
	if len(pkgs) > 0 {
		return fmt.Errorf("the lab needs programs that are not installed; on Debian and Ubuntu they are in these packages: %s", strings.Join(pkgs, " "))
	}
	return nil
}

func isInstalled(program string) bool {
	for _, dir := range filepath.SplitList(searchPath()) {
		if info, err := os.Stat(filepath.Join(dir, program)); err == nil && info.Mode()&0o111 != 0 {
			return true
		}
	}
	return false
}

// join is how a shell begins that is to be in the control group of its first argument: from there on, with its children.
// It is done this way, not with clone3's CLONE_INTO_CGROUP, because Linux kills every process cloned into a group that was
// ever killed before (seen on 6.18: the check of cgroup.kill's sequence number takes the parent's group for the child's).
const join = `echo 0 > "$0/cgroup.procs" || exit; `

// commandInGroup is the command that runs a script as a member of the group, in a process group of its own that ends with ctx.
func commandInGroup(ctx context.Context, g group, script string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", join + script, string(g)}, args...)...)
	cmd.Env = append(os.Environ(), "PATH="+searchPath())
	return inProcessGroup(cmd)
}

// inProcessGroup makes cmd lead a process group that is killed as a whole: programs like nsenter fork, and a child that is left
// would keep the output open.
func inProcessGroup(cmd *exec.Cmd) *exec.Cmd {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second // on a busy machine, even the output of a command that has ended may take seconds to read
	return cmd
}

// runForOutput runs cmd and returns what it wrote to standard output. The error of one that fails begins with what, which says
// in short what the command was for, and ends with the last lines that it wrote.
func runForOutput(cmd *exec.Cmd, what string) (string, error) {
	return captureOutput(cmd, what, (*exec.Cmd).Run)
}

func captureOutput(cmd *exec.Cmd, what string, run func(*exec.Cmd) error) (string, error) {
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := run(cmd); err != nil {
		return out.String(), fmt.Errorf("%s: %w%s", what, err, lastLines(errs.String()+out.String()))
	}
	return out.String(), nil
}

// runWithoutStopping sends a command SIGCONT every second. A node that shuts down stops all its processes for a moment, and
// nsenter then stops too. It would never reap its child, and the node could not end.
func runWithoutStopping(cmd *exec.Cmd) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			return err
		case <-time.After(time.Second):
			_ = cmd.Process.Signal(syscall.SIGCONT) // it may just have ended
		}
	}
}

// lastLines is the end of what a command wrote, as an error message continues with it.
func lastLines(text string) string {
	const most = 12
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if lines[0] == "" {
		return ""
	}
	return ": " + strings.Join(lines[max(0, len(lines)-most):], "\n\t")
}

// pollUntil polls until done says so, or until ctx ends: then it says for what it waited.
func pollUntil(ctx context.Context, what string, done func() (bool, error)) error {
	for {
		ok, err := done()
		if ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", what, context.Cause(ctx))
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// lockDir makes a directory if need be and holds its lock until the file is closed or the process ends.
func lockDir(ctx context.Context, dir string) (*os.File, error) {
	for {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, err
		}
		f, err := os.Open(dir)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		err = pollUntil(ctx, "the lock of "+dir, func() (bool, error) {
			err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
			if errors.Is(err, syscall.EWOULDBLOCK) {
				return false, nil
			}
			return err == nil, err
		})
		if err != nil {
			f.Close()
			return nil, err
		}
		// Whoever had the lock may have removed the directory, and another may have made it anew.
		locked, err := f.Stat()
		if now, err2 := os.Stat(dir); err == nil && err2 == nil && os.SameFile(locked, now) {
			return f, nil
		}
		f.Close()
	}
}

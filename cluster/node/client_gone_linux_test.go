package node_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
)

// Each of these Ops waits for something that never happens. A line in the fifo says that it has begun.
func TestAWaitReleasesTheLockWhenClusterctlHasGone(t *testing.T) {
	const imitations = `
hang() { echo begun >"$DIR/fifo"; read -r _ <"$DIR/end"; }
systemctl() { case $* in is-active*) echo active ;; kill* | -q* | *--no-block*) ;; *) hang ;; esac; }
timeout() { [ "$2" = ha-manager ] || hang; }
sleep() { hang; }
cibadmin() { :; }
corosync-cmapctl() { :; }
is_pve_writable() { true; }
was_active() { true; }
read_ha() { ha_node=n2 ha_commands='migrate vm:102 n3'; }
DIR=$1 ENTRY=$1 name='' phase=undo
eval "$2"`
	code := strings.TrimSuffix(script.Change("upgrade.sh", "power.sh", "unit_ops.sh"), script.Named("call.sh")) + imitations
	for _, op := range []string{
		"op_settle", "op_updated", "op_online", "set_maintenance disable online", "unit=pve-ha-lrm op_quiet", "unit=pve-ha-lrm op_rouse",
		"unit=pacemaker op_stop",
	} {
		t.Run(op, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			lock, fifo, end := filepath.Join(dir, "lock"), filepath.Join(dir, "fifo"), filepath.Join(dir, "end")
			for _, name := range []string{fifo, end} {
				if err := syscall.Mkfifo(name, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			ending, err := os.OpenFile(end, os.O_RDWR, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer ending.Close()
			shell, err := ssh.Local("n2", false).Shell(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if _, err := shell.Run(t.Context(), ssh.Command{Script: `exec 9>"$1"; flock 9`, Args: []string{lock}, InShell: true}); err != nil {
				t.Fatal(err)
			}
			go shell.Run(context.WithoutCancel(t.Context()), ssh.Command{Script: code, Args: []string{dir, op}})
			if _, err := os.ReadFile(fifo); err != nil {
				t.Fatal(err)
			}
			shell.Close()
			if err := exec.Command("flock", "--wait", "20", lock, "true").Run(); err != nil {
				t.Errorf("the lock is still held: %v", err)
			}
		})
	}
}

func TestAWaitAnswersAsUsualWhileClusterctlIsThere(t *testing.T) {
	shell, err := ssh.Local("n2", false).Shell(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer shell.Close()
	wait := ssh.Command{Script: script.Change(), Args: []string{"while_connected", "sh", "-c", "echo why >&2; exit 3"}}
	for range 20 { // a watcher that is left behind would take the next request
		if got, err := shell.Run(t.Context(), wait); err != nil || got.Status != 3 || string(got.Stderr) != "why\n" {
			t.Fatalf("status %d, stderr %q: %v", got.Status, got.Stderr, err)
		}
	}
}

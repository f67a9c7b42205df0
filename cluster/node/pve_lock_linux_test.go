package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/nodetest"
)

// runInPVE runs commands after the functions of the Ops, with an empty folder in place of /etc/pve.
func runInPVE(t *testing.T, commands string) string {
	t.Helper()
	return string(nodetest.RunScript(t, strings.ReplaceAll(node.ChangeScript+commands, "/etc/pve", t.TempDir()), nil))
}

func TestALockThatIsReleasedDuringATryLeavesNoFile(t *testing.T) {
	const commands = `
mkdir() { false; }
take_pve_lock /etc/pve/lock
ls /etc/pve`
	if got := runInPVE(t, commands); got != "" {
		t.Errorf("/etc/pve has %q", got)
	}
}

func TestALongWaitForALockSurvivesItsRelease(t *testing.T) {
	const commands = `
mkdir /etc/pve/lock
sleep() { SECONDS=$((SECONDS + 10)); }
try() {
  [ -d /etc/pve/lock ] || return 0
  [ "$SECONDS" -lt 50 ] || rmdir /etc/pve/lock
  false
}
retry_in_pve /etc/pve/lock try && echo taken
true`
	if got := runInPVE(t, commands); got != "taken\n" {
		t.Errorf("got %q", got)
	}
}

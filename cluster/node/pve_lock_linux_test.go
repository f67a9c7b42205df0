package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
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

func TestOnlyUpdatecertsRunsUnderItsLock(t *testing.T) {
	const commands = `
note() { echo "$1 [$(ls /etc/pve/priv/lock)]" >>/etc/pve/log; }
timeout() { "${@:2}"; }
pvecm() { note "$*"; }
systemctl() { note "$2"; }
name=fresh update_pve_certificates
name=keep update_pve_certificates
cat /etc/pve/log`
	const want = "updatecerts --force [clusterctl-updatecerts]\ntry-reload-or-restart []\n" +
		"updatecerts [clusterctl-updatecerts]\ntry-reload-or-restart []\n" // the first node keeps its certificate
	if got := runInPVE(t, commands); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

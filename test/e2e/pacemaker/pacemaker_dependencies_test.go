//go:build linux && node

package pacemaker

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// pacemakerDependencies adds units that stand for sbd (watchdog), for dlm (locks), for storage with an escaped name,
// and for a monitor that follows Pacemaker.
// "kill-corosync-at MOMENT" kills corosync once, if /run/kill-at-MOMENT exists.
const pacemakerDependencies = `cat >/usr/local/bin/kill-corosync-at <<'END'
#!/bin/sh
rm "/run/kill-at-$1" 2>/dev/null || exit 0
systemctl kill -s KILL corosync
until systemctl -q is-failed corosync; do sleep 0.1; done
END
chmod +x /usr/local/bin/kill-corosync-at
cd /run/systemd/system
unit() { printf '[Unit]\n%b\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=%s\n' "$2" "${3:-true}" >"$1.service"; }
unit watchdog 'RefuseManualStart=true\nBefore=pacemaker.service' 'test ! -e /run/no-watchdog'
unit locks 'Requires=corosync.service\nAfter=corosync.service'
unit 'san\x2ddisk' '' 'kill-corosync-at dependency'
unit monitor After=pacemaker.service 'systemctl -q is-active pacemaker'
mkdir pacemaker.service.d resource-agents-deps.target.d
printf '[Unit]\nRequires=watchdog.service\nWants=monitor.service\n[Service]\nExecStartPre=kill-corosync-at pacemaker\n' >pacemaker.service.d/test.conf
storage='locks.service san\x2ddisk.service'
printf '%s\n' '[Unit]' "Requires=$storage" "After=$storage" >resource-agents-deps.target.d/test.conf
systemctl daemon-reload`

// killCorosyncBeforeStart kills corosync at the last moment before clusterctl asks systemd to start Pacemaker.
const killCorosyncBeforeStart = `cat >/usr/local/bin/systemctl <<'END'
#!/bin/sh
case $* in start*pacemaker*) kill-corosync-at request ;; esac
exec /bin/systemctl "$@"
END
chmod +x /usr/local/bin/systemctl`

// Without wait_for_all, a corosync that systemd starts as a dependency has quorum alone, and its Pacemaker fences the other node.
//
//suite:containers 60s
func TestNodePacemakerDoesNotPullInCorosync(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 2, Links: 1})
	s.Must(cli.ExitOK, "stop", "n2", "--yes")
	s.On("n2", pacemakerDependencies+"\n"+killCorosyncBeforeStart)
	checkStates := func(units, want string) {
		t.Helper()
		if got := strings.Join(strings.Fields(s.On("n2", "systemctl is-active "+units+" || true")), " "); got != want {
			t.Fatalf("%s: %q, want %q", units, got, want)
		}
	}

	s.On("n2", "touch /run/no-watchdog")
	s.Must(cli.ExitFailed, "start", "n2")
	checkStates("pacemaker", "inactive")
	s.On("n2", "rm /run/no-watchdog")

	// corosync runs before the command, so that the rollback does not stop one that systemd has started.
	for _, moment := range []string{"request", "dependency", "pacemaker"} {
		s.On("n2", `systemctl stop locks 'san\x2ddisk'; systemctl start corosync; touch /run/kill-at-`+moment)
		s.AwaitWhole(1)
		s.Must(cli.ExitPartial, "start", "n2")
		checkStates("corosync pacemaker", "failed inactive")
	}

	s.On("n2", `systemctl stop locks monitor 'san\x2ddisk'`)
	s.Must(cli.ExitOK, "start", "n2", "--wait")
	checkStates(`pacemaker watchdog locks 'san\x2ddisk' resource-agents-deps.target monitor`, "active active active active active active")
}

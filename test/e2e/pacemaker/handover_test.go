//go:build linux && node

package pacemaker

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// A container must not run sbd. This unit starts with corosync as sbd does, and notes its options.
const notingSBD = `printf '%s\n' '[Service]' Type=oneshot EnvironmentFile=/etc/default/sbd \
  'ExecStart=/bin/sh -c "printenv SBD_OPTS >/run/sbd-options"' '[Install]' WantedBy=corosync.service >/etc/systemd/system/sbd.service
echo '# as installed' >/etc/default/sbd
systemctl daemon-reload`

// asPCSLeavesIt gives a member what pcs would, apart from the key. Only sbd is enabled, and it stays active.
const asPCSLeavesIt = `printf 'SBD_OPTS="-n %s"\nSBD_WATCHDOG_DEV=/dev/null\nSBD_WATCHDOG_TIMEOUT=5\n' "$(uname -n)" >/etc/default/sbd
mkdir -p /etc/corosync/uidgid.d /var/lib/pcsd && touch /var/lib/pcsd/known-hosts
printf 'uidgid {\n  uid: hacluster\n  gid: haclient\n}\n' >/etc/corosync/uidgid.d/pcs-uidgid-hacluster-haclient
mkdir -p /run/systemd/system/sbd.service.d
printf '[Service]\nRemainAfterExit=yes\n' >/run/systemd/system/sbd.service.d/test.conf
systemctl daemon-reload
systemctl -q disable corosync pacemaker && systemctl -q enable --now sbd`

// A new node gets what pcs would give it, and a node that leaves does not keep it.
//
//suite:containers 50s short both
func TestNodeHandover(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 1, Packages: []string{"pacemaker", "pacemaker-cli-utils"}})
	says := func(code int, args []string, words ...string) {
		t.Helper()
		r := s.Must(code, args...)
		t.Log(r)
		for _, word := range words {
			if !strings.Contains(r.Out+r.Err, word) {
				t.Errorf("%v does not say %q", args, word)
			}
		}
	}
	prints := func(script, want string) {
		t.Helper()
		if got := s.On("n4", script+"; true"); got != want {
			t.Errorf("on n4, %s prints %q, want %q", script, got, want)
		}
	}
	const key = "a secret\x00with a NUL byte\n"
	s.OnEach("systemctl kill -s KILL pacemaker; systemctl stop pacemaker; " + notingSBD) // an orderly stop waits for an election
	s.Must(cli.ExitOK, s.CreateOf(site.ThreeNodes...)...)
	s.Each(func(n *lab.Node) error {
		if n.Name() == "n4" {
			return n.WriteFile("/etc/pacemaker/authkey", []byte("its own"), 0o640)
		}
		if _, err := n.Run(t.Context(), asPCSLeavesIt); err != nil {
			return err
		}
		return n.WriteFile("/etc/pacemaker/authkey", []byte(key), 0o400)
	})

	s.On("n1", "sed -i s,/dev/null,/dev/no-watchdog, /etc/default/sbd")
	says(cli.ExitFailed, []string{"add", "n4", "--dry-run"}, "watchdog device /dev/no-watchdog does not exist")
	s.On("n1", "sed -i s,/dev/no-watchdog,/dev/null, /etc/default/sbd")

	const state = `find /etc/pacemaker /etc/corosync /etc/default/sbd* -type f -exec stat -c '%n %a %U' {} + -exec sha256sum {} + | sort
systemctl is-enabled sbd corosync pacemaker; true`
	s.On("n4", `mkdir -p /run/systemd/system/corosync.service.d
printf '[Service]\nExecStartPre=/bin/grep -q debian /etc/corosync/corosync.conf\n' >/run/systemd/system/corosync.service.d/test.conf
systemctl daemon-reload`)
	before := s.On("n4", state)
	says(cli.ExitFailed, []string{"add", "n4", "--accept", "two-node:sbd"}, "systemctl start corosync failed")
	if diff := cmp.Diff(before, s.On("n4", state)); diff != "" {
		t.Errorf("the rollback has not restored n4 (-before +after):\n%s", diff)
	}
	s.On("n4", "rm -f /run/sbd-options /run/systemd/system/corosync.service.d/test.conf && systemctl daemon-reload")

	says(cli.ExitOK, []string{"add", "n4", "--accept", "two-node:sbd"}, "pcs host auth n4")
	prints("runuser -u hacluster cat /etc/pacemaker/authkey", key)
	prints("stat -c '%U:%G %a' /etc/pacemaker/authkey; cat /etc/pacemaker/authkey.bak", "hacluster:haclient 400\nits own")
	prints("cat /run/sbd-options /etc/default/sbd.bak", "-n n4\n# as installed\n")
	prints("systemctl is-enabled sbd corosync pacemaker", "enabled\ndisabled\ndisabled\n")
	prints("corosync-cmapctl uidgid.config.uid.$(id -u hacluster) | wc -l", "1\n")
	prints("grep -rlE 'a secret|its own' /var/lib/clusterctl", "")
	says(cli.ExitOK, []string{"conf", "set", "totem.token", "30000", "--dry-run"}, "more than twice the sbd watchdog timeout")

	s.Must(cli.ExitOK, "delnode", "n4", "--keep-key")
	prints("ls /etc/pacemaker | grep authkey; systemctl is-enabled sbd", "disabled\n")

	s.On("n1", "systemctl start pacemaker")
	s.Try(s.Node("n4").WriteFile("/etc/nftables.conf", []byte(site.SSHOnly), 0o755))
	s.On("n4", "systemctl enable --now nftables 2>&1")
	s.On("n1", `cp /var/lib/dpkg/status /run/status
printf 'Package: fence-agents\nStatus: install ok installed\nArchitecture: all\nVersion: 1\n\n' >>/var/lib/dpkg/status`)
	says(cli.ExitOK, []string{"add", "n4", "--prepare", "--dry-run"}, "install fence-agents")
	s.On("n1", "cp /run/status /var/lib/dpkg/status")
	says(cli.ExitOK, []string{"add", "n4", "--prepare", "--wait=false", "--accept", "two-node:sbd"}) // the first election takes 20 s
	prints("nft list ruleset | grep -cE 'tcp dport (2224|3121|21064) accept'", "3\n")
	prints("systemctl is-active pacemaker; systemctl is-enabled pacemaker", "active\ndisabled\n")
}

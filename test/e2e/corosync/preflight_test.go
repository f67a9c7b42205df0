//go:build linux && node

package corosync

import (
	"maps"
	"regexp"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// refusesUnchanged runs a command that must fail with all texts, and must leave the nodes as they were.
func refusesUnchanged(s *site.Site, command string, texts ...string) {
	s.T.Helper()
	const state = `systemctl show -p MainPID corosync; cat /etc/corosync/corosync.conf; ls /var/lib/clusterctl/op /var/lib/clusterctl/done`
	before := s.ReadEach(state)
	r := s.Must(cli.ExitFailed, strings.Fields(command)...)
	for _, text := range texts {
		if !strings.Contains(r.Err, text) {
			s.T.Errorf("%s: no %q in %v", command, text, r)
		}
	}
	if !maps.Equal(before, s.ReadEach(state)) {
		s.T.Errorf("%s has changed a node", command)
	}
}

//suite:containers 50s ci
//suite:runs restart
func TestNodePreflight(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "1000")

	// An edit that corosync has not loaded.
	s.OnEach(`sed -i 's/crypto_hash: sha256/crypto_hash: sha512/' /etc/corosync/corosync.conf`)
	if r := s.Must(cli.ExitBad, "status"); !strings.Contains(r.Out, "crypto_hash: sha256 -> sha512") {
		t.Errorf("status: %v", r)
	}
	refusesUnchanged(s, "restart --all", "crypto_hash", "conf sync")
	s.Must(cli.ExitOK, "conf", "sync")
	s.GoodStatus()

	// A corosync that could not start again.
	s.OnEach(`mkdir /var/log/ring`)
	s.Must(cli.ExitOK, "conf", "set", "logging.logfile", "/var/log/ring/corosync.log")
	const exits = `journalctl -q _COMM=corosync | grep -c 'exiting normally' || :`
	before := s.On("n1", exits)
	s.Must(cli.ExitOK, "restart", "--all", "--dry-run")
	if after := s.On("n1", exits); after != before {
		t.Errorf("the test has written to corosync's log: %s lines, then %s", before, after)
	}
	s.On("n1", `rm -r /var/log/ring`)
	s.On("n2", `systemctl mask corosync`)
	s.On("n3", `mkdir -p /etc/corosync/uidgid.d && printf 'uidgid {\nuid: nosuchuser\n}\n' >/etc/corosync/uidgid.d/x`)
	refusesUnchanged(s, "restart --all", "mkdir -p -- /var/log/ring", "corosync.service is masked", "nosuchuser")
	refusesUnchanged(s, "conf set totem.link_mode active --restart", "mkdir -p -- /var/log/ring")
	s.On("n1", `mkdir /var/log/ring`)
	s.On("n2", `systemctl unmask corosync`)
	s.On("n3", `rm /etc/corosync/uidgid.d/x`)

	// Files that cannot be replaced.
	s.On("n1", `cd /etc/corosync && mv corosync.conf real && ln -s real corosync.conf`)
	mountReadOnly(s, "n2", "/etc/corosync")
	s.On("n3", `mount --bind /etc/corosync/corosync.conf /etc/corosync/corosync.conf`)
	for _, command := range []string{"conf set totem.token 2000", "conf set totem.token 2000 --dry-run"} {
		refusesUnchanged(s, command, "symbolic link", "read-only file system", "bind mount")
	}
	refusal := s.Ctl("conf", "set", "totem.token", "2000").Err
	for _, remedy := range regexp.MustCompile(`(?m)ssh root@(n\d) '(.*)'$`).FindAllStringSubmatch(refusal, -1) {
		s.On(remedy[1], remedy[2])
	}
	s.Must(cli.ExitOK, "conf", "set", "totem.token", "2000")

	// What clusterctl changes itself is loaded.
	s.Must(cli.ExitOK, "key", "rotate")
	s.Must(cli.ExitOK, "link", "add", "1", s.Net(1).String())
	s.Must(cli.ExitOK, "link", "remove", "0")
	s.Must(cli.ExitOK, "restart", "n1")
	s.GoodStatus()

	// Tools that are slower than the limit.
	s.OnEach(`printf '#!/bin/bash\nexec 3<> <(:); read -t 1.5 -u 3; exec /usr/sbin/corosync-quorumtool "$@"\n' >/usr/local/sbin/corosync-quorumtool
		chmod +x /usr/local/sbin/corosync-quorumtool`)
	n2IsLate := regexp.MustCompile(`n2(, n3)?: the cluster membership is unknown: corosync did not respond within 1s`)
	if r := s.Must(cli.ExitBad, "status", "--tool-timeout", "1s"); !n2IsLate.MatchString(r.Out) ||
		!strings.Contains(r.Out, "Quorate:          unknown") {
		t.Errorf("status: %v", r)
	}
	refusesUnchanged(s, "restart --all --tool-timeout 1s", "did not respond within 1s")
	s.GoodStatus("--tool-timeout", "30s")
}

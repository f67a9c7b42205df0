//go:build linux && node

package test

import (
	"maps"
	"regexp"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// refusesUnchanged runs a command that must fail with all texts, and must leave the nodes as they were.
func (s *site) refusesUnchanged(command string, texts ...string) {
	s.t.Helper()
	const state = `systemctl show -p MainPID corosync; cat /etc/corosync/corosync.conf; ls /var/lib/clusterctl/op /var/lib/clusterctl/done`
	before := s.readEach(state)
	r := s.must(cli.ExitFailed, strings.Fields(command)...)
	for _, text := range texts {
		if !strings.Contains(r.err, text) {
			s.t.Errorf("%s: no %q in %v", command, text, r)
		}
	}
	if !maps.Equal(before, s.readEach(state)) {
		s.t.Errorf("%s has changed a node", command)
	}
}

//suite:containers 50s ci
func TestNodePreflight(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2})
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "1000")

	// An edit that corosync has not loaded.
	s.onEach(`sed -i 's/crypto_hash: sha256/crypto_hash: sha512/' /etc/corosync/corosync.conf`)
	if r := s.must(cli.ExitBad, "status"); !strings.Contains(r.out, "crypto_hash: sha256 -> sha512") {
		t.Errorf("status: %v", r)
	}
	s.refusesUnchanged("restart --all", "crypto_hash", "conf sync")
	s.must(cli.ExitOK, "conf", "sync")
	s.goodStatus()

	// A corosync that could not start again.
	s.onEach(`mkdir /var/log/ring`)
	s.must(cli.ExitOK, "conf", "set", "logging.logfile", "/var/log/ring/corosync.log")
	const exits = `journalctl -q _COMM=corosync | grep -c 'exiting normally' || :`
	before := s.on("n1", exits)
	s.must(cli.ExitOK, "restart", "--all", "--dry-run")
	if after := s.on("n1", exits); after != before {
		t.Errorf("the test has written to corosync's log: %s lines, then %s", before, after)
	}
	s.on("n1", `rm -r /var/log/ring`)
	s.on("n2", `systemctl mask corosync`)
	s.on("n3", `mkdir -p /etc/corosync/uidgid.d && printf 'uidgid {\nuid: nosuchuser\n}\n' >/etc/corosync/uidgid.d/x`)
	s.refusesUnchanged("restart --all", "mkdir -p -- /var/log/ring", "corosync.service is masked", "nosuchuser")
	s.refusesUnchanged("conf set totem.link_mode active --restart", "mkdir -p -- /var/log/ring")
	s.on("n1", `mkdir /var/log/ring`)
	s.on("n2", `systemctl unmask corosync`)
	s.on("n3", `rm /etc/corosync/uidgid.d/x`)

	// Files that cannot be replaced.
	s.on("n1", `cd /etc/corosync && mv corosync.conf real && ln -s real corosync.conf`)
	s.mountReadOnly("n2", "/etc/corosync")
	s.on("n3", `mount --bind /etc/corosync/corosync.conf /etc/corosync/corosync.conf`)
	for _, command := range []string{"conf set totem.token 2000", "conf set totem.token 2000 --dry-run"} {
		s.refusesUnchanged(command, "symbolic link", "read-only file system", "bind mount")
	}
	refusal := s.ctl("conf", "set", "totem.token", "2000").err
	for _, remedy := range regexp.MustCompile(`(?m)ssh root@(n\d) '(.*)'$`).FindAllStringSubmatch(refusal, -1) {
		s.on(remedy[1], remedy[2])
	}
	s.must(cli.ExitOK, "conf", "set", "totem.token", "2000")

	// What clusterctl changes itself is loaded.
	s.must(cli.ExitOK, "key", "rotate")
	s.must(cli.ExitOK, "link", "add", "1", s.Net(1).String())
	s.must(cli.ExitOK, "link", "remove", "0")
	s.must(cli.ExitOK, "restart", "n1")
	s.goodStatus()

	// Tools that are slower than the limit.
	s.onEach(`printf '#!/bin/bash\nexec 3<> <(:); read -t 1.5 -u 3; exec /usr/sbin/corosync-quorumtool "$@"\n' >/usr/local/sbin/corosync-quorumtool
		chmod +x /usr/local/sbin/corosync-quorumtool`)
	n2IsLate := regexp.MustCompile(`n2(, n3)?: the cluster membership is unknown: corosync did not respond within 1s`)
	if r := s.must(cli.ExitBad, "status", "--tool-timeout", "1s"); !n2IsLate.MatchString(r.out) ||
		!strings.Contains(r.out, "Quorate:          unknown") {
		t.Errorf("status: %v", r)
	}
	s.refusesUnchanged("restart --all --tool-timeout 1s", "did not respond within 1s")
	s.goodStatus("--tool-timeout", "30s")
}

//go:build linux && node

package test

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// csync2, as crmsh sets it up, gives a removed node neither the new key nor a way to delete the members' files.
//
//suite:containers 40s
func TestNodeCsync2(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1, Packages: []string{"crmsh", "csync2"}})
	s.onEach("systemctl disable --now pacemaker") // it comes with crmsh, and would only slow the test down

	// Debian's crmsh creates the group's key in /etc, and may refer to it in /etc/csync2. Its csync2 has no certificate.
	s.on("n1", `set -e
		systemctl stop corosync
		mkdir -p /etc/csync2
		ln -s ../csync2.key_hagroup /etc/csync2/key_hagroup
		crm cluster init -y -i link0 ssh
		crm cluster init -y -i link0 csync2
		sed -i -e '1i nossl * *;' -e '/^host n1;/a host n2;\nhost n3;' /etc/csync2.cfg`)
	copySetup := func(to string) {
		archive := s.on("n1", "tar -C /etc -cz csync2 csync2.cfg csync2.key_hagroup | base64")
		s.on(to, "echo '"+archive+"' | base64 -d | tar -C /etc -xz && systemctl enable --now csync2.socket")
	}
	copySetup("n2")
	copySetup("n3")
	s.must(cli.ExitOK, s.create()...)

	const pushAll = "csync2 -cr /; csync2 -rm /; csync2 -rxv || csync2 -rf / && csync2 -rxv" // as in crm cluster join
	s.on("n1", pushAll)

	s.on("n2", `printf '#!/bin/sh\n[ "$1" != -t ] && exec /usr/sbin/corosync "$@"\n' | install /dev/stdin /usr/local/sbin/corosync`)
	if r := s.must(cli.ExitFailed, "delnode", "n3"); !strings.Contains(r.err, "csync2") {
		t.Errorf("the list was not edited before the failure: %v", r)
	}
	s.onEach("grep -x 'host n3;' /etc/csync2.cfg && rm -f /usr/local/sbin/corosync") // it was rolled back

	s.must(cli.ExitOK, "delnode", "n3")
	s.on("n1", pushAll)
	if files := s.on("n3", "find /etc/corosync -name authkey -o -name corosync.conf"); files != "" {
		t.Fatalf("the removed node has received\n%s", files)
	}
	s.on("n2", "csync2 -x") // the edits cause no conflict

	// A node that was removed while offline still has the old list.
	s.on("n3", "cp /etc/csync2.cfg.bak /etc/csync2.cfg && csync2 -cr / && csync2 -rf / && ! csync2 -x")
	s.goodStatus()

	const line = `"host n3;"`
	if r := s.must(cli.ExitOK, "add", "n3"); !strings.Contains(r.err, line) {
		t.Errorf("add does not name the missing line: %v", r)
	}
	if r := s.must(cli.ExitBad, "doctor"); !strings.Contains(r.out, "csync2") {
		t.Errorf("doctor misses the unlisted node: %v", r)
	}

	s.on("n1", `sed -i '/^host n2;/a host n3;' /etc/csync2.cfg`)
	copySetup("n3")
	s.on("n1", "csync2 -xv")
	if r := s.ctl("doctor"); strings.Contains(r.out, "csync2") {
		t.Errorf("the remedy has not worked: %v", r)
	}
}

//go:build linux && node

package corosync

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// csync2, as crmsh sets it up, gives a removed node neither the new key nor a way to delete the members' files.
//
//suite:containers 40s
func TestNodeCsync2(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Packages: []string{"crmsh", "csync2"}})
	s.OnEach("systemctl disable --now pacemaker") // it comes with crmsh, and would only slow the test down

	// Debian's crmsh creates the group's key in /etc, and may refer to it in /etc/csync2. Its csync2 has no certificate.
	s.On("n1", `set -e
		systemctl stop corosync
		mkdir -p /etc/csync2
		ln -s ../csync2.key_hagroup /etc/csync2/key_hagroup
		crm cluster init -y -i link0 ssh
		crm cluster init -y -i link0 csync2
		sed -i -e '1i nossl * *;' -e '/^host n1;/a host n2;\nhost n3;' /etc/csync2.cfg`)
	copySetup := func(to string) {
		archive := s.On("n1", "tar -C /etc -cz csync2 csync2.cfg csync2.key_hagroup | base64")
		s.On(to, "echo '"+archive+"' | base64 -d | tar -C /etc -xz && systemctl enable --now csync2.socket")
	}
	copySetup("n2")
	copySetup("n3")
	s.Must(cli.ExitOK, s.Create()...)

	const pushAll = "csync2 -cr /; csync2 -rm /; csync2 -rxv || csync2 -rf / && csync2 -rxv" // as in crm cluster join
	s.On("n1", pushAll)

	s.On("n2", `printf '#!/bin/sh\n[ "$1" != -t ] && exec /usr/sbin/corosync "$@"\n' | install /dev/stdin /usr/local/sbin/corosync`)
	if r := s.Must(cli.ExitFailed, "delnode", "n3"); !strings.Contains(r.Err, "csync2") {
		t.Errorf("the list was not edited before the failure: %v", r)
	}
	s.OnEach("grep -x 'host n3;' /etc/csync2.cfg && rm -f /usr/local/sbin/corosync") // it was rolled back

	s.Must(cli.ExitOK, "delnode", "n3")
	s.On("n1", pushAll)
	if files := s.On("n3", "find /etc/corosync -name authkey -o -name corosync.conf"); files != "" {
		t.Fatalf("the removed node has received\n%s", files)
	}
	s.On("n2", "csync2 -x") // the edits cause no conflict

	// A node that was removed while offline still has the old list.
	s.On("n3", "cp /etc/csync2.cfg.bak /etc/csync2.cfg && csync2 -cr / && csync2 -rf / && ! csync2 -x")
	s.GoodStatus()

	const line = `"host n3;"`
	if r := s.Must(cli.ExitOK, "add", "n3"); !strings.Contains(r.Err, line) {
		t.Errorf("add does not name the missing line: %v", r)
	}
	if r := s.Must(cli.ExitBad, "doctor"); !strings.Contains(r.Out, "csync2") {
		t.Errorf("doctor misses the unlisted node: %v", r)
	}

	s.On("n1", `sed -i '/^host n2;/a host n3;' /etc/csync2.cfg`)
	copySetup("n3")
	s.On("n1", "csync2 -xv")
	if r := s.Ctl("doctor"); strings.Contains(r.Out, "csync2") {
		t.Errorf("the remedy has not worked: %v", r)
	}
}

//go:build linux && node

package test

import (
	"bufio"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
)

// TestBenchPVEDelnode prints the time of each step of delnode, of the commands with which Proxmox VE's manual
// separates a node, and of pvecm delnode alone. It judges no time.
func TestBenchPVEDelnode(t *testing.T) {
	s := newPVESite(t, 3)
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	pvecm := []nodeScript{
		{"n1", "pvecm delnode n3"},
		{"n2", `timeout 60 sh -c 'until corosync-quorumtool -si | grep -q "^Expected votes: *2"; do sleep 0.1; done'`},
	}
	separate := []nodeScript{
		{"n3", "systemctl stop pve-ha-lrm pve-ha-crm"}, // not in the manual
		{"n3", "systemctl stop pve-cluster && systemctl stop corosync"},
		{"n3", "pmxcfs -l >/dev/null 2>&1 && rm /etc/pve/corosync.conf /etc/corosync/corosync.conf /etc/corosync/authkey"},
		{"n3", `pid=$(pidof pmxcfs) && kill $pid && while [ -e /proc/$pid ]; do sleep 0.05; done`},
		{"n3", "systemctl start pve-cluster"},
	}
	for i, remove := range []func(){
		func() { s.timeSteps("delnode n3 --keep-key") },
		func() { s.timeSteps("delnode n3") },
		func() { s.timeScripts(append(separate, pvecm...)) },
		func() { s.timeScripts(pvecm) },
	} {
		if i > 0 {
			s.must(cli.ExitOK, "-H", "n1", "--yes", "delnode", "n3", "--purge")
			s.must(cli.ExitOK, "-H", "n1", "add", "n3", "--force")
			s.on("n3", "systemctl start pve-ha-crm pve-ha-lrm")
		}
		s.isPVECluster(three...)
		remove()
		s.isPVECluster("n1", "n2")
	}
}

type nodeScript struct{ node, script string }

// timeScripts runs one script after the other, and prints when each has ended.
func (s *site) timeScripts(steps []nodeScript) {
	s.t.Helper()
	began := time.Now()
	for _, step := range steps {
		s.on(step.node, step.script)
		s.t.Logf("%5.2f s  %s: %s", time.Since(began).Seconds(), step.node, step.script)
	}
}

// timeSteps runs a command line, and prints when each of its steps has ended.
func (s *site) timeSteps(line string) {
	s.t.Helper()
	cmd := s.command(s.t.Context(), strings.Fields(line+" --yes -v")...)
	pipe, err := cmd.StderrPipe()
	began := time.Now()
	try(s, err, cmd.Start())
	for progress := bufio.NewScanner(pipe); progress.Scan(); {
		if !strings.Contains(progress.Text(), "level=DEBUG") {
			s.t.Logf("%5.2f s  %s", time.Since(began).Seconds(), progress.Text())
		}
	}
	try(s, cmd.Wait())
	s.t.Logf("%5.2f s  all of %s", time.Since(began).Seconds(), line)
}

//go:build linux && node

package test

import (
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// vmSite is a site of virtual machines. They are emulated, so all time limits are longer.
type vmSite struct{ *site }

func newVMSite(t *testing.T, nodes int, packages ...string) vmSite {
	t.Helper()
	return vmSite{newSite(t, lab.Options{Nodes: nodes, Links: 2, VM: true, Packages: packages})}
}

// succeeds runs clusterctl, expects exit code 0, and logs what it has printed.
func (s vmSite) succeeds(args ...string) {
	s.t.Helper()
	began := time.Now()
	r := s.must(cli.ExitOK, append(args, "--connect-timeout", "60s")...)
	s.t.Logf("clusterctl %s: %s\n%s%s", strings.Join(args, " "), time.Since(began).Round(time.Second), r.err, r.out)
}

// createCluster makes a cluster of n1, n2 and n3 on link 0, with a token timeout that emulated nodes can keep.
func (s vmSite) createCluster() {
	s.t.Helper()
	s.succeeds("create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "10000")
}

// awaitScript waits until a script succeeds on a node, which may be booting meanwhile.
func (s vmSite) awaitScript(node, script string) {
	s.t.Helper()
	for deadline := time.Now().Add(10 * time.Minute); ; time.Sleep(2 * time.Second) {
		_, err := s.Node(node).Run(s.t.Context(), script)
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("waited in vain: %v", err)
		}
	}
}

const bootIDFile = "/proc/sys/kernel/random/boot_id"

func (s vmSite) bootIDs() map[string]string {
	s.t.Helper()
	return s.readEach("tr -d '\\n' <" + bootIDFile)
}

// awaitNextBoot waits until the boot with this id is over, and the next one has started its services.
func (s vmSite) awaitNextBoot(node, id string) {
	s.t.Helper()
	s.awaitScript(node, "! grep -q "+id+" "+bootIDFile+" && systemctl is-system-running --wait | grep -Eq 'running|degraded'")
}

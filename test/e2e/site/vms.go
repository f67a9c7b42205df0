//go:build linux && node

package site

import (
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// VMSite is a site of virtual machines. They are emulated, so all time limits are longer.
type VMSite struct{ *Site }

// NewVMSite boots virtual machines with two links.
func NewVMSite(t *testing.T, nodes int, packages ...string) VMSite {
	t.Helper()
	return VMSite{New(t, lab.Options{Nodes: nodes, Links: 2, VM: true, Packages: packages})}
}

// Succeeds runs clusterctl, expects exit code 0, and logs what it has printed.
func (s VMSite) Succeeds(args ...string) {
	s.T.Helper()
	began := time.Now()
	r := s.Must(cli.ExitOK, append(args, "--connect-timeout", "60s")...)
	s.T.Logf("clusterctl %s: %s\n%s%s", strings.Join(args, " "), time.Since(began).Round(time.Second), r.Err, r.Out)
}

// CreateCluster makes a cluster of n1, n2 and n3 on link 0, with a token timeout that emulated nodes can keep.
func (s VMSite) CreateCluster() {
	s.T.Helper()
	s.Succeeds("create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "10000")
}

// AwaitScript waits until a script succeeds on a node, which may be booting meanwhile.
func (s VMSite) AwaitScript(node, script string) {
	s.T.Helper()
	for deadline := time.Now().Add(10 * time.Minute); ; time.Sleep(2 * time.Second) {
		_, err := s.Node(node).Run(s.T.Context(), script)
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			s.T.Fatalf("waited in vain: %v", err)
		}
	}
}

const bootIDFile = "/proc/sys/kernel/random/boot_id"

// BootIDs returns the boot id of each node.
func (s VMSite) BootIDs() map[string]string {
	s.T.Helper()
	return s.ReadEach("tr -d '\\n' <" + bootIDFile)
}

// AwaitNextBoot waits until the boot with this id is over, and the next one has started its services.
func (s VMSite) AwaitNextBoot(node, id string) {
	s.T.Helper()
	s.AwaitScript(node, "! grep -q "+id+" "+bootIDFile+" && systemctl is-system-running --wait | grep -Eq 'running|degraded'")
}

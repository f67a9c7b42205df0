//go:build linux && node

package test

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

// A drain reads the JSON of QEMU, HA and pmxcfs, both for its plan and in its steps.
//
//suite:pve 160s
func TestNodePVEADrainLeavesAPausedVMPaused(t *testing.T) {
	s := newPVESite(t, 2)
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	s.prepareForGuests()
	vm := s.startVM("n1")
	s.on("n1", "ha-manager add vm:100 && "+s.prepareVM("n1", 101, sharedStorage)+" && qm suspend 101")
	s.await("HA knows that it runs", func() bool {
		return strings.Contains(s.on("n1", "cat /etc/pve/ha/manager_status || true"), `"running":1`)
	})
	s.run(cli.ExitOK, "--yes", "drain", "n1")
	s.keptRunning("n2", vm)
	s.hasOutput("n2", "qm status 101", "status: paused")
	s.run(cli.ExitOK, "undrain", "n1")
	s.hasOutput("n1", "qm status 101", "status: paused")
}

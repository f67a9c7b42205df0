//go:build linux && node

package pve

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
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	s.prepareForGuests()
	vm := s.startVM("n1")
	s.On("n1", "ha-manager add vm:100 && "+s.prepareVM("n1", 101, sharedStorage)+" && qm suspend 101")
	s.Await("HA knows that it runs", func() bool {
		return strings.Contains(s.On("n1", "cat /etc/pve/ha/manager_status || true"), `"running":1`)
	})
	s.run(cli.ExitOK, "--yes", "drain", "n1")
	s.keptRunning("n2", vm)
	s.HasOutput("n2", "qm status 101", "status: paused")
	s.run(cli.ExitOK, "undrain", "n1")
	s.HasOutput("n1", "qm status 101", "status: paused")
}

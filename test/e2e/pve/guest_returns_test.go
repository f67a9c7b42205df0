//go:build linux && node

package pve

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

// A mount over /proc/cpuinfo stands in for new microcode. HA manages VM 101.
//
//suite:pve 170s
func TestNodePVEVMsDoNotReturnToALesserProcessor(t *testing.T) {
	s := newGuestSite(t, nil)
	s.On("n2", disklessVM(100)+" --cpu max --start 1 && "+disklessVM(101)+" --cpu max --start 1 && ha-manager add vm:101")
	s.Await("HA has the VM", func() bool {
		return strings.Contains(s.On("n1", "cat /etc/pve/ha/manager_status; true"), `"running":1`)
	})
	s.Mentions(s.run(cli.ExitFailed, "drain", "n2", "--to", "n3"), "may migrate vm:101 to n1")
	s.run(cli.ExitOK, "drain", "n2", "--to", "n3", "--accept", "ha-guest:vm:101")

	s.On("n2", "sed 's/ sse4_2 / /' /proc/cpuinfo >/run/cpuinfo && mount --bind /run/cpuinfo /proc/cpuinfo")
	s.Mentions(s.run(cli.ExitFailed, "undrain", "n2"), "HA may migrate vm:101 to this node", "does not support sse4_2")
	s.On("n1", "ha-manager rules add node-affinity away --resources vm:101 --nodes n1,n3")
	s.Mentions(s.run(cli.ExitBad, "undrain", "n2"),
		"vm:100 will stay on this node: the guest uses CPU type max, but the CPU of n2 does not support sse4_2")
	s.hasVMs(map[int]string{100: "n3 running", 101: "n1 running"})

	s.On("n2", "umount /proc/cpuinfo")
	s.run(cli.ExitOK, "undrain", "n2")
	s.hasVMs(map[int]string{100: "n2 running"})
	s.remembersNoGuests()
}

//go:build linux && node

package pve

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

// n3 has a guest under HA, one outside of it, and one with a local disk that starts at boot.
//
//suite:pve 270s
func TestNodePVEPark(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	s.prepareForGuests()
	s.On("n3", s.prepareVM("n3", 100, sharedStorage)+" && ha-manager add vm:100 &\n"+
		s.prepareVM("n3", 101, sharedStorage)+" &\n"+s.prepareVM("n3", 102, localStorage, "--onboot 1")+" &\nwait")
	movable := []counter{s.awaitCounting("n3", 100), s.awaitCounting("n3", 101)}
	s.awaitCounting("n3", 102)
	s.Await("HA has started its guest", func() bool {
		return strings.Contains(s.On("n1", "cat /etc/pve/nodes/n3/lrm_status; true"), "vm:100")
	})

	s.step("its guests move away", func(s pveSite) {
		r := s.Must(cli.ExitOK, "park", "n3", "--yes", "--accept", "guests:vm:102", "--accept", "two-node")
		s.Mentions(r, "vm:102 cannot be migrated and will be shut down")
		for _, vm := range movable {
			home := s.On("n1", fmt.Sprintf("ls /etc/pve/nodes/n[12]/qemu-server/%d.conf | cut -d / -f 5", vm.id))
			s.keptRunning(strings.TrimSpace(home), vm)
		}
		s.On("n3", "! pgrep -f 'qemu-server/102[.]pid'")
		s.Must(cli.ExitOK, "status")
	})
	s.step("Proxmox VE's tools keep the record", func(s pveSite) {
		s.On("n1", `perl -MPVE::Corosync -e 'PVE::Cluster::cfs_update();
print PVE::Corosync::write_conf("", PVE::Cluster::cfs_read_file("corosync.conf"))' | grep -A 6 clusterctl_parked | grep 'name: n3'`)
	})
	booted := make(chan error, 1) // pve-guests waits for quorum, so the boot ends only when the node has returned
	s.step("corosync stays off after a reboot", func(s pveSite) {
		s.Try(s.Node("n3").Kill(s.T.Context()))
		go func() { booted <- s.Node("n3").Boot(t.Context()) }()
		s.Must(cli.ExitOK, "key", "rotate")
		s.On("n1", "echo meanwhile >/etc/pve/note")
		s.Await("all else has started", func() bool {
			state, _ := s.Node("n3").Run(s.T.Context(), "systemctl is-active ssh pve-guests; true") // it fails early in the boot
			return state == "active\nactivating\n"
		})
		if state := s.On("n3", "systemctl is-active pve-cluster corosync pve-ha-lrm; true"); state != "active\ninactive\ninactive\n" {
			s.T.Errorf("pve-cluster, corosync and pve-ha-lrm: %q", state)
		}
	})
	s.step("it returns, and so do its guests", func(s pveSite) {
		s.Must(cli.ExitOK, "start", "n3")
		s.Try(<-booted)
		s.On("n3", "grep meanwhile /etc/pve/note")
		s.isPVECluster("n1", "n2", "n3")
		s.awaitCounting("n3", 102)
		s.Await("HA's guest is back", func() bool { return strings.Contains(s.On("n1", "ha-manager status"), "vm:100 (n3, started)") })
		for _, vm := range movable {
			s.keptRunning("n3", vm)
		}
		s.Must(cli.ExitOK, "status")
	})
}

//go:build linux && node

package pve

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// prepareForReplication adds the storage tank, over a stand-in for zfs whose volumes are files. Jobs run only when the test
// runs them, so the scheduler and its calendar do nothing. A migration mirrors the whole disk: only Proxmox's QEMU can mirror by a bitmap.
func (s pveSite) prepareForReplication() {
	s.T.Helper()
	s.Each(func(n *lab.Node) error { return n.CopyIn(site.Testdata+"pve/zfs.sh", "/usr/sbin/zfs") })
	s.OnEach(`set -e
printf '#!/bin/sh\necho tank\n' >/usr/sbin/zpool
chmod +x /usr/sbin/zfs /usr/sbin/zpool
mkdir -p /tank /dev/zvol /var/log/pve/replicate
ln -s /tank /dev/zvol/tank
cd /usr/share/perl5
sed -i 's/if -b /if -f /; s/host_device/file/' PVE/Storage/ZFSPoolPlugin.pm
sed -i 's/if (defined($src_bitmap))/if (0)/' PVE/QemuServer/BlockJob.pm
echo 'package Proxmox::RS::CalendarEvent; sub new { bless {} } sub compute_next_event { 1 } 1' >Proxmox/RS/CalendarEvent.pm
systemctl restart pve-ha-lrm
printf '[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/pvescheduler.service
systemctl daemon-reload
systemctl restart pvescheduler`)
	s.On("n1", "pvesm add zfspool tank --pool tank --content images")
}

//suite:pve 245s
func TestNodePVEReplication(t *testing.T) {
	s := newGuestSite(t, nil)
	s.prepareForReplication()
	vm := s.startVM("n1", "--virtio1 tank:0.001")
	s.On("n1", "ha-manager add vm:100 && pvesr create-local-job 100-0 n3")
	runJob := func(name string) string {
		out := s.On(name, "pvesr run --id 100-0 --verbose 2>&1; cat /var/lib/pve-manager/pve-replication-state.json")
		t.Log(out)
		return out
	}
	const succeeded = `"fail_count":0`
	if !strings.Contains(runJob("n1"), succeeded) {
		t.Fatal("the job fails")
	}
	s.awaitHA("vm:100", "n1", "started")
	s.Mentions(s.run(cli.ExitBad, "whatif", "node", "n1"), "is not replicated to n2")
	s.Mentions(s.run(cli.ExitFailed, "--yes", "drain", "n1"), "HA may move vm:100 to n2, where the guest has no replica")
	s.On("n1", "ha-manager rules add node-affinity pair --resources vm:100 --nodes n1,n3 --strict 1")
	s.Mentions(s.run(cli.ExitOK, "whatif", "node", "n1"), "vm:100: n1 -> n3 (replica", "min old)")

	s.On("n3", "touch /tank/.full")
	runJob("n1")
	s.Mentions(s.run(cli.ExitBad, "whatif", "node", "n1"), "replication job 100-0 to n3 is failing")
	s.Mentions(s.run(cli.ExitBad, "doctor"), "replication job 100-0 to n3 is failing", "pvesr run --id 100-0")
	s.On("n3", "rm /tank/.full")

	s.Mentions(s.run(cli.ExitOK, "drain", "n1"), "vm:100 may fail to migrate")
	s.keptRunning("n3", vm)
	if !strings.Contains(runJob("n3"), succeeded) {
		t.Error("the job fails after a move to its target")
	}

	s.On("n1", "ha-manager rules remove pair")
	s.run(cli.ExitOK, "drain", "n3", "--accept", "no-replica:vm:100")
	s.keptRunning("n2", vm)
	if !strings.Contains(runJob("n2"), `"fail_count":1`) {
		t.Error("the job has outlived a move to a node without the replica, so the refusal is needless")
	}
}

//go:build linux && node

package pve

import (
	"errors"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// makeTemplates gives a machine the VM template 9000, the container template 9001 and the linked clone 100. Under emulation,
// each command of Proxmox VE takes 20 s, so the set-up does without them, and without the daemons that poll.
const makeTemplates = `
systemctl mask --now pvestatd pve-ha-lrm pve-ha-crm
truncate -s 1G /srv/disk
modprobe zfs
zpool create rpool /srv/disk
zfs create rpool/data
cd /etc/pve/local
mkdir -p /root/template/bin /root/template/dev /root/template/etc /root/template/proc /root/template/sys
cp /usr/bin/busybox /root/template/bin

vm() { printf '%s\n' 'boot: order=virtio0' 'kvm: 0' 'memory: 48' "$@"; }
ct() { printf '%s\n' 'arch: amd64' 'hostname: counter' 'memory: 32' 'ostype: unmanaged' "$@"; }
make_root() { zfs create -o refquota=32M rpool/data/$1; cp -a /root/template/. /rpool/data/$1; }
clone() { zfs clone rpool/data/$1@__base__ rpool/data/$2; volume=local-zfs:$1/$2; }
snapshot() {
  config=$(cat $1)
  printf '%s\nparent: before\n\n[before]\n%s\nsnaptime: 1\n' "$config" "$config" >$1
  zfs snapshot rpool/data/$2@before
}

zfs create -s -V 4M rpool/data/base-9000-disk-0
udevadm settle
dd if=/root/counter of=/dev/zvol/rpool/data/base-9000-disk-0 conv=fsync,nocreat
make_root basevol-9001-disk-0
zfs snapshot rpool/data/base-9000-disk-0@__base__ rpool/data/basevol-9001-disk-0@__base__
vm 'template: 1' 'virtio0: local-zfs:base-9000-disk-0' >qemu-server/9000.conf
ct 'template: 1' 'rootfs: local-zfs:basevol-9001-disk-0,size=32M' >lxc/9001.conf

clone base-9000-disk-0 vm-100-disk-0
vm "virtio0: $volume" >qemu-server/100.conf
snapshot qemu-server/100.conf vm-100-disk-0
clone base-9000-disk-0 vm-100-disk-1
sed -i "1a unused0: $volume" qemu-server/100.conf
`

// moreZFSGuests follows makeTemplates. n1 gets a container to replicate, and n2 two running clones whose ids are free.
var moreZFSGuests = map[string]string{
	"n1": `make_root subvol-400-disk-0
ct 'onboot: 1' 'rootfs: local-zfs:subvol-400-disk-0,size=32M' >lxc/400.conf`,

	"n2": `clone base-9000-disk-0 vm-200-disk-0
vm "virtio0: $volume" >qemu-server/200.conf
clone basevol-9001-disk-0 subvol-201-disk-0
ct "rootfs: $volume,size=32M" >lxc/201.conf
snapshot lxc/201.conf subvol-201-disk-0
udevadm settle
cd /
qm start 200 --timeout 300
pct start 201`,
}

var patiently = []string{"--yes", "--tool-timeout", "2m", "--connect-timeout", "1m"}

//suite:pve 1500s
func TestNodePVELinkedClonesAndReplicasOnZFS(t *testing.T) {
	s := pveSite{site.New(t, lab.Options{Nodes: 2, Links: 1, Suite: "trixie", Layer: site.PVETree(t), VM: true})}
	s.Each(func(n *lab.Node) error {
		err := errors.Join(n.WriteFile("/root/counter", counterDisk()[:512], 0o600),
			n.WriteFile("/root/template/sbin/init", []byte(containerInit), 0o755))
		if err == nil {
			_, err = n.Run(t.Context(), "set -e\n"+writeStorage(zfsEntry)+makeTemplates+moreZFSGuests[n.Name()])
		}
		return err
	})

	// The mount on top shows that the file system of the container is never unmounted.
	const bystanders = "cat /run/qemu-server/200.pid && lxc-info -Hp 201 && mountpoint /rpool/data/subvol-201-disk-0/sys"
	before := s.On("n2", "mount -t tmpfs witness /rpool/data/subvol-201-disk-0/sys && "+bystanders)
	s.Shows(cli.ExitOK, append([]string{"create", "prod", "n1", "n2", "--link", s.Net(0).String(), "--token", "20000",
		"--keep-guests", "--guest-id", "auto"}, patiently...)...)
	if now := s.On("n2", bystanders+" && umount /rpool/data/subvol-201-disk-0/sys"); now != before {
		t.Errorf("the running clones had the process ids %q, and now have %q", before, now)
	}

	for _, part := range []struct {
		name string
		run  func(pveSite)
	}{{"clones", checkLinkedClones}, {"replica", recoverFromRealReplica}} {
		t.Run(part.name, func(t *testing.T) { part.run(pveSite{s.In(t)}) }) // unlike step, this goes on after a failure
	}
}

// checkLinkedClones expects clone 100 to have become 101, and the templates 102 and 103.
func checkLinkedClones(s pveSite) {
	const volumes = "local-zfs:base-102-disk-0 local-zfs:base-102-disk-0/vm-101-disk-0 local-zfs:base-102-disk-0/vm-101-disk-1 " +
		"local-zfs:base-102-disk-0/vm-200-disk-0 local-zfs:basevol-103-disk-0 local-zfs:basevol-103-disk-0/subvol-201-disk-0"
	s.HasOutput("n2", "pvesm list local-zfs | grep -o '^local-zfs:[^ ]*' | LC_ALL=C sort", volumes)
	s.HasOutput("n2", "cd /etc/pve/local && grep -ho 'local-zfs:[^,]*' qemu-server/* lxc/* | LC_ALL=C sort -u", volumes)

	// The VM boots only if the rollback restores its boot sector.
	s.On("n2", "dd if=/dev/zero of=/dev/zvol/rpool/data/vm-101-disk-0 count=1 conv=fsync,nocreat && qm rollback 101 before")
	s.On("n2", "pkill -F /run/qemu-server/200.pid && qm start 101 --timeout 300")
	s.awaitBoot("n2", 101)
	s.On("n2", "pkill -F /run/qemu-server/101.pid")

	s.On("n2", "touch /rpool/data/subvol-201-disk-0/later && pct rollback 201 before --start 1")
	s.On("n2", "lxc-info -Hp 201 && test ! -e /rpool/data/subvol-201-disk-0/later")
}

// recoverFromRealReplica cuts the power of n1 while it sends newer data of container 400 to n2.
func recoverFromRealReplica(s pveSite) {
	const root = "/rpool/data/subvol-400-disk-0"
	onN2 := func(code int, args ...string) {
		s.Shows(code, append(append([]string{"-H", "n2"}, patiently...), args...)...)
	}
	hasContainer := func(name, want string) {
		s.HasOutput(name, "lxc-ls --running | tr ' ' '\\n' | grep -cx 400; true", want)
	}

	s.On("n1", `printf 'local: 400-0\n\ttarget n2\n\tsource n1\n' >/etc/pve/replication.cfg && pvesr run --id 400-0 --verbose`)

	// At 1 MB/s, the lowest rate that Proxmox VE accepts, the transfer takes 25 s.
	s.On("n1", "head -c 24M /dev/urandom >"+root+`/newer && printf '\trate 1\n' >>/etc/pve/replication.cfg && zpool sync && sync`)
	s.On("n1", "systemd-run pvesr run --id 400-0")
	s.On("n2", `timeout 600 sh -c 'until zfs list rpool/data/subvol-400-disk-0/%recv >/dev/null 2>&1; do sleep 1; done'`)
	s.Try(s.Node("n1").Kill(s.T.Context()))
	s.Await("n2 has no quorum", func() bool { return s.On("n2", "stat -c %a /etc/pve/local") == "555\n" })

	onN2(cli.ExitOK, "expected", "1")
	s.On("n2", "sed -i /rate/d /etc/pve/replication.cfg && pgrep -f '/pvesm [i]mport'")
	onN2(cli.ExitBad, "drain", "n1", "--offline", "--from-replica") // the other guests have no replica
	hasContainer("n2", "1")
	s.HasOutput("n2", "pgrep -cf '/pvesm [i]mport'; true", "0") // it would roll the disk back when its connection times out
	s.HasOutput("n2", "zfs list -H -o name -t snapshot | grep -c __replicate_400; true", "0")
	s.On("n2", "test ! -e "+root+"/newer && touch "+root+"/recovered")

	s.Try(s.Node("n1").Boot(s.T.Context()))
	s.On("n1", "modprobe zfs && { zpool list rpool || zpool import -f -d /srv/disk rpool; }") // a tree may import it at boot
	hasContainer("n1", "0")
	s.On("n2", "pvesr run") // a round of the scheduler
	s.On("n1", "test -s "+root+"/newer")

	onN2(cli.ExitOK, "undrain", "n1")
	hasContainer("n1", "1")
	hasContainer("n2", "0")
	s.On("n1", "test -e "+root+"/recovered && test ! -e "+root+"/newer")
	s.HasOutput("n1", "stat -c %s /rpool/data/before-recovery-*-subvol-400-disk-0/newer", "25165824")
	s.On("n1", `! grep -E 'disable( 1)?$' /etc/pve/replication.cfg && test -z "$(ls /etc/pve/priv/clusterctl)"`)
}

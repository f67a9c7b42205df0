//go:build linux && node

package pve

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// diskLayout is the guest storage of an installation. Under emulation, each command of Proxmox VE takes 20 s, so most
// volumes are made with the functions of SetUp instead.
type diskLayout struct {
	node, entry string
	setUp       string // defines storage, allocate, make_root and make_clone
	list        string // prints all volumes and snapshots
	renamer     string // the program that renames a volume
	devices     string
}

var thinLayout = diskLayout{
	node: "n1", entry: thinEntry, list: "lvs --noheadings -o lv_name", renamer: "/usr/sbin/lvrename", devices: "/dev/pve",
	setUp: `storage=local-lvm
vgcreate pve "$(losetup -f --show /srv/disk)"
lvcreate -L 800M -T pve/data
allocate() { lvcreate -V "${2:-4M}" -T pve/data -n "$1"; }
make_root() { allocate vm-101-disk-0 32M; mkfs.ext4 -q -d /root/template /dev/pve/vm-101-disk-0; root=vm-101-disk-0; }
make_clone() { lvchange -pr -ky "pve/$1"; lvcreate -prw -kn -s "pve/$1" -n "$2"; clone=$2; }`,
}

var zfsLayout = diskLayout{
	node: "n2", entry: zfsEntry, list: "zfs list -H -t all -o name", renamer: "/usr/sbin/zfs", devices: "/dev/zvol/rpool/data",
	setUp: `storage=local-zfs
modprobe zfs
zpool create rpool /srv/disk
zfs create rpool/data
allocate() { zfs create -s -V 4M "rpool/data/$1"; }
make_root() { root=subvol-101-disk-0; zfs create -o refquota=32M rpool/data/$root; cp -a /root/template/. /rpool/data/$root; }
make_clone() { zfs snapshot "rpool/data/$1@__base__"; zfs clone "rpool/data/$1@__base__" "rpool/data/$2"; clone=$1/$2; }`,
}

// makeGuests creates VM 100 with a snapshot, container 101, template 102, linked clone 103, a VM with the id $free, and a backup job.
const makeGuests = `
for volume in vm-100-disk-0 vm-100-disk-1 vm-100-disk-2 vm-100-state-memory vm-103-disk-1 vm-103-cloudinit \
  base-102-disk-0 vm-$free-disk-0 base-9$free-disk-0; do
  allocate $volume
done
make_clone base-9$free-disk-0 vm-103-disk-0
mkdir -p /root/template/bin /root/template/dev /root/template/etc /root/template/proc /root/template/sys
cp /usr/bin/busybox /root/template/bin
make_root
udevadm settle
cd /etc/pve/local/qemu-server
for id in 100 $free; do
  dd if=/root/counter of=$devices/vm-$id-disk-0 conv=fsync,nocreat
  printf '%s\n' 'boot: order=virtio0' 'kvm: 0' 'memory: 48' "virtio0: $storage:vm-$id-disk-0" >$id.conf
done
dd if=/dev/urandom of=$devices/vm-100-disk-2 bs=4k count=1 conv=fsync,nocreat
printf '%s\n' "efidisk0: $storage:vm-100-disk-1" "unused0: $storage:vm-100-disk-2" '' '[memory]' "vmstate: $storage:vm-100-state-memory" >>100.conf
for id in 102 9$free; do
  printf '%s\n' 'template: 1' "virtio0: $storage:base-$id-disk-0" >$id.conf
done
printf '%s\n' "ide2: $storage:vm-103-cloudinit,media=cdrom" 'name: clone' "tpmstate0: $storage:vm-103-disk-1" "virtio0: $storage:$clone" >103.conf
printf '%s\n' 'arch: amd64' 'hostname: counter' 'memory: 32' 'ostype: unmanaged' "rootfs: $storage:$root,size=32M" >../lxc/101.conf
printf 'vzdump: job%s\n\tschedule 02:00\n\tall 1\n\tprune-backups keep-last=2\n\tstorage local\n' $free >/etc/pve/jobs.cfg
cd /
qm snapshot 100 before
qm start 100 --timeout 300
qm start $free --timeout 300
pct start 101`

//suite:pve 1800s
func TestNodePVEGuestIDsChangeOnZFS(t *testing.T) { joinUsedMachines(t, thinLayout, zfsLayout) }

//suite:pve 1800s
func TestNodePVEGuestIDsChangeOnLVMThin(t *testing.T) { joinUsedMachines(t, zfsLayout, thinLayout) }

// newUsedMachines boots two virtual machines with guests. Their VMs with free ids are 201 and 202.
func newUsedMachines(t *testing.T) pveSite {
	s := pveSite{site.New(t, lab.Options{Nodes: 2, Links: 1, Suite: "trixie", Layer: site.PVETree(t), VM: true})}
	s.Each(func(n *lab.Node) error {
		layout := map[string]diskLayout{thinLayout.node: thinLayout, zfsLayout.node: zfsLayout}[n.Name()]
		err := errors.Join(n.WriteFile("/root/counter", counterDisk()[:512], 0o600), n.WriteFile("/root/template/sbin/init", []byte(containerInit), 0o755))
		if err != nil {
			return err
		}

		// The polling of pvestatd would take most of an emulated processor.
		_, err = n.Run(t.Context(), fmt.Sprintf("set -e; pkill -STOP pvestatd; truncate -s 1G /srv/disk; free=20%s devices=%s\n%s\n%s\n%s",
			n.Name()[1:], layout.devices, layout.setUp, writeStorage(layout.entry), makeGuests))
		return err
	})
	return s
}

func joinUsedMachines(t *testing.T, first, joining diskLayout) {
	s := newUsedMachines(t)
	name := joining.node
	bystanders := func() string {
		return s.On(first.node, "pgrep -f 'qemu-server/.*[.]pid' && lxc-info -Hp 101") + s.On(name, "pgrep -f 'qemu-server/20.[.]pid'")
	}
	sums := func(id int) string {
		return s.On(name, fmt.Sprintf("lvchange -ay pve 2>/dev/null; for disk in %s/vm-%d-*; do sha256sum <$disk || exit; done", joining.devices, id))
	}
	pids, sumsBefore, volumes := bystanders(), sums(100), s.On(name, joining.list)
	slow := []string{"--yes", "--tool-timeout", "2m", "--connect-timeout", "2m"}
	create := append([]string{"create", "prod", first.node, name, "--link", s.Net(0).String(), "--token", "20000",
		"--keep-guests", "--guest-id", "auto"}, slow...)

	s.step("a rename fails between two volumes", func(s pveSite) {
		s.On(name, fmt.Sprintf(`real=/root/$(basename %[1]s) && cp %[1]s "$real" && rm %[1]s && cat >%[1]s <<END && chmod 755 %[1]s
#!/bin/sh
case "\$*" in *vm-100-disk-1*vm-104-disk-1) mkdir /run/has-failed && exit 1 ;; esac
exec $real "\$@"
END`, joining.renamer))
		s.Shows(cli.ExitFailed, create...)
		s.On(name, "test -e /run/has-failed")
		if diff := cmp.Diff(volumes, s.On(name, joining.list)); diff != "" {
			s.T.Errorf("the volumes (-before +after):\n%s", diff)
		}
		s.awaitBoot(name, 100)
	})

	created := s.Shows(cli.ExitOK, create...)
	if name == "n2" {
		manual.Check(t, "docs/nodes.md", "clusterctl create prod n1 n2 --link 10.99.10.0/24 --keep-guests --guest-id auto",
			created.Err+created.Out)
	}
	renamed := strings.NewReplacer("-100-", "-104-", "-101-", "-105-", "-102-", "-106-", "-103-", "-107-").Replace(volumes)
	if diff := cmp.Diff(lists.SortedSet(strings.Fields(renamed)), lists.SortedSet(strings.Fields(s.On(name, joining.list)))); diff != "" {
		t.Errorf("the volumes (-want +got):\n%s", diff)
	}
	if now := bystanders(); now != pids {
		t.Errorf("the other guests had the process ids %q, and now have %q", pids, now)
	}
	if now := sums(104); now != sumsBefore {
		t.Errorf("the disks had the checksums\n%s\nand now have\n%s", sumsBefore, now)
	}
	s.awaitBoot(name, 104)
	s.HasOutput(name, "lxc-ls --running", "105")

	s.On(name, fmt.Sprintf("echo changed | dd of=%s/vm-104-disk-0 conv=fsync,nocreat && qm rollback 104 before && udevadm settle", joining.devices))
	if sums(104) != sumsBefore {
		t.Error("the rollback has not restored the disk")
	}
	s.OnEach("pkill -CONT pvestatd; test $(pvesm status | awk 'NR > 1 { print $3 }' | sort | paste -s -d ,) = active,active,disabled")
	s.Shows(cli.ExitOK, append([]string{"doctor"}, slow...)...)
}

// awaitBoot waits until a VM has run the code on its disk. Unlike awaitCounting, it works on a virtual machine.
func (s pveSite) awaitBoot(name string, id int) {
	s.T.Helper()
	s.Await(fmt.Sprintf("VM %d counts", id), func() bool {
		answer := s.On(name, fmt.Sprintf("echo '%s' | socat -t 5 - /run/qemu-server/%d.qmp,shut-none", askCounter, id))
		return strings.Contains(answer, "7e00: 0x") && !strings.Contains(answer, "7e00: 0x00000000")
	})
}

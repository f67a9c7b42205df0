package guestid_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/format/guestid"
)

// config has ID where the guest's id must change, and 100 where it must not.
const config = `#scsi0: local-lvm:vm-100-disk-0
name: vm-100-web
args: -hdb local-lvm:vm-100-disk-7
efidisk0: local-zfs:vm-ID-disk-0,efitype=4m,size=1M
ide0: local:iso/vm-100-tools.iso,media=cdrom
ide2: local:ID/vm-ID-cloudinit.qcow2,media=cdrom
mp0: volume=local-zfs:subvol-ID-disk-1,mp=/srv/100/vm-100-data
rootfs: local-zfs:basevol-900-disk-0/subvol-ID-disk-0,size=8G
sata0: local:900/base-900-disk-0.qcow2/ID/vm-ID-disk-0.qcow2
sata1: local:100/base-100-disk-0.qcow2/300/vm-300-disk-0.qcow2
sata2: local-zfs:base-100-disk-0/vm-300-disk-0
scsi0: local-lvm:base-ID-disk-0,serial=vm-100-a
scsi1: /dev/pve/vm-100-disk-5
scsi2: local:300/vm-100-disk-0.raw
scsi3: local-lvm:vm-1000-disk-0
unused0: tank.100:ID/imported.vmdk

[before]
vmstate: local-lvm:vm-ID-state-before
`

func withID(id string) string { return strings.ReplaceAll(config, "ID", id) }

func TestOnlyTheGuestsOwnVolumesAreRenamed(t *testing.T) {
	if got := guestid.InConfig(withID("100"), "100", "205"); got != withID("205") {
		t.Error(got)
	}
}

// clone has ID where the id of its template must change along with the volumes in bases, and 100 where it must not.
const clone = `#scsi0: local-zfs:base-100-disk-0/vm-300-disk-0
mp0: volume=tank.1:basevol-ID-disk-1/subvol-300-disk-1,mp=/srv
mp1: tank-1:basevol-100-disk-1/subvol-300-disk-1,mp=/opt
scsi0: local-zfs:base-ID-disk-0/vm-300-disk-0,size=8G
scsi1: local-zfs:base-100-disk-01/vm-300-disk-1
scsi2: other-local-zfs:base-100-disk-0/vm-300-disk-0
scsi3: local-zfs:base-100-disk-0
unused0: local-zfs:base-ID-disk-0/base-300-disk-2

[before]
scsi0: file=local-zfs:base-ID-disk-0/vm-300-disk-0
`

var bases = []string{"local-zfs:base-100-disk-0", "tank.1:basevol-90-disk-0/basevol-100-disk-1"}

func cloneOf(id string) string { return strings.ReplaceAll(clone, "ID", id) }

func TestACloneFollowsOnlyTheVolumesThatAreRenamed(t *testing.T) {
	got := cloneOf("100")
	for _, base := range bases {
		got = guestid.InClone(got, base, "100", "205")
	}
	if got != cloneOf("205") {
		t.Error(got)
	}
}

func TestBadRequestsAreRefused(t *testing.T) {
	for _, values := range []string{"100", "99=200", "100=0200", "100=100", "100=200 101=200", "100=200 200=300", "100=1000000000", "Auto"} {
		if _, err := guestid.Parse(strings.Fields(values)); err == nil {
			t.Errorf("%q is accepted", values)
		}
	}
}

func FuzzAChangeCanBeReversed(f *testing.F) {
	f.Add(withID("100"))
	f.Fuzz(func(t *testing.T, text string) {
		text = strings.ReplaceAll(text, "205", "x")
		if back := guestid.InConfig(guestid.InConfig(text, "100", "205"), "205", "100"); back != text {
			t.Errorf("%q becomes %q", text, back)
		}
	})
}

//go:build linux && node

package pve

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

// obstacle is something that may keep VM 100 from migrating from n1 to n2.
type obstacle struct {
	name       string
	line       string // is added to the VM's file
	setUp      string
	ours       string // what the forecast says
	proxmoxVEs string // what the migration says
}

var obstacles = []obstacle{
	{"a local disk", "scsi1: local:100/vm-100-disk-1.qcow2", "", "use --with-local-disks to copy them", "without with-local-disks"},
	{"a local disk with a snapshot", "[before]\nscsi1: local:100/vm-100-disk-1.qcow2", "", "has a snapshot", "non-replicated snapshot exists"},
	{"a local ISO", "ide2: local:iso/a.iso,media=cdrom", "", "local ISO image local:iso/a.iso", "local cdrom image"},
	{"the CD drive", "ide2: cdrom,media=cdrom", "", "the host's physical CD/DVD drive", "can't migrate local cdrom drive"},
	{"a device as disk", "scsi1: /dev/null", "", "uses local path /dev/null", "local file/device"},
	{"a PCI device", "hostpci0: 0000:01:00.0", "", "uses local device hostpci0", "local devices: hostpci0"},
	{"a USB device", "usb0: host=1234:5678", "", "uses local device usb0", "local devices: usb0"},
	{
		"a mapped USB device", "usb0: mapping=stick",
		`mkdir -p mapping; printf 'stick\n\tmap id=1234:5678,node=n1\n\tmap id=1234:5678,node=n2\n' >mapping/usb.cfg`,
		"uses local device usb0", "following mapped devices",
	},
	{
		"storage of one node", "scsi1: only1:100/vm-100-disk-0.raw",
		`printf '\ndir: only1\n\tpath /mnt/shared\n\tcontent images\n\tshared 1\n\tnodes n1\n' >>storage.cfg`,
		"storage only1 is not available on n2", "not available on node",
	},
	{"a lock", "lock: backup", "", "vm:100 is locked (backup)", "VM is locked (backup)"},
	{
		"replication to a third node", "", `printf 'local: 100-0\n\ttarget n3\n' >replication.cfg`,
		"replicated to n3, but not to n2", "not a replication target",
	},
	{
		"a bridge of one node", "net1: virtio=BC:24:11:00:00:01,bridge=vmbr1", "ip link add vmbr1 up type bridge",
		"bridge vmbr1 does not exist on n2", "bridge 'vmbr1' does not exist",
	},
}

//suite:pve 350s
func TestNodePVEForecastEqualsTheMigration(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1"})
	const file = "/etc/pve/local/qemu-server/100.conf"
	s.On("n1", `mkdir -p /var/lib/vz/images/100 /var/lib/vz/template/iso; truncate -s 1M /var/lib/vz/template/iso/a.iso
qemu-img create -q -f qcow2 /var/lib/vz/images/100/vm-100-disk-1.qcow2 1M; cp `+file+` /root/100.conf`)
	s.run(cli.ExitOK, "drain", "n3") // so n2 is the only target
	s.Mentions(s.run(cli.ExitOK, "status"), "member, drained")
	s.Mentions(s.run(cli.ExitBad, "ok-to-stop", "n1"), "vm:100", "drain n1")
	s.run(cli.ExitOK, "ok-to-stop", "--migrate", "n1")

	refuses := func(s pveSite, o obstacle, command string, flags ...string) {
		s.T.Helper()
		s.Mentions(s.Must(cli.ExitBad, append([]string{"ok-to-stop", "--migrate", "n1"}, flags...)...), o.ours)
		if out := s.On("n1", "! "+command+" 2>&1"); !strings.Contains(out, o.proxmoxVEs) {
			s.T.Errorf("%s: the migration does not say %q:\n%s", o.name, o.proxmoxVEs, out)
		}
	}
	for _, o := range obstacles {
		s.On("n1", fmt.Sprintf("cd /etc/pve; echo '%s' >>%s\n%s", o.line, file, o.setUp))
		if o.name == "a local disk" {
			refuses(s.pveSite, o, "qm migrate 100 n2 --online")
		} else {
			refuses(s.pveSite, o, "qm migrate 100 n2 --online --with-local-disks", "--with-local-disks")
		}
		s.On("n1", "cat /root/100.conf >"+file+"; rm -f /etc/pve/replication.cfg")
	}
	s.allAtHome()

	s.part("a failed migration pauses with its reason", func(s guestSite) {
		s.On("n1", `printf '#!/bin/sh\n[ "$2" != pre-start ]\n' >/root/hook
install -D /root/hook /mnt/shared/snippets/hook; sed -i 's/content images,rootdir$/&,snippets/' /etc/pve/storage.cfg
echo hookscript: shared:snippets/hook >>`+file)
		s.Mentions(s.run(cli.ExitPartial, "drain", "n1", "--accept", "unread-setting:hookscript"),
			"failed to migrate vm:100 to n2", "hookscript error for 100 on pre-start", "op resume")
		s.On("n1", "cat /root/100.conf >"+file)
		s.run(cli.ExitOK, "--yes", "op", "undo")
		s.allAtHome()
	})
	s.part("local disks and cpu: max migrate; what cannot move is shut down and started", func(s guestSite) {
		s.On("n1", "qm shutdown 100 && qm set 100 --cpu max --scsi1 local:100/vm-100-disk-1.qcow2 && qm start 100")
		s.vms[100] = s.awaitCounting("n1", 100)
		s.On("n1", "mkdir /srv/data")
		s.startContainer("n1", "--mp0 /srv/data,mp=/data")
		bindMount := obstacle{name: "a bind mount", ours: "uses local path /srv/data", proxmoxVEs: "local bind mount"}
		refuses(s.pveSite, bindMount, "pct migrate 200 n2 --restart")
		s.Mentions(s.run(cli.ExitFailed, "--yes", "drain", "n1", "--with-local-disks"), "--accept guests:ct:200")
		s.Mentions(s.run(cli.ExitFailed, "drain", "n1", "--with-local-disks", "--no-outage"), "ct:200 cannot be migrated")
		s.Mentions(s.run(cli.ExitOK, "drain", "n1", "--with-local-disks", "--accept", "guests:ct:200"),
			"local disks will be copied", "vm:100 is migrating to n2 (1 of 1)")
		s.keptRunning("n2", s.vms[100])
		s.On("n1", "lxc-info -Hs 200 | grep -q STOPPED")
		s.Mentions(s.run(cli.ExitOK, "start", "--all"), "nothing to start")
		s.run(cli.ExitOK, "undrain", "n3")
		s.run(cli.ExitOK, "drain", "n2", "--with-local-disks") // the VM still belongs to n1
		s.keptRunning("n3", s.vms[100])
		s.run(cli.ExitOK, "undrain", "n1")
		s.run(cli.ExitOK, "undrain", "n2")
		s.allAtHome()
		s.awaitStarts("n1", 2)
	})
	s.part("a reboot waits for a migration to its node", func(s guestSite) {
		const task = "task qmigrate 100 is still running"
		s.On("n1", `cat >/mnt/shared/snippets/hook <<'END'
#!/bin/sh
while [ "$2" = post-start ] && [ -e /run/hold ]; do sleep 0.2; done
END
echo hookscript: shared:snippets/hook >>`+file)
		s.On("n3", "touch /run/hold")
		s.On("n1", "systemd-run -q qm migrate 100 n3 --online --with-local-disks")
		s.Await("the task", func() bool { return strings.Contains(s.Ctl("ok-to-stop", "n3").Out, task) })

		reboot := awaitMessage(s.Site, task, "--yes", "reboot", "n3", "--migrate=false")
		s.On("n3", "rm /run/hold")
		reboot.WantEnd(s.T, cli.ExitPartial, "vm:100")
		s.run(cli.ExitOK, "--yes", "op", "undo")
		s.keptRunning("n3", s.vms[100])
		s.On("n3", "qm migrate 100 n1 --online --with-local-disks")
	})
}

//go:build linux && node

package pve

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

//suite:pve 150s
func TestNodePVEUnreadSettings(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1"})
	const file = "/etc/pve/local/qemu-server/100.conf"
	s.On("n1", "cp "+file+" /root/100.conf")
	addLine := func(s guestSite, line string) {
		s.On("n1", fmt.Sprintf("{ cat /root/100.conf; echo '%s'; } >%s", line, file))
	}
	refuses := func(s guestSite, o obstacle) {
		s.On("n1", "cd /etc/pve\n"+o.setUp)
		addLine(s, o.line)
		s.Mentions(s.run(cli.ExitBad, "ok-to-stop", "--migrate", "--with-local-disks", "n1"), o.ours)
		if out := s.On("n1", "! qm migrate 100 n2 --online --with-local-disks 2>&1"); !strings.Contains(out, o.proxmoxVEs) {
			s.T.Errorf("%s: the migration does not say %q:\n%s", o.name, o.proxmoxVEs, out)
		}
	}
	s.part("the recorded schemas are complete", func(s guestSite) {
		program, err := os.ReadFile(site.Root + "testdata/pve-schema/print.pl")
		s.Try(err)
		sample, err := os.ReadFile(site.Root + "testdata/pve-schema/settings.txt")
		s.Try(err)
		s.Try(s.Node("n1").WriteFile("/root/print.pl", program, 0o600))
		for line := range strings.SplitSeq(strings.TrimSpace(s.On("n1", "perl /root/print.pl")), "\n") {
			if !strings.Contains("\n"+string(sample), "\n"+line+"\n") {
				s.T.Errorf("settings.txt lacks %q", line)
			}
		}
	})
	s.part("ordinary guests get a yes", func(s guestSite) {
		s.startContainer("n1")
		s.Mentions(s.run(cli.ExitBad, "ok-to-stop", "n1"), "vm:100 and ct:200")
		s.run(cli.ExitOK, "ok-to-stop", "--migrate", "n1")
		s.On("n1", "pct stop 200")
	})
	s.part("the forecast equals the migration", func(s guestSite) {
		for _, o := range rareObstacles {
			refuses(s, o)
		}
	})
	s.part("args with a local file", func(s guestSite) {
		const unread, word = "the setting args of vm:100", "unread-setting:args"
		refuses(s, obstacle{"args", "args: -fw_cfg name=opt/a,file=/root/only-here", "echo a >/root/only-here", unread, "/root/only-here"})
		s.run(cli.ExitOK, "ok-to-stop", "--migrate", "n1", "--accept", word)
		s.Mentions(s.run(cli.ExitOK, "drain", "n1", "--dry-run"), unread)
		s.Mentions(s.run(cli.ExitFailed, "drain", "n1", "--no-outage"), unread, word)
		s.On("n1", "ha-manager add vm:100")
		s.Await("HA runs it", func() bool {
			return strings.Contains(s.On("n1", "cat /etc/pve/ha/manager_status || true"), `"running":1`)
		})
		s.Mentions(s.run(cli.ExitBad, "whatif", "node", "n1"), unread, word)
		s.run(cli.ExitOK, "whatif", "node", "n1", "--accept", word)
		s.Mentions(s.Ctl("doctor"), unread, word)
		addLine(s, "")
		s.run(cli.ExitOK, "whatif", "node", "n1")
		s.allAtHome()
	})
}

var rareObstacles = []obstacle{
	{"too many vCPUs", "cores: 2000", "", "the guest has 2000 vCPUs", "vcpus allowed per VM"},
	{"an affinity", "affinity: 1000", "", "CPU affinity does not match any core", "affinity"},
	{"jumbo frames", "net1: virtio=BC:24:11:00:00:01,bridge=vmbr0,mtu=9000", "", "has MTU 1500", "bigger than the bridge MTU"},
	{"a content type", "ide2: shared:iso/a.iso,media=cdrom", "", "requires content type iso", "content type 'iso' is not available"},
	{
		"the disk of another guest", "scsi1: local:999/vm-999-disk-0.raw",
		"mkdir -p /var/lib/vz/images/999; truncate -s 1M /var/lib/vz/images/999/vm-999-disk-0.raw", "belongs to guest 999", "owned by other VM",
	},
	{
		"a mapping of one node", "hostpci0: mapping=gpu",
		`mkdir -p mapping; printf 'gpu\n\tlive-migration-capable 1\n\tmap id=1234:5678,node=n1,path=0000:01:00.0\n' >mapping/pci.cfg`,
		"device hostpci0 has no resource mapping on n2", "missing mapped devices hostpci0",
	},
	{
		"storage that is not mounted", "scsi1: away:100/vm-100-disk-1.raw",
		`printf '\ndir: away\n\tpath /mnt/away\n\tcontent images\n\tshared 1\n\tis_mountpoint 1\n' >>storage.cfg`,
		"requires storage away, which is not active on", "unable to activate storage 'away'",
	},
}

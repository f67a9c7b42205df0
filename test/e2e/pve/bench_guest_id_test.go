//go:build linux && node

package pve

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
)

// watchContainers writes how many milliseconds pass between the stop of the only container and the start of one.
const watchContainers = `runs() { grep -q ' 00010000 .* @/var/lib/lxc/' /proc/net/unix; }
while runs; do sleep 0.02; done
stopped=$(date +%s%3N)
until runs; do sleep 0.02; done
echo $(($(date +%s%3N) - stopped)) >/run/downtime`

// The guest is a container, because backups of VMs need Proxmox's own QEMU.
func TestBenchPVEGuestID(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "--link", s.Net(1).String())
	s.On("n1", "echo 'memory: 48' >/etc/pve/local/lxc/201.conf")

	for i, mib := range []int{1, 100} {
		name := s.Names()[i+1]
		s.On(name, "pvesm add dir tank --path /srv/tank --content rootdir,backup")
		s.startContainer(name, "--rootfs tank:0")
		s.On(name, fmt.Sprintf("head -c %dM /dev/urandom >/srv/tank/images/200/subvol-200-disk-0.subvol/data", mib))
		s.Try(s.Node(name).WriteFile("/root/watch", []byte(watchContainers), 0o644))
		downtime := func(action func()) time.Duration {
			s.On(name, "rm -f /run/downtime && systemd-run -q --service-type exec bash /root/watch")
			action()
			d, err := time.ParseDuration(strings.TrimSpace(s.On(name, "until cat /run/downtime; do sleep 0.1; done 2>/dev/null")) + "ms")
			s.Try(err)
			return d
		}

		restart := downtime(func() { s.On(name, "pct shutdown 200 && pct start 200") })
		restore := downtime(func() {
			s.On(name, "pct shutdown 200 && vzdump 200 --storage tank && pct restore 201 /srv/tank/dump/*.tar --rootfs tank:0 && pct start 201")
		})
		s.On(name, "pct destroy 200")
		change := downtime(func() { s.Must(cli.ExitOK, "-H", "n1", "--yes", "add", name, "--keep-guests", "--guest-id", "auto") })

		t.Logf("%3d MiB: down for %v in a restart, %v with --guest-id, %v with backup and restore", mib, restart, change, restore)
		if change > restart+15*time.Second {
			t.Error("--guest-id adds more than 15 s")
		}
	}
}

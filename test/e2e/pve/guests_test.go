//go:build linux && node

package pve

import (
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

//suite:pve 125s
func TestNodePVEGuests(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	s.prepareForGuests()
	vm := s.startVM("n1")
	s.startContainer("n1")

	s.step("a VM migrates live", func(s pveSite) {
		s.On("n1", "qm migrate 100 n2 --online")
		s.keptRunning("n2", vm)
	})
	s.step("a container restarts", func(s pveSite) {
		s.On("n1", "pct migrate 200 n2 --restart")
		s.awaitStarts("n2", 2)
	})
	s.step("both keep running while corosync restarts", func(s pveSite) {
		s.Must(cli.ExitOK, "--yes", "restart", "--all")
		s.keptRunning("n2", vm)
		s.awaitStarts("n2", 2)
	})
	s.step("a VM that has restarted is noticed", func(s pveSite) {
		s.On("n2", "qm shutdown 100 --timeout 30 && qm start 100")
		if now := s.awaitCounting("n2", 100); now.boot == vm.boot {
			s.T.Errorf("before: %+v, now: %+v", vm, now)
		}
	})
}

// The storages for guests, and their directories.
const (
	sharedStorage = "shared"
	localStorage  = "local"
)

var storageDirs = map[string]string{sharedStorage: lab.SharedDir, localStorage: "/var/lib/vz", "tank": "/srv/tank"}

// prepareForGuests gives the cluster shared storage, and each node the bridge vmbr0. The bridge outlasts a reboot.
func (s pveSite) prepareForGuests() {
	s.T.Helper()
	s.On("n1", fmt.Sprintf("pvesm add dir %s --path %s --shared 1 --content images,rootdir", sharedStorage, lab.SharedDir))
	s.OnEach(`cat >/etc/systemd/system/vmbr0.service <<'END'
[Unit]
Before=pve-guests.service pve-ha-lrm.service ssh.service
[Service]
Type=oneshot
ExecStart=ip link add vmbr0 up type bridge
[Install]
WantedBy=multi-user.target
END
systemctl -q enable --now vmbr0`)
}

// counterCode is the program of a VM. It notes when it has booted, counts timer ticks, and obeys the power button.
var counterCode = []byte{
	0x31, 0xc0, 0x8e, 0xd8, // xor ax, ax; mov ds, ax
	0x0f, 0x31, 0x66, 0xa3, 0x04, 0x7e, // rdtsc; mov [0x7e04], eax
	0x66, 0x31, 0xc0, 0x66, 0xa3, 0x00, 0x7e, // xor eax, eax; mov [0x7e00], eax
	0xba, 0x02, 0x06, 0xb8, 0x00, 0x01, 0xef, // enable the power button in ACPI's PM1_EN, port 0x602
	0xfb,                         // sti
	0xf4,                         // tick: hlt
	0x66, 0xff, 0x06, 0x00, 0x7e, // inc dword [0x7e00]
	0xba, 0x00, 0x06, 0xed, // read PM1_STS, port 0x600
	0xf6, 0xc4, 0x01, 0x74, 0xf1, // unless the button was pressed: jump to tick
	0xba, 0x04, 0x06, 0xb8, 0x00, 0x20, 0xef, // power off by PM1_CNT, port 0x604
	0xf4, 0xeb, 0xfd, // hlt for ever
}

// counter is what a VM has in its memory.
type counter struct {
	id    int
	ticks uint32 // 18 a second
	boot  uint32 // the processor's cycle count at boot, which differs each time
}

// startVM creates and starts VM 100 on shared storage, and waits until it counts. options are more of qm create.
func (s pveSite) startVM(node string, options ...string) counter {
	s.T.Helper()
	s.On(node, s.prepareVM(node, 100, sharedStorage, options...))
	return s.awaitCounting(node, 100)
}

func counterDisk() []byte {
	disk := make([]byte, 1<<20)
	copy(disk, counterCode)
	copy(disk[510:], []byte{0x55, 0xaa})
	return disk
}

// prepareVM writes the disk of a VM, and returns the command that creates and starts it.
func (s pveSite) prepareVM(node string, id int, storage string, options ...string) string {
	s.T.Helper()
	volume := fmt.Sprintf("%d/vm-%[1]d-disk-0.raw", id)
	s.Try(s.Node(node).WriteFile(storageDirs[storage]+"/images/"+volume, counterDisk(), 0o640))
	return fmt.Sprintf("qm create %d --kvm 0 --memory 48 --virtio0 %s:%s --boot order=virtio0 --net0 virtio,bridge=vmbr0 --start 1 %s",
		id, storage, volume, strings.Join(options, " "))
}

// awaitCounting waits until the counter of a VM rises on a node.
func (s pveSite) awaitCounting(node string, id int) counter {
	s.T.Helper()
	var last counter
	s.Await(fmt.Sprintf("VM %d counts on %s", id, node), func() bool {
		before := last
		var err error
		last, err = readCounter(s.Node(node), id)
		s.Try(err)
		return before.boot != 0 && last.boot == before.boot && last.ticks > before.ticks
	})
	return last
}

// keptRunning checks that a VM is on this node, runs nowhere else, and has not restarted since before.
func (s pveSite) keptRunning(node string, before counter) {
	s.T.Helper()
	s.On(node, fmt.Sprintf("test -e /etc/pve/local/qemu-server/%d.conf && ! grep ^lock: /etc/pve/local/qemu-server/%[1]d.conf", before.id))
	if now := s.awaitCounting(node, before.id); now.boot != before.boot || now.ticks < before.ticks {
		s.T.Errorf("VM %d has restarted: before %+v, now %+v", before.id, before, now)
	}
	for name, pids := range s.ReadEach(fmt.Sprintf("pgrep -f 'qemu-server/%d[.]pid' || true", before.id)) {
		if name != node && pids != "" {
			s.T.Errorf("VM %d also runs on %s", before.id, name)
		}
	}
}

const askCounter = `{"execute":"qmp_capabilities"}{"execute":"human-monitor-command","arguments":{"command-line":"xp /2wx 0x7e00"},"id":"xp"}`

// readCounter asks QEMU for the memory of a VM. That takes milliseconds, where qm monitor takes a second.
func readCounter(n *lab.Node, id int) (counter, error) {
	c := counter{id: id}
	qmp, err := net.Dial("unix", fmt.Sprintf("/proc/%d/root/run/qemu-server/%d.qmp", n.PID(), id))
	if err != nil {
		return c, err
	}
	defer qmp.Close()
	if err := qmp.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return c, err
	}
	if _, err := fmt.Fprintln(qmp, askCounter); err != nil {
		return c, err
	}
	for answers := json.NewDecoder(qmp); ; {
		var answer struct {
			ID     string
			Return json.RawMessage
		}
		if err := answers.Decode(&answer); err != nil {
			return c, err
		}
		if answer.ID == "xp" {
			_, words, _ := strings.Cut(string(answer.Return), ": ")
			_, err := fmt.Sscanf(words, "0x%x 0x%x", &c.ticks, &c.boot)
			return c, err
		}
	}
}

// containerInit notes each start of a container, and ends when it is shut down.
const containerInit = `#!/bin/busybox sh
trap exit PWR
echo started >>/starts
/bin/busybox sleep 1000000 &
wait
`

// startContainer creates and starts container 200 on shared storage, and waits until it runs. options are more of pct create.
func (s pveSite) startContainer(node string, options ...string) {
	s.T.Helper()
	const id = 200
	s.Try(s.Node(node).WriteFile("/root/template/sbin/init", []byte(containerInit), 0o755))
	s.On(node, fmt.Sprintf(`set -e
cd /root/template
mkdir -p bin dev etc proc sys
cp /usr/bin/busybox bin
tar -czf /var/lib/vz/template/cache/counter.tar.gz .
pct create %d local:vztmpl/counter.tar.gz --rootfs %s:0 --ostype unmanaged --arch amd64 --unprivileged 0 --memory 32 %s
pct start %[1]d`, id, sharedStorage, strings.Join(options, " ")))
	s.awaitStarts(node, 1)
}

// awaitStarts waits until container 200 runs on a node, and checks how often it has started.
func (s pveSite) awaitStarts(node string, want int) {
	s.T.Helper()
	const id = 200
	starts := 0
	s.Await(fmt.Sprintf("container %d runs on %s, after %d starts", id, node, want), func() bool {
		out := s.On(node, fmt.Sprintf(`cat "/proc/$(lxc-info -Hp %d)/root/starts" || true`, id))
		starts = strings.Count(out, "started")
		return starts >= want
	})
	if starts != want {
		s.T.Errorf("container %d has started %d times, want %d", id, starts, want)
	}
}

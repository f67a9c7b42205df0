//go:build linux && node

package pve

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

//suite:pve 120s
func TestNodePVENewMachine(t *testing.T) {
	s := newPVESite(t, 2)
	s.Must(cli.ExitOK, "create", "prod", "n1", "--link", s.Net(0).String())

	s.part("pmxcfs is not stopped if it could not start again", func(s pveSite) {
		const sql = "sqlite3 -cmd '.dbconfig no_ckpt_on_close on' /var/lib/pve-cluster/config.db "
		pid := s.On("n2", "pidof pmxcfs")
		for plant, repair := range map[string]string{
			"hostname renamed":                     "hostname n2",
			"systemctl mask --runtime pve-cluster": "systemctl unmask --runtime pve-cluster",
			"groupmod -n web www-data":             "groupmod -n www-data web",
			sql + `"INSERT INTO tree VALUES (9999, 9998, 1, 0, 0, 8, 'lost', NULL)"`: sql + "'DELETE FROM tree WHERE inode = 9999'",
		} {
			s.On("n2", plant)
			s.T.Log(s.RefusesWith(problem.CodePmxcfs, "add", "root@n2"))
			s.On("n2", repair)
		}
		if s.On("n2", "pidof pmxcfs") != pid {
			s.T.Error("pmxcfs was restarted")
		}
	})
	s.step("the first-boot script joins", pveSite.runsFirstBootScript)
	s.part("a VM with a TPM is no fault", func(s pveSite) {
		s.On("n2", disklessVM(100)+" --tpmstate0 local:1,version=v2.0 --start 1 && test -s /run/qemu-server/100.swtpm.pid")
		s.hasNoCauses()
		s.On("n2", "qm stop 100")
	})
	s.part("doctor's advice keeps a change made in local mode", func(s pveSite) {
		s.On("n2", "systemctl stop pve-cluster; pmxcfs -l >/dev/null 2>&1; qm set 100 --memory 32")
		c := s.onlyCause(s.causesOn("n1"), "n2", "")
		wayIn := slices.DeleteFunc(adviceIn(c.Remedy, "n1", "n2"), func(a advice) bool { return strings.Contains(a.line, " separate ") })
		s.followAll(slices.Insert(wayIn, 0, advice{"n1", c.Command}), inward)
		s.isPVECluster("n1", "n2")
		s.On("n1", "grep -x 'memory: 32' /etc/pve/nodes/n2/qemu-server/100.conf")
	})

	const mount = "mkdir -p /srv/only && mount -t tmpfs tmpfs /srv/only"
	drain := []string{"drain", "n1", "--stopped", "--with-local-disks", "--yes"}
	s.On("n1", mount)
	s.On("n1", `set -e
pvesm add dir only --path /srv/only --content images --is_mountpoint 1
`+disklessVM(101)+" --virtio0 only:0.001 --template 1")
	templateStays := func(s pveSite) {
		s.run(cli.ExitBad, drain...)
		s.On("n1", "test -e /etc/pve/local/qemu-server/101.conf")
		s.Must(cli.ExitOK, "undrain", "n1")
	}
	s.part("a template is not sent to inactive storage before pvestatd has reported", func(s pveSite) {
		s.On("n2", "systemctl stop pvestatd && systemctl restart pve-cluster")
		s.Await("/etc/pve is writable", func() bool { return s.On("n2", "(touch /etc/pve/probe && rm /etc/pve/probe) 2>&1 || true") == "" })
		s.On("n2", "! grep -q storage.*/n2/ /etc/pve/.rrd")
		templateStays(s)
	})
	s.part("doctor activates no storage while pvestatd is stopped", func(s pveSite) {
		s.On("n2", mount)
		s.causesOn("n1")
		s.On("n2", `created=$(ls /srv/only) && umount /srv/only && test -z "$created"`)
	})
	s.On("n2", "systemctl start pvestatd")
	s.Await("pvestatd reports", func() bool { return strings.Contains(s.On("n2", "cat /etc/pve/.rrd"), "/n2/local:") })
	s.part("a template is not sent to inactive storage", templateStays)
	s.part("doctor restricts storage to the nodes that have it", func(s pveSite) {
		s.On("n1", `printf '\nlvmthin: local-lvm\n\tthinpool data\n\tvgname none\n\tnodes n2\n' >>/etc/pve/storage.cfg`)
		causes := s.causesOn("n1")
		for _, c := range causes {
			if c.Code != problem.CodeUnusable || c.Node != "n2" {
				s.T.Fatalf("got %+v", c)
			}
			s.followAll(adviceIn(c.Remedy, "n1", "n2"), inward)
		}
		s.On("n1", "grep -q 'nodes n1$' /etc/pve/storage.cfg && grep -q disable /etc/pve/storage.cfg")
		s.hasNoCauses()
	})
	s.part("a pause names what the target has answered", func(s pveSite) {
		s.On("n2", mount+" && pvesm set only --delete nodes")
		s.Await("pvestatd reports the storage", func() bool { return strings.Contains(s.On("n2", "cat /etc/pve/.rrd"), "/n2/only:") })
		s.On("n2", "mount -o remount,bind,ro /srv/only")
		s.Mentions(s.run(cli.ExitPartial, drain...), "Read-only file system")
	})
}

// runsFirstBootScript follows docs/automation.md, and runs the script twice in a unit, as the installer's hook would.
func (s pveSite) runsFirstBootScript() {
	s.On("n1", `cd /root && ssh-keygen -t ed25519 -N '' -f join_key &&
echo "expiry-time=\"$(date -d tomorrow +%Y%m%d%H%M)\" $(cat join_key.pub)" >>/etc/pve/priv/authorized_keys`)
	example, err := os.ReadFile(site.Examples + "proxmox/first-boot.sh")
	filled := strings.NewReplacer(
		"MEMBER_ADDRESS", s.Node("n1").Addr(0).String(),
		"MEMBER_HOST_KEY", strings.TrimSpace(s.On("n1", "cat /etc/ssh/ssh_host_ed25519_key.pub")),
		"PRIVATE_JOIN_KEY", s.On("n1", "cat /root/join_key"),
	).Replace(string(example))
	s.Try(err, s.Node("n2").WriteFile("/root/first-boot.sh", []byte(filled), 0o700))

	s.On("n1", "mv /usr/local/bin/clusterctl /usr/bin") // where the package installs it
	defer s.On("n1", "mv /usr/bin/clusterctl /usr/local/bin")
	s.On("n2", "rm /usr/local/bin/clusterctl")
	for range 2 {
		s.T.Log(s.On("n2", `systemd-run -q --wait -p RuntimeMaxSec=60 -p StandardOutput=truncate:/root/log /root/first-boot.sh ||
{ cat /root/log >&2; exit 1; }; cat /root/log`))
	}
	s.isPVECluster("n1", "n2")
}

func (s pveSite) hasNoCauses() {
	s.T.Helper()
	if causes := s.causesOn("n1"); len(causes) > 0 {
		s.T.Errorf("doctor finds %+v", causes)
	}
}

//suite:pve 200s
func TestNodePVEEachSideKeepsItsOwnGuests(t *testing.T) {
	s := newPVESite(t, 2)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	s.On("n1", disklessVM(101))
	s.On("n2", disklessVM(102)+" --hotplug 0 --start 1")
	const showVM = "qm config 102 | grep -c ^virtio1; cat /run/qemu-server/102.pid"
	var vm string

	s.step("a plain join does not drop a new disk", func(s pveSite) {
		s.Must(cli.ExitOK, "delnode", "n2", "--yes", "--accept", "guests:vm:102")
		s.On("n2", "qm set 102 --virtio1 local:0.001")
		vm = s.On("n2", showVM)
		p := s.RefusesWith(problem.CodeGuests, "add", "n2")
		s.T.Log(p)
		s.RunLine(p.Remedy.Lines()[0])
		s.Must(cli.ExitOK, "add", "n2", "--keep-guests", "--yes")
	})

	s.On("n1", `set -e
mkdir -p /etc/pve/firewall
pvesh create /cluster/backup --id both --schedule 02:00 --vmid 101,102 --storage local
printf 'local: 101-0\n\ttarget n2\n\nlocal: 102-0\n\ttarget n1\n' >/etc/pve/replication.cfg
pveum group add ops
for id in 101 102; do
  ha-manager add vm:$id --state ignored
  pveum acl modify /vms/$id --groups ops --roles PVEVMUser
  echo '[RULES]' >/etc/pve/firewall/$id.fw
done`)
	separate := []string{"-H", "n1", "separate", "n2", "--yes"}
	destroy := []string{"-H", "n1", "destroy", "prod", "--yes"}
	for _, command := range [][]string{separate, destroy} {
		s.step("a rollback of "+command[2], func(s pveSite) {
			before := s.On("n1", showGuestFiles)
			s.killAfter("own-guests", command...)
			s.run(cli.ExitOK, "-H", "n1", "op", "undo", "--yes")
			s.isPVECluster("n1", "n2")
			for name, after := range s.ReadEach(showGuestFiles) {
				if after != before {
					s.T.Errorf("%s had\n%s\nand has\n%s", name, before, after)
				}
			}
		})
	}
	s.step("separate", func(s pveSite) {
		s.run(cli.ExitOK, separate...)
		s.hasOnlyOwnGuests()
		s.hasNoCauses()
		s.On("n1", "grep -q 'vmid 101$' /etc/pve/jobs.cfg && grep -q 101 /etc/pve/ha/resources.cfg && ! grep 102 /etc/pve/replication.cfg")
		s.OnEach("grep -q 'remove_job local' /etc/pve/replication.cfg && pvesr run && ! grep . /etc/pve/replication.cfg")
		s.On("n1", "! grep root@n2 /etc/pve/priv/authorized_keys")
	})
	s.step("the node returns with its guest", func(s pveSite) {
		s.RefusesWith(problem.CodeGuests, "add", "n2")
		// The cluster has a group ops too, so the permission of n2's group stays behind.
		s.run(cli.ExitOK, "add", "n2", "--keep-guests", "--yes", "--accept", "own-settings:n2,two-node")
	})
	s.step("destroy", func(s pveSite) {
		s.OnEach("rm -r /var/lib/clusterctl/separated")
		s.On("n1", "ha-manager set vm:101 --state disabled")
		s.run(cli.ExitOK, destroy...)
		s.hasOnlyOwnGuests()
		s.On("n1", "qm start 101 && qm status 101 | grep running && qm stop 101 && qm status 101 | grep stopped")
	})
	if now := s.On("n2", showVM); now != vm {
		t.Errorf("the disks and the process of VM 102 were %q, and are %q", vm, now)
	}
}

const showGuestFiles = `cd /etc/pve && ls nodes/*/qemu-server/* firewall/* && cat jobs.cfg replication.cfg user.cfg ha/resources.cfg`

// hasOnlyOwnGuests checks that n1 has only guest 101 and n2 only 102, and that each has a copy of the other's.
func (s pveSite) hasOnlyOwnGuests() {
	s.T.Helper()
	ids := []string{"101", "102"}
	for _, name := range s.Names() {
		own, other := ids[0], ids[1]
		if files := s.On(name, showGuestFiles); strings.Contains(files, other) || !strings.Contains(files, own+".conf") {
			s.T.Errorf("%s has:\n%s", name, files)
		}
		s.On(name, fmt.Sprintf("grep -q memory /var/lib/clusterctl/separated/*/nodes/*/qemu-server/%s.conf", other))
		s.On(name, "pvesh get /cluster/backup --output-format json | grep -q "+own)
		slices.Reverse(ids)
	}
}

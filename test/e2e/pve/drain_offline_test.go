//go:build linux && node

package pve

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/node/risk"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/recording"
)

// hasGuests checks which node has the file of each VM, and that only these VMs have a process, each on that node alone.
func (s pveSite) hasGuests(members []string, homes map[int]string, running ...int) {
	s.T.Helper()
	want := map[string]bool{}
	for _, id := range running {
		want[fmt.Sprintf("%s %d", homes[id], id)] = true
	}
	got := map[string]bool{}
	for _, name := range members {
		for id := range strings.FieldsSeq(s.On(name, `pgrep -af 'qemu-server/[0-9]+[.]pid' | grep -oP 'qemu-server/\K\d+(?=[.]pid)' || true`)) {
			got[name+" "+id] = true
		}
	}
	if !maps.Equal(got, want) {
		s.T.Errorf("these VMs are running: %v, want %v", got, want)
	}
	for id, name := range homes {
		s.HasOutput(members[0], fmt.Sprintf("ls /etc/pve/nodes/*/qemu-server/%d.conf | cut -d / -f 5", id), name)
	}
}

// recoveryWays returns how a plan of drain --offline sorts the guests.
func (s pveSite) recoveryWays(args ...string) map[string]risk.RecoveryWay {
	s.T.Helper()
	var doc struct {
		Plan struct{ Recoveries []risk.Recovery }
	}
	out := s.Must(cli.ExitOK, append([]string{"drain", "--offline", "--dry-run", "-o", "json"}, args...)...)
	s.Try(json.Unmarshal([]byte(out.Out), &doc))
	ways := map[string]risk.RecoveryWay{}
	for _, g := range doc.Plan.Recoveries {
		ways[g.ID] = g.Way
	}
	return ways
}

// powerFail also unplugs the node, because the network stack of a container that was killed keeps answering.
func (s pveSite) powerFail(name string) {
	s.T.Helper()
	s.Try(s.Node(name).Kill(s.T.Context()))
	s.Try(s.Node(name).CutAll(s.T.Context()))
}

func (s pveSite) awaitN3Offline() {
	s.T.Helper()
	s.Await("pmxcfs misses n3", func() bool {
		return s.On("n1", `grep -c '"n3".*"online": 0' /etc/pve/.members; true`) != "0\n"
	})
}

// VM 100 is managed by HA, 101 is on shared storage, 102 is replicated to n2, and 103 has a local disk. 104 is stopped.
//
//suite:pve 360s
func TestNodePVEGuestsOfADeadNodeAreRecovered(t *testing.T) {
	s := newGuestSite(t, nil).pveSite
	s.prepareForReplication()
	s.On("n3", strings.Join([]string{
		"set -e", s.prepareVM("n3", 100, sharedStorage), "ha-manager add vm:100",
		s.prepareVM("n3", 101, sharedStorage, "--onboot 1"),
		s.prepareVM("n3", 102, sharedStorage, "--onboot 1 --virtio1 tank:0.001"),
		s.prepareVM("n3", 103, localStorage, "--onboot 1"), disklessVM(104),
		"pvesr create-local-job 102-0 n2", "pvesr run --id 102-0", "echo newer | dd of=/tank/vm-102-disk-0 conv=notrunc",
	}, "\n"))
	s.awaitHA("vm:100", "n3", "started")
	survivors, all := []string{"n1", "n2"}, s.Names()

	s.Mentions(s.run(cli.ExitFailed, "--yes", "drain", "n3", "--offline"), "cluster member")
	s.powerFail("n3")
	s.awaitN3Offline()

	s.Mentions(s.run(cli.ExitBad, "doctor", "-v"), "vm:100 will be recovered by HA", "vm:101 can run on",
		"vm:102 can run on n2 from a replica", "vm:103 cannot run elsewhere", "drain n3 --offline")
	want := map[string]risk.RecoveryWay{
		"vm:100": risk.ByHA, "vm:101": risk.OnShared, "vm:102": risk.NotRecovered, "vm:103": risk.NotRecovered, "vm:104": risk.OnShared,
	}
	if got := s.recoveryWays("n3"); !maps.Equal(got, want) {
		t.Errorf("without --from-replica: got %v, want %v", got, want)
	}

	s.Mentions(s.run(cli.ExitBad, "--yes", "drain", "n3", "--offline", "--from-replica", "--to", "n2"), "not recovered: vm:103")
	homes := map[int]string{100: "n1", 101: "n2", 102: "n2", 103: "n3", 104: "n2"}
	homes[100] = strings.TrimSpace(s.On("n1", "ls /etc/pve/nodes/*/qemu-server/100.conf | cut -d / -f 5"))
	s.hasGuests(survivors, homes, 100, 101, 102)
	recovered := []counter{s.awaitCounting("n2", 101), s.awaitCounting("n2", 102)}

	s.Try(s.Node("n3").HealAll(t.Context()))
	s.Try(s.Node("n3").Boot(t.Context()))
	s.Await("n3 has started its guests", func() bool { return s.On("n3", "systemctl is-active pve-guests; true") == "active\n" })
	s.hasGuests(all, homes, 100, 101, 102, 103)
	s.On("n3", "mkdir -p /dev/zvol && ln -sfn /tank /dev/zvol/tank")
	s.On("n2", "pvesr run && pvesr status") // a round of the scheduler
	s.On("n3", "grep -q newer /tank/vm-102-disk-0 && ! grep 102-0 /etc/pve/replication.cfg")

	s.On("n2", "qm start 104")
	s.Mentions(s.run(cli.ExitBad, "status"), "undrain n3")
	s.Mentions(s.run(cli.ExitBad, "doctor"), "undrain n3")
	s.run(cli.ExitOK, "undrain", "n3")
	for _, vm := range recovered {
		s.keptRunning("n3", vm)
	}
	homes[101], homes[102], homes[104] = "n3", "n3", "n3"
	s.hasGuests(all, homes, 100, 101, 102, 103, 104)
	s.On("n3", "grep -q newer /tank/before-recovery-*-vm-102-disk-0 && ! grep -q newer /tank/vm-102-disk-0")
	s.On("n3", "! grep -E 'disable( 1)?$' /etc/pve/replication.cfg && test -z \"$(ls /etc/pve/priv/clusterctl)\"")
	s.remembersNoGuests()
}

// VMs 100 and 101 leave a detached disk and their cloud-init drive on n3, and only 100 is started. The replicated VM 102 returns
// by undrain, and 103 is migrated by hand before that.
//
//suite:pve 300s
func TestNodePVERecoveredGuestsKeepWhatTheyLeftBehind(t *testing.T) {
	s := newGuestSite(t, nil).pveSite
	s.prepareForReplication()
	const cloudInit = "--ide2 local:cloudinit"
	s.On("n3", strings.Join([]string{
		"set -e",
		s.prepareVM("n3", 100, sharedStorage, "--onboot 1", cloudInit),
		s.prepareVM("n3", 101, sharedStorage, cloudInit),
		"for id in 100 101; do pvesm alloc local $id vm-$id-disk-1.raw 1M; qm rescan --vmid $id; done",
		s.prepareVM("n3", 102, sharedStorage, "--onboot 1 --virtio1 tank:0.001"),
		s.prepareVM("n3", 103, sharedStorage, "--virtio1 tank:0.001"),
		"pvesr create-local-job 102-0 n2 --rate 9 --comment 'a: 100%'", "pvesr create-local-job 103-0 n2",
		"for id in 102 103; do pvesr run --id $id-0; echo newer | dd of=/tank/vm-$id-disk-0 conv=notrunc; done",
	}, "\n"))
	const listVolumes = "cd /etc/pve/local/qemu-server && grep -E '^(ide2|unused)' 100.conf 101.conf | cut -d , -f 1 | sort"
	volumes := s.On("n3", listVolumes)
	s.powerFail("n3")
	s.awaitN3Offline()

	s.Mentions(s.run(cli.ExitOK, "--yes", "drain", "n3", "--offline", "--from-replica", "--to", "n2"), "vm-100-cloudinit")
	s.On("n2", "! grep local: /etc/pve/replication.cfg && ! ls /tank/*@*")

	s.Try(s.Node("n3").HealAll(t.Context()))
	s.Try(s.Node("n3").Boot(t.Context()))
	s.Await("n3 has started its guests", func() bool { return s.On("n3", "systemctl is-active pve-guests; true") == "active\n" })
	s.On("n3", "mkdir -p /dev/zvol && ln -sfn /tank /dev/zvol/tank")
	s.On("n2", "qm migrate 103 n3")
	s.On("n3", "grep -q newer /tank/vm-103-disk-0")

	s.run(cli.ExitOK, "undrain", "n3")
	s.hasGuests(s.Names(), map[int]string{100: "n3", 101: "n3", 102: "n3", 103: "n3"}, 100, 102)
	if got := s.On("n3", listVolumes); got != volumes || !strings.Contains(got, "unused0") {
		t.Errorf("the volumes are\n%swant\n%s", got, volumes)
	}
	s.On("n3", "grep -q newer /tank/before-recovery-*-vm-102-disk-0 && grep -q newer /tank/before-recovery-*-vm-103-disk-0")
	s.On("n3", "pvesr run --id 102-0 && pvesr run --id 103-0")
	s.Mentions(site.Result{Out: s.On("n3", "pvesr read 102-0")}, `"a: 100%"`, `"rate"`, `"n2"`)
	s.On("n3", "test -z \"$(ls /etc/pve/priv/clusterctl)\"")
}

// holdMove makes the move of a VM's file wait until /run/struck exists, and then fail.
const holdMove = `cat >/usr/local/bin/mv <<'END'
#!/bin/sh
case "$*" in *qemu-server/%d.conf)
	[ -e /run/struck ] || { touch /run/held; until [ -e /run/struck ]; do sleep 0.1; done; exit 1; } ;;
esac
exec /bin/mv "$@"
END
chmod 755 /usr/local/bin/mv
rm -f /run/held /run/struck`

// killWhileRecovering kills drain --offline when n2 is about to take over a VM.
func (s pveSite) killWhileRecovering(id int) {
	s.T.Helper()
	s.On("n2", fmt.Sprintf(holdMove, id))
	awaitMove := func() error {
		s.Await("the move", func() bool { return s.On("n2", "ls /run/held 2>/dev/null; true") != "" })
		return nil
	}
	s.Midway("n2", awaitMove, []os.Signal{os.Kill}, "--yes", "drain", "n3", "--offline", "--to", "n2")
}

//suite:pve 240s
func TestNodePVEOnlyGuestsThatAreDownAreRecovered(t *testing.T) {
	s := newGuestSite(t, nil).pveSite
	s.On("n3", disklessVM(100)+" --onboot 1 --start 1 && "+disklessVM(101)+" --onboot 1 --start 1")
	survivors, atHome := []string{"n1", "n2"}, map[int]string{100: "n3", 101: "n3"}
	isRefused := func(s pveSite) {
		s.T.Helper()
		s.Mentions(s.run(cli.ExitFailed, "--yes", "-o", "json", "drain", "n3", "--offline"), `"not-offline"`)
		s.hasGuests(s.Names(), atHome, 100, 101)
	}

	s.step("cut off from corosync", func(s pveSite) {
		s.Try(s.Node("n3").Cut(s.T.Context(), 1))
		s.awaitN3Offline()
		isRefused(s)
	})
	s.step("a firewall leaves only ARP", func(s pveSite) {
		s.On("n3", `nft 'table inet silent { chain in { type filter hook input priority 0; iifname != lo drop; }; }'`)
		isRefused(s)
	})
	s.step("undo", func(s pveSite) {
		s.powerFail("n3")
		s.killWhileRecovering(101)
		s.hasGuests(survivors, map[int]string{100: "n2", 101: "n3"})
		s.run(cli.ExitOK, "--yes", "op", "undo")
		s.hasGuests(survivors, atHome)
		s.HasOutput("n1", "ls /etc/pve/priv/clusterctl", "")
	})
	s.step("resume", func(s pveSite) {
		s.killWhileRecovering(101)
		s.run(cli.ExitOK, "--yes", "op", "resume")
		s.hasGuests(survivors, map[int]string{100: "n2", 101: "n2"}, 100, 101)
	})
	s.step("two of three are dead, and then removed", func(s pveSite) {
		s.On("n2", `set -e
cd /etc/pve/local/qemu-server
printf 'onboot: 1\nvirtio0: local:102/vm-102-disk-0.raw\n' >102.conf
echo 'virtio0: `+sharedStorage+`:103/vm-103-disk-0.raw' >103.conf # it needs KVM, which containers lack
echo '0 2 * * 6 root vzdump 100 --node n2' >>/etc/pve/vzdump.cron`)
		s.powerFail("n2")
		s.Await("n1 has no quorum", func() bool { return s.On("n1", "stat -c %a /etc/pve/local") == "555\n" })
		s.Mentions(s.run(cli.ExitFailed, "--yes", "-o", "json", "drain", "n2", "--offline"), `"not-quorate"`)
		s.run(cli.ExitOK, "--yes", "expected", "1")
		recordScene(s.Site, recording.DeadNodes)
		s.Mentions(s.run(cli.ExitBad, "doctor", "-v"), "vm:100", "vm:101 can run on n1", "vm:102 cannot run elsewhere", "drain n2 --offline")
		s.Mentions(s.run(cli.ExitOK, "--yes", "delnode", "--offline", "n2", "n3"), "drain n2 --offline")
		s.Mentions(s.run(cli.ExitBad, "--yes", "drain", "n2", "--offline", "--accept", "guest-backups:vm:100"), "no backup job will cover vm:100 on n1")
		s.hasGuests([]string{"n1"}, map[int]string{100: "n1", 101: "n1", 102: "n2", 103: "n2"}, 100, 101)
		s.HasOutput("n1", "ls /etc/pve/priv/clusterctl", "")
	})
}

// VM 100 starts at boot, and 101 does not. 102 is replicated to n2, and 103 is managed by HA.
//
//suite:pve 420s
func TestNodePVERecoveryIsKilledAfterEachStep(t *testing.T) {
	s := newGuestSite(t, nil).pveSite
	s.prepareForReplication()
	s.On("n3", strings.Join([]string{
		"set -e", disklessVM(100) + " --onboot 1 --virtio0 " + sharedStorage + ":0.001", disklessVM(101),
		disklessVM(102) + " --onboot 1 --virtio0 tank:0.001", "pvesr create-local-job 102-0 n2", "pvesr run --id 102-0",
		disklessVM(103), "ha-manager add vm:103", "ha-manager rules add node-affinity near --resources vm:103 --nodes n3:2,n1:1",
	}, "\n"))
	s.awaitHA("vm:103", "n3", "started")
	s.On("n2", "cp -p /etc/pve/replication.cfg /tank/*@* /root") // a recovery deletes the job and its snapshots
	s.powerFail("n3")
	s.awaitN3Offline()

	survivors := []string{"n1", "n2"}
	atHome, moved := map[int]string{100: "n3", 101: "n3", 102: "n3", 103: "n1"}, map[int]string{100: "n2", 101: "n2", 102: "n2", 103: "n1"}
	drain := []string{"--yes", "drain", "n3", "--offline", "--from-replica", "--to", "n2"}
	checkDisksAndReset := func(s pveSite) {
		s.On("n2", "test -s "+lab.SharedDir+"/images/100/vm-100-disk-0.raw && test -s /tank/vm-102-disk-0")
		s.On("n2", `set -e
for id in 100 102; do test ! -e /run/qemu-server/$id.pid || qm stop $id; done
find /etc/pve/nodes/n2/qemu-server -name '10[012].conf' -exec mv -t /etc/pve/nodes/n3/qemu-server {} +
cp /root/replication.cfg /etc/pve/replication.cfg
cp -p /root/*@* /tank
rm -f /etc/pve/priv/clusterctl/*`)
	}

	// This comes first, because HA recovers its guest only once.
	s.step("resumed after each step", func(s pveSite) {
		command, steps := drain, s.stepsOf(drain...)
		if !slices.Contains(steps, "ha") {
			s.T.Fatalf("the plan does not wait for HA: %v", steps)
		}
		for _, step := range steps {
			if step == "ha" {
				s.awaitLongSilence("n3")
				s.awaitHA("vm:103", "n1", "started") // that takes longer than killAfterOn waits
			}
			s.killAfterOn(survivors, step, command...)
			command = []string{"--yes", "op", "resume"}
		}
		s.run(cli.ExitOK, command...)
		s.hasGuests(survivors, moved, 100, 102, 103)
		checkDisksAndReset(s)
	})
	for _, step := range s.stepsOf(drain...) {
		s.step("undo after "+step, func(s pveSite) {
			s.killAfterOn(survivors, step, drain...)
			s.T.Log(s.Ctl("--yes", "op", "undo"))
			switch step {
			case "run": // a guest that has started stays where it is
				s.hasGuests(survivors, moved, 100, 102, 103)
			case "detach": // this step follows the commit point
				s.hasGuests(survivors, moved, 103)
			default:
				s.hasGuests(survivors, atHome, 103)
				s.On("n2", "diff /root/replication.cfg /etc/pve/replication.cfg")
			}
			checkDisksAndReset(s)
		})
	}
}

// TestBenchPVERecovery compares drain --offline with the start of the same guests by Proxmox VE. It judges no time.
func TestBenchPVERecovery(t *testing.T) {
	const guests = 20
	s := newGuestSite(t, nil).pveSite
	s.On("n3", fmt.Sprintf(`%s --onboot 1
cd /etc/pve/local/qemu-server
for id in $(seq 101 %d); do grep -v '^smbios1\|^vmgenid' 100.conf >$id.conf; done`, disklessVM(100), 100+guests-1))
	s.powerFail("n3")
	s.awaitN3Offline()
	onSurvivors := func(script string) time.Duration {
		began := time.Now()
		s.Each(func(n *lab.Node) (err error) {
			if n.Name() != "n3" {
				_, err = n.Run(t.Context(), script)
			}
			return err
		})
		return elapsed(began)
	}

	began := time.Now()
	s.run(cli.ExitOK, "--yes", "drain", "n3", "--offline")
	recovery := elapsed(began)
	onSurvivors(`for file in /run/qemu-server/*.pid; do pid=$(cat $file); kill $pid; tail --pid $pid -s 0.1 -f /dev/null; done
while pgrep -f 'qm [c]leanup' >/dev/null; do sleep 0.2; done`)
	t.Logf("recovery of %d VMs: %v; their start by pvenode startall: %v", guests, recovery, onSurvivors("pvenode startall"))
}

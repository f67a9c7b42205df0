//go:build linux && node

package test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

var addWithGuests = []string{"-H", "n1", "add", "n3", "--keep-guests"}

// usedMachine is a standalone machine on which guests run.
type usedMachine struct {
	name string
	vm   counter
	pids string
}

// useMachine gives a machine the directory storage tank, and on it the running VM 100, the running container 200 and the
// template 900. The VM has firewall rules and a backup job.
func (s pveSite) useMachine(name string) usedMachine {
	s.t.Helper()
	s.onEach("ip link add vmbr0 up type bridge")
	s.on(name, "pvesm add dir tank --path "+storageDirs["tank"]+" --content images,rootdir,backup")
	s.on(name, s.prepareVM(name, 100, "tank"))
	s.startContainer(name, "--rootfs tank:0")
	s.on(name, `set -e
qm create 900 --kvm 0 --memory 48 --virtio0 tank:0.001,format=qcow2 --template 1
mkdir -p /etc/pve/firewall
printf '[OPTIONS]\nenable: 1\n\n[RULES]\nIN SSH(ACCEPT)\n' >/etc/pve/firewall/100.fw
pvesh create /cluster/backup --id nightly --schedule 02:00 --all 1 --storage tank`)
	return usedMachine{name, s.awaitCounting(name, 100), s.guestPIDs(name)}
}

func (s pveSite) guestPIDs(name string) string {
	s.t.Helper()
	return s.on(name, `pid=$(cat /run/qemu-server/100.pid) && kill -0 "$pid" && echo "$pid" && lxc-info -Hp 200`)
}

// pveFiles returns the hashes of the files in /etc/pve, apart from those that change all the time or with each operation.
func (s pveSite) pveFiles(name string) []string {
	s.t.Helper()
	return strings.Split(s.on(name, `cd /etc/pve && find . ! -type l ! -name '.?*' ! -name 'lrm_status*' ! -name 'corosync.conf*' \
! -name pve-root-ca.srl ! -path './priv/lock*' ! -path ./firewall \( -type f -exec sha256sum {} + -o -print \) | sort`), "\n")
}

// stepsOf returns the ids of the steps of a command.
func (s pveSite) stepsOf(args ...string) (ids []string) {
	s.t.Helper()
	var doc struct {
		Plan struct{ Steps []struct{ ID string } }
	}
	s.try(json.Unmarshal([]byte(s.must(cli.ExitOK, append(args, "--dry-run", "-o", "json")...).out), &doc))
	for _, step := range doc.Plan.Steps {
		ids = append(ids, step.ID)
	}
	return ids
}

// holdingSync makes a node wait once it has noted the end of the step that the file hold names.
const holdingSync = `cat >/usr/local/bin/sync <<'END'
#!/bin/sh
/usr/bin/sync "$@" || exit
hold=` + lab.SharedDir + `/hold
if [ -e $hold ] && tail -qn 1 /var/lib/clusterctl/op/*/log 2>/dev/null | grep -q " did $(cat $hold)$"; then
  touch $hold.reached
  while [ -e $hold ]; do sleep 0.05; done
fi
END
chmod 755 /usr/local/bin/sync`

// killAfter runs clusterctl, kills it when a node has done a step, and waits until the nodes are unlocked.
func (s pveSite) killAfter(step string, args ...string) {
	s.t.Helper()
	s.killAfterOn(s.names(), step, args...)
}

// killAfterOn is killAfter while only some nodes are up.
func (s pveSite) killAfterOn(names []string, step string, args ...string) {
	s.t.Helper()
	const hold = lab.SharedDir + "/hold"
	for _, name := range names {
		s.on(name, holdingSync)
	}
	s.on("n1", "echo "+step+" >"+hold)
	r := s.background(args...)
	_, err := s.Node("n1").Run(s.t.Context(), "timeout 300 sh -c 'until [ -e "+hold+".reached ]; do sleep 0.05; done'")
	r.kill()
	if err != nil {
		s.t.Fatalf("step %s was not reached:\n%s", step, &r.errs)
	}
	s.on("n1", "rm "+hold)
	for _, name := range names {
		s.on(name, "flock -w 90 /var/lib/clusterctl/lock rm -f /usr/local/bin/sync "+hold+".reached")
	}
}

// hasJoinedWithGuests checks that the guests still run, and that all nodes know them.
func (s pveSite) hasJoinedWithGuests(m usedMachine) {
	s.t.Helper()
	s.isPVECluster(s.names()...)
	s.keptRunning(m.name, m.vm)
	if pids := s.guestPIDs(m.name); pids != m.pids {
		s.t.Errorf("the guests had the process ids %q, and now have %q", m.pids, pids)
	}
	for name, out := range s.readEach("pvesh get /cluster/resources --type vm --output-format json") {
		var guests []struct{ ID, Node string }
		s.try(json.Unmarshal([]byte(out), &guests))
		if want := fmt.Sprintf("[{qemu/100 %[1]s} {lxc/200 %[1]s} {qemu/900 %[1]s}]", m.name); fmt.Sprint(guests) != want {
			s.t.Errorf("%s lists %v, want %s", name, guests, want)
		}
	}
	s.on("n1", "grep -q SSH /etc/pve/firewall/100.fw")
	s.mentions(result{out: s.on("n1", "pvesh get /cluster/backup/nightly --output-format json")}, `"node":"`+m.name+`"`)
	s.mentions(result{out: s.on(m.name, "qm status 100 && pct status 200 && qm config 900")}, "status: running status: running", "template: 1")
}

//suite:pve 130s
func TestNodePVEKeepGuests(t *testing.T) {
	s := newPVESite(t, 3)
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	m := s.useMachine("n3")

	s.step("without the flag", func(s pveSite) {
		s.mentions(s.must(cli.ExitFailed, "-H", "n1", "add", "n3"), "3 guests", "--keep-guests")
	})
	s.step("conflicts", func(s pveSite) {
		s.on("n1", "pvesm add dir tank --path /srv/other --nodes n1 && echo 'memory: 48' >/etc/pve/local/qemu-server/200.conf")
		s.on("n3", `printf '[OPTIONS]\nenable: 1\npolicy_in: ACCEPT\n' >/etc/pve/firewall/cluster.fw`)
		r := s.must(cli.ExitFailed, addWithGuests...)
		s.mentions(r, "guest ID 200 is already in use on n1", "a different storage named tank", "the firewall protects vm:100")
		s.on("n1", "rm /etc/pve/local/qemu-server/200.conf")
		s.on("n3", regexp.MustCompile(`sed -i .*`).FindString(r.err))
		s.on("n3", regexp.MustCompile(`pvesh set \S+ --enable 0`).FindString(r.err))
		s.on("n3", "rm /etc/pve/firewall/cluster.fw")
	})
	s.step("resumed after each step", func(s pveSite) {
		command := addWithGuests
		for _, step := range s.stepsOf(addWithGuests...) {
			s.killAfter(step, command...)
			command = []string{"-H", "n1", "op", "resume"}
		}
		s.must(cli.ExitOK, command...)
		s.hasJoinedWithGuests(m)
		s.mentions(result{out: s.on("n1", "pvesh get /storage/tank-n3 --output-format json")}, `"nodes":"n3"`)
		s.goodStatus("-H", "n1")
	})
	s.step("the VM migrates", func(s pveSite) {
		s.on("n3", "qm migrate 100 n1 --online --with-local-disks --targetstorage local")
		s.keptRunning("n1", m.vm)
	})
}

//suite:pve 245s
func TestNodePVEKeepGuestsIsUndoneAfterEachStep(t *testing.T) {
	s := newPVESite(t, 3)
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	m := s.useMachine("n3")
	own, clusters := s.pveFiles("n3"), s.pveFiles("n1")

	for _, step := range s.stepsOf(addWithGuests...) {
		s.step(step, func(s pveSite) {
			s.killAfter(step, addWithGuests...)
			s.must(cli.ExitOK, "-H", "n1", "--yes", "op", "undo")
			if diff := cmp.Diff(own, s.pveFiles("n3")); diff != "" {
				t.Errorf("after %s, /etc/pve of n3 (-before +after):\n%s", step, diff)
			}
			if diff := cmp.Diff(clusters, s.pveFiles("n1")); diff != "" {
				t.Errorf("after %s, /etc/pve of the cluster (-before +after):\n%s", step, diff)
			}
			if pids := s.guestPIDs("n3"); pids != m.pids {
				s.t.Errorf("the guests had the process ids %q, and now have %q", m.pids, pids)
			}
		})
	}
}

// An admin may use the guests while the operation is open.
//
//suite:pve 85s
func TestNodePVECreateKeepsGuests(t *testing.T) {
	s := newPVESite(t, 2)
	m := s.useMachine("n2")
	create := []string{"create", "prod", "n1", "n2", "--link", s.Net(1).String(), "--keep-guests"}

	s.step("a resume does not drop a new guest", func(s pveSite) {
		s.killAfter("guests-n2", create...)
		s.on("n2", "echo 'memory: 48' >/etc/pve/local/qemu-server/101.conf")
		s.mentions(s.must(cli.ExitFailed, "-H", "n1", "op", "resume"), "guest 101 was created after the plan was made")
		s.on("n2", "rm /etc/pve/local/qemu-server/101.conf")
	})
	s.step("an undo keeps what was done meanwhile", func(s pveSite) {
		s.killAfter("pmxcfs-others", create...)
		s.on("n2", "qm set 100 --description changed && mv /etc/pve/local/qemu-server/900.conf /etc/pve/nodes/n1/qemu-server/")
		s.on("n1", "echo 'memory: 48' >/etc/pve/local/qemu-server/300.conf")
		s.mentions(s.must(cli.ExitPartial, "-H", "n1", "--yes", "op", "undo"), "migrate it back to n2")

		s.on("n2", "mv /etc/pve/nodes/n1/qemu-server/900.conf /etc/pve/local/qemu-server/")
		r := s.must(cli.ExitOK, "-H", "n1", "--yes", "op", "undo")
		s.mentions(r, "guest 100 was modified in the cluster", "(nodes/n1/qemu-server/300.conf)")
		s.on("n2", "grep -q changed /etc/pve/local/qemu-server/100.conf")
		s.on("n1", "test -s /var/lib/pve-cluster/backup/*.undone/nodes/n1/qemu-server/300.conf")
	})
	s.step("create", func(s pveSite) {
		s.must(cli.ExitOK, create...)
		s.hasJoinedWithGuests(m)
	})
}

// The storage nas is never mounted: the stopped VM only refers to it.
//
//suite:pve 95s
func TestNodePVEJoinKeepsSnapshotsAndTheFirewall(t *testing.T) {
	s := newPVESite(t, 3)
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	m := s.useMachine("n3")
	s.on("n3", `set -e
qm create 101 --kvm 0 --memory 48 --virtio0 tank:0.001,format=qcow2
qm snapshot 101 before
qm set 101 --memory 64
printf '\ncifs: nas\n\tpath /mnt/pve/nas\n\tserver nas.invalid\n\tshare vms\n\tusername pve\n\tcontent images\n\tdisable\n' >>/etc/pve/storage.cfg
mkdir -p /etc/pve/priv/storage
echo password=secret >/etc/pve/priv/storage/nas.pw
sed -i '1i unused0: nas:101/vm-101-disk-9.raw' /etc/pve/local/qemu-server/101.conf`)

	const enableFirewall = `mkdir -p /etc/pve/firewall && printf '[OPTIONS]\nenable: 1\npolicy_in: ACCEPT\n' >/etc/pve/firewall/cluster.fw`
	s.on("n1", enableFirewall)
	s.on("n3", enableFirewall+`
sed -i '/^net0:/s/$/,firewall=1/' /etc/pve/local/qemu-server/100.conf
systemctl start pve-firewall`)
	const listRules = "iptables-save | grep '^-A tap100i0-IN' || true"
	s.await("the firewall protects the VM", func() bool { return strings.Contains(s.on("n3", listRules), "--dport 22") })
	rules := s.on("n3", listRules)

	join := fmt.Sprintf("clusterctl --yes join %s --link0 %s --keep-guests 2>&1", s.letLogIn("n3"), s.Node("n3").Addr(1))
	out := s.on("n3", join)
	t.Log(out)
	s.mentions(result{out: out}, "the firewall for vm:100 may be inactive for a few seconds")
	s.await("the firewall has the same rules", func() bool { return s.on("n3", listRules) == rules })
	s.mentions(result{out: s.on("n1", "pvesh get /storage/nas --output-format json; cat /etc/pve/priv/storage/nas.pw")},
		`"nodes":"n3"`, "password=secret")

	s.on("n3", "sed -i /^unused0:/d /etc/pve/local/qemu-server/101.conf && qm rollback 101 before")
	s.mentions(result{out: s.on("n3", "qm config 101 && qm destroy 101")}, "memory: 48")
	s.hasJoinedWithGuests(m)
}

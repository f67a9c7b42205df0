//go:build linux && node

package pve

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// acceptBackups accepts that the backup job of a usedMachine will not cover its guests on other nodes, which lack its storage.
const acceptBackups = "--accept=guest-backups"

var addWithGuests = []string{"-H", "n1", "add", "n3", "--keep-guests", acceptBackups}

// usedMachine is a standalone machine on which guests run.
type usedMachine struct {
	name string
	vm   counter
	pids string
}

// useMachine gives a machine the directory storage tank, and on it the running VM 100, the running container 200 and the
// template 900. The VM has firewall rules and a backup job.
func (s pveSite) useMachine(name string) usedMachine {
	s.T.Helper()
	s.OnEach("ip link add vmbr0 up type bridge")
	s.On(name, "pvesm add dir tank --path "+storageDirs["tank"]+" --content images,rootdir,backup")
	s.On(name, s.prepareVM(name, 100, "tank"))
	s.startContainer(name, "--rootfs tank:0")
	s.On(name, `set -e
qm create 900 --kvm 0 --memory 48 --virtio0 tank:0.001,format=qcow2 --template 1
mkdir -p /etc/pve/firewall
printf '[OPTIONS]\nenable: 1\n\n[RULES]\nIN SSH(ACCEPT)\n' >/etc/pve/firewall/100.fw
pvesh create /cluster/backup --id nightly --schedule 02:00 --all 1 --storage tank`)
	return usedMachine{name, s.awaitCounting(name, 100), s.guestPIDs(name)}
}

func (s pveSite) guestPIDs(name string) string {
	s.T.Helper()
	return s.On(name, `pid=$(cat /run/qemu-server/100.pid) && kill -0 "$pid" && echo "$pid" && lxc-info -Hp 200`)
}

// pveFiles returns the hashes of the files in /etc/pve, apart from those that change all the time or with each operation.
func (s pveSite) pveFiles(name string) []string {
	s.T.Helper()
	return strings.Split(s.On(name, `cd /etc/pve && find . ! -type l ! -name '.?*' ! -name 'lrm_status*' ! -name 'corosync.conf*' \
! -name pve-root-ca.srl ! -path './priv/lock*' ! -path ./firewall \( -type f -exec sha256sum {} + -o -print \) | sort`), "\n")
}

// stepsOf returns the ids of the steps of a command.
func (s pveSite) stepsOf(args ...string) (ids []string) {
	s.T.Helper()
	var doc struct {
		Plan struct{ Steps []struct{ ID string } }
	}
	s.Try(json.Unmarshal([]byte(s.Must(cli.ExitOK, append(args, "--dry-run", "-o", "json")...).Out), &doc))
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
	s.T.Helper()
	s.killAfterOn(s.Names(), step, args...)
}

// killAfterOn is killAfter while only some nodes are up.
func (s pveSite) killAfterOn(names []string, step string, args ...string) {
	s.T.Helper()
	const hold = lab.SharedDir + "/hold"
	for _, name := range names {
		s.On(name, holdingSync)
	}
	s.On("n1", "echo "+step+" >"+hold)
	r := s.Background(args...)
	_, err := s.Node("n1").Run(s.T.Context(), "timeout 300 sh -c 'until [ -e "+hold+".reached ]; do sleep 0.05; done'")
	r.Kill()
	if err != nil {
		s.T.Fatalf("step %s was not reached:\n%s", step, &r.Errs)
	}
	s.On("n1", "rm "+hold)
	for _, name := range names {
		s.On(name, "flock -w 90 /var/lib/clusterctl/lock rm -f /usr/local/bin/sync "+hold+".reached")
	}
}

// hasJoinedWithGuests checks that the guests still run, and that all nodes know them.
func (s pveSite) hasJoinedWithGuests(m usedMachine) {
	s.T.Helper()
	s.isPVECluster(s.Names()...)
	s.keptRunning(m.name, m.vm)
	if pids := s.guestPIDs(m.name); pids != m.pids {
		s.T.Errorf("the guests had the process ids %q, and now have %q", m.pids, pids)
	}
	for name, out := range s.ReadEach("pvesh get /cluster/resources --type vm --output-format json") {
		var guests []struct{ ID, Node string }
		s.Try(json.Unmarshal([]byte(out), &guests))
		if want := fmt.Sprintf("[{qemu/100 %[1]s} {lxc/200 %[1]s} {qemu/900 %[1]s}]", m.name); fmt.Sprint(guests) != want {
			s.T.Errorf("%s lists %v, want %s", name, guests, want)
		}
	}
	s.On("n1", "grep -q SSH /etc/pve/firewall/100.fw")
	s.Mentions(site.Result{Out: s.On("n1", "pvesh get /cluster/backup/nightly --output-format json")}, `"node":"`+m.name+`"`)
	s.Mentions(site.Result{Out: s.On(m.name, "qm status 100 && pct status 200 && qm config 900")}, "status: running status: running", "template: 1")
}

//suite:pve 130s
func TestNodePVEKeepGuests(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	m := s.useMachine("n3")

	s.step("without the flag", func(s pveSite) {
		s.Mentions(s.Must(cli.ExitFailed, "-H", "n1", "add", "n3"), "3 guests", "--keep-guests")
	})
	s.step("conflicts", func(s pveSite) {
		s.On("n1", "pvesm add dir tank --path /srv/other --nodes n1 && echo 'memory: 48' >/etc/pve/local/qemu-server/200.conf")
		s.On("n3", `printf '[OPTIONS]\nenable: 1\npolicy_in: ACCEPT\n' >/etc/pve/firewall/cluster.fw`)
		r := s.Must(cli.ExitFailed, addWithGuests...)
		s.Mentions(r, "guest ID 200 is already in use on n1", "a different storage named tank", "the firewall protects vm:100")
		s.On("n1", "rm /etc/pve/local/qemu-server/200.conf")
		s.On("n3", regexp.MustCompile(`sed -i .*`).FindString(r.Err))
		s.On("n3", regexp.MustCompile(`pvesh set \S+ --enable 0`).FindString(r.Err))
		s.On("n3", "rm /etc/pve/firewall/cluster.fw")
	})
	s.step("resumed after each step", func(s pveSite) {
		command := addWithGuests
		for _, step := range s.stepsOf(addWithGuests...) {
			s.killAfter(step, command...)
			command = []string{"-H", "n1", "op", "resume"}
		}
		s.Must(cli.ExitOK, command...)
		s.hasJoinedWithGuests(m)
		s.Mentions(site.Result{Out: s.On("n1", "pvesh get /storage/tank-n3 --output-format json")}, `"nodes":"n3"`)
		s.GoodStatus("-H", "n1")
	})
	s.step("the VM migrates", func(s pveSite) {
		s.On("n3", "qm migrate 100 n1 --online --with-local-disks --targetstorage local")
		s.keptRunning("n1", m.vm)
	})
}

//suite:pve 245s
func TestNodePVEKeepGuestsIsUndoneAfterEachStep(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	m := s.useMachine("n3")
	own, clusters := s.pveFiles("n3"), s.pveFiles("n1")

	for _, step := range s.stepsOf(addWithGuests...) {
		s.step(step, func(s pveSite) {
			s.killAfter(step, addWithGuests...)
			s.Must(cli.ExitOK, "-H", "n1", "--yes", "op", "undo")
			if diff := cmp.Diff(own, s.pveFiles("n3")); diff != "" {
				t.Errorf("after %s, /etc/pve of n3 (-before +after):\n%s", step, diff)
			}
			if diff := cmp.Diff(clusters, s.pveFiles("n1")); diff != "" {
				t.Errorf("after %s, /etc/pve of the cluster (-before +after):\n%s", step, diff)
			}
			if pids := s.guestPIDs("n3"); pids != m.pids {
				s.T.Errorf("the guests had the process ids %q, and now have %q", m.pids, pids)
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
	create := []string{"create", "prod", "n1", "n2", "--link", s.Net(1).String(), "--keep-guests", acceptBackups}

	s.step("a resume does not drop a new guest", func(s pveSite) {
		s.killAfter("guests-n2", create...)
		s.On("n2", "echo 'memory: 48' >/etc/pve/local/qemu-server/101.conf")
		s.Mentions(s.Must(cli.ExitFailed, "-H", "n1", "op", "resume"), "guest 101 was created after the plan was made")
		s.On("n2", "rm /etc/pve/local/qemu-server/101.conf")
	})
	s.step("an undo keeps what was done meanwhile", func(s pveSite) {
		s.killAfter("pmxcfs-others", create...)
		s.On("n2", "qm set 100 --description changed && mv /etc/pve/local/qemu-server/900.conf /etc/pve/nodes/n1/qemu-server/")
		s.On("n1", "echo 'memory: 48' >/etc/pve/local/qemu-server/300.conf")
		s.Mentions(s.Must(cli.ExitPartial, "-H", "n1", "--yes", "op", "undo"), "migrate it back to n2")

		s.On("n2", "mv /etc/pve/nodes/n1/qemu-server/900.conf /etc/pve/local/qemu-server/")
		r := s.Must(cli.ExitOK, "-H", "n1", "--yes", "op", "undo")
		s.Mentions(r, "guest 100 was modified in the cluster", "(nodes/n1/qemu-server/300.conf)")
		s.On("n2", "grep -q changed /etc/pve/local/qemu-server/100.conf")
		s.On("n1", "test -s /var/lib/pve-cluster/backup/*.undone/nodes/n1/qemu-server/300.conf")
	})
	s.step("create", func(s pveSite) {
		s.Must(cli.ExitOK, create...)
		s.hasJoinedWithGuests(m)
	})
}

// The storage nas is never mounted: the stopped VM only refers to it.
//
//suite:pve 95s
func TestNodePVEJoinKeepsSnapshotsAndTheFirewall(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	m := s.useMachine("n3")
	s.On("n3", `set -e
qm create 101 --kvm 0 --memory 48 --virtio0 tank:0.001,format=qcow2
qm snapshot 101 before
qm set 101 --memory 64
printf '\ncifs: nas\n\tpath /mnt/pve/nas\n\tserver nas.invalid\n\tshare vms\n\tusername pve\n\tcontent images\n\tdisable\n' >>/etc/pve/storage.cfg
mkdir -p /etc/pve/priv/storage
echo password=secret >/etc/pve/priv/storage/nas.pw
sed -i '1i unused0: nas:101/vm-101-disk-9.raw' /etc/pve/local/qemu-server/101.conf`)

	const enableFirewall = `mkdir -p /etc/pve/firewall && printf '[OPTIONS]\nenable: 1\npolicy_in: ACCEPT\n' >/etc/pve/firewall/cluster.fw`
	s.On("n1", enableFirewall)
	s.On("n3", enableFirewall+`
sed -i '/^net0:/s/$/,firewall=1/' /etc/pve/local/qemu-server/100.conf
systemctl start pve-firewall`)
	const listRules = "iptables-save | grep '^-A tap100i0-IN' || true"
	s.Await("the firewall protects the VM", func() bool { return strings.Contains(s.On("n3", listRules), "--dport 22") })
	rules := s.On("n3", listRules)

	join := fmt.Sprintf("clusterctl --yes join %s --link0 %s --keep-guests %s --accept guests:firewall 2>&1",
		s.letLogIn("n3"), s.Node("n3").Addr(1), acceptBackups)
	out := s.On("n3", join)
	t.Log(out)
	s.Mentions(site.Result{Out: out}, "the firewall for vm:100 may be inactive for a few seconds")
	s.Await("the firewall has the same rules", func() bool { return s.On("n3", listRules) == rules })
	s.Mentions(site.Result{Out: s.On("n1", "pvesh get /storage/nas --output-format json; cat /etc/pve/priv/storage/nas.pw")},
		`"nodes":"n3"`, "password=secret")

	s.On("n3", "sed -i /^unused0:/d /etc/pve/local/qemu-server/101.conf && qm rollback 101 before")
	s.Mentions(site.Result{Out: s.On("n3", "qm config 101 && qm destroy 101")}, "memory: 48")
	s.hasJoinedWithGuests(m)
}

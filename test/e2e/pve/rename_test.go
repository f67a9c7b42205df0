//go:build linux && node

package pve

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

const namesInPVE = `set -e
pvesm set shared --nodes n1,n2,n3
printf 'stick\n\tmap id=1234:5678,node=n3\n' >/etc/pve/mapping/usb.cfg
echo 'acl:1:/nodes/n3:root@pam:PVEAuditor:' >>/etc/pve/user.cfg
echo '[OPTIONS]' >/etc/pve/nodes/n3/host.fw`

// hasForgotten checks that only logs, backups and the comments of host keys have a name.
func (s pveSite) hasForgotten(name string) {
	s.T.Helper()
	for _, node := range s.Names() {
		s.HasOutput(node, `grep -rlw `+name+` /etc/pve/* /etc/pve/.members /etc/pve/.vmlist \
  /etc/hosts /etc/hostname /etc/corosync /etc/ssh /root/.ssh/*.pub |
  grep -v -e '\.bak$' -e '^/etc/ssh/ssh_host_.*_key\.pub$'
find /etc/pve /var/lib/rrdcached -name `+name+` -o -name '*_`+name+`_*'`, "")
	}
}

// awaitHAGuest waits until HA's master has learned that a guest runs.
func (s pveSite) awaitHAGuest() {
	s.T.Helper()
	s.Await("HA watches over the VM", func() bool {
		return strings.Contains(s.On("n1", "cat /etc/pve/ha/manager_status; true"), `"running":1`)
	})
}

//suite:pve 165s
func TestNodePVERename(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	s.prepareForGuests()
	vm := s.startVM("n3")
	s.On("n1", namesInPVE+"\nha-manager add vm:100; ha-manager rules add node-affinity home --resources vm:100 --nodes n1,n3")
	s.awaitHAGuest()

	s.step("killed and resumed, with a VM of HA", func(s pveSite) {
		s.KillAt("n3", "do hostname", "rename", "n3", "pve3", "--yes")
		s.Shows(cli.ExitOK, "op", "resume")
		s.keptRunning("n3", vm)
		s.HasOutput("n3", "grep -c freeze /etc/pve/ha/manager_status; cat /etc/pve/local/host.fw", "0 [OPTIONS]")
		s.Await("pve-ha-lrm has reported the VM to the master", func() bool { // until then HA calls it starting
			return strings.Contains(s.On("n3", "ha-manager status"), "service vm:100 (pve3, started)")
		})
		s.HasOutput("n3", "openssl x509 -noout -subject -in /etc/pve/local/pve-ssl.pem | grep -o 'CN *= *pve3' | tr -d ' '", "CN=pve3")
		s.hasForgotten("n3")
		s.Shows(cli.ExitOK, "doctor")
	})
	s.step("the VM migrates both ways", func(s pveSite) {
		s.On("n1", "ha-manager rules remove home && ha-manager remove vm:100")
		s.On("n3", "qm migrate 100 n1 --online")
		s.keptRunning("n1", vm)
		s.On("n1", "qm migrate 100 pve3 --online")
		s.keptRunning("n3", vm)
	})
}

//suite:pve 130s
func TestNodePVERenameBegunByHand(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	s.prepareForGuests()
	vm := s.startVM("n3")
	s.On("n1", namesInPVE)

	s.step("a migration to the node is in the way", func(s pveSite) {
		s.On("n1", "echo 'lock: migrate' >/etc/pve/local/qemu-server/101.conf")
		s.Mentions(s.Ctl("rename", "n3", "pve3", "--dry-run"), "these guests are locked by a backup, migration or other task: 101")
		s.On("n1", "rm /etc/pve/local/qemu-server/101.conf")
	})
	s.step("killed and undone", func(s pveSite) {
		const state = `uname -n; readlink /etc/pve/local; ls /etc/pve/nodes /etc/pve/local/*/
cat /etc/hosts /etc/pve/{storage,user,mapping/usb}.cfg; grep -o 'root@.*' /etc/pve/priv/authorized_keys`
		before := s.On("n3", state)
		s.KillAt("n3", "do certificate", "rename", "n3", "pve3", "--yes")
		s.Shows(cli.ExitOK, "op", "undo", "--yes")
		s.HasOutput("n3", state, strings.Join(strings.Fields(before), " "))
		s.keptRunning("n3", vm)
	})
	s.step("only the host name has changed", func(s pveSite) {
		s.On("n3", "sed -i 's/n3/pve3/' /etc/hosts /etc/hostname && hostname pve3 && systemctl restart pve-cluster pve-ha-lrm pve-ha-crm")
		s.Await("/etc/pve can be written", func() bool { return s.On("n3", "stat -c %a /etc/pve/local") == "755\n" })
		if c := s.onlyCause(s.causesOn("n1"), "n3", "pve3"); c.Code != problem.CodeHostname {
			s.T.Errorf("the cause has the code %s", c.Code)
		}
		s.Mentions(s.Shows(cli.ExitBad, "doctor"), "rename n3 pve3")
		s.Shows(cli.ExitOK, "rename", "n3", "pve3", "--dry-run")
		s.Mentions(s.Shows(cli.ExitOK, "conf", "set", "nodelist.node[n3].name", "pve3", "--restart", "--dry-run"), "only in corosync.conf")
	})
	s.step("doctor names what is left, and rename finishes", func(s pveSite) {
		s.On("n1", `cd /etc/pve && sed 's/name: n3/name: pve3/; s/config_version: .*/config_version: 20/' corosync.conf >corosync.conf.new &&
mv corosync.conf.new corosync.conf`)
		s.OnEach("timeout 30 sh -c 'until grep -q pve3 /etc/pve/.members; do sleep 0.2; done'")
		var found struct{ Causes []doctor.Cause }
		s.Try(json.Unmarshal([]byte(s.Ctl("doctor", "-o", "json").Out), &found))
		errs := slices.DeleteFunc(found.Causes, func(c doctor.Cause) bool { return c.Severity != problem.Error })
		if len(errs) != 1 || errs[0].Code != problem.CodeHostname {
			s.T.Errorf("got %+v", errs)
		}
		s.Mentions(s.Shows(cli.ExitBad, "doctor", "-v"), "mapping/usb.cfg, storage.cfg and nodes/n3", "Finish renaming the node", "rename n3 pve3")
		s.Shows(cli.ExitOK, "rename", "n3", "pve3", "--yes")
		s.keptRunning("n3", vm)
		s.hasForgotten("n3")
		s.Shows(cli.ExitOK, "doctor")
	})
}

//suite:pve 70s
func TestNodePVERenameKeepsHostKeysAndHALock(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())

	// The checksum of ssh_host_rsa_key.pub, comment included, is the server id of a subscription.
	const hashHostKeys = "sha256sum /etc/ssh/ssh_host_*"
	s.On("n3", "grep ' root@n3$' /etc/ssh/ssh_host_rsa_key.pub")
	keys := s.ReadEach(hashHostKeys)
	s.Shows(cli.ExitOK, "--yes", "rename", "n3", "db3")
	if diff := cmp.Diff(keys, s.ReadEach(hashHostKeys)); diff != "" {
		t.Errorf("the host keys have changed (-before +after):\n%s", diff)
	}

	s.prepareForGuests()
	vm := s.startVM("n2")
	s.On("n1", "ha-manager add vm:100")
	s.awaitHAGuest()
	s.On("n2", "sed -i '/ n2$/d' /etc/hosts && ! grep -w n2 /etc/hosts") // otherwise rename has nothing to do
	s.Shows(cli.ExitOK, "--yes", "rename", "n2", "n2")
	s.HasOutput("n2", "grep -cw n2 /etc/hosts", "1")
	s.HasOutput("n2", "find /var/lib/rrdcached/db/pve-node-* -name 'n2*' -printf '%f '", "n2")
	s.keptHALock("n2")
	s.keptRunning("n2", vm)
}

// keptHALock waits until pve-ha-lrm renews its lock or the watchdog expires, and checks that the lock was never lost.
func (s pveSite) keptHALock(node string) {
	s.T.Helper()
	readRenewal := "stat -c %Y /etc/pve/priv/lock/ha_agent_" + node + "_lock || true"
	before := s.On(node, readRenewal)
	s.Await(node+" renews its HA lock", func() bool {
		now := s.On(node, readRenewal)
		isRenewed := now != "" && now != before
		return isRenewed || s.On(node, "cat /var/log/watchdog-resets || true") != ""
	})
	s.HasOutput(node, "journalctl -u pve-ha-lrm -u watchdog-mux | grep -E 'lost lock|watchdog expired' || true", "")
}

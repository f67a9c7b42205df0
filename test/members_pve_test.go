//go:build linux && node

package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// unusableMember is a fault on n3 that corosync does not notice.
type unusableMember struct {
	name, plant string
	says        string // in doctor's only cause
	repair      string // "": doctor's command
}

const reloadSSH = "; systemctl reset-failed ssh; systemctl restart ssh"

var unusableMembers = []unusableMember{
	{name: "new-host-key", says: "SSH host key in /etc/pve is outdated", plant: "rm /etc/ssh/ssh_host_rsa_key*; " +
		"ssh-keygen -q -t rsa -b 2048 -N '' -f /etc/ssh/ssh_host_rsa_key" + reloadSSH},
	{name: "new-root-key", says: "root's SSH key is not in",
		plant: "rm /root/.ssh/id_rsa*; ssh-keygen -q -t rsa -b 2048 -N '' -f /root/.ssh/id_rsa"},
	{name: "unlinked-keys", says: "is not a symlink",
		plant: "grep -v ^ssh-rsa /etc/pve/priv/authorized_keys >/root/keys; mv /root/keys /root/.ssh/authorized_keys"},
	{name: "root-refused", says: "does not allow root to log in", repair: "rm /etc/ssh/sshd_config.d/00.conf" + reloadSSH,
		plant: `printf 'Match Address 10.99.10.0/24\nPermitRootLogin no\n' >/etc/ssh/sshd_config.d/00.conf` + reloadSSH},
	{name: "noisy-shell", says: "prints extra output", plant: "touch /root/.bashrc; sed -i '1i echo Welcome' /root/.bashrc; " +
		"[ -s /root/.bashrc ] || echo 'echo Welcome' >/root/.bashrc", repair: "sed -i /Welcome/d /root/.bashrc"},
	{name: "foreign-certificate", says: "not issued by the cluster's CA",
		plant: "openssl req -x509 -key /etc/pve/local/pve-ssl.key -subj /CN=n3 -out /etc/pve/local/pve-ssl.pem"},
	{name: "missing-directory", says: "files that pvecm add normally creates are missing", plant: "rmdir /etc/pve/local/lxc"},
	{name: "stopped-service", says: "without pvestatd", plant: "systemctl stop pvestatd"},
}

//suite:pve 90s
func TestNodePVEUnusableMembers(t *testing.T) {
	s := newPVESite(t, 3)
	s.on("n3", "echo PermitRootLogin no >/etc/ssh/sshd_config.d/00.conf") // sshd is not reloaded
	create := []string{"create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String()}
	s.mentions(s.must(cli.ExitOK, create...),
		"n3: migration and replication to this node will fail because sshd does not allow root to log in")
	s.on("n3", "rm /etc/ssh/sshd_config.d/00.conf")
	s.onEach("echo PerSourcePenalties no >/etc/ssh/sshd_config.d/penalties.conf" + reloadSSH) // many logins fail in a row
	s.prepareForGuests()
	vm := s.startVM("n2")

	s.part("sound", func(s pveSite) {
		r := s.must(cli.ExitOK, "doctor")
		if s.t.Log(r.out); !strings.Contains(r.out, "healthy") || strings.Count(r.out, "\n") > 8 {
			s.t.Error(r)
		}
		s.recordMembers("sound")
	})
	for _, fault := range unusableMembers {
		s.part(fault.name, func(s pveSite) {
			s.on("n3", fault.plant)
			s.recordMembers(fault.name)
			c := s.onlyCause(s.causes(), "n3", fault.says)
			if fault.name == "new-host-key" {
				s.mentions(s.must(cli.ExitBad, "ok-to-stop", "n2", "--migrate", "--to", "n3"), "host key", "pvecm updatecerts")
				s.on("n2", "! qm migrate 100 n3 --online")
				s.onlyCause(s.causesOn("n1"), "n3", fault.says)
			}
			if fault.repair != "" {
				s.on("n3", fault.repair)
			} else {
				s.site.run(c.Command)
			}
		})
	}
	s.part("guest-without-configuration", func(s pveSite) {
		const file = "/etc/pve/nodes/n2/qemu-server/100.conf"
		s.on("n2", "mv "+file+" /root")
		s.recordMembers("guest-without-configuration")
		s.onlyCause(s.causes(), "n2", "vm:100 is running without a configuration")
		s.on("n2", "cp /root/100.conf /etc/pve/nodes/n1/qemu-server")
		s.onlyCause(s.causes(), "n2", "its configuration belongs to n1")
		s.on("n2", "mv /etc/pve/nodes/n1/qemu-server/100.conf "+file)
	})
	s.part("repaired", func(s pveSite) {
		s.must(cli.ExitOK, "doctor")
		s.must(cli.ExitOK, "ok-to-stop", "n2", "--migrate", "--to", "n3")
		s.keptRunning("n2", vm)
	})
}

// n2 was half separated by hand while corosync kept running, and has got a VM since.
//
//suite:pve 80s
func TestNodePVEHalfSeparatedWithNewVM(t *testing.T) {
	s := newPVESite(t, 2)
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String(), "--two-node", "no")
	s.prepareForGuests()
	s.on("n2", "systemctl stop pve-cluster; pmxcfs -l >/dev/null 2>&1; rm /etc/pve/corosync.conf")
	s.on("n2", s.prepareVM("n2", 100, localStorage))
	vm := s.awaitCounting("n2", 100)
	s.saveState()
	for _, way := range []direction{outward, inward} {
		s.part(string(way), func(s pveSite) {
			if way == inward {
				s.restoreState()
			}
			if c := s.onlyCause(s.causesOn("n1"), "n2", "only in this node's /etc/pve: vm:100"); c.Command != "" {
				s.t.Errorf("offered as safe: %s", c.Command)
			}
			s.mentions(s.must(cli.ExitFailed, "add", "n2"), "100")
			s.followDoctor("n1", "n2", way)
			s.keptRunning("n2", vm)
		})
	}
}

// doctor names the one cause of faults that look like those of the network.
//
//suite:pve 95s
func TestNodePVEMisleadingFaults(t *testing.T) {
	s := newPVESite(t, 3)
	s.on("n1", fmt.Sprintf("pvecm create prod --link0 %s", s.Node("n1").Addr(1)))
	s.awaitWritable("n1")

	s.step("a firewall keeps pvecm add waiting", func(s pveSite) {
		s.on("n1", `nft 'table inet own { chain in { type filter hook input priority 0; udp dport 5405 drop; }; }'`)
		add := fmt.Sprintf("pvecm add %s --use_ssh --link0 %s", s.letLogIn("n2"), s.Node("n2").Addr(1))
		s.on("n2", "systemd-run -q --unit join "+add)
		s.await("n2 runs corosync", func() bool { return s.on("n2", "systemctl is-active corosync || true") == "active\n" })
		if causes := s.causesOn("n1"); len(causes) == 0 || causes[0].Code != problem.CodeFirewall || causes[0].Node != "n1" {
			s.t.Errorf("got %+v", causes)
		}
		s.await("n1's pmxcfs is up to date", func() bool { return s.on("n1", pmxcfsIsUpToDate+"; echo $?") == "0\n" })
		s.on("n1", "nft delete table inet own")
		s.await("pvecm add has ended", func() bool { return s.on("n2", "systemctl is-active join || true") != "active\n" })
	})
	s.part("an address is edited without a new version", func(s pveSite) {
		old, moved := s.Node("n2").Addr(1).String(), s.newAddress("n2", 1)
		s.on("n2", fmt.Sprintf("sed 's/%s$/%s/' /etc/pve/corosync.conf >/root/edited && cp /root/edited /etc/pve/corosync.conf", old, moved))
		s.await("n1 has the edit", func() bool { return strings.Contains(s.on("n1", "cat /etc/corosync/corosync.conf"), moved) })
		s.readdress("n2", 1, old, moved)
		s.on("n2", "systemctl restart corosync")
		s.await("n1 is alone", func() bool {
			return strings.Contains(s.on("n1", "corosync-quorumtool -s || true"), "Total votes:      1")
		})
		c := s.onlyCause(s.causesOn("n1"), "", old+" -> "+moved)
		if c.Code != problem.CodeConfigPending {
			s.t.Errorf("the cause has the code %s", c.Code)
		}
		s.followAll(adviceIn(c.Remedy, "n1", ""), inward)
		s.isPVECluster("n1", "n2")
	})
	s.part("a new node gets the id of a removed one", func(s pveSite) {
		s.try(s.Node("n2").Kill(s.t.Context()))
		s.await("n1 is alone", func() bool {
			return strings.Contains(s.on("n1", "corosync-quorumtool -s || true"), "Total votes:      1")
		})
		s.on("n1", "pvecm expected 1")
		s.awaitWritable("n1")
		s.on("n1", "pvecm delnode n2")
		s.await("n1 has reloaded", func() bool { return !strings.Contains(s.on("n1", "corosync-cmapctl nodelist"), "= n2") })
		s.on("n1", fmt.Sprintf("pvecm addnode n3 --link0 %s", s.Node("n3").Addr(1)))
		s.await("n1 has reloaded", func() bool { return strings.Contains(s.on("n1", "corosync-cmapctl nodelist"), "= n3") })
		s.onlyCause(s.causesOn("n1"), "n3", "the node's join is incomplete")
		text := s.on("n1", "clusterctl status; clusterctl doctor; clusterctl events n3; true")
		if s.t.Log(text); strings.Contains(text, "last ran with corosync.conf version") || strings.Contains(text, ", and n3 dropped out") {
			s.t.Error("n3 has the history of n2")
		}
	})
}

// part is step for parts of a test that do not build on each other.
func (s pveSite) part(name string, run func(pveSite)) {
	s.t.Run(name, func(t *testing.T) { run(pveSite{s.in(t)}) })
}

func (s pveSite) onlyCause(causes []doctor.Cause, name, says string) doctor.Cause {
	s.t.Helper()
	if len(causes) != 1 || causes[0].Node != name || !strings.Contains(causes[0].Message, says) {
		s.t.Errorf("want only %s: %q, got %+v", name, says, causes)
	}
	if len(causes) == 0 {
		return doctor.Cause{}
	}
	return causes[0]
}

// recordMembers writes the answers of n2 and n3 into the directory that CLUSTERCTL_RECORD names, as samples for package pve.
func (s pveSite) recordMembers(sample string) {
	s.t.Helper()
	dir := os.Getenv("CLUSTERCTL_RECORD")
	if dir == "" {
		return
	}
	for name, other := range map[string]string{"n2": "n3", "n3": "n2"} {
		login := other + "=" + s.Node(other).Addr(0).String()
		out, err := s.Node(name).Command(s.t.Context(), "bash", "-c", script.Named("pve-member"), "bash", "look_at_member", login).Output()
		s.try(err, os.WriteFile(filepath.Join(dir, sample+"."+name), out, 0o644))
	}
}

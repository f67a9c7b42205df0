//go:build linux && node

package pve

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
}

//suite:pve 90s
func TestNodePVEUnusableMembers(t *testing.T) {
	s := newPVESite(t, 3)
	s.On("n3", "echo PermitRootLogin no >/etc/ssh/sshd_config.d/00.conf") // sshd is not reloaded
	create := []string{"create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String()}
	s.Mentions(s.Must(cli.ExitBad, create...),
		"n3: migration and replication to this node will fail because sshd does not allow root to log in")
	s.On("n3", "rm /etc/ssh/sshd_config.d/00.conf")
	s.OnEach("echo PerSourcePenalties no >/etc/ssh/sshd_config.d/penalties.conf" + reloadSSH) // many logins fail in a row
	s.prepareForGuests()
	vm := s.startVM("n2")

	s.part("sound", func(s pveSite) {
		r := s.Must(cli.ExitOK, "doctor")
		if s.T.Log(r.Out); !strings.Contains(r.Out, "healthy") || strings.Count(r.Out, "\n") > 8 {
			s.T.Error(r)
		}
		s.recordMembers("sound")
	})
	for _, fault := range unusableMembers {
		s.part(fault.name, func(s pveSite) {
			s.On("n3", fault.plant)
			s.recordMembers(fault.name)
			c := s.onlyCause(s.Causes(), "n3", fault.says)
			if fault.name == "new-host-key" {
				s.Mentions(s.Must(cli.ExitBad, "ok-to-stop", "n2", "--migrate", "--to", "n3"), "host key", "pvecm updatecerts")
				s.On("n2", "! qm migrate 100 n3 --online")
				s.onlyCause(s.causesOn("n1"), "n3", fault.says)
			}
			if fault.repair != "" {
				s.On("n3", fault.repair)
			} else {
				s.RunLine(c.Command)
			}
		})
	}
	s.part("guest-without-configuration", func(s pveSite) {
		const file = "/etc/pve/nodes/n2/qemu-server/100.conf"
		s.On("n2", "mv "+file+" /root")
		s.recordMembers("guest-without-configuration")
		s.onlyCause(s.Causes(), "n2", "vm:100 is running without a configuration")
		s.On("n2", "cp /root/100.conf /etc/pve/nodes/n1/qemu-server")
		s.onlyCause(s.Causes(), "n2", "its configuration belongs to n1")
		s.On("n2", "mv /etc/pve/nodes/n1/qemu-server/100.conf "+file)
	})
	s.part("repaired", func(s pveSite) {
		s.Must(cli.ExitOK, "doctor")
		s.Must(cli.ExitOK, "ok-to-stop", "n2", "--migrate", "--to", "n3")
		s.keptRunning("n2", vm)
	})
}

// n2 was half separated by hand while corosync kept running, and has got a VM since.
//
//suite:pve 80s
func TestNodePVEHalfSeparatedWithNewVM(t *testing.T) {
	s := newPVESite(t, 2)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String(), "--two-node", "no")
	s.prepareForGuests()
	s.On("n2", "systemctl stop pve-cluster; pmxcfs -l >/dev/null 2>&1; rm /etc/pve/corosync.conf")
	s.On("n2", s.prepareVM("n2", 100, localStorage))
	vm := s.awaitCounting("n2", 100)
	s.saveState()
	for _, way := range []direction{outward, inward} {
		s.part(string(way), func(s pveSite) {
			if way == inward {
				s.restoreState()
			}
			if c := s.onlyCause(s.causesOn("n1"), "n2", "only in this node's /etc/pve: vm:100"); c.Command != "" {
				s.T.Errorf("offered as safe: %s", c.Command)
			}
			s.Mentions(s.Must(cli.ExitFailed, "add", "n2"), "100")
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
	s.On("n1", fmt.Sprintf("pvecm create prod --link0 %s", s.Node("n1").Addr(1)))
	s.awaitWritable("n1")

	s.step("a firewall keeps pvecm add waiting", func(s pveSite) {
		s.On("n1", `nft 'table inet own { chain in { type filter hook input priority 0; udp dport 5405 drop; }; }'`)
		add := fmt.Sprintf("pvecm add %s --use_ssh --link0 %s", s.letLogIn("n2"), s.Node("n2").Addr(1))
		s.On("n2", "systemd-run -q --unit join "+add)
		s.Await("n2 runs corosync", func() bool { return s.On("n2", "systemctl is-active corosync || true") == "active\n" })
		if causes := s.causesOn("n1"); len(causes) == 0 || causes[0].Code != problem.CodeFirewall || causes[0].Node != "n1" {
			s.T.Errorf("got %+v", causes)
		}
		s.Await("n1's pmxcfs is up to date", func() bool { return s.On("n1", pmxcfsIsUpToDate+"; echo $?") == "0\n" })
		s.On("n1", "nft delete table inet own")
		s.Await("pvecm add has ended", func() bool { return s.On("n2", "systemctl is-active join || true") != "active\n" })
	})
	s.part("an address is edited without a new version", func(s pveSite) {
		old, moved := s.Node("n2").Addr(1).String(), s.NewAddress("n2", 1)
		s.On("n2", fmt.Sprintf("sed 's/%s$/%s/' /etc/pve/corosync.conf >/root/edited && cp /root/edited /etc/pve/corosync.conf", old, moved))
		s.Await("n1 has the edit", func() bool { return strings.Contains(s.On("n1", "cat /etc/corosync/corosync.conf"), moved) })
		s.Readdress("n2", 1, old, moved)
		s.On("n2", "systemctl restart corosync")
		s.Await("n1 is alone", func() bool {
			return strings.Contains(s.On("n1", "corosync-quorumtool -s || true"), "Total votes:      1")
		})
		c := s.onlyCause(s.causesOn("n1"), "", old+" -> "+moved)
		if c.Code != problem.CodeConfigPending {
			s.T.Errorf("the cause has the code %s", c.Code)
		}
		s.followAll(adviceIn(c.Remedy, "n1", ""), inward)
		s.isPVECluster("n1", "n2")
	})
	s.part("a new node gets the id of a removed one", func(s pveSite) {
		s.Try(s.Node("n2").Kill(s.T.Context()))
		s.Await("n1 is alone", func() bool {
			return strings.Contains(s.On("n1", "corosync-quorumtool -s || true"), "Total votes:      1")
		})
		s.On("n1", "pvecm expected 1")
		s.awaitWritable("n1")
		s.On("n1", "pvecm delnode n2")
		s.Await("n1 has reloaded", func() bool { return !strings.Contains(s.On("n1", "corosync-cmapctl nodelist"), "= n2") })
		s.On("n1", fmt.Sprintf("pvecm addnode n3 --link0 %s", s.Node("n3").Addr(1)))
		s.Await("n1 has reloaded", func() bool { return strings.Contains(s.On("n1", "corosync-cmapctl nodelist"), "= n3") })
		s.onlyCause(s.causesOn("n1"), "n3", "the node's join is incomplete")
		text := s.On("n1", "clusterctl status; clusterctl doctor; clusterctl events n3; true")
		if s.T.Log(text); strings.Contains(text, "last ran with corosync.conf version") || strings.Contains(text, ", and n3 dropped out") {
			s.T.Error("n3 has the history of n2")
		}
	})
}

// part is step for parts of a test that do not build on each other.
func (s pveSite) part(name string, run func(pveSite)) {
	s.T.Run(name, func(t *testing.T) { run(pveSite{s.In(t)}) })
}

func (s pveSite) onlyCause(causes []doctor.Cause, name, says string) doctor.Cause {
	s.T.Helper()
	if len(causes) != 1 || causes[0].Node != name || !strings.Contains(causes[0].Message, says) {
		s.T.Errorf("want only %s: %q, got %+v", name, says, causes)
	}
	if len(causes) == 0 {
		return doctor.Cause{}
	}
	return causes[0]
}

// recordMembers writes the answers of n2 and n3 into the directory that CLUSTERCTL_RECORD names, as samples for package pve.
func (s pveSite) recordMembers(sample string) {
	s.T.Helper()
	dir := os.Getenv("CLUSTERCTL_RECORD")
	if dir == "" {
		return
	}
	for name, other := range map[string]string{"n2": "n3", "n3": "n2"} {
		login := other + "=" + s.Node(other).Addr(0).String()
		out, err := s.Node(name).Command(s.T.Context(), "bash", "-c", script.Named("pve-member"), "bash", "look_at_member", login).Output()
		s.Try(err, os.WriteFile(filepath.Join(dir, sample+"."+name), out, 0o644))
	}
}

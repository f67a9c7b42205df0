//go:build linux && node

package test

import (
	"os"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// part runs a subtest on the same nodes.
func (s *site) part(name string, test func(*site)) {
	s.t.Run(name, func(t *testing.T) { test(s.in(t)) })
}

// Nodes with fewer packages, ports, algorithms and permissions than Debian's defaults. Each part begins with n1 and n2 as members.
//
//suite:containers 75s
func TestNodeHardenedMembers(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1, Packages: []string{"firewalld", "netbase", "acl"}})
	s.onEach("systemctl stop firewalld")
	s.must(cli.ExitOK, s.createOf("n1", "n2")...)

	s.part("firewalld", (*site).addsThroughOneOpenPort)
	s.part("sshd", (*site).invitesWithoutEd25519)
	s.part("permissions", (*site).keepsInlineKeyPrivate)
	s.part("plugins", (*site).refusesMissingPlugins)
}

func (s *site) addsThroughOneOpenPort() {
	s.on("n1", "firewall-offline-cmd --zone=trusted --add-source=10.99.10.12 && systemctl start firewalld && firewall-cmd --list-all")
	defer s.on("n1", "systemctl stop firewalld")
	if r := s.must(cli.ExitFailed, "add", "n3"); !strings.Contains(r.err, "Allow UDP port 5405") {
		s.t.Errorf("the closed port is not named: %v", r)
	}

	s.on("n1", "firewall-cmd --add-port=5405/udp")
	s.must(cli.ExitOK, "add", "n3")
	s.must(cli.ExitOK, "park", "n3", "--yes")
	s.must(cli.ExitOK, "start", "n3", "--skip-check", "--dry-run")
	s.must(cli.ExitOK, "start", "n3")
	s.awaitWhole(1)
	s.must(cli.ExitOK, "delnode", "n3", "--keep-key")
}

func (s *site) invitesWithoutEd25519() {
	// The lab's own login has an Ed25519 key.
	const restrict = `cat >>/etc/ssh/sshd_config <<END
HostKey /etc/ssh/ssh_host_ed25519_key
HostKey /etc/ssh/ssh_host_ecdsa_key
HostKey /etc/ssh/missing_key
HostKeyAlgorithms -ssh-ed25519
Match Address *,!10.99.0.1
  PubkeyAcceptedAlgorithms -ssh-ed25519
END
systemctl restart ssh`
	knownHosts := s.home + "/.ssh/known_hosts"
	for _, n := range s.names() {
		entry := "* " + s.on(n, "cat /etc/ssh/ssh_host_ecdsa_key.pub")
		s.try(os.WriteFile(knownHosts, []byte(readFile(s.t, knownHosts)+entry), 0o600))
		s.on(n, restrict)
	}

	s.on("n3", s.must(cli.ExitOK, "-H", "n1", "invite", "n3").out)
	s.awaitWhole(1)
	s.must(cli.ExitOK, "delnode", "n3", "--keep-key")
}

func (s *site) keepsInlineKeyPrivate() {
	key := strings.Repeat("secret", 30)
	for _, n := range []string{"n1", "n2"} {
		s.on(n, `cd /etc/corosync && chown daemon:adm corosync.conf && chmod 600 corosync.conf && setfacl -m u:backup:r corosync.conf &&
			sed -i '/^totem/a key: `+key+`' corosync.conf && systemctl restart corosync`)
	}
	s.await("n1 and n2 run with the inline key", func() bool { return s.ownViews("n1")["n1"].isWhole(2, 1) })
	permissions := func(file string) string { return s.on("n1", "getfacl -p /etc/corosync/"+file+" | tail -n +2") }
	want := permissions("corosync.conf")

	run := func(code int, command string) {
		s.t.Helper()
		s.must(code, strings.Fields(command)...)
		for _, file := range []string{"corosync.conf", "corosync.conf.bak"} {
			if got := permissions(file); got != want {
				s.t.Errorf("after %s, %s has\n%swant\n%s", command, file, got, want)
			}
		}
		for n, files := range s.readEach("runuser -u nobody -- grep -rls " + key + " /etc/corosync /var/lib/clusterctl; [ $? -le 2 ]") {
			if files != "" {
				s.t.Errorf("after %s, everyone on %s can read the key in\n%s", command, n, files)
			}
		}
	}
	run(cli.ExitOK, "conf set totem.token 1500")
	s.dropIn("n3", "[Service]\nExecStartPre=/bin/sh -c \"! grep -q prod /etc/corosync/corosync.conf\"")
	run(cli.ExitFailed, "add n3") // is rolled back
	s.dropIn("n3", "[Service]")
	run(cli.ExitOK, "add n3")
	s.goodStatus() // only n1 and n2 have an authkey, which is not in use
	if r := s.ctl("doctor"); strings.Contains(r.out, "authkey") {
		s.t.Errorf("doctor blames the unused authkey: %v", r)
	}
	run(cli.ExitOK, "delnode n3")
}

func (s *site) refusesMissingPlugins() {
	const plugins = "cd /usr/lib/*/kronosnet && "
	s.on("n2", plugins+"mv compress_zlib.so crypto_openssl.so /root")
	s.on("n3", plugins+"rm compress_zlib.so && mkdir -p /var/lib/clusterctl/op /var/lib/clusterctl/done")
	s.refusesUnchanged("conf set totem.knet_compression_model zlib", "n2", "compress_zlib.so", "libknet1")
	s.refusesUnchanged("conf set totem.crypto_model openssl", "n2", "crypto_openssl.so")

	s.on("n2", plugins+"mv /root/*.so .")
	s.must(cli.ExitOK, "conf", "set", "totem.knet_compression_model", "zlib")
	s.refusesUnchanged("add n3", "n3", "compress_zlib.so")

	s.on("n2", plugins+"rm compress_zlib.so crypto_nss.so")
	s.refusesUnchanged("restart n2", "crypto_nss.so")
	s.try(s.Node("n2").CopyIn(tool, "/usr/local/bin/clusterctl"))
	checked := s.on("n2", "! clusterctl conf check --here --file /etc/corosync/corosync.conf")
	for _, out := range []string{checked, s.must(cli.ExitBad, "doctor").out} {
		if !strings.Contains(out, "compress_zlib.so") || !strings.Contains(out, "crypto_nss.so") {
			s.t.Errorf("the missing plugins are not named:\n%s", out)
		}
	}
}

//go:build linux && node

package corosync

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// likeUnattendedUpgrades makes a node look as if that package were installed and switched on.
const likeUnattendedUpgrades = `ln -s /bin/true /usr/local/bin/unattended-upgrade
mkdir -p /etc/systemd/system/timers.target.wants
ln -sf /lib/systemd/system/apt-daily-upgrade.timer /etc/systemd/system/timers.target.wants/
echo 'APT::Periodic::Unattended-Upgrade "1";' >/etc/apt/apt.conf.d/20auto-upgrades`

//suite:containers 30s
func TestNodeDoctorPreparesForUpdates(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--token", "1000", "--transport", "udpu", "--crypto-cipher", "none",
		"--link", s.Net(0).String())
	for _, name := range s.Names() {
		s.On(name, "rm -f /etc/corosync/authkey")
	}
	s.On("n2", likeUnattendedUpgrades)

	const toKnet = "conf set totem.transport knet totem.crypto_cipher aes256 totem.crypto_hash sha256 --restart"
	const exempt = `echo 'Unattended-Upgrade::Package-Blacklist {"corosync"; "libknet";};' ` +
		">/etc/apt/apt.conf.d/51cluster"
	r := s.Must(cli.ExitBad, "doctor")
	if said := strings.Join(strings.Fields(r.Out), " "); !strings.Contains(said, toKnet) || !strings.Contains(said, exempt) {
		t.Fatal(r)
	}
	s.On("n2", exempt)
	s.Must(cli.ExitOK, append(strings.Fields(toKnet), "--yes")...)
	s.Healthy()
	if st := s.Status("-H", "n3"); st.Cluster.Transport != "knet" || st.Cluster.CryptoCipher != "aes256" {
		t.Errorf("after the remedy: %+v", st.Cluster)
	}
	if r := s.Must(cli.ExitOK, "status"); strings.Contains(r.Out, "authkey") {
		t.Error(r)
	}
	if r := s.Ctl("doctor"); strings.Contains(r.Out, "after 3.1") || strings.Contains(r.Out, "unattended") {
		t.Error(r)
	}
}

//go:build linux && node

package pve

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

const copyDir = "/var/lib/pve-cluster/backup/etc-pve/"

//suite:pve 90s
func TestNodePVEJoinListsOwnSettings(t *testing.T) {
	s := newPVESite(t, 3)
	s.step("a fresh installation gets no warning", func(s pveSite) {
		if r := s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String()); strings.Contains(r.Err, copyDir) {
			s.T.Error(r)
		}
	})
	s.step("a resume does not drop a new guest", func(s pveSite) {
		add := []string{"-H", "n1", "add", "n3"}
		s.killAfter(s.stepsOf(add...)[0], add...)
		s.On("n3", "echo 'memory: 48' >/etc/pve/local/qemu-server/101.conf")
		s.Mentions(s.Must(cli.ExitFailed, "-H", "n1", "op", "resume"), "guest 101 was created after the plan was made")
		s.On("n3", "rm /etc/pve/local/qemu-server/101.conf")
	})
	s.step("storage, a job, a user and an unknown file are listed and kept", func(s pveSite) {
		s.On("n3", `set -e
mkdir -p /var/lib/pve-manager/jobs /var/lock/pve-manager
pvesm add dir archive --path /srv/archive --content backup
pvesh create /cluster/backup --id nightly --schedule 02:00 --all 1 --storage archive
pveum user add alice@pve
echo mine >/etc/pve/notes.txt`)
		join := []string{"join", s.letLogIn("n3"), "--link0", s.Node("n3").Addr(1).String()}
		s.Mentions(s.MustOn("n3", cli.ExitFailed, append(join, "--yes")...), "--accept own-settings:n3")
		r := s.MustOn("n3", cli.ExitOK, append(join, "--accept", "own-settings:n3")...)
		s.T.Log(r)
		s.Mentions(r, "storage archive; backup job nightly; user alice@pve; file notes.txt", copyDir)
		s.isPVECluster("n1", "n2", "n3")
		s.On("n3", "cd "+copyDir+` && grep -q archive storage.cfg && grep -q nightly jobs.cfg && grep -q alice user.cfg &&
test -s priv/pve-root-ca.key && test -z "$(find . ! -type l -perm /077)"`)
	})
	s.step("a former member has nothing of its own", func(s pveSite) {
		s.Must(cli.ExitOK, "-H", "n1", "--yes", "delnode", "n3")
		if r := s.Must(cli.ExitOK, "-H", "n1", "add", "n3", "--dry-run"); strings.Contains(r.Err, copyDir) {
			s.T.Error(r)
		}
	})
}

//suite:pve 45s
func TestNodePVEDoctorIgnoresTheTimeBeforeTheCluster(t *testing.T) {
	s := newPVESite(t, 2)
	s.OnEach("journalctl --sync")
	s.Each(func(n *lab.Node) error { return errors.Join(n.Kill(t.Context()), n.Boot(t.Context())) })
	s.OnEach("systemctl start pve-cluster pveproxy pvestatd pve-ha-lrm pve-ha-crm")
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())

	if r := s.Shows(cli.ExitOK, "doctor"); strings.Contains(r.Out+r.Err, "had no quorum") {
		t.Error("doctor reports a power cut from before the cluster existed")
	}
}

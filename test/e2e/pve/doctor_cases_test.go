//go:build linux && node

package pve

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/e2e/site"
	"clusterctl/test/termtest"
)

// printedLine returns the first command in an output that matches a regular expression.
func (s pveSite) printedLine(r site.Result, pattern string) string {
	s.T.Helper()
	line := regexp.MustCompile(pattern).FindString(r.Err + r.Out)
	if line == "" {
		s.T.Fatalf("want a line that matches %s: %v", pattern, r)
	}
	return line
}

// HA cannot migrate a VM, so the admin stops it as the paused reboot advises.
//
//suite:pve 240s
func TestNodePVEAResumedRebootNamesTheGuestThatIsOff(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	s.prepareForGuests()
	s.startVM("n2")
	s.On("n2", "ha-manager add vm:100")
	s.awaitHA("vm:100", "n2", "started")
	for _, name := range []string{"n1", "n3"} {
		s.On(name, `install -D /usr/bin/kvm /root/bin/kvm
printf '#!/bin/sh\ncase "$*" in *-incoming*) exit 1 ;; esac\nexec /root/bin/kvm "$@"\n' >/usr/bin/kvm`)
	}

	paused := s.run(cli.ExitPartial, "--yes", "reboot", "n2", "--migrate")
	s.On("n1", s.printedLine(paused, `ha-manager set vm:100 --state stopped`))
	s.Await("the VM is off", func() bool { return !strings.Contains(s.On("n2", "qm list"), "running") })

	resumed := s.run(cli.ExitOK, "--yes", "op", "resume")
	s.On("n1", s.printedLine(resumed, `ha-manager set vm:100 --state started`))
	s.Await("the VM runs", func() bool {
		return slices.ContainsFunc(s.Names(), func(name string) bool { return strings.Contains(s.On(name, "qm list"), "running") })
	})
}

//suite:pve 180s
func TestNodePVEDoctorNamesTheWayForward(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	s.part("an unknown host key", pveSite.showsHowToCheckItsHostKey)
	s.part("a NIC without an address", func(s pveSite) {
		s.OnEach("ip link add unused up type bridge")
		s.Mentions(s.run(cli.ExitFailed, "link", "add", "1", "unused"), "net add unused")
	})
	s.part("another SSH port", pveSite.namesTheSSHPort)
	s.part("after pvecm delnode", pveSite.forgetsARemovedNode)
	s.part("after separate", func(s pveSite) {
		s.run(cli.ExitOK, "-H", "n1", "separate", "n2", "--yes")
		if out := s.On("n2", "clusterctl doctor -o json 2>&1 || true"); !strings.Contains(out, `"code":"`+string(problem.CodeNoCluster)) {
			s.T.Errorf("doctor on the separated node: %s", out)
		}
	})
}

func (s pveSite) showsHowToCheckItsHostKey() {
	s.On("n1", "echo 'HostKey /etc/ssh/ssh_host_rsa_key' >/etc/ssh/sshd_config.d/rsa.conf; systemctl restart ssh")
	defer s.On("n1", "rm /etc/ssh/sshd_config.d/rsa.conf; systemctl restart ssh")

	admin := termtest.User{Answers: [][2]string{{"[y/N] ", "n"}}}
	screen, _ := admin.Run(s.T, s.CtlCommand(s.T.Context(), "-F", "/dev/null", "--known-hosts", "/dev/null", "-H", "n1", "status"))
	question := site.Result{Out: screen}
	if shown := s.On("n1", s.printedLine(question, `ssh-keygen -lf \S+`)); !strings.Contains(shown, s.printedLine(question, `SHA256:\S+`)) {
		s.T.Errorf("the command prints %s, but the question is:\n%s", shown, screen)
	}
}

func (s pveSite) namesTheSSHPort() {
	s.OnEach(`printf 'Port 2222\n' >/etc/ssh/sshd_config.d/port.conf; systemctl restart ssh`)
	defer s.OnEach("rm /etc/ssh/sshd_config.d/port.conf; systemctl restart ssh; sed -i '/Port 2222/d' /root/.ssh/config")

	causes := s.causesOn("n1")
	if len(causes) == 0 || !strings.Contains(causes[0].Command, "Port 2222") {
		s.T.Fatal("the first cause has no command that sets the port")
	}
	s.runAdvice(advice{"n1", causes[0].Command})
	if slices.ContainsFunc(s.causesOn("n1"), func(c doctor.Cause) bool { return c.Code == problem.CodeUnreachable || c.Node == "n1" }) {
		s.T.Error("n1 still cannot log in to the others")
	}
}

// forgetsARemovedNode follows doctor after pvecm has left the name of n3 in a storage, a backup job and a replication job.
func (s pveSite) forgetsARemovedNode() {
	s.On("n1", `pvesm add dir fast --path /var/lib/fast --nodes n1,n3
printf 'vzdump: nightly\n\tschedule 21:00\n\tall 1\n\tnode n3\n\tstorage local\n' >/etc/pve/jobs.cfg
echo 'memory: 48' >/etc/pve/local/qemu-server/100.conf
printf 'local: 100-0\n\ttarget n2\n\tsource n3\n' >/etc/pve/replication.cfg`)
	s.Try(s.Node("n3").Kill(s.T.Context()))
	s.Await("n3 has left", func() bool { return strings.Contains(s.On("n1", "corosync-quorumtool -s"), "Total votes:      2") })
	s.On("n1", "pvecm delnode n3")
	s.isPVECluster("n1", "n2")

	const purge = "clusterctl delnode --purge n3"
	leftovers := func() []doctor.Cause {
		return lists.Filter(s.causesOn("n1"), func(c doctor.Cause) bool { return c.Code == problem.CodeLeftover })
	}
	if found := leftovers(); len(found) != 1 || !strings.Contains(found[0].Remedy, purge) {
		s.T.Fatal("doctor does not offer a purge")
	}
	s.runAdvice(advice{"n1", purge})
	s.On("n1", "! grep -w n3 /etc/pve/storage.cfg")
	if found := leftovers(); len(found) != 1 || strings.Contains(found[0].Remedy, purge) {
		s.T.Fatal("doctor offers the purge again, or has forgotten the jobs")
	}

	s.On("n1", "sed s/n3/n1/ /etc/pve/jobs.cfg >/root/jobs && cat /root/jobs >/etc/pve/jobs.cfg && rm /etc/pve/replication.cfg")
	if len(leftovers()) > 0 {
		s.T.Error("doctor still finds the name after the jobs were edited")
	}
}

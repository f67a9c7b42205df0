//go:build linux && node

package pacemaker

import (
	"context"
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// staysDownUntil makes n3 fail. Its fencing must fail too, and the shop must stay down until the remedy.
func staysDownUntil(s site.BMCSite, fail func(context.Context) error, remedy func()) {
	s.T.Helper()
	s.Await("n3 serves the shop", func() bool { return s.ServesShop("n3") })
	s.On("n1", "stonith_admin --history '*' --cleanup")
	s.Try(fail(s.T.Context()))
	awaitFencing(s, "failed")
	if s.ServesShop(s.Names()...) {
		s.T.Fatal("the shop answers, against the forecast")
	}
	remedy()
	s.Await("the shop answers again", func() bool { return s.ServesShop(s.Names()...) })
}

func awaitFencing(s site.BMCSite, status string) {
	s.T.Helper()
	s.Await("a fencing of n3 with the status "+status, func() bool {
		return strings.Contains(s.On("n1", "stonith_admin --history n3 --verbose --output-as=xml"), `status="`+status+`"`)
	})
}

func awaitYes(s site.BMCSite, failure ...string) {
	s.T.Helper()
	s.Await("n3 serves the shop", func() bool { return s.ServesShop("n3") })
	s.AwaitWhole(s.Links())
	awaitServices(s.Site)
	s.Must(cli.ExitOK, append([]string{"whatif"}, failure...)...)
}

// Each fault gets its forecast, the real failure, and the remedy.
//
//suite:containers 185s
func TestNodeFencingThatFails(t *testing.T) {
	t.Parallel()
	s := newBMCSite(t)
	n3, bmc := s.Node("n3"), s.BMCs["n3"]
	awaitYes(s, "node", "n3")
	s.DoctorSaysHealthy()
	step(s, "the password has changed", func(s site.BMCSite) {
		s.Try(bmc.SetPassword(t.Context(), "an&other<1"))
		s.Mentions(s.Must(cli.ExitBad, "whatif", "node", "n3"), "cannot log in to fence device bmc-n3", "password")
		s.Mentions(s.Must(cli.ExitBad, "doctor"), "[cannot-fence]", "n3 cannot be fenced")
		s.Typed(cli.ExitBad, "whatif")
		s.Must(cli.ExitOK, "whatif", "node", "n2")
		staysDownUntil(s, n3.Freeze, func() { s.On("n1", "crm_resource -r bmc-n3 -p password -v 'an&other<1'") })
		if !slices.Contains(bmc.Log(), lab.BMCPowerOff) {
			s.T.Errorf("the BMC has logged %v", bmc.Log())
		}
		awaitYes(s, "node", "n3")
	})
	step(s, "the level has another node's device", func(s site.BMCSite) {
		setLevels(s, "n3", "bmc-n2")
		awaitServices(s.Site)
		s.Mentions(s.Must(cli.ExitBad, "whatif", "node", "n3"), "fencing level 1, fence device bmc-n2 is not configured to fence n3")
		s.Mentions(s.Must(cli.ExitBad, "doctor"), "[cannot-fence]", "Correct the fencing levels for n3")
		staysDownUntil(s, n3.Freeze, func() { setLevels(s, "n3", "bmc-n3") })
		awaitYes(s, "node", "n3")
	})
	step(s, "the BMC loses power with its node", func(s site.BMCSite) {
		pdu, err := s.StartFencing(s.T.Context())
		s.Try(err)
		defer pdu.Stop()
		addDevice(s, "pdu", lab.FenceAgent, "pcmk_host_list=n3")
		setLevels(s, "n3", "bmc-n3", "pdu")
		awaitYes(s, "power", "n3")
		setLevels(s, "n3", "bmc-n3")
		awaitYes(s, "node", "n3")
		s.Mentions(s.Must(cli.ExitBad, "whatif", "power", "n3"), "BMC would lose power as well", "a PDU or sbd", "power-loss:n3")
		s.Try(bmc.CutPower(s.T.Context()))
		staysDownUntil(s, n3.Kill, func() { setLevels(s, "n3", "bmc-n3", "pdu") })
	})
}

// recordCommandLines makes ipmitool save the process list each time that it starts.
const recordCommandLines = `mv /usr/bin/ipmitool /usr/bin/ipmitool.real; touch /run/processes
printf '%s\n' '#!/bin/sh' 'ps axeww >>/run/processes' 'exec /usr/bin/ipmitool.real "$@"' >/usr/bin/ipmitool; chmod 755 /usr/bin/ipmitool`

//suite:containers 105s
func TestNodeFenceTestIsHarmless(t *testing.T) {
	t.Parallel()
	s := newBMCSite(t)
	const once, never = "[login] [login] [login]", "[] [] []"
	logs := func(s site.BMCSite, want, line string) (r site.Result) {
		s.T.Helper()
		got := logsDuring(s, func() { r = s.Ctl(strings.Fields(line)...) })
		if got != want || r.Code != cli.ExitOK && r.Code != cli.ExitBad || strings.Contains(r.String(), lab.BMCPassword) {
			s.T.Errorf("%s: the BMCs have logged %s, want %s; %v", line, got, want, r)
		}
		return r
	}
	step(s, "one login, no power command and no password", func(s site.BMCSite) {
		s.On("n1", "crm_resource -r bmc-n3 -p action -v off")
		s.OnEach("echo " + lab.BMCPassword + " >/etc/bmc")
		s.On("n1", "crm_resource -r bmc-n2 -p password_script -v '/bin/cat /etc/bmc' && crm_resource -r bmc-n2 -d password")
		awaitServices(s.Site)
		s.OnEach(recordCommandLines)
		for _, line := range []string{"-v whatif", "-v doctor", "report -"} {
			logs(s, once, line)
			logs(s, never, line+" --no-fence-test")
		}
		logs(s, never, "status")
		lists := ""
		for _, text := range s.ReadEach("cat /run/processes; ! grep -rs " + lab.BMCPassword + " /dev/shm/clusterctl* /run/clusterctl*") {
			lists += text
		}
		if !strings.Contains(lists, "chassis power status") || strings.Contains(lists, lab.BMCPassword) {
			s.T.Errorf("the process lists:\n%s", lists)
		}
	})
	step(s, "a frequent monitor saves the login", func(s site.BMCSite) {
		s.On("n1", `crm_resource -r bmc-n1 --ban -N n1 2>&1; cibadmin --modify --xml-text '<op id="monitor-n1" interval="5min"/>'`)
		awaitServices(s.Site)
		logs(s, "[] [login] [login]", "whatif")
	})
	step(s, "the survivors lack the tool", func(s site.BMCSite) {
		s.On("n1", "chmod -x /usr/bin/ipmitool")
		s.Must(cli.ExitOK, "whatif", "node", "n3")
		s.On("n2", "chmod -x /usr/sbin/fence_ipmilan")
		s.Mentions(s.Must(cli.ExitBad, "whatif", "node", "n3"), "requires the program ipmitool, which is missing on n1")
		s.OnEach("chmod +x /usr/bin/ipmitool /usr/sbin/fence_ipmilan")
	})
	step(s, "kdump goes first", func(s site.BMCSite) {
		addDevice(s, "kdump", "fence_kdump", "pcmk_host_list=n1 n2 n3", "pcmk_reboot_action=off")
		setLevels(s, "n3", "kdump", "bmc-n3")
		awaitYes(s, "node", "n3")
	})
	step(s, "levels for a former name", func(s site.BMCSite) {
		setLevels(s, "old3", "bmc-n3")
		s.Mentions(s.Ctl("doctor"), "old3 is not a cluster node")
	})
	step(s, "no login while a fencing is pending", func(s site.BMCSite) {
		s.On("n1", "systemd-run -q stonith_admin --reboot n3 --delay 600")
		awaitFencing(s, "pending")
		s.Mentions(logs(s, never, "whatif node n2"), "not tested because a fencing action is pending")
	})
}

// BenchmarkNodeFenceTest compares whatif with status, on three nodes with a BMC each.
func BenchmarkNodeFenceTest(b *testing.B) {
	l := lab.Start(b, bmcLab)
	bmcs, err := startWithBMCs(b.Context(), l)
	if err != nil {
		b.Fatal(err)
	}
	measure := func(name string, code int, args ...string) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				cmd := l.Command(b.Context(), site.Tool, args...)
				if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code {
					b.Fatalf("%s", out)
				}
			}
		})
	}
	measure("status", cli.ExitOK, "status")
	measure("whatif", cli.ExitOK, "whatif", "--accept", "power-loss")
	measure("no-fence-test", cli.ExitOK, "whatif", "--accept", "power-loss", "--no-fence-test")
	for _, bmc := range bmcs {
		if err := bmc.CutPower(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
	measure("dead-BMCs", cli.ExitBad, "whatif", "--accept", "power-loss")
}

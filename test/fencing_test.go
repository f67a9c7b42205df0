//go:build linux && node

package test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// staysDownUntil makes n3 fail. Its fencing must fail too, and the shop must stay down until the remedy.
func (s bmcSite) staysDownUntil(fail func(context.Context) error, remedy func()) {
	s.t.Helper()
	s.await("n3 serves the shop", func() bool { return s.servesShop("n3") })
	s.on("n1", "stonith_admin --history '*' --cleanup")
	s.try(fail(s.t.Context()))
	s.awaitFencing("failed")
	if s.servesShop(s.names()...) {
		s.t.Fatal("the shop answers, against the forecast")
	}
	remedy()
	s.await("the shop answers again", func() bool { return s.servesShop(s.names()...) })
}

func (s bmcSite) awaitFencing(status string) {
	s.t.Helper()
	s.await("a fencing of n3 with the status "+status, func() bool {
		return strings.Contains(s.on("n1", "stonith_admin --history n3 --verbose --output-as=xml"), `status="`+status+`"`)
	})
}

func (s bmcSite) awaitYes(failure ...string) {
	s.t.Helper()
	s.await("n3 serves the shop", func() bool { return s.servesShop("n3") })
	s.awaitWhole(s.Links())
	s.awaitServices()
	s.must(cli.ExitOK, append([]string{"whatif"}, failure...)...)
}

// Each fault gets its forecast, the real failure, and the remedy.
//
//suite:containers 185s
func TestNodeFencingThatFails(t *testing.T) {
	t.Parallel()
	s := newBMCSite(t)
	n3, bmc := s.Node("n3"), s.bmcs["n3"]
	s.awaitYes("node", "n3")
	s.doctorSaysHealthy()
	s.step("the password has changed", func(s bmcSite) {
		s.try(bmc.SetPassword(t.Context(), "an&other<1"))
		s.mentions(s.must(cli.ExitBad, "whatif", "node", "n3"), "cannot log in to fence device bmc-n3", "password")
		s.mentions(s.must(cli.ExitBad, "doctor"), "[cannot-fence]", "n3 cannot be fenced")
		s.typed(cli.ExitBad, "whatif")
		s.must(cli.ExitOK, "whatif", "node", "n2")
		s.staysDownUntil(n3.Freeze, func() { s.on("n1", "crm_resource -r bmc-n3 -p password -v 'an&other<1'") })
		if !slices.Contains(bmc.Log(), lab.BMCPowerOff) {
			s.t.Errorf("the BMC has logged %v", bmc.Log())
		}
		s.awaitYes("node", "n3")
	})
	s.step("the level has another node's device", func(s bmcSite) {
		s.setLevels("n3", "bmc-n2")
		s.awaitServices()
		s.mentions(s.must(cli.ExitBad, "whatif", "node", "n3"), "fencing level 1, fence device bmc-n2 is not configured to fence n3")
		s.mentions(s.must(cli.ExitBad, "doctor"), "[cannot-fence]", "Correct the fencing levels for n3")
		s.staysDownUntil(n3.Freeze, func() { s.setLevels("n3", "bmc-n3") })
		s.awaitYes("node", "n3")
	})
	s.step("the BMC loses power with its node", func(s bmcSite) {
		pdu, err := s.StartFencing(s.t.Context())
		s.try(err)
		defer pdu.Stop()
		s.addDevice("pdu", lab.FenceAgent, "pcmk_host_list=n3")
		s.setLevels("n3", "bmc-n3", "pdu")
		s.awaitYes("power", "n3")
		s.setLevels("n3", "bmc-n3")
		s.awaitYes("node", "n3")
		s.mentions(s.must(cli.ExitBad, "whatif", "power", "n3"), "BMC would lose power as well", "a PDU or sbd", "power-loss:n3")
		s.try(bmc.CutPower(s.t.Context()))
		s.staysDownUntil(n3.Kill, func() { s.setLevels("n3", "bmc-n3", "pdu") })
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
	logs := func(s bmcSite, want, line string) (r result) {
		s.t.Helper()
		got := s.logsDuring(func() { r = s.ctl(strings.Fields(line)...) })
		if got != want || r.code != cli.ExitOK && r.code != cli.ExitBad || strings.Contains(r.String(), lab.BMCPassword) {
			s.t.Errorf("%s: the BMCs have logged %s, want %s; %v", line, got, want, r)
		}
		return r
	}
	s.step("one login, no power command and no password", func(s bmcSite) {
		s.on("n1", "crm_resource -r bmc-n3 -p action -v off")
		s.onEach("echo " + lab.BMCPassword + " >/etc/bmc")
		s.on("n1", "crm_resource -r bmc-n2 -p password_script -v '/bin/cat /etc/bmc' && crm_resource -r bmc-n2 -d password")
		s.awaitServices()
		s.onEach(recordCommandLines)
		for _, line := range []string{"-v whatif", "-v doctor", "report -"} {
			logs(s, once, line)
			logs(s, never, line+" --no-fence-test")
		}
		logs(s, never, "status")
		lists := ""
		for _, text := range s.readEach("cat /run/processes; ! grep -rs " + lab.BMCPassword + " /dev/shm/clusterctl* /run/clusterctl*") {
			lists += text
		}
		if !strings.Contains(lists, "chassis power status") || strings.Contains(lists, lab.BMCPassword) {
			s.t.Errorf("the process lists:\n%s", lists)
		}
	})
	s.step("a frequent monitor saves the login", func(s bmcSite) {
		s.on("n1", `crm_resource -r bmc-n1 --ban -N n1 2>&1; cibadmin --modify --xml-text '<op id="monitor-n1" interval="5min"/>'`)
		s.awaitServices()
		logs(s, "[] [login] [login]", "whatif")
	})
	s.step("the survivors lack the tool", func(s bmcSite) {
		s.on("n1", "chmod -x /usr/bin/ipmitool")
		s.must(cli.ExitOK, "whatif", "node", "n3")
		s.on("n2", "chmod -x /usr/sbin/fence_ipmilan")
		s.mentions(s.must(cli.ExitBad, "whatif", "node", "n3"), "requires the program ipmitool, which is missing on n1")
		s.onEach("chmod +x /usr/bin/ipmitool /usr/sbin/fence_ipmilan")
	})
	s.step("kdump goes first", func(s bmcSite) {
		s.addDevice("kdump", "fence_kdump", "pcmk_host_list=n1 n2 n3", "pcmk_reboot_action=off")
		s.setLevels("n3", "kdump", "bmc-n3")
		s.awaitYes("node", "n3")
	})
	s.step("levels for a former name", func(s bmcSite) {
		s.setLevels("old3", "bmc-n3")
		s.mentions(s.ctl("doctor"), "old3 is not a cluster node")
	})
	s.step("no login while a fencing is pending", func(s bmcSite) {
		s.on("n1", "systemd-run -q stonith_admin --reboot n3 --delay 600")
		s.awaitFencing("pending")
		s.mentions(logs(s, never, "whatif node n2"), "not tested because a fencing action is pending")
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
				cmd := l.Command(b.Context(), tool, args...)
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

//go:build linux && node

package test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
	"clusterctl/test/termtest"
)

// A container must not run sbd. This unit starts and stops with corosync as sbd does.
const idleSBD = `printf '%s\n' '[Unit]' PartOf=corosync.service '[Service]' 'ExecStart=/bin/sleep infinity' \
  '[Install]' RequiredBy=corosync.service >/etc/systemd/system/sbd.service
systemctl -q enable --now sbd`

// asksAboutDB answers no on a terminal, and checks that no resource was touched.
func (s *site) asksAboutDB() {
	before := s.resourceLog()
	for _, verb := range []string{"stop", "restart", "delnode"} {
		u := termtest.User{Answers: [][2]string{{"[y/N] ", "n"}}}
		screen, err := u.Run(s.t, s.command(s.t.Context(), verb, "n3"))
		if err == nil || len(u.Asked) != 1 || !strings.Contains(screen, "No other node can run db") {
			s.t.Errorf("%s: %v\n%s", verb, err, screen)
		}
	}
	if after := s.resourceLog(); !slices.Equal(before, after) {
		s.t.Errorf("the answer was no, but: %q", after[len(before):])
	}
}

// addsALateNode kills an add while the new node cannot reach the members. Pacemaker must not run there.
func (s *site) addsALateNode() {
	s.asPredicted("delnode", "n2")
	before := s.resourceLog()
	s.try(s.Node("n2").Cut(s.t.Context(), 0))
	add := s.command(s.t.Context(), "add", "n2", "--wait", "--skip-check")
	s.try(add.Start())
	s.await("corosync runs alone", func() bool {
		return s.on("n2", "test -e /etc/corosync/corosync.conf && systemctl is-active corosync; true") == "active\n"
	})
	s.try(add.Process.Kill())
	_ = add.Wait() // it was killed
	if state := s.on("n2", "systemctl is-active pacemaker; true"); state != "inactive\n" {
		s.t.Errorf("pacemaker on n2 is %s", state)
	}
	s.try(s.Node("n2").Heal(s.t.Context(), 0))
	s.must(cli.ExitOK, "-H", "n1", "op", "resume", strings.TrimSpace(s.on("n1", "ls /var/lib/clusterctl/op")), "--yes")
	s.must(cli.ExitOK, "-H", "n1", "start", "--all", "--wait")
	if got := s.resources("n2"); !strings.Contains(got, `id="db"`) || !slices.Equal(before, s.resourceLog()) {
		s.t.Errorf("the resources are %s, and have logged %q", got, s.resourceLog()[len(before):])
	}
	s.checkUnharmed()
}

// The commands that TestNodePacemaker leaves out, and what goes wrong, with fencing enabled.
//
//suite:containers 325s
func TestNodePacemakerWithFencing(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 2})
	run := func(name string, test func(*site)) {
		t.Run(name, func(t *testing.T) { test(s.in(t)) })
	}
	run("the export of what pcs has made", func(s *site) { s.exportChangesNothing() })
	run("a resource without a node is asked about", (*site).asksAboutDB)
	run("verdict: why a resource cannot move", (*site).saysWhyAResourceCannotMove)
	run("verdict: a forecast that fails", (*site).takesAFailedForecastForANo)
	run("verdict: feature sets", (*site).keepsAnOldPacemakerRunning)
	run("verdict: shutdown-lock", (*site).knowsShutdownLock)
	run("verdict: nodes that start in standby", (*site).restartsNodesThatStartInStandby)
	run("an unmanaged resource is named", func(s *site) {
		s.on("n1", "crm_resource -r app --meta -p is-managed -v false")
		s.mentions(s.must(cli.ExitOK, "stop", "n3", "--dry-run"), "will not stop or move app")
		s.mentions(s.must(cli.ExitFailed, "delnode", "n3"), "app would keep running on this node")
		s.on("n1", "crm_resource -r app --meta -d is-managed")
	})
	run("link", func(s *site) { s.asPredicted("link", "remove", "1", "--yes") })
	run("a new node stays alone for long", (*site).addsALateNode)
	run("a full restart keeps resources", func(s *site) {
		s.asPredicted("conf", "set", "totem.netmtu", "1400", "--restart", "--keep-resources", "--yes")
	})
	run("op undo ends maintenance mode", func(s *site) {
		before := s.resourceLog()
		s.dropIn("n3", slowStop)
		s.on("n3", "rm -f /run/struck")
		cmd := s.command(s.t.Context(), "restart", "n3", "--keep-resources")
		s.try(cmd.Start())
		s.await("corosync stops", func() bool { return s.on("n3", "systemctl is-active corosync; true") == "deactivating\n" })
		s.try(cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
		s.on("n3", "touch /run/struck")
		id := strings.TrimSpace(s.on("n3", "ls /var/lib/clusterctl/op"))
		s.must(cli.ExitOK, "op", "undo", id, "--yes")
		if state := s.status().Pacemaker; state.Maintenance || !state.HasJoined(3) || !slices.Equal(before, s.resourceLog()) {
			s.t.Errorf("%+v\n%q", state, s.resourceLog())
		}
		if got := s.on("n1", "cibadmin -Q -o crm_config"); strings.Contains(got, "maintenance-mode") {
			s.t.Errorf("the property was not set before:\n%s", got)
		}
	})
	run("beside sbd, a stop of all and a failed pacemaker", func(s *site) {
		s.onEach(idleSBD)
		s.must(cli.ExitOK, "restart", "--all", "--keep-resources", "--dry-run")
		// This agent stops faster than a busy node asks for its shutdown, and app would then start there. So it waits for all nodes.
		s.on("n3", `touch /run/hang-app; systemd-run -q sh -c "until crm_simulate -RL | grep -q 'Stop  *app'; do sleep 0.5; done; rm /run/hang-app"`)
		s.mentions(s.asPredicted("stop", "--all", "--yes"), "app: stops on n3")
		s.must(cli.ExitOK, "start", "--all", "--wait")
		s.on("n2", `systemctl stop pacemaker; mkdir /run/systemd/system/pacemaker.service.d
printf '[Service]\nRestart=no\nExecStartPre=/bin/ls /no-such-file\nStandardError=journal\n' >/run/systemd/system/pacemaker.service.d/test.conf
systemctl daemon-reload; ! systemctl start pacemaker`)
		s.mentions(s.must(cli.ExitBad, "status"), "Pacemaker has failed", "Failed to start")
		s.mentions(s.must(cli.ExitBad, "doctor"), "Pacemaker has failed", "Failed to start")
		s.on("n2", "rm -r /run/systemd/system/pacemaker.service.d; systemctl daemon-reload")
		s.must(cli.ExitOK, "start", "n2", "--wait")
		s.onEach("systemctl -q disable sbd; systemctl stop sbd")
		s.checkUnharmed()
	})
	run("a new failure ends a rolling restart", func(s *site) {
		s.on("n3", "touch /run/fail-start-db")
		r := s.must(cli.ExitPartial, "restart", "n3") // no other node can run db, so the rollback leaves it down
		s.mentions(r, "the start operation for db failed on n3", "resource db was running before and has not recovered")
		s.mentions(s.must(cli.ExitBad, "status"), "resource db has not recovered")
		s.on("n3", "rm /run/fail-start-db; crm_resource --cleanup")
		s.must(cli.ExitOK, "start", "--all", "--wait")
		s.checkUnharmed()
	})
	run("a stop fails, and the node is fenced", func(s *site) {
		const pids = "systemctl show -P MainPID corosync pacemaker"
		before := s.on("n1", pids) + s.on("n2", pids)
		s.on("n3", "touch /run/fail-stop-app")
		r := s.ctl("separate", "n3", "--yes")
		s.t.Log(r)
		s.mentions(r, "fenc", "n3: ")
		if r.code == cli.ExitOK || !slices.Contains(s.fenced("n1", "n2"), "n3") || before != s.on("n1", pids)+s.on("n2", pids) {
			s.t.Errorf("fenced: %v; %v", s.fenced("n1", "n2"), r)
		}
	})
}

// With udpu a link moves by a restart of all nodes.
//
//suite:containers 90s
func TestNodeALinkMovesUnderRunningResources(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 2})
	s.must(cli.ExitOK, "stop", "--all", "--yes")
	s.onEach(`sed -i -e '/ring1_addr\|crypto_/d' -e 's/transport: knet/transport: udpu/' /etc/corosync/corosync.conf`)
	s.must(cli.ExitOK, "start", "--all", "--wait")
	before := s.resourceLog()
	move := []string{"link", "set", "0", s.Net(1).String(), "--restart", "--yes"}
	s.mentions(s.must(cli.ExitFailed, append(move, "--no-outage")...), "the whole cluster would stop")
	s.asPredicted(append(move, "--keep-resources")...)
	if state := s.status().Pacemaker; state.Maintenance || !slices.Equal(before, s.resourceLog()) {
		t.Errorf("%+v\n%q", state, s.resourceLog())
	}
	s.must(cli.ExitOK, "status")
	if got := s.on("n3", "ss -Hlun sport = :5405"); !strings.Contains(got, s.Node("n3").Addr(1).String()) {
		t.Errorf("n3 does not use its new address:\n%s", got)
	}
}

//go:build linux && node

package pacemaker

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/termtest"
)

// A container must not run sbd. This unit starts and stops with corosync as sbd does.
const idleSBD = `printf '%s\n' '[Unit]' PartOf=corosync.service '[Service]' 'ExecStart=/bin/sleep infinity' \
  '[Install]' RequiredBy=corosync.service >/etc/systemd/system/sbd.service
systemctl -q enable --now sbd`

// asksAboutDB answers no on a terminal, and checks that no resource was touched.
func asksAboutDB(s *site.Site) {
	before := s.ResourceLog()
	for _, verb := range []string{"stop", "restart", "delnode"} {
		u := termtest.User{Answers: [][2]string{{"[y/N] ", "n"}}}
		screen, err := u.Run(s.T, s.CtlCommand(s.T.Context(), verb, "n3"))
		if err == nil || len(u.Asked) != 1 || !strings.Contains(screen, "resource:db") {
			s.T.Errorf("%s: %v\n%s", verb, err, screen)
		}
	}
	if after := s.ResourceLog(); !slices.Equal(before, after) {
		s.T.Errorf("the answer was no, but: %q", after[len(before):])
	}
}

// addsALateNode kills an add while the new node cannot reach the members. Pacemaker must not run there.
func addsALateNode(s *site.Site) {
	asPredicted(s, "delnode", "n2")
	before := s.ResourceLog()
	s.Try(s.Node("n2").Cut(s.T.Context(), 0))
	add := s.CtlCommand(s.T.Context(), "add", "n2", "--wait", "--skip-check")
	s.Try(add.Start())
	s.Await("corosync runs alone", func() bool {
		return s.On("n2", "test -e /etc/corosync/corosync.conf && systemctl is-active corosync; true") == "active\n"
	})
	s.Try(add.Process.Kill())
	_ = add.Wait() // it was killed
	if state := s.On("n2", "systemctl is-active pacemaker; true"); state != "inactive\n" {
		s.T.Errorf("pacemaker on n2 is %s", state)
	}
	s.Try(s.Node("n2").Heal(s.T.Context(), 0))
	s.Must(cli.ExitOK, "-H", "n1", "op", "resume", strings.TrimSpace(s.On("n1", "ls /var/lib/clusterctl/op")), "--yes")
	s.Must(cli.ExitOK, "-H", "n1", "start", "--all", "--wait")
	if got := resources(s, "n2"); !strings.Contains(got, `id="db"`) || !slices.Equal(before, s.ResourceLog()) {
		s.T.Errorf("the resources are %s, and have logged %q", got, s.ResourceLog()[len(before):])
	}
	s.CheckUnharmed()
}

// The commands that TestNodePacemaker leaves out, and what goes wrong, with fencing enabled.
//
//suite:containers 325s
func TestNodePacemakerWithFencing(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 2})
	run := func(name string, test func(*site.Site)) {
		t.Run(name, func(t *testing.T) { test(s.In(t)) })
	}
	run("the export of what pcs has made", func(s *site.Site) { s.ExportChangesNothing() })
	run("a resource without a node is asked about", asksAboutDB)
	run("verdict: why a resource cannot move", saysWhyAResourceCannotMove)
	run("verdict: a forecast that fails", takesAFailedForecastForANo)
	run("verdict: feature sets", keepsAnOldPacemakerRunning)
	run("verdict: shutdown-lock", knowsShutdownLock)
	run("verdict: nodes that start in standby", restartsNodesThatStartInStandby)
	run("an unmanaged resource is named", func(s *site.Site) {
		s.On("n1", "crm_resource -r app --meta -p is-managed -v false")
		s.Mentions(s.Must(cli.ExitFailed, "stop", "n3"), "--accept unmanaged:app")
		s.Mentions(s.Must(cli.ExitFailed, "delnode", "n3"), "app would keep running on this node")
		s.On("n1", "crm_resource -r app --meta -d is-managed")
	})
	run("link", func(s *site.Site) { asPredicted(s, "link", "remove", "1", "--yes") })
	run("a new node stays alone for long", addsALateNode)
	run("a full restart keeps resources", func(s *site.Site) {
		asPredicted(s, "conf", "set", "totem.netmtu", "1400", "--restart", "--keep-resources", "--yes")
	})
	run("op undo ends maintenance mode", func(s *site.Site) {
		before := s.ResourceLog()
		s.DropIn("n3", site.SlowStop)
		s.On("n3", "rm -f /run/struck")
		cmd := s.CtlCommand(s.T.Context(), "restart", "n3", "--keep-resources")
		s.Try(cmd.Start())
		s.Await("corosync stops", func() bool { return s.On("n3", "systemctl is-active corosync; true") == "deactivating\n" })
		s.Try(cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
		s.On("n3", "touch /run/struck")
		id := strings.TrimSpace(s.On("n3", "ls /var/lib/clusterctl/op"))
		s.Must(cli.ExitOK, "op", "undo", id, "--yes")
		if state := s.Status().Pacemaker; state.Maintenance || !state.HasJoined(3) || !slices.Equal(before, s.ResourceLog()) {
			s.T.Errorf("%+v\n%q", state, s.ResourceLog())
		}
		if got := s.On("n1", "cibadmin -Q -o crm_config"); strings.Contains(got, "maintenance-mode") {
			s.T.Errorf("the property was not set before:\n%s", got)
		}
	})
	run("beside sbd, a stop of all and a failed pacemaker", func(s *site.Site) {
		s.OnEach(idleSBD)
		s.Must(cli.ExitOK, "restart", "--all", "--keep-resources", "--dry-run")
		// This agent stops faster than a busy node asks for its shutdown, and app would then start there. So it waits for all nodes.
		s.On("n3", `touch /run/hang-app; systemd-run -q sh -c "until crm_simulate -RL | grep -q 'Stop  *app'; do sleep 0.5; done; rm /run/hang-app"`)
		s.Mentions(asPredicted(s, "stop", "--all", "--yes"), "app: stops on n3")
		s.Must(cli.ExitOK, "start", "--all", "--wait")
		s.On("n2", `systemctl stop pacemaker; mkdir /run/systemd/system/pacemaker.service.d
printf '[Service]\nRestart=no\nExecStartPre=/bin/ls /no-such-file\nStandardError=journal\n' >/run/systemd/system/pacemaker.service.d/test.conf
systemctl daemon-reload; ! systemctl start pacemaker`)
		s.Mentions(s.Must(cli.ExitBad, "status"), "Pacemaker has failed")
		s.Mentions(s.Must(cli.ExitBad, "doctor"), "Pacemaker has failed", "no-such-file")
		s.On("n2", "rm -r /run/systemd/system/pacemaker.service.d; systemctl daemon-reload")
		s.Must(cli.ExitOK, "start", "n2", "--wait")
		s.OnEach("systemctl -q disable sbd; systemctl stop sbd")
		s.CheckUnharmed()
	})
	run("a new failure ends a rolling restart", func(s *site.Site) {
		s.On("n3", "touch /run/fail-start-db")
		r := s.Must(cli.ExitPartial, "restart", "n3", acceptDB) // no other node can run db, so the rollback leaves it down
		s.Mentions(r, "the start operation for db failed on n3", "resource db was running before and has not recovered")
		s.Mentions(s.Must(cli.ExitBad, "status"), "resource db has not recovered")
		s.On("n3", "rm /run/fail-start-db; crm_resource --cleanup")
		s.Must(cli.ExitOK, "start", "--all", "--wait")
		s.CheckUnharmed()
	})
	run("a stop fails, and the node is fenced", func(s *site.Site) {
		const pids = "systemctl show -P MainPID corosync pacemaker"
		before := s.On("n1", pids) + s.On("n2", pids)
		s.On("n3", "touch /run/fail-stop-app")
		r := s.Ctl("separate", "n3", "--yes", acceptDB)
		s.T.Log(r)
		s.Mentions(r, "fenc", "n3: ")
		if r.Code == cli.ExitOK || !slices.Contains(s.Fenced("n1", "n2"), "n3") || before != s.On("n1", pids)+s.On("n2", pids) {
			s.T.Errorf("fenced: %v; %v", s.Fenced("n1", "n2"), r)
		}
	})
}

// With udpu a link moves by a restart of all nodes.
//
//suite:containers 90s
func TestNodeALinkMovesUnderRunningResources(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 2})
	s.Must(cli.ExitOK, "stop", "--all", "--yes")
	s.OnEach(`sed -i -e '/ring1_addr\|crypto_/d' -e 's/transport: knet/transport: udpu/' /etc/corosync/corosync.conf`)
	s.Must(cli.ExitOK, "start", "--all", "--wait")
	before := s.ResourceLog()
	move := []string{"link", "set", "0", s.Net(1).String(), "--restart", "--yes"}
	s.Mentions(s.Must(cli.ExitFailed, append(move, "--no-outage")...), "the whole cluster would stop")
	asPredicted(s, append(move, "--keep-resources")...)
	if state := s.Status().Pacemaker; state.Maintenance || !slices.Equal(before, s.ResourceLog()) {
		t.Errorf("%+v\n%q", state, s.ResourceLog())
	}
	s.Must(cli.ExitOK, "status")
	if got := s.On("n3", "ss -Hlun sport = :5405"); !strings.Contains(got, s.Node("n3").Addr(1).String()) {
		t.Errorf("n3 does not use its new address:\n%s", got)
	}
}

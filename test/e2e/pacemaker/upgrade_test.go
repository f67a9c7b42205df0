//go:build linux && node

package pacemaker

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

func standbyNodes(s *site.Site) string {
	s.T.Helper()
	return strings.TrimSpace(s.On("n1", `crm_mon --output-as=xml | sed -n 's/.*<node name="\([^"]*\)".* standby="true".*/\1/p' | xargs`))
}

// watchVotes makes a node log each change of quorum and membership while pacemaker runs there.
const watchVotes = `cat >/etc/systemd/system/votes.service <<'END'
[Unit]
PartOf=pacemaker.service
After=corosync.service
[Service]
ExecStart=/usr/bin/stdbuf -oL /usr/sbin/corosync-quorumtool -m
StandardOutput=append:/var/log/votes
[Install]
WantedBy=pacemaker.service
END
systemctl -q enable --now votes`

//suite:containers 435s
func TestNodeUpgradeWithPacemaker(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	s.OfferUpdate(site.ThreeNodes...)
	s.OnEach(watchVotes + "; systemctl -q mask pcsd pcsd-ruby") // they take most of the time of a boot
	addServices(s)
	s.OnEach("echo 'systemctl restart web note; systemctl enable web note' >/etc/demo.sh")
	s.On("n1", "echo mine >/etc/demo.conf; crm_attribute -N n2 -n standby -v on")
	awaitServices(s)
	ctl := func(code int, args ...string) site.Result {
		return s.Must(code, append([]string{"-H", "n1"}, args...)...)
	}

	s.Says(ctl(cli.ExitOK, "ok-to-stop", "n1"), "ok to stop: n1")
	s.Says(ctl(cli.ExitBad, "ok-to-stop", "n1", "n2"), "would lose quorum")
	s.Says(ctl(cli.ExitBad, "ok-to-stop", "n3"), "no other node can run db")
	s.On("n2", "systemctl -q enable web")
	s.Says(ctl(cli.ExitOK, "upgrade", "--dry-run"), "demo: 1 -> 2", "app: n3 -> n1", "db: stops", "n2: web is a Pacemaker resource")
	s.Says(ctl(cli.ExitOK, "reboot", "n2", "--dry-run"), "n2: web is a Pacemaker resource")
	s.On("n2", "systemctl -q disable web")

	t.Log("a drain that cannot finish")
	s.On("n1", "touch /run/fail-start-app")
	s.Says(ctl(cli.ExitPartial, append([]string{"upgrade", "n3", acceptDB}, site.QuickTurns...)...),
		"the start operation for app failed on n1", "is paused")
	s.Says(ctl(cli.ExitOK, "op", "undo", "--yes"), "rolled back operation")
	s.On("n1", "rm /run/fail-start-app; crm_resource --cleanup")
	awaitServices(s)
	if got := standbyNodes(s); got != "n2" {
		t.Errorf("in standby after the undo: %q", got)
	}

	t.Log("drain and undrain")
	s.Says(ctl(cli.ExitFailed, "drain", "n3"), "no other node can run db", "--accept resource:db")
	s.Says(ctl(cli.ExitOK, "drain", "n1"), "drained: n1")
	s.Says(ctl(cli.ExitOK, "start", "n1"), "nothing to start")
	s.Says(ctl(cli.ExitOK, "status"), "member, drained")
	s.Says(ctl(cli.ExitOK, "undrain", "n1", "n2"), "back in service: n1, n2")
	if got := standbyNodes(s); got != "" {
		t.Errorf("in standby after undrain: %q", got)
	}
	s.On("n1", "crm_attribute -N n2 -n standby -v on")
	awaitServices(s)

	t.Log("a package starts a resource without systemd")
	s.On("n2", "echo touch /run/note-app >>/etc/demo.sh")
	s.Says(ctl(cli.ExitPartial, append([]string{"upgrade", "n2"}, site.QuickTurns...)...), "have been stopped: app", "is paused")
	s.On("n2", "! systemctl -q is-active pacemaker && grep -q 'stop app' /var/log/resources")
	s.Says(ctl(cli.ExitOK, "op", "resume"), "completed operation")

	t.Log("all nodes")
	s.Says(ctl(cli.ExitOK, append([]string{"upgrade", acceptDB}, site.QuickTurns...)...), "upgraded: ", "/etc/demo.conf.dpkg-dist")
	s.WantTurns(map[string]string{"n1": "2/1", "n2": "2/1", "n3": "2/1"})
	checkServicesAsBefore(s)
	s.On("n1", "cibadmin --delete --xml-text '<primitive id=\"web\"/>'")
	awaitServices(s)
	if got := s.On("n1", "cat /etc/demo.conf /var/log/demo"); got != "mine\ninactive\n" {
		t.Errorf("the configuration file, and corosync after the package has restarted it: %q", got)
	}
	if got := standbyNodes(s); got != "n2" {
		t.Errorf("in standby after the upgrade: %q", got)
	}
	s.Says(ctl(cli.ExitOK, "upgrade", "--yes"), "nothing to upgrade")

	t.Log("power off, and start")
	s.Says(ctl(cli.ExitOK, "stop", "--poweroff", "--yes", "n3", acceptDB), "powering off: n3")
	s.Await("n3 is off", func() bool { return s.Node("n3").State() == lab.Off })
	s.Try(s.Node("n3").Boot(t.Context()))
	s.Says(ctl(cli.ExitOK, "start", "n3"), "out of standby")
	s.On("n1", "crm_resource --wait")
	if got := standbyNodes(s); got != "n2" {
		t.Errorf("in standby after the start: %q", got)
	}

	s.CheckUnharmed()
	for name, log := range s.ReadEach(`grep -E '^(Quorate|Nodes):' /var/log/votes | tr -d ' ' | sort -u`) {
		if log != "Nodes:2\nNodes:3\nQuorate:Yes\n" {
			t.Errorf("%s has lost quorum, or has seen more than one node down: %q", name, log)
		}
	}
	checkUPSHook(s)
}

// checkUPSHook switches a cluster of NewFenced off while something stands in the way.
func checkUPSHook(s *site.Site) {
	hook := []string{"stop", "--all", "--poweroff", "--yes", "--within"}
	powerReturns := func() {
		s.T.Helper()
		for _, n := range s.Nodes() {
			s.Await(n.Name()+" is off", func() bool { return n.State() == lab.Off })
		}
		s.Each(func(n *lab.Node) error { return n.Boot(s.T.Context()) })
		s.Must(cli.ExitOK, "start", "--all", "--wait")
		if fenced := s.Fenced(s.Names()...); len(fenced) > 0 {
			s.T.Errorf("fenced: %v", fenced)
		}
		s.On("n3", "test -e /run/note-db")
	}
	s.On("n1", "crm_attribute --type op_defaults --name timeout --update 10min")

	s.T.Log("the power fails while a reboot is paused")
	s.Says(s.Must(cli.ExitPartial, "reboot", "n1", "--yes", "--before-each", "false"), "is paused")
	s.Says(s.Must(cli.ExitOK, append(hook, "10m", "--dry-run")...), "must be resumed or undone")
	s.On("n1", "test -z \"$(systemctl list-units --no-legend 'clusterctl-deadline-*')\"")
	s.Says(s.Must(cli.ExitOK, append(hook, "10m")...), "must be resumed or undone", "powering off: n1, n2, n3")
	powerReturns()
	s.CheckUnharmed()

	s.T.Log("another clusterctl waits for a drain that is stuck")
	s.On("n3", "touch /run/hang-db")
	rival := s.CtlCommand(s.T.Context(), "reboot", "n3", "--yes", acceptDB)
	s.Try(rival.Start())
	s.Await("the drain", func() bool { return strings.Contains(standbyNodes(s), "n3") })
	s.Says(s.Must(cli.ExitOK, append(hook, "20s")...), "locked by", "powering off: n1, n2, n3")
	s.Await("n3 is off", func() bool { return s.Node("n3").State() == lab.Off })
	_, _ = rival.Process.Kill(), rival.Wait() // it may have ended by itself
	powerReturns()

	s.T.Log("a resource does not stop, and clusterctl is killed")
	s.On("n3", "touch /run/hang-db")
	s.KillMidway("n3", append(hook, "40s")...)
	powerReturns()
}

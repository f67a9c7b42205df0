//go:build linux && node

package test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// onDemoUpdate restarts corosync, like the packages of a cluster. It fails while /etc/demo.broken exists.
// /etc/demo.sh has what else it does.
const onDemoUpdate = `if [ -e /etc/demo.broken ]; then echo "demo cannot be set up"; exit 1; fi
systemctl restart corosync
systemctl is-active corosync >>/var/log/demo
[ ! -e /etc/demo.sh ] || sh /etc/demo.sh
touch /run/reboot-required`

// countBoots makes a node note each later boot.
const countBoots = `printf '[Service]\nExecStart=/bin/sh -c "echo >>/var/log/boots"\n[Install]\nWantedBy=multi-user.target\n' \
>/etc/systemd/system/boots.service; systemctl -q enable boots; : >/var/log/boots`

var quickTurns = []string{"--yes", "--healthy-for", "1s"}

// offerUpdate installs demo on all nodes, and offers a newer version. As after pcs, nothing starts at boot.
func (s *site) offerUpdate(nodes ...string) {
	s.t.Helper()
	s.each(func(n *lab.Node) error {
		if !slices.Contains(nodes, n.Name()) {
			return nil
		}
		for _, version := range []int{1, 2} {
			if err := n.OfferPackage(s.t.Context(), version, onDemoUpdate); err != nil {
				return err
			}
		}
		_, err := n.Run(s.t.Context(), countBoots+
			"\nsystemctl -q disable corosync $(systemctl list-unit-files --no-legend pacemaker.* corosync-qdevice.* | cut -d' ' -f1)")
		return err
	})
}

// wantTurns checks the version of demo and the number of reboots on nodes, such as "2/1".
func (s *site) wantTurns(want map[string]string) {
	s.t.Helper()
	got := map[string]string{}
	for name := range want {
		got[name] = strings.TrimSpace(s.on(name, `echo "$(dpkg-query -Wf '${Version}' demo)/$(wc -l </var/log/boots)"`))
	}
	if !maps.Equal(got, want) {
		s.t.Errorf("versions/reboots are %v, want %v", got, want)
	}
}

// says is mentions, and logs the output.
func (s *site) says(r result, texts ...string) {
	s.t.Helper()
	s.t.Log(r)
	s.mentions(r, texts...)
}

func (s *site) standbyNodes() string {
	s.t.Helper()
	return strings.TrimSpace(s.on("n1", `crm_mon --output-as=xml | sed -n 's/.*<node name="\([^"]*\)".* standby="true".*/\1/p' | xargs`))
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
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 1})
	s.offerUpdate(three...)
	s.onEach(watchVotes + "; systemctl -q mask pcsd pcsd-ruby") // they take most of the time of a boot
	s.addServices()
	s.onEach("echo 'systemctl restart web note; systemctl enable web note' >/etc/demo.sh")
	s.on("n1", "echo mine >/etc/demo.conf; crm_attribute -N n2 -n standby -v on")
	s.awaitServices()
	ctl := func(code int, args ...string) result { return s.must(code, append([]string{"-H", "n1"}, args...)...) }

	s.says(ctl(cli.ExitOK, "ok-to-stop", "n1"), "ok to stop: n1")
	s.says(ctl(cli.ExitBad, "ok-to-stop", "n1", "n2"), "would lose quorum")
	s.says(ctl(cli.ExitBad, "ok-to-stop", "n3"), "no other node can run db")
	s.on("n2", "systemctl -q enable web")
	s.says(ctl(cli.ExitOK, "upgrade", "--dry-run"), "demo: 1 -> 2", "app: n3 -> n1", "db: stops", "n2: web is a Pacemaker resource")
	s.says(ctl(cli.ExitOK, "reboot", "n2", "--dry-run"), "n2: web is a Pacemaker resource")
	s.on("n2", "systemctl -q disable web")

	t.Log("a drain that cannot finish")
	s.on("n1", "touch /run/fail-start-app")
	s.says(ctl(cli.ExitPartial, append([]string{"upgrade", "n3"}, quickTurns...)...),
		"the start operation for app failed on n1", "is paused")
	s.says(ctl(cli.ExitOK, "op", "undo", "--yes"), "rolled back operation")
	s.on("n1", "rm /run/fail-start-app; crm_resource --cleanup")
	s.awaitServices()
	if got := s.standbyNodes(); got != "n2" {
		t.Errorf("in standby after the undo: %q", got)
	}

	t.Log("drain and undrain")
	s.says(ctl(cli.ExitUsage, "drain", "n3"), "no other node can run db", "--yes")
	s.says(ctl(cli.ExitOK, "drain", "n1"), "drained: n1")
	s.says(ctl(cli.ExitOK, "start", "n1"), "nothing to start")
	s.says(ctl(cli.ExitOK, "status"), "member, drained")
	s.says(ctl(cli.ExitOK, "undrain", "n1", "n2"), "back in service: n1, n2")
	if got := s.standbyNodes(); got != "" {
		t.Errorf("in standby after undrain: %q", got)
	}
	s.on("n1", "crm_attribute -N n2 -n standby -v on")
	s.awaitServices()

	t.Log("a package starts a resource without systemd")
	s.on("n2", "echo touch /run/note-app >>/etc/demo.sh")
	s.says(ctl(cli.ExitPartial, append([]string{"upgrade", "n2"}, quickTurns...)...), "have been stopped: app", "is paused")
	s.on("n2", "! systemctl -q is-active pacemaker && grep -q 'stop app' /var/log/resources")
	s.says(ctl(cli.ExitOK, "op", "resume"), "completed operation")

	t.Log("all nodes")
	s.says(ctl(cli.ExitOK, append([]string{"upgrade"}, quickTurns...)...), "upgraded: ", "/etc/demo.conf.dpkg-dist")
	s.wantTurns(map[string]string{"n1": "2/1", "n2": "2/1", "n3": "2/1"})
	s.checkServicesAsBefore()
	s.on("n1", "cibadmin --delete --xml-text '<primitive id=\"web\"/>'")
	s.awaitServices()
	if got := s.on("n1", "cat /etc/demo.conf /var/log/demo"); got != "mine\ninactive\n" {
		t.Errorf("the configuration file, and corosync after the package has restarted it: %q", got)
	}
	if got := s.standbyNodes(); got != "n2" {
		t.Errorf("in standby after the upgrade: %q", got)
	}
	s.says(ctl(cli.ExitOK, "upgrade", "--yes"), "nothing to upgrade")

	t.Log("power off, and start")
	s.says(ctl(cli.ExitOK, "stop", "--poweroff", "--yes", "n3"), "powering off: n3")
	s.await("n3 is off", func() bool { return s.Node("n3").State() == lab.Off })
	s.try(s.Node("n3").Boot(t.Context()))
	s.says(ctl(cli.ExitOK, "start", "n3"), "out of standby")
	s.on("n1", "crm_resource --wait")
	if got := s.standbyNodes(); got != "n2" {
		t.Errorf("in standby after the start: %q", got)
	}

	s.checkUnharmed()
	for name, log := range s.readEach(`grep -E '^(Quorate|Nodes):' /var/log/votes | tr -d ' ' | sort -u`) {
		if log != "Nodes:2\nNodes:3\nQuorate:Yes\n" {
			t.Errorf("%s has lost quorum, or has seen more than one node down: %q", name, log)
		}
	}
	s.checkUPSHook()
}

// checkUPSHook switches a cluster of fencedSite off while something stands in the way.
func (s *site) checkUPSHook() {
	hook := []string{"stop", "--all", "--poweroff", "--yes", "--within"}
	powerReturns := func() {
		s.t.Helper()
		for _, n := range s.Nodes() {
			s.await(n.Name()+" is off", func() bool { return n.State() == lab.Off })
		}
		s.each(func(n *lab.Node) error { return n.Boot(s.t.Context()) })
		s.must(cli.ExitOK, "start", "--all", "--wait")
		if fenced := s.fenced(s.names()...); len(fenced) > 0 {
			s.t.Errorf("fenced: %v", fenced)
		}
		s.on("n3", "test -e /run/note-db")
	}
	s.on("n1", "crm_attribute --type op_defaults --name timeout --update 10min")

	s.t.Log("the power fails while a reboot is paused")
	s.says(s.must(cli.ExitPartial, "reboot", "n1", "--yes", "--before-each", "false"), "is paused")
	s.says(s.must(cli.ExitOK, append(hook, "10m", "--dry-run")...), "must be resumed or undone")
	s.on("n1", "test -z \"$(systemctl list-units --no-legend 'clusterctl-deadline-*')\"")
	s.says(s.must(cli.ExitOK, append(hook, "10m")...), "must be resumed or undone", "powering off: n1, n2, n3")
	powerReturns()
	s.checkUnharmed()

	s.t.Log("another clusterctl waits for a drain that is stuck")
	s.on("n3", "touch /run/hang-db")
	rival := s.command(s.t.Context(), "reboot", "n3", "--yes")
	s.try(rival.Start())
	s.await("the drain", func() bool { return strings.Contains(s.standbyNodes(), "n3") })
	s.says(s.must(cli.ExitOK, append(hook, "20s")...), "locked by", "powering off: n1, n2, n3")
	s.await("n3 is off", func() bool { return s.Node("n3").State() == lab.Off })
	_, _ = rival.Process.Kill(), rival.Wait() // it may have ended by itself
	powerReturns()

	s.t.Log("a resource does not stop, and clusterctl is killed")
	s.on("n3", "touch /run/hang-db")
	s.killMidway("n3", append(hook, "40s")...)
	powerReturns()
}

// Two nodes and a quorum device: each failure pauses the run, and no node reboots twice.
//
//suite:containers 140s
func TestNodeUpgradePauses(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 2, Links: 2, Arbiter: true})
	s.must(cli.ExitOK, s.createOf("n1", "n2")...)
	s.must(cli.ExitOK, "qdevice", "add", "q1")
	s.offerUpdate("n1", "n2")
	other := s.elsewhere()

	t.Log("a package fails")
	s.on("n1", "touch /etc/demo.broken")
	upgrade := append([]string{"upgrade", "n1", "--boot-timeout", "3s", "--after-each", "true"}, quickTurns...)
	s.says(s.must(cli.ExitPartial, upgrade...), "demo cannot be set up", "is paused")
	s.says(s.must(cli.ExitBad, "ok-to-stop", "n2"), "must be resumed or undone")

	t.Log("the boot hangs")
	s.on("n1", "rm /etc/demo.broken; systemctl -q mask ssh.service ssh.socket")
	s.says(other.must(cli.ExitUsage, "-H", "n2", "op", "resume"), "never read back from the journal")
	resume := []string{"-H", "n2", "op", "resume", "--after-each", "true"}
	s.says(other.must(cli.ExitPartial, resume...), "timed out after 3s waiting for the node to reboot", "--after-each true")
	s.await("n1 has booted", func() bool {
		_, err := s.Node("n1").Run(t.Context(), "test -s /var/log/boots && systemctl -q is-active multi-user.target")
		return err == nil
	})
	s.wantTurns(map[string]string{"n1": "2/1", "n2": "1/0"})

	t.Log("the node returns without a link")
	s.try(s.Node("n1").Cut(t.Context(), 1))
	s.on("n1", "systemctl -q unmask ssh.service ssh.socket; systemctl start ssh")
	s.says(other.must(cli.ExitPartial, resume...), "link 1 to n")
	s.try(s.Node("n1").Heal(t.Context(), 1))

	t.Log("the admin's check fails")
	s.says(s.must(cli.ExitPartial, "op", "resume", "--after-each", "echo checked $CLUSTERCTL_NODE; exit 1"), "checked n1")
	s.wantTurns(map[string]string{"n1": "2/1", "n2": "1/0"})

	s.says(s.must(cli.ExitOK, "op", "resume", "--after-each", "true"), "completed operation")

	t.Log("clusterctl is killed again and again")
	s.killMidway("n2", append([]string{"upgrade"}, quickTurns...)...)
	random := moments(t)
	for range 9 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(200+random.IntN(1000))*time.Millisecond)
		out, err := other.command(ctx, "-H", "n1", "op", "resume").CombinedOutput()
		cancel()
		t.Logf("%v: %s", err, out)
	}
	s.await("the run is finished", func() bool {
		return other.ctl("-H", "n1", "op", "resume").code == cli.ExitOK // it fails while n2 boots
	})
	s.wantTurns(map[string]string{"n1": "2/1", "n2": "2/1"})

	t.Log("a node reboots itself")
	n2 := s.Node("n2")
	s.try(n2.CopyIn(tool, "/usr/local/bin/clusterctl"),
		n2.WriteFile("/root/.ssh/id_ed25519", []byte(readFile(t, s.Home()+"/.ssh/id_ed25519")), 0o600))
	out, _ := n2.Run(t.Context(), "clusterctl --accept-new-host-keys reboot n2 --yes --healthy-for 1s 2>&1; true") // it may be cut off
	s.says(result{out: out}, "will be interrupted by the reboot", "After the reboot, resume the operation")
	s.await("the run is finished", func() bool { return s.ctl("op", "resume").code == cli.ExitOK })
	s.wantTurns(map[string]string{"n1": "2/1", "n2": "2/2"})

	t.Log("the whole cluster is switched off")
	s.says(s.must(cli.ExitOK, "stop", "--all", "--poweroff", "--yes"), "powering off: n1, n2")
	for _, name := range []string{"n1", "n2"} {
		s.await(name+" is off", func() bool { return s.Node(name).State() == lab.Off })
		s.try(s.Node(name).Boot(t.Context()))
	}
	s.must(cli.ExitOK, "start", "--all")
}

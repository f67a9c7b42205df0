//go:build linux && node

package pve

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// writer writes to /etc/pve again and again, in every boot. It notes each result after the votes that its node has.
const writer = `cat >/etc/systemd/system/writer.service <<'END'
[Service]
ExecStart=/bin/bash /root/writer
[Install]
WantedBy=multi-user.target
END
cat >/root/writer <<'END'
while sleep 0.3; do
  read -r _ votes _ < <(corosync-quorumtool -li | grep local)
  if echo x 2>/dev/null >/etc/pve/local/written; then result=ok; else result=failed; fi
  echo "votes=$votes $result" >>/root/writes
done
END
systemctl -q enable --now writer`

// newPair returns a cluster of two nodes without a quorum device.
func newPair(t *testing.T) pveSite {
	t.Helper()
	s := newPVESite(t, 2)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	return s
}

// takesTurns runs a command, and checks that each node could write to /etc/pve while it had the majority of so many votes.
func (s pveSite) takesTurns(majority int, args ...string) {
	s.T.Helper()
	const readConf = "grep -v config_version /etc/corosync/corosync.conf"
	s.OnEach(": >/root/writes")
	before := s.ReadEach(readConf)
	s.run(cli.ExitOK, append([]string{"--yes"}, args...)...)
	for name, log := range s.ReadEach("cat /root/writes") {
		good, bad := strings.Count(log, fmt.Sprintf("votes=%d ok", majority)), strings.Count(log, fmt.Sprintf("votes=%d failed", majority))
		s.T.Logf("with the majority, %s has written %d times, and failed %d times", name, good, bad)
		if good == 0 || bad > 0 {
			s.T.Errorf("%s: %s", name, s.On(name, "uniq -c /root/writes"))
		}
	}
	for name, conf := range s.ReadEach(readConf) {
		if conf != before[name] {
			s.T.Errorf("corosync.conf of %s has changed:\n%s", name, conf)
		}
	}
	s.GoodStatus()
}

// rebootWith runs clusterctl reboot for a node, and calls meanwhile during its boot.
// The node then waits before the start of corosync until the file /root/hold is gone.
func (s pveSite) rebootWith(name string, meanwhile func(), args ...string) site.Result {
	s.T.Helper()
	s.On(name, `touch /root/hold
printf '[Service]\nExecStartPre=/bin/sh -c "touch /root/held; while test -e /root/hold; do sleep 0.2; done"\n' |
  install -D -m 644 /dev/stdin /etc/systemd/system/corosync.service.d/hold.conf
rm -f /root/held`)
	cmd := s.CtlCommand(s.T.Context(), append([]string{"--yes", "reboot", name, "--healthy-for", "1s"}, args...)...)
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	s.Try(cmd.Start())
	s.Await(name+" boots", func() bool {
		_, err := s.Node(name).Run(s.T.Context(), "test -e /root/held")
		return err == nil
	})
	meanwhile()
	_ = cmd.Wait() // the result has the exit code
	s.T.Log(&output)
	return site.Result{Out: output.String(), Code: cmd.ProcessState.ExitCode()}
}

func (s pveSite) hasQuorum(name string) bool {
	s.T.Helper()
	return regexp.MustCompile(`Quorate: +Yes`).MatchString(s.On(name, "corosync-quorumtool -s; true"))
}

// bootInBackground switches a node on. Its boot ends only with quorum.
func (s pveSite) bootInBackground(name string) <-chan error {
	booted := make(chan error, 1)
	go func() { booted <- s.Node(name).Boot(context.WithoutCancel(s.T.Context())) }()
	return booted
}

//suite:pve 135s
func TestNodePVEPairTakesTurns(t *testing.T) {
	s := newPair(t)
	s.OnEach(writer)
	s.step("upgrade of a package that restarts corosync", func(s pveSite) {
		s.Each(func(n *lab.Node) error {
			if err := n.OfferPackage(t.Context(), 1, "true"); err != nil {
				return err
			}
			return n.OfferPackage(t.Context(), 2, "systemctl restart corosync")
		})
		s.takesTurns(2, "upgrade", "--healthy-for", "1s")
	})
	s.prepareForGuests()
	vm := s.startVM("n1")
	s.step("ok-to-stop says no, and nothing recommends HA", func(s pveSite) {
		s.Mentions(s.run(cli.ExitBad, "ok-to-stop", "n2"), "the cluster would lose quorum", "reboot n2")
		s.recommendsNoHA("HA cannot be used safely with the current quorum configuration")
	})
	s.step("restart --no-outage with guests in and outside HA", func(s pveSite) {
		s.On("n1", "ha-manager add vm:100")
		s.On("n2", s.prepareVM("n2", 101, localStorage))
		local := s.awaitCounting("n2", 101)
		s.recommendsNoHA("local disk local:101/")
		s.awaitHAGuest()
		s.takesTurns(2, "restart", "--all", "--no-outage")
		s.keptRunning("n1", vm)
		s.keptRunning("n2", local)
	})
}

// Only the spare vote keeps the watchdog from resetting the node that runs the guest.
//
//suite:pve 265s
func TestNodePVEPairUpgradesWithAnHAGuest(t *testing.T) {
	s := newPair(t)
	s.OnEach(writer)
	s.Each(func(n *lab.Node) error {
		return errors.Join(n.OfferPackage(t.Context(), 1, "true"), n.OfferPackage(t.Context(), 2, "touch /run/reboot-required"))
	})
	s.prepareForGuests()
	vm := s.startVM("n1")
	s.On("n1", "ha-manager add vm:100")
	s.awaitHAGuest()

	boots := s.ReadEach("cat /proc/sys/kernel/random/boot_id")
	s.takesTurns(2, "upgrade", "--healthy-for", "1s")
	for name, boot := range s.ReadEach("cat /proc/sys/kernel/random/boot_id") {
		if boot == boots[name] {
			t.Errorf("%s has not rebooted", name)
		}
	}
	s.keptRunning("n1", vm)
}

func (s pveSite) recommendsNoHA(reason string) {
	s.T.Helper()
	for _, command := range [][]string{{"doctor", "-v"}, {"whatif"}} { // doctor shows the limits of a design only with -v
		r := s.Ctl(command...)
		s.T.Log(command, r)
		if s.Mentions(r, reason); strings.Contains(r.Out+r.Err, "ha-manager add") {
			s.T.Errorf("%s recommends HA", command)
		}
	}
}

//suite:pve 170s
func TestNodePVEPairWithUnequalVotes(t *testing.T) {
	s := newPair(t)
	s.OnEach(writer)
	s.step("a change of corosync.conf that needs restarts", func(s pveSite) {
		s.run(cli.ExitOK, "--yes", "conf", "set", "totem.link_mode", "active", "--restart")
	})
	s.step("a node is parked and started from the other one, which knows only the host keys in /etc/pve", func(s pveSite) {
		s.T.Log(s.On("n1", "clusterctl --yes park n2 2>&1 && touch /etc/pve/alone && clusterctl --yes start n2 2>&1"))
		s.isPVECluster("n1", "n2")
	})
	s.run(cli.ExitOK, "--yes", "conf", "set", "nodelist.node[n1].quorum_votes", "2")

	s.step("reboot", func(s pveSite) { s.takesTurns(3, "reboot", "--all", "--healthy-for", "1s") })
	s.step("the node with two votes boots while it is cut off", func(s pveSite) {
		r := s.rebootWith("n1", func() {
			s.Try(s.Node("n1").Cut(s.T.Context(), 1))
			s.On("n1", "rm /root/hold")
			s.Await("corosync runs on n1", func() bool { return strings.Contains(s.On("n1", "corosync-quorumtool -s; true"), "Quorate") })
			if s.hasQuorum("n1") || !s.hasQuorum("n2") {
				s.T.Errorf("quorum: %v", s.ReadEach("corosync-quorumtool -s; true"))
			}
			s.Try(s.Node("n1").Heal(s.T.Context(), 1))
		})
		if r.Code != cli.ExitOK {
			s.T.Fatal(r)
		}
		s.OnEach("corosync-quorumtool -s | grep -E 'Total votes: +3'")
		s.GoodStatus()
	})
}

//suite:pve 200s
func TestNodePVEPairLosesANode(t *testing.T) {
	s := newPair(t)
	s.On("n2", "systemctl -q disable pve-guests") // without quorum, it delays the end of a boot
	kill := func(s pveSite, name string) { s.Try(s.Node(name).Kill(s.T.Context())) }

	s.step("the rebooted node stays off, and returns after op undo", func(s pveSite) {
		s.Mentions(s.rebootWith("n2", func() { s.On("n2", "rm /etc/systemd/system/corosync.service.d/hold.conf"); kill(s, "n2") },
			"--boot-timeout", "20s"), "timed out after 20s waiting for the node to reboot")
		undo := s.Ctl("--yes", "op", "undo")
		s.T.Log(undo)
		s.Mentions(undo, "keeps its extra vote", "delnode --offline n2")
		s.On("n1", "touch /etc/pve/still-writable")
		s.Try(<-s.bootInBackground("n2"))
		s.run(cli.ExitOK, "--yes", "op", "undo")
		s.isPVECluster("n1", "n2")
		s.GoodStatus()
	})
	s.step("the node with the spare vote dies for good", func(s pveSite) {
		r := s.rebootWith("n2", func() { kill(s, "n1"); s.On("n2", "rm /root/hold") })
		const giveQuorum = "systemctl start corosync && corosync-quorumtool -e 1"
		s.Mentions(r, "this node holds the majority of votes but is unreachable", giveQuorum)
		s.Mentions(s.Ctl("-H", "n2", "--yes", "op", "resume"), giveQuorum)
		s.On("n2", giveQuorum)
		s.awaitWritable("n2")
		undo := s.Ctl("-H", "n2", "--yes", "op", "undo")
		s.T.Log(undo)
		s.Mentions(undo, "delnode --offline n1")
		s.run(cli.ExitOK, "-H", "n2", "--yes", "delnode", "--offline", "n1")
		s.isPVECluster("n2")
	})
}

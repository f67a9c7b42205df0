//go:build linux && node

package test

import (
	"os"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// A node is parked and switched off. The token, a link and the key change. It boots and disturbs nobody, and then returns.
// Later, a quorum device comes and goes while it is parked.
//
//suite:containers 50s
//suite:runs park, link set, qdevice add, qdevice remove
func TestNodePark(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 3, Arbiter: true})
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--token", "1000", "--link", s.Net(0).String(), "--link", s.Net(1).String())
	watchers, file := s.watch("n1", "n2"), t.TempDir()+"/prod.yaml"
	s.try(os.WriteFile(file, []byte(s.must(cli.ExitOK, "export").out), 0o600))

	s.must(cli.ExitOK, "park", "n3", "--poweroff", "--yes")
	s.await("n3 is off", func() bool { return s.Node("n3").State() == lab.Off })
	s.isParked("n3")
	s.must(cli.ExitOK, "apply", "--check", file)
	s.must(cli.ExitOK, "conf", "set", "totem.token", "1200")
	s.must(cli.ExitOK, "link", "set", "1", "--network", s.Net(2).String(), "--yes")
	s.must(cli.ExitOK, "key", "rotate")

	const ring = "corosync-quorumtool -s | grep 'Ring ID'"
	before := s.on("n1", ring)
	s.try(s.Node("n3").Boot(t.Context()))
	state := s.on("n3", "systemctl start corosync; systemctl is-active corosync; systemctl is-enabled corosync")
	if state != "inactive\nenabled\n" {
		t.Errorf("corosync on the parked node: %q", state)
	}
	s.isParked("n3", "-H", "n3")
	s.try(s.Node("n3").Freeze(t.Context())) // it accepts connections, and never answers
	for _, command := range []string{"status", "doctor", "op list", "start --all"} {
		r := s.ctl(append(strings.Fields(command), "--connect-timeout", "10m", "--timeout", "20s")...)
		if command == "doctor" && r.code == cli.ExitBad && !strings.Contains(r.out, "n3") { // two nodes without fencing
			continue
		}
		if r.code != cli.ExitOK || strings.Contains(r.err, "n3") {
			t.Errorf("%s: %v", command, r)
		}
	}
	s.try(s.Node("n3").Thaw(t.Context()))
	if after := s.on("n1", ring); after != before {
		t.Errorf("the membership has changed: %s%s", before, after)
	}

	s.must(cli.ExitOK, "start", "n3")
	s.healthyOn(2)
	s.nothingIsParked()
	if r := s.ctl("doctor"); strings.Contains(r.out, "parked") {
		t.Errorf("doctor: %v", r)
	}

	s.must(cli.ExitOK, "park", "n3", "--yes")
	s.must(cli.ExitOK, "qdevice", "add", "q1")
	s.must(cli.ExitOK, "start", "n3")
	s.must(cli.ExitOK, "qdevice", "status")
	s.must(cli.ExitOK, "park", "n3", "--yes")
	s.must(cli.ExitOK, "qdevice", "remove")
	s.must(cli.ExitOK, "start", "n3")
	s.healthyOn(2)
	s.on("n3", "! systemctl is-enabled corosync-qdevice")
	for _, w := range watchers {
		w.unbroken(t)
	}
}

// isParked checks that status finds nothing wrong, and shows the node as parked.
func (s *site) isParked(name string, flags ...string) {
	s.t.Helper()
	st := s.goodStatus(flags...)
	last := st.Nodes[len(st.Nodes)-1]
	if last.Name != name || !last.Parked || last.Member || last.Votes != 0 || st.Quorum.Nodes != len(st.Nodes)-1 {
		s.t.Errorf("%s is not parked: %+v", name, st)
	}
}

// nothingIsParked checks that no trace of a parked node is left.
func (s *site) nothingIsParked() {
	s.t.Helper()
	for name, left := range s.readEach("find /etc/systemd/system -name '*parked*'; grep -s parked /etc/corosync/corosync.conf; true") {
		if left != "" {
			s.t.Errorf("%s: %s", name, left)
		}
	}
}

// resumeAfterKillOnN3 kills clusterctl when a step has begun on n3. Another admin then finishes the operation.
func (s *site) resumeAfterKillOnN3(step string, args ...string) {
	s.t.Helper()
	cmd := s.command(s.t.Context(), args...)
	var errs strings.Builder
	cmd.Stderr = &errs
	s.try(cmd.Start())
	hasBegun := "grep -qs ' do " + step + "$' /var/lib/clusterctl/op/*/log"
	_, err := s.Node("n3").Run(s.t.Context(), `timeout 40 sh -c "until `+hasBegun+`; do sleep 0.05; done"`)
	_ = cmd.Process.Kill() // it may have failed already
	_ = cmd.Wait()
	if err != nil {
		s.t.Fatalf("%v did not begin %s: %s", args, step, errs.String())
	}
	s.onEach("flock /var/lib/clusterctl/lock true")
	r := s.elsewhere().must(cli.ExitOK, "-H", "n2", "op", "resume", "--yes")
	if !strings.Contains(r.err, "corosync on n3") {
		s.t.Errorf("nothing was left to resume: %v", r)
	}
}

// Pacemaker does not fence a parked node, even after a start of the whole cluster, and keeps its attributes.
//
//suite:containers 145s
func TestNodeParkWithPacemaker(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 2})
	s.on("n1", "crm_attribute --node n3 --name rack --update b")
	s.on("n3", "systemctl -q enable corosync pacemaker")
	s.mentions(s.must(cli.ExitFailed, "park", "n3", "--no-outage", "--yes"), "no other node can run db")

	s.resumeAfterKillOnN3("stop-1", "park", "n3", "--yes")
	s.isParked("n3")
	s.mentions(s.must(cli.ExitOK, "status"), "Parked:")
	s.on("n1", "pcs status && pcs cluster config && crm_verify --live-check")
	s.try(s.Node("n3").Kill(t.Context()), s.Node("n3").Boot(t.Context()))
	s.must(cli.ExitOK, "stop", "--all", "--yes")
	s.must(cli.ExitOK, "start", "--all", "--wait")
	if state := s.on("n3", "systemctl is-active corosync pacemaker; true"); state != "inactive\ninactive\n" {
		t.Errorf("on the parked node: %q", state)
	}
	s.on("n1", "crm_resource --locate --resource app | grep 'is running'")
	s.checkUnharmed()

	s.resumeAfterKillOnN3("start-1", "start", "n3", "--wait")
	s.on("n3", "crm_resource --wait && test -e /run/note-db")
	s.joined("n1", "n2", "n3")
	if rack := s.on("n1", "crm_attribute --node n3 --name rack --query --quiet"); rack != "b\n" {
		t.Errorf("its attribute: %q", rack)
	}
	s.healthy()
	s.nothingIsParked()
	s.checkUnharmed()

	s.asPredicted("park", "n3", "--yes")
	s.must(cli.ExitOK, "delnode", "n3")
	s.joined("n1", "n2")
	s.nothingIsParked()
	s.checkUnharmed()
}

//go:build linux && node

package corosync

import (
	"os"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// A node is parked and switched off. The token, a link and the key change. It boots and disturbs nobody, and then returns.
// Later, a quorum device comes and goes while it is parked.
//
//suite:containers 50s
//suite:runs park, link set, qdevice add, qdevice remove
func TestNodePark(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 3, Arbiter: true})
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--token", "1000", "--link", s.Net(0).String(), "--link", s.Net(1).String())
	watchers, file := s.Watch("n1", "n2"), t.TempDir()+"/prod.yaml"
	s.Try(os.WriteFile(file, []byte(s.Must(cli.ExitOK, "export").Out), 0o600))

	s.Must(cli.ExitOK, "park", "n3", "--poweroff", "--yes")
	s.Await("n3 is off", func() bool { return s.Node("n3").State() == lab.Off })
	s.IsParked("n3")
	s.Must(cli.ExitOK, "apply", "--check", file)
	s.Must(cli.ExitOK, "conf", "set", "totem.token", "1200")
	s.Must(cli.ExitOK, "link", "set", "1", "--network", s.Net(2).String(), "--yes")
	s.Must(cli.ExitOK, "key", "rotate")

	const ring = "corosync-quorumtool -s | grep 'Ring ID'"
	before := s.On("n1", ring)
	s.Try(s.Node("n3").Boot(t.Context()))
	state := s.On("n3", "systemctl start corosync; systemctl is-active corosync; systemctl is-enabled corosync")
	if state != "inactive\nenabled\n" {
		t.Errorf("corosync on the parked node: %q", state)
	}
	s.IsParked("n3", "-H", "n3")
	s.Try(s.Node("n3").Freeze(t.Context())) // it accepts connections, and never answers
	for _, command := range []string{"status", "doctor", "op list", "start --all"} {
		r := s.Ctl(append(strings.Fields(command), "--connect-timeout", "10m", "--timeout", "20s")...)
		if command == "doctor" && r.Code == cli.ExitBad && !strings.Contains(r.Out, "n3") { // two nodes without fencing
			continue
		}
		if r.Code != cli.ExitOK || strings.Contains(r.Err, "n3") {
			t.Errorf("%s: %v", command, r)
		}
	}
	s.Try(s.Node("n3").Thaw(t.Context()))
	if after := s.On("n1", ring); after != before {
		t.Errorf("the membership has changed: %s%s", before, after)
	}

	s.Must(cli.ExitOK, "start", "n3")
	s.HealthyOn(2)
	s.NothingIsParked()
	if r := s.Ctl("doctor"); strings.Contains(r.Out, "parked") {
		t.Errorf("doctor: %v", r)
	}

	s.Must(cli.ExitOK, "park", "n3", "--yes")
	s.Must(cli.ExitOK, "qdevice", "add", "q1")
	s.Must(cli.ExitOK, "start", "n3")
	s.Must(cli.ExitOK, "qdevice", "status")
	s.Must(cli.ExitOK, "park", "n3", "--yes")
	s.Must(cli.ExitOK, "qdevice", "remove")
	s.Must(cli.ExitOK, "start", "n3")
	s.HealthyOn(2)
	s.On("n3", "! systemctl is-enabled corosync-qdevice")
	for _, w := range watchers {
		w.Unbroken(t)
	}
}

//go:build linux && node

package pacemaker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/events"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// filtered plants a fault, and calls provoke until events says something. That must be one incident, with these nodes.
// The logs begin just before it, since trouble that follows within minutes would be part of the same incident.
func filtered(s *site.Site, says string, nodes []string, plant, provoke func()) {
	s.T.Helper()
	s.OnEach("journalctl --rotate && rm -f /var/log/journal/*/*@* /run/log/journal/*/*@* /var/log/corosync/* /var/log/pacemaker/*.log")
	since := time.Now().Format(time.RFC3339)
	plant()
	s.Await("events says: "+says, func() bool {
		provoke()
		return slices.ContainsFunc(s.History("--since", since).Incidents, func(i events.Incident) bool {
			return strings.Contains(i.Message, says)
		})
	})
	s.Try(s.Node("n3").Firewall(s.T.Context()))
	s.AwaitWhole(1)
	incidents := slices.DeleteFunc(s.History("--since", since).Incidents, func(i events.Incident) bool {
		return i.Cause == "frozen" // a busy machine does that
	})
	if len(incidents) != 1 || incidents[0].Cause != "network" || !slices.Equal(incidents[0].Nodes, nodes) {
		s.T.Errorf("want one incident of the network on %v, got %+v", nodes, incidents)
	}
	s.T.Log(s.Ctl("events", "--since", since).Out)
}

//suite:workloads 80s
func TestNodeWorkloadEventsOfPacketFilters(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Packages: []string{"pacemaker", "pacemaker-cli-utils"}})
	s.OnEach("systemctl kill -s KILL pacemaker; systemctl disable --now pacemaker; systemctl reset-failed")
	s.Must(cli.ExitOK, s.Create()...)
	n3 := []string{"n3"}
	defer func() {
		if t.Failed() {
			t.Log(s.Ctl("events", "--all").Out)
		}
	}()
	filter := func(rule string) func() { return func() { s.Try(s.Node("n3").Firewall(t.Context(), rule)) } }

	filtered(s, "n2 could reach both nodes", []string{"n1", "n3"}, filter("ip saddr "+s.Node("n1").Addr(0).String()+" drop"), func() {})

	filtered(s, "could not reach any other node", n3, func() {
		s.On("n3", "systemctl stop corosync")
		filter("udp dport 5405 drop")()
		s.On("n3", "systemctl start corosync")
	}, func() {})

	// knet's heartbeats are smaller. If they were lost too, links would go down by chance, and each would be an incident.
	filtered(s, "Packets to or from n3 were lost", n3, filter("udp dport 5405 meta length > 130 numgen random mod 100 < 8 drop"), func() {
		s.On("n1", "for i in $(seq 40); do corosync-quorumtool -e 3 || true; done")
	})

	// corosync itself sends no large messages.
	s.On("n1", "systemctl start pacemaker && until crm_attribute -n stonith-enabled -v false; do sleep 0.2; done")
	filtered(s, "MTU", n3, filter("udp dport 5405 meta length > 1000 drop"), func() {
		s.On("n1", `timeout 2 crm_attribute -n large -v "$(head -c 3000 /dev/urandom | base64 -w 0)" || true`)
	})
	s.Await("doctor mentions the trouble", func() bool { return strings.Contains(s.Ctl("doctor").Out, "Ongoing incidents") })
}

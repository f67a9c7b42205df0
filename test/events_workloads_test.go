//go:build linux && node

package test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// filtered plants a fault, and calls provoke until events says something. That must be one incident, with these nodes.
// The logs begin just before it, since trouble that follows within minutes would be part of the same incident.
func (s *site) filtered(says string, nodes []string, plant, provoke func()) {
	s.t.Helper()
	s.onEach("journalctl --rotate && rm -f /var/log/journal/*/*@* /run/log/journal/*/*@* /var/log/corosync/* /var/log/pacemaker/*.log")
	since := time.Now().Format(time.RFC3339)
	plant()
	s.await("events says: "+says, func() bool {
		provoke()
		return slices.ContainsFunc(s.history("--since", since).Incidents, func(i cluster.Incident) bool {
			return strings.Contains(i.Message, says)
		})
	})
	s.try(s.Node("n3").Firewall(s.t.Context()))
	s.awaitWhole(1)
	incidents := slices.DeleteFunc(s.history("--since", since).Incidents, func(i cluster.Incident) bool {
		return i.Cause == "frozen" // a busy machine does that
	})
	if len(incidents) != 1 || incidents[0].Cause != "network" || !slices.Equal(incidents[0].Nodes, nodes) {
		s.t.Errorf("want one incident of the network on %v, got %+v", nodes, incidents)
	}
	s.t.Log(s.ctl("events", "--since", since).out)
}

//suite:workloads 80s
func TestNodeWorkloadEventsOfPacketFilters(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1, Packages: []string{"pacemaker", "pacemaker-cli-utils"}})
	s.onEach("systemctl kill -s KILL pacemaker; systemctl disable --now pacemaker; systemctl reset-failed")
	s.must(cli.ExitOK, s.create()...)
	n3 := []string{"n3"}
	defer func() {
		if t.Failed() {
			t.Log(s.ctl("events", "--all").out)
		}
	}()
	filter := func(rule string) func() { return func() { s.try(s.Node("n3").Firewall(t.Context(), rule)) } }

	s.filtered("n2 could reach both nodes", []string{"n1", "n3"}, filter("ip saddr "+s.Node("n1").Addr(0).String()+" drop"), func() {})

	s.filtered("could not reach any other node", n3, func() {
		s.on("n3", "systemctl stop corosync")
		filter("udp dport 5405 drop")()
		s.on("n3", "systemctl start corosync")
	}, func() {})

	// knet's heartbeats are smaller. If they were lost too, links would go down by chance, and each would be an incident.
	s.filtered("Packets to or from n3 were lost", n3, filter("udp dport 5405 meta length > 130 numgen random mod 100 < 8 drop"), func() {
		s.on("n1", "for i in $(seq 40); do corosync-quorumtool -e 3 || true; done")
	})

	// corosync itself sends no large messages.
	s.on("n1", "systemctl start pacemaker && until crm_attribute -n stonith-enabled -v false; do sleep 0.2; done")
	s.filtered("MTU", n3, filter("udp dport 5405 meta length > 1000 drop"), func() {
		s.on("n1", `timeout 2 crm_attribute -n large -v "$(head -c 3000 /dev/urandom | base64 -w 0)" || true`)
	})
	s.await("doctor mentions the trouble", func() bool { return strings.Contains(s.ctl("doctor").out, "Ongoing incidents") })
}

//go:build linux && node

package test

import (
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// tellsOf checks that events has an incident on a node. A busy machine adds others.
func (s *site) tellsOf(h cluster.EventHistory, cause, node string) {
	s.t.Helper()
	isIt := func(i cluster.Incident) bool { return string(i.Cause) == cause && slices.Contains(i.Nodes, node) }
	if !slices.ContainsFunc(h.Incidents, isIt) {
		s.t.Errorf("no incident %s on %s: %+v", cause, node, h.Incidents)
	}
}

// followEvents starts events --follow. end interrupts it, and checks that it exits with 0.
func (s *site) followEvents() (output func() string, end func()) {
	out, err := os.Create(filepath.Join(s.t.TempDir(), "out"))
	s.try(err)
	cmd := s.command(s.t.Context(), "-H", "n3", "events", "--follow", "--connect-timeout", "2s")
	cmd.Stdout, cmd.Stderr = out, out
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt) // see midway
	err = cmd.Start()
	signal.Stop(interrupts)
	s.try(err, out.Close())
	output = func() string {
		text, _ := os.ReadFile(out.Name())
		return string(text)
	}
	return output, func() {
		s.try(cmd.Process.Signal(os.Interrupt))
		if err := cmd.Wait(); err != nil {
			s.t.Errorf("after Ctrl-C: %v", err)
		}
	}
}

//suite:containers 50s ci
func TestNodeEvents(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2})
	s.must(cli.ExitOK, s.create()...)
	followed, endFollowing := s.followEvents()
	defer func() { t.Log(followed()) }()
	s.await("events --follow begins", func() bool { return followed() != "" })

	s.must(cli.ExitOK, "restart", "n1")
	s.awaitWhole(2)
	s.on("n2", "kill -KILL $(pidof corosync)")
	s.seesMembers("n1", 2)
	s.on("n2", "systemctl start corosync")
	s.awaitWhole(2)

	s.on("n3", "journalctl --sync")
	s.try(s.Node("n3").Kill(t.Context()))
	s.seesMembers("n1", 2)
	if h := s.history(); !slices.ContainsFunc(h.Gaps, func(g cluster.Gap) bool { return g.Node == "n3" && g.To.Equal(h.Until) }) {
		t.Errorf("the node that is down has no gap: %+v", h.Gaps)
	}
	s.try(s.Node("n3").Boot(t.Context()))
	s.awaitWhole(2)
	s.await("events --follow reads n3 again", func() bool { return strings.Contains(followed(), "power-or-reset  n3") })
	endFollowing()
	manual.Check(t, "docs/logs.md", "clusterctl events", s.ctl("events").out)
	s.await("doctor mentions what can come back", func() bool { return strings.Contains(s.ctl("doctor", "-v").out, "incidents that may recur") })

	s.try(s.Node("n2").Clock(t.Context(), time.Minute))
	s.onEach("systemctl stop corosync")
	h := s.history()
	s.tellsOf(h, "operation", "n1")
	s.tellsOf(h, "crashed", "n2")
	s.tellsOf(h, "power-or-reset", "n3")
	t.Log(s.ctl("events").out)

	s.on("n1", `mkdir -p /var/log/corosync && cd /var/log/corosync && ln -sf /usr/share/zoneinfo/UTC /etc/localtime
date -d '-3 hours' '+%b %d %T [7] n1 corosync warning [MAIN  ] Corosync main process was not scheduled for 14709.0 ms' |
	gzip >corosync.log.1.gz`)
	s.tellsOf(s.history("n1", "--until", "2h"), "frozen", "n1")
}

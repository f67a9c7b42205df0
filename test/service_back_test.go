//go:build linux && node

package test

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// greeterUnit answers on port 7000 with the name of its node. It fails to start while /run/fail-greeter exists.
const greeterUnit = `cd /etc/systemd/system
cat >greeter.service <<'END'
[Service]
ExecStartPre=/bin/sh -c '[ ! -e /run/fail-greeter ] || { date +%%s.%%N >/run/failed-at; exit 1; }'
ExecStart=/usr/bin/systemd-socket-activate --listen 7000 --accept --inetd /bin/uname -n
END
systemctl daemon-reload`

// greeterSite has two nodes with fencing. app and then greeter run on n1.
func greeterSite(t *testing.T) *site {
	t.Helper()
	s := fencedSite(t, lab.Options{Nodes: 2, Links: 1})
	s.onEach(greeterUnit + "; systemctl -q mask pcsd pcsd-ruby")
	s.on("n1", `set -e
cibadmin --delete-all --force --xpath '//rsc_location | //primitive[@id="db"]'
cibadmin --create --scope configuration --xml-text '<rsc_defaults/>'
crm_attribute --type rsc_defaults --name resource-stickiness --update 10
crm_resource --resource fence --set-parameter pcmk_host_map --parameter-value 'n1:n1;n2:n2'
crm_attribute --node n2 --name standby --update on
cibadmin --create --scope resources --xml-text '<primitive id="greeter" class="systemd" type="greeter"/>'
cibadmin --create --scope constraints --xml-text '<rsc_order id="app-first" first="app" then="greeter"/>'`)
	s.awaitServices()
	s.on("n1", "crm_attribute --node n2 --name standby --delete")
	s.awaitServices()
	return s
}

// askGreeter returns the nodes that answer a client beside the cluster.
func (s *site) askGreeter() string {
	ask := "for n in " + strings.Join(s.names(), " ") + "; do cat </dev/tcp/$n/7000; done 2>/dev/null"
	out, _ := s.Command(s.t.Context(), "bash", "-c", ask).Output()
	return strings.Join(strings.Fields(string(out)), " ")
}

// whileAsking runs clusterctl while a client asks twice a second. It returns when the client's last outage ended.
func (s *site) whileAsking(code int, args ...string) (r result, backAt time.Time) {
	s.t.Helper()
	backAt = s.askDuring(func() { r = s.must(code, append([]string{"--yes"}, args...)...) })
	return r, backAt
}

// askDuring is whileAsking for any work.
func (s *site) askDuring(work func()) (backAt time.Time) {
	s.t.Helper()
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for tick, wasDown, isLast := time.Tick(500*time.Millisecond), false, false; !isLast; <-tick {
			isLast = ctx.Err() != nil
			isDown := s.askGreeter() == ""
			if wasDown && !isDown {
				backAt = time.Now()
			}
			wasDown = isDown
		}
	}()
	work()
	stop()
	<-done
	return backAt
}

// bringsBack checks that a command fails, and that the client finds the service on n1 again when it has ended.
func (s *site) bringsBack(code int, args ...string) {
	s.t.Helper()
	s.on("n2", "rm -f /run/failed-at")
	r, backAt := s.whileAsking(code, args...)
	if got := s.askGreeter(); got != "n1" || backAt.IsZero() || s.standbyNodes() != "" {
		s.t.Fatalf("the service answers on %q, and %q is in standby: %v", got, s.standbyNodes(), r)
	}
	s.says(r, "recovered on n1 after", "of downtime")
	if failedAt, err := strconv.ParseFloat(strings.TrimSpace(s.on("n2", "cat /run/failed-at 2>/dev/null; true")), 64); err == nil {
		s.t.Logf("%s: the client had its answer %.1f s after the failed start", args[0], float64(backAt.UnixMilli())/1000-failedAt)
	}
	s.checkUnharmed()
}

// cleanUp forgets all failures, as an admin does before the next attempt.
func (s *site) cleanUp() {
	s.t.Helper()
	s.on("n1", "crm_resource --cleanup")
	s.awaitServices()
}

//suite:containers 165s ci
func TestNodeAFailedDrainGivesTheWorkBack(t *testing.T) {
	t.Parallel()
	s := greeterSite(t)
	s.on("n2", "touch /run/fail-greeter") // no forecast can see that
	s.bringsBack(cli.ExitPartial, "reboot", "n1", "--no-outage", "--healthy-for", "1s")

	t.Log("when the cause is fixed, op resume drains the node again")
	s.on("n2", "rm /run/fail-greeter")
	s.cleanUp()
	s.says(s.must(cli.ExitOK, "op", "resume"), "put n1 in standby")
	if got := s.askGreeter(); got != "n2" {
		t.Errorf("the service answers on %q", got)
	}
	s.checkUnharmed()
}

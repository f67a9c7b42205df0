//go:build linux && node

package pacemaker

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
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
func greeterSite(t *testing.T) *site.Site {
	t.Helper()
	s := site.NewFenced(t, lab.Options{Nodes: 2, Links: 1})
	s.OnEach(greeterUnit + "; systemctl -q mask pcsd pcsd-ruby")
	s.On("n1", `set -e
cibadmin --delete-all --force --xpath '//rsc_location | //primitive[@id="db"]'
cibadmin --create --scope configuration --xml-text '<rsc_defaults/>'
crm_attribute --type rsc_defaults --name resource-stickiness --update 10
crm_resource --resource fence --set-parameter pcmk_host_map --parameter-value 'n1:n1;n2:n2'
crm_attribute --node n2 --name standby --update on
cibadmin --create --scope resources --xml-text '<primitive id="greeter" class="systemd" type="greeter"/>'
cibadmin --create --scope constraints --xml-text '<rsc_order id="app-first" first="app" then="greeter"/>'`)
	awaitServices(s)
	s.On("n1", "crm_attribute --node n2 --name standby --delete")
	awaitServices(s)
	return s
}

// askGreeter returns the nodes that answer a client beside the cluster.
func askGreeter(s *site.Site) string {
	ask := "for n in " + strings.Join(s.Names(), " ") + "; do cat </dev/tcp/$n/7000; done 2>/dev/null"
	out, _ := s.Command(s.T.Context(), "bash", "-c", ask).Output()
	return strings.Join(strings.Fields(string(out)), " ")
}

// whileAsking runs clusterctl while a client asks twice a second. It returns when the client's last outage ended.
func whileAsking(s *site.Site, code int, args ...string) (r site.Result, backAt time.Time) {
	s.T.Helper()
	backAt = askDuring(s, func() { r = s.Must(code, append([]string{"--yes"}, args...)...) })
	return r, backAt
}

// askDuring is whileAsking for any work.
func askDuring(s *site.Site, work func()) (backAt time.Time) {
	s.T.Helper()
	ctx, stop := context.WithCancel(s.T.Context())
	defer stop()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for tick, wasDown, isLast := time.Tick(500*time.Millisecond), false, false; !isLast; <-tick {
			isLast = ctx.Err() != nil
			isDown := askGreeter(s) == ""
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
func bringsBack(s *site.Site, code int, args ...string) {
	s.T.Helper()
	s.On("n2", "rm -f /run/failed-at")
	r, backAt := whileAsking(s, code, args...)
	if got := askGreeter(s); got != "n1" || backAt.IsZero() || standbyNodes(s) != "" {
		s.T.Fatalf("the service answers on %q, and %q is in standby: %v", got, standbyNodes(s), r)
	}
	s.Says(r, "recovered on n1 after", "of downtime")
	if failedAt, err := strconv.ParseFloat(strings.TrimSpace(s.On("n2", "cat /run/failed-at 2>/dev/null; true")), 64); err == nil {
		s.T.Logf("%s: the client had its answer %.1f s after the failed start", args[0], float64(backAt.UnixMilli())/1000-failedAt)
	}
	s.CheckUnharmed()
}

// cleanUp forgets all failures, as an admin does before the next attempt.
func cleanUp(s *site.Site) {
	s.T.Helper()
	s.On("n1", "crm_resource --cleanup")
	awaitServices(s)
}

//suite:containers 165s ci
func TestNodeAFailedDrainGivesTheWorkBack(t *testing.T) {
	t.Parallel()
	s := greeterSite(t)
	s.On("n2", "touch /run/fail-greeter") // no forecast can see that
	bringsBack(s, cli.ExitPartial, "reboot", "n1", "--no-outage", "--healthy-for", "1s")

	t.Log("when the cause is fixed, op resume drains the node again")
	s.On("n2", "rm /run/fail-greeter")
	cleanUp(s)
	s.Says(s.Must(cli.ExitOK, "op", "resume"), "put n1 in standby")
	if got := askGreeter(s); got != "n2" {
		t.Errorf("the service answers on %q", got)
	}
	s.CheckUnharmed()
}

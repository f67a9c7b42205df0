//go:build linux && node

package pacemaker

import (
	"testing"

	"clusterctl/internal/cli"
)

// startPostgreSQL starts two instances of Debian's template: other runs outside the cluster, and main does not run.
// Then it makes a second primary, without systemd.
const startPostgreSQL = `systemctl restart postgresql@15-main postgresql@15-other
systemctl is-active postgresql@15-main postgresql@15-other >/var/log/demo
cd /; for verb in start promote; do
  runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl -D /var/lib/postgresql/data -l /tmp/stray.log $verb
done`

//suite:workloads 65s
func TestNodeWorkloadPackageStartsPostgreSQL(t *testing.T) {
	s, _ := postgresSite(t, 2)
	s.On("n2", `set -e; pg_conftool 15 main set port 5440; pg_createcluster --port 5441 15 other -- --no-sync --wal-segsize=1
systemctl start postgresql@15-other`)
	s.Try(s.Node("n2").OfferPackage(t.Context(), 2, startPostgreSQL))
	r := s.Must(cli.ExitPartial, "upgrade", "n2", "--yes", "--reboot", "never")
	t.Log(r)
	s.Mentions(r, "have been stopped: db", "is paused")
	if got := s.On("n2", "cat /var/log/demo"); got != "inactive\nactive\n" {
		t.Errorf("the instances main and other after the package has restarted them: %q", got)
	}
	s.On("n2", "test ! -e /var/lib/postgresql/data/postmaster.pid && ! systemctl -q is-active pacemaker")
}

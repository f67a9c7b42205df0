//go:build linux && node

package pacemaker

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// arrivalSite has fencing on n1 and n2, and n3 to spare. app and then greeter run on n1, but prefer n3.
func arrivalSite(t *testing.T) *site.Site {
	t.Helper()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	s.OnEach(greeterUnit + "; systemctl -q mask pcsd pcsd-ruby")
	s.On("n1", `set -e
cibadmin --delete-all --force --xpath '//rsc_location | //primitive[@id="db"]'
cibadmin --create --scope constraints --xml-text '<rsc_location id="on-n1" rsc="app" node="n1" score="10"/>'
cibadmin --create --scope resources --xml-text '<primitive id="greeter" class="systemd" type="greeter"/>'
cibadmin --create --scope constraints --xml-text '<rsc_colocation id="together" rsc="greeter" with-rsc="app" score="INFINITY"/>'
cibadmin --create --scope constraints --xml-text '<rsc_order id="app-first" first="app" then="greeter"/>'`)
	awaitServices(s)
	s.Must(cli.ExitOK, "delnode", "n3", "--keep-key")
	return s
}

func preferN3(s *site.Site) {
	s.On("n1", `cibadmin --create --scope constraints --xml-text '<rsc_location id="on-n3" rsc="app" node="n3" score="100"/>'`)
}

// failsFatallyOnN3 makes app answer "not configured" on n3, which stops it on all nodes. No forecast can see that.
const failsFatallyOnN3 = `sed -i '/^case /i [ "$1" != start ] || [ ! -e /var/tmp/broken ] || { date +%s.%N >/var/tmp/failed-at; exit 6; }' \
	/usr/lib/ocf/resource.d/lab/Note; touch /var/tmp/broken`

// survivesArrival checks that a command does not succeed, and that the client soon finds the service on n1 again.
func survivesArrival(s *site.Site, code int, args ...string) {
	s.T.Helper()
	survivesArrivalBy(s, args[0], func() site.Result { return s.Must(code, append([]string{"--yes"}, args...)...) })
}

func survivesArrivalBy(s *site.Site, command string, run func() site.Result) {
	s.T.Helper()
	s.On("n3", "rm -f /var/tmp/failed-at")
	var r site.Result
	backAt := askDuring(s, func() { r = run() })
	s.Says(r, "the start operation for app failed on n3", "recovered on n1 after", "of downtime")
	if got := askGreeter(s); got != "n1" || backAt.IsZero() {
		s.T.Fatalf("the service answers on %q: %v", got, r)
	}

	failedAt, err := strconv.ParseFloat(strings.TrimSpace(s.On("n3", "cat /var/tmp/failed-at")), 64)
	s.Try(err)
	s.T.Logf("%s: the client had its answer %s after the failed start", command, backAt.Sub(time.UnixMilli(int64(failedAt*1000))))
	s.CheckUnharmed()
}

//suite:containers 240s
func TestNodeAServiceFailsOnANewNode(t *testing.T) {
	t.Parallel()
	s := arrivalSite(t)

	t.Log("nothing moves, so add --wait=false does not wait")
	s.Says(s.Must(cli.ExitOK, "add", "n3", "--wait=false"), "started on n3 and will be online in a few seconds")
	s.Must(cli.ExitOK, "start", "n3", "--wait")
	s.Must(cli.ExitOK, "delnode", "n3", "--keep-key")

	t.Log("the new node lacks the NIC of a floating address")
	preferN3(s)
	s.On("n1", `set -e
ip link add service0 type bridge && ip link set service0 up
cibadmin --create --scope constraints --xml-text '<rsc_location id="not-on-n2" rsc="app" node="n2" score="-INFINITY"/>'
pcs resource create ip ocf:heartbeat:IPaddr2 ip=10.99.50.50 cidr_netmask=24 nic=service0 --disabled
pcs constraint colocation add ip with app && pcs resource enable ip`)
	awaitServices(s)
	refusal := s.Must(cli.ExitFailed, "add", "n3", "--wait")
	s.Says(refusal, "ip cannot start on n3", "interface service0 is missing")
	const word = "cannot-fail-over:ip"
	s.Mentions(refusal, "--accept "+word)
	s.Must(cli.ExitOK, "add", "n3", "--dry-run", "--accept", word)

	t.Log("the printed ban keeps the address where it is")
	takeSteps(s, refusal)
	s.Must(cli.ExitOK, "add", "n3", "--wait")
	s.HasOutput("n1", "ip -brief address show service0 | grep -c 10.99.50.50", "1")
	s.Must(cli.ExitOK, "delnode", "n3", "--keep-key")
	s.On("n1", "pcs resource delete ip")
	awaitServices(s)

	t.Log("a start fails there although every check passes")
	s.On("n3", failsFatallyOnN3)
	survivesArrival(s, cli.ExitFailed, "add", "n3")
	s.HasOutput("n1", "grep -c n3 /etc/corosync/corosync.conf; true", "0")

	t.Log("the same with join")
	s.MakeAdminMachine("n3")
	survivesArrivalBy(s, "join", func() site.Result { return s.MustOn("n3", cli.ExitFailed, "join", "n1") })

	s.On("n3", "rm /var/tmp/broken")
	s.Says(s.Must(cli.ExitOK, "add", "n3"), "app: n1 -> n3")
	if got := askGreeter(s); got != "n3" {
		t.Errorf("after add, the service answers on %q", got)
	}
}

//suite:containers 70s
func TestNodeANodeLeavesRightAfterItHasJoined(t *testing.T) {
	t.Parallel()
	s := arrivalSite(t)
	s.On("n1", "crm_attribute --name transition-delay --update 2s") // the first probes come later than usual
	const startedAt = "systemctl show -p ActiveEnterTimestampMonotonic greeter"
	before := s.On("n1", startedAt)

	for _, add := range [][]string{{"add", "n3"}, {"add", "n3", "--wait=false"}} {
		since := strings.TrimSpace(s.On("n3", "date '+%F %T.%6N'"))
		s.Must(cli.ExitOK, add...)
		s.Must(cli.ExitOK, "delnode", "n3", "--keep-key")

		log := s.On("n3", "journalctl -q -o cat -u pacemaker --since '"+since+"'")
		probed, stopped := strings.Index(log, "Result of probe operation"), strings.Index(log, "Shutting down Pacemaker")
		if probed < 0 || probed > stopped {
			t.Errorf("%v: Pacemaker was stopped before it was probed:\n%s", add, log)
		}
	}

	if after := s.On("n1", startedAt); after != before {
		t.Errorf("the service was restarted: %s, then %s", before, after)
	}
	s.CheckUnharmed()
}

//suite:containers 180s
func TestNodeAServiceFailsOnANodeThatReturns(t *testing.T) {
	t.Parallel()
	s := arrivalSite(t)
	s.OfferUpdate("n3")
	s.Must(cli.ExitOK, "add", "n3", "--wait")
	preferN3(s)
	awaitServices(s)
	s.On("n3", failsFatallyOnN3)

	survivesArrival(s, cli.ExitPartial, "reboot", "n3")
	s.Must(cli.ExitOK, "op", "undo", "--yes")

	s.Must(cli.ExitOK, "drain", "n3", "--yes")
	cleanUp(s)
	survivesArrival(s, cli.ExitFailed, "undrain", "n3")

	s.Must(cli.ExitOK, "stop", "n3", "--yes")
	cleanUp(s)
	survivesArrival(s, cli.ExitFailed, "start", "n3")
}

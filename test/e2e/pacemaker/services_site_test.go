//go:build linux && node

package pacemaker

import (
	"strings"

	"clusterctl/test/e2e/site"
)

// serviceUnits has the unit web, which records where it runs, like the agent Note. The unit note starts the resource app,
// as the unit of a database starts what its OCF agent manages.
const serviceUnits = `cd /etc/systemd/system; touch /var/log/resources
cat >web.service <<'END'
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'date "+%%s.%%N start web %H" >>/var/log/resources'
ExecStop=/bin/sh -c 'date "+%%s.%%N stop web %H" >>/var/log/resources'
[Install]
WantedBy=multi-user.target
END
sed 's/ web / app /' web.service >note.service
systemctl daemon-reload`

// addServices makes the systemd unit web a resource of Pacemaker.
func addServices(s *site.Site) {
	s.T.Helper()
	s.OnEach(serviceUnits)
	s.On("n1", `cibadmin --create --scope resources --xml-text '<primitive id="web" class="systemd" type="web"/>'`)
	awaitServices(s)
}

// awaitServices waits until Pacemaker is idle. crm_resource --wait alone returns while a systemd unit is still starting.
func awaitServices(s *site.Site) {
	s.T.Helper()
	const look = `crm_resource --wait; crmadmin --status "$(crmadmin --quiet --dc_lookup 2>&1)" 2>&1; true`
	s.Await("pacemaker is idle", func() bool { return strings.Contains(s.On("n1", look), "S_IDLE") })
}

// checkServicesAsBefore checks that the units of addServices are neither enabled nor blocked, and that nothing has run twice.
func checkServicesAsBefore(s *site.Site) {
	s.T.Helper()
	awaitServices(s)
	s.CheckNeverTwice()
	running := 0
	const look = `systemctl is-enabled web note; find /run/systemd/system -name 'clusterctl*'; ls /run/clusterctl-no-* 2>/dev/null
systemctl is-active web; true`
	for name, got := range s.ReadEach(look) {
		if got == "disabled\ndisabled\nactive\n" {
			running++
		} else if got != "disabled\ndisabled\ninactive\n" {
			s.T.Errorf("the units on %s: %q", name, got)
		}
	}
	if running != 1 {
		s.T.Errorf("web runs on %d nodes", running)
	}
}

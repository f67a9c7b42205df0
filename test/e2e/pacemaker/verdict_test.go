//go:build linux && node

package pacemaker

import (
	"slices"
	"strings"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

// withConstraints runs a test while the CIB has more constraints.
func withConstraints(s *site.Site, test func(), constraints ...string) {
	for _, c := range constraints {
		s.On("n1", "cibadmin --create --scope constraints --xml-text '"+c+"'")
	}
	s.On("n1", "crm_resource --wait")
	test()
	for _, c := range constraints {
		s.On("n1", "cibadmin --delete --scope constraints --xml-text '"+c+"'")
	}
	s.On("n1", "crm_resource --wait")
}

func saysWhyAResourceCannotMove(s *site.Site) {
	before := s.ResourceLog()
	s.On("n1", "crm_resource --ban -r app -N n1 && crm_standby -N n2 -v on && crm_resource --wait")
	reasons := []string{"no other node can run app", "cli-ban-app-on-n1", "n2 is in standby", "db-rule bans the resource from n1 and n2"}
	s.Mentions(s.Must(cli.ExitBad, "ok-to-stop", "n3"), reasons...)
	s.Mentions(s.Must(cli.ExitOK, "reboot", "--all", "--dry-run"), reasons...)
	for _, command := range []string{"reboot --all", "restart n3", "stop n3", "stop n3 --poweroff", "delnode n3", "separate n3"} {
		s.Mentions(s.Must(cli.ExitFailed, append(strings.Fields(command), "--no-outage", "--yes")...), reasons...)
	}
	remedies := []string{"crm_resource --clear --resource app --node n1", "crm_standby --node n2 --delete"}
	s.Mentions(s.Must(cli.ExitBad, "ok-to-stop", "n3"), remedies...)
	s.On("n1", strings.Join(remedies, " && ")+" && crm_resource --wait")
	if r := s.Must(cli.ExitBad, "ok-to-stop", "n3"); strings.Contains(r.Out, "run app") {
		s.T.Errorf("the remedies have not helped: %v", r)
	}
	withConstraints(s, func() {
		s.Mentions(s.Must(cli.ExitBad, "ok-to-stop", "n3"), "a dependency (constraint app-with-db) on db, which would also stop")
	}, `<rsc_colocation id="app-with-db" rsc="app" with-rsc="db" score="INFINITY"/>`)
	if after := s.ResourceLog(); !slices.Equal(before, after) {
		s.T.Errorf("all was refused, but: %q", after[len(before):])
	}
}

func takesAFailedForecastForANo(s *site.Site) {
	s.Must(cli.ExitOK, "ok-to-stop", "n1")
	s.OnEach("chmod -x /usr/sbin/crm_simulate")
	s.Mentions(s.Must(cli.ExitBad, "ok-to-stop", "n1"), "cannot predict where resources will move")
	s.OnEach("chmod +x /usr/sbin/crm_simulate")
}

// A wrapper of crm_mon shows a newer feature set for n1 and n2. n3 then asks its own pacemakerd.
func keepsAnOldPacemakerRunning(s *site.Site) {
	s.OnEach(`printf '%s\n' '#!/bin/sh' '/usr/sbin/crm_mon "$@" | sed -E "/<node name=.n[12]. /s/feature_set=.[0-9.]+./feature_set=\"3.99.0\"/"' \
  >/usr/local/sbin/crm_mon; chmod +x /usr/local/sbin/crm_mon`)
	s.Mentions(s.Must(cli.ExitFailed, "restart", "n3"), "Pacemaker would be unable to rejoin", "the remaining nodes have 3.99.0")
	s.On("n3", `printf '%s\n' '#!/bin/sh' 'pacemakerd=/usr/sbin/pacemakerd; $pacemakerd "$@" | sed "s/v3[.][0-9]*/v3.99/"' \
  >/usr/local/sbin/pacemakerd; chmod +x /usr/local/sbin/pacemakerd`)
	s.Must(cli.ExitOK, "restart", "n3", "--dry-run")
	s.OnEach("rm -f /usr/local/sbin/crm_mon /usr/local/sbin/pacemakerd")
}

func knowsShutdownLock(s *site.Site) {
	s.On("n1", "crm_attribute -n shutdown-lock -v true && crm_resource --wait")
	s.Mentions(s.Must(cli.ExitOK, "stop", "n3", "--dry-run"), "app: stops (locked to n3 by shutdown-lock)")
	s.Mentions(s.Must(cli.ExitOK, "reboot", "n3", "--dry-run"), "app: n3 -> n", "db: stops (no other node can run it)")
	s.On("n1", "crm_attribute -n shutdown-lock -D && crm_resource --wait")
}

func restartsNodesThatStartInStandby(s *site.Site) {
	s.OnEach("echo PCMK_node_start_state=standby >>/etc/default/pacemaker")
	asPredicted(s, "restart", "--all", acceptDB)
	s.OnEach("sed -i '$d' /etc/default/pacemaker")
	s.Mentions(s.Must(cli.ExitOK, "status"), "Online: n1, n2, n3", "3 started, 0 stopped")
}

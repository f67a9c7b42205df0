//go:build linux && node

package test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// With two_node, wait_for_all would keep quorum away after the restart of the only node that runs.
//
//suite:containers 90s ci
func TestNodeTheLastOfTwoNodesIsNotRestarted(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 2, Links: 1})
	s.must(cli.ExitOK, s.create()...)
	s.must(cli.ExitOK, "stop", "n2")
	const pid = "systemctl show -P MainPID corosync"
	before := s.on("n1", pid)
	s.must(cli.ExitBad, "ok-to-stop", "n1")
	for _, args := range [][]string{{"restart", "n1"}, {"restart", "--all"}, {"conf", "set", "totem.link_mode", "active", "--restart"}} {
		s.mentions(s.must(cli.ExitFailed, args...), "to regain quorum, you would have to bring n2 back online")
	}
	if after := s.on("n1", pid); after != before {
		t.Errorf("corosync on n1 was restarted: process %s, then %s", before, after)
	}
	s.must(cli.ExitOK, "start", "n2")
	s.must(cli.ExitOK, "conf", "set", "nodelist.node[n2].name", "n2.example.com", "--restart")
}

// withConstraints runs a test while the CIB has more constraints.
func (s *site) withConstraints(test func(), constraints ...string) {
	for _, c := range constraints {
		s.on("n1", "cibadmin --create --scope constraints --xml-text '"+c+"'")
	}
	s.on("n1", "crm_resource --wait")
	test()
	for _, c := range constraints {
		s.on("n1", "cibadmin --delete --scope constraints --xml-text '"+c+"'")
	}
	s.on("n1", "crm_resource --wait")
}

func (s *site) saysWhyAResourceCannotMove() {
	before := s.resourceLog()
	s.on("n1", "crm_resource --ban -r app -N n1 && crm_standby -N n2 -v on && crm_resource --wait")
	reasons := []string{"no other node can run app", "cli-ban-app-on-n1", "n2 is in standby", "db-rule bans the resource from n1 and n2"}
	s.mentions(s.must(cli.ExitBad, "ok-to-stop", "n3"), reasons...)
	s.mentions(s.must(cli.ExitOK, "reboot", "--all", "--dry-run"), reasons...)
	for _, command := range []string{"reboot --all", "restart n3", "stop n3", "stop n3 --poweroff", "delnode n3", "separate n3"} {
		s.mentions(s.must(cli.ExitFailed, append(strings.Fields(command), "--no-outage", "--yes")...), reasons...)
	}
	remedies := []string{"crm_resource --clear --resource app --node n1", "crm_standby --node n2 --delete"}
	s.mentions(s.must(cli.ExitBad, "ok-to-stop", "n3"), remedies...)
	s.on("n1", strings.Join(remedies, " && ")+" && crm_resource --wait")
	if r := s.must(cli.ExitBad, "ok-to-stop", "n3"); strings.Contains(r.out, "run app") {
		s.t.Errorf("the remedies have not helped: %v", r)
	}
	s.withConstraints(func() {
		s.mentions(s.must(cli.ExitBad, "ok-to-stop", "n3"), "a dependency (constraint app-with-db) on db, which would also stop")
	}, `<rsc_colocation id="app-with-db" rsc="app" with-rsc="db" score="INFINITY"/>`)
	if after := s.resourceLog(); !slices.Equal(before, after) {
		s.t.Errorf("all was refused, but: %q", after[len(before):])
	}
}

func (s *site) takesAFailedForecastForANo() {
	s.must(cli.ExitOK, "ok-to-stop", "n1")
	s.onEach("chmod -x /usr/sbin/crm_simulate")
	s.mentions(s.must(cli.ExitBad, "ok-to-stop", "n1"), "cannot predict where resources will move")
	s.onEach("chmod +x /usr/sbin/crm_simulate")
}

// A wrapper of crm_mon shows a newer feature set for n1 and n2. n3 then asks its own pacemakerd.
func (s *site) keepsAnOldPacemakerRunning() {
	s.onEach(`printf '%s\n' '#!/bin/sh' '/usr/sbin/crm_mon "$@" | sed -E "/<node name=.n[12]. /s/feature_set=.[0-9.]+./feature_set=\"3.99.0\"/"' \
  >/usr/local/sbin/crm_mon; chmod +x /usr/local/sbin/crm_mon`)
	s.mentions(s.must(cli.ExitFailed, "restart", "n3"), "Pacemaker would be unable to rejoin", "the remaining nodes have 3.99.0")
	s.on("n3", `printf '%s\n' '#!/bin/sh' 'pacemakerd=/usr/sbin/pacemakerd; $pacemakerd "$@" | sed "s/v3[.][0-9]*/v3.99/"' \
  >/usr/local/sbin/pacemakerd; chmod +x /usr/local/sbin/pacemakerd`)
	s.must(cli.ExitOK, "restart", "n3", "--dry-run")
	s.onEach("rm -f /usr/local/sbin/crm_mon /usr/local/sbin/pacemakerd")
}

func (s *site) knowsShutdownLock() {
	s.on("n1", "crm_attribute -n shutdown-lock -v true && crm_resource --wait")
	s.mentions(s.must(cli.ExitOK, "stop", "n3", "--dry-run"), "app: stops (locked to n3 by shutdown-lock)")
	s.mentions(s.must(cli.ExitOK, "reboot", "n3", "--dry-run"), "app: n3 -> n", "db: stops (no other node can run it)")
	s.on("n1", "crm_attribute -n shutdown-lock -D && crm_resource --wait")
}

func (s *site) restartsNodesThatStartInStandby() {
	s.onEach("echo PCMK_node_start_state=standby >>/etc/default/pacemaker")
	s.asPredicted("restart", "--all")
	s.onEach("sed -i '$d' /etc/default/pacemaker")
	s.mentions(s.must(cli.ExitOK, "status"), "Online: n1, n2, n3", "3 started, 0 stopped")
}

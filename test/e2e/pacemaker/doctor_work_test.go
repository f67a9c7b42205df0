//go:build linux && node

package pacemaker

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

func awaitOnlyDown(s *site.Site, id string) {
	s.T.Helper()
	s.On("n1", "crm_resource --wait")
	s.Await("status reports only "+id, func() bool {
		st := s.Status()
		isIt := func(i status.Impact) bool { return i.ID == id }
		return st.Problems.HasCode(problem.CodeCannotRun, "") && len(st.Impact) == 1 && slices.ContainsFunc(st.Impact, isIt)
	})
}

//suite:containers 60s
func TestNodeWorkThatSeemsToRun(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	s.On("n1", `pcs resource create geo ocf:pacemaker:Dummy && pcs constraint ticket add site geo &&
crm_ticket -t site -g --force && crm_ticket -t site -r --force &&
pcs resource create store ocf:pacemaker:Stateful promotable && crm_resource --wait`)
	s.Await("the ticket excuses its resource", func() bool { return s.Ctl("status").Code == cli.ExitOK })

	s.On("n1", "pcs resource create mail ocf:pacemaker:Dummy && pcs constraint location mail avoids n1 n2 n3")
	awaitOnlyDown(s, "mail")

	s.On("n1", `pcs resource delete mail && for n in n1 n2 n3; do cibadmin --create --scope constraints --xml-text \
"<rsc_location id='not-on-$n' rsc='store-clone' role='Master' node='$n' score='-INFINITY'/>" || exit; done`)
	awaitOnlyDown(s, "store")

	s.On("n1", "crm_resource -r store-clone --meta -p target-role -v Unpromoted && crm_resource --wait")
	s.GoodStatus()
}

//suite:containers 90s
func TestNodeFixReleasesUnits(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	for _, harm := range []string{"systemctl -q mask pacemaker", "systemctl -q mask --now --runtime corosync"} {
		s.On("n3", "systemctl stop pacemaker; "+harm) // the stop of a masked unit would kill Pacemaker, and get the node fenced
		s.Must(cli.ExitBad, "status")
		t.Log(s.Ctl("doctor", "--fix", "--yes", "--accept", "masked"))
		s.GoodStatus()
	}

	s.On("n3", "systemctl stop pacemaker corosync; mv /usr/sbin/corosync /root")
	var commands []string
	for _, c := range s.Causes()[0].Steps.Commands() {
		commands = append(commands, c.String())
	}
	if !strings.Contains(strings.Join(commands, "\n"), "--reinstall corosync") {
		t.Errorf("got %v", s.Ctl("doctor"))
	}
	s.On("n3", "mv /root/corosync /usr/sbin")
	t.Log(s.Ctl("doctor", "--fix", "--yes"))
	s.GoodStatus()
	s.CheckUnharmed()
}

//go:build linux && node

package pacemaker

import (
	"fmt"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/styles"
)

// Set-ups from public reports. The styles name only the traits that matter.
//
//suite:containers 150s
func TestNodeTakesOverReportedSetUps(t *testing.T) {
	runForeignCases(t, []foreignCase{
		{"no ids", styles.Style{styles.NoNames, styles.NoIDs, styles.Unicast, styles.NoKey}, (*foreignSite).changesWithoutIDs},
		{"no names", styles.Style{styles.NoNames, styles.Unicast, styles.NoKey}, (*foreignSite).rejoinsByAddress},
		{"qualified names", styles.Style{styles.QualifiedNames, styles.Knet, styles.KeyFile}, (*foreignSite).addsByQualifiedName},
		{"own bindnetaddr", styles.Style{styles.OwnFiles, styles.Unicast, styles.NoKey}, (*foreignSite).makesFilesEqual},
		{"no version", styles.Style{styles.NoVersion, styles.Knet, styles.KeyFile}, (*foreignSite).changesWhileANodeIsOff},
		{"rewritten hosts", styles.Style{styles.RingNames, styles.Knet, styles.KeyFile}, (*foreignSite).replacesRingNames},
	})
}

func (s *foreignSite) changesWithoutIDs() {
	s.Mentions(s.Must(cli.ExitOK, s.args("delnode", s.hosts[1].Name, "--dry-run")...), fmt.Sprint("nodeid: ", s.style.NodeID(s.hosts[0])))
	s.change("delnode", s.hosts[1].Name)
	s.findsNoError()

	s.change("delnode", s.hosts[2].Name) // corosync would keep counting its vote, and lose quorum
	s.findsNoError()
	s.onFirst("! grep expected_votes " + site.ConfFile + " && ! journalctl -u pacemaker | grep -A999 'Quorum acquired' | grep 'Quorum lost'")

	s.addSpare()
	s.moveToKnet()
	s.awaitOnline(s.hosts[0], s.hosts[3])
	s.CheckUnharmed()
}

func (s *foreignSite) rejoinsByAddress() {
	third := s.hosts[2]
	s.crash(third)
	s.reinstallHost(third)

	s.On(third.Name, "hostname stranger")
	s.Must(cli.ExitFailed, s.args("add", third.Address.String(), "--yes")...)
	s.On(third.Name, "hostname "+third.Name)

	s.change("add", third.Address.String(), "--wait")
	s.HasOutput(third.Name, "crm_node -i", "3")
	s.awaitOnline(s.hosts[:3]...)
}

func (s *foreignSite) addsByQualifiedName() {
	spare := s.hosts[3]
	s.Must(cli.ExitFailed, s.args("add", spare.Name+".example.com,ssh="+spare.Name, "--yes")...)
	s.change("add", s.style.NodeName(spare)+",ssh="+spare.Name, "--wait")
	s.awaitOnline(s.hosts...)
	s.crash(spare)
}

func (s *foreignSite) makesFilesEqual() {
	s.findsNoError()
	s.addSpare()
	for name, text := range s.ReadEach("cat " + site.ConfFile) {
		if text != s.onFirst("cat "+site.ConfFile) {
			s.T.Errorf("%s has its own file:\n%s", name, text)
		}
	}
	s.change("restart", s.hosts[2].Name) // with another node's bindnetaddr
	s.awaitOnline(s.hosts...)
}

func (s *foreignSite) changesWhileANodeIsOff() {
	third := s.hosts[2]
	s.crash(third)
	run := func(code int, args ...string) {
		s.Shows(code, s.args(append(args, "--yes", "--connect-timeout", "3s")...)...)
	}
	run(cli.ExitOK, "conf", "set", "totem.token", "3500")
	run(cli.ExitOK, "link", "add", "1", "--network", s.Net(1).String(), "--address", third.Name+"="+s.Node(third.Name).Addr(1).String())

	s.Try(s.Node(third.Name).Boot(s.T.Context()))
	s.Await("Pacemaker runs on the node that has missed the changes", func() bool {
		return s.On(third.Name, "systemctl is-active pacemaker; true") == "active\n"
	})
	run(cli.ExitOK, "conf", "sync")
	s.awaitOnline(s.hosts[:3]...)
	s.findsNoError()
	s.CheckUnharmed()
}

func (s *foreignSite) replacesRingNames() {
	second := s.hosts[1].Name
	s.On(second, `printf '127.0.0.1 localhost\n127.0.1.1 %s\n' `+second+" >/etc/hosts") // as cloud-init does
	s.change("link", "set", "0", "--network", s.Net(0).String())
	for _, h := range s.hosts[:3] {
		s.On(second, "grep -q 'ring0_addr: "+h.Address.String()+"$' "+site.ConfFile)
	}
	s.On(second, "corosync -t 2>&1")
}

//suite:containers 120s
func TestNodePcsAndCrmshKeepWorking(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1, Packages: []string{"crmsh"}})
	s.Must(cli.ExitOK, "conf", "set", "totem.token", "3500")
	s.Must(cli.ExitOK, "delnode", "n2", "--yes")

	s.On("n1", "pcs cluster node add n2 --start --wait 2>&1")
	s.On("n2", "pcs status && pcs cluster config update totem token=4000 2>&1")
	s.On("n2", "crm status && crm corosync get totem.token | grep -x 4000 && crm node attribute n2 set rack a")
	s.On("n2", "timeout 60 sh -c 'until grep -qs rack /var/lib/pacemaker/cib/cib.xml; do sleep 0.2; done'") // it can save the CIB again
	s.GoodStatus()

	s.On("n1", "pcs cluster node remove n2 2>&1")
	s.Must(cli.ExitOK, "add", "n2", "--yes", "--wait")
	s.On("n2", "pcs status && crm configure show")
	s.GoodStatus()
	s.CheckUnharmed()
}

//go:build linux && node

package pacemaker

import (
	"fmt"
	"slices"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
	"clusterctl/test/styles"
)

//suite:containers 150s ci
func TestNodeTakesOverThreeStyles(t *testing.T) {
	runForeignCases(t, takeOverCases()[:3])
}

//suite:containers 770s
func TestNodeTakesOverTheOtherStyles(t *testing.T) {
	runForeignCases(t, takeOverCases()[3:])
}

func takeOverCases() []foreignCase {
	var cases []foreignCase
	for i, style := range styles.Pairwise() {
		cases = append(cases, foreignCase{fmt.Sprintf("%02d,%s", i, style), style, func(s *foreignSite) { s.takeOver(i) }})
	}
	return cases
}

// takeOver runs the main commands. Only the first change finds the files as others wrote them, so turn decides which that is.
func (s *foreignSite) takeOver(turn int) {
	s.findsNoError()

	changes := []func(){s.addSpare, s.addLink, s.replaceThird, s.setToken}
	for i := range changes {
		changes[(turn+i)%len(changes)]()
	}
	s.awaitOnline(s.hosts...)

	code := cli.ExitOK
	if s.style.Has(styles.InlineKey) { // it cannot be rotated
		code = cli.ExitBad
	}
	endsAsPredicted(s.Site, code, s.args("delnode", s.style.NodeName(s.hosts[1]), "--yes")...)
	staying := slices.Delete(slices.Clone(s.hosts), 1, 2)
	s.awaitOnline(staying...)

	s.moveToKnet()
	s.awaitOnline(staying...)
	s.HasOutput(s.hosts[0].Name, "crm_attribute -q -G -n rack -N "+s.style.NodeName(s.hosts[0]), "a")
	s.GoodStatus(s.args()...)
	s.CheckUnharmed()
}

func (s *foreignSite) addSpare() {
	spare := s.hosts[3]
	arg := s.Node(spare.Name).Addr(lab.Mgmt).String()
	if s.style.Has(styles.Aliases) {
		arg += ",name=" + s.style.NodeName(spare)
	}
	s.change("add", arg, "--wait")
}

func (s *foreignSite) addLink() {
	if s.style.Has(styles.Knet) {
		s.change("link", "add", "1", "--network", s.Net(1).String())
	}
}

func (s *foreignSite) setToken() {
	s.change("conf", "set", "totem.token", "3500")
	s.HasOutput(s.hosts[1].Name, "corosync-cmapctl -g totem.token", "totem.token (u32) = 3500")
}

func (s *foreignSite) replaceThird() {
	third := s.hosts[2]
	s.crash(third)
	s.reinstallHost(third)
	s.change("add", third.Name, "--wait")
	s.HasOutput(third.Name, "crm_node -i; crm_node -n", fmt.Sprint(s.style.NodeID(third), " ", s.style.NodeName(third)))
}

// moveToKnet runs what doctor prints about the transport, the encryption and the key.
func (s *foreignSite) moveToKnet() {
	for _, c := range s.doctorWarnings() {
		if c.Code != problem.CodeNextCorosync && c.Code != problem.CodeKeyOwed {
			continue
		}
		for _, command := range c.Commands() {
			s.Shows(cli.ExitOK, append(command.Args[1:], "--yes")...)
		}
	}
	s.HasOutput(s.hosts[0].Name, "corosync-cmapctl -g totem.transport totem.crypto_cipher",
		"totem.transport (str) = knet totem.crypto_cipher (str) = aes256")
}

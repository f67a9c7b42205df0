//go:build linux && node

package test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// mainCommands are for a cluster of n1, n2 and n3, with n4 to spare.
var mainCommands = []string{
	"create prod n1 n2 n3 --link 10.99.10.0/24 --link 10.99.11.0/24 --token 10000 --if-missing",
	"add n4 --dry-run", "delnode n3 --dry-run", "expected 3 --dry-run", "status", "doctor",
}

// otherCommands are all others that read a cluster.
func otherCommands(s *site) []string {
	lines := []string{
		"status -o prometheus", "nodes", "whatif", "ok-to-stop n3", "events", "export", "report OUT", "check --quick",
		"conf show", "conf get totem.token", "conf check", "conf diff", "conf history", "link list", "net list", "net check",
		"op list", "op show", "qdevice status", "pve migration show", "invite --list", "add n3 --if-missing",
		"backup OUT --recipient " + s.Home() + "/.ssh/id_ed25519.pub",
	}
	for _, change := range []string{
		"start --all", "stop n3", "restart --all", "enable --all", "disable --all", "reboot n3", "upgrade n3", "drain n3", "undrain n3",
		"park n3", "separate n3", "destroy prod", "rename n3 db3", "renumber 10.99.11.13=10.99.11.23", "drill link 1", "doctor --fix",
		"conf set totem.token 9000", "conf unset totem.token", "conf sync", "conf restore 1", "key rotate", "op resume", "op undo",
		"link add 2 10.99.0.0/24", "link remove 1", "link set 1 --priority 5", "qdevice add n4", "qdevice remove", "invite", "prepare n3",
		"net add br9", "net set link1 --mtu 1400", "net remove link1", "net apply", "net ipv6 off",
		"pve migration set --type secure", "apply " + s.Home() + "/cluster.yaml",
	} {
		lines = append(lines, change+" --dry-run")
	}
	return lines
}

func siteWithASpareNode(t *testing.T) *site {
	s := newSite(t, lab.Options{Nodes: 4, Links: 2})
	s.must(cli.ExitOK, strings.Fields(mainCommands[0])...)
	s.goodStatus()
	return s
}

var namesSudo = regexp.MustCompile("--sudo")

// The main commands report only the real cause if they cannot read a healthy cluster.
//
//suite:containers 380s
func TestNodeMainCommandsOnAnUnreadableCluster(t *testing.T) {
	t.Parallel()
	b := newBlindSite(siteWithASpareNode(t), mainCommands)
	b.checkCommands(mainCommands, namesSudo, "-l", "admin")
	for _, name := range b.tools() {
		b.checkEachFault(name, "n3")
	}
}

// blindSiteForOtherCommands prepares a cluster for otherCommands. There are so many that each fault has its own test.
func blindSiteForOtherCommands(t *testing.T) *blindSite {
	s := siteWithASpareNode(t)
	s.try(os.WriteFile(s.Home()+"/cluster.yaml", []byte(s.must(cli.ExitOK, "export").out), 0o600))
	return newBlindSite(s, otherCommands(s))
}

//suite:workloads 600s
func TestNodeOtherCommandsWithoutRootOrTools(t *testing.T) {
	b := blindSiteForOtherCommands(t)
	b.checkCommands(otherCommands(b.site), namesSudo, "-l", "admin")
	for _, name := range b.tools() {
		b.checkTool(name, toolIsMissing, b.names()...)
	}
}

//suite:workloads 820s
func TestNodeOtherCommandsWithFailingTools(t *testing.T) {
	b := blindSiteForOtherCommands(t)
	for _, name := range b.tools() {
		b.checkTool(name, toolFails, "n3")
	}
}

//suite:workloads 1470s
func TestNodeOtherCommandsWithHangingTools(t *testing.T) {
	b := blindSiteForOtherCommands(t)
	for _, name := range b.tools() {
		b.checkTool(name, toolHangs, b.names()...)
	}
}

//suite:workloads 200s
func TestNodeUnreadablePacemaker(t *testing.T) {
	lines := []string{
		"status", "doctor", "whatif", "ok-to-stop n1",
		"delnode n1 --dry-run", "start --all --dry-run", "restart --all --dry-run", "drain n1 --dry-run", "reboot n1 --dry-run",
	}
	b := newBlindSite(fencedSite(t, lab.Options{Nodes: 3}), lines)
	b.checkCommands(lines, namesSudo, "-l", "admin")
	isOfPacemaker := regexp.MustCompile("^(crm|cib|pacemaker|stonith|attrd)")
	for _, name := range b.tools() {
		if isOfPacemaker.MatchString(name) {
			b.checkEachFault(name, b.names()...)
		}
	}
	b.checkUnharmed()
}

//suite:containers 40s
func TestNodeUnreadableQuorumDevice(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 2, Arbiter: true})
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(0).String())
	s.must(cli.ExitOK, "qdevice", "add", "q1")

	lines := []string{"status", "status -o prometheus", "doctor", "qdevice status", "whatif", "ok-to-stop n1"}
	b := newBlindSite(s, lines)
	b.checkCommands(lines, namesSudo, "-l", "admin")
	for _, name := range []string{"corosync-quorumtool", "corosync-qdevice-tool", "certutil"} {
		b.checkEachFault(name, "n2")
	}
}

//suite:containers 15s ci
func TestNodeUnknownIsNotDown(t *testing.T) {
	t.Parallel()
	s := siteWithASpareNode(t)
	t.Run("without root", func(t *testing.T) { (s.in(t)).checkWithoutRoot() })
	t.Run("outside systemd", func(t *testing.T) { (s.in(t)).checkOutsideSystemd() })
}

func (s *site) checkWithoutRoot() {
	st := s.status("-l", "admin")
	if st.Quorum.Known || len(st.Problems) != 1 || st.Problems[0].Code != problem.CodeNotRoot {
		s.t.Errorf("quorum: %+v, problems: %v", st.Quorum, st.Problems)
	}
	if !s.status().Quorum.Known {
		s.t.Error("quorum is unknown with root, too")
	}
	metrics := s.must(cli.ExitBad, "-l", "admin", "status", "-o", "prometheus")
	if regexp.MustCompile(`(?m)^clusterctl_(quorate|node_member|open_operations)`).MatchString(metrics.out) {
		s.t.Errorf("unknown values have series: %v", metrics)
	}

	for _, mode := range []string{"644", "600"} {
		s.onEach("chmod " + mode + " /etc/corosync/corosync.conf")
		for _, line := range []string{"status", "nodes", "doctor", "add n4", "delnode n3", "whatif", "op list", "conf history"} {
			r := s.ctl(strings.Fields(line + " -l admin")...)
			if all := r.out + r.err; r.code == cli.ExitOK || strings.Count(all, "error") != 1 || !namesSudo.MatchString(all) || falseClaims.MatchString(all) {
				s.t.Errorf("%s, with corosync.conf in mode %s: %v", line, mode, r)
			}
		}
	}
}

func (s *site) checkOutsideSystemd() {
	s.on("n2", "systemctl stop corosync && systemd-run -q -p Type=forking -p LimitRTPRIO=0 -p RestrictRealtime=yes corosync")
	var ps problem.Problems
	s.await("n2 is a member again", func() bool {
		st := s.status()
		ps = st.Problems
		return st.Quorum.Nodes == 3 && len(ps) <= 1
	})
	if !ps.HasCode(problem.CodeOutsideSystemd, "n2") {
		s.t.Fatalf("status: %v", ps)
	}
	for _, line := range []string{"doctor", "start n2", "stop n2", "restart n2", "delnode n2", "add n4"} {
		r := s.ctl(strings.Fields(line)...)
		if all := r.out + r.err; r.code == cli.ExitOK || strings.Count("\n"+all, "\nerror") != 1 || !strings.Contains(all, "outside systemd") {
			s.t.Errorf("%s: %v", line, r)
		}
	}

	commands := ps[0].HowTo().Lines()
	if len(commands) != 1 {
		s.t.Fatalf("want one command: %s", ps[0].Remedy)
	}
	if out, err := s.Command(s.t.Context(), "sh", "-c", commands[0]).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v: %s", commands[0], err, out)
	}
	s.await("the remedy has worked", func() bool { return s.ctl("status").code == cli.ExitOK })
}

//go:build linux && node

package corosync

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// mainCommands are for a cluster of n1, n2 and n3, with n4 to spare.
var mainCommands = []string{
	"create prod n1 n2 n3 --link 10.99.10.0/24 --link 10.99.11.0/24 --token 10000 --if-missing",
	"add n4 --dry-run", "delnode n3 --dry-run", "expected 3 --dry-run", "status", "doctor",
}

// otherCommands are all others that read a cluster.
func otherCommands(s *site.Site) []string {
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

func siteWithASpareNode(t *testing.T) *site.Site {
	s := site.New(t, lab.Options{Nodes: 4, Links: 2})
	s.Must(cli.ExitOK, strings.Fields(mainCommands[0])...)
	s.GoodStatus()
	return s
}

// The main commands report only the real cause if they cannot read a healthy cluster.
//
//suite:containers 380s
func TestNodeMainCommandsOnAnUnreadableCluster(t *testing.T) {
	t.Parallel()
	b := site.NewBlindSite(siteWithASpareNode(t), mainCommands)
	b.CheckCommands(mainCommands, site.NamesSudo, "-l", "admin")
	for _, name := range b.Tools() {
		b.CheckEachFault(name, "n3")
	}
}

// blindSiteForOtherCommands prepares a cluster for otherCommands. There are so many that each fault has its own test.
func blindSiteForOtherCommands(t *testing.T) *site.BlindSite {
	s := siteWithASpareNode(t)
	s.Try(os.WriteFile(s.Home()+"/cluster.yaml", []byte(s.Must(cli.ExitOK, "export").Out), 0o600))
	return site.NewBlindSite(s, otherCommands(s))
}

//suite:workloads 600s
func TestNodeOtherCommandsWithoutRootOrTools(t *testing.T) {
	b := blindSiteForOtherCommands(t)
	b.CheckCommands(otherCommands(b.Site), site.NamesSudo, "-l", "admin")
	for _, name := range b.Tools() {
		b.CheckTool(name, site.ToolIsMissing, b.Names()...)
	}
}

//suite:workloads 820s
func TestNodeOtherCommandsWithFailingTools(t *testing.T) {
	b := blindSiteForOtherCommands(t)
	for _, name := range b.Tools() {
		b.CheckTool(name, site.ToolFails, "n3")
	}
}

//suite:workloads 1470s
func TestNodeOtherCommandsWithHangingTools(t *testing.T) {
	b := blindSiteForOtherCommands(t)
	for _, name := range b.Tools() {
		b.CheckTool(name, site.ToolHangs, b.Names()...)
	}
}

//suite:containers 40s
func TestNodeUnreadableQuorumDevice(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 2, Arbiter: true})
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(0).String())
	s.Must(cli.ExitOK, "qdevice", "add", "q1")

	lines := []string{"status", "status -o prometheus", "doctor", "qdevice status", "whatif", "ok-to-stop n1"}
	b := site.NewBlindSite(s, lines)
	b.CheckCommands(lines, site.NamesSudo, "-l", "admin")
	for _, name := range []string{"corosync-quorumtool", "corosync-qdevice-tool", "certutil"} {
		b.CheckEachFault(name, "n2")
	}
}

//suite:containers 15s ci
func TestNodeUnknownIsNotDown(t *testing.T) {
	t.Parallel()
	s := siteWithASpareNode(t)
	t.Run("without root", func(t *testing.T) { checkWithoutRoot((s.In(t))) })
	t.Run("outside systemd", func(t *testing.T) { checkOutsideSystemd((s.In(t))) })
}

func checkWithoutRoot(s *site.Site) {
	st := s.Status("-l", "admin")
	if st.Quorum.Known || len(st.Problems) != 1 || st.Problems[0].Code != problem.CodeNotRoot {
		s.T.Errorf("quorum: %+v, problems: %v", st.Quorum, st.Problems)
	}
	if !s.Status().Quorum.Known {
		s.T.Error("quorum is unknown with root, too")
	}
	metrics := s.Must(cli.ExitBad, "-l", "admin", "status", "-o", "prometheus")
	if regexp.MustCompile(`(?m)^clusterctl_(quorate|node_member|open_operations)`).MatchString(metrics.Out) {
		s.T.Errorf("unknown values have series: %v", metrics)
	}

	for _, mode := range []string{"644", "600"} {
		s.OnEach("chmod " + mode + " /etc/corosync/corosync.conf")
		for _, line := range []string{"status", "nodes", "doctor", "add n4", "delnode n3", "whatif", "op list", "conf history"} {
			r := s.Ctl(strings.Fields(line + " -l admin")...)
			if all := r.Out + r.Err; r.Code == cli.ExitOK || strings.Count(all, "error") != 1 || !site.NamesSudo.MatchString(all) || site.FalseClaims.MatchString(all) {
				s.T.Errorf("%s, with corosync.conf in mode %s: %v", line, mode, r)
			}
		}
	}
}

func checkOutsideSystemd(s *site.Site) {
	s.On("n2", "systemctl stop corosync && systemd-run -q -p Type=forking -p LimitRTPRIO=0 -p RestrictRealtime=yes corosync")
	var ps problem.Problems
	s.Await("n2 is a member again", func() bool {
		st := s.Status()
		ps = st.Problems
		return st.Quorum.Nodes == 3 && len(ps) <= 1
	})
	if !ps.HasCode(problem.CodeOutsideSystemd, "n2") {
		s.T.Fatalf("status: %v", ps)
	}
	for _, line := range []string{"doctor", "start n2", "stop n2", "restart n2", "delnode n2", "add n4"} {
		r := s.Ctl(strings.Fields(line)...)
		if all := r.Out + r.Err; r.Code == cli.ExitOK || strings.Count("\n"+all, "\nerror") != 1 || !strings.Contains(all, "outside systemd") {
			s.T.Errorf("%s: %v", line, r)
		}
	}

	commands := ps[0].Remedy.Lines()
	if len(commands) != 1 {
		s.T.Fatalf("want one command: %s", ps[0].Remedy)
	}
	if out, err := s.Command(s.T.Context(), "sh", "-c", commands[0]).CombinedOutput(); err != nil {
		s.T.Fatalf("%s: %v: %s", commands[0], err, out)
	}
	s.Await("the remedy has worked", func() bool { return s.Ctl("status").Code == cli.ExitOK })
}

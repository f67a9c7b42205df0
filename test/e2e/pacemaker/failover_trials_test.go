//go:build linux && node

package pacemaker

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// failoverCase is a cluster whose service runs on the node $ACTIVE, at the address $VIP of the resource vip. The node $STANDBY
// should take over, and the client is on the machine $THIRD. All three see the directory $SHARED.
// The scripts use test/testdata/pacemaker/failover.sh, and run in the order of the fields.
type failoverCase struct {
	name, source string
	threeNodes   bool // $THIRD is a node too

	prepare        string   // runs on each machine
	commands       []string // of clusterctl, after create
	configure      string   // writes the CIB
	standby, third string   // run on these machines once the service is up
	unplugged      bool     // the standby then loses its cable to the client's network
	ready          string   // succeeds on the standby when the set-up is complete
	noticed        string   // succeeds on the standby when the agents have noticed the crash
	client         string   // succeeds if the service works; by default it gets a web page

	reason       string // whatif must give it, if it is set
	firstFinding string // doctor must begin with it, if it is set
}

// Each case asks whatif about the crash of a node, crashes that node, and compares the answer with what a client sees.
// The cases mostly wait, so three clusters share the lab.
//
//suite:workloads 1200s
func TestNodeWorkloadFailovers(t *testing.T) {
	whole := site.New(t, lab.Options{
		Nodes: 9, BMCs: true, Shared: true,
		Packages: []string{
			"pacemaker", "pacemaker-cli-utils", "pcs", "crmsh", "corosync-qdevice", "corosync-qnetd",
			"apache2", "nginx", "haproxy", "redis-server", "curl", "psmisc",
		},
		Layer: layerThatDisables(t, "pacemaker", "pcsd", "pcsd-ruby", "corosync-qnetd", "apache2", "nginx", "haproxy", "redis-server"),
	})
	cases, next := slices.Concat(failedFailovers, soundClusters), make(chan int)
	var clusters sync.WaitGroup
	for machines := range slices.Chunk(whole.Names(), 3) {
		clusters.Go(func() {
			for i := range next {
				t.Run(cases[i].name, func(t *testing.T) {
					part := whole.Only(machines...).In(t)
					s := newFailoverSite(part.Elsewhere(), cases[i], fmt.Sprintf("10.99.11.%d", 100+i))
					s.setUp()
					s.compareWithCrash(i >= len(failedFailovers))
				})
			}
		})
	}
	for i := range cases {
		next <- i
	}
	close(next)
	clusters.Wait()
}

// layerThatDisables returns a layer with whiteouts over the links that start these services at boot.
func layerThatDisables(t *testing.T, services ...string) string {
	t.Helper()
	layer := t.TempDir()
	wants := filepath.Join(layer, "etc/systemd/system/multi-user.target.wants")
	if err := os.MkdirAll(wants, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range services {
		if err := syscall.Mknod(filepath.Join(wants, name+".service"), syscall.S_IFCHR, 0); err != nil {
			t.Fatal(err)
		}
	}
	return layer
}

// failoverSite is the three machines of a case.
type failoverSite struct {
	*site.Site
	c                      failoverCase
	active, standby, third *lab.Node
	members                []string
	prelude                string // the variables and functions of the scripts
}

func newFailoverSite(part *site.Site, c failoverCase, vip string) *failoverSite {
	nodes, names := part.Nodes(), part.Names()
	c.client = cmp.Or(c.client, "get http://$VIP/")
	s := &failoverSite{Site: part, c: c, active: nodes[0], standby: nodes[1], third: nodes[2], members: names[:2]}
	if c.threeNodes {
		s.members = names
	}
	s.prelude = site.ReadFile(s.T, site.Testdata+"pacemaker/failover.sh") +
		fmt.Sprintf("ACTIVE=%s STANDBY=%s THIRD=%s MEMBERS=%q\n", names[0], names[1], names[2], strings.Join(s.members, " ")) +
		fmt.Sprintf("VIP=%s SHARED=%s/%s BMC_LOGIN='username=%s password=%s'\n", vip, lab.SharedDir, c.name, lab.BMCUser, lab.BMCPassword)
	part.Try(s.Reset(s.T.Context()))
	for _, name := range s.members {
		bmc, err := s.Node(name).StartBMC(s.T.Context())
		part.Try(err)
		s.prelude += fmt.Sprintf("BMC_%s=%s\n", name, bmc.Addr())
	}
	return s
}

func (s *failoverSite) run(n *lab.Node, script string) error {
	if out, err := n.Command(s.T.Context(), "bash", "-ec", s.prelude+script).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %s: %w\n%s", n.Name(), script, err, out)
	}
	return nil
}

// AwaitScript waits until a script succeeds twice in a row: Pacemaker is also idle for a moment between two transitions.
// A node that was switched off ends the wait.
func (s *failoverSite) awaitScript(n *lab.Node, script string) {
	s.T.Helper()
	deadline := time.Now().Add(time.Minute)
	for successes, ticks := 0, time.Tick(time.Second); n.State() != lab.Off; <-ticks {
		if err := s.run(n, script); err == nil {
			successes++
		} else if successes = 0; time.Now().After(deadline) {
			s.T.Fatalf("waited in vain: %v\n%s", err, s.pacemakerStatus())
		}
		if successes == 2 {
			return
		}
	}
}

func (s *failoverSite) pacemakerStatus() string {
	out, err := s.standby.Run(s.T.Context(), "timeout 5 crm_mon -1 --inactive --include=none,dc,nodes,resources,failures,fencing")
	if err != nil {
		return err.Error()
	}
	return out
}

func (s *failoverSite) setUp() {
	s.T.Log("source:", s.c.source)
	s.Each(func(n *lab.Node) error { return s.run(n, "fresh_machine\n"+s.c.prepare) })
	create := append([]string{"create", "prod", "--token", "2000", "--link", s.Net(0).String()}, s.members...)
	if !s.c.threeNodes { // Pacemaker is disabled, so create does not expect the pair to have fencing
		create = append(create, "--two-node", "yes", "--accept", "second-quorum:two_node")
	}
	s.Must(cli.ExitOK, create...)
	for _, command := range s.c.commands {
		s.Must(cli.ExitOK, strings.Fields(strings.ReplaceAll(command, "$THIRD", s.third.Name()))...)
	}
	s.Try(s.run(s.active, "begin_cib\n"+s.c.configure+"\nend_cib"))
	for _, name := range s.members {
		s.Try(s.run(s.Node(name), "start_pacemaker"))
	}
	s.awaitScript(s.active, "ip address | grep -w $VIP; is_idle")

	s.Try(s.run(s.standby, s.c.standby), s.run(s.third, s.c.third))
	if s.c.unplugged {
		s.Try(s.standby.Cut(s.T.Context(), 1))
	}
	s.awaitScript(s.standby, s.c.ready+"\nis_idle; crm_resource --locate --resource vip | grep -w $ACTIVE")
	s.awaitScript(s.third, s.c.client)
}

// forecast reports whether whatif says a plain yes to the crash.
func (s *failoverSite) forecast() bool {
	r := s.Ctl("whatif", "node", s.active.Name(), "-o", "json")
	s.T.Logf("whatif exits with %d: %s", r.Code, strings.Join(strings.Fields(r.Out+r.Err), " "))
	var document struct{ Failures []struct{ Survived bool } }
	if err := json.Unmarshal([]byte(r.Out), &document); err != nil || len(document.Failures) == 0 {
		s.T.Fatalf("no forecast: %v", err)
	}
	s.Mentions(r, s.c.reason)
	isYes := document.Failures[0].Survived
	if isYes != (r.Code == cli.ExitOK) {
		s.T.Error("the exit code does not fit the answer")
	}
	return isYes
}

// checkDiagnosis checks that doctor's first line tells a sound cluster from one whose failover would not work.
func (s *failoverSite) checkDiagnosis(isSound bool) {
	if isSound {
		s.DoctorSaysHealthy()
		return
	}

	r := s.Ctl("doctor")
	s.T.Logf("doctor: %v", r)
	if !strings.HasPrefix(r.Out, "the cluster has errors") && !strings.HasPrefix(r.Out, "the cluster needs attention") {
		s.T.Error("doctor's first line does not warn")
	}
	entries := strings.Split(r.Out, "\n\n")
	s.Mentions(site.Result{Out: entries[min(1, len(entries)-1)]}, s.c.firstFinding)
}

// crash is a kernel panic: the node falls silent, and its power stays on. It reports whether the service comes back.
func (s *failoverSite) crash() bool {
	s.Try(s.active.Freeze(s.T.Context()), s.active.CutAll(s.T.Context()))
	s.awaitScript(s.standby, s.c.noticed+"\nhas_reacted")
	err := s.run(s.third, fmt.Sprintf("%[1]s || %[1]s || %[1]s", s.c.client))
	s.T.Logf("after the crash:\n%s\nthe client's error: %v", s.pacemakerStatus(), err)
	return err == nil
}

func (s *failoverSite) compareWithCrash(isSound bool) {
	isYes := s.forecast()
	s.checkDiagnosis(isSound)
	switch isBack := s.crash(); {
	case isBack != isSound:
		s.T.Errorf("the case does not show what it should: the service is back: %v, whatif said yes: %v", isBack, isYes)
	case isYes && !isBack:
		s.T.Error("false yes: the service has stayed down")
	case !isYes && isBack:
		s.T.Error("no plain yes for a sound cluster")
	}
}

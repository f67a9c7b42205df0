//go:build linux && node

package breakages

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// isFixed requires that doctor names a cause first and on one screen, and that --fix then serves the client.
func (c *drawnCase) isFixed(code problem.Code) {
	c.T.Helper()
	d := c.diagnose()
	if c.breakage.name != "" {
		c.record(site.PrintedCause{Steps: d.Repair}.Commands())
	}
	if len(d.Causes) == 0 || d.Causes[0].Code != code {
		c.T.Errorf("the first cause is not %s", code)
	}

	c.checkFitsScreen()
	c.T.Log(c.Ctl("doctor", "--fix", "--yes"))
	if !c.becomes(2*time.Minute, c.isWhole) {
		c.T.Errorf("the cluster is not whole: %v", c.Ctl("doctor"))
	}
}

func (c *drawnCase) checkFitsScreen() {
	c.T.Helper()
	rows, report := 0, c.Ctl("doctor", "--connect-timeout", "2s").Out
	for line := range strings.Lines(report) {
		rows += (len(line) + 79) / 80
	}
	if rows > 24 {
		c.T.Errorf("doctor needs %d rows of 80 columns:\n%s", rows, report)
	}
}

// firewalld lets the token of udpu pass, but not the messages. The ring's NIC is not in the default zone.
//
//suite:containers 60s
func TestNodeAFirewallThatLetsTheTokenPass(t *testing.T) {
	t.Parallel()
	c := &drawnCase{drawnCluster: drawnCluster{workload: plainWorkload, suite: "trixie", size: 2, usesUDPU: true}}
	c.build(t)
	c.OnEach("firewall-offline-cmd --zone=internal --add-interface=link0; systemctl -q enable --now firewalld")
	c.Await("the client is not served", func() bool { return !c.isWhole() })

	if st := c.Status(); !st.Problems.HasCode(problem.CodeUndelivered, "n1") || st.Quorum.Survives > 0 {
		t.Errorf("status: %+v", st)
	}
	if found := c.Check(cli.ExitBad, "--quick").Findings; !found.HasCode(problem.CodeFirewall, "n1") {
		t.Errorf("check: %v", found)
	}
	c.Mentions(c.Ctl("doctor"), "--zone=internal")
	c.isFixed(problem.CodeFirewall)
	c.GoodStatus()
}

// Debian's installer maps the host name to 127.0.1.1, which corosync takes for the ring address at its next start.
//
//suite:containers 90s
func TestNodeRingNamesOnLoopback(t *testing.T) {
	t.Parallel()
	const loopback = `sed -i "1i 127.0.1.1 $(uname -n)" /etc/hosts`
	c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 2, usesNames: true}, victim: "n2"}
	c.build(t)

	before := c.ReadEach("pidof corosync")
	c.On("n2", loopback)
	c.isFixed(problem.CodeLoopback)
	if now := c.ReadEach("pidof corosync"); !maps.Equal(now, before) || strings.Contains(c.On("n2", "getent ahosts n2"), "127.0.1.1") {
		t.Errorf("corosync was restarted (%v, then %v), or the name is still wrong", before, now)
	}

	c.breakage.plant, c.victims, c.restarted = onVictims(loopback), c.founders(), c.founders()
	if !c.breakIt() {
		t.Fatal("the nodes find each other")
	}
	c.isFixed(problem.CodeLoopback)
}

// The last node has a wrong address for n1. If it is needed for quorum, it cannot be restarted alone. With four other nodes,
// the service must keep running.
//
//suite:containers 200s
func TestNodeAStaleAddressKeepsAHealthyNodeOut(t *testing.T) {
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "trixie", size: size, usesNames: true}}
			c.victim, c.breakage = fmt.Sprint("n", size), breakageNamed("a stale address in /etc/hosts")
			if size > 3 {
				c.breakage.person = nil
			}
			c.build(t)

			c.On("n1", "systemctl stop pacemaker corosync")
			c.On(c.victim, "systemctl stop pacemaker corosync")
			c.breakage.plant(c)
			c.On(c.victim, "systemctl start pacemaker")
			c.Await("the victim has quorum", func() bool { return c.succeeds(c.victim, "corosync-quorumtool -s | grep -q 'Quorate: *Yes'") })
			c.Await("the client is served", c.isServed)
			c.On("n1", "systemctl start pacemaker")
			c.Await("n1 has elected itself", func() bool { return c.succeeds("n1", "crm_mon -1 | grep -q 'DC: n1 .*WITHOUT quorum'") })
			c.followDoctor()
		})
	}
}

// The printed commands take a separated node out of the constraints and fence devices.
//
//suite:containers 75s
func TestNodeWhatASeparatedNodeLeavesInTheCIB(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	s.On("n1", `pcs resource delete db && pcs stonith create own fence_note pcmk_host_list=n3 --force &&
pcs stonith create shared fence_note pcmk_host_list=n1,n2,n3 --force && pcs stonith level add 1 n3 own &&
pcs constraint location own prefers n1 && crm_resource --wait`)
	s.Mentions(s.Shows(cli.ExitOK, "-H", "n1", "separate", "n3", "--yes"), "app-prefers-n3")

	for _, cause := range s.Causes("-H", "n1") {
		if cause.Code == problem.CodeLeftover {
			for line := range strings.Lines(cause.Remedy) {
				if line = strings.TrimSpace(line); strings.HasPrefix(line, "cibadmin ") || strings.HasPrefix(line, "crm_resource ") {
					s.On("n1", line)
				}
			}
		}
	}
	if cib := s.On("n1", "cibadmin -Q -o configuration"); strings.Contains(cib, "n3") {
		t.Errorf("the CIB still names the node:\n%s", cib)
	}
	s.Await("the shared device can fence n2", func() bool { return strings.Contains(s.On("n1", "stonith_admin --list n2"), "shared") })
	s.Mentions(s.Ctl("-H", "n3", "doctor", "-o", "json"), string(problem.CodeNoCluster))
}

// After a boot with different keys, each Pacemaker waits for quorum, and would then fence the other node.
//
//suite:containers 100s
func TestNodeAPairThatBootsWithTwoKeys(t *testing.T) {
	t.Parallel()
	c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 2}, victim: "n2"}
	c.build(t)
	c.breakage.plant, c.restarted = onVictim("corosync-keygen"), c.founders()
	if !c.breakIt() {
		t.Fatal("the nodes find each other")
	}

	c.OnEach("touch /run/not-fenced")
	c.isFixed(problem.CodeKeyDrift)
	c.OnEach("test -e /run/not-fenced")
}

// A node that only one member lists stalls the ring. The service keeps running while the addition is finished.
//
//suite:containers 90s
func TestNodeAHalfAddedNode(t *testing.T) {
	t.Parallel()
	c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 3}, victim: "n1"}
	c.breakage = breakageNamed("an addition with crmsh")
	c.build(t)
	const shop = "systemctl show -P InvocationID shop"
	before := c.On("n1", shop)
	for _, step := range halfAddition() {
		step(c)
	}
	c.Await("the ring stalls", func() bool { return !c.succeeds("n2", cpgClient) })

	c.Mentions(c.Must(cli.ExitFailed, "stop", "--all", "--yes", "-o", "json"), string(problem.CodeUndelivered))
	c.Shows(cli.ExitBad, "doctor")
	c.Mentions(c.Must(cli.ExitOK, "doctor", "--fix", "--dry-run", "-o", "json"), `"later"`)

	// Like a resource that an earlier Pacemaker has left running, this process is in Pacemaker's control group.
	leftOver := strings.TrimSpace(c.On("n4", `setsid sleep infinity >/dev/null 2>&1 &
echo $! | tee "/sys/fs/cgroup$(systemctl show -P ControlGroup pacemaker)/cgroup.procs"`))
	daemon := strings.TrimSpace(c.On("n4", "pidof pacemaker-execd"))
	c.isFixed(problem.CodeHalfDone)
	c.On("n4", "test -e /proc/"+leftOver+" && test ! -e /proc/"+daemon)
	if now := c.On("n1", shop); now != before || c.Status().Quorum.Nodes != 4 {
		t.Errorf("the service was restarted (%s, then %s), or n4 has not joined", before, now)
	}
}

// The report of a healthy cluster is short. The resources of a dead node that cannot be fenced do not count as started.
//
//suite:containers 50s
func TestNodeTheWorkOfAnUnfencedNodeIsDown(t *testing.T) {
	t.Parallel()
	c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 2}, victim: "n1"}
	c.build(t)
	c.Must(cli.ExitOK, "conf", "set", "quorum.two_node", "1", "--yes", "--accept", "second-quorum:two_node")
	c.On("n1", "crm_resource --wait")
	report := c.Shows(cli.ExitOK, "doctor").Out
	if head, _, _ := strings.Cut(report, "limit "); strings.Count(head, "\n") > 2 {
		t.Errorf("the report of a healthy cluster is long:\n%s", report)
	}

	c.On("n2", nftRule("output", "meta l4proto udp udp dport != 5405 reject"))
	c.Try(c.Node("n1").Kill(t.Context()))
	c.Await("the shop is reported as down", func() bool {
		return slices.ContainsFunc(c.Status().Impact, func(i status.Impact) bool { return i.ID == "shop" && i.Node == "n1" })
	})
	c.Shows(cli.ExitBad, "status")
	c.Mentions(c.Ctl("status", "-o", "prometheus"), `id="shop"`)

	// The command that brings the service back comes before the one that removes the node.
	c.Await("doctor offers to confirm the fencing", func() bool {
		report = c.Ctl("doctor").Out
		return strings.Contains(report, "--confirm n1")
	})
	t.Log(report)
	if before, _, _ := strings.Cut(report, "--confirm n1"); strings.Contains(before, "delnode") {
		t.Errorf("delnode comes first:\n%s", report)
	}
	c.On("n2", "stonith_admin --confirm n1")
	c.Await("the client is served", c.isServed)
}

func breakageNamed(name string) breakage {
	all := allBreakages()
	return all[slices.IndexFunc(all, func(b breakage) bool { return b.name == name })]
}

// Draws have found these. A seed would not keep them, because it stands for another case whenever a class changes.
//
//suite:containers 200s
func TestNodeDoctorRepairsRareBreakages(t *testing.T) {
	for i, rare := range []struct {
		name      string
		cluster   drawnCluster
		restarted []string
	}{
		{"nftables for large packets", drawnCluster{workload: plainWorkload, suite: "bookworm", size: 2, usesUDPU: true}, []string{"n1"}},
		{"a stale address in /etc/hosts", drawnCluster{workload: pacemakerWorkload, suite: "trixie", size: 3, usesNames: true}, []string{"n3"}},
		{"a new address that is not in the file", drawnCluster{workload: plainWorkload, suite: "trixie", size: 3, usesUDPU: true}, nil},
		{"a new address that is not in the file", drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 2, usesUDPU: true}, []string{"n2", "n1"}},
	} {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			t.Parallel()
			c := &drawnCase{drawnCluster: rare.cluster, breakage: breakageNamed(rare.name), restarted: rare.restarted}
			c.victim = cmp.Or(append(rare.restarted, "n1")...)
			t.Log(c)
			if c.build(t); !c.breakIt() {
				t.Fatal("it breaks nothing")
			}
			c.followDoctor()
		})
	}
}

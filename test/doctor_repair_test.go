//go:build linux && node

package test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/dev/lab"
)

// isFixed requires that doctor names a cause first and on one screen, and that --fix then serves the client.
func (c *drawnCase) isFixed(code problem.Code) {
	c.t.Helper()
	if d := c.diagnose(); len(d.Causes) == 0 || d.Causes[0].Code != code {
		c.t.Errorf("the first cause is not %s", code)
	}

	rows := 0
	for line := range strings.Lines(c.shows(cli.ExitBad, "doctor").out) {
		rows += (len(line) + 79) / 80
	}
	if rows > 24 {
		c.t.Errorf("doctor needs %d rows of 80 columns", rows)
	}

	if r := c.ctl("doctor", "--fix", "--yes"); !c.becomes(2*time.Minute, c.isWhole) {
		c.t.Errorf("the cluster is not whole: %v\n%v", r, c.ctl("doctor"))
	}
}

// firewalld lets the token of udpu pass, but not the messages. The ring's NIC is not in the default zone.
//
//suite:containers 60s
func TestNodeAFirewallThatLetsTheTokenPass(t *testing.T) {
	t.Parallel()
	c := &drawnCase{drawnCluster: drawnCluster{workload: plainWorkload, suite: "trixie", size: 2, usesUDPU: true}}
	c.build(t)
	c.onEach("firewall-offline-cmd --zone=internal --add-interface=link0; systemctl -q enable --now firewalld")
	c.await("the client is not served", func() bool { return !c.isWhole() })

	if st := c.status(); !st.Problems.HasCode(problem.CodeUndelivered, "n1") || st.Quorum.Survives > 0 {
		t.Errorf("status: %+v", st)
	}
	if found := c.check(cli.ExitBad, "--quick").Findings; !found.HasCode(problem.CodeFirewall, "n1") {
		t.Errorf("check: %v", found)
	}
	c.mentions(c.ctl("doctor"), "--zone=internal")
	c.isFixed(problem.CodeFirewall)
	c.goodStatus()
}

// Debian's installer maps the host name to 127.0.1.1, which corosync takes for the ring address at its next start.
//
//suite:containers 90s
func TestNodeRingNamesOnLoopback(t *testing.T) {
	t.Parallel()
	const loopback = `sed -i "1i 127.0.1.1 $(uname -n)" /etc/hosts`
	c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 2, usesNames: true}, victim: "n2"}
	c.build(t)

	before := c.readEach("pidof corosync")
	c.on("n2", loopback)
	c.isFixed(problem.CodeLoopback)
	if now := c.readEach("pidof corosync"); !maps.Equal(now, before) || strings.Contains(c.on("n2", "getent ahosts n2"), "127.0.1.1") {
		t.Errorf("corosync was restarted (%v, then %v), or the name is still wrong", before, now)
	}

	c.breakage.plant, c.victims, c.restarted = onVictims(loopback), c.names(), c.names()
	if !c.breakIt() {
		t.Fatal("the nodes find each other")
	}
	c.isFixed(problem.CodeLoopback)
}

// The printed commands take a separated node out of the constraints and fence devices.
//
//suite:containers 75s
func TestNodeWhatASeparatedNodeLeavesInTheCIB(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 1})
	s.on("n1", `pcs resource delete db && pcs stonith create own fence_note pcmk_host_list=n3 --force &&
pcs stonith create shared fence_note pcmk_host_list=n1,n2,n3 --force && pcs stonith level add 1 n3 own &&
pcs constraint location own prefers n1 && crm_resource --wait`)
	s.mentions(s.shows(cli.ExitOK, "-H", "n1", "separate", "n3", "--yes"), "app-prefers-n3")

	for _, cause := range s.causes("-H", "n1") {
		if cause.Code == problem.CodeLeftover {
			for line := range strings.Lines(cause.Remedy) {
				if line = strings.TrimSpace(line); strings.HasPrefix(line, "cibadmin ") || strings.HasPrefix(line, "crm_resource ") {
					s.on("n1", line)
				}
			}
		}
	}
	if cib := s.on("n1", "cibadmin -Q -o configuration"); strings.Contains(cib, "n3") {
		t.Errorf("the CIB still names the node:\n%s", cib)
	}
	s.await("the shared device can fence n2", func() bool { return strings.Contains(s.on("n1", "stonith_admin --list n2"), "shared") })
	s.mentions(s.ctl("-H", "n3", "doctor", "-o", "json"), string(problem.CodeNoCluster))
}

// After a boot with different keys, each Pacemaker waits for quorum, and would then fence the other node.
//
//suite:containers 100s
func TestNodeAPairThatBootsWithTwoKeys(t *testing.T) {
	t.Parallel()
	c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 2}, victim: "n2"}
	c.build(t)
	c.breakage.plant, c.restarted = onVictim("corosync-keygen"), c.names()
	if !c.breakIt() {
		t.Fatal("the nodes find each other")
	}

	c.onEach("touch /run/not-fenced")
	c.isFixed(problem.CodeKeyDrift)
	c.onEach("test -e /run/not-fenced")
}

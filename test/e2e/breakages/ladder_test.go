//go:build linux && node

package breakages

import (
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/termtest"
)

// firstCause requires that doctor begins with a failure of the check on the node.
func (c *drawnCase) firstCause(check, node string) doctor.Cause {
	c.T.Helper()
	c.T.Log(c.Ctl("doctor").Out)
	causes := c.Causes()
	if len(causes) == 0 || causes[0].Check != check || causes[0].Node != node {
		c.T.Fatalf("the first cause is not of the check %s on %q: %+v", check, node, causes)
	}
	return causes[0]
}

// fixAlone requires that --fix leaves nothing for status to find.
func (c *drawnCase) fixAlone() {
	c.T.Helper()
	r := c.Ctl("doctor", "--fix", "--yes")
	c.T.Log(r)
	if !c.becomes(time.Minute, c.isWhole) {
		c.T.Fatalf("the cluster is not whole: %v", r)
	}
	c.GoodStatus()
}

func (c *drawnCase) awaitImpact(kind string) {
	c.T.Helper()
	c.Await("status reports the impact "+kind, func() bool {
		st := c.Status()
		return len(st.Problems.Errors()) > 0 && slices.ContainsFunc(st.Impact, func(i status.Impact) bool { return i.Kind == kind })
	})
}

//suite:containers 150s
func TestNodePacemakerAndItsWorkMustRun(t *testing.T) {
	t.Parallel()
	c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 2}, victim: "n2"}
	c.build(t)

	for _, setting := range []string{"-n maintenance-mode -v true", "-t rsc_defaults -n is-managed -v false", "-n stop-all-resources -v true"} {
		c.On("n1", "crm_resource -r shop --meta -p target-role -v Stopped && crm_resource --wait && crm_attribute "+setting+
			" && crm_resource -r shop --meta -d target-role")
		c.awaitImpact(status.ImpactResource)
		c.firstCause("work", "")
		c.runAll(c.diagnose().Causes[0].Commands())
		c.Await("the client is served", c.isServed)
	}

	c.On("n1", "crm_resource --wait && crm_attribute -n maintenance-mode -v true")
	c.GoodStatus()
	c.On("n1", "crm_attribute -n maintenance-mode -D && crm_resource --wait")

	c.On("n2", "systemctl stop pacemaker")
	c.firstCause("services", "n2")
	c.fixAlone()

	c.On("n2", "pkill -STOP pacemaker-execd")
	if cause := c.firstCause("services", "n2"); cause.Code != problem.CodeServiceDown {
		t.Errorf("got %s", cause.Code)
	}
	c.fixAlone()

	c.OnEach("systemctl -q disable corosync pacemaker && systemctl stop pacemaker") // pcs enables neither
	c.awaitImpact(status.ImpactPacemaker)
	c.fixAlone()
}

//suite:pve 150s
func TestNodePVEServicesAreAsAfterAGoodBoot(t *testing.T) {
	c := &drawnCase{drawnCluster: drawnCluster{workload: pveWorkload, suite: "trixie", size: 3}, victim: "n2"}
	c.build(t)

	c.On("n2", "systemctl stop pvestatd; systemctl kill -s STOP qmeventd")
	c.Must(cli.ExitBad, "status")
	c.firstCause("services", "n2")
	c.fixAlone()

	// pmxcfs refuses a mount point that is not empty. The next boot then fails to start the other services.
	c.On("n2", "cp /root/.ssh/authorized_keys /root/.ssh/authorized_keys2; systemctl stop pve-cluster; mkdir /etc/pve/stray")
	c.reboot([]string{"n2"})
	c.Await("pmxcfs has failed for good", func() bool { return c.succeeds("n2", "systemctl is-failed pve-cluster") })
	if cause := c.firstCause("pmxcfs", "n2"); !strings.Contains(strings.Join(cause.Evidence, "\n"), "mountpoint is not empty") {
		t.Errorf("the evidence is %q", cause.Evidence)
	}

	c.On("n2", "rm -r /etc/pve/*")
	c.fixAlone()

	c.On("n2", "systemctl stop pve-cluster; truncate -s 100 /var/lib/pve-cluster/config.db")
	certificate := c.On("n1", "cat /etc/pve/nodes/n2/pve-ssl.pem")
	c.reboot([]string{"n2"})
	c.Await("pmxcfs has failed for good", func() bool { return c.succeeds("n2", "systemctl is-failed pve-cluster") })
	c.firstCause("pmxcfs", "n2")
	c.fixAlone()
	c.On("n2", "systemctl is-active pve-guests && systemctl is-active pvestatd && ls /var/lib/pve-cluster/backup/clusterctl-2*/config.db")
	if c.On("n2", "cat /etc/pve/local/pve-ssl.pem") != certificate {
		t.Error("the node has a new certificate")
	}
}

// On a terminal, -v adds findings but no lines of the SSH log, and --fix names a cause once.
//
//suite:containers 40s
func TestNodeDoctorPrintsEachFindingOnce(t *testing.T) {
	t.Parallel()
	c := &drawnCase{drawnCluster: drawnCluster{workload: plainWorkload, suite: "bookworm", size: 3}}
	c.build(t)
	onTerminal := func(args ...string) string {
		screen, _ := new(termtest.User).Run(t, c.CtlCommand(t.Context(), args...))
		shown := termtest.Emulate(screen, 80).String()
		t.Log(shown)
		return shown
	}

	c.CheckNoAlarm(1)
	c.On("n3", "systemctl stop corosync")
	code := "[" + string(problem.CodeInactive) + "]"
	for _, args := range [][]string{{"doctor", "-v"}, {"doctor", "--fix", "--yes"}} {
		if shown := onTerminal(args...); strings.Count(shown, code) != 1 || strings.Contains(shown, "level=") {
			t.Errorf("%q does not show the finding once, without the log", args)
		}
	}
	c.GoodStatus()
}

// pmxcfs has root's keys, so it can be why a login is refused. It cannot be why a machine does not answer.
//
//suite:pve 70s
func TestNodePVEOnlyARefusedLoginPointsToPmxcfs(t *testing.T) {
	c := &drawnCase{drawnCluster: drawnCluster{workload: pveWorkload, suite: "trixie", size: 3}, victim: "n1"}
	c.build(t)
	const hint = "authorized_keys2"

	c.On("n3", "systemctl stop pve-cluster")
	c.Mentions(c.Shows(cli.ExitBad, "doctor", "-v"), hint)

	c.Unplug("n3")
	c.SeesMembers("n1", 2)
	if r := c.Shows(cli.ExitBad, "doctor", "-v"); strings.Contains(r.Out, hint) || strings.Contains(r.Out, "pmxcfs") {
		t.Errorf("doctor blames pmxcfs for a machine that is off: %v", r)
	}
}
